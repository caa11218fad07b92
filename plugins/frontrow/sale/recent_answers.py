"""Remembers a query's answers for a moment, so that a crowd of buyers does not take every connection of the pool."""

from collections.abc import Awaitable, Callable, Hashable
from typing import Final

import trio
from cachetools import LRUCache

from plugins.frontrow.sale.reads_under_way import ReadsUnderWay

ANSWERS_MAX: Final = 1024


class RecentAnswers[Key: Hashable, Value]:
    """An answer's age counts from the start of its query. Any number of tasks may ask at once."""

    def __init__(self, read: Callable[[Key], Awaitable[Value]]) -> None:
        self._read = read
        self._known: LRUCache[Key, tuple[float, Value]] = LRUCache(ANSWERS_MAX)
        self._reads = ReadsUnderWay(self._read_with_time, self._known.__setitem__)

    async def get(self, key: Key, age_max_s: float) -> Value:
        """An answer that was younger than `age_max_s` at this call."""
        known = self._known.get(key)
        if known is None or trio.current_time() - known[0] >= age_max_s:
            known = await self._reads.get(key, age_max_s=age_max_s)
        return known[1]

    def last(self, key: Key) -> Value | None:
        """The newest answer, of any age."""
        known = self._known.get(key)
        return None if known is None else known[1]

    def forget(self, key: Key) -> None:
        """The data have changed. Later callers get the answer of a later query."""
        self._known.pop(key, None)
        self._reads.forget(key)

    async def _read_with_time(self, key: Key) -> tuple[float, Value]:
        began_at = trio.current_time()
        return began_at, await self._read(key)
