"""What all streams of an HTTP/2 connection share for sending: the frames to write, HPACK and the windows."""

import math
import struct
from collections.abc import Mapping, Sequence

import trio
from hpack import Encoder

from host.http.server.native import http2_frames as frames
from host.http.server.native.http2_frames import (
    FIRST_WINDOW_BYTES,
    FRAME_BYTES_MAX,
    INT31_MAX,
    ErrorCode,
    Setting,
    frame_head,
)
from host.http.server.native.http2_hpack import remember
from host.http.server.native.http2_states import STREAM_WINDOW_BYTES, ReceiveWindow
from host.http.server.native.server_state import ServerState
from host.http.server.native.wire import Wire

_GRPC_WINDOW_BYTES_MAX = 1000 * STREAM_WINDOW_BYTES
GRPC_HEAD, GRPC_OK = ((b":status", b"200"), (b"content-type", b"application/grpc")), ((b"grpc-status", b"0"),)
# Answers of this size together are written at once, so that a client that does not read is noticed.
_GATHERED_BYTES_MAX = 8 * FRAME_BYTES_MAX
_PONG_HEAD = frame_head(frames.PING, frames.ACK, 0, 8)


class FrameWriter:
    """The frame writer shared by all streams of a connection. Frames wait here until `write_soon` or `write_out`."""

    def __init__(self, wire: Wire, server_state: ServerState, nursery: trio.Nursery) -> None:
        self.wire = wire
        self.server_state = server_state
        # Streams that have an app.
        self.streams = 0
        # What the client lets us send on the connection, and on a new stream.
        self.send_window_bytes = self.first_window_bytes = FIRST_WINDOW_BYTES
        # When the client last opened the connection's window, which shows that it reads.
        self.opened_at_s = -math.inf
        bytes_max = _GRPC_WINDOW_BYTES_MAX if server_state.serves_grpc else INT31_MAX
        self.receive_window = ReceiveWindow(min(server_state.limits.http2_streams_max * STREAM_WINDOW_BYTES, bytes_max))
        # Where a task waits for a slow peer.
        self._nursery = nursery
        self._encoder = Encoder()
        self._table_bytes = self._encoder.header_table_size
        self._known_blocks: dict[tuple[tuple[bytes, bytes], ...], bytes] = {}
        self._parts: list[bytes | memoryview] = []
        self._gathered_bytes = 0
        self._goaway_number: int | None = None
        self._is_scheduled = self._has_task = self._has_failed = False

    @property
    def has_only_a_pong(self) -> bool:
        """Whether the answer to one PING is all that waits."""
        return len(self._parts) == 2 and self._parts[0] == _PONG_HEAD

    def add(self, kind: int, flags: int, number: int, payload: bytes | memoryview = b"") -> None:
        """Add a frame."""
        self._parts += frame_head(kind, flags, number, len(payload)), payload

    def add_preface(self, settings: Mapping[Setting, int]) -> None:
        """Add our settings, and open the connection's window."""
        self.add(frames.SETTINGS, 0, 0, b"".join(struct.pack("!HI", *setting) for setting in settings.items()))
        self.add(frames.WINDOW_UPDATE, 0, 0, (self.receive_window.left_bytes - FIRST_WINDOW_BYTES).to_bytes(4))

    def add_headers(self, number: int, headers: Sequence[tuple[bytes, bytes]], *, is_end: bool) -> None:
        """Add a header block, in as many frames as it needs."""
        if (block := self._known_blocks.get(fields := tuple(headers))) is None:
            if self._encoder.header_table_size != self._table_bytes:
                self._encoder.header_table_size = self._table_bytes
            block = self._encoder.encode(fields)
            remember(self._known_blocks, fields, block, block)
        kind, flags = frames.HEADERS, frames.END_STREAM if is_end else 0
        while len(block) > FRAME_BYTES_MAX:
            self.add(kind, flags, number, block[:FRAME_BYTES_MAX])
            kind, flags, block = frames.CONTINUATION, 0, block[FRAME_BYTES_MAX:]
        self.add(kind, flags | frames.END_HEADERS, number, block)

    def add_grpc_answer(self, number: int, body: bytes) -> None:
        """Add the whole answer of a call that has succeeded. The windows must have room for it."""
        head, trailers = self._known_blocks.get(GRPC_HEAD), self._known_blocks.get(GRPC_OK)
        if head and trailers and len(body) <= FRAME_BYTES_MAX:
            first = frame_head(frames.HEADERS, frames.END_HEADERS, number, len(head))
            last = frame_head(frames.HEADERS, frames.END_HEADERS | frames.END_STREAM, number, len(trailers))
            self._parts += first, head, frame_head(frames.DATA, 0, number, len(body)), body, last, trailers
        else:
            self.add_headers(number, GRPC_HEAD, is_end=False)
            for at in range(0, len(body), FRAME_BYTES_MAX):
                self.add(frames.DATA, 0, number, memoryview(body)[at : at + FRAME_BYTES_MAX])
            self.add_headers(number, GRPC_OK, is_end=True)
        self.send_window_bytes -= len(body)
        self._gathered_bytes += len(body)
        if self._gathered_bytes >= _GATHERED_BYTES_MAX:
            self.write_out()

    def limit_header_table(self, size: int) -> None:
        """Keep HPACK's table within the client's limit. It never grows, so one update per block tells every change."""
        self._table_bytes = min(self._table_bytes, size)
        self._known_blocks.clear()

    def give_back(self, window: ReceiveWindow, number: int, size: int) -> None:
        """Let the client send so many bytes again, on a stream or with number 0 on the connection."""
        if increment := window.free(size):
            self.add(frames.WINDOW_UPDATE, 0, number, increment.to_bytes(4))
            self.write_soon()

    def go_away(self, number: int, code: ErrorCode = ErrorCode.NO_ERROR, reason: str = "") -> None:
        """Send GOAWAY with the last stream that may have had an effect. After an error nothing more is sent."""
        if self._goaway_number is None:
            # A later GOAWAY must not name a higher stream, which the client may have sent elsewhere (RFC 9113 §6.8).
            self._goaway_number = number
        elif not code:
            return
        self.add(frames.GOAWAY, 0, 0, struct.pack("!II", self._goaway_number, code) + reason.encode())
        self.write_out()
        self._has_failed = self._has_failed or bool(code)

    def write_soon(self) -> None:
        """Send the frames, together with those of other streams, if there are any."""
        if self.streams < 2:
            self.write_out()
        else:
            self.write_later()

    def write_later(self) -> None:
        """Send the frames in the flusher's next turn."""
        if not self._is_scheduled:
            self._is_scheduled = True
            self.server_state.flush_soon(self.write_out)

    def write_out(self) -> None:
        """Send the frames."""
        self._is_scheduled = False
        parts, self._parts, self._gathered_bytes = self._parts, [], 0
        if parts and not self._has_failed:
            self.wire.send_now(b"".join(parts))
            if self.wire.unsent and not self._has_task:
                self._has_task = True
                self._nursery.start_soon(self._flush)

    async def _flush(self) -> None:
        await self.wire.flush()
        self._has_task = False
