"""Wakes the tasks that follow the store, and gives them its changes by log index."""

from collections.abc import Callable
from typing import Final, NamedTuple

import trio

from quartet_raft.core.store import Limits, Store
from quartet_raft.core.store.history import CHANGE_OVERHEAD_BYTES, STAMP, History
from quartet_raft.core.store.history import PASS_MAX as PASS_MAX
from quartet_raft.core.store.keyspace import OLD_STAMP

KEPT_BYTES_MAX: Final = Limits().history_bytes
KEPT_MAX: Final = KEPT_BYTES_MAX // CHANGE_OVERHEAD_BYTES


class Change(NamedTuple):
    """`key` got `value`, or was deleted (None), by the entry at `index`."""

    index: int  # type: ignore[assignment]
    key: bytes
    value: bytes | None


class Feed:
    """Hears of changes from the store (`store.Listener`)."""

    def __init__(self, store: Store | None = None) -> None:
        """Follow `store` and read its history. Without a store, the feed keeps the changes that it is told of."""
        self.index: Callable[[], int] = lambda: 0
        """The index that is being applied."""
        self._store = store
        self._history = History() if store is None else store.history
        self._woken: trio.Event | None = None
        if store is not None:
            store.listener, store.index = self, lambda: self.index()  # noqa: PLW0108 - `index` is set later

    def changed(self, key: bytes, value: bytes | None) -> None:
        """Wake the watchers."""
        if self._store is None:
            self._history.add((0, self.index(), key, b"" if value is None else OLD_STAMP + value, b""))
            self._history.trim(KEPT_BYTES_MAX)
        self._wake()

    def replaced(self) -> None:
        """A snapshot took the place of the store."""
        if self._store is None:
            self._history.clear(-1, self.index())
        self._wake()

    def _wake(self) -> None:
        if self._woken is not None:
            self._woken.set()
            self._woken = None

    def since(self, index: int) -> list[Change] | None:
        """The changes after `index`, not all at once but never half an entry; None when they are not kept any more."""
        changes = self._history.next_after(index)
        if changes is None:
            return None
        return [Change(at, key, after[STAMP.size :] if after else None) for _, at, key, after, _ in changes]

    async def wait(self) -> None:
        """Wait until there is more."""
        if self._woken is None:
            self._woken = trio.Event()
        await self._woken.wait()
