"""Answers for payments in Stripe's test mode once the test key is gone, so that their orders can still end."""

from collections import Counter
from typing import Final

from host.api import Postgres
from plugins.frontrow.core.payment import Payment, ProviderRefund
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.refund_ledger import refunds_of

_OVER: Final = "the payment was a rehearsal in Stripe's test mode, which is over"
_PAYMENT: Final = "SELECT payment_id, captured FROM frontrow.orders WHERE id = %s AND captured > 0"
_ORDER_OF: Final = "SELECT id::text FROM frontrow.orders WHERE payment_id = %s"


class PastRehearsals:
    """A `PaymentProvider` that takes no payment, and reports each refund as done. No money moves."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    def unit(self, currency: str) -> int:
        return 1

    def chargeable(self, price: int, currency: str) -> int:
        return price

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        raise Refused(_OVER)

    async def find(self, order_id: str) -> Payment | None:
        row = await self._postgres.fetch_one(_PAYMENT, [order_id])
        if row is None:
            return None
        payment_id, captured = row
        refunds = await self._open_refunds_as_done(order_id)
        # The order's own sum also has money that an exchange has moved, or that the office has paid by hand.
        refunded = sum(refund.amount for refund in refunds)
        return Payment(payment_id, order_id, captured, "captured", captured, captured, refunded, refunds=refunds)

    async def close(self, order_id: str) -> None:
        """Stripe closes the page by itself."""

    async def capture(self, payment_id: str, amount: int) -> Payment:
        raise Refused(_OVER)

    async def void(self, payment_id: str) -> Payment:
        order_id = await self._postgres.fetch_value(_ORDER_OF, [payment_id])
        return Payment(payment_id, order_id, 0, "voided", 0, 0, 0)

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        order_id = await self._postgres.fetch_value(_ORDER_OF, [payment_id])
        payment = await self.find(order_id)
        if payment is None:
            raise Refused(_OVER)
        return payment

    async def _open_refunds_as_done(self, order_id: str) -> tuple[ProviderRefund, ...]:
        """All refunds that the provider would pay. One of its refunds may pay several of the order's."""
        amounts: Counter[str] = Counter()
        asked_by: dict[str, str] = {}
        for refund in await refunds_of(self._postgres, [order_id]):
            if refund.state in ("requested", "pending", "done") and not refund.by_hand:
                provider_id = refund.provider_id or f"rehearsal_{refund.id}"
                amounts[provider_id] += refund.amount
                asked_by[provider_id] = refund.id
        return tuple(ProviderRefund(each, amount, "done", _OVER, asked_by[each]) for each, amount in amounts.items())
