"""Keeps places under a name until they are paid at the desk or by invoice.

A reservation is an "unpaid" order: it owns its places and has no tickets. The checkout ends it at its deadline, as it
ends any unpaid order. `close_ended` then credits its invoice and tells the buyer. A reservation on account has its
tickets, and outlives its deadline.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple
from zoneinfo import ZoneInfo

from host.api import HttpProblem, Postgres
from plugins.frontrow import order_state
from plugins.frontrow.core.checkout import NEVER
from plugins.frontrow.core.desk import RESERVED
from plugins.frontrow.office.desk_claims import claim_in, lock_places, refuse_cancelled
from plugins.frontrow.office.locked import ORDER, locked
from plugins.frontrow.orders.checks import check_order
from plugins.frontrow.orders.invoices import issue_credit_note, issue_unpaid, items_of, prepare_change, refresh_rates
from plugins.frontrow.orders.store import Order, Transition, lock_order, step_in
from plugins.frontrow.queue_watch import try_each
from plugins.frontrow.sale.order_lines import lines_in
from plugins.frontrow.sale.performances import with_local_times
from plugins.frontrow.trail import log_action

AT_ONCE_MAX: Final = 50
SOON_DAYS: Final = 3

_START: Final = "INSERT INTO frontrow.reservations (order_id, note) VALUES (%s, %s)"
_CHANGE: Final = "UPDATE frontrow.reservations SET note = %s, due_by = %s WHERE order_id = %s"
_DROP_BOOKING: Final = "DELETE FROM frontrow.bookings WHERE id = %s AND state = 'cancelled'"
_NO_SECOND_INVOICE: Final = """
DELETE FROM frontrow.invoices_due WHERE order_id IN (SELECT order_id FROM frontrow.invoices WHERE order_id = %s)
"""
_TERMS: Final = "UPDATE frontrow.reservations SET terms = %s WHERE order_id = %s RETURNING due_by"
_CLOSE: Final = "UPDATE frontrow.reservations SET is_open = false WHERE order_id = %s AND is_open"
_TABLES: Final = "frontrow.reservations JOIN frontrow.orders AS known ON known.id = order_id"
_ENDED: Final = f"SELECT order_id::text FROM {_TABLES} WHERE is_open AND state <> 'unpaid' LIMIT {AT_ONCE_MAX}"
_LAST_TERMS: Final = f"""
SELECT terms FROM {_TABLES}, (SELECT %s::uuid AS id) AS own
 WHERE terms <> '' AND (known.id = own.id OR EXISTS (SELECT FROM frontrow.real_orders WHERE id = order_id))
 ORDER BY known.id = own.id DESC, created_at DESC LIMIT 1
"""
_SELECT: Final = f"""
SELECT coalesce(time_zone, 'UTC'), least(due_by, pay_by), starts_at, order_id::text, buyer_name, note, event.name,
       cardinality(seats) + quantity, pay_by = to_timestamp({NEVER}), terms
  FROM {_TABLES} JOIN frontrow.events AS event ON event.id = event_id LEFT JOIN frontrow.performances USING (event_id)
"""
# A performance may have moved to a day before the deadline.
_DUE: Final = "coalesce(due_by, least(pay_by, starts_at))"
_OPEN: Final = f"""{_SELECT}
 WHERE is_open AND known.state = 'unpaid' AND event_id = coalesce(%s::bigint, event_id)
   AND (NOT %s OR {_DUE} < now() + interval '{SOON_DAYS} days') ORDER BY {_DUE}
"""
_TELL: Final = """
INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
SELECT id, event_id, %s, jsonb_build_object(
       'buyer', buyer, 'price', price, 'currency', currency, 'seats', seats, 'area', area_id, 'quantity', quantity,
       'reason', reason, 'pay_by', extract(epoch FROM pay_by)::float8)
  FROM frontrow.orders WHERE id = %s
"""


class Reservation(NamedTuple):
    """Its times are those of the place. Only the office sees the `note`."""

    until: datetime
    starts_at: datetime | None
    order_id: str
    name: str
    note: str
    event: str
    places: int
    is_on_account: bool = False
    terms: str = ""


class Reservations:
    """Any number of people and hosts may use it at once. Changes raise `HttpProblem` 409 once it is paid or over."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def start(self, order: Order, until: datetime, note: str, actor: str) -> None:
        """Turn a held order into a reservation."""
        async with self._postgres.transaction() as connection:
            await lock_order(connection, order.id)
            await lock_places(connection, order.hold)
            await claim_in(connection, order)
            await connection.execute(_START, [order.id, note])
            await order_state.reserve(connection, order.id, until)
            await announce(connection, order.id, "reservation.made")
            await log_action(connection, actor, "reserve", order.event_id, {"order": order.id})

    async def change(self, order_id: str, until: datetime, note: str, actor: str, *, on_account: bool = False) -> None:
        """Set the deadline and the note. `on_account` issues the tickets, and cannot be undone."""
        action = "sell on account" if on_account else "change reservation"
        async with self._changing(order_id, actor, action) as (connection, order):
            due, end = (until, None) if on_account or order.pay_by == NEVER else (None, until)
            await connection.execute(_CHANGE, [note, due, order_id])
            if await order_state.move_deadline(connection, order_id, end):
                await announce(connection, order_id)

    async def keep_clock_times(self, event_id: int, old_zone: ZoneInfo, new_zone: ZoneInfo) -> None:
        """After a performance's time zone has changed, let its deadlines show the times that the buyers were given.

        A deadline stays as it is if that time has passed in the new zone.
        """
        for each in await self.unpaid(event_id):
            with suppress(HttpProblem):  # It has just been paid, or has ended.
                async with locked(self._postgres, ORDER, each.order_id) as postgres:
                    reservations = Reservations(postgres)
                    stored = await reservations.find(each.order_id) or each
                    until = stored.until.astimezone(old_zone).replace(tzinfo=new_zone)
                    if until > datetime.now(UTC):
                        await reservations.change(each.order_id, until, stored.note, "FrontRow")

    async def invoice(self, order_id: str, terms: str, actor: str) -> None:
        """Issue an invoice that is due at the deadline. It replaces an earlier one."""
        async with self._changing(order_id, actor, "invoice reservation") as (connection, order):
            await check_order(connection, order, order.event_id, order.price)
            await prepare_change(connection, order_id)
            (due_by,) = await (await connection.execute(_TERMS, [terms, order_id])).fetchone()
            await issue_unpaid(connection, order_id, due_by or datetime.fromtimestamp(order.pay_by, UTC), terms)
            await announce(connection, order_id)

    async def pay(self, order_id: str, method: str, amount: int, actor: str) -> None:
        """Record the payment and issue the tickets. Refuses an `amount` that is not the price.

        An expired reservation claims its places again, and gets a new invoice. `Desk.pay_reservation` holds them first.
        """
        async with self._changing(order_id, actor, "pay reservation", late_too=True) as (connection, order):
            if amount != order.price:
                raise HttpProblem(409, "the price has changed", type="price-changed")
            await check_order(connection, order, order.event_id, order.price)
            if has_expired := order.state == "expired":
                await _close(connection, order_id)
                await lock_places(connection, order.hold)
                await connection.execute(_DROP_BOOKING, [order_id])
                await claim_in(connection, order)
            await refresh_rates(connection, order_id, is_credited=has_expired)
            await order_state.pay_reservation(connection, order_id, method if amount else "free")
            await step_in(connection, Transition(order_id, "capture", amount, amount))
            if (await connection.execute(_CLOSE, [order_id])).rowcount:
                await connection.execute(_NO_SECOND_INVOICE, [order_id])

    async def close_ended(self) -> int:
        """Credit and announce the next reservations that have ended unpaid. Returns how many."""
        rows = await self._postgres.fetch_all(_ENDED)
        await try_each(self._close_one, rows)
        return len(rows)

    async def _close_one(self, order_id: str) -> None:
        async with self._postgres.transaction() as connection:
            await lock_order(connection, order_id)
            if await _close(connection, order_id):
                await announce(connection, order_id, "reservation.ended")

    async def find(self, order_id: str) -> Reservation | None:
        """The reservation that an order is or was."""
        return next(iter(await self._read(f"{_SELECT} WHERE order_id = %s", order_id)), None)

    async def unpaid(self, event_id: int | None = None, *, only_soon: bool = False) -> list[Reservation]:
        """The open reservations, the most urgent first."""
        return await self._read(_OPEN, event_id, only_soon)

    async def last_terms(self, order_id: str) -> str:
        """The terms of this reservation's invoice, or else of the newest one."""
        return await self._postgres.fetch_value(_LAST_TERMS, [order_id]) or ""

    async def _read(self, sql: str, *values: object) -> list[Reservation]:
        rows = await self._postgres.fetch_all(sql, values)
        return [Reservation(*with_local_times(row, zone)) for zone, *row in rows]

    @asynccontextmanager
    async def _changing(
        self, order_id: str, actor: str, action: str, *, late_too: bool = False
    ) -> AsyncIterator[tuple[Any, Order]]:
        async with self._postgres.transaction() as connection:
            order = await lock_order(connection, order_id)
            await refuse_cancelled(connection, order.event_id)
            is_unpaid = order.method == RESERVED and order.state in ("unpaid", "expired")
            # After the deadline, the checkout may be about to end it.
            if not is_unpaid or (order.is_overdue and not late_too):
                kind = "paid" if order.state == "confirmed" else "reservation-ended"
                raise HttpProblem(409, "the order is no open reservation", type=kind)
            yield connection, order
            await log_action(connection, actor, action, order.event_id, {"order": order_id})


async def _close(connection: Any, order_id: str) -> bool:
    """Credit the invoice of a locked reservation that has ended. False if that was done before."""
    if was_open := bool((await connection.execute(_CLOSE, [order_id])).rowcount):
        await prepare_change(connection, order_id)
        await issue_credit_note(connection, order_id, items_of(await lines_in(connection, order_id)))
    return was_open


async def announce(connection: Any, order_id: str, kind: str = "reservation.changed") -> None:
    """Write an event with the reservation as it is now."""
    await connection.execute(_TELL, [kind, order_id])
