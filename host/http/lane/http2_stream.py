"""The bytes of one HTTP/2 stream, both ways, as far as the windows allow (RFC 9113 §5.2)."""

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

import structlog
import trio
from h2.connection import H2Connection
from h2.errors import ErrorCodes
from h2.exceptions import ProtocolError

from host.http.lane.server_state import ServerState
from host.http.lane.wire import Wire

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

# DATA frames that are written in one call.
_FRAMES_PER_WRITE = 8


@dataclass(slots=True)
class FrameWriter:
    """The frame writer shared by all streams of a connection."""

    h2: H2Connection
    wire: Wire
    server_state: ServerState
    # Where a task waits for a slow peer.
    nursery: trio.Nursery
    # Streams that have an app.
    streams: int = 0
    _is_scheduled: bool = False
    _has_task: bool = False

    def write_soon(self) -> None:
        """Send the frames that h2 has made, together with those of other streams, if there are any."""
        if self.streams < 2:
            self.write_out()
        elif not self._is_scheduled:
            self._is_scheduled = True
            self.server_state.flush_soon(self.write_out)

    def write_out(self) -> None:
        """Send the frames that h2 has made."""
        self._is_scheduled = False
        data = self.h2.data_to_send()
        if data:
            self.wire.send_now(data)
            if self.wire.unsent and not self._has_task:
                self._has_task = True
                self.nursery.start_soon(self._flush)

    async def _flush(self) -> None:
        await self.wire.flush()
        self._has_task = False


class StreamWire:
    """One stream, used like a `Wire`. What a cancelled task could not send goes before the next bytes.

    `on_lost`, which its user sets, is called when the client resets the stream or leaves.
    """

    on_lost: Callable[[], None]

    def __init__(self, writer: FrameWriter, number: int) -> None:
        self.is_lost = False
        self.unsent: deque[bytes | memoryview] = deque()
        self._writer = writer
        self._number = number
        self._turn: trio.Lock | None = None
        self._window: trio.Event | None = None
        self._is_ending = self._has_said_end = False
        self._received: list[bytes] = []
        # Taken from the client's window, and given back once the app reads.
        self._unread_bytes = 0
        self._has_peer_ended = False
        self._news: trio.Event | None = None

    # The client's side, told by the session.

    def take(self, data: bytes, window_bytes: int) -> None:
        """Bytes have come, which took that much of the window."""
        self._received.append(data)
        self._unread_bytes += window_bytes
        self._tell()

    def take_end(self) -> None:
        """The client has said that nothing more comes."""
        self._has_peer_ended = True
        self._tell()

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
        """See `Wire.holds_bytes`."""
        return bool(self.unsent or self._writer.wire.holds_bytes)

    async def receive(self) -> bytes:
        """See `Wire.receive`."""
        while not self._received:
            if self._has_peer_ended or self.is_lost:
                return b""
            self._news = trio.Event()
            await self._news.wait()
        data = self._received[0] if len(self._received) == 1 else b"".join(self._received)
        self._received.clear()
        self._give_window_back()
        return data

    def send_headers(self, headers: Sequence[tuple[bytes, bytes]], *, is_end: bool = False) -> None:
        """Have the headers go out with the next bytes, or with `send_now(b"")`."""
        if not self.is_lost:
            self._writer.h2.send_headers(self._number, headers, end_stream=is_end)
            self._has_said_end = is_end

    def send_now(self, data: bytes) -> None:
        """Send as much as flow control and the kernel allow without blocking; queue the rest."""
        if data and not (self.is_lost or self._has_said_end):
            self.unsent.append(data)
        self._hand_over()

    def send_last(self, data: bytes) -> None:
        """`send_now`, and say that nothing more comes."""
        self._is_ending = True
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
        self.reset(ErrorCodes.INTERNAL_ERROR)

    def reset(self, code: ErrorCodes) -> None:
        """End the stream at once, if it has not ended yet."""
        if not self.is_lost:
            with suppress(ProtocolError):
                self._writer.h2.reset_stream(self._number, code)
            self._writer.write_out()
            self.lose()

    def close(self) -> None:
        """Close after the app ends, asking a client that is still sending to stop (RFC 9113 §8.1)."""
        if not self._has_said_end:
            self.abort()
        elif not self._has_peer_ended:
            self.reset(ErrorCodes.NO_ERROR)
        self._give_window_back()

    def _room(self) -> int:
        """How many bytes the next frame may have."""
        h2 = self._writer.h2
        return max(0, min(h2.local_flow_control_window(self._number), h2.max_outbound_frame_size))

    def _hand_over(self) -> None:
        writer, unsent = self._writer, self.unsent
        frames = 0
        while unsent and not writer.wire.unsent and (room := self._room()):
            part = unsent.popleft()
            if len(part) > room:
                unsent.appendleft(memoryview(part)[room:])
                part = memoryview(part)[:room]
            self._has_said_end = self._is_ending and not unsent
            writer.h2.send_data(self._number, part, end_stream=self._has_said_end)
            frames += 1
            if frames % _FRAMES_PER_WRITE == 0:
                writer.write_out()
        if self._is_ending and not (unsent or self._has_said_end or self.is_lost):
            self._has_said_end = True
            writer.h2.end_stream(self._number)
        writer.write_soon()

    async def _wait_for_window(self) -> None:
        stall_s = self._writer.server_state.limits.write_stall_s
        self._window = trio.Event()
        with trio.move_on_after(stall_s) as patience:
            await self._window.wait()
        self._window = None
        if patience.cancelled_caught:
            self._writer.server_state.counts["stalled_connections_total"] += 1
            log.info("stream cut: its client stopped reading", write_stall_s=stall_s)
            self.reset(ErrorCodes.CANCEL)

    def _give_window_back(self) -> None:
        if self._unread_bytes:
            with suppress(ProtocolError):
                self._writer.h2.acknowledge_received_data(self._unread_bytes, self._number)
            self._unread_bytes = 0
            self._writer.write_out()

    def _tell(self) -> None:
        if self._news is not None:
            self._news.set()
