"""Keeps the store's latest changes, so that a watcher can resume after a reconnect."""

from collections import deque
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

import trio

KEPT_BYTES_MAX: Final = 64 * 1024 * 1024
KEPT_MAX: Final = 100_000
PASS_MAX: Final = 500
"""The most changes sent to one watcher before yielding to others."""


class Change(NamedTuple):
    """`key` got `value`, or was deleted (None), by the entry at `index`."""

    index: int  # type: ignore[assignment]
    key: bytes
    value: bytes | None


class Feed:
    """Hears of changes from the store (`store.Listener`), and keeps the latest."""

    def __init__(self) -> None:
        self.index: Callable[[], int] = lambda: 0
        """The index that is being applied."""
        self._changes: deque[Change] = deque()
        self._bytes = 0
        self._first = 0
        """All changes after this index are kept."""
        self._woken = trio.Event()
        self._is_waited_for = False

    def changed(self, key: bytes, value: bytes | None) -> None:
        """Keep a change."""
        changes = self._changes
        changes.append(Change(self.index(), key, value))
        if value is not None:
            self._bytes += len(value)
        while self._bytes > KEPT_BYTES_MAX or len(changes) > KEPT_MAX:
            oldest = changes.popleft()
            self._first = oldest.index
            self._bytes -= len(oldest.value or b"")
        if self._is_waited_for:
            self._is_waited_for = False
            self._woken.set()

    def replaced(self) -> None:
        """A snapshot took the place of the store: what changed is not known."""
        self._changes.clear()
        self._bytes = 0
        self._first = self.index()
        self._woken.set()

    def since(self, index: int) -> list[Change] | None:
        """The changes after `index`, not all at once but never half an entry; None when they are not kept any more."""
        if index < self._first:
            return None
        found: list[Change] = []
        for change in _after(self._changes, index):
            if len(found) >= PASS_MAX and change.index != found[-1].index:
                break
            found.append(change)
        return found

    async def wait(self) -> None:
        """Wait until there is more."""
        if self._woken.is_set():
            self._woken = trio.Event()
        self._is_waited_for = True
        await self._woken.wait()


def _after(changes: deque[Change], index: int) -> Iterator[Change]:
    """The changes after `index`, found from the end: watchers are seldom far behind."""
    place = len(changes)
    while place and changes[place - 1].index > index:
        place -= 1
    for at in range(place, len(changes)):
        yield changes[at]
