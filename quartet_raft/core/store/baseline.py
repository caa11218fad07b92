"""What the store knows of its dropped revisions at one moment, indexed for the watchers that resume among them.

After a restart, hundreds of watchers ask about the same keys. They share one baseline, so each key is read once.
"""

from bisect import bisect_left
from collections.abc import Iterator
from functools import cached_property
from typing import NamedTuple

from quartet_raft.core.blocks import Blocks
from quartet_raft.core.store.records import FROM_KEY, STAMP
from quartet_raft.core.store.stretch import Stretch
from quartet_raft.core.store.traces import Trace, Traces


class LastPut(NamedTuple):
    """A key as it was where the history begins, and the revision that had put it."""

    key: bytes
    stamped: bytes
    revision: int


class Look(NamedTuple):
    """The result of one look at a block of keys or at a stretch. `indexed` counts the keys that it had to read."""

    puts: list[LastPut]
    indexed: int


class _Part:
    """Some keys in order, each with the revision of its last dropped put. That is 0 for a value that is newer."""

    def __init__(self, keys: list[bytes], values: list[bytes], kept_from: int) -> None:
        unpack = STAMP.unpack_from
        revisions = [unpack(stamped)[1] if stamped else 0 for stamped in values]
        self._keys = keys
        self._values = values
        self._revisions = [revision if revision < kept_from else 0 for revision in revisions]
        self._latest = max(self._revisions, default=0)

    def puts_from(self, start: int, key: bytes, end: bytes) -> list[LastPut]:
        if self._latest < start:
            return []
        low = bisect_left(self._keys, key)
        high = len(self._keys) if end == FROM_KEY else bisect_left(self._keys, end, low)
        if max(self._revisions[low:high], default=0) < start:
            return []
        places = [place for place in range(low, high) if self._revisions[place] >= start]
        return [LastPut(self._keys[place], self._values[place], self._revisions[place]) for place in places]


class Baseline:
    """It never changes, but indexes its parts when they are first asked for. Writes to the store pay nothing for it.

    `values` and `traces` must be copies. `stretches` hold all changes from `kept_from` up to `revision`.
    """

    def __init__(self, values: Blocks, stretches: list[Stretch], traces: Traces, kept_from: int, revision: int) -> None:
        self.kept_from = kept_from
        self._revision = revision
        self._values = values
        self._blocks = values.freeze()
        self._stretches = stretches
        self._traces = traces
        self._block_parts: dict[int, _Part] = {}
        self._stretch_parts: dict[int, _Part] = {}

    def next_change_of(self, key: bytes, end: bytes) -> int:
        """The first revision from `kept_from` on that changed a range, or else the one after the baseline."""
        for stretch in self._stretches:
            if change := stretch.first_change_of(key, end):
                return change[0]
        return self._revision + 1

    def last_put_of(self, key: bytes) -> LastPut | None:
        """One key where the history begins; None if it was not there."""
        for stretch in self._stretches:
            if change := stretch.first_change_of(key, b""):
                stamped = change[4]
                break
        else:
            stamped = self._values.get(key) or b""
        return LastPut(key, stamped, STAMP.unpack_from(stamped)[1]) if stamped else None

    def look_for_puts(self, start: int, key: bytes, end: bytes) -> Iterator[Look]:
        """The keys of a range whose last dropped put is at `start` or later, in no order. `end` must not be empty.

        A key that has not changed since shows that put in its value. Any other shows it before its first kept change.
        """
        for place in self._values.places_of(key, None if end == FROM_KEY else end):
            block = self._blocks[place]
            is_new = place not in self._block_parts
            if is_new:
                keys = sorted(block)
                self._block_parts[place] = _Part(keys, list(map(block.__getitem__, keys)), self.kept_from)
            yield Look(self._block_parts[place].puts_from(start, key, end), len(block) if is_new else 0)
        for place, stretch in enumerate(self._stretches):
            if not stretch.touches(key, end):
                continue
            is_new = place not in self._stretch_parts
            if is_new:
                self._stretch_parts[place] = _Part(*stretch.keys_and_values_before(), self.kept_from)
            yield Look(self._stretch_parts[place].puts_from(start, key, end), len(stretch.changes) if is_new else 0)

    def traces_from(self, start: int, key: bytes, end: bytes) -> list[Trace]:
        """The traces that may concern a range. There are none if all of them are older than `start`."""
        if max(self._trace_revisions[self._traces.places_of(key, end)], default=0) < start:
            return []
        return self._traces.within(key, end)

    @cached_property
    def _trace_revisions(self) -> list[int]:
        return [max(trace.deleted, trace.put) for trace in self._traces.within(b"", FROM_KEY)]
