"""Exchanges tickets for places of another performance.

The new tickets are a new order. One transaction claims its places, ends the old tickets, moves their money and issues
the credit note. So the buyer has either the old tickets or the new ones.

The new order keeps the voucher, if that is for its performance too. Of a fixed amount, it gets what the tickets that
stay in the old order do not use.
"""

import uuid
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from host.api import HttpProblem, Postgres
from plugins.frontrow.core.checkout import RETRY_S
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.core.desk import BUYER, EXCHANGE, EXCHANGED, IMPORTED, WITHOUT_PROVIDER
from plugins.frontrow.core.items import scaled, total_of
from plugins.frontrow.core.pricing import Discount, order_price
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.office.desk import CLAIM_S
from plugins.frontrow.office.desk_claims import claim_in, holding, lock_places, refuse_cancelled
from plugins.frontrow.office.order_changes import LockedOrder, lock_with_unit, names_of, remove_places, tell_change
from plugins.frontrow.office.repricing import reprice
from plugins.frontrow.orders import details
from plugins.frontrow.orders.checks import check_order
from plugins.frontrow.orders.exchange_links import take_share
from plugins.frontrow.orders.refund_ledger import open_books
from plugins.frontrow.orders.refunds import Refunds
from plugins.frontrow.orders.store import NewOrder, Order, Transition, insert_order, lock_order, made_or_found, step_in
from plugins.frontrow.orders.vouchers import redeemed_by
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection
from plugins.frontrow.sale.order_lines import Line, grouped, places_in
from plugins.frontrow.sale.performances import zone_of
from plugins.frontrow.sale.reductions import PricedPlace, keep_places, priced_places
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.tickets.used_places import used_places

_DATES: Final = """
SELECT event.id, event.name, starts_at, coalesce(time_zone, 'UTC')
  FROM frontrow.events AS own, frontrow.events AS event LEFT JOIN frontrow.performances ON event_id = event.id
 WHERE own.id = %s AND event.is_public AND (own.is_sample AND %s OR NOT event.is_sample) AND cancelled_at IS NULL
   AND archived_at IS NULL AND coalesce(ends_at, starts_at + interval '3 hours', 'infinity') > now()
 ORDER BY event.id = own.id, event.name <> own.name, starts_at, event.id
"""
_HOLDERS: Final = "SELECT coalesce(nullif(nth, 0), place_id), holder FROM frontrow.valid_tickets WHERE booking_id = %s"
_LINK: Final = """
INSERT INTO frontrow.exchanges
       (order_id, source_id, first_id, tickets, carried, at_provider, has_voucher, voucher_amount)
VALUES (%s, %s, %s, %s, %s, %s, %s, %s)
"""
# A search for the voucher's code then finds the order that has the tickets.
_KEEP_VOUCHER: Final = "UPDATE frontrow.voucher_uses SET order_id = %s WHERE order_id = %s"


@dataclass(frozen=True, slots=True)
class Quote:
    """The nth `old` place becomes the nth `new` one. `price` is what the new ones cost.

    `paid` is by how much the old order's price drops without the old ones.
    """

    order: Order
    old: list[Line]
    new: list[PricedPlace]
    paid: int
    price: int
    holders: Sequence[str] = ()
    """The name on each old ticket, which the new one gets."""
    discount: int = 0
    """What the voucher takes off the new places."""
    voucher_amount: int = 0
    """How much of a voucher's fixed amount goes to the new order."""
    has_voucher: bool = False
    loses_voucher: bool = False
    """Whether the old order has a voucher that is not for the new performance."""

    @property
    def difference(self) -> int:
        return self.price - self.paid


class DateChanges:
    """`tickets` are an order's seats, or the numbers of its standing places. A refusal is an `HttpProblem` 409.

    The nth ticket gets the nth wanted place, with its name and reduction. See `in_order_of_seats`.
    """

    def __init__(self, postgres: Postgres, venues: Venues, hold_service: HoldService, refunds: Refunds) -> None:
        self._postgres = postgres
        self._venues = venues
        self._hold_service = hold_service
        self._refunds = refunds

    async def quote(self, order_id: str, tickets: Sequence[int], wanted: SeatSelection) -> Quote:
        """What an exchange would cost now. Holds nothing."""
        event = await self._venues.require(wanted.event_id)
        async with self._postgres.transaction() as connection:
            return await self._quote(connection, await _lock_paid(connection, order_id), tickets, wanted, event)

    async def exchange(
        self, order_id: str, tickets: Sequence[int], wanted: SeatSelection, *, difference: int, method: str, actor: str
    ) -> str:
        """Exchange at the `difference` of a quote, and return the new order's id.

        `method` says how the buyer pays the difference. With "waived", nobody pays it or gets it back.
        """
        event = await self._venues.require(wanted.event_id)
        async with holding(self._hold_service, wanted) as hold, self._postgres.transaction() as connection:
            old = await _lock_paid(connection, order_id)
            locked = await lock_with_unit(connection, order_id, self._refunds)
            quote = await self._quote(connection, old, tickets, wanted, event)
            if quote.difference != difference:
                raise _refusal("price-changed")
            await lock_places(connection, old.hold, hold)
            new = await _sell(connection, quote, hold, method)
            back = await _take_back(connection, quote, locked, new)
            seats = tuple(sorted(line.seat_id for line in quote.old if line.seat_id))
            told = {"given_back": seats or len(quote.old), "refunded": back, "new_order": new.id}
            waived = {"waived": quote.price - new.price}
            given = grouped(line for line in locked.places if line in quote.old)
            await tell_change(connection, locked, actor, "exchange", told | waived | names_of(given, []))
            if len(quote.old) == len(locked.places):
                await _end(connection, order_id, new.id)
        freed = Hold(old.event_id, seats, new_nonce(), old.area, len(quote.old) - len(seats))
        await self._hold_service.put_back_on_sale(freed)
        await self._refunds.settle(order_id)
        return new.id

    async def _quote(
        self, connection: Any, order: Order, tickets: Sequence[int], wanted: SeatSelection, event: SeatMap
    ) -> Quote:
        places = await places_in(connection, order.id)
        lines = {line.nth or line.seat_id: line for line in places}
        old = [lines[ticket] for ticket in dict.fromkeys(tickets) if ticket in lines]
        if not 0 < len(old) == len(tickets) == wanted.places:
            raise _refusal("tickets-changed")
        used = await used_places(connection, order.event_id, order.id)
        if any((line.seat_id or order.area, line.nth) in used for line in old):
            raise _refusal("ticket-used")
        hold = Hold(wanted.event_id, wanted.seats, "", wanted.area, wanted.quantity)
        reductions = [
            line.reduction if line.reduction in event.reductions.get(place.tier, ()) else ""
            for line, place in zip(old, priced_places(event, hold, ()), strict=True)
        ]
        new = priced_places(event, hold, reductions)
        voucher = await redeemed_by(connection, order.id, event.event_id)
        # The provider must be able to refund each part of the payment. The buyer gains by the rounding.
        unit = await self._refunds.unit_of(connection, order)
        kept = reprice(places, dict.fromkeys(old), voucher.discount, unit)
        dropped = order.price - kept.price
        paid = min(dropped + -dropped % unit, order.price)
        rest = voucher.part
        if voucher.applies:
            amount_used = sum(line.full_price for line in kept.places)
            rest = replace(rest, amount=max(rest.amount - amount_used, 0))
        discount = rest if voucher.is_for_event else Discount()
        full_prices = [place.price for place in new]
        # FrontRow does not know what was paid for imported tickets, and the guest must not pay twice.
        price = 0 if order.method == IMPORTED else order_price(full_prices, discount, unit)
        await check_order(connection, order, event.event_id, max(paid, price))
        names = dict(await (await connection.execute(_HOLDERS, [order.id])).fetchall())
        return Quote(
            order,
            old,
            new,
            paid,
            price,
            holders=[names[ticket] for ticket in tickets],
            discount=sum(full_prices) - order_price(full_prices, discount),
            voucher_amount=rest.amount,
            has_voucher=discount != Discount(),
            loses_voucher=voucher.applies and not voucher.is_for_event,
        )


def in_order_of_seats(tickets: Sequence[int], seats: Sequence[int]) -> tuple[int, ...]:
    """Reorder tickets so that the nth one still gets the nth of `seats` after a selection has sorted the seats."""
    if len(tickets) != len(seats):
        return tuple(tickets)
    ticket_of = dict(zip(seats, tickets, strict=True))
    return tuple(ticket_of[seat] for seat in sorted(ticket_of))


async def other_dates(
    postgres: Postgres, event_id: int, *, with_samples: bool
) -> list[tuple[int, str, datetime | None]]:
    """The id, name and start of each coming performance. Those with the same name come first, and its own last."""
    rows = await postgres.fetch_all(_DATES, [event_id, with_samples])
    return [(each, name, start and start.astimezone(zone_of(zone))) for each, name, start, zone in rows]


async def _lock_paid(connection: Any, order_id: str) -> Order:
    order = await lock_order(connection, order_id)
    await refuse_cancelled(connection, order.event_id)
    if order.state != "confirmed" or is_demo(order_id):
        raise _refusal("demo-sale" if is_demo(order_id) else "tickets-changed")
    return order


async def _sell(connection: Any, quote: Quote, hold: Hold, method: str) -> Order:
    """Write, claim and confirm the new order. Without a payment of its own, it keeps a method of the desk."""
    old, new_id = quote.order, str(uuid.uuid4())
    price = quote.paid if method == "waived" else quote.price
    if price <= quote.paid:
        method = old.method if old.method in WITHOUT_PROVIDER else EXCHANGE
    wanted = NewOrder(
        new_id, hold, f"{BUYER} {new_id}", old.currency, price, method, CLAIM_S, is_rehearsal=old.is_rehearsal
    )
    new = made_or_found(await insert_order(connection, wanted))
    await keep_places(connection, new_id, hold.event_id, quote.new)
    await connection.execute(details.COPY_BUYER, [old.id, new_id])
    holders = [line.nth or old.seats.index(line.seat_id) + 1 for line in quote.old]
    await connection.execute(details.PICK_HOLDERS, [holders, new_id])
    await claim_in(connection, new)
    await step_in(connection, Transition(new_id, "capture", price, price))
    return new


async def _take_back(connection: Any, quote: Quote, locked: LockedOrder, new: Order) -> int:
    """Credit the old tickets, and move their money to the new order. Returns what is left for the buyer."""
    is_whole, carried = len(quote.old) == len(locked.places), min(quote.paid, new.price)
    if not is_whole:
        await remove_places(connection, locked, quote.old)
    async with open_books(connection, locked.id) as books:
        first_id, share = await take_share(connection, locked.id, carried)
        tickets = [line.nth or line.seat_id for line in quote.old]
        at_provider = share if books.is_paid_at_desk else carried
        voucher = [quote.has_voucher, quote.voucher_amount]
        await connection.execute(_LINK, [new.id, locked.id, first_id, tickets, carried, at_provider, *voucher])
        credit = locked.without(quote.old).credit
        if rounded := quote.paid - total_of(credit):
            await books.lower_price(rounded)
        await books.owe(scaled(credit, quote.paid), EXCHANGED, is_whole=is_whole, carried=carried)
    return quote.paid - carried


async def _end(connection: Any, order_id: str, new_id: str) -> None:
    """End an order that has exchanged all its tickets. The checkout finishes the step, as for any refund."""
    await step_in(connection, Transition(order_id, "refund", reason=EXCHANGED, try_s=RETRY_S))
    await connection.execute(_KEEP_VOUCHER, [new_id, order_id])


def _refusal(kind: str) -> HttpProblem:
    return HttpProblem(409, "these tickets cannot be exchanged like this", type=kind)
