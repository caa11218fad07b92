"""Requests as commands for the log: the byte REQUEST, a ticket, and one record.

A record is its tag, then 8 bytes for each field, then what those bytes count. An integer or a truth value stands in its
8 bytes. For bytes they hold the length, and for a tuple the number of its records. All numbers are little-endian.
"""

import struct
from typing import Any, Final, NamedTuple, get_args

from quartet_raft.core.store.records import (
    Compact,
    Compare,
    DeleteRange,
    Grant,
    KeepAlive,
    Operation,
    Put,
    Range,
    Request,
    Revoke,
    Txn,
)

REQUEST: Final = 18
OPERATIONS_MAX: Final = 128
"""The most comparisons or operations of one branch, along any path through nested transactions. It is etcd's limit."""

_TICKET: Final = struct.Struct("<Bq")


class Limits(NamedTuple):
    """The limits of a store, in bytes. Both count an estimate of the memory around each key, too."""

    quota_bytes: int = 2 * 1024 * 1024 * 1024
    """Keys, values and leases. At this size, writes that would add to it are refused."""
    history_bytes: int = 64 * 1024 * 1024
    """Past changes, for watches and for reads at older revisions. Beyond this size, the oldest are compacted."""


class Configure(NamedTuple):
    """Set the limits. The first one upgrades the store, and starts the lease clock at `now_ms`, a wall clock's time."""

    quota_bytes: int
    history_bytes: int
    now_ms: int


class Advance(NamedTuple):
    """Move the lease clock, if `number` advances were applied before. Then start the timers up to `renewal`."""

    number: int
    elapsed_ms: int
    renewal: int


Command = Request | Configure | Advance

# Tags are for ever: logs hold them.
_KINDS: Final[dict[int, type[Any]]] = {
    1: Put,
    2: DeleteRange,
    3: Range,
    4: Compare,
    5: Txn,
    6: Compact,
    7: Grant,
    8: Revoke,
    9: KeepAlive,
    10: Configure,
    11: Advance,
}
_TAGS: Final = {kind: tag for tag, kind in _KINDS.items()}
_HEADS: Final = {tag: struct.Struct(f"<B{len(kind._fields)}q") for tag, kind in _KINDS.items()}
_KEYED: Final = frozenset((Put, DeleteRange, Range, Compare))
"""Their first two fields are bytes. The only other field of bytes is the last one of `Compare`."""
_new: Final = tuple.__new__
_OPERATIONS: Final = get_args(Operation)


def encode_command(command: Command, ticket: int = 0) -> bytes:
    """The bytes for the log. The node that holds `ticket` in `Store.waiting` is told the result."""
    return _TICKET.pack(REQUEST, ticket) + _encode(command)


def _encode(record: Any) -> bytes:
    kind = type(record)
    pack = _HEADS[tag := _TAGS[kind]].pack
    if kind is Txn:
        return b"".join([pack(tag, *map(len, record)), *map(_encode, (*record[0], *record[1], *record[2]))])
    if kind is Compare:
        key, end, target, result, number, value = record
        return b"".join((pack(tag, len(key), len(end), target, result, number, len(value)), key, end, value))
    if kind in _KEYED:
        return b"".join((pack(tag, len(record[0]), len(record[1]), *record[2:]), record[0], record[1]))
    return pack(tag, *record)


def decode_command(data: bytes) -> tuple[Command, int] | None:
    """A command and its ticket; None for bytes that hold none."""
    try:
        _, ticket = _TICKET.unpack_from(data)
        command, end = _decode(data, _TICKET.size, 0)
    except struct.error, LookupError, ValueError:
        return None
    return (command, ticket) if end == len(data) and type(command) is not Compare else None


def _decode(data: bytes, at: int, depth: int) -> tuple[Any, int]:
    head = _HEADS[data[at]]
    fields = head.unpack_from(data, at)
    at += head.size
    kind = _KINDS[fields[0]]
    if kind in _KEYED:
        middle = at + fields[1]
        end = middle + fields[2]
        last = end + fields[6] if kind is Compare else end
        if not at <= middle <= end <= last:
            raise ValueError("a length is negative")
        rest = (fields[3], fields[4], fields[5], data[end:last]) if kind is Compare else fields[3:]
        return _new(kind, (data[at:middle], data[middle:end], *rest)), last
    if kind is not Txn:
        return _new(kind, fields[1:]), at
    parts = []
    for count, allowed in ((fields[1], (Compare,)), (fields[2], _OPERATIONS), (fields[3], _OPERATIONS)):
        records = []
        for _ in range(count if depth <= OPERATIONS_MAX else 0):
            record, at = _decode(data, at, depth + 1)
            if type(record) not in allowed:
                raise ValueError("a transaction holds a record of the wrong kind")
            records.append(record)
        parts.append(tuple(records))
    return _new(Txn, parts), at
