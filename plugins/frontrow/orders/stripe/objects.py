"""Reads Stripe's objects as payments, refunds and disputes."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final

from plugins.frontrow.core.payment import DISPUTE_LOST, Payment, ProviderRefund
from plugins.frontrow.orders.disputes import Dispute
from plugins.frontrow.orders.stripe.currencies import from_stripe

_STATES: Final = {"requires_capture": "authorised", "succeeded": "captured", "canceled": "voided"}
_CLOSED_WITHOUT_LOSS: Final = ("won", "warning_closed", "prevented")


def payment_of(intent: dict[str, Any], refunds: Sequence[ProviderRefund] = ()) -> Payment:
    """A PaymentIntent as a payment. It counts only those of `refunds` that are done."""
    currency = intent["currency"]
    captured = from_stripe(intent["amount_received"], currency)
    refunded = min(sum(each.amount for each in refunds if each.state == "done"), captured)
    authorised = max(from_stripe(intent["amount_capturable"], currency), captured)
    state = "refunded" if captured and refunded == captured else _STATES.get(intent["status"], "pending")
    order_id, amount = intent["metadata"].get("order_id", ""), from_stripe(intent["amount"], currency)
    return Payment(intent["id"], order_id, amount, state, authorised, captured, refunded, refunds=tuple(refunds))


def payment_of_session(session: dict[str, Any], order_id: str, refunds: Sequence[ProviderRefund] = ()) -> Payment:
    """A Checkout Session as a payment. It has a PaymentIntent once the buyer has tried a card."""
    is_open, intent = session["status"] == "open", session.get("payment_intent")
    url = session.get("url") or "" if is_open else ""
    if not isinstance(intent, dict):
        return Payment(session["id"], order_id, 0, "pending" if is_open else "declined", 0, 0, 0, url=url)
    payment = replace(payment_of(intent, refunds), url=url)
    has_failed = not is_open and intent["status"] == "requires_payment_method"
    return replace(payment, state="declined") if has_failed else payment


def refund_of(refund: dict[str, Any]) -> ProviderRefund:
    """Stripe's refund object (https://docs.stripe.com/api/refunds/object)."""
    status = refund["status"]
    has_failed = status in ("failed", "canceled")
    return ProviderRefund(
        id=refund["id"],
        amount=from_stripe(refund["amount"], refund["currency"]),
        state="done" if status == "succeeded" else "failed" if has_failed else "pending",
        reason="refunded at Stripe",
        refund_id=(refund.get("metadata") or {}).get("refund_id", ""),
        problem=refund.get("failure_reason") or status if has_failed else "",
        created_at=refund.get("created"),
        can_fail=True,
    )


def chargeback_of(dispute: dict[str, Any]) -> ProviderRefund:
    """The lost part of a dispute as a refund: the buyer has that money back, and must not get it twice."""
    return ProviderRefund(dispute["id"], _amount_of(dispute) * (dispute["status"] == "lost"), "done", DISPUTE_LOST)


def _amount_of(dispute: dict[str, Any]) -> int:
    # A dispute that is won in part stays "lost". Its transactions may be in another currency, so their ratio counts.
    amount, moves = dispute["amount"], [each["amount"] for each in dispute.get("balance_transactions") or ()]
    if dispute["status"] == "lost" and (withdrawn := sum(each for each in moves if each < 0)):
        amount = max(amount * sum(moves) // withdrawn, 0)
    return from_stripe(amount, dispute["currency"])


def dispute_of(about: dict[str, Any]) -> Dispute:
    """Stripe's dispute object, without its order yet (https://docs.stripe.com/api/disputes/object)."""
    status, due_by = about["status"], (about.get("evidence_details") or {}).get("due_by")
    return Dispute(
        id=about["id"],
        order_id="",
        amount=_amount_of(about),
        currency=about["currency"].upper(),
        reason=about["reason"],
        state="lost" if status == "lost" else "won" if status in _CLOSED_WITHOUT_LOSS else "open",
        due_by=datetime.fromtimestamp(due_by, UTC) if due_by else None,
    )
