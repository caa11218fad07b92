"""The store of `quartet raft node`: `kv.KeyValue` for millions of keys, with groups of changes, expiry and prefixes.

It takes all commands of `kv`, and `Changes`: writes to several keys that are made together, or not at all when a
condition is wrong. A key with a lifetime is removed by a command, too, which the leader proposes with its clock: all
nodes remove it at the same place in the log. Nodes of the first release answer `Changes` with `BAD` and change nothing.
"""

import struct
from collections import deque
from collections.abc import Iterable, Iterator
from heapq import heappop, heappush
from typing import Final, NamedTuple, Protocol

from quartet_raft.core.blocks import Block, Blocks
from quartet_raft.core.kv import BAD, KINDS, MISMATCH, MISSING, OK, decode_operation

CHANGES: Final = 16
"""First byte of `Changes`: no kind of operation in `kv`."""
PUT: Final = KINDS.index("put")
CHUNK_BYTES: Final = 256 * 1024
CHUNK_KEYS: Final = 512
EXPIRED_MAX: Final = 2000
"""The most expired keys that one command removes."""
LIFETIMES: Final = b"\0lifetime\0"
"""Before a key, the name under which a snapshot holds when it ends. Clients cannot use keys that begin with a zero."""

_HEAD: Final = struct.Struct("<BHI")
_CHANGES: Final = struct.Struct("<BqII")
_SIZES: Final = struct.Struct("<Hi")
_TIME: Final = struct.Struct("<q")


class Write(NamedTuple):
    """Set `key` to `value`, or delete it for None. `ends_ms` is when a lifetime ends, by the clock of the leader."""

    key: bytes
    value: bytes | None
    ends_ms: int = 0


class Changes(NamedTuple):
    """Make all `writes` if all `conditions` hold: each a key with the value that it must have, None for none.

    First, all keys whose lifetime ended at `now_ms` are removed. 0 removes none.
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


def encode_changes(changes: Changes) -> bytes:
    """The bytes for a command."""
    parts = [_CHANGES.pack(CHANGES, changes.now_ms, len(changes.conditions), len(changes.writes))]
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


class Listener(Protocol):
    """Hears of each change as it is applied."""

    def changed(self, key: bytes, value: bytes | None) -> None:
        """`key` has another value, or is gone."""
        ...

    def replaced(self) -> None:
        """Signal that the store's entire contents were replaced."""
        ...


class Store:
    """The state machine."""

    __slots__ = ("_due", "_ends", "_values", "listener")

    def __init__(self, listener: Listener | None = None) -> None:
        self._values = Blocks()
        self._ends: dict[bytes, int] = {}
        """When the lifetime of a key ends."""
        self._due: list[tuple[int, bytes]] = []
        """A heap of these; one that `_ends` does not hold any more counts for nothing."""
        self.listener = listener

    @property
    def next_end_ms(self) -> int:
        """No lifetime ends earlier; 0 when no key has one."""
        return self._due[0][0] if self._due else 0

    def __len__(self) -> int:
        return len(self._values)

    def apply(self, command: bytes) -> bytes:
        """Execute the command and return its result, as in `kv`."""
        kind_of = command[0] if len(command) >= _HEAD.size else -1
        if kind_of == PUT:  # most commands: without the detour of a record
            _, key_size, value_size = _HEAD.unpack_from(command)
            middle = _HEAD.size + key_size
            end = middle + value_size
            if end <= len(command):
                self._put(command[_HEAD.size : middle], command[middle:end])
                return OK
        if kind_of == CHANGES:
            return self._change(command)
        operation = decode_operation(command)
        if operation is None:
            return BAD
        kind, key, value, expected = operation
        if kind == "get":
            return self.read(key)
        if kind == "append":
            value = (self._values.get(key) or b"") + value
            self._set(key, value)
            return OK + value
        if kind == "delete":
            return OK if self._set(key, None) else MISSING
        if (self._values.get(key) or b"") != expected:
            return MISMATCH
        self._set(key, value)
        return OK

    def _put(self, key: bytes, value: bytes) -> None:
        if self._ends:
            self._ends.pop(key, None)
        self._values.put(key, value)
        if self.listener is not None:
            self.listener.changed(key, value)

    def _change(self, command: bytes) -> bytes:
        changes = decode_changes(command)
        if changes is None:
            return BAD
        self._expire(changes.now_ms)
        for key, expected in changes.conditions:
            if self._values.get(key) != expected:
                return MISMATCH + key
        for key, value, ends_ms in changes.writes:
            self._set(key, value, ends_ms)
        return OK

    def _set(self, key: bytes, value: bytes | None, ends_ms: int = 0) -> bool:
        """Set or delete a key, with its lifetime. Says whether it was there, for a deletion."""
        if self._ends:
            self._ends.pop(key, None)
        if value is None:
            if self._values.pop(key) is None:
                return False
        else:
            self._values.put(key, value)
            if ends_ms:
                self._ends[key] = ends_ms
                heappush(self._due, (ends_ms, key))
        if self.listener is not None:
            self.listener.changed(key, value)
        return True

    def _expire(self, now_ms: int) -> None:
        """Remove keys whose lifetime is over: a limited number, so that no command takes long."""
        due, removed = self._due, 0
        while due and due[0][0] <= now_ms and removed < EXPIRED_MAX:
            ends_ms, key = heappop(due)
            if self._ends.get(key) == ends_ms:
                self._set(key, None)
                removed += 1  # what counts for nothing is not the same on all nodes, and must not count here

    # --- Reading

    def read(self, query: bytes) -> bytes:
        """Read a key: return OK and the value, or MISSING."""
        value = self._values.get(query)
        return MISSING if value is None else OK + value

    def items(self, prefix: bytes, after: bytes = b"") -> Iterator[tuple[bytes, bytes]]:
        """The keys that begin with `prefix`, in order, from the one behind `after` on. Nothing may change meanwhile."""
        for key, value in self._values.items_from(max(prefix, after + b"\0" if after else b"")):
            if not key.startswith(prefix):
                return
            yield key, value

    # --- Snapshots, which `kv.KeyValue` can read, too

    def snapshot(self) -> bytes:
        """The whole store."""
        return b"".join(self.freeze())

    def freeze(self) -> Iterator[bytes]:
        """A point-in-time snapshot, generated lazily in parts while the store keeps running."""
        ends = [(LIFETIMES + key, _TIME.pack(ends_ms)) for key, ends_ms in sorted(self._ends.items())]
        return _encode_blocks(ends, deque(self._values.freeze()))

    def restore(self, data: bytes) -> None:
        """Become the store that a snapshot was made of. Raises ValueError for any other bytes."""
        values, ends = Blocks(), {}
        at = 0
        while at < len(data):
            if at + _HEAD.size > len(data):
                raise ValueError("a snapshot of the store is cut short")
            _, key_size, value_size = _HEAD.unpack_from(data, at)
            at += _HEAD.size
            end = at + key_size + value_size
            if end > len(data):
                raise ValueError("a snapshot of the store is cut short")
            key, value = data[at : at + key_size], data[at + key_size : end]
            if key.startswith(LIFETIMES) and value_size == _TIME.size:
                (ends[key[len(LIFETIMES) :]],) = _TIME.unpack(value)
            else:
                values.put(key, value)
            at = end
        self._values, self._ends = values, ends
        self._due = sorted((ends_ms, key) for key, ends_ms in ends.items())
        if self.listener is not None:
            self.listener.replaced()


def _encode_blocks(ends: Iterable[tuple[bytes, bytes]], blocks: deque[Block]) -> Iterator[bytes]:
    parts: list[bytes] = []
    size = 0

    def items() -> Iterator[tuple[bytes, bytes]]:
        yield from ends
        # Each block is released here. Freeing all overwritten blocks at the end would stall the node.
        while blocks:
            yield from sorted(blocks.popleft().items())

    for key, value in items():
        parts += (_HEAD.pack(0, len(key), len(value)), key, value)
        size += len(value)
        if size >= CHUNK_BYTES or len(parts) >= 3 * CHUNK_KEYS:
            yield b"".join(parts)
            parts, size = [], 0
    yield b"".join(parts)
