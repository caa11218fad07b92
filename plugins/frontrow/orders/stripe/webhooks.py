"""Verifies Stripe's webhooks and applies them to orders (https://docs.stripe.com/webhooks).

Reports come late, twice and in any order. Each event counts once. An event about a refund only makes FrontRow read
the payment's refunds from Stripe, because a refund can fail after it succeeded.
"""

import uuid
from dataclasses import replace
from typing import Any, Final

import structlog
from pydantic_core import from_json

from host.api import (
    HttpProblem,
    Operation,
    OutcomeUnknown,
    Postgres,
    Request,
    Response,
    json_response,
)
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.core.signature import problem_of
from plugins.frontrow.models import without_nul
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.disputes import Dispute, save_dispute
from plugins.frontrow.orders.payment_reports import Report
from plugins.frontrow.orders.payment_status import PaymentStatus
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.orders.stripe.objects import dispute_of, payment_of
from plugins.frontrow.seats.wall_clock import WallClock

REPORTS: Final = "/api/frontrow/payments/stripe"
HEADER: Final = "stripe-signature"
REPORT_BYTES_MAX: Final = 256 * 1024
_OF_PAYMENT: Final = "SELECT id::text FROM frontrow.orders WHERE payment_id = %s"
_IS_TEST_PAYMENT: Final = "SELECT EXISTS (SELECT FROM frontrow.test_payments WHERE order_id = %s)"


class StripeWebhooks:
    """Takes Stripe's events. Without a `secret` there is no Stripe."""

    def __init__(
        self,
        checkout: Checkout,
        postgres: Postgres,
        secret: bytes | None,
        clock: WallClock,
        log: "structlog.stdlib.BoundLogger",
        status: PaymentStatus | None = None,
    ) -> None:
        self._status = status
        self._checkout = checkout
        self._postgres = postgres
        self._secret = secret
        self._clock = clock
        self._log = log

    @Operation(
        "POST",
        REPORTS,
        "What Stripe reports, signed; each event counts once",
        own_inputs=True,
        responses={
            200: "Noted, now or before, or not about an order",
            400: "Not an event",
            401: "Not signed by Stripe",
            404: "Stripe is not the payment provider here",
            503: "The database or Stripe is unavailable; Stripe reports again",
        },
    )
    async def report(self, request: Request) -> Response:
        if self._secret is None:
            raise HttpProblem(404, "Stripe is not the payment provider here")
        body = await request.body(REPORT_BYTES_MAX)
        if problem := problem_of(request.headers.get(HEADER), body, self._secret, round(self._clock.now()), HEADER):
            if self._status is not None and await self._names_a_payment(body):
                await self._status.webhooks.note(problem)
            raise HttpProblem(401, problem)
        try:
            event = from_json(body)
            kind, about = event["type"], event["data"]["object"]
            report = report_of(event["id"], about)
            dispute = dispute_of(about) if kind.startswith("charge.dispute.") else None
            is_test = event.get("livemode") is False or about.get("livemode") is False
            is_refund = kind.startswith(("refund.", "charge.refund"))
        except ValueError, KeyError, TypeError, AttributeError:
            raise HttpProblem(400, "this is no event of Stripe") from None
        if is_test and self._is_live:
            # Stripe repeats an event for days. The live key cannot reach its payment.
            return json_response({"noted": False})
        if self._status is not None:
            await self._status.note_webhook()
        if dispute is not None or is_refund:
            return json_response({"noted": await self._record_return(about.get("payment_intent"), dispute)})
        if report is None:
            return json_response({"noted": False})
        (answer,) = await self._checkout.accept_reports([report])
        if isinstance(answer, Exception) and not isinstance(answer, NoOrder):
            raise answer
        return json_response({"noted": answer is True})

    @property
    def _is_live(self) -> bool:
        return self._checkout.mode.kind == "real"

    async def _is_past_rehearsal(self, order_id: str) -> bool:
        return self._is_live and bool(await self._postgres.fetch_value(_IS_TEST_PAYMENT, [order_id]))

    async def _names_a_payment(self, body: bytes) -> bool:
        """Whether an unverified event names a payment of ours that the configured secret should have signed.

        A stranger's request must raise no alarm. Nor must a late event of the test mode, which has its own secret.
        """
        try:
            about = from_json(body)["data"]["object"]
            payment_id: str = without_nul(str(about.get("payment_intent") or about["id"]))
            if known_id := await self._postgres.fetch_value(_OF_PAYMENT, [payment_id]):
                return payment_id.startswith("pi_") and not await self._is_past_rehearsal(known_id)
            order_id = str(uuid.UUID(about["metadata"]["order_id"]))
            if await self._is_past_rehearsal(order_id):
                return False
            payment = await self._checkout.provider.find(order_id)
        except ValueError, KeyError, TypeError, AttributeError, Refused, OutcomeUnknown:
            return False
        if payment is None or payment.id != payment_id or not payment.has_money or is_demo(order_id):
            return False
        await self._checkout.check_payment_soon(order_id)
        return True

    async def _record_return(self, payment_id: str | None, dispute: Dispute | None) -> bool:
        """Store a dispute for the office, and book the payment's refunds. False if the payment is not ours."""
        order_id = await self._postgres.fetch_value(_OF_PAYMENT, [payment_id])
        if order_id is None:
            return False
        if dispute is not None:
            await save_dispute(self._postgres, replace(dispute, order_id=order_id))
            self._log.warning("a buyer disputes a payment", order=order_id, reason=dispute.reason, state=dispute.state)
        if dispute is None or dispute.state != "open":
            try:
                await self._checkout.refunds.compare(order_id)
            except (Refused, OutcomeUnknown) as error:
                self._log.warning("a disputed payment cannot be read", order=order_id, error=str(error))
                raise HttpProblem(503, "the payment cannot be read now") from None
        return True


def report_of(event_id: str, about: dict[str, Any]) -> Report | None:
    """An event as a report, None when it is not about the money of an order."""
    try:
        order_id = str(uuid.UUID((about.get("metadata") or {}).get("order_id", "")))
    except ValueError:
        # Another shop uses the same Stripe account.
        return None
    if about["object"] == "payment_intent":
        payment = payment_of(about)
        told = f"payment.{payment.state}"
        return Report(
            event_id, told, payment.id, order_id, payment.amount, payment.authorised, payment.captured, payment.refunded
        )
    return None
