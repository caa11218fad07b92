"""Reads requests from protobuf, and writes the store's results in it.

The library cannot embed what is written already, so results are written here. A message begins with its length. The
records of a long result are therefore written twice, piece by piece: to measure them, and when the client reads them.
"""

from collections.abc import Awaitable, Callable, Iterator
from itertools import count
from typing import Any, Final

from google.protobuf.message import DecodeError

from plugins.raft.process.etcd.answers import PART_BYTES
from plugins.raft.process.etcd.calls import Fields
from plugins.raft.process.etcd.errors import INTERNAL, RESOURCE_EXHAUSTED, EtcdError
from plugins.raft.process.etcd.messages import OBJECTS_MAX, OPERATIONS
from plugins.raft.process.etcd.schema import CLASSES
from quartet_raft.core.store import records
from quartet_raft.core.store.history import STAMP
from quartet_raft.core.store.ranges import Records
from quartet_raft.core.store.records import DeleteResult, PutResult, RangeResult, StoreError, TxnResult

ANSWER_BYTES_MAX: Final = 512 * 1024 * 1024
"""One transaction can read the store many times."""
_RECORD_OVERHEAD_BYTES: Final = 64
_KEPT_BYTES_MAX: Final = 16 * 1024 * 1024
"""Written records that are kept for the next reader. Each counts its length and `_KEPT_OVERHEAD_BYTES`."""
_KEPT_OVERHEAD_BYTES: Final = 160
_DELETE: Final = 1
_SMALL_NUMBERS: Final = [bytes((number,)) for number in range(1 << 7)]
# The tags of the fields of the schema's Result. A tag is 8 times a field's number, plus 2 if a length follows.
_RESULT_TAGS: Final = {RangeResult: 0x0A, PutResult: 0x12, DeleteResult: 0x1A, TxnResult: 0x22}


def read(kind: str, data: bytes) -> Fields:
    """The fields that a message sets, as the readers of `messages` take them. Raises EtcdError, StoreError."""
    return _fields_of(_parse(kind, data), count())


def read_operation(kind: str, data: bytes) -> tuple[records.Operation, bool]:
    """One of `messages.OPERATIONS`. Raises like `read`."""
    return OPERATIONS[kind](_parse(kind, data))


def _parse(kind: str, data: bytes) -> Any:
    try:
        return CLASSES[kind].FromString(data)
    except (DecodeError, UnicodeDecodeError) as error:
        raise EtcdError(INTERNAL, f"grpc: error unmarshalling request: {error}") from None


def _fields_of(message: Any, counter: Iterator[int]) -> Fields:
    if next(counter) > OBJECTS_MAX:
        raise StoreError("too-many-operations")
    fields = {}
    for field, value in message.ListFields():
        if field.message_type is not None:
            value = [_fields_of(one, counter) for one in value] if field.is_repeated else _fields_of(value, counter)
        elif field.is_repeated:
            value = list(set(value))  # Only a watch's filters, of which a message could repeat millions.
        fields[field.name] = value
    return fields


def write(kind: str, fields: Fields) -> bytes:
    """A message, or a piece of one."""
    data: bytes = CLASSES[kind](**fields).SerializeToString()
    return data


def write_event(event: records.Event) -> bytes:
    """The piece of a watch's message for one event."""
    fields: Fields = {"type": _DELETE, "kv": {"key": event.key, "mod_revision": event.revision}}
    if event.record:
        fields = {"kv": event.record._asdict()}
    if event.previous:
        fields["prev_kv"] = event.previous._asdict()
    return write("Events", {"events": [fields]})


def varint(number: int) -> bytes:
    """A number that is not negative."""
    if number < 1 << 7:
        return _SMALL_NUMBERS[number]
    if number < 1 << 14:
        return (number << 8 & 0x7F00 | 0x8000 | number >> 7).to_bytes(2)
    if number < 1 << 21:
        return ((number & 0x7F) << 16 | number << 1 & 0x7F00 | 0x808000 | number >> 14).to_bytes(3)
    return (number << 8 & 0x7F00 | 0x8080 | number >> 7 & 0x7F).to_bytes(2) + varint(number >> 14)


def _write_record(key: bytes, stamped: bytes) -> bytes:
    """A record with its length, but without a tag."""
    created, modified, version, lease = STAMP.unpack_from(stamped)
    value = stamped[STAMP.size :]
    revisions = b"\x10%b\x18%b" % (first := varint(created), first if modified == created else varint(modified))
    record = b"".join(
        (b"\x0a", varint(len(key)), key, revisions, b"\x20", varint(version), b"\x2a", varint(len(value)), value)
    )
    if lease:
        record += b"\x30" + varint(lease % 2**64)
    return varint(len(record)) + record


class _RecordWriter:
    """Keeps what it has written, and forgets all when it is full. An LRU cache costs more for each record."""

    def __init__(self) -> None:
        self._stamped: dict[bytes, bytes] = {}
        self._written: dict[bytes, bytes] = {}
        self._size_bytes = 0

    def write(self, tag: bytes, found: Records) -> bytes:
        if list(map(self._stamped.get, found.keys)) != found.stamped:
            if self._size_bytes > _KEPT_BYTES_MAX:
                self._stamped, self._written, self._size_bytes = {}, {}, 0
            for key, stamped in zip(found.keys, found.stamped, strict=True):
                if self._stamped.get(key) is not stamped:
                    self._stamped[key] = stamped
                    self._written[key] = written = _write_record(key, stamped)
                    self._size_bytes += _KEPT_OVERHEAD_BYTES + len(written)
        return tag.join([b"", *map(self._written.__getitem__, found.keys)])


_write_records: Final = _RecordWriter().write


class _TooLong(Exception):
    """A result cannot be written in one step."""


class Piece:
    """About `PART_BYTES` of records, from `first` on. It keeps only their `len`, and `bytes` writes them."""

    def __init__(self, tag: bytes, found: Records, first: int) -> None:
        end, size, keys = first, 0, found.keys
        while end < len(keys) and size < PART_BYTES:
            size += _RECORD_OVERHEAD_BYTES + len(keys[end]) + len(found.stamped[end])
            end += 1
        self._tag, self._found, self._first, self.end = tag, found, first, end
        self._size = len(bytes(self))

    def __len__(self) -> int:
        return self._size

    def __bytes__(self) -> bytes:
        return _write_records(self._tag, self._found[self._first : self.end])


def _write_result(header: bytes, result: Any, write_records: Callable[[bytes, Records], list[Any]]) -> list[Any]:
    """The pieces of the answer to an operation. `write_records` gives those of a tag and its records."""
    kind = type(result)
    if kind is PutResult:
        if not (old := result.previous):
            return [header]
        return [header, b"\x12", _write_record(old.key, STAMP.pack(*old[2:]) + old.value)]
    if kind is RangeResult:
        rest = (b"\x18\1\x20" if result.more else b"\x20") + varint(result.count)
        return [header, *write_records(b"\x12", result.records), rest]
    if kind is DeleteResult:
        return [header, b"\x10" + varint(result.deleted), *write_records(b"\x1a", result.previous)]
    if kind is not TxnResult:
        raise _TooLong
    pieces = [header, b"\x10\1" if result.succeeded else b""]
    for inner in result.results:
        revision = varint(0 if type(inner) is TxnResult else inner.revision)
        written = _write_result(b"\x0a%c\x18%b" % (1 + len(revision), revision), inner, write_records)
        length = varint(size := sum(map(len, written)))
        pieces.append(b"\x1a%b%c%b" % (varint(1 + len(length) + size), _RESULT_TAGS[type(inner)], length))
        pieces += written
    return pieces


def write_short(header: bytes, result: records.OperationResult) -> bytes | None:
    """The answer to an operation; None if it is long, or has a range that is not read yet."""
    room_bytes = PART_BYTES

    def at_once(tag: bytes, found: Records) -> list[bytes]:
        nonlocal room_bytes
        room_bytes -= sum(map(len, found.keys + found.stamped))
        if room_bytes < 0:
            raise _TooLong
        return [_write_records(tag, found)]

    try:
        return b"".join(_write_result(header, result, at_once))
    except _TooLong:
        return None


async def write_long(
    header: bytes, result: records.OperationResult, room_bytes: int, take_turn: Callable[[], Awaitable[None]]
) -> list[bytes | Piece]:
    """The answer to an operation whose ranges are read. Raises EtcdError beyond `room_bytes` of records."""
    lists: list[tuple[bytes, Records]] = []
    measured: dict[int, list[Piece]] = {}

    def collect(tag: bytes, found: Records) -> list[Piece]:
        lists.append((tag, found))
        return []

    _write_result(header, result, collect)
    for tag, found in lists:
        pieces = measured[id(found)] = []
        while (first := pieces[-1].end if pieces else 0) < len(found):
            await take_turn()
            pieces.append(Piece(tag, found, first))
            if (room_bytes := room_bytes - len(pieces[-1])) < 0:
                reason = f"its answer exceeds {ANSWER_BYTES_MAX} bytes: read with a limit"
                raise EtcdError(RESOURCE_EXHAUSTED, f"the request was carried out, but {reason}")
    return _write_result(header, result, lambda _, found: measured[id(found)])
