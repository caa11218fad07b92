"""Lists and removes rehearsals, and corrects the test payments that earlier releases have booked as real money.

Both concern whole purchases, since the orders of an exchange share their money. A purchase that has a document with a
real number is never deleted: that would leave a gap in the numbers. It is refunded, and gets credit notes.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any, Final

from psycopg import errors as sql_error

from plugins.frontrow import order_state
from plugins.frontrow.core.checkout import REHEARSAL_OVER
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.office.bulk_jobs import Job
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.deletion import delete_sale
from plugins.frontrow.orders.invoices import prepare_change
from plugins.frontrow.orders.purchases import ORDERS_OF
from plugins.frontrow.orders.store import NoOrder, Order, lock_order
from plugins.frontrow.pacing import fetch_paced, paced
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.sale.performances import with_local_times
from plugins.frontrow.trail import log_action

_TRIES_MAX: Final = 10
# `members` has all orders of the purchases whose money is not real. An order without the mark is still in the books.
_MEMBERS: Final = """
WITH firsts AS (
    SELECT id FROM frontrow.orders WHERE is_rehearsal AND id NOT IN (SELECT order_id FROM frontrow.exchanges)
    UNION
    SELECT id FROM frontrow.real_orders JOIN frontrow.test_payments ON order_id = id WHERE captured > 0
), linked AS (
    SELECT id, id AS first_id FROM firsts
    UNION ALL
    SELECT order_id, first_id FROM frontrow.exchanges WHERE first_id IN (TABLE firsts)
), members AS (
    SELECT known.*, first_id, bool_or(booked.id IS NOT NULL) OVER (PARTITION BY first_id) AS is_booked
      FROM linked JOIN frontrow.orders AS known USING (id) LEFT JOIN frontrow.journal_orders AS booked USING (id)
)"""
_IS_REMOVABLE: Final = "NOT is_booked"
_NEEDS_CORRECTION: Final = """is_booked AND (
    known.id = first_id AND NOT is_rehearsal OR known.state IN ('confirmed', 'unpaid')
    OR EXISTS (SELECT FROM frontrow.refunds WHERE order_id = known.id AND state = 'failed'))"""
_LIST: Final = f"""{_MEMBERS}
SELECT known.id::text, first_id::text, event.name, starts_at, coalesce(time_zone, 'UTC'), buyer_name,
       CASE WHEN known.state IN ('claimed', 'unpaid', 'captured', 'confirmed') THEN cardinality(seats) + quantity
            ELSE 0 END,
       captured - refunded, known.currency,
       ARRAY(SELECT number FROM frontrow.real_invoices WHERE order_id = known.id ORDER BY position)
  FROM members AS known JOIN frontrow.events AS event ON event.id = event_id
  LEFT JOIN frontrow.performances USING (event_id)
 WHERE {{}} ORDER BY known.created_at DESC
"""
_ZONE_AT: Final = 4
_COUNT: Final = f"""{_MEMBERS}
SELECT count(*) FILTER (WHERE {_IS_REMOVABLE}), count(*) FILTER (WHERE {_NEEDS_CORRECTION}) FROM members AS known
 WHERE event_id = coalesce(%s::bigint, event_id)
"""
# A refund of an exchanged ticket locks its own order before the first one.
_OF_PURCHASE: Final = f"""
SELECT id::text FROM frontrow.orders WHERE id = {ORDERS_OF.format("%(first)s::uuid")} ORDER BY created_at DESC
"""
# The live account knows nothing of a test card's dispute, so it would hold the refund up for ever.
_CLOSE_DISPUTES: Final = "DELETE FROM frontrow.disputes WHERE order_id = %s AND state = 'open'"
_ADMISSION_HOURS: Final = 2
"""How long before its start a performance without a time for its doors may be letting guests in."""
# The phone that rehearsed the door would keep the list on the real evening, so that no other could scan offline.
# Once real guests are coming in, the keeper may be offline and deciding by itself, so it stays.
_FREE_DOOR_LIST: Final = f"""
DELETE FROM frontrow.door_keepers AS keeper WHERE event_id = %s AND NOT EXISTS (
       SELECT FROM frontrow.performances WHERE event_id = keeper.event_id
          AND coalesce(doors_at, starts_at - interval '{_ADMISSION_HOURS} hours') < now())
"""


@dataclass(frozen=True, slots=True)
class Listed:
    """An order whose money is not real. It holds `places`, and `documents` has its real invoices and credit notes."""

    order_id: str
    first_id: str
    event: str
    starts_at: datetime | None
    time_zone: str
    buyer: str
    places: int
    balance: int
    currency: str
    documents: list[str]


@dataclass(frozen=True, slots=True)
class Counts:
    """The lengths of the two lists of `Rehearsals`."""

    removable: int
    booked: int


class Rehearsals:
    """Any number of people and hosts may use it at once. After an interruption, the same call does the rest."""

    def __init__(self, checkout: Checkout, hold_service: HoldService) -> None:
        self._postgres = checkout.postgres
        self._checkout = checkout
        self._hold_service = hold_service

    async def count(self, event_id: int | None = None) -> Counts:
        """Of one event, or of all."""
        row = await self._postgres.fetch_one(_COUNT, [event_id])
        assert row is not None
        return Counts(*row)

    async def removable(self) -> list[Listed]:
        """The rehearsals, the newest first."""
        return await self._list(_IS_REMOVABLE)

    async def booked(self) -> list[Listed]:
        """The test payments that are still in the real books, the newest first."""
        return await self._list(_NEEDS_CORRECTION)

    async def remove(self, job: Job, first_ids: list[str]) -> int:
        """Delete `removable` purchases, and free their places and their doors' lists. Returns the number of orders."""
        return sum([await _with_retries(partial(self._remove_purchase, each, job.actor)) for each in first_ids])

    async def correct(self, job: Job, first_ids: list[str]) -> int:
        """End and refund `booked` purchases. No money moves. Returns the number of orders."""
        return sum([await self._correct_purchase(each, job.actor) for each in first_ids])

    async def _list(self, condition: str) -> list[Listed]:
        rows = await fetch_paced(self._postgres, _LIST.format(condition), {})
        return await paced(Listed(*with_local_times(row, row[_ZONE_AT])) for row in rows)

    async def _remove_purchase(self, first_id: str, actor: str) -> int:
        freed: list[Hold] = []
        try:
            async with self._postgres.transaction() as connection:
                orders = await _lock_purchase(connection, first_id)
                for order in orders:
                    await prepare_change(connection, order.id)
                for order in orders:
                    if places := await delete_sale(connection, order.id, order.event_id, order.hold_nonce):
                        freed.append(places)
                    await connection.execute(_FREE_DOOR_LIST, [order.event_id])
                    await log_action(connection, actor, "remove rehearsal", order.event_id, {"order": order.id})
        except NoOrder:
            # Somebody else has removed it.
            return 0
        for places in freed:
            await self._hold_service.put_back_on_sale(places)
        for order in orders:
            if not order.has_had_seats:
                await self._hold_service.release(order.hold)
        return len(orders)

    async def _correct_purchase(self, first_id: str, actor: str) -> int:
        async with self._postgres.transaction() as connection:
            orders = await _lock_purchase(connection, first_id)
            # What the desk took for the later orders of an exchange was real, so they get no mark.
            await order_state.mark_test_payment(connection, first_id)
            await connection.execute(_CLOSE_DISPUTES, [first_id])
            for order in orders:
                await log_action(connection, actor, "correct test payment", order.event_id, {"order": order.id})
        refunds = self._checkout.refunds
        for order in orders:
            await self._checkout.end(order.id, REHEARSAL_OVER)
            await refunds.settle(order.id)
            for refund in await refunds.of_order(order.id):
                if refund.state == "failed":
                    await refunds.retry(refund.id, actor)
        return len(orders)


def balances_of(listed: Iterable[Listed]) -> dict[str, int]:
    """What the orders have taken less their refunds, by currency."""
    sums: Counter[str] = Counter()
    for each in listed:
        sums[each.currency] += each.balance
    return dict(sums)


async def _with_retries(remove: Callable[[], Awaitable[int]]) -> int:
    """Repeat a deletion that has given way to the relay, a scan or an e-mail."""
    for _ in range(_TRIES_MAX - 1):
        with suppress(sql_error.DeadlockDetected, sql_error.LockNotAvailable):
            return await remove()
    return await remove()


def purchases_of(listed: Iterable[Listed]) -> list[str]:
    """The ids of their first orders."""
    return list(dict.fromkeys(each.first_id for each in listed))


async def _lock_purchase(connection: Any, first_id: str) -> list[Order]:
    """Lock all orders of a purchase, the newest first. Raises `NoOrder`."""
    locked: dict[str, Order] = {}
    while True:
        rows = await (await connection.execute(_OF_PURCHASE, {"first": first_id})).fetchall()
        order_ids = [row[0] for row in rows]
        # An exchange may have added an order while a lock was awaited.
        if all(order_id in locked for order_id in order_ids):
            return [locked[order_id] for order_id in order_ids]
        for order_id in order_ids:
            locked[order_id] = await lock_order(connection, order_id)
