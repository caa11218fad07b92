"""HTTP/2 frames from bytes and back (RFC 9113 §4 and §6), with every check that needs no state of a stream; pure.

The library hyperframe is not used, because its errors tell neither the error code nor whether the connection must end.
"""

import struct
from collections.abc import Iterator
from enum import IntEnum
from typing import NamedTuple

from host.http.server.limits import KIB

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PUSH_PROMISE, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = range(10)
# The flags.
END_STREAM = ACK = 0x1
END_HEADERS, PADDED, HAS_PRIORITY = 0x4, 0x8, 0x20
# The protocol's first value, which we keep in both directions.
FRAME_BYTES_MAX = 16 * KIB
FIRST_WINDOW_BYTES = 65535
# The largest window and stream number, and the mask that drops the reserved bit before them.
INT31_MAX = 2**31 - 1
PRIORITY_BYTES = 5
# CONTINUATION frames beyond those that the largest header block fills. Clients send full frames.
SPARE_CONTINUATIONS_MAX = 128

# The length shares its word with the type.
_HEAD = struct.Struct("!IBI")
_OF_STREAMS = frozenset({DATA, HEADERS, PRIORITY, RST_STREAM})
_OF_THE_CONNECTION = frozenset({SETTINGS, PING, GOAWAY})
# By kind, the flags of a small request's DATA and HEADERS. Such frames pass every check of their heads.
_PLAIN_FLAGS = (END_STREAM, END_HEADERS)
_FIXED_SIZES = {RST_STREAM: 4, PING: 8, WINDOW_UPDATE: 4}


class ErrorCode(IntEnum):
    """The codes that we send (§7)."""

    NO_ERROR = 0x0
    PROTOCOL_ERROR = 0x1
    INTERNAL_ERROR = 0x2
    FLOW_CONTROL_ERROR = 0x3
    STREAM_CLOSED = 0x5
    FRAME_SIZE_ERROR = 0x6
    REFUSED_STREAM = 0x7
    CANCEL = 0x8
    COMPRESSION_ERROR = 0x9
    ENHANCE_YOUR_CALM = 0xB


class Setting(IntEnum):
    """The settings of §6.5.2 and RFC 8441."""

    HEADER_TABLE_SIZE = 0x1
    ENABLE_PUSH = 0x2
    MAX_CONCURRENT_STREAMS = 0x3
    INITIAL_WINDOW_SIZE = 0x4
    MAX_FRAME_SIZE = 0x5
    MAX_HEADER_LIST_SIZE = 0x6
    ENABLE_CONNECT_PROTOCOL = 0x8


class Http2Error(Exception):
    """A client has broken the protocol or a limit. The reason quotes nothing that the client sent."""

    def __init__(self, code: ErrorCode, reason: str) -> None:
        super().__init__(reason)
        self.code = code


class Http2ConnectionError(Http2Error):
    """Ends the connection with GOAWAY (§5.4.1)."""


class Http2StreamError(Http2Error):
    """Ends the stream of the frame at hand with RST_STREAM (§5.4.2)."""


class Frame(NamedTuple):
    """A frame without its padding. `size` is the length that it had, which counts for flow control.

    HEADERS has the whole header block. DATA and PRIORITY beyond `FRAME_BYTES_MAX` have an empty payload.
    """

    kind: int
    flags: int
    number: int
    payload: bytes
    size: int


class FrameReader:
    """Splits what a client sends into frames. It holds at most one frame and `block_bytes_max` of a header block."""

    def __init__(self, block_bytes_max: int) -> None:
        self._block_bytes_max = block_bytes_max
        self._continuations_max = block_bytes_max // FRAME_BYTES_MAX + SPARE_CONTINUATIONS_MAX
        self._rest = b""
        self._has_preface = self._has_settings = False
        # What is still to come of a frame that is too large.
        self._skip_bytes = 0
        # The frames of a header block that has not ended.
        self._block: list[Frame] = []

    def read(self, data: bytes) -> Iterator[Frame]:
        """Yield the frames that these bytes complete. Raises `Http2ConnectionError`."""
        data, start = self._rest + data, self._skip_bytes
        if not self._has_preface:
            if not PREFACE.startswith(data[: len(PREFACE)]):
                raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "the connection preface is wrong")
            if len(data) < len(PREFACE):
                self._rest = data
                return
            self._has_preface, start = True, len(PREFACE)
        while (body := start + _HEAD.size) <= len(data):
            word, flags, number = _HEAD.unpack_from(data, start)
            size, kind, number = word >> 8, word & 0xFF, number & INT31_MAX
            is_plain = kind <= HEADERS and flags == _PLAIN_FLAGS[kind] and number and size <= FRAME_BYTES_MAX
            if is_plain and self._has_settings and not self._block and body + size <= len(data):
                start = body + size
                yield tuple.__new__(Frame, (kind, flags, number, data[body:start], size))
                continue
            self._check_order(kind, flags, number)
            _check_head(kind, flags, number, size)
            if size > FRAME_BYTES_MAX:
                yield Frame(kind, flags, number, b"", size)
            elif body + size > len(data):
                break
            else:
                frame = Frame(kind, flags, number, _unpadded(kind, flags, data[body : body + size]), size)
                self._has_settings = True
                if kind != CONTINUATION and (kind != HEADERS or flags & END_HEADERS):
                    yield frame
                elif (headers := self._join(frame)) is not None:
                    yield headers
            start = body + size
        self._rest, self._skip_bytes = data[start:], max(0, start - len(data))

    def _check_order(self, kind: int, flags: int, number: int) -> None:
        if not self._has_settings and (kind != SETTINGS or flags & ACK):
            raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "the first frame is not SETTINGS")
        if self._block:
            if kind != CONTINUATION or number != self._block[0].number:
                raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "another frame interrupts a header block")
        elif kind == CONTINUATION:
            raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "CONTINUATION follows no open header block")

    def _join(self, frame: Frame) -> Frame | None:
        """Add a part of a header block, and return the whole block after its last part."""
        block = self._block
        block.append(frame)
        if len(block) > 1 + self._continuations_max or sum(part.size for part in block) > self._block_bytes_max:
            raise Http2ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "a header block is too long")
        if not frame.flags & END_HEADERS:
            return None
        self._block = []
        payload = b"".join(part.payload for part in block)
        return Frame(HEADERS, block[0].flags, frame.number, payload, len(payload))


def frame_head(kind: int, flags: int, number: int, size: int) -> bytes:
    """The nine bytes before a payload."""
    return _HEAD.pack(size << 8 | kind, flags, number)


def _check_head(kind: int, flags: int, number: int, size: int) -> None:
    if kind == PUSH_PROMISE:
        raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "a client cannot push")
    if kind in (_OF_THE_CONNECTION if number else _OF_STREAMS):
        raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, f"a frame of type {kind} is on the wrong stream")
    if kind in (DATA, PRIORITY):
        # Their wrong sizes are errors of one stream (§4.2, §6.3).
        return
    if (
        size > FRAME_BYTES_MAX
        or size != _FIXED_SIZES.get(kind, size)
        or (kind == SETTINGS and (size if flags & ACK else size % 6))
        or (kind == GOAWAY and size < 8)
    ):
        raise Http2ConnectionError(ErrorCode.FRAME_SIZE_ERROR, f"a frame of type {kind} has the wrong size")


def _unpadded(kind: int, flags: int, payload: bytes) -> bytes:
    if kind not in (DATA, HEADERS) or not flags & (PADDED | HAS_PRIORITY):
        return payload
    start = 1 if flags & PADDED else 0
    fixed_bytes = start + (PRIORITY_BYTES if kind == HEADERS and flags & HAS_PRIORITY else 0)
    if len(payload) < fixed_bytes:
        raise Http2ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "a frame is too short for its flags")
    end = len(payload) - (payload[0] if start else 0)
    if end < fixed_bytes:
        raise Http2ConnectionError(ErrorCode.PROTOCOL_ERROR, "the padding is longer than its frame")
    return payload[start:end]
