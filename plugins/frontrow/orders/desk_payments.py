"""Wraps the payment provider, so that payments made at the desk never reach it."""

from typing import TYPE_CHECKING

from plugins.frontrow.core.desk import desk_payment, order_of
from plugins.frontrow.core.payment import Payment
from plugins.frontrow.orders.payments import PaymentProvider

if TYPE_CHECKING:
    from host.api import Postgres

_PAID = "SELECT captured FROM frontrow.orders WHERE id = %s AND payment_id = %s"


class DeskPaymentProvider:
    """Answers for payments of the desk, and asks `provider` about all others."""

    def __init__(self, provider: PaymentProvider, postgres: "Postgres") -> None:
        self._provider = provider
        self._postgres = postgres

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        return await self._provider.authorise(order_id, amount, currency, method, card)

    async def find(self, order_id: str) -> Payment | None:
        return await self._provider.find(order_id)

    async def capture(self, payment_id: str, amount: int) -> Payment:
        return self._of_desk(payment_id, amount) or await self._provider.capture(payment_id, amount)

    async def void(self, payment_id: str) -> Payment:
        return self._of_desk(payment_id, 0) or await self._provider.void(payment_id)

    async def refund(self, payment_id: str, amount: int) -> Payment:
        order_id = order_of(payment_id)
        if order_id is None:
            return await self._provider.refund(payment_id, amount)
        captured = int(await self._postgres.fetch_value(_PAID, [order_id, payment_id]) or 0)
        return desk_payment(order_id, captured, min(amount, captured))

    def _of_desk(self, payment_id: str, amount: int) -> Payment | None:
        order_id = order_of(payment_id)
        return None if order_id is None else desk_payment(order_id, amount)
