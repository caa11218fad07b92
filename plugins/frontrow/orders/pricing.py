"""Works out what a hold costs, and writes its order at that price.

Reductions apply first, then the voucher, then the provider's smallest unit. `core.pricing` has the arithmetic.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from host.api import HttpProblem, Postgres
from plugins.frontrow.core.pricing import Discount, SoldPlace, price_of_all, sold, voucher_of_all
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.orders.by_seat import HeldPlaces
from plugins.frontrow.orders.models import OrderRequest, QuoteRequest
from plugins.frontrow.orders.payments import PaymentProvider
from plugins.frontrow.orders.store import NewOrder, Order, OrderStore
from plugins.frontrow.orders.vouchers import Vouchers
from plugins.frontrow.sale.hold_service import price_of
from plugins.frontrow.sale.reductions import REFUSAL, check_online_limits, offers_of
from plugins.frontrow.sale.venues import SeatMap, Venues


@dataclass(frozen=True, slots=True)
class Cost:
    """The `price` of an order, and the `discount` that its voucher has taken off."""

    price: int
    discount: int


class Pricing:
    """Any number of tasks may use it at once."""

    def __init__(self, postgres: Postgres, venues: Venues, store: OrderStore, provider: PaymentProvider) -> None:
        self.vouchers = Vouchers(postgres)
        self._venues = venues
        self._store = store
        self._provider = provider

    async def price(self, hold: Hold) -> tuple[int, str]:
        """The price of a hold before any reduction or voucher, and its currency. Raises `HttpProblem` 404."""
        event = await self._venues.require(hold.event_id)
        return price_of(event, hold), event.currency or "EUR"

    async def quote(self, hold: Hold, wanted: QuoteRequest) -> dict[str, Any]:
        """What an order of the hold would cost now. Reserves nothing."""
        event = await self._venues.require(hold.event_id)
        offers = offers_of(event, hold, _online_reductions(event, hold, wanted))
        currency = event.currency or "EUR"
        cost = await self.cost(event, offers, wanted.voucher, self._provider.unit(currency))
        return {"price": self._chargeable(cost.price, currency), "discount": cost.discount, "currency": currency}

    async def cost(self, event: SeatMap, offers: Sequence[SoldPlace], voucher: str, unit: int = 1) -> Cost:
        """What places cost with a voucher's code, which may be empty. Raises `HttpProblem` 422 for a refused one."""
        discount = None
        if voucher:
            discount = await self.vouchers.find(voucher, event.event_id, event.currency or "EUR")
        places = sold(offers, discount, unit)
        return Cost(price_of_all(places), voucher_of_all(places))

    async def make_order(
        self, hold: Hold, order_id: str, wanted: OrderRequest, pay_s: float, *, is_rehearsal: bool = False
    ) -> Order:
        """Write the order of a hold, or return the order that the hold already has.

        Raises:
            HttpProblem: 422 for a refused reduction or voucher, a name without a place, an amount that is too small for
                the provider, or free places without a buyer's name.
        """
        event = await self._venues.require(hold.event_id)
        reductions = _online_reductions(event, hold, wanted)
        offers = offers_of(event, hold, reductions)
        price = price_of_all(offers)
        holders = HeldPlaces.of(hold).arrange("holders", wanted.holders, wanted.holders_by_seat)
        details = wanted if holders == wanted.holders else wanted.model_copy(update={"holders": holders})
        if not price and not any(reductions) and not wanted.name:
            raise HttpProblem(422, "there is nothing to pay: book the hold, or give a name", type="nothing-to-pay")
        currency = event.currency or "EUR"
        new = NewOrder(
            order_id, hold, wanted.buyer, currency, price, wanted.method, pay_s, details, is_rehearsal, offers
        )
        return await self.write(new, wanted.voucher, is_online=True)

    async def write(
        self,
        new: NewOrder,
        voucher: str,
        *,
        is_online: bool,
        approve: Callable[[int], None] | None = None,
    ) -> Order:
        """Write an order, or return the order that its hold already has. `new` has its places before the voucher.

        `approve` gets the final price first. If it raises an error, nothing is written.

        Raises:
            HttpProblem: 422 for a refused voucher, or an amount that is too small for the provider.
        """
        unit = self._provider.unit(new.currency) if is_online else 1

        def priced(discount: Discount | None) -> NewOrder:
            places = sold(new.places, discount, unit)
            price = price_of_all(places)
            if is_online:
                price = self._chargeable(price, new.currency)
            if approve:
                approve(price)
            if places == new.places and price:
                return new
            return replace(new, price=price, method=new.method if price else "free", places=places)

        if voucher and new.price:
            return await self.vouchers.redeem(voucher, new, priced)
        return await self._store.make(priced(None))

    def _chargeable(self, price: int, currency: str) -> int:
        return self._provider.chargeable(price, currency) if price else 0


def _online_reductions(event: SeatMap, hold: Hold, wanted: OrderRequest | QuoteRequest) -> list[str]:
    """The reductions of a request, by ascending seat id. Raises `HttpProblem` 422."""
    try:
        reductions = HeldPlaces.of(hold).arrange("reductions", wanted.reductions, wanted.reductions_by_seat)
    except HttpProblem as problem:
        raise HttpProblem(422, problem.detail, type=REFUSAL, title="Reduction refused", **problem.extra) from None
    check_online_limits(event, reductions)
    return reductions
