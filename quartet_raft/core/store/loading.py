"""Reads a snapshot of the store part by part, beside the store that it will replace. `snapshots` has the format.

Reading the items is most of a node's restart. So one call of `struct` reads an item and the head of the next one.
"""

import struct
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from quartet_raft.core.blocks import BLOCK_MAX, Block, Blocks
from quartet_raft.core.store.commands import Limits
from quartet_raft.core.store.history import STAMP, Change
from quartet_raft.core.store.keyspace import (
    ATTACHED_BLOCK_MAX,
    LEASE_OWNER,
    LEASE_PLACE,
    NO_LEASE,
    Keyspace,
    lease_owner,
)
from quartet_raft.core.store.snapshots import CHANGE, HEAD, HISTORY, ITEM, KEY, MAGIC, TIMER_ITEM, restore_old
from quartet_raft.core.store.timers import TIMER, Timers

_START_BYTES: Final = len(MAGIC) + HEAD.size
_END: Final = b"\xff" * ITEM.size
"""Stands for the head after the last item."""
_SHAPES_MAX: Final = 10_000


class _Shapes(dict[bytes, tuple[Callable[[bytes, int], tuple[Any, ...]], int]]):
    """By an item's head: the function that reads the item and the next head, and the item's size."""

    def __init__(self, kind: int, numbers: str = "", body_bytes_min: int = 0) -> None:
        """`numbers` is the format of what a body begins with."""
        self._kind = kind
        self._numbers = numbers
        self._numbers_bytes = struct.calcsize(f"<{numbers}")
        self._body_bytes_min = max(body_bytes_min, self._numbers_bytes)

    def __missing__(self, head: bytes) -> tuple[Callable[[bytes, int], tuple[Any, ...]], int]:
        kind, name_size, body_size = ITEM.unpack(head)
        if kind != self._kind or body_size < self._body_bytes_min:
            raise struct.error("another item follows")
        if len(self) >= _SHAPES_MAX:
            self.clear()
        layout = f"<{ITEM.size}x{name_size}s{self._numbers}{body_size - self._numbers_bytes}s{ITEM.size}s"
        self[head] = struct.Struct(layout).unpack_from, ITEM.size + name_size + body_size
        return self[head]


class Loader:
    """`add` takes the parts in order, and never raises. `fill` then takes little time, however large they were."""

    def __init__(self) -> None:
        self._unread = b""
        self._old_parts: list[bytes] = []
        self._head: tuple[int, ...] = ()
        self._key_shapes = _Shapes(KEY, body_bytes_min=STAMP.size)
        self._timer_shapes = _Shapes(TIMER_ITEM, body_bytes_min=TIMER.size)
        self._change_shapes = _Shapes(HISTORY, "qqI")
        self._values = Blocks()
        self._values_bytes = 0
        self._timers = Timers()
        self._has_leases = False
        self._keys_by_lease: defaultdict[bytes, list[bytes]] = defaultdict(list)
        self._changes: list[Change] = []
        self._changes_bytes = 0
        self._is_damaged = False

    def add(self, part: bytes) -> None:
        if self._old_parts:
            self._old_parts.append(part)
            return
        data = self._unread + part
        at = 0
        if not self._head and len(data) >= _START_BYTES:
            if not data.startswith(MAGIC):
                self._old_parts = [data]
                self._unread = b""
                return
            self._head = HEAD.unpack_from(data, len(MAGIC))
            self._timers = Timers(*self._head[6:])
            at = _START_BYTES
        while self._head and at < len(data) and (end := self._read(data, at)) > at:
            at = end
        self._unread = data[at:]

    def fill(self, keys: Keyspace) -> None:
        """Replace all of a store. Raises ValueError if the parts are no snapshot."""
        if not self._head and not self._unread.startswith(MAGIC):
            restore_old(keys, b"".join([self._unread, *self._old_parts]))
            return
        if not self._head:
            raise ValueError("a snapshot of the store is cut short")
        self.add(_END)
        if self._unread[0] > HISTORY and self._unread != _END:
            raise ValueError(f"a snapshot of the store holds an item of the unknown kind {self._unread[0]}")
        if self._unread != _END or self._is_damaged:
            raise ValueError("a snapshot of the store is cut short")
        self._timers.finish_loading()
        keys.clear()
        keys.load_all(self._values, self._values_bytes, self._attached())
        keys.revision, keys.upgrade_index, compacted, forgotten_index = self._head[:4]
        keys.limits = Limits(*self._head[4:6])
        keys.timers = self._timers
        keys.history.clear(compacted, forgotten_index)
        keys.history.extend(self._changes, self._changes_bytes)

    def _read(self, data: bytes, at: int) -> int:
        """Read whole items of one kind, and return where they end."""
        if data[at] == HISTORY:
            return self._read_changes(data, at)
        if data[at] == KEY:
            block, end = _read_block(data, at, self._key_shapes)
            self._values.extend(block)
            self._values_bytes += end - at - len(block) * ITEM.size
            if self._has_leases:
                self._note_leases(block)
            return end
        block, end = _read_block(data, at, self._timer_shapes)
        self._has_leases |= max(block, default=b"").startswith(LEASE_OWNER)
        try:
            self._timers.load(block)
        except struct.error:
            self._is_damaged = True
        return end

    def _read_changes(self, data: bytes, at: int) -> int:
        shapes = self._change_shapes
        changes = self._changes
        start = at
        count = len(changes)
        head = data[at : at + ITEM.size]
        with suppress(struct.error):
            while True:
                unpack, size = shapes[head]
                key, revision, index, after_size, values, head = unpack(data, at)
                changes.append((revision, index, key, values[:after_size], values[after_size:]))
                at += size
        self._changes_bytes += at - start - (len(changes) - count) * (ITEM.size + CHANGE.size)
        return at

    def _note_leases(self, block: Block) -> None:
        keys_by_lease = self._keys_by_lease
        for key, stamped in block.items():
            keys_by_lease[stamped[LEASE_PLACE]].append(key)

    def _attached(self) -> Blocks:
        self._keys_by_lease.pop(NO_LEASE, None)
        names: list[bytes] = []
        for lease, keys in self._keys_by_lease.items():
            owner = lease_owner(int.from_bytes(lease, "little", signed=True))
            names += [owner + key for key in keys]
        return Blocks.of_names(names, ATTACHED_BLOCK_MAX)


def _read_block(data: bytes, at: int, shapes: _Shapes) -> tuple[Block, int]:
    """Up to half a block of whole items, and where they end."""
    block: Block = {}
    head = data[at : at + ITEM.size]
    with suppress(struct.error):
        for _ in range(BLOCK_MAX // 2):
            unpack, size = shapes[head]
            name, body, head = unpack(data, at)
            block[name] = body
            at += size
    return block, at
