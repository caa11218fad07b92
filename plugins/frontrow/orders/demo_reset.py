"""Deletes old demo sales with all their rows, and puts their places back on sale.

Only ids in `demo_sales` are deleted, so a real order on a sample event stays. A sample that an organiser has taken
over is left as it is. Each sale is one transaction that skips locked rows, so any number of hosts may reset at once.

A statement that adds rows to a sale must first lock its order or booking, at least `FOR KEY SHARE`. It then finds a
sale that was deleted meanwhile missing, and does not violate a foreign key.
"""

from contextlib import suppress
from typing import Final

from psycopg import errors as sql_error

from host.api import Postgres
from plugins.frontrow.core.checkout import FINAL
from plugins.frontrow.core.demo_ids import DEMO_PAYMENT_PREFIX
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.orders.statements import FREE
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.sale.sample_shares import DEMO_SALE_S

AT_ONCE_MAX: Final = 100
INTERVAL_S: Final = 10.0
QUIET_S: Final = 300.0
"""How long an order must be unchanged. Until then the provider may still be reporting its payment."""

# The reset gives way to any transaction that it waits for, before Postgres looks for a deadlock after one second.
_GIVE_WAY: Final = "SET LOCAL lock_timeout = '500ms'"
# The event's lock makes an organiser who takes the sample over wait for this transaction.
# An order that is under way ends by itself, and is deleted then. Rows are locked as in a refund: the order first.
# A host of an earlier release knows no demo sales, and may have sent one to the real provider. That order stays.
_NEXT: Final = """
SELECT sale.id::text, sale.event_id, sale.hold_nonce
  FROM frontrow.demo_sales AS sale JOIN frontrow.events AS event ON event.id = sale.event_id AND event.is_sample
 WHERE sale.created_at < clock_timestamp() - make_interval(secs => %s)
   AND NOT EXISTS (SELECT FROM frontrow.orders WHERE id = sale.id
                      AND (state <> ALL(%s) OR changed_at > clock_timestamp() - make_interval(secs => %s)
                           OR NOT starts_with(payment_id, %s)))
   AND NOT EXISTS (SELECT FROM frontrow.stripe_sessions WHERE order_id = sale.id)
 ORDER BY sale.created_at LIMIT 1 FOR UPDATE OF sale SKIP LOCKED FOR SHARE OF event SKIP LOCKED
"""
_LOCK: Final = (
    "SELECT FROM frontrow.orders WHERE id = %(id)s FOR UPDATE",
    "SELECT FROM frontrow.bookings WHERE id = %(id)s FOR UPDATE",
)
_PLACES: Final = """
SELECT ARRAY(SELECT seat_id FROM frontrow.booking_seats WHERE booking_id = %(id)s AND released_at IS NULL ORDER BY 1),
       coalesce(max(area_id), 0), coalesce(sum(quantity), 0)::int
  FROM frontrow.booking_areas WHERE booking_id = %(id)s AND released_at IS NULL
"""
# All other rows of a sale have foreign keys that cascade.
_DELETE: Final = """
WITH booking AS (DELETE FROM frontrow.bookings WHERE id = %(id)s RETURNING event_id, buyer),
     counted AS (DELETE FROM frontrow.buyer_counts WHERE (event_id, buyer) IN (SELECT * FROM booking) AND places = 0),
     known AS (DELETE FROM frontrow.orders WHERE id = %(id)s),
     told AS (DELETE FROM frontrow.outbox WHERE booking_id = %(id)s),
     paid AS (DELETE FROM frontrow.simulated_payments WHERE order_id = %(id)s),
     asked AS (DELETE FROM frontrow.idempotency_keys WHERE booking_id = %(id)s)
DELETE FROM frontrow.demo_sales WHERE id = %(id)s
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
            await connection.execute(_GIVE_WAY)
            values = [DEMO_SALE_S, list(FINAL), QUIET_S, DEMO_PAYMENT_PREFIX]
            due = await (await connection.execute(_NEXT, values)).fetchone()
            if due is None:
                return False
            sale_id, event_id, nonce = due
            sale = {"id": sale_id}
            for lock in _LOCK:
                await connection.execute(lock, sale)
            ((seats, area, quantity),) = await (await connection.execute(_PLACES, sale)).fetchall()
            await connection.execute(FREE, sale)
            await connection.execute(_DELETE, sale)
        # A sale that was abandoned, declined or refunded has no places.
        if seats or quantity:
            await self._hold_service.put_back_on_sale(Hold(event_id, tuple(seats), nonce, area, quantity))
        return True
