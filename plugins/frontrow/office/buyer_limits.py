"""The limit of places for one buyer, changed while an event is on sale.

Purchases are counted for each buyer only while there is a limit. So when one is set or removed, the counts are made
anew: once the claims that began under the old limit have ended, and with the rows locked that claims count on.
"""

from typing import Final

import trio

from host.api import Postgres

CLAIMS_END_S: Final = 1.0
"""Longer than a claim takes."""

HAS_BOOKINGS: Final = "SELECT EXISTS (SELECT FROM frontrow.bookings WHERE event_id = %s)"
_LOCK: Final = """
INSERT INTO frontrow.buyer_counts AS known (event_id, buyer, places)
SELECT DISTINCT event_id, buyer, 0 FROM frontrow.bookings
 WHERE event_id = %(event)s AND state IN ('claimed', 'confirmed') AND buyer NOT LIKE '%% %%'
 ORDER BY event_id, buyer
ON CONFLICT (event_id, buyer) DO UPDATE SET places = known.places
"""
_COUNT: Final = """
UPDATE frontrow.buyer_counts AS known SET places = (
       SELECT count(sale.seat_id) FROM frontrow.bookings AS booking
         JOIN frontrow.booking_seats AS sale ON sale.booking_id = booking.id AND released_at IS NULL
        WHERE (booking.event_id, booking.buyer) = (known.event_id, known.buyer)
     ) + (
       SELECT coalesce(sum(sale.quantity), 0) FROM frontrow.bookings AS booking
         JOIN frontrow.booking_areas AS sale ON sale.booking_id = booking.id AND released_at IS NULL
        WHERE (booking.event_id, booking.buyer) = (known.event_id, known.buyer))
 WHERE event_id = %(event)s
"""
_FORGET: Final = "DELETE FROM frontrow.buyer_counts WHERE event_id = %(event)s"


async def recount_buyers(postgres: Postgres, event_id: int, *, has_limit: bool) -> None:
    """Count what each buyer of an event has, or forget the counts when it has no limit any more."""
    await trio.sleep(CLAIMS_END_S)
    async with postgres.transaction() as connection:
        for sql in (_LOCK, _COUNT) if has_limit else (_FORGET,):
            await connection.execute(sql, {"event": event_id})
