"""The objects of a Stripe account, and all that happens to them without a request: buyers, banks and time."""

import copy
import functools
import threading
import time
import uuid
from collections.abc import Callable
from typing import Any

import stripe

from tests.plugins.frontrow.stripe_mock import currencies
from tests.plugins.frontrow.stripe_mock.errors import StripeError

DAY_S = 24 * 3600
AUTHORISATION_S = 7 * DAY_S
"""Stripe cancels a card payment that nobody captures within this time."""
EVIDENCE_S = 14 * DAY_S
HIDDEN = ("form", "refunded", "intent_data")
"""What only the stand-in knows about an object."""
DISPUTES_WITHOUT_LOSS = ("won", "warning_closed", "prevented")

Document = dict[str, Any]


def locked(method):
    """Run a method of `Books` alone, after all that time has done. Any thread may call it."""

    @functools.wraps(method)
    def alone(self, *arguments, **options):
        with self.lock:
            self.catch_up()
            return method(self, *arguments, **options)

    return alone


def new_id(prefix: str) -> str:
    return f"{prefix}_{uuid.uuid4().hex}"


def shown(document: Document) -> Document:
    """A copy of an object without what only the stand-in knows."""
    return copy.deepcopy({name: value for name, value in document.items() if name not in HIDDEN})


class Books:
    """Amounts are Stripe's. `events` has all that Stripe would report, oldest first."""

    def __init__(self, clock: Callable[[], float] = time.time) -> None:
        self.clock = clock
        self.is_live = True
        self.lock = threading.RLock()
        self.sessions: dict[str, Document] = {}
        self.intents: dict[str, Document] = {}
        self.refunds: dict[str, Document] = {}
        self.disputes: list[Document] = []
        self.events: list[Document] = []
        self.reported = ("payment_intent.", "charge.", "refund.")
        """The beginnings of the event types that the webhook endpoint has chosen."""
        self.refund_status = "succeeded"
        """The status in which new refunds begin: succeeded, pending, requires_action or failed."""

    @locked
    def pay(self, session_id: str, *, is_slow: bool = False) -> str | None:
        """The buyer pays on Stripe's page. Returns the PaymentIntent's id, or None if the page is closed.

        A slow payment method stays `processing` until `finish_payment`.
        """
        session = self.sessions[session_id]
        if session["status"] != "open":
            return None
        intent = self._intent_of(session)
        intent |= {"latest_charge": new_id("ch"), "created": self.now(), "last_payment_error": None}
        session |= {"status": "complete", "url": None}
        if is_slow:
            intent["status"] = "processing"
            self.tell("payment_intent.processing", intent)
        else:
            self._accept(intent)
        self.tell("checkout.session.completed", session)
        return intent["id"]

    @locked
    def finish_payment(self, payment_id: str, *, succeeds: bool = True) -> None:
        """The bank decides a payment that is `processing`."""
        intent = self.intents[payment_id]
        assert intent["status"] == "processing", intent["status"]
        if succeeds:
            self._accept(intent)
        else:
            self._reject(intent)

    @locked
    def decline(self, session_id: str) -> None:
        """The buyer's bank declines the card on Stripe's page. The session stays open."""
        if self.sessions[session_id]["status"] == "open":
            self._reject(self._intent_of(self.sessions[session_id]))

    @locked
    def refund(self, payment_id: str, amount: int | None = None, metadata: dict[str, str] | None = None) -> Document:
        """Refund an amount, or all that is left, as the organiser does in Stripe's dashboard. Raises `StripeError`."""
        intent = self.intents[payment_id]
        left = intent["amount_received"] - intent["refunded"]
        if intent["status"] != "succeeded":
            raise StripeError("This PaymentIntent does not have a successful charge to refund.")
        if any(each["status"] not in DISPUTES_WITHOUT_LOSS for each in self.disputes_of(payment_id)):
            raise StripeError("The charge has been charged back; cannot issue a refund.", "charge_disputed")
        if not left:
            raise StripeError("The charge has already been refunded.", "charge_already_refunded")
        amount = left if amount is None else amount
        currencies.check_amount(amount, intent["currency"])
        if amount > left:
            raise StripeError(f"Refund amount ({amount}) is greater than unrefunded amount on charge ({left})")
        refund = {
            "id": new_id("re"),
            "object": "refund",
            "amount": amount,
            "charge": intent["latest_charge"],
            "created": self.now(),
            "currency": intent["currency"],
            "metadata": metadata or {},
            "payment_intent": payment_id,
            "status": "pending" if self.refund_status == "failed" else self.refund_status,
        }
        self.refunds[refund["id"]] = refund
        intent["refunded"] += amount
        self.tell("refund.created", refund)
        self.tell("charge.refunded", self.charge_of(intent))
        if self.refund_status == "failed":
            self.fail_refund(refund["id"])
        return refund

    @locked
    def finish_refund(self, refund_id: str) -> None:
        """A pending refund reaches the buyer."""
        refund = self.refunds[refund_id]
        assert refund["status"] in ("pending", "requires_action"), refund["status"]
        refund["status"] = "succeeded"
        self.tell("charge.refund.updated", refund)
        self.tell("refund.updated", refund)

    @locked
    def fail_refund(self, refund_id: str, reason: str = "expired_or_canceled_card", status: str = "failed") -> None:
        """The bank returns a refund, even one that has succeeded. The money is the organiser's again."""
        refund = self.refunds[refund_id]
        assert refund["status"] not in ("failed", "canceled"), refund["status"]
        refund |= {"status": status, "failure_reason": reason}
        self.intents[refund["payment_intent"]]["refunded"] -= refund["amount"]
        self.tell("charge.refund.updated", refund)
        self.tell("refund.updated", refund)
        if status == "failed":
            self.tell("refund.failed", refund)

    @locked
    def dispute(self, payment_id: str, amount: int | None = None) -> Document:
        """The buyer contests an amount: by default the whole payment, even if a part was refunded."""
        intent = self.intents[payment_id]
        dispute = {
            "id": new_id("du"),
            "object": "dispute",
            "amount": intent["amount_received"] if amount is None else amount,
            "charge": intent["latest_charge"],
            "created": self.now(),
            "currency": intent["currency"],
            "evidence_details": {"due_by": self.now() + EVIDENCE_S},
            "metadata": {},
            "payment_intent": payment_id,
            "reason": "fraudulent",
            "status": "needs_response",
        }
        for refund in self.refunds_of(payment_id):
            if refund["status"] == "pending":
                self.fail_refund(refund["id"], "charge_for_pending_refund_disputed")
        dispute["balance_transactions"] = [{"amount": -dispute["amount"], "currency": intent["currency"]}]
        self.disputes.append(dispute)
        self.tell("charge.dispute.created", dispute)
        return dispute

    @locked
    def close_dispute(self, status: str, payment_id: str | None = None) -> None:
        """The bank decides the newest dispute, of all or of one payment."""
        dispute = (self.disputes_of(payment_id) if payment_id else self.disputes)[-1]
        dispute["status"] = status
        self.tell("charge.dispute.closed", dispute)

    def reinstate(self, payment_id: str, amount: int) -> None:
        """The bank returns money of the newest dispute. It counts as lost unless all of it comes back."""
        with self.lock:
            dispute = self.disputes_of(payment_id)[-1]
            dispute["balance_transactions"].append({"amount": amount, "currency": dispute["currency"]})
            dispute["status"] = "lost" if withheld(dispute) else "won"
            self.tell("charge.dispute.funds_reinstated", dispute)

    def catch_up(self) -> None:
        """Close the sessions and cancel the authorisations whose time is over."""
        with self.lock:
            now = self.now()
            for session in self.sessions.values():
                if session["status"] == "open" and session["expires_at"] <= now:
                    self.close_session(session)
            for intent in self.intents.values():
                if intent["status"] == "requires_capture" and intent["created"] + AUTHORISATION_S <= now:
                    self.cancel_intent(intent, "automatic")

    def close_session(self, session: Document) -> None:
        session |= {"status": "expired", "url": None}
        if session["payment_intent"]:
            self.cancel_intent(self.intents[session["payment_intent"]], "automatic")
        self.tell("checkout.session.expired", session)

    def cancel_intent(self, intent: Document, reason: str | None) -> None:
        intent |= {"status": "canceled", "amount_capturable": 0, "cancellation_reason": reason}
        self.tell("payment_intent.canceled", intent)

    def capture_intent(self, intent: Document, amount: int) -> None:
        intent |= {"status": "succeeded", "amount_capturable": 0, "amount_received": amount}
        for session in self.sessions.values():
            if session["payment_intent"] == intent["id"]:
                session["payment_status"] = "paid"
        self.tell("payment_intent.succeeded", intent)

    def now(self) -> int:
        return int(self.clock())

    def refunds_of(self, payment_id: str) -> list[Document]:
        """Oldest first."""
        return [each for each in list(self.refunds.values()) if each["payment_intent"] == payment_id]

    def disputes_of(self, payment_id: str) -> list[Document]:
        """Oldest first."""
        return [each for each in self.disputes if each["payment_intent"] == payment_id]

    def charge_of(self, intent: Document) -> Document:
        """`amount_refunded` counts pending refunds, and falls when one fails."""
        return {
            "id": intent["latest_charge"],
            "object": "charge",
            "amount": intent["amount"],
            "amount_captured": intent["amount_received"],
            "amount_refunded": intent["refunded"],
            "captured": intent["status"] == "succeeded",
            "currency": intent["currency"],
            "disputed": bool(self.disputes_of(intent["id"])),
            "metadata": dict(intent["metadata"]),
            "payment_intent": intent["id"],
            "refunded": 0 < intent["amount_received"] == intent["refunded"],
        }

    def tell(self, kind: str, about: Document) -> None:
        if kind.startswith(self.reported):
            event = {"id": new_id("evt"), "object": "event", "api_version": stripe.api_version, "created": self.now()}
            event["livemode"] = self.is_live
            self.events.append(event | {"type": kind, "data": {"object": shown(about)}})

    def _intent_of(self, session: Document) -> Document:
        """A session gets its PaymentIntent at the buyer's first attempt."""
        if not session["payment_intent"]:
            session["payment_intent"] = payment_id = new_id("pi")
            self.intents[payment_id] = {
                "id": payment_id,
                "object": "payment_intent",
                "amount": session["amount_total"],
                "amount_capturable": 0,
                "amount_received": 0,
                "capture_method": session["intent_data"].get("capture_method", "automatic_async"),
                "created": self.now(),
                "currency": session["currency"],
                "latest_charge": None,
                "livemode": session["livemode"],
                "metadata": session["intent_data"].get("metadata", {}),
                "status": "requires_payment_method",
                "refunded": 0,
            }
        return self.intents[session["payment_intent"]]

    def _accept(self, intent: Document) -> None:
        if intent["capture_method"] == "manual":
            intent |= {"status": "requires_capture", "amount_capturable": intent["amount"], "created": self.now()}
            self.tell("payment_intent.amount_capturable_updated", intent)
        else:
            self.capture_intent(intent, intent["amount"])

    def _reject(self, intent: Document) -> None:
        error = {"type": "card_error", "code": "card_declined", "message": "Your card was declined."}
        intent |= {"status": "requires_payment_method", "latest_charge": new_id("ch"), "last_payment_error": error}
        self.tell("payment_intent.payment_failed", intent)


def withheld(dispute: Document) -> int:
    return -sum(each["amount"] for each in dispute["balance_transactions"])
