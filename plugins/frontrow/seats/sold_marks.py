"""Tells Redis, after the commit, which seats were sold, so that it rejects further buyers without a query."""

from collections import defaultdict
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import trio

from host.api import ServiceError
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.seats.holds import SeatHolds

WAITING_MAX: Final = 10_000
"""Sales that wait to be marked. Further ones are left out: a missing mark costs the next buyer one query."""
BATCH_MAX: Final = 500


class SoldMarks:
    """Marks sales in batches. Adding never blocks; `on_missed` is called for each sale that is not marked."""

    def __init__(self, holds: SeatHolds, on_missed: Callable[[], None]) -> None:
        self._holds = holds
        self._on_missed = on_missed
        self._add, self._added = trio.open_memory_channel[tuple[int, tuple[int, ...]] | Hold](WAITING_MAX)

    def add_seats(self, event_id: int, seats: tuple[int, ...]) -> None:
        """These seats were sold."""
        self._add_later((event_id, seats))

    def add_hold(self, hold: Hold) -> None:
        """This hold was sold, and Redis counts more of it than its seats."""
        self._add_later(hold)

    async def run(self, drop_counts: Callable[[Hold], Awaitable[None]]) -> None:
        """Mark sold seats until cancelled. `drop_counts` removes a hold's counts from Redis."""
        async for first in self._added:
            # What was added while Redis was busy goes there together.
            sales = [first]
            with suppress(trio.WouldBlock):
                while len(sales) < BATCH_MAX:
                    sales.append(self._added.receive_nowait())
            sold: dict[int, list[int]] = defaultdict(list)
            for sale in sales:
                if isinstance(sale, Hold):
                    try:
                        await drop_counts(sale)
                    except ServiceError:
                        self._on_missed()
                else:
                    sold[sale[0]].extend(sale[1])
            for event_id, seats in sold.items():
                await self._holds.mark_sold(event_id, seats)

    def _add_later(self, sale: tuple[int, tuple[int, ...]] | Hold) -> None:
        try:
            self._add.send_nowait(sale)
        except trio.WouldBlock:
            self._on_missed()
