"""A sorted map of bytes that a snapshot can read while it changes.

Keys stand in blocks of at most `BLOCK_MAX`, so that no operation touches more than one of them: neither a new key among
millions, nor a copy of the whole. `freeze` hands out the blocks as they are; whoever writes to one afterwards copies it
first.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterator
from typing import Final

BLOCK_MAX: Final = 2048

Block = dict[bytes, bytes]


class Blocks:
    """Not for concurrent use, but for what `freeze` returned."""

    __slots__ = ("_block_max", "_blocks", "_epoch", "_epochs", "_firsts", "_orders", "_size")

    def __init__(self, block_max: int = 0) -> None:
        """`block_max` replaces `BLOCK_MAX`. Smaller blocks make `items_from` begin sooner, because it sorts one."""
        self._block_max = block_max or BLOCK_MAX
        self._blocks: list[Block] = [{}]
        self._firsts: list[bytes] = [b""]
        """The lower limit of each block."""
        self._epoch = 0
        self._epochs = [0]
        """The epoch in which each block was created or copied. An older epoch means a reader shares the block."""
        self._size = 0
        self._orders: dict[bytes, list[bytes]] = {}
        """By lower limit, the sorted keys of the blocks that `page` has read."""

    @classmethod
    def of_names(cls, names: list[bytes], block_max: int = 0) -> "Blocks":
        """A map of these keys to b"". It sorts the list."""
        blocks = cls(block_max)
        names.sort()
        step = max(1, blocks._block_max // 2)
        for at in range(0, len(names), step):
            blocks._append(names[at], dict.fromkeys(names[at : at + step], b""))
        return blocks

    def extend(self, block: Block) -> None:
        """Set these keys. That is quick if they are higher than all others, and the map then owns `block`."""
        last = self._blocks[-1]
        if not block or len(block) > self._block_max or min(block) <= max(last, default=self._firsts[-1]):
            for key, value in block.items():
                self.put(key, value)
        elif len(last) + len(block) <= self._block_max // 2:
            self._own(-1).update(block)
            self._orders.pop(self._firsts[-1], None)
            self._size += len(block)
        else:
            self._append(min(block), block)

    def _append(self, first: bytes, block: Block) -> None:
        self._blocks.append(block)
        self._firsts.append(first)
        self._epochs.append(self._epoch)
        self._size += len(block)

    def __len__(self) -> int:
        return self._size

    def get(self, key: bytes) -> bytes | None:
        """The value of a key; None when it is not there."""
        return self._blocks[bisect_right(self._firsts, key) - 1].get(key)

    def put(self, key: bytes, value: bytes) -> None:
        """Set a key."""
        place = bisect_right(self._firsts, key) - 1
        block = self._blocks[place] if self._epochs[place] == self._epoch else self._own(place)
        size = len(block)
        block[key] = value
        if len(block) != size:
            self._size += 1
            if self._orders and (order := self._orders.get(self._firsts[place])) is not None:
                insort(order, key)
            if size >= self._block_max:
                self._split(place)

    def block_of(self, key: bytes) -> Block:
        """The block in which a key belongs. The caller may replace a value in it, which saves a second search."""
        place = bisect_right(self._firsts, key) - 1
        return self._blocks[place] if self._epochs[place] == self._epoch else self._own(place)

    def pop(self, key: bytes) -> bytes | None:
        """Remove a key and return its value."""
        place = bisect_right(self._firsts, key) - 1
        if key not in self._blocks[place]:
            return None
        self._size -= 1
        block = self._own(place)
        value = block.pop(key)
        if self._orders and (order := self._orders.get(self._firsts[place])) is not None:
            del order[bisect_left(order, key)]
        if place and not block:
            self._orders.pop(self._firsts[place], None)
            # Keys that only move on, such as deadlines, would leave empty blocks behind for ever.
            del self._blocks[place], self._firsts[place], self._epochs[place]
        return value

    def pop_range(self, first: bytes, end: bytes | None) -> tuple[list[bytes], list[bytes]]:
        """Remove the keys that `count` counts, and return them in order, with their values."""
        if end is not None and end <= first:
            return [], []
        keys, values, _ = self.page(first, end, self._size)
        places = self.places_of(first, end)
        inner = slice(places.start + 1, places.stop - 1)
        outer = keys
        if len(places) > 2:
            low = bisect_left(keys, self._firsts[inner.start])
            high = bisect_left(keys, self._firsts[inner.stop])
            outer = keys[:low] + keys[high:]
            self._size -= high - low
            for limit in self._firsts[inner]:
                self._orders.pop(limit, None)
            del self._blocks[inner], self._firsts[inner], self._epochs[inner]
        for key in outer:
            self.pop(key)
        return keys, values

    def items_from(self, first: bytes) -> Iterator[tuple[bytes, bytes]]:
        """The items from a key on, in order. The map must not change meanwhile."""
        for place in range(bisect_right(self._firsts, first) - 1, len(self._blocks)):
            block = self._blocks[place]
            keys = self._orders.get(self._firsts[place]) or sorted(block)
            for key in keys[bisect_left(keys, first) :]:
                yield key, block[key]

    def places_of(self, first: bytes, end: bytes | None) -> range:
        """The places in `freeze()` of the blocks that may hold the keys that `count` counts."""
        stop = len(self._blocks) if end is None else bisect_left(self._firsts, end)
        return range(bisect_right(self._firsts, first) - 1, stop)

    def count(self, first: bytes, end: bytes | None) -> int:
        """The number of keys from `first` up to, but without, `end`; for None, up to the last."""
        return self.page(first, end, 0)[2]

    def page(self, first: bytes, end: bytes | None, limit: int) -> tuple[list[bytes], list[bytes], int]:
        """The first `limit` keys that `count` counts, their values, and the count."""
        low = bisect_right(self._firsts, first) - 1
        high = len(self._blocks) - 1 if end is None else bisect_right(self._firsts, end) - 1
        keys: list[bytes] = []
        values: list[bytes] = []
        count = 0
        for place, block in enumerate(self._blocks[low : high + 1], low):
            if len(keys) == limit and low < place < high:
                count += len(block)
                continue
            if (order := self._orders.get(self._firsts[place])) is None:
                order = self._orders[self._firsts[place]] = sorted(block)
            start = bisect_left(order, first)
            stop = len(order) if end is None else bisect_left(order, end, start)
            part = order[start : min(stop, start + limit - len(keys))]
            keys += part
            values += map(block.__getitem__, part)
            count += stop - start
        return keys, values, count

    def freeze(self) -> tuple[Block, ...]:
        """The blocks as they are now; they never change. Each holds higher keys than the one before, in no order."""
        self._epoch += 1
        return tuple(self._blocks)

    def copy(self) -> "Blocks":
        """A map with the same items. It shares the blocks with this one until either writes to them."""
        twin = Blocks(self._block_max)
        twin._blocks, twin._firsts, twin._size = list(self.freeze()), list(self._firsts), self._size
        twin._epochs = [-1] * len(self._blocks)
        return twin

    def _own(self, place: int) -> Block:
        """The block at `place`, to write to."""
        if self._epochs[place] != self._epoch:
            self._blocks[place] = dict(self._blocks[place])
            self._epochs[place] = self._epoch
        return self._blocks[place]

    def _split(self, place: int) -> None:
        block = self._blocks[place]
        keys = self._orders.pop(self._firsts[place], None) or sorted(block)
        middle = len(keys) // 2
        self._blocks[place : place + 1] = [{key: block[key] for key in part} for part in (keys[:middle], keys[middle:])]
        self._firsts.insert(place + 1, keys[middle])
        self._epochs.insert(place + 1, self._epoch)
