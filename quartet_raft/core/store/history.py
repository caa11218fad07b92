"""The latest changes of the store, in order. Watches read them, and so do reads at older revisions.

They are part of the replicated state and of its snapshots, so every node can serve the same watches.
"""

import struct
from bisect import bisect_left, bisect_right
from typing import Final

from quartet_raft.core.store.records import Event, Record

STAMP: Final = struct.Struct("<qqqq")
"""The store keeps these before each value: create revision, mod revision, version and lease."""
CHANGE_OVERHEAD_BYTES: Final = 256
"""An estimate of the memory that a change takes beside its key and values."""
BUMP: Final = 1_000_000_000
"""How far revisions and log indexes jump after a loss of entries. It must exceed their number."""
PASS_MAX: Final = 500
PASS_BYTES_MAX: Final = 1024 * 1024
"""One look at the history ends after this many changes or bytes, at the next border between two log entries."""

Change = tuple[int, int, bytes, bytes, bytes]
"""Revision, log index, key, and the stamped value after and before; b"" is none. The collector skips plain tuples."""

_FORGOTTEN: Final[Change] = (0, 0, b"", b"", b"")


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
    """Holds every change from revision `compacted` on, and every change after the log entry `forgotten_index`."""

    __slots__ = ("_changes", "_first", "compacted", "forgotten_index", "size_bytes")

    def __init__(self) -> None:
        self.clear(-1, 0)

    def clear(self, compacted: int, forgotten_index: int) -> None:
        """Begin again without any change."""
        self._changes: list[Change] = []
        self._first = 0
        """The changes before this place are forgotten. The list is shortened only now and then."""
        self.compacted = compacted
        self.forgotten_index = forgotten_index
        self.size_bytes = 0

    @property
    def last_index(self) -> int:
        """The log entry of the latest change."""
        return self._changes[-1][1] if len(self._changes) > self._first else self.forgotten_index

    def add(self, change: Change) -> None:
        """Keep a change."""
        self._changes.append(change)
        self.size_bytes += CHANGE_OVERHEAD_BYTES + len(change[2]) + len(change[3]) + len(change[4])

    def trim(self, bytes_max: int) -> None:
        """Forget the oldest changes beyond a size. The latest revision stays whole, for the watchers that wait."""
        changes, first, size_bytes = self._changes, self._first, self.size_bytes
        # A full history runs this for every write, so it calls no method.
        while size_bytes > bytes_max or (first < len(changes) and 0 < changes[first][0] < self.compacted):
            revision, index, key, after, before = changes[first]
            # Changes from before the upgrade have no revision, and go one by one.
            if revision and revision >= self.compacted:
                if revision >= changes[-1][0]:
                    break
                self.compacted = revision + 1
            size_bytes -= CHANGE_OVERHEAD_BYTES + len(key) + len(after) + len(before)
            self.forgotten_index, changes[first] = index, _FORGOTTEN
            first += 1
        if 2 * first > len(changes):
            del changes[:first]
            first = 0
        self._first, self.size_bytes = first, size_bytes

    def compact(self, revision: int) -> None:
        """Forget the changes before a revision."""
        self.compacted = revision
        self.trim(self.size_bytes)

    def _place_of(self, revision: int) -> int:
        return bisect_left(self._changes, revision, self._first, key=lambda change: change[0])

    def all_from(self, revision: int) -> list[Change]:
        """All changes from a revision on."""
        return self._changes[self._place_of(revision) :]

    def next_from(self, revision: int) -> list[Change]:
        """The first changes from a revision on."""
        return self._pass_from(self._place_of(revision))

    def next_after(self, index: int) -> list[Change] | None:
        """The first changes after a log entry; None when some of them are forgotten."""
        if index < self.forgotten_index:
            return None
        return self._pass_from(bisect_right(self._changes, index, self._first, key=lambda change: change[1]))

    def _pass_from(self, first: int) -> list[Change]:
        changes, end, size = self._changes, first, 0
        while end < len(changes) and end - first < PASS_MAX and size < PASS_BYTES_MAX:
            size += _size_of(changes[end])
            end += 1
        if first < end < len(changes):
            end = bisect_right(changes, changes[end - 1][1], end, key=lambda change: change[1])
        return changes[first:end]

    def copy_from(self, revision: int) -> "History":
        """The changes from a revision on, for reading only."""
        twin = History()
        twin._changes = self.all_from(revision)
        return twin
