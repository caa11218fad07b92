"""Lets a crowd wait for one read that refreshes a cache.

Behind a lock, a thousand visitors would pass one by one, each in its own pass of the scheduler. Here all wake at once.
"""

from collections.abc import AsyncIterator, Hashable
from contextlib import asynccontextmanager

import trio


class ReadsUnderWay:
    """Any number of tasks may use it at once."""

    def __init__(self) -> None:
        self._ends: dict[Hashable, trio.Event] = {}

    @asynccontextmanager
    async def after_first(self, key: Hashable) -> AsyncIterator[None]:
        """The first task enters the block at once, and the others together when it has left.

        They must look at the cache again. If the first task failed or was cancelled, each of them reads for itself.
        """
        if (end := self._ends.get(key)) is not None:
            await end.wait()
            yield
            return
        self._ends[key] = trio.Event()
        try:
            yield
        finally:
            self._ends.pop(key).set()
