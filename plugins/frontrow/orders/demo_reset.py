"""Deletes old demo sales with all their rows, and puts their places back on sale.

Only ids in `demo_sales` are deleted, so a real order on a sample event stays. Demo sales also leave a sample that an
organiser has taken over. Each sale is one transaction that skips locked rows, so any number of hosts may reset at once.
"""

from contextlib import suppress
from typing import Final

from psycopg import errors as sql_error

from host.api import Postgres
from plugins.frontrow.core.checkout import FINAL
from plugins.frontrow.core.demo_ids import DEMO_PAYMENT_PREFIX
from plugins.frontrow.orders.deletion import delete_sale
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.sale.sample_shares import DEMO_SALE_S

AT_ONCE_MAX: Final = 100
INTERVAL_S: Final = 10.0
QUIET_S: Final = 300.0
"""How long an order must be unchanged. Until then the provider may still be reporting its payment."""

# The event's lock keeps an organiser from changing its places during this transaction.
# An order that is under way ends by itself, and is deleted then. Rows are locked as in a refund: the order first.
# An earlier release may have sent a demo sale to the real provider. That order stays.
_NEXT: Final = """
SELECT sale.id::text, sale.event_id, sale.hold_nonce
  FROM frontrow.demo_sales AS sale JOIN frontrow.events AS event ON event.id = sale.event_id
 WHERE sale.created_at < clock_timestamp() - make_interval(secs => %s)
   AND NOT EXISTS (SELECT FROM frontrow.orders WHERE id = sale.id
                      AND (state <> ALL(%s) OR changed_at > clock_timestamp() - make_interval(secs => %s)
                           OR NOT starts_with(payment_id, %s)))
   AND NOT EXISTS (SELECT FROM frontrow.stripe_sessions WHERE order_id = sale.id)
 ORDER BY sale.created_at LIMIT 1 FOR UPDATE OF sale SKIP LOCKED FOR SHARE OF event SKIP LOCKED
"""


class DemoReset:
    """Any number of tasks and hosts may use it at once."""

    def __init__(self, postgres: Postgres, hold_service: HoldService) -> None:
        self._postgres = postgres
        self._hold_service = hold_service

    async def delete_due(self) -> int:
        """Delete at most `AT_ONCE_MAX` demo sales that are older than `DEMO_SALE_S`. Returns how many."""
        deleted = 0
        with suppress(sql_error.LockNotAvailable, sql_error.DeadlockDetected):
            while deleted < AT_ONCE_MAX and await self._delete_one():
                deleted += 1
        return deleted

    async def _delete_one(self) -> bool:
        """Returns whether a sale was due."""
        async with self._postgres.transaction() as connection:
            values = [DEMO_SALE_S, list(FINAL), QUIET_S, DEMO_PAYMENT_PREFIX]
            due = await (await connection.execute(_NEXT, values)).fetchone()
            if due is None:
                return False
            sale_id, event_id, nonce = due
            places = await delete_sale(connection, sale_id, event_id, nonce)
        if places is not None:
            await self._hold_service.put_back_on_sale(places)
        return True
