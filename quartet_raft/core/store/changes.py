"""The command behind `POST /changes` and `ttl_s`: writes to several keys, under conditions on their values."""

import struct
from typing import Final, NamedTuple

CHANGES: Final = 16
"""First byte of `Changes`: no kind of operation in `kv`. Only old logs hold it."""
TIMED_CHANGES: Final = 17
"""First byte of `Changes` in which each `ends_ms` is a duration on the lease clock. It is `BAD` at revision 0."""

_CHANGES: Final = struct.Struct("<BqII")
_SIZES: Final = struct.Struct("<Hi")
_TIME: Final = struct.Struct("<q")


class Write(NamedTuple):
    """Set `key` to `value`, or delete it for None. `ends_ms` is when its lifetime ends, by the leader's wall clock."""

    key: bytes
    value: bytes | None
    ends_ms: int = 0


class Changes(NamedTuple):
    """Make all `writes` if all `conditions` hold: each a key with the value that it must have, None for none.

    First, a store at revision 0 removes the keys whose lifetime ended at `now_ms`. 0 removes none.
    """

    conditions: tuple[tuple[bytes, bytes | None], ...] = ()
    writes: tuple[Write, ...] = ()
    now_ms: int = 0


def _encode_pair(key: bytes, value: bytes | None) -> bytes:
    return _SIZES.pack(len(key), -1 if value is None else len(value)) + key + (value or b"")


def _decode_pair(data: bytes, at: int) -> tuple[bytes, bytes | None, int]:
    key_size, value_size = _SIZES.unpack_from(data, at)
    middle = at + _SIZES.size + key_size
    end = middle + max(0, value_size)
    if end > len(data):
        raise struct.error("a pair is cut short")
    return data[at + _SIZES.size : middle], None if value_size < 0 else data[middle:end], end


def encode_changes(changes: Changes, kind: int = CHANGES) -> bytes:
    """The bytes for a command. `kind` is CHANGES or TIMED_CHANGES."""
    parts = [_CHANGES.pack(kind, changes.now_ms, len(changes.conditions), len(changes.writes))]
    parts += [_encode_pair(key, value) for key, value in changes.conditions]
    for key, value, ends_ms in changes.writes:
        parts += [_TIME.pack(ends_ms), _encode_pair(key, value)]
    return b"".join(parts)


def decode_changes(data: bytes) -> Changes | None:
    """The changes in a command; None for bytes that hold none."""
    try:
        _, now_ms, conditions, writes = _CHANGES.unpack_from(data)
        at = _CHANGES.size
        wanted, made = [], []
        for _ in range(conditions):
            key, value, at = _decode_pair(data, at)
            wanted.append((key, value))
        for _ in range(writes):
            (ends_ms,) = _TIME.unpack_from(data, at)
            key, value, at = _decode_pair(data, at + _TIME.size)
            made.append(Write(key, value, ends_ms))
    except struct.error:
        return None
    return Changes(tuple(wanted), tuple(made), now_ms)
