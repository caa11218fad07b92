"""Splits long work into time slices, so that the event loop serves other requests in between.

Checking a stroke can take 50 µs, and a client may send thousands at once. Tasks call `take` before each small piece
of work. Together they get `SLICE_S` per round of the loop.
"""

from time import perf_counter
from typing import Final
from weakref import WeakValueDictionary

import trio

SLICE_S: Final = 0.002
"""A hundred times the overhead of one event loop iteration."""


class TimeSlices:
    """The line of those who have long work."""

    def __init__(self, turn_s: float = SLICE_S) -> None:
        self._turn_s = turn_s
        self._ends = 0.0
        # First come, first served; each who waits gets it in a round of its own.
        self._line = trio.Lock()
        self._lines: WeakValueDictionary[str, trio.Lock] = WeakValueDictionary()

    async def take(self, visitor: str = "") -> None:
        """Go on at once while there is time in this round, and wait for a later one when there is none.

        All tasks of one visitor share one place in the line, so a thousand sockets delay others as much as one.
        """
        if perf_counter() < self._ends:
            return
        if visitor:
            async with self._lines.setdefault(visitor, trio.Lock()):
                await self._wait()
        else:
            await self._wait()

    async def _wait(self) -> None:
        async with self._line:
            self._ends = perf_counter() + self._turn_s
