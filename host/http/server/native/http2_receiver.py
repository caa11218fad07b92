"""What each frame of an HTTP/2 client does, and whether its fault ends one stream or the connection (RFC 9113 §5.4).

A frame's effect on the connection comes first: every header block goes through HPACK, and all DATA counts for the
connection's window. Only then can the frame fail for its stream, so the other streams never notice.
"""

import struct
from collections.abc import Callable

import trio
from hpack import Decoder, HPACKError, OversizedHeaderListError

from host.base.loggers import get_logger
from host.http.server.limits import Limits
from host.http.server.native import http2_frames as frames
from host.http.server.native.http2_frames import (
    FRAME_BYTES_MAX,
    INT31_MAX,
    PRIORITY_BYTES,
    ErrorCode,
    Frame,
    FrameReader,
    Http2ConnectionError,
    Http2StreamError,
    Setting,
)
from host.http.server.native.http2_hpack import CallHeaders, remember
from host.http.server.native.http2_request import Fields, check_trailers
from host.http.server.native.http2_states import State, StreamTable
from host.http.server.native.http2_stream import StreamWire
from host.http.server.native.http2_unary import UnaryStream
from host.http.server.native.http2_writer import FrameWriter

log = get_logger("quartet.http")

# We decode so many times the header list that we announce, to answer 431 and keep the connection (§10.5.1).
_HEADER_LIST_TOLERANCE = 4
_SETTING_RANGES: dict[int, range] = {
    Setting.ENABLE_PUSH: range(2),
    Setting.INITIAL_WINDOW_SIZE: range(INT31_MAX + 1),
    Setting.MAX_FRAME_SIZE: range(FRAME_BYTES_MAX, 2**24),
    Setting.ENABLE_CONNECT_PROTOCOL: range(2),
}


def header_list_bytes_max(limits: Limits) -> int:
    """The header list that we announce. It is larger than any that the limits allow, as HPACK counts it."""
    return 2 * limits.header_bytes_max + 32 * limits.header_count_max


class FrameReceiver:
    """Carries out a client's frames.

    `begin(number, fields, is_end)` starts a request or raises `Http2StreamError`. `count_resets(count)` learns of work
    that the client has wasted, and may raise `Http2ConnectionError`.
    """

    def __init__(
        self,
        writer: FrameWriter,
        streams: StreamTable[StreamWire | UnaryStream],
        begin: Callable[[int, Fields, bool], None],
        count_resets: Callable[[int], None],
    ) -> None:
        # The code of the client's GOAWAY, once it has sent one.
        self.goaway_code: int | None = None
        self._writer = writer
        self._streams = streams
        self._begin = begin
        self._count_resets = count_resets
        self._limits = writer.server_state.limits
        self._list_bytes_max = header_list_bytes_max(self._limits)
        self._reader = FrameReader(_HEADER_LIST_TOLERANCE * self._list_bytes_max)
        self._decoder = Decoder(_HEADER_LIST_TOLERANCE * self._list_bytes_max)
        self._known_blocks: dict[bytes, Fields] = {}
        self._calls: CallHeaders | None = None
        self._is_window_new = False
        # Bound methods would make a reference cycle.
        self._handlers = {
            frames.DATA: FrameReceiver._on_data,
            frames.HEADERS: FrameReceiver._on_headers,
            frames.PRIORITY: FrameReceiver._on_priority,
            frames.RST_STREAM: FrameReceiver._on_reset,
            frames.SETTINGS: FrameReceiver._on_settings,
            frames.PING: FrameReceiver._on_ping,
            frames.GOAWAY: FrameReceiver._on_goaway,
            frames.WINDOW_UPDATE: FrameReceiver._on_window_update,
        }

    def receive(self, data: bytes) -> None:
        """Carry out the frames that these bytes complete. Raises `Http2ConnectionError`."""
        for frame in self._reader.read(data):
            # Frames of unknown types are ignored (§5.5).
            if (handle := self._handlers.get(frame.kind)) is not None:
                try:
                    handle(self, frame)
                except Http2StreamError as error:
                    self._reset(frame.number, error)
        if self._is_window_new:
            self._is_window_new = False
            self._share_window()

    def _share_window(self) -> None:
        """Give the connection's new window to the streams in turn, so that downloads cannot starve an event stream."""
        streams = self._streams.open
        self._writer.opened_at_s = trio.current_time()
        for number, stream in [item for item in streams.items() if item[1].unsent]:
            if not self._writer.send_window_bytes:
                break
            streams[number] = streams.pop(number)
            if isinstance(stream, StreamWire):
                stream.look_at_window()
            stream.send_now(b"")

    def _reset(self, number: int, error: Http2StreamError) -> None:
        log.debug("HTTP/2 stream reset", code=error.code.name, reason=str(error))
        if (stream := self._streams.open.get(number)) is not None:
            stream.reset(error.code)
        else:
            self._writer.add(frames.RST_STREAM, 0, number, error.code.to_bytes(4))
            self._streams.close(number, State.RESET_BY_US)
        # A client can provoke our resets as cheaply as it can send its own (CVE-2025-8671). A refused stream starts no
        # app, and its client may not know the limit yet.
        if error.code is not ErrorCode.REFUSED_STREAM:
            self._count_resets(1)

    def _stream_of(self, frame: Frame) -> StreamWire | UnaryStream | None:
        """The frame's stream, or None if it is closed."""
        stream = self._streams.open.get(frame.number)
        if stream is None and self._streams.state_of(frame.number) is State.IDLE:
            raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, f"a frame of type {frame.kind} is on an idle stream")
        return stream

    def _on_data(self, frame: Frame) -> None:
        stream, writer = self._stream_of(frame), self._writer
        if not writer.receive_window.take(frame.size):
            raise Http2ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "DATA exceeds the connection's window")
        kept_bytes = 0
        try:
            if stream is not None:
                if frame.size > FRAME_BYTES_MAX:
                    raise Http2StreamError(ErrorCode.FRAME_SIZE_ERROR, "a DATA frame is too large")
                stream.take(frame.payload, frame.size, is_end=bool(frame.flags & frames.END_STREAM))
                kept_bytes = len(frame.payload)
            elif self._streams.state_of(frame.number) is not State.RESET_BY_US:
                raise Http2StreamError(ErrorCode.STREAM_CLOSED, "DATA is on a closed stream")
        finally:
            if frame.size > kept_bytes:
                writer.give_back(writer.receive_window, 0, frame.size - kept_bytes)

    def _on_headers(self, frame: Frame) -> None:
        number, is_end = frame.number, bool(frame.flags & frames.END_STREAM)
        priority_bytes = PRIORITY_BYTES if frame.flags & frames.HAS_PRIORITY else 0
        fields = self._decoded(frame.payload[priority_bytes:])
        stream = self._streams.open.get(number)
        if number > self._streams.highest and number % 2:
            self._streams.highest = number
        elif stream is None:
            state = self._streams.state_of(number)
            if state is State.RESET_BY_US:
                return
            if state is State.RESET_BY_CLIENT:
                raise Http2StreamError(ErrorCode.STREAM_CLOSED, "HEADERS is on a stream that the client has reset")
            if state is State.ENDED:
                raise Http2ConnectionError(ErrorCode.STREAM_CLOSED, "a stream's number is used again")
            raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "a new stream needs a higher, odd number")
        if priority_bytes:
            _check_dependency(frame)
        if stream is None:
            self._begin(number, fields, is_end)
        else:
            stream.check_is_receiving()
            check_trailers(fields, self._limits, is_end=is_end)
            stream.take(b"", 0, is_end=True)

    def _decoded(self, block: bytes) -> Fields:
        if len(block) > self._list_bytes_max:
            self._count_resets(len(block) // FRAME_BYTES_MAX)
        try:
            if self._calls is not None and (fields := self._calls.decode(block)) is not None:
                return fields
            if (fields := self._known_blocks.get(block)) is None:
                fields = list(self._decoder.decode(block, raw=True))
                remember(self._known_blocks, block, fields, block)
                is_stateless = self._writer.server_state.serves_grpc and not self._decoder.header_table_size
                self._calls = CallHeaders(self._decoder) if is_stateless else None
            return fields
        except OversizedHeaderListError:
            raise Http2ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "a header list is too large") from None
        except HPACKError:
            raise Http2ConnectionError(ErrorCode.COMPRESSION_ERROR, "a header block cannot be decoded") from None

    def _on_priority(self, frame: Frame) -> None:
        # Priorities are deprecated and have no effect here. An idle stream must not be reset (§6.4).
        if frame.number in self._streams.open:
            if frame.size != PRIORITY_BYTES:
                raise Http2StreamError(ErrorCode.FRAME_SIZE_ERROR, "PRIORITY has the wrong size")
            _check_dependency(frame)

    def _on_reset(self, frame: Frame) -> None:
        if (stream := self._stream_of(frame)) is not None:
            self._streams.close(frame.number, State.RESET_BY_CLIENT)
            stream.lose()
            # A reset is the ordinary end of an event stream or an unwanted download.
            if not stream.has_sent_headers:
                self._count_resets(1)

    def _on_settings(self, frame: Frame) -> None:
        if frame.flags & frames.ACK:
            return
        writer = self._writer
        window_bytes = writer.first_window_bytes
        for setting, value in struct.iter_unpack("!HI", frame.payload):
            is_window = setting == Setting.INITIAL_WINDOW_SIZE
            if setting in _SETTING_RANGES and value not in _SETTING_RANGES[setting]:
                code = ErrorCode.FLOW_CONTROL_ERROR if is_window else ErrorCode.PROTOCOL_ERROR
                raise Http2ConnectionError(code, f"{Setting(setting).name} is out of range")
            if is_window:
                window_bytes = value
            elif setting == Setting.HEADER_TABLE_SIZE:
                writer.limit_header_table(value)
        if change := window_bytes - writer.first_window_bytes:
            writer.first_window_bytes = window_bytes
            for stream in self._streams.open.values():
                if not stream.grant(change):
                    raise Http2ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "SETTINGS makes a window too large")
        writer.add(frames.SETTINGS, frames.ACK, 0)

    def _on_ping(self, frame: Frame) -> None:
        if not frame.flags & frames.ACK:
            self._writer.add(frames.PING, frames.ACK, 0, frame.payload)

    def _on_goaway(self, frame: Frame) -> None:
        # Its stream number is about pushed streams.
        self.goaway_code = self.goaway_code or int.from_bytes(frame.payload[4:8])

    def _on_window_update(self, frame: Frame) -> None:
        increment = int.from_bytes(frame.payload) & INT31_MAX
        if not frame.number:
            if not increment:
                raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "WINDOW_UPDATE grants nothing")
            self._is_window_new |= not self._writer.send_window_bytes
            self._writer.send_window_bytes += increment
            if self._writer.send_window_bytes > INT31_MAX:
                raise Http2ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "the connection's window is too large")
        elif (stream := self._stream_of(frame)) is not None:
            if not increment:
                raise Http2StreamError(ErrorCode.PROTOCOL_ERROR, "WINDOW_UPDATE grants nothing")
            if not stream.grant(increment):
                raise Http2StreamError(ErrorCode.FLOW_CONTROL_ERROR, "the stream's window is too large")


def _check_dependency(frame: Frame) -> None:
    """RFC 7540 §5.3.1 has this rule, and RFC 9113 keeps the fields."""
    if int.from_bytes(frame.payload[:4]) & INT31_MAX == frame.number:
        raise Http2StreamError(ErrorCode.PROTOCOL_ERROR, "a stream depends on itself")
