"""The hypercorn engine: HTTP/1.1, HTTP/2, WebSocket and TLS.

It composes hypercorn's parts instead of calling `hypercorn.trio.serve`, whose accept loop knows no limits and whose
connections have no deadlines; see `connection` for what is replaced and why. There is no ASGI lifespan: the
host's supervisor owns every task.
"""

import socket
import time
from collections.abc import Sequence
from functools import partial
from ssl import SSLContext
from typing import Any
from wsgiref.handlers import format_date_time

import trio
from hypercorn.config import Config

from host.descriptors import ASGIApp
from host.http.server.accept_balance import AcceptBalance
from host.http.server.certificates import TLS, Certificates
from host.http.server.engine import FULL_ANSWER, EngineStatistics
from host.http.server.hypercorn.connection import AnyStream, Connection, ServerState, peer_of
from host.http.server.limits import ConnectionGate, Limits
from host.http.server.stalls import LOOKS


class HypercornEngine:
    def __init__(self, *, tls: TLS | None = None) -> None:
        self._tls = tls
        self._gate: ConnectionGate | None = None
        self._server_state: ServerState | None = None

    async def serve(
        self,
        app: ASGIApp,
        sockets: Sequence[socket.socket],
        limits: Limits,
        *,
        drain: trio.Event,
        balance: AcceptBalance | None = None,
        task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
    ) -> None:
        config = _ServerConfig(limits)
        server_state = self._server_state = ServerState(app, config, limits)
        self._gate = ConnectionGate(limits)
        certificates = None if self._tls is None else Certificates(self._tls, config.alpn_protocols)
        listeners = [_listener(sock, None if certificates is None else certificates.context) for sock in sockets]
        async with trio.open_nursery() as guard:
            if certificates is not None:
                server_state.tls_refusals = certificates.refusals
                guard.start_soon(certificates.run_renewals)
            guard.start_soon(self._abort_all_when_cancelled, server_state)
            guard.start_soon(_run_stall_clocks, server_state)
            async with trio.open_nursery() as connections:
                await self._accept(listeners, connections, drain, task_status)
                config.is_draining = True
                guard.cancel_scope.deadline = trio.current_time() + limits.grace_s
                for connection in server_state.connections:
                    connection.begin_drain()
                await server_state.context.terminated.set()
            guard.cancel_scope.cancel(reason="drained")

    def statistics(self) -> EngineStatistics:
        if self._gate is None or self._server_state is None:
            return EngineStatistics()
        counts = self._server_state.counts
        return EngineStatistics(
            open_connections=self._gate.open_connections,
            accepted_connections_total=counts.accepted,
            refused_connections_total=self._gate.refused_connections,
            stalled_connections_total=counts.stalled,
            silent_connections_total=counts.silent,
            expired_connections_total=counts.expired,
            crashed_connections_total=counts.crashed,
            cut_connections_total=counts.cut,
        )

    async def _accept(
        self,
        listeners: list[Any],
        connections: trio.Nursery,
        drain: trio.Event,
        task_status: trio.TaskStatus[None],
    ) -> None:
        """Take connections in until the drain; closes the listeners."""
        async with trio.open_nursery() as acceptors:
            await acceptors.start(
                partial(trio.serve_listeners, self._serve_one, listeners, handler_nursery=connections)
            )
            task_status.started()
            await drain.wait()
            acceptors.cancel_scope.cancel(reason="draining")

    async def _serve_one(self, stream: AnyStream) -> None:
        assert self._gate is not None
        assert self._server_state is not None
        gate, server_state = self._gate, self._server_state
        peer = peer_of(stream)
        if not gate.enter(peer):
            await _refuse(stream)
            return
        server_state.counts.accepted += 1
        try:
            await Connection(server_state, stream).run()
        finally:
            gate.leave(peer)

    @staticmethod
    async def _abort_all_when_cancelled(server_state: ServerState) -> None:
        """Sends are shielded, so a cancellation of the nursery alone would wait for stalled peers."""
        try:
            await trio.sleep_forever()
        finally:
            server_state.counts.cut += len(server_state.connections)
            for connection in list(server_state.connections):
                connection.abort()


async def _run_stall_clocks(server_state: ServerState) -> None:
    """Look for peers that have stopped reading, for ever."""
    while True:
        await trio.sleep(server_state.limits.write_stall_s / LOOKS)
        for connection in list(server_state.connections):
            connection.tick(trio.current_time())


class _ServerConfig(Config):
    """Hypercorn's configuration, made of ours."""

    def __init__(self, limits: Limits) -> None:
        super().__init__()
        self.is_draining = False
        self._date = b""
        self._date_s = 0
        self.errorlog = None
        self.h11_max_incomplete_size = limits.header_bytes_max
        self.h2_max_header_list_size = limits.header_bytes_max
        self.h2_max_concurrent_streams = limits.http2_streams_max
        # A browser reconnects without a pause, so the count of requests is no reason to close.
        self.keep_alive_max_requests = 2**62
        # Hypercorn inflates without a limit (hypercorn#307).
        self.websocket_enable_per_message_deflate = False
        self.websocket_max_message_size = limits.websocket_message_bytes_max
        self.websocket_ping_interval = limits.websocket_ping_s

    def response_headers(self, protocol: str) -> list[tuple[bytes, bytes]]:
        """Headers for every response: the date and, while draining, HTTP/1.1's connection-close header."""
        now_s = int(time.time())
        if now_s != self._date_s:
            self._date_s, self._date = now_s, format_date_time(now_s).encode("ascii")
        headers = [(b"date", self._date)]
        if self.is_draining and protocol == "h11":
            headers.append((b"connection", b"close"))
        return headers


def _listener(sock: socket.socket, tls: SSLContext | None) -> trio.SocketListener | trio.SSLListener[trio.SocketStream]:
    listener = trio.SocketListener(trio.socket.from_stdlib_socket(sock))
    return listener if tls is None else trio.SSLListener(listener, tls, https_compatible=True)


async def _refuse(stream: AnyStream) -> None:
    """Send 503 if possible without blocking, then close. Excess connections get no waiting task."""
    with trio.move_on_after(0.1):
        try:
            if isinstance(stream, trio.SocketStream):
                await stream.send_all(FULL_ANSWER)
                await stream.send_eof()
        except trio.BrokenResourceError, trio.ClosedResourceError:
            pass
    await trio.aclose_forcefully(stream)
