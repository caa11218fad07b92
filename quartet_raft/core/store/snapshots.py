"""The store's snapshots. All numbers are little-endian.

A snapshot is MAGIC and a head, then items: timers, keys, and the history. An item is its kind (1 byte), the lengths of
its name and its body (4 bytes each), its name and its body. `loading` reads it.

Earlier releases wrote a store at revision 0 in the format of `kv.KeyValue`, which is still read. The end of a key's
lifetime stands in it as a key with the prefix LIFETIMES.

The annex (see `sessions.Machine`) is a head of its own, then the traces of the dropped history. A store that is
restored without it knows nothing about the revisions before its history.
"""

import struct
from collections import deque
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

from quartet_raft.core.blocks import Block
from quartet_raft.core.store.history import Change
from quartet_raft.core.store.keyspace import KEY_OWNER, OLD_STAMP, Keyspace

CHUNK_BYTES: Final = 256 * 1024
CHUNK_KEYS: Final = 512
LIFETIMES: Final = b"\0lifetime\0"
"""At revision 0, clients could not use keys that begin with a zero."""
MAGIC: Final = b"\3\xff\xff\xff\xff\xff\xffQSTORE3"
"""No snapshot of the old format begins so: it would be a value of 4 GiB."""

_OLD_ITEM: Final = struct.Struct("<BHI")
_TIME: Final = struct.Struct("<q")
HEAD: Final = struct.Struct("<9q")
ITEM: Final = struct.Struct("<BII")
CHANGE: Final = struct.Struct("<qqI")
"""The body of a change begins with its revision, its log index, and the length of the stamped value after it."""
_ANNEX_HEAD: Final = struct.Struct("<4q")
"""The store's revision, the start of its history, the start of its traces, and the last compaction by a client."""
KEY, TIMER_ITEM, HISTORY = range(3)

Item = tuple[int, bytes, bytes]


def freeze(keys: Keyspace) -> Iterator[bytes]:
    """The snapshot of this moment. Its parts are made when they are asked for, while the store goes on."""
    timers, values, history = _items_in(keys.timers.freeze()), _items_in(keys.values.freeze()), keys.history
    # Nodes know different changes from before the first revision. None of them is in the snapshot.
    if keys.revision:
        changes, forgotten_index = history.all_from(0), max(history.forgotten_index, keys.upgrade_index)
    else:
        changes, forgotten_index = [], keys.index()
    clock = (keys.timers.clock_ms, keys.timers.advances, keys.timers.renewals)
    head = HEAD.pack(keys.revision, keys.upgrade_index, history.compacted, forgotten_index, *keys.limits, *clock)
    return chain(_chunks(MAGIC + head, _items(timers, values)), _history_chunks(changes))


def _items_in(frozen: tuple[Block, ...]) -> Iterator[tuple[bytes, bytes]]:
    blocks = deque(frozen)
    del frozen
    # Each block is released here. Freeing all overwritten blocks at the end would stall the node.
    while blocks:
        yield from sorted(blocks.popleft().items())


def _items(timers: Iterable[tuple[bytes, bytes]], values: Iterable[tuple[bytes, bytes]]) -> Iterator[Item]:
    for owner, timer in timers:
        yield TIMER_ITEM, owner, timer
    for key, stamped in values:
        yield KEY, key, stamped


def _history_chunks(changes: list[Change]) -> Iterator[bytes]:
    """The history in parts. Each snapshot repeats all of it, so its items are written in one loop."""
    pack_item, pack_change, head_bytes = ITEM.pack, CHANGE.pack, CHANGE.size
    changes.reverse()
    while changes:
        parts: list[bytes] = []
        size = 0
        for _ in range(min(len(changes), CHUNK_KEYS)):
            revision, index, key, after, before = changes.pop()
            key_size, after_size = len(key), len(after)
            body_size = head_bytes + after_size + len(before)
            parts += (pack_item(HISTORY, key_size, body_size), key, pack_change(revision, index, after_size))
            parts += (after, before)
            size += key_size + body_size
            if size >= CHUNK_BYTES:
                break
        yield b"".join(parts)


def _chunks(first: bytes, items: Iterator[Item]) -> Iterator[bytes]:
    parts, size = [first], 0
    for kind, name, body in items:
        parts += (ITEM.pack(kind, len(name), len(body)), name, body)
        size += len(name) + len(body)
        if size >= CHUNK_BYTES or len(parts) >= 3 * CHUNK_KEYS:
            yield b"".join(parts)
            parts, size = [], 0
    yield b"".join(parts)


def annex_of(keys: Keyspace) -> bytes:
    """The annex of this moment; b"" if it would add nothing to the snapshot."""
    history = keys.history
    if history.traces.since == history.compacted and not history.requested_compaction:
        return b""
    head = _ANNEX_HEAD.pack(keys.revision, history.compacted, history.traces.since, history.requested_compaction)
    return head + history.traces.encode()


def restore_annex(keys: Keyspace, data: bytes) -> None:
    """Add an annex to a store that was just restored. Raises ValueError for any other bytes."""
    history = keys.history
    try:
        revision, compacted, since, requested_compaction = _ANNEX_HEAD.unpack_from(data)
        # Early releases took an annex for a session, and copied it into their later snapshots.
        if revision == keys.revision and compacted == history.compacted:
            history.traces.load(data[_ANNEX_HEAD.size :])
            history.traces.since = since
            history.requested_compaction = requested_compaction
    except struct.error:
        raise ValueError("the annex of a snapshot of the store is cut short") from None


def _read_old_items(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    at = 0
    while at < len(data):
        middle = at + _OLD_ITEM.size
        if middle <= len(data):
            _, name_size, body_size = _OLD_ITEM.unpack_from(data, at)
            middle += name_size
            at = middle + body_size
        if max(middle, at) > len(data):
            raise ValueError("a snapshot of the store is cut short")
        yield data[middle - name_size : middle], data[middle:at]


def restore_old(keys: Keyspace, data: bytes) -> None:
    """Replace all of the store by a snapshot in the format of `kv.KeyValue`. Raises ValueError for any other bytes."""
    keys.clear()
    keys.history.clear(-1, keys.index())
    for key, value in _read_old_items(data):
        if key.startswith(LIFETIMES) and len(value) == _TIME.size:
            keys.timers.set(KEY_OWNER + key[len(LIFETIMES) :], 0, *_TIME.unpack(value))
        else:
            keys.load(key, OLD_STAMP + value)
