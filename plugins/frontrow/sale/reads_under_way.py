"""Lets a crowd wait for one read that refreshes a cache.

Behind a lock, a thousand visitors would pass one by one, each in its own pass of the scheduler. Here all wake at once.
"""

from collections.abc import AsyncIterator, Hashable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import trio


@dataclass(slots=True)
class _Read:
    ended: trio.Event = field(default_factory=trio.Event)
    is_cancelled: bool = False


class ReadsUnderWay:
    """Any number of tasks may use it at once."""

    def __init__(self) -> None:
        self._reads: dict[Hashable, _Read] = {}

    @asynccontextmanager
    async def after_first(self, key: Hashable) -> AsyncIterator[None]:
        """The first task enters the block at once, and the others together when it has left.

        They must look at the cache again. If the first task failed, each of them reads for itself. If it was
        cancelled, one of them takes its place.
        """
        while (read := self._reads.get(key)) is not None:
            await read.ended.wait()
            if not read.is_cancelled:
                yield
                return
        read = self._reads[key] = _Read()
        try:
            yield
        except trio.Cancelled:
            read.is_cancelled = True
            raise
        finally:
            self._reads.pop(key).ended.set()
