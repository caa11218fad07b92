"""Follows the changes of a range of keys, revision by revision."""

from collections.abc import Iterator

from quartet_raft.core.store.gaps import Crossing, Interest, cross
from quartet_raft.core.store.history import Change, event_of
from quartet_raft.core.store.keyspace import Keyspace, is_in_range
from quartet_raft.core.store.records import Event

_EVERYTHING = Interest()


class Watcher:
    """A place in the store's history. It keeps no changes of its own, so a slow watcher costs no memory."""

    __slots__ = ("_crossing", "_end", "_interest", "_key", "_store", "next_revision")

    def __init__(
        self, store: Keyspace, key: bytes, end: bytes = b"", start_revision: int = 0, interest: Interest = _EVERYTHING
    ) -> None:
        """Watch from `start_revision` on. 0 means from the next change.

        Dropped changes end the watcher only if they are of `interest`. It still takes the others while they are kept.
        """
        self._interest = interest
        self._crossing: Iterator[Crossing | None] | None = None
        self._store = store
        self._key = key
        self._end = end
        self.next_revision = start_revision or store.revision + 1
        """All changes before this revision were taken."""

    @property
    def is_behind(self) -> bool:
        """Whether `take` has more changes to look at."""
        return self.next_revision <= self._store.revision

    @property
    def is_crossing(self) -> bool:
        """Whether `take` is in the middle of its search for dropped changes. A new watcher would begin that again."""
        return self._crossing is not None

    def take(self) -> list[Event]:
        """The events of the next revisions, never half of one. Raises StoreError if some are lost."""
        return [event_of(change) for change in self.take_changes() if is_in_range(change[2], self._key, self._end)]

    def take_changes(self) -> list[Change]:
        """Like `take`, but as the history holds them, and perhaps with other keys. This is quick at any size."""
        store = self._store
        if not store.revision or not self.is_behind:
            return []
        if self.next_revision < store.history.held_from:
            return self._cross()
        changes = store.history.next_from(self.next_revision, self._key, self._end)
        self.next_revision = (changes[-1][0] if changes else store.revision) + 1
        return changes

    def _cross(self) -> list[Change]:
        steps = self._crossing or cross(self._store, self._key, self._end, self.next_revision, self._interest)
        self._crossing = None
        crossing = next(steps)
        if crossing is None:
            self._crossing = steps
            return []
        self.next_revision = crossing.next_revision
        return crossing.changes
