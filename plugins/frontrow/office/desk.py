"""Sells at the desk for cash, by card or for free, and reserves. It takes blocked seats and ignores a closed sale."""

import uuid
from contextlib import nullcontext, suppress
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Final

import trio

from host.api import HostError, HttpProblem, Postgres, ServiceError
from plugins.frontrow import problems
from plugins.frontrow.core.checkout import PERFORMANCE_CANCELLED
from plugins.frontrow.core.desk import BUYER, DeskMethod, desk_payment
from plugins.frontrow.core.pricing import SoldPlace, for_free, price_of_all
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.office.desk_claims import holding
from plugins.frontrow.office.operators import Operators
from plugins.frontrow.office.reservations import Reservations
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.models import BuyerDetails
from plugins.frontrow.orders.pricing import Cost
from plugins.frontrow.orders.store import NewOrder, Order
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection
from plugins.frontrow.sale.reductions import offers_of
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.texts import Language
from plugins.frontrow.trail import log_action

CLAIM_S: Final = 30.0
"""How long an order of the desk may take; it is paid at once."""
TRIES_MAX: Final = 4
TRY_AGAIN_S: Final = 0.5
"""The pause before the desk tries to finish a sale again, while the clerk waits."""
UNDER_WAY: Final = frozenset({"held", "authorised", "claimed", "captured"})
"""The states of an order that may still be confirmed."""


class SaleUndecided(HostError):
    """A sale is neither confirmed nor failed yet."""

    def __init__(self, order_id: str) -> None:
        super().__init__(f"order {order_id} is not finished yet: look at it before you sell the places again")
        self.order_id = order_id


@dataclass(frozen=True, slots=True)
class DeskSale:
    """A desk sale: places, buyer and payment method. Has either `seats` (ascending ids) or an area.

    `reductions` has a name for each place, as in an online order. `seen_total` is the amount to take that the clerk
    saw.
    """

    event_id: int
    method: DeskMethod
    seats: tuple[int, ...] = ()
    area: int = 0
    quantity: int = 0
    name: str = ""
    email: str = ""
    language: Language = "en"
    voucher: str = ""
    reductions: tuple[str, ...] = ()
    is_rehearsal: bool = False
    seen_total: int | None = None

    @property
    def selection(self) -> SeatSelection:
        return SeatSelection(self.event_id, "", self.seats, self.area, self.quantity)


class Desk:
    """Any number of people may sell at once, beside the public sale."""

    def __init__(
        self, postgres: Postgres, venues: Venues, hold_service: HoldService, checkout: Checkout, operators: Operators
    ) -> None:
        self._postgres = postgres
        self._venues = venues
        self._hold_service = hold_service
        self._checkout = checkout
        self._operators = operators
        self.reservations = Reservations(postgres)

    async def quote(self, sale: DeskSale) -> Cost:
        """What `sell` would take now. Holds nothing. Raises `HttpProblem` 422 as `sell` does."""
        event = await self._venues.require(sale.event_id)
        places = Hold(sale.event_id, sale.seats, "", sale.area, sale.quantity)
        return await self._checkout.pricing.cost(event, _offers(event, places, sale), sale.voucher)

    async def sell(self, sale: DeskSale, actor: str) -> Order:
        """Sell all of it at once, or nothing; the confirmed order.

        Raises:
            HttpProblem: 409, somebody else holds or has one of the places, or the performance is cancelled; 422, the
                voucher or a reduction is refused.
            ServiceUnavailable, OutcomeUnknown: the database is away, and nothing is sold.
            SaleUndecided: the database went away in the middle, and the sale may still complete.
        """
        hold = (await self._hold_service.hold_at_desk(sale.selection)).hold
        try:
            order = await self._write(sale, hold)
            # Whatever may fail comes before the payment. After it, the sale completes by itself.
            detail = {"order": order.id, "price": order.price, "method": sale.method}
            await log_action(self._postgres, actor, "sell", sale.event_id, detail)
            kept_back = (await self._hold_service.status(sale.selection)).blocked
            if kept_back:
                await self._operators.lend(kept_back)
        except HttpProblem, ServiceError, ValueError:
            with suppress(ServiceError):
                await self._hold_service.release(hold)
            raise
        order = await self._pay(order)
        if order.state != "confirmed":
            if kept_back:
                await self._operators.set_blocked(sale.event_id, kept_back, is_blocked=True, actor=actor)
            if order.reason == PERFORMANCE_CANCELLED:
                raise problems.not_on_sale("cancelled")
            raise HttpProblem(409, "somebody else was faster", type="sold", title="Sold", order=order.id)
        return order

    async def reserve(self, sale: DeskSale, until: datetime, note: str, actor: str) -> str:
        """Reserve all of it, or nothing; the order's id. Raises `HttpProblem` as `sell` does."""
        async with holding(self._hold_service, sale.selection) as hold:
            order = await self._write(sale, hold)
            await self.reservations.start(order, until, note, actor)
        return order.id

    async def pay_reservation(self, order_id: str, method: str, amount: int, actor: str) -> None:
        """Take the money, also after the deadline if the places are still free. Raises `HttpProblem` 409."""
        order = await self._checkout.store.find(order_id)
        places = SeatSelection(order.event_id, "", order.seats, order.area, order.quantity)
        async with holding(self._hold_service, places) if order.state == "expired" else nullcontext():
            await self.reservations.pay(order_id, method, amount, actor)

    async def _write(self, sale: DeskSale, hold: Hold) -> Order:
        event = await self._venues.require(sale.event_id)
        offers = _offers(event, hold, sale)
        price = price_of_all(offers)
        order_id, currency = str(uuid.uuid4()), event.currency or "EUR"
        details = BuyerDetails(name=sale.name, email=sale.email, language=sale.language)
        new = NewOrder(order_id, hold, f"{BUYER} {order_id}", currency, price, sale.method, CLAIM_S, details)
        new = replace(new, is_rehearsal=sale.is_rehearsal, places=offers)
        approve = partial(_require_seen, sale.seen_total)
        return await self._checkout.pricing.write(new, sale.voucher, is_online=False, approve=approve)

    async def _pay(self, order: Order) -> Order:
        """Process an order until it is confirmed or has failed for good. Raises `SaleUndecided`."""
        payment = desk_payment(order.id, order.price)
        if order.price:
            # The clerk takes the money after the claim, so a sale that loses its places owes nothing.
            payment = replace(payment, state="authorised", captured=0)
        for attempt in range(TRIES_MAX):
            with suppress(ServiceError):
                if attempt:
                    await trio.sleep(TRY_AGAIN_S)
                    order = await self._checkout.store.find(order.id)
                order = await self._checkout.advance(order, payment if order.state == "held" else None)
                if order.state not in UNDER_WAY:
                    return order
        raise SaleUndecided(order.id)


def _offers(event: SeatMap, hold: Hold, sale: DeskSale) -> list[SoldPlace]:
    """The places before the voucher. Raises `HttpProblem` 422 for a voucher that would be used up for nothing."""
    offers = offers_of(event, hold, sale.reductions)
    if sale.method == "free":
        offers = for_free(offers)
    if sale.voucher and not price_of_all(offers):
        raise HttpProblem(422, "free places need no voucher", type="voucher-needless")
    return offers


def _require_seen(seen: int | None, price: int) -> None:
    if seen not in (None, price):
        raise HttpProblem(409, "the price has changed", type="price-changed")
