"""Lets watches that have caught up sleep until one of their keys changes, so that other writes do not wake them."""

from bisect import bisect_left
from collections.abc import Collection

import trio

from plugins.raft.process.watch import Feed
from quartet_raft.core.store import Store, Watcher
from quartet_raft.core.store.records import FROM_KEY, StoreError

KeyRange = tuple[bytes, bytes]


class _Sleeper:
    def __init__(self) -> None:
        self.woken = trio.Event()
        self.unchanged_until = 0


class IdleWatches:
    """Looks through each change once, for all sleeping watches. `run` first."""

    def __init__(self, store: Store, feed: Feed) -> None:
        self._store = store
        self._feed = feed
        self._checked = 0
        """Up to this revision, every change has woken its sleepers."""
        self._by_key: dict[KeyRange, set[_Sleeper]] = {}
        self._by_range: dict[KeyRange, set[_Sleeper]] = {}
        self._needed = trio.Event()

    async def sleep(self, ranges: Collection[KeyRange], deadline: float) -> int:
        """Wait for a change in `ranges` after the store's present revision, or until `deadline`.

        It may return early. The result is a revision up to which `ranges` have not changed since the call.
        """
        if not self._by_key and not self._by_range:
            self._checked = self._store.revision
            self._needed.set()
        sleeper = _Sleeper()
        places = [(self._by_range if end else self._by_key, (key, end)) for key, end in set(ranges)]
        for table, keys in places:
            table.setdefault(keys, set()).add(sleeper)
        try:
            with trio.move_on_at(deadline):
                await sleeper.woken.wait()
        finally:
            for table, keys in places:
                table[keys].remove(sleeper)
                if not table[keys]:
                    del table[keys]
        return sleeper.unchanged_until if sleeper.woken.is_set() else self._checked

    async def run(self) -> None:
        """Wake sleepers until cancelled."""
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
        try:
            watcher = Watcher(store, FROM_KEY, FROM_KEY, self._checked + 1)
            changed = sorted({key for _, _, key, _, _ in watcher.take_changes()})
            touched = [self._by_key[key, b""] for key in changed if (key, b"") in self._by_key]
            for (key, end), sleepers in self._by_range.items():
                place = bisect_left(changed, key)
                if place < len(changed) and (end == FROM_KEY or changed[place] < end):
                    touched.append(sleepers)
            checked = watcher.next_revision - 1
        except StoreError:
            # The changes are gone. Every watch finds that out by itself, and tells its client.
            touched, checked = [*self._by_key.values(), *self._by_range.values()], store.revision
        for sleepers in touched:
            for sleeper in sleepers:
                if not sleeper.woken.is_set():
                    sleeper.unchanged_until = self._checked
                    sleeper.woken.set()
        self._checked = checked
