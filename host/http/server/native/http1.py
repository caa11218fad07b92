"""HTTP/1.1 on a connection: request after request in one task, each with its app, until either side ends."""

import math
import socket
from collections.abc import Callable, Iterable
from contextlib import suppress

import trio

from host.base.loggers import get_logger
from host.http.server.native import handshake
from host.http.server.native.connection import LEAVE_S, LINGER_S, Address, Connection
from host.http.server.native.http2 import Http2Session
from host.http.server.native.http2_frames import FRAME_BYTES_MAX, HEADERS, PREFACE, FrameReader, Http2ConnectionError
from host.http.server.native.request import Refusal, Request
from host.http.server.native.response import DISCARDED_BYTES_MAX, Http1Cycle
from host.http.server.native.server_state import ServerState, run_guarded
from host.http.server.native.websocket import WebSocket

log = get_logger("quartet.http")

# In a request's scope. After an app has called it, the app is cancelled as soon as its client leaves.
CANCEL_AT_DISCONNECT = "quartet.cancel_at_disconnect"
_READY_POLL_S = 0.1


class HttpConnection(Connection):
    """A connection from its acceptance to its end. `run` is its task."""

    def __init__(self, server_state: ServerState, sock: socket.socket, client: Address, server: Address) -> None:
        super().__init__(server_state, sock, client, server)
        # The exchange whose app runs.
        self.cycle: Http1Cycle | None = None
        self._has_expired = self._cancels_at_once = False
        self.wire.on_ended = self.peer_left
        # What took the connection over, and the clock and the drain with it.
        self._successor: WebSocket | Http2Session | None = None

    async def run(self) -> None:
        """Serve until either side ends. Never raises an `Exception`: what goes wrong goes wrong for this peer alone.

        A cancellation closes the socket without ceremony.
        """
        try:
            with self.scope:
                if await self._shake_hands():
                    await self._serve()
                    self.wire.say_end()
        except Exception:
            self.server_state.counts["crashed_connections_total"] += 1
            log.exception("connection ended by an error in the HTTP protocol")
        finally:
            self.wire.close()
            # These refer back to the connection. Without them it is freed now, and not by the garbage collector.
            self._parser.close()
            self.cycle = self._successor = None

    def tick(self, now_s: float) -> None:
        """The engine's clock."""
        if now_s > self.deadline:
            self.deadline = math.inf
            if self._successor is not None:
                self._successor.expire()
            else:
                self._has_expired = True
                self.wire.stop_receiving()
        if self.wire.has_stalled(now_s):
            self.server_state.counts["stalled_connections_total"] += 1
            log.info("connection cut: its peer stopped reading", write_stall_s=self.server_state.limits.write_stall_s)
            self.wire.abort()
        elif self._successor is not None:
            self._successor.tick(now_s)

    def peer_left(self) -> None:
        """Handle the peer closing its side. If no exchange is active, the next read returns EOF."""
        if self._successor is not None:
            self._successor.peer_left()
        elif self.cycle is not None:
            self.cycle.client_left()
            if self._cancels_at_once and not self.cycle.is_complete:
                self.wire.lose()
            else:
                self.server_state.nursery.start_soon(self._lose_soon)

    def begin_drain(self) -> None:
        """Begin the drain of this connection: it ends now when it idles, else with its answer."""
        if self._successor is not None:
            self._successor.begin_drain()
        elif self.cycle is None and self._parser.is_between_requests:
            self.wire.stop_receiving()

    def abort(self, reason: str) -> None:
        """End the connection at once, whatever runs for it."""
        self.wire.abort()
        self.scope.cancel(reason=reason)

    # What a WebSocket asks of its carrier.

    def handshake_refusal(self, request: Request) -> Refusal | None:
        return handshake.refusal_of(request)

    def accept_websocket(self, request: Request, headers: Iterable[tuple[bytes, bytes]]) -> None:
        self.wire.send_now(handshake.acceptance(request, self.server_state.date_line, headers))

    def deny_websocket(self, request: Request) -> Http1Cycle:
        cycle = Http1Cycle(self, request)
        cycle.keep_alive = False
        return cycle

    def _cancel_at_disconnect(self) -> None:
        self._cancels_at_once = True

    async def _lose_soon(self) -> None:
        await trio.sleep(LEAVE_S)
        self.wire.lose()

    async def _shake_hands(self) -> bool:
        self.set_deadline(self.server_state.limits.tls_handshake_s)
        if await self.wire.shake_hands():
            return True
        self.server_state.counts["expired_connections_total"] += self._has_expired
        await self.linger()
        return False

    async def _read_opening(self) -> bytes:
        """Read enough to tell whether the client begins with HTTP/2 unasked (RFC 9113 §3.3)."""
        data = b""
        while len(data) < len(PREFACE) and PREFACE.startswith(data) and (more := await self.wire.receive()):
            data += more
        return data

    async def _wait_until_ready(self, is_ready: Callable[[], bool], opening: bytes) -> bytes | None:
        """Stay silent until the app is ready or the client asks. Returns all that was read; None if nothing follows."""
        reader, data = FrameReader(FRAME_BYTES_MAX), opening
        # The session finds the same error, and reports it.
        with suppress(Http2ConnectionError):
            while not is_ready() and len(opening) < FRAME_BYTES_MAX:
                if any(frame.kind == HEADERS for frame in reader.read(data)):
                    break
                data = b""
                with trio.move_on_after(_READY_POLL_S):
                    if not (data := await self.wire.receive()):
                        return None
                opening += data
        return opening

    async def _serve(self) -> None:
        server_state = self.server_state
        self.set_deadline(server_state.limits.header_read_s)
        opening = await self._read_opening() if server_state.serves_grpc and server_state.tls_context is None else b""
        if self.wire.protocol == "h2" or opening.startswith(PREFACE):
            if server_state.is_ready is not None:
                if (read := await self._wait_until_ready(server_state.is_ready, opening)) is None:
                    return
                opening = read
            self._successor = Http2Session(self)
            await self._successor.run(opening)
            return
        self._parser.pending = opening
        keep_alive_s = server_state.limits.keep_alive_s
        task = trio.lowlevel.current_task()
        clean_context = task.context.copy()
        while (request := await self._next_request()) is not None:
            self.deadline = math.inf
            if request.has_upgrade:
                if b"websocket" in [protocol.lower() for protocol in request.values(b"upgrade")]:
                    rest, self._parser.pending = bytes(self._parser.pending), b""
                    self._successor = WebSocket(self, self.asgi_scope(request, "websocket"), request, rest)
                    if self.wire.has_ended:
                        self.peer_left()
                    await self._successor.run()
                    return
                self._parser.ignore_upgrade(request)
            cycle = self.cycle = Http1Cycle(self, request)
            if self.wire.has_ended:
                self.peer_left()
            scope = self.asgi_scope(request, "http")
            scope[CANCEL_AT_DISCONNECT] = self._cancel_at_disconnect
            await run_guarded(server_state.app, scope, cycle.receive, cycle.send)
            # The next request may be another visitor's, and must not see this one's context variables. Trio switches
            # to the new context at the task's next turn, which `_next_request` always waits for.
            task.context = clean_context.copy()
            self._cancels_at_once = False
            is_whole = cycle.is_complete and cycle.keep_alive and request.is_complete
            if (not is_whole or self.wire.unsent) and not await self._finish(cycle):
                return
            self.cycle = None
            self.deadline = server_state.now_s + keep_alive_s
        if self._parser.fault is not None:
            await self.refuse(self._parser.fault)

    async def _next_request(self) -> Request | None:
        """The next request with a complete head; None when there is none, and then perhaps a fault."""
        parser = self._parser
        if parser.ready or parser.pending:
            # Pipelined ones take turns with everybody else's.
            await trio.lowlevel.checkpoint()
        while not parser.ready:
            data = b""
            if not parser.pending:
                if parser.fault is not None or (self.server_state.is_draining and parser.is_between_requests):
                    return None
                data = await self.wire.receive()
                if not data:
                    if self._has_expired:
                        self.server_state.counts["expired_connections_total"] += 1
                        if not parser.is_between_requests:
                            parser.fault = Refusal(408, "the headers took too long")
                    return None
            parser.advance(data)
        return parser.ready.popleft()

    async def _finish(self, cycle: Http1Cycle) -> bool:
        """Finish the exchange after its app ends; return whether the connection can be reused."""
        wire, request = self.wire, cycle.request
        if wire.unsent:
            await wire.flush()
        if not cycle.has_begun:
            if request.is_complete or self._parser.fault is not None or not cycle.is_client_gone:
                await self.refuse(self._parser.fault or Refusal(500, "the app gave no answer"))
            return False
        if not cycle.is_complete:
            cycle.abort()
            return False
        if cycle.keep_alive and (request.is_complete or await self._discard(request)):
            return True
        if not request.is_complete or not self.server_state.keeps_alive:
            await self.linger()
        return False

    async def _discard(self, request: Request) -> bool:
        """Read and discard the rest of a body; return False if it is too large."""
        self.set_deadline(LINGER_S)
        discarded_bytes = 0
        while not request.is_complete:
            if discarded_bytes > DISCARDED_BYTES_MAX or not await self.read_body(request):
                return False
            discarded_bytes += sum(map(len, request.parts))
            request.parts.clear()
        return True
