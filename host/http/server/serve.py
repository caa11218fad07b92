"""Serves an ASGI app with the host's engine, for commands such as `quartet raft node`."""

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
    """Serve an app over HTTP/1.1 and WebSocket on listening sockets, with the host's own engine and its default limits.

    Ready once connections are accepted. Runs until cancelled, which closes every connection at once, or until `drain`
    is set and what is under way is finished. Closes `sockets`, which must not block (`setblocking(False)`). Whatever a
    peer sends and whatever the app raises, it goes on. There is no dispatcher around the app: no mounts, no admin
    token, no body limits but the engine's own.

    With `certfile`, it speaks TLS and picks up renewed files. `keyfile` has the private key, unless `certfile` has it.
    Raises HostError if they cannot be used. With `client_ca` too, the handshake refuses each client without a
    certificate of an authority in that file. The log names each refused address and reason once.
    `expiries` gets the earliest expiry in each of these two files, in Unix seconds, also after a renewal.

    `connections_max` replaces the default limit on open connections.

    With `grpc`, it also speaks HTTP/2 without TLS, allows 32,768 streams per connection, and offers ASGI's trailers
    over HTTP/2. The last part of a body then waits for its trailers, which must come in one message. The app
    does not get the header `grpc-timeout`; it is cancelled when the client gives up.

    While `is_ready` returns False, gRPC clients use their other servers: open HTTP/2 connections get GOAWAY, and new
    ones get no SETTINGS. Clients that ask without waiting for those, such as curl, still reach the app.

    `unary(scope)` may return a `handler(call, message)`, which then gets a connection's small calls with those headers
    as a `UnaryCall`, in place of the app. An exception of either function ends the connection.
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
