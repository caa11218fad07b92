"""Frames on TCP: a length of four bytes, then a payload. A connection begins with a `handshake`, then come:

peer      a message, as in `core.codec`
client →  b"W" and a `Propose` as in `core.codec` (tags are the client's own), or b"R" tag i64, key
→ client  b"A" answers, each: tag i64, outcome u8, index i64, leader u32, size u32, result or reason
An answer that does not fit into a frame comes in pieces with the same tag; all but the last have the outcome `PIECE`.
"""

import struct
from collections.abc import Iterator
from typing import Final, NamedTuple

from host.api import HostError
from quartet_raft.core.codec import Malformed, decode, encode
from quartet_raft.core.inputs import Propose

FRAME_BYTES_MAX: Final = 4 * 1024 * 1024
"""A larger frame ends the connection. Batches and chunks of snapshots are far below."""
CONTENT_BYTES_MAX: Final = FRAME_BYTES_MAX - 1024
"""The largest command, or piece of an answer, that a frame has room for."""
PIECE: Final = 255

_LENGTH: Final = struct.Struct("<I")
_ANSWER: Final = struct.Struct("<qBqII")
_TAG: Final = struct.Struct("<q")


class WireError(HostError):
    """The other side does not speak this protocol; the connection ends."""


class Told(NamedTuple):
    """One answer to a client."""

    tag: int
    outcome: int
    index: int  # type: ignore[assignment]
    leader: int
    value: bytes


def framed(payload: bytes) -> bytes:
    """A payload with its length."""
    return _LENGTH.pack(len(payload)) + payload


class Frames:
    """Cuts a stream of bytes into payloads."""

    __slots__ = ("_buffer",)

    def __init__(self) -> None:
        self._buffer = b""

    def feed(self, data: bytes) -> list[bytes]:
        """Take bytes; the payloads that are complete now. Raises WireError."""
        buffer = self._buffer + data if self._buffer else data
        found = []
        at, end = 0, len(buffer)
        while end - at >= 4:
            (size,) = _LENGTH.unpack_from(buffer, at)
            if size > FRAME_BYTES_MAX:
                raise WireError(f"a frame of {size:,} bytes is larger than {FRAME_BYTES_MAX:,}")
            if end - at - 4 < size:
                break
            found.append(buffer[at + 4 : at + 4 + size])
            at += 4 + size
        self._buffer = buffer[at:]
        return found


def encode_commands(items: tuple[tuple[int, bytes], ...]) -> bytes:
    """Commands, each with the client's own tag."""
    return b"W" + encode(Propose(items))


def encode_read(tag: int, key: bytes) -> bytes:
    """A linearizable read."""
    return b"R" + _TAG.pack(tag) + key


def decode_request(payload: bytes) -> tuple[tuple[int, bytes], ...] | tuple[int, bytes]:
    """A client's commands, or its read. Raises WireError."""
    if payload[:1] == b"R" and len(payload) >= 9:
        return _TAG.unpack_from(payload, 1)[0], payload[9:]
    if payload[:1] == b"W":
        try:
            event = decode(payload[1:])
        except Malformed as error:
            raise WireError(f"commands cannot be read: {error}") from None
        if type(event) is Propose:
            return event.items
    raise WireError("a client sends commands or reads")


def encode_answers(answers: list[Told]) -> bytes:
    """Answers to a client."""
    parts = [b"A"]
    for tag, outcome, index, leader, value in answers:
        parts.append(_ANSWER.pack(tag, outcome, index, leader, len(value)))
        parts.append(value)
    return b"".join(parts)


def frame_answers(answers: list[Told]) -> Iterator[bytes]:
    """Answers of any size to a client, in frames that it accepts."""
    if _ANSWER.size * len(answers) + sum([len(told.value) for told in answers]) <= CONTENT_BYTES_MAX:
        yield framed(encode_answers(answers))
        return
    batch: list[Told] = []
    size = 0
    for told in answers:
        for piece in (told,) if len(told.value) <= CONTENT_BYTES_MAX else _pieces(told):
            if batch and size + len(piece.value) > CONTENT_BYTES_MAX:
                yield framed(encode_answers(batch))
                batch, size = [], 0
            batch.append(piece)
            size += _ANSWER.size + len(piece.value)
    yield framed(encode_answers(batch))


def _pieces(told: Told) -> Iterator[Told]:
    for at in range(0, len(told.value), CONTENT_BYTES_MAX):
        end = at + CONTENT_BYTES_MAX
        yield told._replace(outcome=PIECE if end < len(told.value) else told.outcome, value=told.value[at:end])


def decode_answers(payload: bytes) -> list[Told]:
    """The answers in a payload. Raises WireError."""
    if payload[:1] != b"A":
        raise WireError("a node sends answers")
    found = []
    at, end = 1, len(payload)
    while at < end:
        if end - at < _ANSWER.size:
            raise WireError("an answer is cut short")
        tag, outcome, index, leader, size = _ANSWER.unpack_from(payload, at)
        at += _ANSWER.size
        if end - at < size:
            raise WireError("an answer is cut short")
        found.append(Told(tag, outcome, index, leader, payload[at : at + size]))
        at += size
    return found
