"""Another plugin as the payment provider. FrontRow limits the time of each call and checks each answer.

The plugin only reports money. The checkout claims the seats as for every provider, so no answer can sell one twice.
"""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from datetime import UTC, datetime
from typing import Final

import httpx
import trio

from host.api import HostError, HttpProblem, OutcomeUnknown, PluginContext, ServiceError, crash_in, first_line
from plugins.frontrow import extension
from plugins.frontrow.core.demo_ids import DEMO_PAYMENT_PREFIX
from plugins.frontrow.core.desk import order_of
from plugins.frontrow.core.money import plain_amount
from plugins.frontrow.core.payment import DISPUTE_LOST, Payment, ProviderRefund
from plugins.frontrow.orders.disputes import Dispute, save_dispute
from plugins.frontrow.orders.payment_status import PaymentStatus
from plugins.frontrow.orders.payments import NotStarted, ProviderError, Refused
from plugins.frontrow.orders.return_urls import ways_back
from plugins.frontrow.orders.store import NoOrder

_ABOUT: Final = """
SELECT paid.method, event.name, paid.buyer_email, paid.language, extract(epoch FROM paid.pay_by)::float8, event.id,
       paid.return_url
  FROM frontrow.orders AS paid JOIN frontrow.events AS event ON event.id = paid.event_id WHERE paid.id = %s
"""
# Refunds lower an order's price, and its captured amount stays.
_EXPECTED: Final = """
SELECT id::text, coalesce(nullif(captured, 0), price), currency FROM frontrow.orders WHERE id = %s OR payment_id = %s
"""


class PluginProvider:
    """A `PaymentProvider`. While the plugin is down or missing, every call fails."""

    def __init__(self, ctx: PluginContext, status: PaymentStatus) -> None:
        self._ctx = ctx
        self._name: str = ctx.config.payment_plugin
        self._extensions = ctx.extensions(extension.Hooks.quartet_frontrow_payment_provider)
        self._status = status
        self._last_limits: dict[str, tuple[int, int]] = {}

    def is_down(self) -> bool:
        try:
            with self._extensions.use(self._name):
                return False
        except ServiceError:
            return not self._extensions.is_coming(self._name)

    async def check(self) -> None:
        async with self._call_when_up() as provider:
            await provider.check()

    def unit(self, currency: str) -> int:
        return self._limits(currency)[0]

    def chargeable(self, price: int, currency: str) -> int:
        unit, least = self._limits(currency)
        if 0 < price < least:
            text = f"an online payment must be at least {plain_amount(least, currency)} {currency}"
            raise HttpProblem(422, text, type="amount-too-small", title="Amount too small", minimum=least)
        return price - price % unit

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        if (row := await self._ctx.postgres.fetch_one(_ABOUT, [order_id])) is None:
            raise NoOrder("there is no such order")
        how, name, email, language, pay_by, event_id, return_url = row
        urls = ways_back(self._ctx.config.public_url, return_url, order_id, event_id, language)
        order = extension.Order(order_id, amount, currency, how, name, email, language, pay_by, *urls)
        try:
            async with self._call_when_up() as provider:
                answer = _checked(await provider.start(order), "pending", "authorised", "captured")
            payment = await self._accept(answer, order_id)
        except OutcomeUnknown as error:
            await self._status.pages.note(str(error))
            raise NotStarted(str(error)) from error
        await self._status.pages.note()
        return payment

    async def find(self, order_id: str) -> Payment | None:
        async with self._call_when_up() as provider:
            if (answer := await provider.find(order_id)) is None:
                return None
            answer = _checked(answer)
        return await self._accept(answer, order_id)

    async def close(self, order_id: str) -> None:
        async with self._call_when_up() as provider:
            await provider.close(order_id)

    async def capture(self, payment_id: str, amount: int) -> Payment:
        async with self._call_when_up() as provider:
            answer = _checked(await provider.capture(payment_id), "captured", payment_id=payment_id)
        return await self._accept(answer)

    async def void(self, payment_id: str) -> Payment:
        async with self._call_when_up() as provider:
            answer = _checked(await provider.void(payment_id), "ended", payment_id=payment_id)
        return await self._accept(answer)

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        async with self._call_when_up() as provider:
            answer = await provider.refund(payment_id, amount, refund_id, attempt)
            answer = _checked(answer, "captured", payment_id=payment_id)
        return await self._accept(answer)

    def _limits(self, currency: str) -> tuple[int, int]:
        """The unit and the minimum. No price is rounded down to nothing."""
        if currency in self._last_limits and self._extensions.is_coming(self._name):
            return self._last_limits[currency]
        try:
            with self._call() as provider:
                limits = provider.unit(currency), provider.minimum(currency)
                if not all(type(each) is int and each > 0 for each in limits):
                    raise ValueError(f"unit and minimum must be positive integers, and are {limits}")
                self._last_limits[currency] = limits[0], max(limits)
                return self._last_limits[currency]
        except (Refused, OutcomeUnknown) as error:
            text = "online payment does not work now. Nothing was charged; try again in a moment"
            raise HttpProblem(503, text, type="payment-unavailable", title="Payment unavailable") from error

    @asynccontextmanager
    async def _call_when_up(self) -> AsyncIterator[extension.PaymentProvider]:
        """`_call`, after a reload of the plugin that is under way."""
        with trio.move_on_after(self._ctx.config.payment_timeout):
            await self._extensions.wait(self._name)
        with self._call() as provider:
            yield provider

    @contextmanager
    def _call(self) -> Iterator[extension.PaymentProvider]:
        """Lend the provider. Whatever goes wrong in the block becomes `Refused` or `OutcomeUnknown`."""
        timeout_s = self._ctx.config.payment_timeout
        try:
            with trio.move_on_after(timeout_s), self._extensions.use(self._name) as provider:
                yield provider
                return
            raise OutcomeUnknown(f"no answer within {timeout_s:g} s")
        except BaseException as error:
            if crash_in(error)[0] is None:
                raise
            reason = first_line(error).replace("\0", "")
            if isinstance(error, extension.PaymentRefused):
                raise Refused(reason) from None
            is_bug = not isinstance(error, HostError | httpx.HTTPError)
            self._ctx.log.warning("the payment plugin failed", provider=self._name, error=reason, exc_info=is_bug)
            kind = ProviderError if isinstance(error, extension.AttemptFailed) else OutcomeUnknown
            raise kind(f"payment plugin {self._name!r}: {reason}") from None

    async def _accept(self, answer: extension.Payment, order_id: str | None = None) -> Payment:
        """Check that a payment fits exactly one order, and store its disputes."""
        orders = await self._ctx.postgres.fetch_all(_EXPECTED, [order_id, answer.id])
        if len(orders) != 1 or orders[0][1] != answer.amount:
            text = f"payment plugin {self._name!r}: a payment has the wrong amount, or belongs to another order"
            self._ctx.log.error(text, payment=answer.id, amount=answer.amount, orders=orders)
            await self._status.pages.note(text)
            raise OutcomeUnknown(text)
        known_id, _, currency = orders[0]
        for each in answer.disputes:
            due_by = datetime.fromtimestamp(each.due_by, UTC) if each.due_by else None
            dispute = Dispute(each.id, known_id, each.amount, currency, each.reason, each.state, due_by)
            await save_dispute(self._ctx.postgres, dispute)
        return _payment(answer, known_id)


def _checked(answer: object, *states: str, payment_id: str = "") -> extension.Payment:
    payment = extension.Payment.model_validate(answer)
    # FrontRow would take such a payment for one of the desk, or send it to the simulated provider.
    is_reserved = order_of(payment.id) is not None or payment.id.startswith(DEMO_PAYMENT_PREFIX)
    if is_reserved or payment_id not in ("", payment.id):
        raise ValueError("the payment's id is reserved, or is not the one that FrontRow asked about")
    if states and payment.state not in states:
        raise OutcomeUnknown(f"the payment is {payment.state}, and not {' or '.join(states)}")
    return payment


def _payment(answer: extension.Payment, order_id: str) -> Payment:
    reason = "refunded at the payment provider"
    refunds = (
        *(ProviderRefund(**each.model_dump(), reason=reason, can_fail=True) for each in answer.refunds),
        *(ProviderRefund(one.id, one.amount * (one.state == "lost"), "done", DISPUTE_LOST) for one in answer.disputes),
    )
    captured = answer.amount if answer.state == "captured" else 0
    authorised = answer.amount if answer.state == "authorised" else captured
    refunded = min(sum(each.amount for each in refunds if each.state == "done"), captured)
    state = "refunded" if refunded == answer.amount else "voided" if answer.state == "ended" else answer.state
    return Payment(answer.id, order_id, answer.amount, state, authorised, captured, refunded, answer.url, refunds)
