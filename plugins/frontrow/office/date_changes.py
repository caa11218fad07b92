"""Exchanges tickets for places of another performance.

The new tickets are a new order. One transaction claims its places, ends the old tickets, moves their money and issues
the credit note. So the buyer has either the old tickets or the new ones.

`repricing` says what the new tickets cost. They keep the voucher, if that is for their performance too.
"""

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from host.api import HttpProblem, Postgres
from plugins.frontrow.core.checkout import RETRY_S
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.core.desk import BUYER, EXCHANGE, EXCHANGED, WITHOUT_PROVIDER
from plugins.frontrow.core.items import total_of
from plugins.frontrow.core.pricing import Change, SoldPlace, lowered, price_of_all, round_up, voucher_of_all
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.office.desk import CLAIM_S
from plugins.frontrow.office.desk_claims import claim_in, holding, lock_places, refuse_cancelled
from plugins.frontrow.office.order_changes import names_of, read_for_change, remove_places, tell_change
from plugins.frontrow.office.repricing import LockedOrder, offers_for
from plugins.frontrow.orders import details
from plugins.frontrow.orders.checks import check_order
from plugins.frontrow.orders.exchange_links import take_share
from plugins.frontrow.orders.invoices import prepare_change
from plugins.frontrow.orders.purchase_voucher import is_voucher_for, lock_purchase
from plugins.frontrow.orders.refund_ledger import open_books
from plugins.frontrow.orders.refunds import Refunds
from plugins.frontrow.orders.store import NewOrder, Order, Transition, insert_order, lock_order, made_or_found, step_in
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection
from plugins.frontrow.sale.order_lines import Line, grouped
from plugins.frontrow.sale.performances import zone_of
from plugins.frontrow.sale.sold_places import save_places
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
_EVENT: Final = "SELECT event_id FROM frontrow.orders WHERE id = %s"
_HOLDERS: Final = "SELECT coalesce(nullif(nth, 0), place_id), holder FROM frontrow.valid_tickets WHERE booking_id = %s"
_LINK: Final = """
INSERT INTO frontrow.exchanges (order_id, source_id, first_id, tickets, carried, at_provider)
VALUES (%s, %s, %s, %s, %s, %s)
"""
# A search for the voucher's code then finds the order that has the tickets.
_KEEP_VOUCHER: Final = "UPDATE frontrow.voucher_uses SET order_id = %s WHERE order_id = %s"


@dataclass(frozen=True, slots=True)
class Quote:
    """The nth `old` place becomes the nth `new` one."""

    order: Order
    locked: LockedOrder
    offers: Mapping[SoldPlace, SoldPlace]
    change: Change
    holders: Sequence[str]
    """The name on each old ticket, which the new one gets."""

    @property
    def old(self) -> list[Line]:
        return self.locked.lines_for(list(self.offers))

    @property
    def new(self) -> list[SoldPlace]:
        places = list(self.change.new.values())
        # An earlier release has rounded only the sum of an order to the provider's unit.
        return lowered(places, price_of_all(places) % self.locked.unit)

    @property
    def paid(self) -> int:
        """By how much the old order's price drops without the old places."""
        dropped = self.order.price - price_of_all(self.change.staying.values())
        return min(round_up(dropped, self.locked.unit), self.order.price)

    @property
    def price(self) -> int:
        return price_of_all(self.new)

    @property
    def difference(self) -> int:
        return self.price - self.paid

    @property
    def discount(self) -> int:
        """What the voucher takes off the new places."""
        return voucher_of_all(self.new)

    @property
    def passed_on(self) -> int:
        """What other orders of the purchase get back, because more of the voucher is left for them."""
        return self.locked.voucher.passed_on(self.order.id, self.change.unused)

    @property
    def loses_voucher(self) -> bool:
        return any(old.has_voucher and not new.has_voucher for old, new in self.change.new.items())

    def waived(self) -> Quote:
        """The same exchange without any money."""
        change = self.locked.exchanging(self.offers, is_waived=True)
        return Quote(self.order, self.locked, self.offers, change, self.holders)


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
        source, target = await self._seat_maps(order_id, wanted)
        async with self._postgres.transaction() as connection:
            order = await _lock_paid(connection, order_id)
            return await self._quote(connection, order, tickets, wanted, source, target)

    async def exchange(
        self, order_id: str, tickets: Sequence[int], wanted: SeatSelection, *, difference: int, method: str, actor: str
    ) -> str:
        """Exchange at the `difference` of a quote, and return the new order's id.

        `method` says how the buyer pays the difference. With "waived", nobody pays it or gets it back.
        """
        source, target = await self._seat_maps(order_id, wanted)
        async with holding(self._hold_service, wanted) as hold, self._postgres.transaction() as connection:
            old = await _lock_paid(connection, order_id)
            await prepare_change(connection, order_id)
            quote = await self._quote(connection, old, tickets, wanted, source, target)
            if quote.difference != difference:
                raise _refusal("price-changed")
            if is_waived := method == "waived" and difference:
                quote = quote.waived()
            await lock_places(connection, old.hold, hold)
            new = await _sell(connection, quote, hold, method)
            back = await _take_back(connection, quote, new)
            seats = tuple(sorted(line.seat_id for line in quote.old if line.seat_id))
            told = {"given_back": seats or len(quote.old), "refunded": back, "new_order": new.id}
            waived = {"waived": difference if is_waived else 0}
            given = grouped(line for line in quote.locked.lines.values() if line in quote.old)
            await tell_change(connection, quote.locked, actor, "exchange", told | waived | names_of(given, []))
            if not quote.change.staying:
                await _end(connection, order_id, new.id)
            others = await self._refunds.pass_voucher_on(connection, order_id)
        freed = Hold(old.event_id, seats, new_nonce(), old.area, len(quote.old) - len(seats))
        await self._hold_service.put_back_on_sale(freed)
        for each in (order_id, *others):
            await self._refunds.settle(each)
        return new.id

    async def _seat_maps(self, order_id: str, wanted: SeatSelection) -> tuple[SeatMap, SeatMap]:
        """Those of the order's performance and of the wanted one. They are read before any lock."""
        target = await self._venues.newest(wanted.event_id)
        event_id = await self._postgres.fetch_value(_EVENT, [order_id])
        if event_id is None:
            raise _refusal("tickets-changed")
        return await self._venues.newest(event_id), target

    async def _quote(
        self,
        connection: Any,
        order: Order,
        tickets: Sequence[int],
        wanted: SeatSelection,
        source: SeatMap,
        target: SeatMap,
    ) -> Quote:
        locked = await read_for_change(connection, order, self._refunds)
        places = {place.nth or place.seat_id: place for place in locked.places}
        old = [places[ticket] for ticket in dict.fromkeys(tickets) if ticket in places]
        if not 0 < len(old) == len(tickets) == wanted.places:
            raise _refusal("tickets-changed")
        used = await used_places(connection, order.event_id, order.id)
        if any((place.seat_id or order.area, place.nth) in used for place in old):
            raise _refusal("ticket-used")
        hold = Hold(wanted.event_id, wanted.seats, "", wanted.area, wanted.quantity)
        offers = offers_for(locked, old, source, target, hold)
        is_for_target = await is_voucher_for(connection, order.id, target.event_id)
        if is_for_target != await is_voucher_for(connection, order.id, source.event_id):
            offers = {place: offer._replace(has_voucher=is_for_target) for place, offer in offers.items()}
        names = dict(await (await connection.execute(_HOLDERS, [order.id])).fetchall())
        quote = Quote(order, locked, offers, locked.exchanging(offers), [names[ticket] for ticket in tickets])
        await check_order(connection, order, target.event_id, max(quote.paid, quote.price))
        return quote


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
    await lock_purchase(connection, order_id)
    order = await lock_order(connection, order_id)
    await refuse_cancelled(connection, order.event_id)
    if order.state != "confirmed" or is_demo(order_id):
        raise _refusal("demo-sale" if is_demo(order_id) else "tickets-changed")
    return order


async def _sell(connection: Any, quote: Quote, hold: Hold, method: str) -> Order:
    """Write, claim and confirm the new order. Without a payment of its own, it keeps a method of the desk."""
    old, new_id = quote.order, str(uuid.uuid4())
    price = quote.price
    if price <= quote.paid:
        method = old.method if old.method in WITHOUT_PROVIDER else EXCHANGE
    wanted = NewOrder(
        new_id, hold, f"{BUYER} {new_id}", old.currency, price, method, CLAIM_S, is_rehearsal=old.is_rehearsal
    )
    new = made_or_found(await insert_order(connection, wanted))
    await save_places(connection, new_id, quote.new)
    await connection.execute(details.COPY_BUYER, [old.id, new_id])
    holders = [line.nth or old.seats.index(line.seat_id) + 1 for line in quote.old]
    await connection.execute(details.PICK_HOLDERS, [holders, new_id])
    await claim_in(connection, new)
    await step_in(connection, Transition(new_id, "capture", price, price))
    return new


async def _take_back(connection: Any, quote: Quote, new: Order) -> int:
    """Credit the old tickets, and move their money to the new order. Returns what is left for the buyer."""
    locked = quote.locked
    staying = quote.change.staying
    carried = min(quote.paid, new.price)
    if staying:
        await remove_places(connection, locked, staying)
    async with open_books(connection, locked.id) as books:
        first_id, share = await take_share(connection, locked.id, carried)
        tickets = [line.nth or line.seat_id for line in quote.old]
        at_provider = share if books.is_paid_at_desk else carried
        await connection.execute(_LINK, [new.id, locked.id, first_id, tickets, carried, at_provider])
        credit = locked.credit_for(staying)
        if rounded := quote.paid - total_of(credit):
            credit += await books.lower_price(rounded)
        await books.owe(credit, EXCHANGED, is_whole=not staying, carried=carried)
    return quote.paid - carried


async def _end(connection: Any, order_id: str, new_id: str) -> None:
    """End an order that has exchanged all its tickets. The checkout finishes the step, as for any refund."""
    await step_in(connection, Transition(order_id, "refund", reason=EXCHANGED, try_s=RETRY_S))
    await connection.execute(_KEEP_VOUCHER, [new_id, order_id])


def _refusal(kind: str) -> HttpProblem:
    return HttpProblem(409, "these tickets cannot be exchanged like this", type=kind)
