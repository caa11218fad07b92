"""Lets watches that have caught up sleep until one of their keys changes, so that other writes do not wake them."""

from bisect import bisect_left
from collections.abc import Callable, Collection

import trio

from plugins.raft.process.etcd.searches import Searches
from plugins.raft.process.watch import Feed
from quartet_raft.core.store import Store, Watcher
from quartet_raft.core.store.records import FROM_KEY

KeyRange = tuple[bytes, bytes]
Wake = Callable[[], None]


class IdleWatches:
    """Looks through each change once, for all sleeping watches. `run` first."""

    def __init__(self, store: Store, feed: Feed) -> None:
        self._store = store
        self._feed = feed
        self.searches = Searches()
        """For the watches that sleep until a search has ended."""
        self._checked = 0
        """Up to this revision, every change has woken its sleepers."""
        self._by_key: dict[KeyRange, set[Wake]] = {}
        self._by_range: dict[KeyRange, set[Wake]] = {}
        self._needed = trio.Event()

    def add(self, keys: KeyRange, wake: Wake) -> None:
        """Call `wake` at each change in a range after the store's present revision, and when changes are lost."""
        if not self._by_key and not self._by_range:
            self._checked = self._store.revision
            self._needed.set()
        (self._by_range if keys[1] else self._by_key).setdefault(keys, set()).add(wake)

    def remove(self, keys: KeyRange, wake: Wake) -> int:
        """Undo `add`. Returns a revision up to which the range is unchanged, if `wake` has never returned."""
        table = self._by_range if keys[1] else self._by_key
        table[keys].remove(wake)
        if not table[keys]:
            del table[keys]
        return self._checked

    async def sleep(self, ranges: Collection[KeyRange], deadline: float) -> int:
        """Wait for a change in `ranges` after the store's present revision, or until `deadline`.

        It may return early. The result is a revision up to which `ranges` have not changed since the call.
        """
        woken, unchanged = trio.Event(), []

        def wake() -> None:
            unchanged.append(self._checked)
            woken.set()

        for keys in set(ranges):
            self.add(keys, wake)
        try:
            with trio.move_on_at(deadline):
                await woken.wait()
        finally:
            for keys in set(ranges):
                self.remove(keys, wake)
        return min(unchanged, default=self._checked)

    async def run(self) -> None:
        """Wake sleepers until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.searches.run)
            await self._follow_changes()

    async def _follow_changes(self) -> None:
        while True:
            if not self._by_key and not self._by_range:
                self._needed = trio.Event()
                await self._needed.wait()
            elif self._checked >= self._store.revision:
                await self._feed.wait()
            else:
                self._check()
                await trio.lowlevel.checkpoint()

    def _check(self) -> None:
        store = self._store
        if self._checked + 1 >= store.history.held_from:
            watcher = Watcher(store, FROM_KEY, FROM_KEY, self._checked + 1)
            changed = sorted({key for _, _, key, _, _ in watcher.take_changes()})
            touched = [self._by_key[key, b""] for key in changed if (key, b"") in self._by_key]
            for (key, end), sleepers in self._by_range.items():
                place = bisect_left(changed, key)
                if place < len(changed) and (end == FROM_KEY or changed[place] < end):
                    touched.append(sleepers)
            checked = watcher.next_revision - 1
        else:
            # The changes are gone. Every watch finds out by itself whether it has lost any.
            touched, checked = [*self._by_key.values(), *self._by_range.values()], store.revision
        for sleepers in touched:
            for wake in list(sleepers):
                wake()
        self._checked = checked
