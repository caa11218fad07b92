"""Ends every order and free booking of a cancelled performance.

The tickets end first, many per transaction. The queue of refunds then sends the money, as fast as the provider allows.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import batched
from typing import Final

import structlog
import trio

from host.api import Postgres, ServiceError, SideJob, run_polling
from plugins.frontrow.core.checkout import PERFORMANCE_CANCELLED
from plugins.frontrow.core.desk import IMPORTED
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.free_bookings import FreeBookings
from plugins.frontrow.orders.payments import in_background
from plugins.frontrow.queue_watch import WaitForWork, try_each

LOOK_INTERVAL_S: Final = 2.0
ORDERS_PER_LOOK: Final = 2000
ORDERS_PER_TRANSACTION: Final = 50
_SINGLE_ORDERS_AT_ONCE: Final = 4
REASON: Final = PERFORMANCE_CANCELLED
STATES_WITH_MONEY: Final = ("authorised", "claimed", "captured", "confirmed")
"""An order that ends in one of these states gives its price back."""

# With OFFSET 0, only the rows of the performance `known` are read.
_OPEN: Final = """
SELECT id, true AS has_order FROM frontrow.orders
 WHERE event_id = known.event_id AND state IN ('held', 'unpaid', 'authorised', 'claimed', 'captured', 'confirmed')
UNION ALL
SELECT id, false FROM frontrow.bookings AS booking WHERE event_id = known.event_id AND state = 'confirmed'
   AND NOT EXISTS (SELECT FROM frontrow.orders WHERE orders.id = booking.id OFFSET 0)
OFFSET 0
"""
_TO_END: Final = f"""
SELECT open.id::text, has_order FROM frontrow.performances AS known, LATERAL ({_OPEN}) AS open
 WHERE known.refunds_until IS NOT NULL LIMIT %s
"""
# Holds can become orders until `refunds_until`. After that, the checkout alone returns money that still arrives.
_END: Final = f"""
UPDATE frontrow.performances AS known SET refunds_until = NULL WHERE refunds_until < clock_timestamp()
   AND NOT EXISTS ({_OPEN})
"""
_HAS_IMPORTED: Final = """
SELECT EXISTS (SELECT FROM frontrow.orders WHERE event_id = %s AND method = %s AND (state = 'confirmed' OR reason = %s))
"""
_AT_STAKE: Final = """
SELECT coalesce(sum(price), 0)::bigint, count(*) FILTER (WHERE price > 0)
  FROM frontrow.real_orders WHERE event_id = %s AND state = ANY(%s)
"""


@dataclass(frozen=True, slots=True)
class Stake:
    """The real money that a cancellation would refund."""

    amount: int
    paid_orders: int


async def stake_of(postgres: Postgres, event_id: int) -> Stake:
    row = await postgres.fetch_one(_AT_STAKE, [event_id, list(STATES_WITH_MONEY)])
    assert row is not None, "a sum has a row"
    return Stake(*row)


async def has_imported_orders(postgres: Postgres, event_id: int) -> bool:
    """Whether another system has some of a performance's money, and must refund it."""
    return bool(await postgres.fetch_value(_HAS_IMPORTED, [event_id, IMPORTED, REASON]))


class Cancellations:
    """Any number of hosts may do this at once: an order is refunded once."""

    def __init__(
        self,
        postgres: Postgres,
        checkout: Checkout,
        free_bookings: FreeBookings,
        log: "structlog.stdlib.BoundLogger",
    ) -> None:
        self._postgres = postgres
        self._checkout = checkout
        self._free_bookings = free_bookings
        self._log = log
        self._outage = SideJob(log, "cancelled performances are not refunded now")

    async def run(self, wait_for_work: WaitForWork = trio.lowlevel.checkpoint) -> None:
        """Refund until cancelled."""
        await run_polling(self.refund_some, LOOK_INTERVAL_S, self._outage, ORDERS_PER_LOOK, wait_for_work)

    async def refund_some(self) -> int:
        """End the next orders and bookings of cancelled performances. Returns how many."""
        rows = await self._postgres.fetch_all(_TO_END, [ORDERS_PER_LOOK])
        ended: set[str] = set()
        for some in batched(rows, ORDERS_PER_TRANSACTION, strict=False):
            ended.update(await self._end_together(some))
        with in_background():
            await try_each(self._end, (row for row in rows if row[0] not in ended), _SINGLE_ORDERS_AT_ONCE)
        if not rows:
            await self._postgres.execute(_END)
        return len(rows)

    async def _end_together(self, rows: Sequence[tuple[str, bool]]) -> list[str]:
        """End all that need no single treatment. Returns their ids."""
        ended = []
        try:
            if orders := [order_id for order_id, has_order in rows if has_order]:
                ended += await self._checkout.refunds.end_simple(orders, REASON)
            if bookings := [booking_id for booking_id, has_order in rows if not has_order]:
                ended += [booking.id for booking in await self._free_bookings.cancel_all(bookings)]
        except ServiceError:
            raise
        except Exception:
            # One order's fault must not stop the others.
            self._log.exception("orders cannot be ended together")
        return ended

    async def _end(self, booking_id: str, has_order: bool) -> None:
        await (self._checkout.end(booking_id, REASON) if has_order else self._free_bookings.cancel(booking_id))
