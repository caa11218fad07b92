"""Keys with their revisions, leases and history. Writes gather under the next revision until `commit`."""

from collections.abc import Callable, Iterator, Mapping
from heapq import merge
from itertools import groupby, repeat, starmap, takewhile
from operator import itemgetter
from typing import Final, Protocol

from quartet_raft.core.blocks import Blocks
from quartet_raft.core.store.commands import Limits
from quartet_raft.core.store.history import STAMP, History, record_of
from quartet_raft.core.store.records import FROM_KEY, Record, StoreError
from quartet_raft.core.store.stretch import Stretch
from quartet_raft.core.store.timers import Timers, timer_bytes

KEY_OVERHEAD_BYTES: Final = 160
"""An estimate of the memory that a key takes beside its name and value."""
ATTACHED_BLOCK_MAX: Final = 64
"""The end of each lease sorts one block of the leases' keys, and thousands of leases may end in one command."""
OLD_STAMP: Final = STAMP.pack(1, 1, 1, 0)
"""The stamp of every key from before the upgrade. Nodes that began from different snapshots know no more in common."""
LEASE_PLACE: Final = slice(STAMP.size - 8, STAMP.size)
NO_LEASE: Final = bytes(8)

KEY_OWNER: Final = b"k"
LEASE_OWNER: Final = b"l"
"""The name of a timer's owner is one of these, followed by a key or by the id of a lease."""

_pack_stamp, _unpack_stamp = STAMP.pack, STAMP.unpack_from


class Listener(Protocol):
    """Hears of each change as it is applied."""

    def changed(self, key: bytes, value: bytes | None) -> None:
        """`key` has another value, or is gone."""
        ...

    def replaced(self) -> None:
        """Signal that the store's entire contents were replaced."""
        ...


def lease_owner(lease: int) -> bytes:
    """The owner of a lease's timer."""
    return LEASE_OWNER + lease.to_bytes(8, "big", signed=True)


def lease_of(owner: bytes) -> int:
    """The opposite of `lease_owner`."""
    return int.from_bytes(owner[1:], "big", signed=True)


def _after_all_with(prefix: bytes) -> bytes:
    """The lowest name above all names that have this prefix, which must not consist of 0xFF alone."""
    kept = prefix.rstrip(b"\xff")
    return kept[:-1] + bytes([kept[-1] + 1])


def is_in_range(key: bytes, first: bytes, end: bytes) -> bool:
    """Whether a key is in a range, as `records` defines ranges."""
    return key >= first and (end == FROM_KEY or key < end) if end else key == first


def _items_in(values: Blocks, first: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
    if not end:
        return iter([(first, stamped)] if (stamped := values.get(first)) else [])
    items = values.items_from(first)
    return items if end == FROM_KEY else takewhile(lambda item: item[0] < end, items)


def _key_bytes(key: bytes, stamped: bytes | None) -> int:
    return KEY_OVERHEAD_BYTES + len(key) + len(stamped) - STAMP.size if stamped else 0


class Keyspace:
    """All that the store replicates. `revision` is 0 until the first `Configure`, which calls `upgrade`."""

    __slots__ = (
        "_attached",
        "_is_dirty",
        "_key_bytes",
        "_viewed",
        "history",
        "index",
        "limits",
        "listener",
        "revision",
        "timers",
        "upgrade_index",
        "values",
    )

    def __init__(self, listener: Listener | None = None) -> None:
        self.listener = listener
        self.index: Callable[[], int] = lambda: 0
        """Gives the index of the log entry that is being applied."""
        self.history = History()
        self._viewed: list[Stretch] = []
        """In a `view`, the changes after its revision."""
        self.clear()

    def clear(self) -> None:
        """Become an empty store at revision 0."""
        self.values = Blocks()
        self.timers = Timers()
        self.limits = Limits()
        self.revision = 0
        self.upgrade_index = 0
        self._attached = Blocks(ATTACHED_BLOCK_MAX)
        """For each key with a lease, the lease's owner followed by the key."""
        self._is_dirty = False
        self._key_bytes = 0

    @property
    def size_bytes(self) -> int:
        """What counts towards the quota."""
        return self._key_bytes + self.timers.size_bytes

    @property
    def written_revision(self) -> int:
        """The revision that includes the writes since the last `commit`."""
        return self.revision + self._is_dirty

    # --- Reading

    def value_of(self, key: bytes) -> bytes | None:
        """The value of a key; None when it is not there."""
        stamped = self.values.get(key)
        return None if stamped is None else stamped[STAMP.size :]

    def records(self, first: bytes, end: bytes, revision: int = 0, *, is_frozen: bool = False) -> Iterator[Record]:
        """The keys of a range in order, now or at a revision. Nothing may change meanwhile, unless `is_frozen`."""
        return starmap(record_of, self.stamped(first, end, revision, is_frozen=is_frozen))

    def stamped(
        self, first: bytes, end: bytes, revision: int = 0, *, is_frozen: bool = False
    ) -> Iterator[tuple[bytes, bytes]]:
        """Like `records`, but each key comes with its stamped value."""
        items = _items_in(self.values.copy() if is_frozen else self.values, first, end)
        if not (later := self._changes_after(revision)):
            return items
        # The merge is stable, so each key's first value is the oldest.
        merged = merge(*[stretch.values_before(first, end) for stretch in later], items, key=itemgetter(0))
        return filter(itemgetter(1), (next(values) for _, values in groupby(merged, itemgetter(0))))

    def keys_in(self, first: bytes, end: bytes) -> list[bytes]:
        """The keys of a range in order, without a copy of their values."""
        return [key for key, _ in _items_in(self.values, first, end)]

    def view(self, first: bytes, end: bytes, revision: int) -> "Keyspace":
        """A keyspace in which this range reads as it does now, whatever is written later. It copies no values."""
        view = Keyspace()
        view.revision = self.written_revision
        if end:
            view.values = self.values.copy()
        elif stamped := self.values.get(first):
            view.values.put(first, stamped)
        view._viewed = self._changes_after(revision)
        return view

    def count(self, first: bytes, end: bytes, revision: int = 0) -> int:
        """The number of keys in a range, now or at a revision."""
        now = self.values.count(first, None if end == FROM_KEY else end) if end else int(bool(self.values.get(first)))
        return now - sum(stretch.growth_of(first, end) for stretch in self._changes_after(revision))

    def _changes_after(self, revision: int) -> list[Stretch]:
        return (self._viewed or self.history.stretches_from(revision + 1)) if revision > 0 else []

    def keys_of(self, lease: int) -> list[bytes]:
        """The keys of a lease, in order."""
        owner = lease_owner(lease)
        names = takewhile(lambda name: name.startswith(owner), (name for name, _ in self._attached.items_from(owner)))
        return [name[len(owner) :] for name in names]

    def has_room_for(self, size_bytes: int) -> bool:
        """Whether one more key surely fits, whose name and value have this size together."""
        return self._key_bytes + self.timers.size_bytes + KEY_OVERHEAD_BYTES + size_bytes <= self.limits.quota_bytes

    def must_fit(self, writes: Mapping[bytes, bytes | None], more_bytes: int = 0) -> None:
        """Raise StoreError if these writes (None deletes) make the store grow, and it then exceeds its quota."""
        growth = more_bytes
        for key, value in writes.items():
            growth += 0 if value is None else KEY_OVERHEAD_BYTES + len(key) + len(value)
        room = self.limits.quota_bytes - self.size_bytes
        if growth > room and self.revision:
            growth -= sum(_key_bytes(key, self.values.get(key)) for key in writes)
            growth -= sum(timer_bytes(KEY_OWNER + key) for key in writes if self.timers.get(KEY_OWNER + key))
            if growth > max(room, 0):
                raise StoreError("no-space")

    # --- Writing

    def put(self, key: bytes, value: bytes, lease: int = 0) -> None:
        """Set a key. It loses the lease or lifetime that it had."""
        block = self.values.block_of(key)
        before = block.get(key, b"")
        revision = self.revision and self.revision + 1
        if not revision:
            after = OLD_STAMP + value
        elif before:
            created, _, version, _ = _unpack_stamp(before)
            after = _pack_stamp(created, revision, version + 1, lease) + value
        else:
            after = _pack_stamp(revision, revision, 1, lease) + value
        if before and self.timers.size_bytes:
            self._detach(key, before)
        if lease:
            self._attached.put(lease_owner(lease) + key, b"")
        if before:
            block[key] = after
            self._key_bytes += len(after) - len(before)
        else:
            self.values.put(key, after)
            self._key_bytes += _key_bytes(key, after)
        self._is_dirty = revision > 0
        self.history.add((revision, self.index(), key, after, before))
        if self.listener is not None:
            self.listener.changed(key, value)

    def delete(self, key: bytes) -> bool:
        """Delete a key. Says whether it was there."""
        before = self.values.pop(key)
        if before is None:
            return False
        if self.timers.size_bytes:
            self._detach(key, before)
        self._key_bytes -= _key_bytes(key, before)
        self._is_dirty = self.revision > 0
        self.history.add((self.written_revision, self.index(), key, b"", before))
        if self.listener is not None:
            self.listener.changed(key, None)
        return True

    def delete_range(self, first: bytes, end: bytes) -> tuple[list[bytes], list[bytes]]:
        """Delete a range, and return its keys and their stamped values. Every node does that in one piece."""
        if not end:
            stamped = self.values.get(first)
            return ([first], [stamped]) if stamped and self.delete(first) else ([], [])
        keys, values = self.values.pop_range(first, None if end == FROM_KEY else end)
        if self.timers.size_bytes:
            has_lifetimes = next(self.timers.owners(KEY_OWNER), None) is not None
            for key, before in zip(keys, values, strict=True):
                if has_lifetimes or before[LEASE_PLACE] != NO_LEASE:
                    self._detach(key, before)
        self._note_deleted(keys, values)
        return keys, values

    def _note_deleted(self, keys: list[bytes], values: list[bytes]) -> None:
        if not keys:
            return
        size_bytes = sum(map(len, keys)) + sum(map(len, values))
        self._key_bytes -= size_bytes + len(keys) * (KEY_OVERHEAD_BYTES - STAMP.size)
        self._is_dirty = self.revision > 0
        changes = zip(repeat(self.written_revision), repeat(self.index()), keys, repeat(b""), values)
        self.history.extend(list(changes), size_bytes)
        if (listener := self.listener) is not None:
            for key in keys:
                listener.changed(key, None)

    def load(self, key: bytes, stamped: bytes, lease: int = 0) -> None:
        """Hold a stamped value, without a change in the history."""
        self.values.put(key, stamped)
        self._key_bytes += _key_bytes(key, stamped)
        if lease:
            self._attached.put(lease_owner(lease) + key, b"")

    def load_all(self, values: Blocks, size_bytes: int, attached: Blocks) -> None:
        """Hold these stamped values and no others. `size_bytes` is their length with that of their keys."""
        self.values = values
        self._key_bytes = size_bytes + len(values) * (KEY_OVERHEAD_BYTES - STAMP.size)
        self._attached = attached

    def _detach(self, key: bytes, before: bytes) -> None:
        """Take a key's lease or lifetime away."""
        if lease := STAMP.unpack_from(before)[3]:
            self._attached.pop(lease_owner(lease) + key)
        else:
            self.timers.cancel(KEY_OWNER + key)

    def end(self, owner: bytes) -> int:
        """End a lease with its keys, or a key with a lifetime, in a revision of its own. Returns the number of keys."""
        if owner.startswith(LEASE_OWNER):
            names, _ = self._attached.pop_range(owner, _after_all_with(owner))
            keys = [name[len(owner) :] for name in names]
            self._note_deleted(keys, [self.values.pop(key) or b"" for key in keys])
        else:
            keys = [owner[1:]]
            self.delete(keys[0])
        self.timers.cancel(owner)
        self.commit()
        return len(keys)

    def commit(self) -> None:
        """Close the revision, if anything was written."""
        self.revision += self._is_dirty
        self._is_dirty = False
        if self.history.size_bytes > self.limits.history_bytes:
            self.history.trim(self.limits.history_bytes)

    def upgrade(self, now_ms: int) -> None:
        """Begin to count revisions. The lifetimes so far end by a wall clock, so the lease clock begins there."""
        # The keys so far have revision 1, without events. A watch from there must learn that it cannot be served.
        self.revision, compacted = (2, 2) if len(self.values) else (1, -1)
        self.history.clear(compacted, self.history.last_index)
        self.upgrade_index = self.index()
        self.timers.clock_ms = now_ms
