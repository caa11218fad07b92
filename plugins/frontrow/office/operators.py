"""Operator actions: open, pause and close a sale, block seats, refund and export orders.

Each leaves a line in the audit trail, in the transaction that did it; a refund's line is written before the money
moves, so that no refund is without one.
"""

import csv
import io
from collections.abc import AsyncIterator
from typing import Any, Final

from host.api import HttpProblem, Postgres
from plugins.frontrow.core.desk import BY_OFFICE
from plugins.frontrow.core.seating import BLOCKED, FREE
from plugins.frontrow.office.locked import EVENT, locked
from plugins.frontrow.office.tax_guard import guarding_rates
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.free_bookings import FreeBookings
from plugins.frontrow.orders.reconciliation import Reconciliation, reconcile
from plugins.frontrow.orders.refund_states import Refund
from plugins.frontrow.orders.store import Order
from plugins.frontrow.sale.drafts import Drafts
from plugins.frontrow.sale.live_seats import LiveSeatsCache
from plugins.frontrow.trail import log_action

SALE_STATES: Final = ("draft", "open", "paused", "closed")
SEATS_MAX: Final = 1000

_SET_STATE: Final = """
UPDATE frontrow.events SET state = %(state)s
  FROM (SELECT id, state FROM frontrow.events WHERE id = %(event)s FOR UPDATE) AS known
 WHERE events.id = known.id AND is_public RETURNING known.state
"""
_CANCELLED: Final = "SELECT event_id FROM frontrow.sales WHERE event_id = %s AND is_cancelled"
_IS_OVER: Final = "SELECT is_over FROM frontrow.sales WHERE event_id = %s"
_STARTS_LATER: Final = """
SELECT sale_starts_at FROM frontrow.events WHERE id = %s AND state = 'open' AND sale_starts_at > clock_timestamp()
"""
_IS_EVENT: Final = "SELECT id FROM frontrow.events WHERE id = %s AND is_public"
_BLOCK: Final = """
WITH locked AS MATERIALIZED (
    SELECT id FROM frontrow.seats WHERE id = ANY(%(seats)s::bigint[]) AND event_id = %(event)s
       AND booking_id IS NULL AND (is_blocked <> %(block)s OR is_lent)
     ORDER BY id FOR UPDATE
)
UPDATE frontrow.seats AS seat SET is_blocked = %(block)s, is_lent = false FROM locked
 WHERE seat.id = locked.id AND seat.booking_id IS NULL RETURNING seat.id
"""
_LEND: Final = """
UPDATE frontrow.seats SET is_blocked = false, is_lent = true
 WHERE id IN (SELECT id FROM frontrow.seats WHERE id = ANY(%s::bigint[]) AND is_blocked ORDER BY id FOR UPDATE)
"""
_REASONS: Final = """
SELECT at, actor, detail ->> 'reason' FROM frontrow.operations
 WHERE detail ? 'reason' AND detail ->> 'order' = %s AND detail ->> 'reason' <> '' ORDER BY id
"""
_TRAIL_LENGTH: Final = (
    "SELECT count(*) FROM frontrow.operations WHERE %(event)s::bigint IS NULL OR event_id = %(event)s"
)
_TRAIL: Final = """
SELECT id, extract(epoch FROM at)::float8, actor, action, event_id, detail FROM frontrow.operations
 WHERE (%(event)s::bigint IS NULL OR event_id = %(event)s) AND (%(before)s::bigint IS NULL OR id < %(before)s)
 ORDER BY id DESC LIMIT %(limit)s
"""
_HAS_REHEARSALS: Final = """
SELECT EXISTS (SELECT FROM frontrow.orders WHERE is_rehearsal AND event_id = coalesce(%s::bigint, event_id))
"""
_TRAIL_FIELDS: Final = ("id", "at", "actor", "action", "event_id", "detail")
EXPORT_FIELDS: Final = (
    "id",
    "event_id",
    "buyer",
    "state",
    "currency",
    "price",
    "captured",
    "refunded",
    "seats",
    "area",
    "quantity",
    "method",
    "payment_id",
    "reason",
    "steps",
)


class Operators:
    """Any number of operators may work at once."""

    def __init__(
        self,
        postgres: Postgres,
        checkout: Checkout,
        free_bookings: FreeBookings,
        live: LiveSeatsCache,
        drafts: Drafts,
    ) -> None:
        self._free_bookings = free_bookings
        self._drafts = drafts
        self._postgres = postgres
        self._checkout = checkout
        self._live = live

    async def set_sale(self, event_id: int, state: str, actor: str) -> str | None:
        """Open, pause or close a sale; the state before, None when there is no such event.

        What is held is not taken away: holds and orders from before may still be paid.

        Raises:
            HttpProblem: 409 "cancelled": the sale of a cancelled performance stays closed.
            RateUndecided: a price has no tax rate yet.
        """
        assert state in SALE_STATES, state
        async with locked(self._postgres, EVENT, event_id) as postgres, guarding_rates(postgres, event_id):
            before = await postgres.fetch_value(_SET_STATE, {"event": event_id, "state": state})
            if before is None:
                return None
            # A statement of its own sees a cancellation that ended while the row lock was awaited.
            if state != "closed" and await postgres.fetch_one(_CANCELLED, [event_id]):
                text = "the performance is cancelled, so its sale stays closed"
                raise HttpProblem(409, text, type="cancelled", title="Cancelled")
            await log_action(postgres, actor, "sale", event_id, {"from": before, "to": state})
        self._drafts.forget(event_id)
        return str(before)

    async def has_event(self, event_id: int) -> bool:
        """Whether there is such an event, public or not."""
        return await self._postgres.fetch_one("SELECT 1 FROM frontrow.events WHERE id = %s", [event_id]) is not None

    async def is_sale_over(self, event_id: int) -> bool:
        """Whether an event sells nothing online in any state: its time is over, or it is archived or cancelled."""
        return bool(await self._postgres.fetch_value(_IS_OVER, [event_id]))

    async def obstacles(self, event_id: int) -> dict[str, Any]:
        """Why nobody can buy online although the sale may be open: it `is_over`, or it waits for `sale_starts_at`."""
        if await self.is_sale_over(event_id):
            return {"is_over": True}
        starts_at = await self._postgres.fetch_value(_STARTS_LATER, [event_id])
        return {} if starts_at is None else {"sale_starts_at": starts_at.isoformat()}

    async def set_blocked(self, event_id: int, seats: list[int], is_blocked: bool, actor: str) -> list[int] | None:
        """Block or unblock seats; those that changed, None when there is no such event.

        A sold seat does not change.

        A seat that somebody holds is kept back all the same: its holder hears so when paying.
        """
        async with self._postgres.transaction() as connection:
            if await (await connection.execute(_IS_EVENT, [event_id])).fetchone() is None:
                return None
            values = {"event": event_id, "seats": seats, "block": is_blocked}
            rows = await (await connection.execute(_BLOCK, values)).fetchall()
            changed = sorted(row[0] for row in rows)
            action = "block" if is_blocked else "release"
            await log_action(connection, actor, action, event_id, {"seats": changed})
        self._live.update(event_id, changed, BLOCKED if is_blocked else FREE)
        return changed

    async def lend(self, seats: list[int]) -> None:
        """Let the desk claim kept-back seats. They stay off the online sale, also after a refund."""
        await self._postgres.execute(_LEND, [seats])

    async def refund(self, order_id: str, reason: str, actor: str) -> tuple[Order, bool]:
        """Give an order's money back and its seats on sale; the order, and whether this call did it.

        Raises:
            NoOrder: there is none.
        """
        order = await self._checkout.store.find(order_id)
        detail = {"order": order_id, "reason": reason, "state": order.state}
        await log_action(self._postgres, actor, "refund", order.event_id, detail)
        return await self._checkout.refund(order_id, reason)

    async def end(self, order_id: str, reason: str, actor: str) -> Order:
        """End an order in any state, and refund it. Only the audit trail gets the `reason`. Raises `NoOrder`."""
        order = await self._checkout.store.find(order_id)
        detail = {"order": order_id, "reason": reason, "state": order.state}
        await log_action(self._postgres, actor, "refund", order.event_id, detail)
        return (await self._checkout.end(order_id, BY_OFFICE))[0]

    async def reasons_of(self, order_id: str) -> list[Any]:
        """The time, the clerk and the words of each reason for a refund of an order."""
        return await self._postgres.fetch_all(_REASONS, [order_id])

    async def refunds_of(self, order_id: str) -> list[Refund]:
        """The refunds of an order."""
        return await self._checkout.refunds.of_order(order_id)

    async def reconcile(self, event_id: int | None) -> Reconciliation:
        """Compare all orders, or those of one event, with the payment provider's records.

        Rehearsals are left out once payments are real.
        """
        mode = self._checkout.mode
        is_real = mode.kind == "real" or await mode.lacks_provider()
        return await reconcile(self._checkout.store, self._checkout.provider, event_id, with_rehearsals=not is_real)

    async def trail(self, event_id: int | None, before: int | None, limit: int) -> list[dict[str, Any]]:
        """The audit trail, the newest first."""
        rows = await self._postgres.fetch_all(_TRAIL, {"event": event_id, "before": before, "limit": limit})
        return [dict(zip(_TRAIL_FIELDS, row, strict=True)) for row in rows]

    async def trail_length(self, event_id: int | None) -> int:
        """How many entries the audit trail has."""
        return int(await self._postgres.fetch_value(_TRAIL_LENGTH, {"event": event_id}))

    async def export(self, event_id: int | None) -> AsyncIterator[str]:
        """All orders and free bookings as CSV, page by page, so that any number of them takes little memory.

        Rehearsals are left out once payments are real. Only an export that has some gets the column `is_rehearsal`.
        """
        is_rehearsing = await self._checkout.mode.is_rehearsing()
        with_rehearsals = is_rehearsing and await self._postgres.fetch_value(_HAS_REHEARSALS, [event_id])
        fields = (*EXPORT_FIELDS, "is_rehearsal") if with_rehearsals else EXPORT_FIELDS
        yield _line(fields)
        async for page in self._checkout.store.pages(event_id):
            listed = (order for order in page if with_rehearsals or not order.is_rehearsal)
            yield "".join(_line(_cells(order, fields)) for order in listed)
        async for page in self._free_bookings.pages(event_id):
            yield "".join(_line(_cells(booking, fields)) for booking in page)


def _cells(order: Order, fields: tuple[str, ...]) -> tuple[Any, ...]:
    values = {name: getattr(order, name) for name in fields}
    values["seats"] = " ".join(map(str, order.seats))
    values["steps"] = order.steps.strip()
    return tuple(_safe(value) for value in values.values())


def _safe(value: Any) -> Any:
    """Escape a cell so that spreadsheets do not read it as a formula. Names are buyer input."""
    return f"'{value}" if isinstance(value, str) and value[:1] in ("=", "+", "-", "@", "\t", "\r") else value


def _line(cells: tuple[Any, ...]) -> str:
    text = io.StringIO()
    csv.writer(text).writerow(cells)
    return text.getvalue()
