"""Splits long work into time slices, so that the event loop serves other requests in between.

Decoding a stroke takes about 50 µs, and a client may send thousands at once. Tasks call `take` before each small piece
of work. Together they get `SLICE_S` per round of the loop.
"""

from time import perf_counter
from typing import Final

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

    async def take(self) -> None:
        """Go on at once while there is time in this round, and wait for a later one when there is none."""
        if perf_counter() >= self._ends:
            async with self._line:
                self._ends = perf_counter() + self._turn_s
