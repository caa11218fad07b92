"""The latest changes of the store, in order. Watches read them, and so do reads at older revisions.

They are part of the replicated state and of its snapshots, so every node can serve the same watches.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator
from typing import Final

from quartet_raft.core.blocks import Blocks
from quartet_raft.core.store.baseline import Baseline
from quartet_raft.core.store.records import FROM_KEY, Event, Record
from quartet_raft.core.store.records import STAMP as STAMP
from quartet_raft.core.store.stretch import Change as Change
from quartet_raft.core.store.stretch import Stretch
from quartet_raft.core.store.traces import Trace, Traces, trace_of

CHANGE_OVERHEAD_BYTES: Final = 256
"""An estimate of the memory that a change takes beside its key and values."""
PASS_MAX: Final = 500
PASS_BYTES_MAX: Final = 1024 * 1024
"""One look at the history ends after this many changes or bytes, at the next border between two log entries."""
SEARCHED_MAX: Final = 32_768
"""A look for a range of keys skips about so many other changes. The first one indexes them, in about 20 ms."""
STRETCH_SIZES: Final = (8192, 1024, 128)
"""Each divides the one before. A stretch begins at a multiple of its size, so all readers share it."""

_FORGOTTEN: Final[Change] = (0, 0, b"", b"", b"")
_MOD_REVISION: Final = slice(8, 16)
"""Its place in a stamped value."""


def record_of(key: bytes, stamped: bytes) -> Record:
    """The record in a stamped value."""
    return Record(key, stamped[STAMP.size :], *STAMP.unpack_from(stamped))


def event_of(change: Change) -> Event:
    """A change as a watcher sees it."""
    revision, index, key, after, before = change
    return Event(
        revision, index, key, record_of(key, after) if after else None, record_of(key, before) if before else None
    )


def _size_of(change: Change) -> int:
    return CHANGE_OVERHEAD_BYTES + len(change[2]) + len(change[3]) + len(change[4])


class History:
    """Holds every change from revision `compacted` on, and every change after the log entry `forgotten_index`.

    While it `lingers`, running watchers still get forgotten changes until the second call of `release`. That belongs to
    one node; only the forgetting is replicated. Nodes may also differ in their `traces` and `requested_compaction`,
    because the snapshots of older releases lack them.
    """

    def __init__(self) -> None:
        self.lingers = False
        self.on_compaction: Callable[[], None] = lambda: None
        self.clear(-1, 0)

    def clear(self, compacted: int, forgotten_index: int) -> None:
        """Begin again without any change."""
        self._changes: list[Change] = []
        self._first = self._held = 0
        """The changes before these places are forgotten, and freed. The list is shortened only now and then."""
        self._dropped = 0
        """By how much the list was shortened. A place plus this is the number of a change, which stays."""
        self._stretches: dict[tuple[int, int], Stretch] = {}
        self._baseline: Baseline | None = None
        self._is_baseline_used = False
        """Whether a watcher has asked for the baseline since the last `release`."""
        self._next_release = (0, compacted)
        self._fading = (0, 0)
        """The number of the first change that does not fade, and the size of all before it."""
        self.compacted = self.held_from = compacted
        self.requested_compaction = 0
        self.traces = Traces(compacted)
        self.forgotten_index = forgotten_index
        self.size_bytes = self.forgotten_bytes = 0

    @property
    def last_index(self) -> int:
        """The log entry of the latest change."""
        return self._changes[-1][1] if len(self._changes) > self._first else self.forgotten_index

    def add(self, change: Change) -> None:
        """Keep a change."""
        self._changes.append(change)
        self.size_bytes += CHANGE_OVERHEAD_BYTES + len(change[2]) + len(change[3]) + len(change[4])

    def extend(self, changes: list[Change], size_bytes: int) -> None:
        """Keep these changes. `size_bytes` is the length of their keys and values."""
        self._changes += changes
        self.size_bytes += size_bytes + len(changes) * CHANGE_OVERHEAD_BYTES

    def trim(self, bytes_max: int) -> None:
        """Forget the oldest changes beyond a size. The latest revision stays whole, for the watchers that wait."""
        changes, first, size_bytes = self._changes, self._first, self.size_bytes
        traced: list[Trace] = []
        # A full history runs this for every write, so it calls no method for a put.
        while size_bytes > bytes_max or (first < len(changes) and 0 < changes[first][0] < self.compacted):
            revision, index, key, after, before = changes[first]
            # Changes from before the upgrade have no revision, and go one by one.
            if revision and revision >= self.compacted:
                if revision >= changes[-1][0]:
                    break
                self.compacted = revision + 1
            elif before and after[_MOD_REVISION] == before[_MOD_REVISION] and revision >= max(self.traces.since, 1):
                # The revision has put this key twice, and the key shows only the second put.
                traced.append(trace_of(key, deleted=0, put=revision))
            if not after and revision >= max(self.traces.since, 1):
                traced.append(trace_of(key, deleted=revision, put=STAMP.unpack_from(before)[1]))
            size_bytes -= CHANGE_OVERHEAD_BYTES + len(key) + len(after) + len(before)
            self.forgotten_index = index
            first += 1
        if traced:
            self.traces.add(traced)
        self.forgotten_bytes += self.size_bytes - size_bytes
        self._first, self.size_bytes = first, size_bytes
        if not self.lingers:
            self._free(self._dropped + first, self.compacted)

    def release(self) -> None:
        """Free the changes that were forgotten before the previous call, and a baseline that was not used since."""
        if not self._is_baseline_used:
            self._baseline = None
        self._is_baseline_used = False
        self._free(*self._next_release)
        self._next_release = (self._dropped + self._first, self.compacted)

    def _free(self, number: int, revision: int) -> None:
        held = max(self._held, number - self._dropped)
        self._changes[self._held : held] = [_FORGOTTEN] * (held - self._held)
        if self._stretches and held > self._held:
            self._stretches = {span: one for span, one in self._stretches.items() if span[0] >= number}
        if 2 * held > len(self._changes):
            del self._changes[:held]
            self._first, self._dropped, held = self._first - held, self._dropped + held, 0
        self._held, self.held_from = held, max(self.held_from, revision)
        if self._baseline is not None and self._baseline.kept_from < self.held_from:
            self._baseline = None  # It could send a watcher to a change that is gone.

    def compact(self, revision: int) -> None:
        """Forget the changes before a revision, and their traces. The changes may have been dropped already."""
        self.compacted = max(self.compacted, revision)
        self.requested_compaction = revision
        self.traces.forget_before(revision)
        self.trim(self.size_bytes)
        self.on_compaction()

    def fading(self, fresh_bytes: int) -> tuple[int, int]:
        """The revision and log index of the last change before the newest `fresh_bytes`, or of the history's start."""
        if self.size_bytes <= fresh_bytes:
            return max(self.compacted, 0), self.forgotten_index
        number, passed_bytes = max(self._fading, (self._dropped + self._first, self.forgotten_bytes))
        while passed_bytes < self.forgotten_bytes + self.size_bytes - fresh_bytes:
            number, passed_bytes = number + 1, passed_bytes + _size_of(self._changes[number - self._dropped])
        self._fading = number, passed_bytes
        return self._changes[number - self._dropped - 1][:2]

    def _place_of(self, revision: int) -> int:
        return bisect_left(self._changes, revision, self._held, key=lambda change: change[0])

    def all_from(self, revision: int) -> list[Change]:
        """All changes from a revision on."""
        return self._changes[max(self._first, self._place_of(revision)) :]

    def stretches_from(self, revision: int) -> list[Stretch]:
        """All changes from a revision on, indexed."""
        return list(self._stretches_in(self._place_of(revision), len(self._changes)))

    def index_a_stretch(self) -> bool:
        """Index one of the longest stretches, which takes about 5 ms. False means that none was left."""
        size = STRETCH_SIZES[0]
        skipped = -(self._dropped + self._first) % size
        for place in range(self._first + skipped, len(self._changes) - size + 1, size):
            if (self._dropped + place, size) not in self._stretches:
                next(self._stretches_in(place, place + size))
                return True
        return False

    @property
    def has_baseline(self) -> bool:
        """Whether `baseline` returns at once. Otherwise it indexes what `index_a_stretch` has left."""
        return self._baseline is not None

    def baseline(self, values: Blocks, revision: int) -> Baseline:
        """The baseline that watchers share. If there is none, the store's `values` at its `revision` make a new one."""
        if self._baseline is None:
            stretches = list(self._stretches_in(self._first, len(self._changes)))
            self._baseline = Baseline(values.copy(), stretches, self.traces.copy(), self.compacted, revision)
        self._is_baseline_used = True
        return self._baseline

    def _stretches_in(self, place: int, end: int) -> Iterator[Stretch]:
        while place < end:
            number = self._dropped + place
            if size := next((size for size in STRETCH_SIZES if number % size == 0 and place + size <= end), 0):
                if (number, size) not in self._stretches:
                    self._stretches[number, size] = Stretch(self._changes[place : place + size])
                yield self._stretches[number, size]
            else:
                size = min(end - place, STRETCH_SIZES[-1] - number % STRETCH_SIZES[-1])
                yield Stretch(self._changes[place : place + size])
            place += size

    def next_from(self, revision: int, key: bytes = b"", end: bytes = FROM_KEY) -> list[Change]:
        """The first changes from a revision on. Those outside a range may be missing, but never the last one."""
        return self._pass_from(self._place_of(revision), key, end)

    def next_after(self, index: int, key: bytes = b"", end: bytes = FROM_KEY) -> list[Change] | None:
        """Like `next_from`, after a log entry; None when some of the changes are forgotten."""
        if index < self.forgotten_index:
            return None
        return self._pass_from(bisect_right(self._changes, index, self._first, key=lambda change: change[1]), key, end)

    def _pass_from(self, first: int, key: bytes, end: bytes) -> list[Change]:
        changes, size = self._changes, 0
        places: Iterable[int] = range(first, last := len(changes))
        if last - first > PASS_MAX and (key > FROM_KEY or end != FROM_KEY):
            places = self._search(first, self._end_of_entry(min(last, first + SEARCHED_MAX) - 1), key, end)
        found = []
        for place in places:
            found.append(change := changes[place])
            size += _size_of(change)
            if len(found) >= PASS_MAX or size >= PASS_BYTES_MAX:
                return found + changes[place + 1 : self._end_of_entry(place)]
        return found

    def _search(self, first: int, last: int, key: bytes, end: bytes) -> Iterator[int]:
        for stretch in self._stretches_in(first, last - 1):
            for place in stretch.places_in(key, end):
                yield first + place
            first += len(stretch.changes)
        yield last - 1

    def _end_of_entry(self, place: int) -> int:
        return bisect_right(self._changes, self._changes[place][1], place, key=lambda change: change[1])
