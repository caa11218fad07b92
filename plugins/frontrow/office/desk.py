"""Sells at the desk for cash, by card or for free. It also sells blocked seats and ignores a closed sale."""

import uuid
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from psycopg.types.json import Jsonb

from host.api import HttpProblem
from plugins.frontrow import problems
from plugins.frontrow.core.desk import BUYER, DeskMethod, desk_payment
from plugins.frontrow.office.operators import Operators
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.models import BuyerDetails
from plugins.frontrow.orders.store import NewOrder, Order
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection, price_of
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.texts import Language

if TYPE_CHECKING:
    from host.api import Postgres

CLAIM_S: Final = 30.0
"""How long an order of the desk may take; it is paid at once."""

_LOG: Final = "INSERT INTO frontrow.operations (actor, action, event_id, detail) VALUES (%s, 'sell', %s, %s)"


@dataclass(frozen=True, slots=True)
class DeskSale:
    """A desk sale: places, buyer and payment method. Has either `seats` (ascending ids) or an area."""

    event_id: int
    method: DeskMethod
    seats: tuple[int, ...] = ()
    area: int = 0
    quantity: int = 0
    name: str = ""
    email: str = ""
    language: Language = "en"
    voucher: str = ""


class Desk:
    """Any number of people may sell at once, beside the public sale."""

    def __init__(
        self, postgres: "Postgres", venues: Venues, hold_service: HoldService, checkout: Checkout, operators: Operators
    ) -> None:
        self._postgres = postgres
        self._venues = venues
        self._hold_service = hold_service
        self._checkout = checkout
        self._operators = operators

    async def sell(self, sale: DeskSale, actor: str) -> Order:
        """Sell all of it at once, or nothing; the confirmed order.

        Raises:
            HttpProblem: 409, somebody else holds or has one of the places; 422, the voucher is refused.
            ServiceUnavailable, OutcomeUnknown: the database is away; look for the order before selling again.
        """
        event = await self._venues.seat_map(sale.event_id)
        if event is None:
            raise problems.no_event(sale.event_id)
        order_id = str(uuid.uuid4())
        buyer = f"{BUYER} {order_id}"
        selection = SeatSelection(sale.event_id, buyer, sale.seats, sale.area, sale.quantity)
        hold = (await self._hold_service.hold_at_desk(selection)).hold
        price = 0 if sale.method == "free" else price_of(event, hold)
        details = BuyerDetails.model_construct(name=sale.name, email=sale.email, language=sale.language)
        new = NewOrder(order_id, hold, buyer, event.currency or "EUR", price, sale.method, CLAIM_S, details)
        checkout = self._checkout
        try:
            order = await (
                checkout.vouchers.redeem(sale.voucher, new) if sale.voucher and price else checkout.store.make(new)
            )
        except HttpProblem:
            await self._hold_service.release(hold)
            raise
        kept_back = (await self._hold_service.status(selection)).blocked
        if kept_back:
            await self._operators.set_blocked(sale.event_id, kept_back, is_blocked=False, actor=actor)
        order = await checkout.advance(order, desk_payment(order.id, order.price))
        if order.state != "confirmed":
            if kept_back:
                await self._operators.set_blocked(sale.event_id, kept_back, is_blocked=True, actor=actor)
            raise HttpProblem(409, "somebody else was faster", type="sold", title="Sold", order=order.id)
        detail = {"order": order.id, "price": order.price, "method": sale.method}
        await self._postgres.execute(_LOG, [actor, sale.event_id, Jsonb(detail)])
        return order
