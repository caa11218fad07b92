"""Follows the changes of a range of keys, revision by revision."""

from quartet_raft.core.store.history import Change, event_of
from quartet_raft.core.store.keyspace import Keyspace, is_in_range
from quartet_raft.core.store.records import Event, StoreError


class Watcher:
    """A place in the store's history. It keeps no changes of its own, so a slow watcher costs no memory."""

    __slots__ = ("_end", "_key", "_store", "next_revision")

    def __init__(self, store: Keyspace, key: bytes, end: bytes = b"", start_revision: int = 0) -> None:
        """Watch from `start_revision` on. 0 means from the next change."""
        self._store = store
        self._key = key
        self._end = end
        self.next_revision = start_revision or store.revision + 1
        """All changes before this revision were taken."""

    @property
    def is_behind(self) -> bool:
        """Whether `take` has more changes to look at."""
        return self.next_revision <= self._store.revision

    def take(self) -> list[Event]:
        """The events of the next revisions, never half of one. Raises StoreError if they are compacted."""
        return [event_of(change) for change in self.take_changes() if is_in_range(change[2], self._key, self._end)]

    def take_changes(self) -> list[Change]:
        """Like `take`, but as the history holds them, and perhaps with other keys. This is quick at any size."""
        store = self._store
        if not store.revision or not self.is_behind:
            return []
        if self.next_revision < store.history.held_from:
            raise StoreError("compacted")
        changes = store.history.next_from(self.next_revision, self._key, self._end)
        self.next_revision = (changes[-1][0] if changes else store.revision) + 1
        return changes
