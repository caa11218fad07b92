"""HTTP/2 on a connection (RFC 9113): one task reads for all streams, and each stream has a task for its app.

This module starts the apps, ends the connection and enforces the limits:

- A client that resets many streams before their answers, or makes us reset them, is disconnected.
- A client that does not read our frames is not read from.
- The connection's window is as large as the windows of all streams together (for gRPC, of 1,000), so an app that does
  not read its request holds back no other request.
"""

import math

import trio

from host.base.loggers import get_logger
from host.descriptors import ASGIApp
from host.http.server.limits import KIB, MIB
from host.http.server.native.connection import LINGER_S, Connection
from host.http.server.native.http2_exchange import Http2Exchange
from host.http.server.native.http2_frames import ErrorCode, Http2ConnectionError, Http2StreamError, Setting
from host.http.server.native.http2_receiver import FrameReceiver, header_list_bytes_max
from host.http.server.native.http2_request import Fields, RequestReader
from host.http.server.native.http2_states import STREAM_WINDOW_BYTES, State, StreamTable
from host.http.server.native.http2_stream import StreamWire
from host.http.server.native.http2_unary import UnaryHandler, UnaryStream
from host.http.server.native.http2_writer import FrameWriter
from host.http.server.native.request import Refusal, Request

log = get_logger("quartet.http")

# Parsed at a time, because one read can hold thousands of tiny frames.
_SLICE_BYTES = 16 * KIB
# Thousands of apps that end in one turn would hold the loop for seconds. A connection with more than `_CROWD_APPS`
# therefore parses smaller slices, whose resets end fewer apps, and tells them of its own end in turns.
_CROWD_APPS, _CROWD_SLICE_BYTES, _ENDS_PER_TURN = 512, 2 * KIB, 128
# Bytes that wait for a client before we stop reading from it.
_UNSENT_BYTES_MAX = MIB
# Streams that a client may reset or have reset at once, and per second (CVE-2023-44487). nghttp2 has the same limits.
RESETS_MAX, RESETS_PER_S = 1000, 33
# A gRPC client connects again at once after an idle connection has ended, and logs that.
_GRPC_IDLE_S = 3600.0
_HANDLERS_MAX = 16
_GRPC_EXTENSIONS: dict[str, dict[str, object]] = {"http.response.pathsend": {}, "http.response.trailers": {}}


class Http2Session:
    """A connection that speaks HTTP/2. `run` is its task."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._wire = connection.wire
        self._server_state = connection.server_state
        self._limits = connection.server_state.limits
        self._streams: StreamTable[StreamWire | UnaryStream] = StreamTable()
        self._exchanges: dict[int, Http2Exchange] = {}
        # The exchanges whose app runs. A stream that is reset at once never gets an app.
        self._apps = 0
        self._writer: FrameWriter
        self._receiver: FrameReceiver
        self._nursery: trio.Nursery
        self._reading = trio.CancelScope()
        self._unread = b""
        self._is_draining = connection.server_state.is_draining
        self._resets = self._reset_at_s = 0.0
        self._linger_s_max = self._limits.keep_alive_s
        self._serves_grpc = connection.server_state.serves_grpc
        self._wire.may_be_paced = not self._serves_grpc
        self._requests = RequestReader(self._limits, serves_grpc=self._serves_grpc)
        self._handlers: dict[tuple[tuple[bytes, bytes], ...], UnaryHandler] = {}

    async def run(self, opening: bytes = b"") -> None:
        """Serve until either side ends, and every app with it. `opening` is what was read from the client so far."""
        self._connection.set_deadline(_GRPC_IDLE_S if self._serves_grpc else self._limits.header_read_s)
        cancel, self._wire.on_lost = self._wire.on_lost, self._end
        async with trio.open_nursery() as writing:
            self._writer = FrameWriter(self._wire, self._server_state, writing)
            self._receiver = FrameReceiver(self._writer, self._streams, self._begin, self._count_resets)
            self._greet()
            async with trio.open_nursery() as self._nursery:
                try:
                    with self._reading:
                        await self._read(opening)
                finally:
                    for stream in self._streams.open.values():
                        if isinstance(stream, UnaryStream):
                            stream.is_over = True
                for count, exchange in enumerate(list(self._exchanges.values()), 1):
                    exchange.peer_left()
                    if not count % _ENDS_PER_TURN:
                        await trio.lowlevel.checkpoint()
            self._wire.on_lost = cancel
            self._connection.deadline = math.inf
            self._writer.go_away(self._streams.highest)
            self._writer.write_out()
            await self._wire.flush()
            writing.cancel_scope.cancel(reason="the connection has ended")
        # The receiver refers back to the session, and lost streams to their table.
        del self._receiver
        self._streams.open.clear()
        await self._linger()

    # The engine's side.

    def tick(self, now_s: float) -> None:
        """The engine's clock."""
        if (is_ready := self._server_state.is_ready) is not None and not (self._is_draining or is_ready()):
            self.begin_drain()
        if self._streams.open and self._writer.has_only_a_pong:
            self._writer.write_out()
        for exchange in list(self._exchanges.values()):
            exchange.tick(now_s)

    def expire(self) -> None:
        """No request came in time."""
        self._server_state.counts["expired_connections_total"] += 1
        self._end_idle()

    def peer_left(self) -> None:
        """The client has closed its side, which `run` reads by itself."""

    def begin_drain(self) -> None:
        """Finish the requests under way and refuse new ones; clients send those again elsewhere (RFC 9113 §6.8)."""
        self._is_draining = True
        if not (self._exchanges or self._streams.open):
            self._end_idle()
            return
        self._writer.go_away(self._streams.highest)
        for exchange in list(self._exchanges.values()):
            if exchange.websocket is not None:
                exchange.websocket.begin_drain()

    # The client's side.

    def _greet(self) -> None:
        settings = {
            Setting.MAX_CONCURRENT_STREAMS: self._limits.http2_streams_max,
            Setting.MAX_HEADER_LIST_SIZE: header_list_bytes_max(self._limits),
            Setting.INITIAL_WINDOW_SIZE: STREAM_WINDOW_BYTES,
            Setting.ENABLE_CONNECT_PROTOCOL: 1,
        }
        if self._serves_grpc:
            settings[Setting.HEADER_TABLE_SIZE] = 0  # See `CallHeaders`.
        self._writer.add_preface(settings)
        self._writer.write_out()

    async def _read(self, opening: bytes) -> None:
        self._unread = opening
        try:
            while not self._receiver.goaway_code:
                if self._unread:
                    self._take(self._unread)
                    if self._unread:
                        await trio.lowlevel.checkpoint()
                elif self._wire.unsent and sum(map(len, self._wire.unsent)) > _UNSENT_BYTES_MAX:
                    await self._wire.flush()
                elif not (self._may_wait() and await self._wire.pass_on(self._take)):
                    self._unread = await self._wire.receive()
                    if not self._unread:
                        return
        except Http2ConnectionError as error:
            log.debug("HTTP/2 connection ended", code=error.code.name, reason=str(error))
            self._writer.go_away(self._streams.highest, error.code, str(error))
        # A client closes the connection after its own error too (RFC 9113 §5.4.1).
        self._end()

    def _take(self, data: bytes) -> bool:
        """Parse one slice, and keep the rest. Returns whether the connection's task may sleep on."""
        size = _CROWD_SLICE_BYTES if self._apps > _CROWD_APPS else _SLICE_BYTES
        self._unread = data[size:]
        self._receiver.receive(data[:size])
        if self._unread or self._receiver.goaway_code:
            return False
        if not self._may_hold_a_pong():
            self._writer.write_out()
        self._end_when_done()
        return not self._wire.unsent and self._may_wait()

    def _may_hold_a_pong(self) -> bool:
        """Whether the answer to a PING may leave with that to the latest call, or on the next tick.

        gRPC clients send a PING after each answer, to size their window. A write of its own would delay the next call.
        """
        return self._writer.has_only_a_pong and isinstance(self._streams.open.get(self._streams.highest), UnaryStream)

    def _may_wait(self) -> bool:
        """Whether every stream is a WebSocket that may be read on the tick. gRPC never waits for a tick."""
        if self._serves_grpc:
            return True
        for stream in self._streams.open.values():
            if stream.taker is None:
                return False
        return bool(self._streams.open)

    def _begin(self, number: int, fields: Fields, is_end: bool) -> None:
        streams_max = self._limits.http2_streams_max
        if self._is_draining or self._reading.cancel_called:
            raise Http2StreamError(ErrorCode.REFUSED_STREAM, "the connection is ending")
        # A closed stream may still have an app.
        if len(self._streams.open) >= streams_max or self._apps >= 2 * streams_max:
            raise Http2StreamError(ErrorCode.REFUSED_STREAM, "too many streams are open")
        if self._serves_grpc and not is_end and (handler := self._handlers.get(tuple(fields)) or self._route(fields)):
            self._streams.open[number] = UnaryStream(self, self._writer, number, fields, handler)
            if not self._exchanges:
                self._connection.deadline = self._server_state.now_s + _GRPC_IDLE_S
        else:
            self.start_app(number, fields, None, is_end=is_end)

    def _route(self, fields: Fields) -> UnaryHandler | None:
        try:
            request, body_bytes = self._requests.read(fields, is_complete=False)
        except Refusal:
            return None
        if not self._server_state.unary or body_bytes is not None or request.has_upgrade or request.expects_continue:
            return None
        if handler := self._server_state.unary(self._connection.asgi_scope(request, "http")):
            if len(self._handlers) >= _HANDLERS_MAX:
                self._handlers.clear()
            self._handlers[tuple(fields)] = handler
        return handler

    def end_call(self, number: int, state: State) -> None:
        """Close the stream of a `UnaryStream`. Its answer leaves with those of the other calls."""
        self._streams.close(number, state)
        self._resets -= state is State.ENDED
        if self._streams.open:
            self._writer.write_later()
        else:
            self._writer.write_out()
            self._end_when_done()

    def start_app(self, number: int, fields: Fields, app: ASGIApp | None, *, is_end: bool = False) -> StreamWire:
        """Give a stream a task, which runs `app` or else the server's."""
        request: Request | Refusal
        body_bytes, is_head = None, (b":method", b"HEAD") in fields
        try:
            request, body_bytes = self._requests.read(fields, is_complete=is_end)
        except Refusal as refusal:
            request = refusal.with_traceback(None)
        wire = StreamWire(self._writer, self._streams, number, body_bytes)
        exchange = self._exchanges[number] = Http2Exchange(self._server_state, wire, is_head=is_head)
        if is_end:
            wire.take_end()
        self._writer.streams = len(self._exchanges)
        self._connection.deadline = math.inf
        self._nursery.start_soon(self._serve, exchange, number, request, app)
        return wire

    async def _serve(
        self, exchange: Http2Exchange, number: int, request: Request | Refusal, app: ASGIApp | None
    ) -> None:
        if isinstance(request, Refusal):
            await exchange.refuse(request)
        else:
            scope = self._connection.asgi_scope(request, "websocket" if request.has_upgrade else "http")
            if self._serves_grpc:
                scope["extensions"] = _GRPC_EXTENSIONS
            self._apps += 1
            await exchange.run(request, scope, app)
            self._apps -= 1
        exchange.close()
        if exchange.wire.has_sent_headers:
            # Each answer makes up for one reset, because a busy proxy cancels a share of its requests.
            self._resets -= 1
        del self._exchanges[number]
        self._writer.streams = len(self._exchanges)
        if not self._exchanges:
            self._connection.set_deadline(_GRPC_IDLE_S if self._serves_grpc else self._limits.keep_alive_s)
            self._end_when_done()

    def _count_resets(self, count: int) -> None:
        now_s = self._server_state.now_s
        self._resets = max(0.0, self._resets - (now_s - self._reset_at_s) * RESETS_PER_S) + count
        self._reset_at_s = now_s
        # All calls of a gRPC client may reach their deadline together.
        if self._resets > (self._limits.http2_streams_max if self._serves_grpc else RESETS_MAX):
            raise Http2ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "too many streams were reset")

    # The end.

    def _end_when_done(self) -> None:
        """End after the last stream, if either side has sent GOAWAY (RFC 9113 §6.8)."""
        is_ending = self._is_draining or self._receiver.goaway_code is not None
        if is_ending and not (self._exchanges or self._streams.open):
            self._reading.cancel(reason="the last stream has ended")

    def _end_idle(self) -> None:
        """End without waiting for the client, unless an answer is still on its way there."""
        if self._reading.cancel_called:
            return
        # A gRPC call may be on its way. A reset would hide the GOAWAY, which lets the client repeat that call.
        if not (self._wire.holds_bytes or self._serves_grpc):
            self._wire.stop_receiving()
        self._reading.cancel(reason="the connection idles")

    def _end(self) -> None:
        """End after an error or the loss of the client, and tell every app that its client is gone."""
        self._linger_s_max = min(self._linger_s_max, LINGER_S)
        self._reading.cancel(reason="the client has left")
        for exchange in list(self._exchanges.values()):
            if self._apps <= _CROWD_APPS or exchange.websocket is not None:
                exchange.wire.lose()

    async def _linger(self) -> None:
        """Shut down sending, and wait until the client closes, or has everything and is silent.

        A client sends WINDOW_UPDATE while it reads. A closed socket would answer that with a reset, which destroys the
        end of the last answer.
        """
        if self._wire.is_lost:
            return
        self._wire.send_eof()
        with trio.move_on_after(self._linger_s_max):
            while True:
                with trio.move_on_after(LINGER_S) as silence:
                    if not await self._wire.receive():
                        return
                if silence.cancelled_caught and not self._wire.holds_bytes:
                    return
