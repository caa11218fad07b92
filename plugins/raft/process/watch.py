"""Wakes the tasks that follow the store, and gives them its changes by log index."""

from collections.abc import Awaitable, Callable, Iterable
from typing import Final, NamedTuple

import trio

from quartet_raft.core.store import Store, history
from quartet_raft.core.store.history import STAMP
from quartet_raft.core.store.records import FROM_KEY

STEPS_MAX: Final = 200
"""The changes that a watcher looks at in one turn, which takes about 1 ms."""
TURNS_MAX: Final = 16
"""The watchers that work between two looks at the node's sockets and timers."""
FRESH_SHARE: Final = 3 / 8
"""A client of `/watch` that knows no place in this newest part of the history's room is told one to resume from."""
LINGER_S: Final = 0.5
"""Running watches get a forgotten change for at least so long, and at most twice as long."""


class Change(NamedTuple):
    """`key` got `value`, or was deleted (None), by the entry at `index`."""

    index: int  # type: ignore[assignment]
    key: bytes
    value: bytes | None


def _told(changes: Iterable[history.Change]) -> list[Change]:
    return [Change(at, key, after[STAMP.size :] if after else None) for _, at, key, after, _ in changes]


class Feed:
    """Hears of changes from the store (`store.Listener`)."""

    def __init__(self, store: Store) -> None:
        """Follow `store` and read its history. Set the store's `index` first."""
        self.index = store.index
        """Gives the index that is being applied."""
        self.catch_up: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint_if_cancelled
        """A watch "from now" waits for this, or it would get old changes as new ones. Raises NotTaken."""
        self._store = store
        self._history = store.history
        self._history.on_compaction = self._wake
        self._woken: trio.Event | None = None
        self._turns = trio.Semaphore(TURNS_MAX)
        store.listener = self

    async def run(self) -> None:
        """Keep forgotten changes for a moment, so that a compaction or a huge revision ends no watch that keeps up."""
        self._history.lingers = True
        while True:
            await trio.sleep(LINGER_S)
            self._history.release()

    def fading(self) -> tuple[int, int]:
        """A revision and its log index. A client whose place is before them could soon not resume its watch."""
        return self._history.fading(int(FRESH_SHARE * self._store.limits.history_bytes))

    def changed(self, key: bytes, value: bytes | None) -> None:
        """Wake the watchers."""
        if self._woken is not None:
            self._wake()

    def replaced(self) -> None:
        """A snapshot took the place of the store."""
        self._wake()

    def _wake(self) -> None:
        if self._woken is not None:
            self._woken.set()
            self._woken = None

    async def collect(self, index: int, prefix: bytes) -> tuple[list[Change], int] | None:
        """The next changes after `index` to keys with a prefix, and the last index that it looked at.

        It never returns half an entry. None means that the changes are not kept any more.
        """
        stem = prefix.rstrip(b"\xff")
        changes = self._history.next_after(index, prefix, stem[:-1] + bytes([stem[-1] + 1]) if stem else FROM_KEY)
        if changes is None:
            return None
        found: list[Change] = []
        for first in range(0, len(changes), STEPS_MAX):
            await self.take_turn()
            found += _told(change for change in changes[first : first + STEPS_MAX] if change[2].startswith(prefix))
        return found, changes[-1][1] if changes else index

    async def take_turn(self) -> None:
        """Wait until few other watchers work. Trio runs all ready tasks before it looks at sockets and timers again."""
        await self._turns.acquire()
        self._turns.release()

    async def wait(self) -> None:
        """Wait until there is more."""
        if self._woken is None:
            self._woken = trio.Event()
        await self._woken.wait()
