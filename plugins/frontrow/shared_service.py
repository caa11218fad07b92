"""The service that other plugins borrow. `extension.FrontRow` describes it."""

import uuid
from collections.abc import Awaitable, Callable
from typing import Any, Final

from host.api import HostError, Postgres, ServiceUnavailable, first_line
from plugins.frontrow.core.checkout import MAY_GET_MONEY
from plugins.frontrow.core.webhook_retries import LONGEST_S, TRIES_MAX
from plugins.frontrow.extension import Booking, Event, FrontRow
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.payment_reports import Report
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.sale.order_lines import lines_of

UNSUBSCRIBE: Final = """
WITH gone AS (DELETE FROM frontrow.readers WHERE name = %s) DELETE FROM frontrow.unread WHERE reader = %s
"""
_UNREAD: Final = """
SELECT told.id::text, told.kind, told.booking_id::text, told.event_id, event.name,
       extract(epoch FROM told.created_at)::float8, told.payload, position
  FROM (SELECT position FROM frontrow.unread AS own WHERE reader = %s AND {} ORDER BY position LIMIT %s) AS next
  LEFT JOIN frontrow.outbox AS told USING (position) LEFT JOIN frontrow.events AS event ON event.id = told.event_id
 ORDER BY position
"""
# An event waits for the earlier ones of its booking, until they are given up.
_IS_DUE: Final = """try_at <= now() AND NOT EXISTS (
    SELECT FROM frontrow.outbox JOIN frontrow.unread USING (position)
     WHERE booking_id = (SELECT booking_id FROM frontrow.outbox WHERE position = own.position)
       AND reader = own.reader AND position < own.position AND try_at > now() AND isfinite(try_at))"""
_FAILED: Final = f"""
UPDATE frontrow.unread SET tries = tries + 1, problem = %s, try_at = CASE WHEN tries + 1 >= {TRIES_MAX} THEN 'infinity'
       ELSE now() + make_interval(secs => least(2 ^ tries, {LONGEST_S})) END WHERE reader = %s AND position = %s
"""
_BOOKING: Final = """
SELECT state, price, currency, method, buyer_name, buyer_email, buyer_address, language, is_rehearsal
  FROM frontrow.orders WHERE id = nullif(%s, '')::uuid"""
_ACKNOWLEDGE: Final = "DELETE FROM frontrow.unread WHERE reader = %s AND position = ANY(%s::bigint[])"


class SharedFrontRow(FrontRow):
    def __init__(self, postgres: Callable[[], Postgres], checkout: Callable[[], Checkout]) -> None:
        self._postgres = postgres
        self._checkout = checkout

    async def subscribe(self, reader: str) -> None:
        await self._postgres().execute("INSERT INTO frontrow.readers VALUES (%s) ON CONFLICT DO NOTHING", [reader])

    async def unsubscribe(self, reader: str) -> None:
        await self._postgres().execute(UNSUBSCRIBE, [reader, reader])

    async def read_events(self, reader: str, limit: int = 100) -> list[Event]:
        return await self._read(reader, limit, "true")

    async def deliver_events(self, reader: str, handle: Callable[[Event], Awaitable[object]], limit: int = 100) -> int:
        events, held_up = await self._read(reader, limit, _IS_DUE), set[str]()
        for event in (each for each in events if each.booking_id not in held_up):
            try:
                await handle(event)
            except Exception as error:
                held_up.add(event.booking_id)
                await self._postgres().execute(_FAILED, [first_line(error).replace("\0", ""), reader, event.receipt])
            else:
                await self.acknowledge(reader, event)
        return len(events)

    async def read_booking(self, booking_id: str) -> Booking | None:
        if not (row := await self._postgres().fetch_one(_BOOKING, [booking_id])):
            return None
        lines = (await lines_of(self._postgres(), [booking_id])).get(booking_id, [])
        *details, is_rehearsal = row
        places = tuple(line.description for line in lines)
        values: list[Any] = [*details, places, is_rehearsal]
        return Booking(*values)

    async def _read(self, reader: str, limit: int, condition: str) -> list[Event]:
        rows = await self._postgres().fetch_all(_UNREAD.format(condition), [reader, limit])
        if not rows and not await self._postgres().execute("SELECT FROM frontrow.readers WHERE name = %s", [reader]):
            raise HostError(f"FrontRow keeps no events for {reader!r}: call subscribe first")
        return [Event(*row) if row[0] else _lost(row[-1]) for row in rows]

    async def acknowledge(self, reader: str, *events: Event) -> None:
        await self._postgres().execute(_ACKNOWLEDGE, [reader, [event.receipt for event in events]])

    async def payment_changed(self, order_id: str) -> bool:
        checkout = self._checkout()
        try:
            order = await checkout.store.find(str(uuid.UUID(order_id)))
        except ValueError, NoOrder:
            return False
        try:
            payment = await checkout.provider.find(order.id)
        except Refused as refused:
            raise ServiceUnavailable(str(refused)) from None
        if payment is None:
            return False
        if payment.has_money and (order.state in MAY_GET_MONEY or payment.captured > order.captured):
            sums = payment.amount, payment.authorised, payment.captured, 0
            report = Report(str(uuid.uuid4()), f"payment.{payment.state}", payment.id, order.id, *sums)
            (answer,) = await checkout.accept_reports([report])
            if isinstance(answer, Exception):
                raise answer
        if payment.refunds and (payment.has_money or order.captured):
            await checkout.refunds.accept(order.id, payment)
        return True


def _lost(position: int) -> Event:
    return Event(f"lost-{position}", "event.lost", "", 0, "", 0.0, {}, position)
