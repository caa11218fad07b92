"""Refunds or exchanges some of the places of a confirmed order or a reservation.

A change is one transaction, with rows locked in the order of a claim: orders, seats, areas, buyers. The same
transaction records the refund and issues its credit note. `repricing` says what the order costs afterwards.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from typing import Any, Final

from host.api import HostError, Postgres
from plugins.frontrow import order_state
from plugins.frontrow.core.desk import BY_OFFICE, IMPORTED
from plugins.frontrow.core.items import Item, netted, scaled, total_of
from plugins.frontrow.core.pricing import SoldPlace, price_of_all
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.office.desk_claims import holding
from plugins.frontrow.office.repricing import LockedOrder, offers_for
from plugins.frontrow.office.reservations import announce
from plugins.frontrow.orders.invoices import issue_credit_note, items_of, prepare_change, replace_invoice
from plugins.frontrow.orders.purchase_voucher import lock_purchase, voucher_of
from plugins.frontrow.orders.refunds import Refunds
from plugins.frontrow.orders.store import Order, lock_order
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection
from plugins.frontrow.sale.order_lines import Line, grouped, places_in
from plugins.frontrow.sale.sold_places import read_places, save_places
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.tickets.used_places import carry_admissions, used_places
from plugins.frontrow.trail import log_action, write_event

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


class OrderChanges:
    """Any number of people may change orders at once."""

    def __init__(self, postgres: Postgres, venues: Venues, hold_service: HoldService, refunds: Refunds) -> None:
        self._postgres = postgres
        self._venues = venues
        self._hold_service = hold_service
        self._refunds = refunds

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
            order = await lock_for_change(connection, order_id, self._refunds)
            used = await used_places(connection, order.event_id, order_id)
            given = _chosen(order, used, seats, places, nths)
            staying = order.without(given).staying
            old = await remove_places(connection, order, staying)
            back = await self._owe(connection, order, order.credit_for(staying), BY_OFFICE)
            others = await self._refunds.pass_voucher_on(connection, order_id)
            back += sum(others.values())
            if approve:
                approve(back)
            told = {"given_back": len(given) if order.area else old, "refunded": back}
            names = names_of(grouped(order.lines_for(given)), [])
            await tell_change(connection, order, actor, "give back", told | names, reason=reason)
        await self._put_back(order.event_id, old, order.area, len(given) if order.area else 0)
        for each in (order_id, *others):
            await self._refunds.settle(each)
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

        Each ticket keeps its name and its check-in. A new seat may be one that the order gives up, so a pair can
        shift by one seat. `approve` is as in `give_back`. If the order would become dearer, the difference is waived,
        and `approve_waiver` gets it in the same way.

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
            event = await self._venues.newest(event_id)
            async with self._postgres.transaction() as connection:
                order = await lock_for_change(connection, order_id, self._refunds)
                await _lock_seats(connection, order, pairs)
                kept, waived = _exchanged(order, event, pairs)
                if waived and approve_waiver:
                    approve_waiver(waived)
                await _move(connection, order, pairs, kept)
                back = await self._credit_exchange(connection, order, kept)
                others = await self._refunds.pass_voucher_on(connection, order_id)
                back += sum(others.values())
                if approve:
                    approve(back)
                told = await _told_of_exchange(connection, order, pairs)
                told["refunded"] = back
                if waived:
                    told["waived"] = waived
                await tell_change(connection, order, actor, "exchange", told)
        if wanted.seats:
            await self._put_back(event_id, sorted(set(old) - set(new)), 0, 0)
        for each in (order_id, *others):
            await self._refunds.settle(each)
        return back

    async def _credit_exchange(self, connection: Any, order: LockedOrder, kept: Mapping[SoldPlace, SoldPlace]) -> int:
        """Owe what the order now costs less. If the sum of a tax rate has risen, the order also gets a new invoice."""
        drops = order.credit_for(kept)
        falling = [item for item in drops if item.amount > 0]
        credit = scaled(falling, total_of(drops))
        back = await self._owe(connection, order, credit, "exchanged for cheaper seats")
        if len(falling) < len(drops):
            invoiced = items_of(grouped(order.lines.values()))
            credited = [replace(item, amount=-item.amount) for item in credit]
            await replace_invoice(connection, order.id, netted([*invoiced, *credited]), has_new_rates=True)
        return back

    async def _owe(self, connection: Any, order: LockedOrder, items: Sequence[Item], reason: str) -> int:
        if not order.is_reserved:
            return await self._refunds.owe_part(connection, order.id, items, reason)
        await issue_credit_note(connection, order.id, items)
        return 0

    async def _put_back(self, event_id: int, seats: Sequence[int], area: int, places: int) -> None:
        await self._hold_service.put_back_on_sale(Hold(event_id, tuple(seats), new_nonce(), area, places))


async def lock_for_change(connection: Any, order_id: str, refunds: Refunds) -> LockedOrder:
    """Lock a confirmed order or a reservation until the transaction ends, and return it. Raises `InvalidChange`."""
    await lock_purchase(connection, order_id)
    order = await lock_order(connection, order_id)
    if order.state != "confirmed" and not order.is_reserved:
        raise InvalidChange("only a confirmed order can be changed")
    await prepare_change(connection, order_id)
    return await read_for_change(connection, order, refunds)


async def read_for_change(connection: Any, order: Order, refunds: Refunds) -> LockedOrder:
    """All that decides the money of a locked order."""
    places = await read_places(connection, order.id)
    lines = dict(zip(places, await places_in(connection, order.id), strict=True))
    voucher = await voucher_of(connection, order.id)
    unit = await refunds.unit_of(connection, order)
    is_imported = order.method == IMPORTED
    return LockedOrder(
        order.id, order.event_id, order.buyer, order.area, order.is_reserved, is_imported, lines, voucher, unit
    )


async def remove_places(connection: Any, order: LockedOrder, staying: Mapping[SoldPlace, SoldPlace]) -> list[int]:
    """Free the places of an order that are not `staying`, and save the others. Returns the freed seats."""
    given = [place for place in order.places if place not in staying]
    old = [place.seat_id for place in given if place.seat_id]
    await save_places(connection, order.id, list(staying.values()))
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
    came_from = {place.seat_id: place.seat_id for place in staying if place.seat_id}
    nths_given_back = [place.nth for place in given if place.nth]
    await order_state.change_places(connection, order.id, price_of_all(staying.values()), came_from, nths_given_back)
    return old


def _chosen(
    order: LockedOrder, used: Collection[tuple[int, int]], seats: Sequence[int], places: int, nths: Sequence[int]
) -> list[SoldPlace]:
    """The places to give back, in the order's own order. Raises `InvalidChange`."""
    if order.area and not nths and not seats:
        ranked = sorted(order.places, key=lambda place: ((order.area, place.nth) in used, -place.nth))
        nths = [place.nth for place in ranked[: max(places, 0)]]
    wanted = [*((seat, 0) for seat in seats), *((0, nth) for nth in nths)]
    chosen = [place for place in order.places if (place.seat_id, place.nth) in wanted]
    if not 0 < len(wanted) == len(chosen) < len(order.places):
        raise InvalidChange("choose some of the order's places, and not all of them")
    return chosen


async def _lock_seats(connection: Any, order: LockedOrder, pairs: Mapping[int, int]) -> None:
    own = {place.seat_id for place in order.places}
    taken = set(pairs.values()) - pairs.keys()
    both = sorted([*pairs, *taken])
    rows = await (await connection.execute(_LOCK_SEATS, [both, order.event_id, order.id])).fetchall()
    if len(rows) != len(both) or not own >= pairs.keys() or own & taken:
        raise InvalidChange("one of these seats was sold, or given back, meanwhile")


def _exchanged(order: LockedOrder, event: SeatMap, pairs: Mapping[int, int]) -> tuple[dict[SoldPlace, SoldPlace], int]:
    """What each of the order's places becomes, and how much is waived because the new seats cost more."""
    old = [place for place in order.places if place.seat_id in pairs]
    old.sort(key=lambda place: pairs[place.seat_id])
    wanted = Hold(order.event_id, tuple(sorted(pairs.values())), "")
    offers = offers_for(order, old, event, event, wanted)
    change = order.exchanging(offers)
    dearer = price_of_all([*change.staying.values(), *change.new.values()]) - price_of_all(order.places)
    if dearer > 0:
        change = order.exchanging(offers, is_waived=True)
    return {**change.staying, **change.new}, max(dearer, 0)


async def _move(
    connection: Any, order: LockedOrder, pairs: dict[int, int], kept: Mapping[SoldPlace, SoldPlace]
) -> None:
    await carry_admissions(connection, order.event_id, order.id, pairs)
    await save_places(connection, order.id, list(kept.values()))
    freed = pairs.keys() - pairs.values()
    taken = pairs.values() - pairs.keys()
    for sql in (*_FREE_SEATS, *_TAKE_SEATS):
        await connection.execute(sql, {"order": order.id, "old": sorted(freed), "new": sorted(taken)})
    came_from = {new.seat_id: old.seat_id for old, new in kept.items()}
    await order_state.change_places(connection, order.id, price_of_all(kept.values()), came_from)


async def _told_of_exchange(connection: Any, order: LockedOrder, pairs: dict[int, int]) -> dict[str, Any]:
    """Each name stands at the position of its id. Seats that only changed their guest come last."""
    freed = sorted(pairs.keys() - pairs.values())
    taken = sorted(pairs.values() - pairs.keys())
    passed_on = sorted(pairs.keys() & pairs.values())
    before = {line.seat_id: line for line in order.lines.values()}
    after = {line.seat_id: line for line in await places_in(connection, order.id)}
    names = names_of([before[seat] for seat in freed], [after[seat] for seat in (*taken, *passed_on)])
    return {"given_back": freed, "taken": taken} | names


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
