"""The bytes of one HTTP/2 stream, both ways, as far as the windows allow (RFC 9113 §5.2)."""

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

import trio

from host.base.loggers import get_logger
from host.http.server.native import http2_frames as frames
from host.http.server.native.http2_frames import FRAME_BYTES_MAX, INT31_MAX, ErrorCode, Http2StreamError
from host.http.server.native.http2_request import MalformedRequest
from host.http.server.native.http2_states import STREAM_WINDOW_BYTES, ReceiveWindow, State, StreamTable
from host.http.server.native.http2_writer import FrameWriter

log = get_logger("quartet.http")

# DATA frames that are written in one call.
_FRAMES_PER_WRITE = 8


class StreamWire:
    """One stream, used like a `Wire`. What a cancelled task could not send goes before the next bytes.

    `on_lost`, which its user sets, is called when either side resets the stream, or the client leaves. `body_bytes` is
    the Content-Length of the request, if it has one.
    """

    on_lost: Callable[[], None]

    def __init__(self, writer: FrameWriter, streams: StreamTable[Any], number: int, body_bytes: int | None) -> None:
        self.is_lost = self.has_sent_headers = False
        self.unsent: deque[bytes | memoryview] = deque()
        self._writer = writer
        self._streams = streams
        self._number = number
        self._turn: trio.Lock | None = None
        self._window: trio.Event | None = None
        self._send_window_bytes = writer.first_window_bytes
        self._is_ending = self._has_said_end = False
        self._trailers: Sequence[tuple[bytes, bytes]] = ()
        # One buffer, because an object per frame would let tiny frames take many times their window in memory.
        self._received = bytearray()
        self._receive_window = ReceiveWindow(STREAM_WINDOW_BYTES)
        self._missing_bytes = body_bytes
        self._has_peer_ended = False
        self._news: trio.Event | None = None
        self.taker: Callable[[bytes], bool] | None = None
        streams.open[number] = self

    # The client's side, told by the session.

    def check_is_receiving(self) -> None:
        """Raise `Http2StreamError` if the client has ended its side (RFC 9113 §5.1)."""
        if self._has_peer_ended:
            raise Http2StreamError(ErrorCode.STREAM_CLOSED, "the client sends after the end of its request")

    def take(self, data: bytes, window_bytes: int, *, is_end: bool = False) -> None:
        """Bytes have come, which took that much of the window. Raises `Http2StreamError`, and then keeps none."""
        self.check_is_receiving()
        if not self._receive_window.take(window_bytes):
            raise Http2StreamError(ErrorCode.FLOW_CONTROL_ERROR, "DATA exceeds the stream's window")
        if self._missing_bytes is not None:
            self._missing_bytes -= len(data)
            if self._missing_bytes < 0 or (is_end and self._missing_bytes):
                raise MalformedRequest("the body has another length than its Content-Length says")
        self._received += data
        if self.taker is None or not self.taker(self._take_received()):
            self._tell()
        if is_end:
            self.take_end()
        elif padding_bytes := window_bytes - len(data):
            self._writer.give_back(self._receive_window, self._number, padding_bytes)

    def take_end(self) -> None:
        """The client has said that nothing more comes."""
        self._has_peer_ended = True
        self._close_when_ended()
        self._tell()

    def grant(self, size: int) -> bool:
        """Change the window for sending, which may become negative. Returns False if it is too large (§6.9.1)."""
        self._send_window_bytes += size
        self.look_at_window()
        return self._send_window_bytes <= INT31_MAX

    def look_at_window(self) -> None:
        """The client may have granted a larger window: wake the task that waits for it."""
        if self._window is not None and not self.is_lost and self._room():
            self._window.set()

    def lose(self) -> None:
        """The client has reset the stream or left. What it sent before can still be received."""
        if not self.is_lost:
            self.is_lost = True
            self.unsent.clear()
            if self._window is not None:
                self._window.set()
            self._tell()
            self.on_lost()

    # The app's side.

    @property
    def has_ended(self) -> bool:
        """Whether everything that the client sent was received."""
        return self._has_peer_ended and not self._received

    @property
    def holds_bytes(self) -> bool:
        return bool(self.unsent or self._writer.wire.holds_bytes)

    async def receive(self) -> bytes:
        while not self._received:
            if self._has_peer_ended or self.is_lost:
                return b""
            self._news = trio.Event()
            await self._news.wait()
        return self._take_received()

    async def pass_on(self, take: Callable[[bytes], bool]) -> bool:
        """As `Wire.pass_on`, but the connection's reader calls `take`, which must not raise."""
        if self._received or self._has_peer_ended or self.is_lost:
            return False
        self.taker, self._news = take, trio.Event()
        try:
            await self._news.wait()
        finally:
            self.taker = None
        return True

    def _take_received(self) -> bytes:
        data = bytes(self._received)
        self._drop_received()
        if not (self._has_peer_ended or self.is_lost):
            self._writer.give_back(self._receive_window, self._number, len(data))
        return data

    def send_headers(self, headers: Sequence[tuple[bytes, bytes]], *, is_end: bool = False) -> None:
        """Have the headers go out with the next bytes, or with `send_now(b"")`."""
        if not (self.is_lost or self._has_said_end):
            self._writer.add_headers(self._number, headers, is_end=is_end)
            self.has_sent_headers, self._has_said_end = True, is_end
            self._close_when_ended()

    def send_now(self, data: bytes) -> None:
        """Send as much as flow control and the kernel allow without blocking; queue the rest."""
        if data and not (self.is_lost or self._has_said_end):
            self.unsent.append(data)
        self._hand_over()

    def send_last(self, data: bytes, trailers: Sequence[tuple[bytes, bytes]] = ()) -> None:
        """`send_now`, and say that nothing more comes."""
        self._is_ending, self._trailers = True, trailers
        self.send_now(data)

    def send_eof(self) -> None:
        """Say that nothing more comes, once everything is sent."""
        self.send_last(b"")

    async def flush(self) -> None:
        """Wait until everything is sent. A client that grants no window for `write_stall_s` loses the stream."""
        self._turn = self._turn or trio.Lock()
        async with self._turn:
            while self.unsent and not self.is_lost:
                if self._writer.wire.unsent:
                    await self._writer.wire.flush()
                elif not self._room():
                    await self._wait_for_window()
                self._hand_over()

    def abort(self) -> None:
        """Give the stream up, and let the client see it."""
        self.reset(ErrorCode.INTERNAL_ERROR)

    def reset(self, code: ErrorCode) -> None:
        """End the stream at once, if it has not ended yet."""
        if not self.is_lost:
            if self._number in self._streams.open:
                self._streams.close(self._number, State.RESET_BY_US)
                self._writer.add(frames.RST_STREAM, 0, self._number, code.to_bytes(4))
                self._writer.write_soon()
            self.lose()

    def close(self) -> None:
        """Close after the app ends, asking a client that is still sending to stop (RFC 9113 §8.1)."""
        if not self._has_said_end:
            self.abort()
        elif not self._has_peer_ended:
            self.reset(ErrorCode.NO_ERROR)
        self._drop_received()

    def _room(self) -> int:
        """How many bytes the next frame may have."""
        return max(0, min(self._send_window_bytes, self._writer.send_window_bytes, FRAME_BYTES_MAX))

    def _hand_over(self) -> None:
        writer, unsent = self._writer, self.unsent
        count = 0
        while unsent and not writer.wire.unsent and (room := self._room()):
            part = unsent.popleft()
            if len(part) > room:
                unsent.appendleft(memoryview(part)[room:])
                part = memoryview(part)[:room]
            self._has_said_end = self._is_ending and not (unsent or self._trailers)
            self._send_window_bytes -= len(part)
            writer.send_window_bytes -= len(part)
            writer.add(frames.DATA, frames.END_STREAM if self._has_said_end else 0, self._number, part)
            count += 1
            if count % _FRAMES_PER_WRITE == 0:
                writer.write_out()
        if self._is_ending and not (unsent or self._has_said_end or self.is_lost):
            self._has_said_end = True
            if self._trailers:
                writer.add_headers(self._number, self._trailers, is_end=True)
            else:
                writer.add(frames.DATA, frames.END_STREAM, self._number)
        self._close_when_ended()
        writer.write_soon()

    def _close_when_ended(self) -> None:
        if self._has_said_end and self._has_peer_ended and self._number in self._streams.open:
            self._streams.close(self._number, State.ENDED)

    async def _wait_for_window(self) -> None:
        stall_s = self._writer.server_state.limits.write_stall_s
        self._window = trio.Event()
        until_s = trio.current_time() + stall_s
        while not self._window.is_set() and trio.current_time() < until_s:
            with trio.move_on_at(until_s):
                await self._window.wait()
            if self._send_window_bytes > 0:
                # Only the connection's window is missing, and other streams may have had their turn at it.
                until_s = max(until_s, self._writer.opened_at_s + stall_s)
        has_stalled, self._window = not self._window.is_set(), None
        if has_stalled:
            self._writer.server_state.counts["stalled_connections_total"] += 1
            log.info("stream cut: its client stopped reading", write_stall_s=stall_s)
            self.reset(ErrorCode.CANCEL)

    def _drop_received(self) -> None:
        if size := len(self._received):
            self._received.clear()
            self._writer.give_back(self._writer.receive_window, 0, size)

    def _tell(self) -> None:
        self.taker = None
        if self._news is not None:
            self._news.set()
