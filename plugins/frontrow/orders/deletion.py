"""Deletes a sale that was never real, with all its rows.

A statement that adds rows to a sale must first lock its order or booking, at least `FOR KEY SHARE`. It then finds a
sale that was deleted meanwhile missing, and does not violate a foreign key.
"""

from typing import Any, Final

from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.orders.statements import FREE

# A deletion gives way to any transaction that it waits for, before Postgres looks for a deadlock after one second.
_GIVE_WAY: Final = "SET LOCAL lock_timeout = '500ms'"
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
     told AS (DELETE FROM frontrow.outbox WHERE booking_id = %(id)s RETURNING position),
     owed AS (DELETE FROM frontrow.unread WHERE reader IN (TABLE frontrow.readers) AND position IN (TABLE told)),
     paid AS (DELETE FROM frontrow.simulated_payments WHERE order_id = %(id)s),
     asked AS (DELETE FROM frontrow.idempotency_keys WHERE booking_id = %(id)s)
DELETE FROM frontrow.demo_sales WHERE id = %(id)s
"""


async def delete_sale(connection: Any, sale_id: str, event_id: int, hold_nonce: str) -> Hold | None:
    """Delete it in the caller's transaction. Returns its places, if any, to put back on sale after the commit.

    Raises:
        LockNotAvailable, DeadlockDetected: it has given way to another transaction.
    """
    await connection.execute(_GIVE_WAY)
    sale = {"id": sale_id}
    for lock in _LOCK:
        await connection.execute(lock, sale)
    ((seats, area, quantity),) = await (await connection.execute(_PLACES, sale)).fetchall()
    await connection.execute(FREE, {"ids": [sale_id]})
    await connection.execute(_DELETE, sale)
    if not seats and not quantity:
        return None
    return Hold(event_id, tuple(seats), hold_nonce, area, quantity)
