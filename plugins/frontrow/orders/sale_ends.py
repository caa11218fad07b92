"""Says whether it is too late for an order's money to buy its places."""

from collections.abc import Sequence
from typing import Final

from host.api import Postgres
from plugins.frontrow.core.checkout import PERFORMANCE_CANCELLED, SALE_ENDED
from plugins.frontrow.orders.store import Order
from plugins.frontrow.seats.batcher import Batcher

_ENDS: Final = "SELECT event_id, is_cancelled, is_over OR state = 'closed' FROM frontrow.sales WHERE event_id = ANY(%s)"


class SaleEnds:
    """Many orders share one statement. `batcher.run` must be running."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres
        self.batcher = Batcher(self._read, lambda event_id: ())

    async def refusal(self, order: Order) -> str:
        """Why the order's money must go back, or "". An order that is paid in time may outlast the sale."""
        is_cancelled, has_ended = await self.batcher.ask(order.event_id)
        if is_cancelled:
            return PERFORMANCE_CANCELLED
        return SALE_ENDED if has_ended and order.is_overdue else ""

    async def _read(self, event_ids: Sequence[int]) -> list[tuple[bool, bool]]:
        found = {row[0]: (row[1], row[2]) for row in await self._postgres.fetch_all(_ENDS, [list(set(event_ids))])}
        return [found.get(event_id, (True, True)) for event_id in event_ids]
