"""Stripe as a payment provider: buyers pay on Stripe's own page, and cards are only charged for seats that are theirs.

An order has a Checkout Session, whose PaymentIntent is captured by hand. Stripe's page needs no script of Stripe's on
ours, and card numbers never come here.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from plugins.frontrow.core.payment import Payment
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.stripe.api import StripeApi

if TYPE_CHECKING:
    from host.api import Postgres

INTENTS: Final = "/v1/payment_intents"
SESSIONS: Final = "/v1/checkout/sessions"
DISPUTES: Final = "/v1/disputes"
REFUNDS: Final = "/v1/refunds"

_HUNDREDFOLD: Final = frozenset({"ISK", "UGX"})
"""Currencies without decimals that Stripe counts in hundredths (https://docs.stripe.com/currencies)."""
_SESSION: Final = "SELECT session_id, attempt FROM frontrow.stripe_sessions WHERE order_id = %s"
_KEEP_SESSION: Final = """
INSERT INTO frontrow.stripe_sessions (order_id, session_id, attempt) VALUES (%s, %s, %s)
    ON CONFLICT (order_id) DO UPDATE SET session_id = excluded.session_id, attempt = excluded.attempt
"""
_ABOUT: Final = """
SELECT event.name, paid.event_id, paid.buyer_email, paid.language
  FROM frontrow.orders AS paid JOIN frontrow.events AS event ON event.id = paid.event_id WHERE paid.id = %s
"""


class StripeProvider:
    """See `PaymentProvider`."""

    def __init__(self, api: StripeApi, postgres: "Postgres", public_url: str) -> None:
        self._api = api
        self._postgres = postgres
        self._public_url = public_url.rstrip("/")

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        """Let the buyer pay at `url`. `card` means nothing here: it is typed on Stripe's page."""
        session_id, attempt = await self._postgres.fetch_one(_SESSION, [order_id]) or ("", 0)
        if session_id:
            session = await self._session(session_id)
            payment = _payment(session, order_id, amount)
            if payment.has_money or session["status"] == "open":
                return payment
        name, event_id, email, language = await self._postgres.fetch_one(_ABOUT, [order_id]) or ("", 0, "", "auto")
        form: dict[str, str | int] = {
            "mode": "payment",
            "client_reference_id": order_id,
            "success_url": f"{self._public_url}/frontrow/orders/{order_id}?paid=1&lang={language}",
            "cancel_url": f"{self._public_url}/frontrow/events/{event_id}?lang={language}",
            "locale": language,
            "line_items[0][quantity]": 1,
            "line_items[0][price_data][currency]": currency.lower(),
            "line_items[0][price_data][unit_amount]": to_stripe(amount, currency),
            "line_items[0][price_data][product_data][name]": name,
            "payment_intent_data[capture_method]": "manual" if method == "card" else "automatic",
            "payment_intent_data[metadata][order_id]": order_id,
        }
        if email:
            form["customer_email"] = email
        session = await self._api.post(SESSIONS, f"session-{order_id}-{attempt + 1}", form)
        await self._postgres.execute(_KEEP_SESSION, [order_id, session["id"], attempt + 1])
        return _payment(session, order_id, amount)

    async def find(self, order_id: str) -> Payment | None:
        row = await self._postgres.fetch_one(_SESSION, [order_id])
        return None if row is None else _payment(await self._session(row[0]), order_id)

    async def capture(self, payment_id: str, amount: int) -> Payment:
        intent = await self._intent(payment_id)
        if intent["status"] == "requires_capture":
            form = {"amount_to_capture": to_stripe(amount, intent["currency"])}
            await self._api.post(f"{INTENTS}/{payment_id}/capture", f"capture-{payment_id}", form)
            intent = await self._intent(payment_id)
        if intent["status"] != "succeeded":
            raise Refused(f"the payment is {intent['status']}")
        return payment_of(intent)

    async def void(self, payment_id: str) -> Payment:
        intent = await self._intent(payment_id)
        if intent["status"] not in ("canceled", "succeeded"):
            await self._api.post(f"{INTENTS}/{payment_id}/cancel", f"cancel-{payment_id}", {})
            intent = await self._intent(payment_id)
        if intent["status"] != "canceled":
            raise Refused(f"the payment is {intent['status']}")
        return payment_of(intent)

    async def refund(self, payment_id: str, amount: int) -> Payment:
        payment = payment_of(intent := await self._intent(payment_id))
        if (missing := min(amount, payment.captured) - payment.refunded) > 0:
            # The key names what is refunded so far: Stripe accepts only one of two refunds that start from there.
            form: dict[str, str | int] = {
                "payment_intent": payment_id,
                "amount": to_stripe(missing, intent["currency"]),
            }
            await self._api.post(REFUNDS, f"refund-{payment_id}-{payment.refunded}", form)
            payment = payment_of(await self._intent(payment_id))
        return payment

    async def _session(self, session_id: str) -> dict[str, Any]:
        session = await self._api.get(f"{SESSIONS}/{session_id}", **{"expand[]": "payment_intent.latest_charge"})
        if session.get("payment_intent"):
            await self._add_chargebacks(session["payment_intent"])
        return session

    async def _intent(self, payment_id: str) -> dict[str, Any]:
        intent = await self._api.get(f"{INTENTS}/{payment_id}", **{"expand[]": "latest_charge"})
        await self._add_chargebacks(intent)
        return intent

    async def _add_chargebacks(self, intent: dict[str, Any]) -> None:
        """Count lost disputes as refunded: the buyer has that money back, and must not get it twice."""
        charge = intent.get("latest_charge")
        if charge and charge.get("disputed"):
            disputes = (await self._api.get(DISPUTES, payment_intent=intent["id"]))["data"]
            charge["amount_refunded"] += sum(each["amount"] for each in disputes if each["status"] == "lost")


def to_stripe(amount: int, currency: str) -> int:
    """A sum as Stripe counts it."""
    return amount * 100 if currency.upper() in _HUNDREDFOLD else amount


def from_stripe(amount: int, currency: str) -> int:
    """A sum of Stripe's in the currency's smallest unit."""
    return amount // 100 if currency.upper() in _HUNDREDFOLD else amount


def payment_of(intent: dict[str, Any]) -> Payment:
    """A PaymentIntent as a payment. What was refunded is known only when its `latest_charge` is expanded."""
    currency, charge = intent["currency"], intent.get("latest_charge")
    captured = from_stripe(intent["amount_received"], currency)
    refunded = min(from_stripe(charge["amount_refunded"], currency), captured) if isinstance(charge, dict) else 0
    authorised = max(from_stripe(intent["amount_capturable"], currency), captured)
    state = {"requires_capture": "authorised", "succeeded": "captured", "canceled": "voided"}.get(intent["status"])
    if captured and refunded == captured:
        state = "refunded"
    order_id, amount = intent["metadata"].get("order_id", ""), from_stripe(intent["amount"], currency)
    return Payment(intent["id"], order_id, amount, state or "pending", authorised, captured, refunded)


def _payment(session: dict[str, Any], order_id: str, amount: int = 0) -> Payment:
    """A Checkout Session as a payment. It has a PaymentIntent once the buyer has tried a card."""
    if isinstance(session.get("payment_intent"), dict):
        return replace(payment_of(session["payment_intent"]), url=session.get("url") or "")
    state = "pending" if session["status"] == "open" else "declined"
    return Payment(session["id"], order_id, amount, state, 0, 0, 0, url=session.get("url") or "")
