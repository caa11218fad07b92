"""Keeps the calls of one endpoint within Stripe's rate limit, buyers first (https://docs.stripe.com/rate-limits)."""

from collections import deque
from math import inf
from typing import Final

import trio

PER_SECOND_MAX: Final = 25
BACKGROUND_PER_SECOND_MAX: Final = 20
"""The rest stays free, so that a buyer need not wait for work in the background."""


class Pace:
    """Counts the calls of one process. Any number of tasks may wait at once."""

    def __init__(self) -> None:
        self._starts = deque([-inf] * PER_SECOND_MAX, maxlen=PER_SECOND_MAX)
        self._buyers = trio.Lock()
        self._background = trio.Lock()

    async def wait_as_buyer(self) -> None:
        async with self._buyers:
            await trio.sleep_until(self._free_at(PER_SECOND_MAX))
            self._starts.append(trio.current_time())

    async def wait_in_background(self) -> None:
        async with self._background:
            while self._buyers.locked() or self._free_at(BACKGROUND_PER_SECOND_MAX) > trio.current_time():
                async with self._buyers:
                    free_at = self._free_at(BACKGROUND_PER_SECOND_MAX)
                await trio.sleep_until(free_at)
            self._starts.append(trio.current_time())

    def _free_at(self, per_second: int) -> float:
        """From when on the last second has fewer calls than this."""
        return self._starts[-per_second] + 1
