"""Serves an ASGI app with the host's engine, for a plugin's command that is a server itself."""

import os
import socket
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

import trio

from host.base.errors import HostError
from host.descriptors import ASGIApp
from host.http.server.certificates import TLS
from host.http.server.limits import Limits
from host.http.server.native.engine import NativeEngine
from host.http.server.native.http2_unary import UnaryRouter

# A gRPC client makes all its calls on one connection, and waits in silence at this limit. An app refuses calls earlier.
_GRPC_STREAMS_MAX = 32_768
# Clients cannot take these from the program, which needs them for its own files and connections.
_SPARE_DESCRIPTORS = 256


async def serve(
    app: ASGIApp,
    sockets: Sequence[socket.socket],
    *,
    drain: trio.Event | None = None,
    certfile: Path | None = None,
    keyfile: Path | None = None,
    client_ca: Path | None = None,
    expiries: dict[Path, float] | None = None,
    connections_max: int | None = None,
    grpc: bool = False,
    unary: UnaryRouter | None = None,
    is_ready: Callable[[], bool] | None = None,
    task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
) -> None:
    """In a command, serve an ASGI app over HTTP/1.1 and WebSocket on sockets that are already listening.

    It uses the host's HTTP server with its default limits. The host's routing and its checks of requests do not apply,
    so let the app call `refuse_foreign_page`.
    It runs until it is cancelled, which closes every connection at once. An exception of the app does not end it.

    Args:
        sockets: the listening sockets, which must not block (`setblocking(False)`). The server closes them.
        drain: once this event is set, the server finishes the running requests and returns.
        certfile, keyfile: turn on TLS. `certfile` may hold the key too. The server picks up renewed files, and raises
            `HostError` if it cannot use them at the start.
        client_ca: a PEM file of certificate authorities. Each client must show a certificate from one of them, and
            loses its connection if its authority leaves the file. Since plugin API 1.7.
        expiries: a dictionary that gets the earliest expiry in `certfile` and in `client_ca`, in Unix seconds, also
            after a renewal. Since plugin API 1.8.
        connections_max: replaces the default limit on open connections. Since plugin API 1.7.
        grpc: adds HTTP/2 without TLS, allows 32,768 streams per connection, and supports one message of ASGI's trailers
            over HTTP/2. The last part of a body then waits for its trailers. The app does not get the header
            `grpc-timeout`, but is cancelled when the client gives up. Since plugin API 1.5.
        unary: answers small gRPC calls without a task for each, as `UnaryCall` describes. Since plugin API 1.6.
        is_ready: while this function returns False, the server tells gRPC clients to use their other servers. Other
            clients, such as curl, still reach the app. Since plugin API 1.6.
        task_status: is started once the server accepts connections.
    """
    if client_ca is not None and certfile is None:
        raise HostError("client_ca needs TLS: give certfile too")
    expiries = {} if expiries is None else expiries
    tls = None if certfile is None else TLS(certfile, keyfile or certfile, client_ca=client_ca, expiries=expiries)
    engine = NativeEngine(tls=tls, serves_grpc=grpc, is_ready=is_ready, unary=unary)
    limits = Limits(http2_streams_max=_GRPC_STREAMS_MAX) if grpc else Limits()
    if connections_max is not None:
        limits = replace(limits, connections_max=connections_max)
    if 0 < (descriptors := os.sysconf("SC_OPEN_MAX")) < limits.connections_max + _SPARE_DESCRIPTORS:
        limits = replace(limits, connections_max=max(descriptors // 2, descriptors - _SPARE_DESCRIPTORS))
    await engine.serve(app, sockets, limits, drain=trio.Event() if drain is None else drain, task_status=task_status)
