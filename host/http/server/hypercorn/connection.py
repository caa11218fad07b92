"""One connection on hypercorn's protocols, with the guard and the deadlines that hypercorn lacks.

Hypercorn's own `TCPServer` has faults that this one closes:

- `send_all` is shielded without a deadline, so a peer that does not read holds its task, and the shutdown, for ever.
  Here a clock looks for peers that take nothing any more, and cuts them.
- Parts of a body, and the disconnect, are put to an app that has ended, or that is itself the one who puts, and nobody
  ever wakes. Here `_Inbox` lets nobody wait in vain, and a broken connection cancels its app.
- Closing with unread bytes makes the kernel send a reset, which can destroy an early answer (413) on its way. Here the
  rest is read for a moment first.

The events `RawData`, `Closed` and `Updated` and the `WorkerContext` are hypercorn's; their use follows
`hypercorn/trio/tcp_server.py` of 0.19.
"""

import contextlib
import socket
import struct
from dataclasses import dataclass, field
from typing import Any

import structlog
import trio
from hypercorn.config import Config
from hypercorn.events import Closed, Event, RawData, Updated
from hypercorn.protocol.ws_stream import AppState, WSStream
from hypercorn.trio.worker_context import WorkerContext
from hypercorn.typing import ConnectionState, LifespanState
from hypercorn.utils import parse_socket_addr

from host.base.tls.failures import HandshakeLog
from host.descriptors import ASGIApp
from host.http.server.hypercorn.apps import SEND_PART_BYTES, Apps
from host.http.server.hypercorn.protocols import Http1, Http2
from host.http.server.limits import KIB, Limits
from host.http.server.stalls import StallClock, unacknowledged_bytes

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

RECEIVE_BYTES_MAX = 64 * KIB
# How long the rest of a request is read after our last byte, so that the peer gets it before a reset.
LINGER_S = 1.0
# How long a handler may work on after its answer's end, or after it read that its WebSocket's peer is gone.
LEAVE_S = 2.0
# How long the news that an HTTP client has left may wait for room in its app's queue, before the cancellation tells it.
NEWS_S = 0.05
# RFC 6455 §7.4 / IANA: 1012 "Service Restart".
CLOSE_RESTART = 1012

AnyStream = trio.SocketStream | trio.SSLStream[trio.SocketStream]


@dataclass(slots=True)
class Counts:
    """Counters for how connections ended."""

    accepted: int = 0
    stalled: int = 0
    silent: int = 0
    expired: int = 0
    crashed: int = 0
    cut: int = 0


@dataclass(slots=True)
class ServerState:
    """State shared by all connections of one `serve` call."""

    app: ASGIApp
    config: Config
    limits: Limits
    context: WorkerContext = field(default_factory=lambda: WorkerContext(None))
    counts: Counts = field(default_factory=Counts)
    connections: "set[Connection]" = field(default_factory=set)
    tls_refusals: HandshakeLog | None = field(default=None, kw_only=True)


class Connection:
    """A connection from its handshake to its end. `run` is its task; all else belongs to that task's children."""

    def __init__(self, server_state: ServerState, stream: AnyStream) -> None:
        self.server_state = server_state
        self.limits = server_state.limits
        self._stream = stream
        self._idle = server_state.context.single_task_class()
        self._idle_s = server_state.limits.header_read_s
        self._send_lock = trio.Lock()
        self._sending: trio.CancelScope | None = None
        self._sent_bytes = 0
        self._stall_clock = StallClock(_socket_of(stream).fileno(), server_state.limits.write_stall_s)
        self._reading = trio.CancelScope()
        # How often something came, and whether nothing more is read because the app is behind.
        self._reads = 0
        self._is_handling = False
        self._apps: Any = None
        self._protocol: Http1 | Http2 | None = None
        # The peer can no longer be talked to: sends are dropped.
        self.is_broken = False
        # We said the last word: nothing but the peer's leave-taking is read.
        self.is_ending = False

    async def run(self) -> None:
        """Serve until either side ends. Never raises an `Exception`: what goes wrong goes wrong for this peer alone.

        A cancellation closes the stream without ceremony.
        """
        self.server_state.connections.add(self)
        try:
            await self._serve()
        except* OSError, trio.BrokenResourceError, trio.ClosedResourceError:
            pass  # The peer left in the middle of something.
        except* Exception:
            self.server_state.counts.crashed += 1
            log.exception("connection ended by an error in the HTTP protocol")
        finally:
            self.server_state.connections.discard(self)
            await trio.aclose_forcefully(self._stream)

    def abort(self) -> None:
        """Cut the connection now, even in the middle of a shielded send. Synchronous, and may be called twice."""
        self._break()
        if self._apps is not None:
            self._apps.cancel("the connection is cut")

    def begin_drain(self) -> None:
        """Begin the drain of this connection: its WebSockets are closed with 1012. The rest follows from `context`."""
        for stream in self._open_websockets():
            self._apps.spawn(self._close_websocket, stream)

    def tick(self, now_s: float) -> None:
        """The engine's clock: cut a peer that has stopped reading."""
        is_blocked = self._sending is not None
        if not self.is_broken and self._stall_clock.has_stalled(now_s, self._sent_bytes, is_blocked=is_blocked):
            self.count_stall()
            log.info("connection cut: its peer stopped reading", write_stall_s=self.limits.write_stall_s)
            self._break()

    def count_stall(self) -> None:
        """A peer has stopped reading."""
        self.server_state.counts.stalled += 1

    def expect_pong(self) -> None:
        """A ping was sent: cut the peer when nothing at all comes within `websocket_pong_s`."""
        self._apps.spawn(self._cut_when_silent, self._reads)

    async def _cut_when_silent(self, reads: int) -> None:
        await trio.sleep(self.limits.websocket_pong_s)
        # A slow peer, or one whose app is slow, has the ping or its answer behind much else; stalls are `tick`'s.
        is_behind = self._is_handling or bool(unacknowledged_bytes(_socket_of(self._stream).fileno()))
        if reads == self._reads and not (is_behind or self.is_ending or self.is_broken):
            self.server_state.counts.silent += 1
            log.info("WebSocket cut: its peer answered no ping", websocket_pong_s=self.limits.websocket_pong_s)
            self._break()

    async def _serve(self) -> None:
        server_state, config = self.server_state, self.server_state.config
        is_tls = isinstance(self._stream, trio.SSLStream)
        alpn = await self._handshake()
        if alpn is None:
            return
        sock = _socket_of(self._stream)
        client = parse_socket_addr(sock.family, sock.getpeername())
        server = parse_socket_addr(sock.family, sock.getsockname())
        async with trio.open_nursery() as nursery:
            self._apps = Apps(self, nursery)
            protocol_class = Http2 if alpn == "h2" else Http1
            protocol = self._protocol = protocol_class(
                server_state.app,  # type: ignore[arg-type]  # Only handed to our own spawn_app.
                config,
                server_state.context,
                self._apps,
                ConnectionState(LifespanState({})),
                is_tls,
                client,
                server,
                self._on_event,
            )
            await protocol.initiate()
            await self._idle.restart(self._apps, self._watch_idle)
            with self._reading:
                await self._read(protocol)
            await self._leave(protocol)

    async def _handshake(self) -> str | None:
        """Shake hands; the protocol agreed upon, None when that failed."""
        if not isinstance(self._stream, trio.SSLStream):
            return "http/1.1"
        with trio.move_on_after(self.limits.tls_handshake_s):
            try:
                await self._stream.do_handshake()
            except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
                if self.server_state.tls_refusals is not None:
                    self.server_state.tls_refusals.note(peer_of(self._stream) or "unknown", error)
                return None
            return self._stream.selected_alpn_protocol() or "http/1.1"
        return None

    async def _read(self, protocol: Http1 | Http2) -> None:
        while True:
            try:
                data = await self._stream.receive_some(RECEIVE_BYTES_MAX)
            except trio.BrokenResourceError, trio.ClosedResourceError:
                self.is_broken = True
                return
            if not data:
                return
            self._reads += 1
            self._is_handling = True
            await protocol.handle(RawData(bytes(data)))
            self._is_handling = False

    async def _leave(self, protocol: Http1 | Http2) -> None:
        """Tell the apps that the peer is gone, give them their time, and close."""
        has_time = self.is_ending or self._apps.has_websocket
        with trio.move_on_after(LEAVE_S if has_time else NEWS_S):
            await self._idle.stop()
            await protocol.handle(Closed())
        if self.is_ending:
            await self._linger()
        if has_time:
            with trio.move_on_after(LEAVE_S):
                await self._apps.wait_ended()
        self._apps.cancel("the client has left")

    async def _linger(self) -> None:
        """Shut down sending, then drain the peer's remaining data for a limited time."""
        with trio.move_on_after(LINGER_S):
            try:
                if isinstance(self._stream, trio.SSLStream):
                    await self._stream.aclose()
                    return
                await self._stream.send_eof()
                while await self._stream.receive_some(RECEIVE_BYTES_MAX):
                    pass
            except trio.BrokenResourceError, trio.ClosedResourceError, trio.BusyResourceError:
                pass

    async def _watch_idle(self) -> None:
        with trio.move_on_after(self._idle_s) as patience:
            await self.server_state.context.terminated.wait()
        self.server_state.counts.expired += patience.cancelled_caught
        self._reading.cancel(reason="the connection idles")

    async def _on_event(self, event: Event) -> None:
        """Hypercorn's protocols act on the connection by these events."""
        if isinstance(event, RawData):
            await self._send(event.data)
        elif isinstance(event, Closed):
            self.end()
        elif isinstance(event, Updated):
            self._idle_s = self.limits.keep_alive_s
            if event.idle:
                await self._idle.restart(self._apps, self._watch_idle)
            else:
                await self._idle.stop()

    async def _send(self, data: bytes) -> None:
        """Send all the data or abort the connection, so cancellation never leaves a partial write."""
        async with self._send_lock:
            if self.is_broken:
                return
            view = memoryview(data)
            # Shielded, because half a frame would spoil all that follows on this connection.
            with trio.CancelScope(shield=True) as self._sending:
                try:
                    for start in range(0, len(view), SEND_PART_BYTES):
                        await self._stream.send_all(view[start : start + SEND_PART_BYTES])
                        self._sent_bytes += len(view[start : start + SEND_PART_BYTES])
                except trio.BrokenResourceError, trio.ClosedResourceError:
                    self._break()
            self._sending = None

    def end(self) -> None:
        """Have the connection end from our side."""
        self.is_ending = True
        self._reading.cancel(reason="the connection ends")

    def _break(self) -> None:
        """Abort the connection; the kernel discards undelivered data."""
        if not self.is_broken:
            self.is_broken = True
            _reset_on_close(self._stream)
        self.is_ending = False
        if self._sending is not None:
            self._sending.cancel(reason="the connection is broken")
        self._reading.cancel(reason="the connection is broken")

    def _open_websockets(self) -> list[WSStream]:
        match self._protocol:
            case Http2(streams=by_id):
                streams: list[object] = list(by_id.values())
            case Http1(stream=only):
                streams = [only]
            case _:
                streams = []
        return [stream for stream in streams if isinstance(stream, WSStream) and stream.app_state is AppState.CONNECTED]

    async def _close_websocket(self, stream: WSStream) -> None:
        """Close with 1012, without waiting for the peer's consent."""
        with trio.move_on_after(LEAVE_S):
            if stream.app_state is AppState.CONNECTED:
                await stream.app_send({"type": "websocket.close", "code": CLOSE_RESTART, "reason": "restarting"})
            await self._apps.wait_ended()
        if isinstance(self._protocol, Http1):
            # HTTP/2 has other streams to finish, and ends by itself when it is idle.
            self.end()


def peer_of(stream: AnyStream) -> str:
    """The client's IP address; "" if it has none or is gone."""
    try:
        name = _socket_of(stream).getpeername()
    except OSError:
        return ""
    return str(name[0]) if isinstance(name, tuple) else ""


def _socket_of(stream: AnyStream) -> trio.socket.SocketType:
    return stream.transport_stream.socket if isinstance(stream, trio.SSLStream) else stream.socket


def _reset_on_close(stream: AnyStream) -> None:
    """Make the coming close a reset: a stalled peer's unread bytes are not kept for it by the kernel."""
    with contextlib.suppress(OSError):
        _socket_of(stream).setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
