"""Verifies Stripe's webhooks and applies them to orders (https://docs.stripe.com/webhooks).

Reports come late, twice and in any order. They only bring news: sums never shrink, and each event counts once.
"""

import uuid
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

import structlog
from pydantic_core import from_json

from host.api import HttpProblem, Operation, Request, Response, Router, json_response
from plugins.frontrow.core.signature import problem_of
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.disputes import Dispute, save_dispute
from plugins.frontrow.orders.external_refunds import book_external_refund
from plugins.frontrow.orders.payment_reports import Report
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.orders.stripe.provider import from_stripe, payment_of
from plugins.frontrow.seats.wall_clock import WallClock

if TYPE_CHECKING:
    from host.api import Postgres

REPORTS: Final = "/api/frontrow/payments/stripe"
HEADER: Final = "stripe-signature"
REPORT_BYTES_MAX: Final = 256 * 1024
_CLOSED_WITHOUT_LOSS: Final = ("won", "warning_closed", "prevented")
_OF_PAYMENT: Final = "SELECT id::text FROM frontrow.orders WHERE payment_id = %s"

OPERATIONS: Final = (
    Operation(
        "POST",
        REPORTS,
        "What Stripe reports, signed; each event counts once",
        responses={
            200: "Noted, now or before, or not about an order",
            400: "Not an event",
            401: "Not signed by Stripe",
            404: "Stripe is not the payment provider here",
            503: "The database is away; Stripe reports again",
        },
    ),
)


class StripeWebhooks:
    """Takes Stripe's events. Without a `secret` there is no Stripe."""

    def __init__(
        self,
        checkout: Checkout,
        postgres: "Postgres",
        secret: bytes | None,
        clock: WallClock,
        log: "structlog.stdlib.BoundLogger",
    ) -> None:
        self._checkout = checkout
        self._postgres = postgres
        self._secret = secret
        self._clock = clock
        self._log = log

    def add_to(self, router: Router) -> None:
        """Add the route to a router."""
        router.add("POST", REPORTS, self.report)

    async def report(self, request: Request) -> Response:
        if self._secret is None:
            raise HttpProblem(404, "Stripe is not the payment provider here")
        body = await request.body(REPORT_BYTES_MAX)
        if problem := problem_of(request.headers.get(HEADER), body, self._secret, round(self._clock.now()), HEADER):
            raise HttpProblem(401, problem)
        try:
            event = from_json(body)
            kind, about = event["type"], event["data"]["object"]
            report = report_of(event["id"], kind, about)
            dispute = _dispute(about) if kind.startswith("charge.dispute.") else None
        except (ValueError, KeyError, TypeError, AttributeError):
            raise HttpProblem(400, "this is no event of Stripe") from None
        if dispute is not None:
            return json_response({"noted": await self._record_dispute(about.get("payment_intent"), dispute)})
        if report is None:
            return json_response({"noted": False})
        if report.refunded:
            with suppress(NoOrder):
                await book_external_refund(
                    self._postgres, self._checkout, report.order_id, report.refunded, "refunded at Stripe"
                )
        (answer,) = await self._checkout.accept_reports([report])
        if isinstance(answer, Exception) and not isinstance(answer, NoOrder):
            raise answer
        return json_response({"noted": answer is True})

    async def _record_dispute(self, payment_id: str | None, dispute: Dispute) -> bool:
        """Store a dispute for the office, and book a lost one as a refund. False if the payment is not ours."""
        order_id = await self._postgres.fetch_value(_OF_PAYMENT, [payment_id])
        if order_id is None:
            return False
        await save_dispute(self._postgres, replace(dispute, order_id=order_id))
        self._log.warning("a buyer disputes a payment", order=order_id, reason=dispute.reason, state=dispute.state)
        if dispute.state == "lost" and (payment := await self._checkout.provider.find(order_id)):
            await book_external_refund(self._postgres, self._checkout, order_id, payment.refunded, "dispute lost")
        return True


def _dispute(about: dict[str, Any]) -> Dispute:
    """Stripe's dispute object, without its order yet (https://docs.stripe.com/api/disputes/object)."""
    status, due_by = about["status"], (about.get("evidence_details") or {}).get("due_by")
    return Dispute(
        id=about["id"],
        order_id="",
        amount=from_stripe(about["amount"], about["currency"]),
        currency=about["currency"].upper(),
        reason=about["reason"],
        state="lost" if status == "lost" else "won" if status in _CLOSED_WITHOUT_LOSS else "open",
        due_by=datetime.fromtimestamp(due_by, UTC) if due_by else None,
    )


def report_of(event_id: str, kind: str, about: dict[str, Any]) -> Report | None:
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
    if about["object"] == "charge" and kind == "charge.refunded":
        refunded = from_stripe(min(about["amount_refunded"], about["amount_captured"]), about["currency"])
        captured = from_stripe(about["amount_captured"], about["currency"])
        payment_id = about["payment_intent"]
        return Report(event_id, "payment.refunded", payment_id, order_id, refunded, captured, captured, refunded)
    return None
