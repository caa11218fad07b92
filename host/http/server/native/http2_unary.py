"""Small gRPC calls that a callback answers, without a task, cancel scope or ASGI call of their own.

Anything unusual turns a call into an ordinary stream, which an app gets from its beginning.
"""

from collections.abc import Callable
from typing import Protocol

from host.descriptors import ASGIApp, Scope
from host.http.server.native.http2_frames import FRAME_BYTES_MAX, INT31_MAX, ErrorCode, Http2StreamError
from host.http.server.native.http2_request import Fields
from host.http.server.native.http2_states import State
from host.http.server.native.http2_stream import StreamWire
from host.http.server.native.http2_writer import GRPC_HEAD, GRPC_OK, FrameWriter

# A flag for compression, and the length of the message.
_PREFIX_BYTES = 5
# An answer up to this size waits for the connection's window without a task. A burst of writes has thousands of them.
_TINY_BYTES = 512

UnaryHandler = Callable[["UnaryCall", bytes], None]
UnaryRouter = Callable[[Scope], UnaryHandler | None]


class _Session(Protocol):
    def end_call(self, number: int, state: State) -> None: ...
    def start_app(self, number: int, fields: Fields, app: ASGIApp | None) -> StreamWire: ...


class UnaryCall(Protocol):
    """A small gRPC call with one request, which `serve` lets you answer without starting a task. Since plugin API 1.6.

    The server calls `unary(scope)`. Return None to leave the calls with these headers to the app. Or return a function
    that gets a `UnaryCall` and the call's message, and ends the call with `answer` or `hand_to`. An exception of either
    function ends the connection. While a call is unanswered, the server delays its answer to an HTTP/2 PING by up to
    0.4 s.
    """

    is_over: bool
    """True once the call has ended, or its client has given up. The methods then do nothing."""

    def answer(self, message: bytes) -> bool:
        """End the call with one message. Returns False, and sends nothing, if a long one would wait for the client."""

    def hand_to(self, app: ASGIApp | None = None) -> None:
        """Let an app serve the call in a task. By default, that is the server's app.

        Use it if `answer` has returned False, or if you must answer with an error.
        """


class UnaryStream:
    """A `UnaryCall` in the table of streams."""

    has_sent_headers = False
    taker = None

    def __init__(
        self, session: _Session, writer: FrameWriter, number: int, fields: Fields, handler: UnaryHandler
    ) -> None:
        self._session, self._writer, self._number = session, writer, number
        self._fields, self._handler, self._body = fields, handler, b""
        self._window = writer.first_window_bytes
        self._is_whole = self.is_over = False
        self.unsent = b""

    def answer(self, message: bytes) -> bool:
        writer, size = self._writer, _PREFIX_BYTES + len(message)
        if size > _TINY_BYTES and (size > self._window or size > writer.send_window_bytes or writer.wire.unsent):
            return False
        self.send_now(len(message).to_bytes(_PREFIX_BYTES) + message)
        return True

    def hand_to(self, app: ASGIApp | None = None) -> None:
        if not self.is_over:
            self._as_stream(app)

    # The connection's side, as in `StreamWire`.

    def send_now(self, data: bytes) -> None:
        writer, body = self._writer, data or self.unsent
        if self.is_over or not writer.send_window_bytes:
            self.unsent = body
        elif len(body) <= self._window and len(body) <= writer.send_window_bytes:
            writer.add_grpc_answer(self._number, body)
            self._end(State.ENDED)
        else:
            wire: StreamWire = self._as_stream(lambda *_: wire.flush())
            wire.send_headers(GRPC_HEAD)
            wire.send_last(body, GRPC_OK)

    def check_is_receiving(self) -> None:
        if self._is_whole:
            raise Http2StreamError(ErrorCode.STREAM_CLOSED, "the client sends after the end of its request")

    def take(self, data: bytes, window_bytes: int, *, is_end: bool = False) -> None:
        self.check_is_receiving()
        body = self._body + data
        is_wrong = is_end and int.from_bytes(body[:_PREFIX_BYTES]) != len(body) - _PREFIX_BYTES
        if is_wrong or window_bytes != len(data) or len(body) > FRAME_BYTES_MAX:
            self._as_stream().take(data, window_bytes, is_end=is_end)
            return
        self._body, self._is_whole = body, is_end
        if is_end:
            self._handler(self, body[_PREFIX_BYTES:])

    def grant(self, size: int) -> bool:
        self._window += size
        return self._window <= INT31_MAX

    def reset(self, code: ErrorCode) -> None:
        self._as_stream().reset(code)

    def lose(self) -> None:
        self._end(State.RESET_BY_CLIENT)

    def _end(self, state: State) -> None:
        self.is_over, writer = True, self._writer
        writer.give_back(writer.receive_window, 0, len(self._body))
        self._session.end_call(self._number, state)

    def _as_stream(self, app: ASGIApp | None = None) -> StreamWire:
        self.is_over = True
        wire = self._session.start_app(self._number, self._fields, app)
        wire.grant(self._window - self._writer.first_window_bytes)
        wire.take(self._body, len(self._body), is_end=self._is_whole)
        return wire
