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
_RENEWAL_FACTOR: Final = 8
"""They are forgotten once so many times their room has been written."""
_DELETE: Final = 1
_TABLE_BITS: Final = 14
_TABLE_SIZE: Final = 1 << _TABLE_BITS
_BYTES: Final = [bytes((number,)) for number in range(256)]
_VARINTS: Final = _BYTES[:128] + [low + high for high in _BYTES[1:128] for low in _BYTES[128:]]
_LOW_BITS: Final = [low + high for high in _BYTES[128:] for low in _BYTES[128:]]
"""The first two bytes of a longer varint."""
_STAMP_BYTES: Final = STAMP.size
_unpack_stamp: Final = STAMP.unpack_from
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
    if number < _TABLE_SIZE:
        return _VARINTS[number]
    high = number >> _TABLE_BITS
    return _LOW_BITS[number % _TABLE_SIZE] + (_VARINTS[high] if high < _TABLE_SIZE else varint(high))


def _write_record(key: bytes, stamped: bytes) -> bytes:
    """A record with its length, but without a tag."""
    created, modified, version, lease = _unpack_stamp(stamped)
    value = stamped[_STAMP_BYTES:]
    first = varint(created)
    last = first if modified == created else varint(modified)
    fields = (varint(len(key)), key, first, last, varint(version), varint(len(value)), value)
    record = b"\x0a%b%b\x10%b\x18%b\x20%b\x2a%b%b" % fields
    if lease:
        record += b"\x30" + varint(lease % 2**64)
    return varint(len(record)) + record


class _RecordWriter:
    """Keeps what it has written until it is full. An LRU cache costs more for each record.

    To keep a record costs as much as to write it. So a full cache stays as it is for a while, and then begins anew.
    """

    def __init__(self) -> None:
        self._stamped: dict[bytes, bytes] = {}
        self._written: dict[bytes, bytes] = {}
        self._size_bytes = 0
        """All that was written since the cache was empty."""

    def write(self, tag: bytes, found: Records) -> bytes:
        kept = list(map(self._stamped.get, found.keys))
        if kept == found.stamped:
            return tag.join([b"", *map(self._written.__getitem__, found.keys)])
        size_bytes = self._size_bytes
        parts = [b""]
        for key, stamped, old in zip(found.keys, found.stamped, kept, strict=True):
            if old is stamped:
                parts.append(self._written[key])
                continue
            written = _write_record(key, stamped)
            parts.append(written)
            size_bytes += _KEPT_OVERHEAD_BYTES + len(written)
            if size_bytes <= _KEPT_BYTES_MAX:
                self._stamped[key] = stamped
                self._written[key] = written
        self._size_bytes = size_bytes
        if size_bytes > _KEPT_BYTES_MAX * _RENEWAL_FACTOR:
            self._forget()
        return tag.join(parts)

    def _forget(self) -> None:
        self._stamped = {}
        self._written = {}
        self._size_bytes = 0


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
