"""Checks and redeems vouchers: codes that lower the price of an order.

An order takes one use of its voucher when it is created, under a lock on the voucher's row. The use is free again when
its whole purchase is cancelled, refunded or not paid in time. No voucher pays for more purchases than its limit.
"""

import unicodedata
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from host.api import HttpProblem, Postgres
from plugins.frontrow import order_state
from plugins.frontrow.core.pricing import Discount, voucher_of_all
from plugins.frontrow.orders.purchases import ORDERS_OF
from plugins.frontrow.orders.store import NewOrder, Order, find_by_hold, insert_order
from plugins.frontrow.trail import log_action

REFUSALS: Final = {
    "voucher-unknown": "This voucher code is not valid for this performance.",
    "voucher-expired": "This voucher has expired.",
    "voucher-used": "This voucher has already been used.",
}

LAST_DAY: Final = """
CASE WHEN is_until_performance THEN (performance.starts_at AT TIME ZONE performance.time_zone)::date
     ELSE last_day END"""
"""SQL for the last day of a voucher, in a query that has its `performance`. NULL means no limit."""

_FIND: Final = f"""
SELECT voucher.id, percent, amount, uses_max,
       {LAST_DAY} < (clock_timestamp() AT TIME ZONE coalesce(performance.time_zone, 'UTC'))::date
  FROM frontrow.vouchers AS voucher
  LEFT JOIN frontrow.performances AS performance ON performance.event_id = %(event)s
 WHERE code = %(code)s AND is_active AND coalesce(currency = %(currency)s, true)
   AND coalesce(voucher.event_id = %(event)s, true)
   AND (voucher.series_id IS NULL OR voucher.series_id = performance.series_id)
"""
_USES: Final = f"""
SELECT count(*) FILTER (WHERE state <> 'expired'), count(*) FILTER (WHERE state = 'expired')
  FROM frontrow.voucher_uses JOIN frontrow.orders AS known ON known.id = order_id
 WHERE voucher_id = %s AND (state NOT IN ('cancelled', 'declined', 'voiding', 'voided', 'refunding', 'refunded')
       OR EXISTS (SELECT FROM frontrow.orders WHERE id = {ORDERS_OF.format("known.id")} AND state = 'confirmed'))
"""
_USE: Final = "INSERT INTO frontrow.voucher_uses (order_id, voucher_id, discount, amount) VALUES (%s, %s, %s, %s)"


@dataclass(frozen=True, slots=True)
class _Terms:
    voucher_id: int
    uses_max: int | None
    discount: Discount


def normalise(code: str) -> str:
    """A code as it is stored: in capitals, without spaces and hyphens."""
    return "".join(unicodedata.normalize("NFKC", code).upper().replace("-", "").split())


class Vouchers:
    """Safe for any number of tasks and hosts. All methods raise `HttpProblem` 422 with a type of `REFUSALS`."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def find(self, code: str, event_id: int, currency: str) -> Discount:
        """The discount of a voucher that an order could use now. Reserves nothing."""
        row = await self._postgres.fetch_one(_FIND, {"code": normalise(code), "event": event_id, "currency": currency})
        terms = _terms(row)
        if terms.uses_max is not None and await self._postgres.fetch_value(_USES, [terms.voucher_id]) >= terms.uses_max:
            raise _refusal("voucher-used")
        return terms.discount

    async def redeem(self, code: str, new: NewOrder, priced: Callable[[Discount], NewOrder]) -> Order:
        """Create the order that is `priced` with the voucher, or return the order that its hold already has."""
        values = {"code": normalise(code), "event": new.hold.event_id, "currency": new.currency}
        async with self._postgres.transaction() as connection:
            row = await (await connection.execute(_FIND + " FOR NO KEY UPDATE OF voucher", values)).fetchone()
            if order := await find_by_hold(connection, new.hold):
                return order
            terms = _terms(row)
            if terms.uses_max is not None and not await _make_room(connection, terms.voucher_id, terms.uses_max):
                raise _refusal("voucher-used")
            lower = priced(terms.discount)
            if order := await insert_order(connection, lower):
                used = [order.id, terms.voucher_id, voucher_of_all(lower.places), terms.discount.amount]
                await connection.execute(_USE, used)
            order = order or await find_by_hold(connection, new.hold)
        assert order is not None, "the insert only fails when the hold has an order"
        return order


async def _make_room(connection: Any, voucher_id: int, uses_max: int) -> bool:
    """Whether one more order may use a locked voucher. It may take the place of an expired order."""
    live, expired = await (await connection.execute(_USES, [voucher_id])).fetchone()
    if live + expired < uses_max:
        return True
    cancelled = await order_state.lose_voucher(connection, voucher_id)
    if cancelled is None:
        return False
    await log_action(connection, "FrontRow", "lose voucher", cancelled.event_id, {"order": cancelled.id})
    return True


def _terms(row: Any) -> _Terms:
    if row is None:
        raise _refusal("voucher-unknown")
    voucher_id, percent, amount, uses_max, is_expired = row
    if is_expired:
        raise _refusal("voucher-expired")
    return _Terms(voucher_id, uses_max, Discount(percent or 0, amount or 0))


def _refusal(kind: str) -> HttpProblem:
    return HttpProblem(422, REFUSALS[kind], type=kind, title="Voucher refused")
