"""Picks the payment provider, so that demo sales and payments at the desk never reach the real one."""

from plugins.frontrow.core.demo_ids import DEMO_PAYMENT_PREFIX, is_demo
from plugins.frontrow.core.desk import desk_payment, order_of
from plugins.frontrow.core.payment import Payment
from plugins.frontrow.orders.payments import PaymentProvider, Refused


class PaymentRouter:
    """Answers for payments at the desk, asks `simulated` about demo sales, and `real` about all others."""

    def __init__(self, real: PaymentProvider, simulated: PaymentProvider) -> None:
        self._real = real
        self._simulated = simulated

    def unit(self, currency: str) -> int:
        return self._real.unit(currency)

    def chargeable(self, price: int, currency: str) -> int:
        return self._real.chargeable(price, currency)

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        return await self._of_order(order_id).authorise(order_id, amount, currency, method, card)

    async def find(self, order_id: str) -> Payment | None:
        return await self._of_order(order_id).find(order_id)

    async def close(self, order_id: str) -> None:
        await self._of_order(order_id).close(order_id)

    async def capture(self, payment_id: str, amount: int) -> Payment:
        return self._of_desk(payment_id, amount) or await self._of_payment(payment_id).capture(payment_id, amount)

    async def void(self, payment_id: str) -> Payment:
        return self._of_desk(payment_id, 0) or await self._of_payment(payment_id).void(payment_id)

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        if self._of_desk(payment_id, amount):
            raise Refused("money that was paid at the desk is handed back at the desk")
        return await self._of_payment(payment_id).refund(payment_id, amount, refund_id, attempt)

    def _of_order(self, order_id: str) -> PaymentProvider:
        return self._simulated if is_demo(order_id) else self._real

    def _of_payment(self, payment_id: str) -> PaymentProvider:
        return self._simulated if payment_id.startswith(DEMO_PAYMENT_PREFIX) else self._real

    def _of_desk(self, payment_id: str, amount: int) -> Payment | None:
        order_id = order_of(payment_id)
        return None if order_id is None else desk_payment(order_id, amount)
