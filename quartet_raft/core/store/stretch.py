"""An index by key for a stretch of the history. Readers build it, so it costs a write nothing."""

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from functools import cached_property
from itertools import accumulate

from quartet_raft.core.store.records import FROM_KEY

Change = tuple[int, int, bytes, bytes, bytes]
"""Revision, log index, key, and the stamped value after and before; b"" is none. The collector skips plain tuples."""


class Stretch:
    """Consecutive changes. It is immutable, so a long read may keep it while the history goes on."""

    def __init__(self, changes: list[Change]) -> None:
        keys = [change[2] for change in changes]
        self.changes = changes
        self._order = array("i", sorted(range(len(keys)), key=keys.__getitem__))
        self._keys = tuple(map(keys.__getitem__, self._order))

    @cached_property
    def _growth(self) -> "array[int]":
        """The running sum of creations less deletions, in the order of the keys."""
        steps = [(not before) - (not after) for _, _, _, after, before in self.changes]
        return array("i", accumulate(map(steps.__getitem__, self._order), initial=0))

    def _span(self, first: bytes, end: bytes) -> tuple[int, int]:
        low = bisect_left(self._keys, first)
        return low, len(self._keys) if end == FROM_KEY else bisect_left(self._keys, end or first + b"\0", low)

    def places_in(self, first: bytes, end: bytes) -> list[int]:
        """The places in `changes` that concern a range, oldest first."""
        return sorted(self._order[slice(*self._span(first, end))])

    def touches(self, first: bytes, end: bytes) -> bool:
        """Whether any change concerns a range."""
        low, high = self._span(first, end)
        return low < high

    def first_change_of(self, first: bytes, end: bytes) -> Change | None:
        """The oldest change that concerns a range."""
        low, high = self._span(first, end)
        return self.changes[min(self._order[low:high])] if low < high else None

    def keys_and_values_before(self) -> tuple[list[bytes], list[bytes]]:
        """The key of each change, in the order of the keys, and its stamped value before that change."""
        changes = self.changes
        return list(self._keys), [changes[place][4] for place in self._order]

    def growth_of(self, first: bytes, end: bytes) -> int:
        """How many keys a range has gained."""
        low, high = self._span(first, end)
        return self._growth[high] - self._growth[low] if low < high else 0

    def values_before(self, first: bytes, end: bytes) -> Iterator[tuple[bytes, bytes]]:
        """The changed keys of a range in order, each with its stamped value before the stretch."""
        low, high = self._span(first, end)
        while low < high:
            _, _, key, _, before = self.changes[self._order[low]]
            yield key, before
            low = bisect_right(self._keys, key, low, high)
