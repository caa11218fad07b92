"""Refunds or exchanges some of the places of a confirmed order or a reservation.

A change is one transaction, with rows locked in the order of a claim: orders, seats, areas, buyers. The same
transaction records the refund and issues its credit note. `repricing` says what the order costs afterwards.
"""

from collections.abc import Callable, Collection, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from typing import Any, Final

import structlog

from host.api import HostError, Postgres
from plugins.frontrow import order_state
from plugins.frontrow.core.desk import BY_OFFICE
from plugins.frontrow.core.items import Item
from plugins.frontrow.core.pricing import Discount
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.office.desk_claims import holding
from plugins.frontrow.office.repricing import Repriced, reprice
from plugins.frontrow.office.reservations import announce
from plugins.frontrow.orders.invoices import issue_credit_note, prepare_change
from plugins.frontrow.orders.payments import PaymentProvider
from plugins.frontrow.orders.refunds import Refunds
from plugins.frontrow.orders.store import OrderStore, lock_order
from plugins.frontrow.orders.vouchers import redeemed_by
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection
from plugins.frontrow.sale.order_lines import Line, grouped, places_in
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.tickets.used_places import carry_admissions, used_places
from plugins.frontrow.trail import log_action, write_event

_LOCK: Final = """
SELECT event_id, buyer, coalesce(area_id, 0), state = 'unpaid' FROM frontrow.orders
 WHERE id = %s AND (state = 'confirmed' OR state = 'unpaid' AND method = 'reserved') FOR NO KEY UPDATE
"""
_SEATS: Final = "SELECT event_id, seats FROM frontrow.orders WHERE id = %s"
_LOCK_SEATS: Final = """
SELECT id FROM frontrow.seats WHERE id = ANY(%s) AND event_id = %s AND (booking_id = %s OR booking_id IS NULL)
 ORDER BY id FOR UPDATE
"""
_FREE_SEATS: Final = (
    """UPDATE frontrow.booking_seats SET released_at = clock_timestamp()
        WHERE booking_id = %(order)s AND seat_id = ANY(%(old)s) AND released_at IS NULL""",
    "UPDATE frontrow.seats SET booking_id = NULL WHERE id = ANY(%(old)s) AND booking_id = %(order)s",
)
# With a voucher, places cost less than their categories say. The lines keep what was really paid.
_KEEP_PAID: Final = """
INSERT INTO frontrow.order_lines (order_id, seat_id, nth, tier_name, reduction, price, tax_rate, full_price)
SELECT %s, *
  FROM unnest(%s::bigint[], %s::int[], %s::text[], %s::text[], %s::bigint[], %s::numeric[], %s::bigint[])
ON CONFLICT (order_id, seat_id, nth) DO UPDATE
   SET tier_name = excluded.tier_name, reduction = excluded.reduction, price = excluded.price,
       tax_rate = excluded.tax_rate, full_price = excluded.full_price
"""
# The category whose rate a seat's line has, by the rule of `orders.invoices`.
_TAXED_AS: Final = """
SELECT tier.code FROM frontrow.tiers AS tier JOIN frontrow.places AS place ON place.seat_id = %(seat)s
  LEFT JOIN frontrow.order_lines AS line ON (line.order_id, line.seat_id) = (%(order)s, place.seat_id)
 WHERE tier.event_id = %(event)s
 ORDER BY tier.code IS DISTINCT FROM line.taxed_as, tier.name IS DISTINCT FROM line.tier_name, tier.code <> place.tier
 LIMIT 1
"""
_KEEP_TAXED_AS: Final = "UPDATE frontrow.order_lines SET taxed_as = %s WHERE order_id = %s AND seat_id = %s"
_PRICE_TODAY: Final = """
SELECT tier.name, least(tier.price, reduced.price)
  FROM frontrow.places JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (%s, places.tier)
  LEFT JOIN frontrow.reductions AS reduced
         ON (reduced.event_id, reduced.tier, reduced.name) = (tier.event_id, tier.code, %s)
 WHERE seat_id = %s
"""
_TAKE_SEATS: Final = (
    "UPDATE frontrow.seats SET booking_id = %(order)s, is_blocked = false WHERE id = ANY(%(new)s)",
    """INSERT INTO frontrow.booking_seats (booking_id, seat_id) SELECT %(order)s, unnest(%(new)s::bigint[])
       ON CONFLICT (booking_id, seat_id) DO UPDATE SET released_at = NULL, sold_at = clock_timestamp()""",
)
_FREE_PLACES: Final = (
    """UPDATE frontrow.areas SET sold = sold - %(places)s WHERE id = %(area)s""",
    """UPDATE frontrow.booking_areas SET quantity = quantity - %(places)s
        WHERE booking_id = %(order)s AND area_id = %(area)s""",
)
_COUNT_BUYER: Final = """
UPDATE frontrow.buyer_counts SET places = places - %(places)s WHERE event_id = %(event)s AND buyer = %(buyer)s
"""


class InvalidChange(HostError):
    """The order cannot be changed like this."""


@dataclass(frozen=True, slots=True)
class LockedOrder:
    """An order with one line for each place. `area` is 0 if it has seats. `unit` is as in `order_price`."""

    id: str
    event_id: int
    buyer: str
    area: int
    places: list[Line]
    is_reserved: bool
    discount: Discount = field(default_factory=Discount)
    unit: int = 1

    def without(self, given: Sequence[Line]) -> Repriced:
        """The order as it would be without some of its places."""
        return reprice(self.places, dict.fromkeys(given), self.discount, self.unit)


class OrderChanges:
    """Any number of people may change orders at once."""

    def __init__(
        self,
        postgres: Postgres,
        provider: PaymentProvider,
        hold_service: HoldService,
        log: "structlog.stdlib.BoundLogger",
    ) -> None:
        self._postgres = postgres
        self._refunds = Refunds(postgres, OrderStore(postgres), provider, hold_service, log)
        self._hold_service = hold_service

    async def give_back(
        self,
        order_id: str,
        seats: Sequence[int],
        places: int,
        reason: str,
        actor: str,
        *,
        nths: Sequence[int] = (),
        approve: Callable[[int], None] | None = None,
    ) -> int:
        """Put some places back on sale and refund them; how much goes back.

        They are `seats`, or the places of an area with the numbers `nths`, or else any `places` of it, unused first.
        `approve` gets the refund before the commit. An error that it raises undoes the change.

        Raises:
            InvalidChange: they are not the order's, or all that it has: refund the order then.
        """
        async with self._postgres.transaction() as connection:
            order = await lock_with_unit(connection, order_id, self._refunds)
            used = await used_places(connection, order.event_id, order_id)
            given = _chosen(order, used, seats, places, nths)
            old = await remove_places(connection, order, given)
            back = await self._owe(connection, order, order.without(given).credit, BY_OFFICE)
            if approve:
                approve(back)
            told = {"given_back": len(given) if order.area else old, "refunded": back}
            await tell_change(connection, order, actor, "give back", told | names_of(grouped(given), []), reason=reason)
        await self._put_back(order.event_id, old, order.area, len(given) if order.area else 0)
        await self._refunds.settle(order_id)
        return back

    async def exchange(
        self,
        order_id: str,
        old: Sequence[int],
        new: Sequence[int],
        actor: str,
        *,
        approve: Callable[[int], None] | None = None,
        approve_waiver: Callable[[int], None] | None = None,
    ) -> int:
        """Give an order the nth `new` seat for its nth `old` one; how much goes back because they cost less.

        Each ticket keeps its name, reduction, tax rate and check-in. A new seat may be one that the order gives up,
        so a pair can shift by one seat. `approve` is as in `give_back`. If the order would become dearer, the
        difference is waived, and `approve_waiver` gets it in the same way.

        Raises:
            InvalidChange: the old ones are not the order's, or there are not as many new ones.
            HttpProblem: 409, somebody else holds or owns a new one, or the performance is cancelled.
        """
        event_id, owned = await self._postgres.fetch_one(_SEATS, [order_id]) or (0, [])
        is_paired = 0 < len(old) == len(new) == len(set(old)) == len(set(new))
        if not is_paired or not set(owned) >= set(old) or list(old) == list(new):
            raise InvalidChange("choose as many free seats as the order gives back")
        pairs = {before: after for before, after in zip(old, new, strict=True) if before != after}
        wanted = SeatSelection(event_id, "", tuple(sorted(set(new) - set(old))))
        if set(owned) & set(wanted.seats):
            raise InvalidChange("the order already has one of these seats; name a new seat for that one, too")
        async with holding(self._hold_service, wanted) if wanted.seats else nullcontext():
            back = await self._exchange(order_id, pairs, actor, approve, approve_waiver)
        if wanted.seats:
            await self._put_back(event_id, sorted(set(old) - set(new)), 0, 0)
        await self._refunds.settle(order_id)
        return back

    async def _exchange(
        self,
        order_id: str,
        pairs: dict[int, int],
        actor: str,
        approve: Callable[[int], None] | None,
        approve_waiver: Callable[[int], None] | None,
    ) -> int:
        async with self._postgres.transaction() as connection:
            order = await lock_with_unit(connection, order_id, self._refunds)
            before = {line.seat_id: line for line in order.places}
            freed, taken = pairs.keys() - pairs.values(), pairs.values() - pairs.keys()
            both = sorted([*pairs, *taken])
            rows = await (await connection.execute(_LOCK_SEATS, [both, order.event_id, order_id])).fetchall()
            if len(rows) != len(both) or not before.keys() >= pairs.keys() or before.keys() & taken:
                raise InvalidChange("one of these seats was sold, or given back, meanwhile")
            await carry_admissions(connection, order.event_id, order_id, pairs)
            changes: dict[Line, Line | None] = {}
            for old, new in pairs.items():
                changes[before[old]] = await _moved(connection, order.event_id, before[old], new)
            repriced = reprice(order.places, changes, order.discount, order.unit)
            if repriced.waived and approve_waiver:
                approve_waiver(repriced.waived)
            taxed_as = {new: await _taxed_as(connection, order, old) for old, new in pairs.items()}
            await _keep_paid(connection, order_id, repriced.places)
            for new, code in taxed_as.items():
                await connection.execute(_KEEP_TAXED_AS, [code, order_id, new])
            values = {"order": order_id, "old": sorted(freed), "new": sorted(taken)}
            for sql in (*_FREE_SEATS, *_TAKE_SEATS):
                await connection.execute(sql, values)
            came_from = {pairs.get(seat, seat): seat for seat in before}
            await order_state.change_places(connection, order_id, repriced.price, came_from)
            back = await self._owe(connection, order, repriced.credit, "exchanged for cheaper seats")
            if approve:
                approve(back)
            after = {line.seat_id: line for line in await places_in(connection, order_id)}
            # Each name stands at the position of its id. Seats that only changed their guest come last.
            new_seats = [*sorted(taken), *sorted(pairs.keys() - freed)]
            names = names_of([before[old] for old in sorted(freed)], [after[new] for new in new_seats])
            told = {"given_back": values["old"], "taken": values["new"], "refunded": back}
            if repriced.waived:
                told["waived"] = repriced.waived
            await tell_change(connection, order, actor, "exchange", told | names)
        return back

    async def _owe(self, connection: Any, order: LockedOrder, items: Sequence[Item], reason: str) -> int:
        if not order.is_reserved:
            return await self._refunds.owe_part(connection, order.id, items, reason)
        await issue_credit_note(connection, order.id, items)
        return 0

    async def _put_back(self, event_id: int, seats: Sequence[int], area: int, places: int) -> None:
        await self._hold_service.put_back_on_sale(Hold(event_id, tuple(seats), new_nonce(), area, places))


async def lock_for_change(connection: Any, order_id: str) -> LockedOrder:
    """Lock the order until the transaction ends and return it."""
    row = await (await connection.execute(_LOCK, [order_id])).fetchone()
    if row is None:
        raise InvalidChange("only a confirmed order can be changed")
    await prepare_change(connection, order_id)
    event_id, buyer, area, is_reserved = row
    places = await places_in(connection, order_id)
    voucher = await redeemed_by(connection, order_id, event_id)
    return LockedOrder(order_id, event_id, buyer, area, places, is_reserved, voucher.discount)


async def lock_with_unit(connection: Any, order_id: str, refunds: Refunds) -> LockedOrder:
    """Like `lock_for_change`. The order's prices are then rounded to amounts that its payment provider can count."""
    order = await lock_for_change(connection, order_id)
    unit = await refunds.unit_of(connection, await lock_order(connection, order_id))
    return replace(order, unit=unit)


async def remove_places(connection: Any, order: LockedOrder, given: Sequence[Line]) -> list[int]:
    """Free some of an order's places, and price the others again. Returns the seats among them."""
    old = [line.seat_id for line in given if line.seat_id]
    kept = order.without(given)
    await _keep_paid(connection, order.id, kept.places)
    await connection.execute(_LOCK_SEATS, [old, order.event_id, order.id])
    values = {
        "order": order.id,
        "event": order.event_id,
        "buyer": order.buyer,
        "area": order.area,
        "old": old,
        "places": len(given),
    }
    for sql in (*(_FREE_PLACES if order.area else _FREE_SEATS), _COUNT_BUYER):
        await connection.execute(sql, values)
    came_from = {line.seat_id: line.seat_id for line in kept.places if line.seat_id}
    nths_given_back = [line.nth for line in given if line.nth]
    await order_state.change_places(connection, order.id, kept.price, came_from, nths_given_back)
    return old


def _chosen(
    order: LockedOrder, used: Collection[tuple[int, int]], seats: Sequence[int], places: int, nths: Sequence[int]
) -> list[Line]:
    """The places to give back, in the order's own order. Raises `InvalidChange`."""
    if order.area and not nths and not seats:
        ranked = sorted(order.places, key=lambda line: ((order.area, line.nth) in used, -line.nth))
        nths = [line.nth for line in ranked[: max(places, 0)]]
    wanted = [*((seat, 0) for seat in seats), *((0, nth) for nth in nths)]
    chosen = [line for line in order.places if (line.seat_id, line.nth) in wanted]
    if not 0 < len(wanted) == len(chosen) < len(order.places):
        raise InvalidChange("choose some of the order's places, and not all of them")
    return chosen


async def _moved(connection: Any, event_id: int, line: Line, seat_id: int) -> Line:
    """A line for another seat, at today's full price with its reduction."""
    row = await (await connection.execute(_PRICE_TODAY, [event_id, line.reduction, seat_id])).fetchone()
    tier, price = row or (line.tier, line.full_price)
    return replace(line, seat_id=seat_id, tier=tier, full_price=price)


async def _taxed_as(connection: Any, order: LockedOrder, seat_id: int) -> str | None:
    values = {"seat": seat_id, "order": order.id, "event": order.event_id}
    row = await (await connection.execute(_TAXED_AS, values)).fetchone()
    return None if row is None else str(row[0])


async def _keep_paid(connection: Any, order_id: str, places: Sequence[Line]) -> None:
    names = ("seat_id", "nth", "tier", "reduction", "price", "tax_rate", "full_price")
    columns = [[getattr(line, name) for line in places] for name in names]
    await connection.execute(_KEEP_PAID, [order_id, *columns])


def names_of(given_back: Sequence[Line], taken: Sequence[Line]) -> dict[str, Any]:
    """The places of a change in words, for its event."""
    return {
        "given_back_names": [line.description for line in given_back],
        "taken_names": [line.description for line in taken],
    }


async def tell_change(
    connection: Any, order: LockedOrder, actor: str, action: str, change: dict[str, Any], **private: str
) -> None:
    """Write a change to the outbox and the audit trail. Only the trail gets `private`."""
    if order.is_reserved:
        await announce(connection, order.id)
    else:
        await write_event(connection, order.id, order.event_id, "booking.changed", {"buyer": order.buyer} | change)
    # An erasure removes only reasons from the audit trail, so it must not name the buyer.
    await log_action(connection, actor, action, order.event_id, change | private | {"order": order.id})
