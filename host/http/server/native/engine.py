"""The native engine: accepts, guards, drains, counts."""

import errno
import socket
from collections.abc import Callable, Sequence
from contextlib import suppress

import trio

from host.base.loggers import get_logger
from host.base.tls import renewal
from host.descriptors import ASGIApp
from host.http.server.accept_balance import AcceptBalance
from host.http.server.certificates import TLS, Certificates
from host.http.server.engine import FULL_ANSWER, EngineStatistics
from host.http.server.limits import KIB, ConnectionGate, Limits
from host.http.server.native.connection import Address
from host.http.server.native.http1 import HttpConnection
from host.http.server.native.http2_unary import UnaryRouter
from host.http.server.native.server_state import ServerState
from host.http.server.native.tls_wire import TlsWire
from host.http.server.native.watch import OpenConnections, run_clocks, run_leaver_search
from host.http.watched_socket import SocketWatch

log = get_logger("quartet.http")

# What is spoken over TLS.
PROTOCOLS = ("h2", "http/1.1")
# Accepted in one go before others have their turn.
_ACCEPTS_PER_TURN = 64
# The process has no room for another socket: accepting again at once would only spin (as in `trio.serve_listeners`).
_FULL_ERRNOS = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.ENOBUFS})
_FULL_PAUSE_S = 0.1
# While other workers go on serving, an idle connection gets so long for a request that may be on its way.
_LAST_REQUEST_S = 1.0


class NativeEngine:
    def __init__(
        self,
        *,
        tls: TLS | None = None,
        serves_grpc: bool = False,
        is_ready: Callable[[], bool] | None = None,
        unary: UnaryRouter | None = None,
    ) -> None:
        self._unary = unary
        self._is_ready = is_ready
        self._tls = tls
        self._serves_grpc = serves_grpc
        self._gate: ConnectionGate
        self._server_state: ServerState | None = None
        self._connections: OpenConnections = {}
        self._watch = SocketWatch()
        self._balance: AcceptBalance | None = None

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
        self._gate = ConnectionGate(limits)
        self._balance = balance
        certificates = None if self._tls is None else Certificates(self._tls, PROTOCOLS)
        async with trio.open_nursery() as nursery:
            server_state = self._server_state = ServerState(app, limits, nursery, serves_grpc=self._serves_grpc)
            server_state.unary = self._unary
            server_state.is_ready = self._is_ready
            if certificates is not None:
                server_state.tls_context = certificates.context
                server_state.tls_refusals = certificates.refusals
                nursery.start_soon(certificates.run_renewals)
                nursery.start_soon(_abort_for_removed_authorities, certificates, self._connections)
            server_state.note_time()
            nursery.start_soon(run_clocks, server_state, self._connections)
            await nursery.start(self._watch.run)
            if not self._watch.is_running:
                nursery.start_soon(run_leaver_search, self._connections)
            nursery.start_soon(server_state.run_flusher)
            async with trio.open_nursery() as serving:
                async with trio.open_nursery() as acceptors:
                    if balance is not None:
                        balance.join()
                    for sock in sockets:
                        acceptors.start_soon(self._accept, sock, server_state, serving)
                    task_status.started()
                    await drain.wait()
                    acceptors.cancel_scope.cancel(reason="draining")
                server_state.keeps_alive = False
                nursery.start_soon(_abort_after_grace, server_state, self._connections)
                if balance is None:
                    self._begin_drain(server_state)
                else:
                    balance.leave()
                    nursery.start_soon(self._drain_after_last_requests, server_state)
            nursery.cancel_scope.cancel(reason="drained")

    def statistics(self) -> EngineStatistics:
        if self._server_state is None:
            return EngineStatistics()
        gate = self._gate
        return EngineStatistics(
            gate.open_connections, refused_connections_total=gate.refused_connections, **self._server_state.counts
        )

    def _begin_drain(self, server_state: ServerState) -> None:
        server_state.is_draining = True
        for connection in list(self._connections.values()):
            connection.begin_drain()

    async def _drain_after_last_requests(self, server_state: ServerState) -> None:
        await trio.sleep(min(_LAST_REQUEST_S, server_state.limits.grace_s / 2))
        self._begin_drain(server_state)

    async def _accept(self, listener: socket.socket, server_state: ServerState, serving: trio.Nursery) -> None:
        """Take connections in until cancelled; closes the listener."""
        server = _address(listener.getsockname())
        is_full = False
        with listener:
            while True:
                await trio.lowlevel.wait_readable(listener)
                balance = self._balance
                for accepted in range(_ACCEPTS_PER_TURN):
                    if balance is not None and balance.is_ahead:
                        if accepted or await balance.let_others_accept():
                            break
                        balance = None
                    try:
                        sock, name = listener.accept()
                    except BlockingIOError:
                        if is_full:
                            log.info("connections are accepted again")
                        is_full = False
                        break
                    except OSError as error:
                        if error.errno in _FULL_ERRNOS:
                            server_state.counts["accept_failures_total"] += 1
                            if not is_full:
                                log.error("no connection can be accepted for now", reason=error.strerror)
                            is_full = True
                            await trio.sleep(_FULL_PAUSE_S)
                        # Else the client has left again before it was its turn.
                        break
                    self._admit(sock, _address(name), server, server_state, serving)

    def _admit(
        self, sock: socket.socket, client: Address, server: Address, server_state: ServerState, serving: trio.Nursery
    ) -> None:
        sock.setblocking(False)
        if not self._gate.enter(client[0] if client is not None else ""):
            _refuse(sock, is_plain=server_state.tls_context is None)
            return
        if self._balance is not None:
            self._balance.opened()
        serving.start_soon(self._guard, HttpConnection(server_state, sock, client, server))

    async def _guard(self, connection: HttpConnection) -> None:
        number = connection.wire.sock.fileno()
        self._connections[number] = connection
        self._watch.add(connection.wire)
        connection.server_state.counts["accepted_connections_total"] += 1
        try:
            await connection.run()
        finally:
            self._watch.discard(connection.wire)
            del self._connections[number]
            if self._balance is not None:
                self._balance.closed()
            self._gate.leave(connection.client[0] if connection.client is not None else "")


def _address(name: object) -> Address:
    """A socket's name as ASGI wants it: host and port, None for a unix socket."""
    return (str(name[0]), int(name[1])) if isinstance(name, tuple) else None


async def _abort_after_grace(server_state: ServerState, connections: OpenConnections) -> None:
    await trio.sleep(server_state.limits.grace_s)
    server_state.counts["cut_connections_total"] += len(connections)
    for connection in list(connections.values()):
        connection.abort("the grace period is over")


async def _abort_for_removed_authorities(certificates: Certificates, connections: OpenConnections) -> None:
    """Only a handshake checks a client's certificate, and a gRPC client keeps its connection for ever."""
    while True:
        await trio.sleep(renewal.LOOK_S)
        if removed := certificates.removed_authorities:
            for connection in list(connections.values()):
                if isinstance(connection.wire, TlsWire) and connection.wire.client_authority in removed:
                    log.warning("a client's connection is closed, because its authority was removed")
                    connection.abort("the client's authority was removed")


def _refuse(sock: socket.socket, *, is_plain: bool) -> None:
    """Send 503 if possible without blocking, then close. Excess connections get no waiting task."""
    with sock, suppress(OSError):
        if is_plain:
            sock.send(FULL_ANSWER)
        # Unread bytes would make the close a reset, which could destroy the answer.
        sock.recv(64 * KIB)
