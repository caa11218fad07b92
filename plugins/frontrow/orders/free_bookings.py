"""Bookings that cost nothing: they have no order, and are cancelled and exported here.

`as_order` shows one in the form of an order, so that lists and exports have one kind of row.
"""

from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.orders.statements import FREE
from plugins.frontrow.orders.store import Order
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.trail import Event, write_events

METHOD: Final = "free"
"""The payment method of a booking without a price."""
PAGE_MAX: Final = 500
_BEFORE_ALL: Final = "00000000-0000-0000-0000-000000000000"

_IS_FREE: Final = "event.is_public AND NOT EXISTS (SELECT FROM frontrow.orders WHERE orders.id = booking.id)"
# Sales that were given back count, too: a cancelled booking still says what it was of.
_COLUMNS: Final = """
booking.id::text, booking.event_id, booking.buyer, booking.state, coalesce(event.currency, ''),
(extract(epoch FROM booking.created_at) * 1000)::bigint,
ARRAY(SELECT seat_id FROM frontrow.booking_seats WHERE booking_id = booking.id ORDER BY seat_id),
coalesce((SELECT max(area_id) FROM frontrow.booking_areas WHERE booking_id = booking.id), 0),
coalesce((SELECT sum(quantity) FROM frontrow.booking_areas WHERE booking_id = booking.id), 0)::int
"""
_FIND: Final = f"""
SELECT {_COLUMNS} FROM frontrow.bookings AS booking JOIN frontrow.events AS event ON event.id = booking.event_id
 WHERE booking.id = ANY(%s::uuid[]) AND booking.state IN ('confirmed', 'cancelled') AND {_IS_FREE} ORDER BY booking.id
"""
_PAGE: Final = f"""
SELECT {_COLUMNS} FROM frontrow.bookings AS booking JOIN frontrow.events AS event ON event.id = booking.event_id
 WHERE (%(event)s::bigint IS NULL OR booking.event_id = %(event)s) AND booking.id > %(after)s::uuid
   AND booking.state IN ('confirmed', 'cancelled') AND {_IS_FREE} AND NOT frontrow.is_demo(booking.id)
 ORDER BY booking.id LIMIT %(limit)s
"""


class FreeBookings:
    """Finds and cancels them. Any number of tasks may use it at once."""

    def __init__(self, postgres: Postgres, hold_service: HoldService) -> None:
        self._postgres = postgres
        self._hold_service = hold_service

    async def find(self, booking_id: str) -> Order | None:
        """A booking without a price, confirmed or cancelled; None when there is none."""
        row = await self._postgres.fetch_one(_FIND, [[booking_id]])
        return None if row is None else as_order(row)

    async def cancel(self, booking_id: str) -> Order | None:
        """Give its places back, at once and once; the booking then, None when there is none.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the database is away; asking again is safe.
        """
        return next(iter(await self.cancel_all([booking_id])), None)

    async def cancel_all(self, booking_ids: Sequence[str]) -> list[Order]:
        """Like `cancel`, in one transaction. Returns the bookings that exist."""
        async with self._postgres.transaction() as connection:
            cursor = await connection.execute(_FIND + " FOR UPDATE OF booking", [list(booking_ids)])
            found = [as_order(row) for row in await cursor.fetchall()]
            live = [booking for booking in found if booking.state != "cancelled"]
            await connection.execute(FREE, {"ids": [booking.id for booking in live]})
            await write_events(connection, [_cancellation_of(booking) for booking in live])
        await self._hold_service.put_back_on_sale(*(booking.hold for booking in live))
        return [replace(booking, state="cancelled") for booking in found]

    async def pages(self, event_id: int | None) -> AsyncIterator[list[Order]]:
        """Yield all real free bookings, or those of one event, by id in pages of a few hundred."""
        after = _BEFORE_ALL
        while rows := await self._postgres.fetch_all(_PAGE, {"event": event_id, "after": after, "limit": PAGE_MAX}):
            yield [as_order(row) for row in rows]
            after = rows[-1][0]


def _cancellation_of(booking: Order) -> Event:
    return Event(booking.id, booking.event_id, "booking.cancelled", {"buyer": booking.buyer, "price": 0})


def as_order(row: Sequence[Any]) -> Order:
    """A booking as an order with nothing to pay."""
    booking_id, event_id, buyer, state, currency, at_ms, seats, area, quantity = row
    return Order(
        id=booking_id,
        event_id=event_id,
        buyer=buyer,
        hold_nonce="",
        seats=tuple(seats),
        area=area,
        quantity=quantity,
        currency=currency,
        price=0,
        state=state,
        method=METHOD,
        payment_id=None,
        authorised=0,
        captured=0,
        refunded=0,
        reason="",
        tries=0,
        pay_by=at_ms / 1000,
        left_ms=0,
        steps=f"confirmed@{at_ms} ",
    )
