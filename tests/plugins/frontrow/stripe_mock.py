"""A mock of Stripe on loopback: no money moves.

It answers in the wire format that https://docs.stripe.com/api documents for Checkout Sessions, PaymentIntents, refunds,
disputes, errors, idempotency keys and signed events, as far as FrontRow uses them. The tests play the buyer.
"""

import json
import re
import time
import uuid
from typing import Any
from urllib.parse import parse_qsl

import trio

from plugins.frontrow.core.signature import sign
from plugins.frontrow.orders.simulated.server import serve_loopback

KEY, WEBHOOK_SECRET = "sk_test_mock", "whsec_mock"


class StripeMock:
    """`run` serves it. `events` has all that it would report, oldest first."""

    def __init__(self) -> None:
        self.address = ""
        self.sessions: dict[str, dict[str, Any]] = {}
        self.intents: dict[str, dict[str, Any]] = {}
        self.events: list[dict[str, Any]] = []
        self.answers: dict[str, tuple[int, Any]] = {}
        self.forms: dict[str, dict[str, str]] = {}
        self.disputes: list[dict[str, Any]] = []
        self.refuses_captures = False
        self.lost_answers = 0
        """So many answers to what changes something get lost."""

    async def run(self, *, task_status: trio.TaskStatus[str]) -> None:
        """Serve until cancelled; `started` with the address."""
        async with trio.open_nursery() as nursery:
            port = await nursery.start(lambda **started: serve_loopback(self.handle, **started))
            self.address = f"http://127.0.0.1:{port}"
            task_status.started(self.address)

    async def handle(self, method: str, target: str, headers: Any, body: bytes) -> tuple[int, Any] | None:
        if headers.get("authorization") != f"Bearer {KEY}":
            return 401, {"error": {"type": "invalid_request_error", "message": "Invalid API Key provided"}}
        path, _, query = target.partition("?")
        if method == "GET":
            return self._read(path, dict(parse_qsl(query)))
        key, form = headers["idempotency-key"], dict(parse_qsl(body.decode()))
        if self.forms.setdefault(key, form) != form:
            return 400, {"error": {"type": "idempotency_error", "message": "The key was used with other parameters"}}
        if key not in self.answers:
            self.answers[key] = self._change(path, form)
        if self.lost_answers:
            self.lost_answers -= 1
            return None
        return self.answers[key]

    def pay(self, session_id: str) -> None:
        """The buyer pays on Stripe's page with a good card."""
        session = self.sessions[session_id]
        form, is_manual = session["form"], session["form"]["payment_intent_data[capture_method]"] == "manual"
        amount = session["amount_total"]
        intent = {
            "id": f"pi_{uuid.uuid4().hex}",
            "object": "payment_intent",
            "amount": amount,
            "amount_capturable": amount if is_manual else 0,
            "amount_received": 0 if is_manual else amount,
            "currency": session["currency"],
            "latest_charge": f"ch_{uuid.uuid4().hex}",
            "metadata": {"order_id": form["payment_intent_data[metadata][order_id]"]},
            "status": "requires_capture" if is_manual else "succeeded",
            "refunded": 0,
        }
        self.intents[intent["id"]] = intent
        session |= {"status": "complete", "payment_intent": intent["id"], "url": None}
        self._tell("payment_intent.amount_capturable_updated" if is_manual else "payment_intent.succeeded", intent)

    def decline(self, session_id: str) -> None:
        """The buyer's bank declines the card on Stripe's page. The session stays open."""
        session = self.sessions[session_id]
        url = session["url"]
        self.pay(session_id)
        self.events.pop()
        session |= {"status": "open", "url": url}
        self.intents[session["payment_intent"]] |= {"status": "requires_payment_method", "amount_capturable": 0}

    def refund(self, payment_id: str, amount: int) -> None:
        """The organiser refunds in Stripe's dashboard."""
        self._change("/v1/refunds", {"payment_intent": payment_id, "amount": str(amount)})

    def dispute(self, payment_id: str) -> None:
        """The buyer contests the whole payment."""
        intent = self.intents[payment_id]
        self.disputes.append(
            {
                "id": f"du_{uuid.uuid4().hex}",
                "object": "dispute",
                "amount": intent["amount"],
                "currency": intent["currency"],
                "evidence_details": {"due_by": 4_000_000_000},
                "metadata": {},
                "payment_intent": payment_id,
                "reason": "fraudulent",
                "status": "needs_response",
            }
        )
        self._tell("charge.dispute.created", self.disputes[-1])

    def close_dispute(self, status: str) -> None:
        """The bank decides the newest dispute."""
        self.disputes[-1]["status"] = status
        self._tell("charge.dispute.closed", self.disputes[-1])

    def _disputes_of(self, payment_id: str) -> list[dict[str, Any]]:
        return [each for each in self.disputes if each["payment_intent"] == payment_id]

    def signed(self, event: dict[str, Any], secret: str = WEBHOOK_SECRET) -> tuple[bytes, dict[str, str]]:
        """The body and the headers with which an event is reported."""
        body = json.dumps(event).encode()
        return body, {"stripe-signature": sign(body, secret.encode(), round(time.time()))}

    def _read(self, path: str, query: dict[str, str]) -> tuple[int, Any]:
        if path == "/v1/disputes":
            return 200, {"object": "list", "data": self._disputes_of(query["payment_intent"]), "has_more": False}
        kind, found_id = path.rsplit("/", 1)
        if kind == "/v1/checkout/sessions" and found_id in self.sessions:
            session = self.sessions[found_id]
            intent = self.intents.get(session["payment_intent"] or "")
            return 200, _shown(session) | {"payment_intent": intent and self._expanded(intent)}
        if kind == "/v1/payment_intents" and found_id in self.intents:
            return 200, self._expanded(self.intents[found_id])
        return 404, {
            "error": {"type": "invalid_request_error", "code": "resource_missing", "message": "No such object"}
        }

    def _change(self, path: str, form: dict[str, str]) -> tuple[int, Any]:
        if path == "/v1/checkout/sessions":
            session_id = f"cs_test_{uuid.uuid4().hex}"
            self.sessions[session_id] = {
                "id": session_id,
                "object": "checkout.session",
                "amount_total": int(form["line_items[0][price_data][unit_amount]"]),
                "currency": form["line_items[0][price_data][currency]"],
                "payment_intent": None,
                "status": "open",
                "url": f"{self.address}/c/pay/{session_id}",
                "form": form,
            }
            return 200, _shown(self.sessions[session_id])
        if path == "/v1/refunds":
            intent = self.intents[form["payment_intent"]]
            if any(each["status"] != "won" for each in self._disputes_of(intent["id"])):
                return 400, {"error": {"type": "invalid_request_error", "code": "charge_disputed"}}
            intent["refunded"] += int(form["amount"])
            self._tell("charge.refunded", self._charge(intent))
            return 200, {"id": f"re_{uuid.uuid4().hex}", "object": "refund", "status": "succeeded"}
        found = re.fullmatch(r"/v1/payment_intents/(\w+)/(capture|cancel)", path)
        assert found is not None, path
        return self._settle(self.intents[found[1]], found[2], form)

    def _settle(self, intent: dict[str, Any], action: str, form: dict[str, str]) -> tuple[int, Any]:
        if intent["status"] != "requires_capture":
            error = {"type": "invalid_request_error", "code": "payment_intent_unexpected_state", "message": "No"}
            return 400, {"error": error}
        if action == "capture" and self.refuses_captures:
            error = {"type": "card_error", "code": "card_declined", "message": "Your card was declined."}
            return 402, {"error": error}
        is_captured = action == "capture"
        intent |= {
            "amount_capturable": 0,
            "amount_received": int(form["amount_to_capture"]) if is_captured else 0,
            "status": "succeeded" if is_captured else "canceled",
        }
        self._tell("payment_intent.succeeded" if is_captured else "payment_intent.canceled", intent)
        return 200, _shown(intent)

    def _tell(self, kind: str, about: dict[str, Any]) -> None:
        event = {"id": f"evt_{uuid.uuid4().hex}", "object": "event", "type": kind, "data": {"object": _shown(about)}}
        self.events.append(json.loads(json.dumps(event)))

    def _expanded(self, intent: dict[str, Any]) -> dict[str, Any]:
        return _shown(intent) | {"latest_charge": self._charge(intent)}

    def _charge(self, intent: dict[str, Any]) -> dict[str, Any]:
        return {
            "id": intent["latest_charge"],
            "object": "charge",
            "amount_captured": intent["amount_received"],
            "amount_refunded": intent["refunded"],
            "currency": intent["currency"],
            "disputed": bool(self._disputes_of(intent["id"])),
            "metadata": intent["metadata"],
            "payment_intent": intent["id"],
        }


def _shown(document: dict[str, Any]) -> dict[str, Any]:
    """An object without what only the mock knows."""
    return {name: value for name, value in document.items() if name not in ("form", "refunded")}
