"""Stripe as a payment provider: buyers pay on Stripe's own page, and cards are only charged for seats that are theirs.

An order has a Checkout Session, whose PaymentIntent is captured by hand. Stripe's page needs no script of Stripe's on
ours, and card numbers never come here.
"""

import uuid
from dataclasses import replace
from typing import Any, Final

from host.api import HttpProblem, OutcomeUnknown, Postgres
from plugins.frontrow.core.money import plain_amount
from plugins.frontrow.core.payment import Payment, ProviderRefund
from plugins.frontrow.last_answer import LastAnswer
from plugins.frontrow.orders.disputes import save_dispute
from plugins.frontrow.orders.payments import KeyRefused, NotStarted, ProviderError, Refused
from plugins.frontrow.orders.refund_states import is_about_dispute
from plugins.frontrow.orders.return_urls import ways_back
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.orders.stripe.api import StripeApi
from plugins.frontrow.orders.stripe.currencies import minimum_of, to_stripe, unit_of
from plugins.frontrow.orders.stripe.objects import chargeback_of, dispute_of, payment_of, payment_of_session, refund_of
from plugins.frontrow.sale.performances import zone_of
from plugins.frontrow.texts import date_and_time

INTENTS: Final = "/v1/payment_intents"
SESSIONS: Final = "/v1/checkout/sessions"
DISPUTES: Final = "/v1/disputes"
REFUNDS: Final = "/v1/refunds"
PAGE_GRACE_S: Final = 35 * 60
"""Stripe closes a payment page this long after the time to pay, if FrontRow cannot. It demands at least 30 minutes."""
PAGE_S_MAX: Final = 23 * 3600
"""Stripe closes every payment page after 24 hours."""
TEST_AMOUNT: Final = 100_000
"""The amount of the test's payment page, as Stripe counts. Nobody sees that page."""

_CURRENCY: Final = "SELECT currency FROM frontrow.events WHERE is_public AND currency <> '' ORDER BY id DESC LIMIT 1"
_SESSION: Final = "SELECT session_id, attempt FROM frontrow.stripe_sessions WHERE order_id = %s"
# An attempt that ended in an error has no session.
_KEEP_SESSION: Final = """
INSERT INTO frontrow.stripe_sessions AS known (order_id, session_id, attempt, livemode) VALUES (%s, %s, %s, %s)
    ON CONFLICT (order_id) DO UPDATE
   SET session_id = excluded.session_id, attempt = excluded.attempt, livemode = excluded.livemode
 WHERE known.attempt < excluded.attempt OR known.attempt = excluded.attempt AND known.session_id = ''
"""
_ABOUT: Final = """
SELECT event.name, paid.event_id, paid.buyer_email, paid.language, extract(epoch FROM paid.pay_by)::bigint,
       extract(epoch FROM paid.pay_by - paid.created_at)::bigint, known.starts_at, coalesce(known.time_zone, 'UTC'),
       paid.return_url
  FROM frontrow.orders AS paid JOIN frontrow.events AS event ON event.id = paid.event_id
  LEFT JOIN frontrow.performances AS known ON known.event_id = event.id WHERE paid.id = %s
"""


class StripeProvider:
    def __init__(self, api: StripeApi, postgres: Postgres, public_url: str, pages: LastAnswer | None = None) -> None:
        self._pages = pages or LastAnswer(postgres, "payment page")
        self._api = api
        self._postgres = postgres
        self._public_url = public_url.rstrip("/")

    def unit(self, currency: str) -> int:
        return unit_of(currency)

    def chargeable(self, price: int, currency: str) -> int:
        if 0 < price < (least := minimum_of(currency)):
            text = f"an online payment must be at least {plain_amount(least, currency)} {currency}"
            raise HttpProblem(422, text, type="amount-too-small", title="Amount too small", minimum=least)
        return price - price % unit_of(currency)

    async def check_key(self) -> None:
        """Make a request that changes nothing. Raises `Refused` and `OutcomeUnknown`."""
        await self._api.get(SESSIONS, limit="1")

    async def check_page(self) -> None:
        """Open and close a payment page, which a read-only key or an inactive account cannot. Raises as `check_key`."""
        form = _item("Test", TEST_AMOUNT, await self._postgres.fetch_value(_CURRENCY) or "EUR", "card")
        try:
            session = await self._api.post(SESSIONS, str(uuid.uuid4()), form | {"success_url": self._public_url})
        except Refused as refused:
            if refused.code == "amount_too_small":
                return
            raise
        await self._change(f"{SESSIONS}/{session['id']}/expire", {})

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        """Let the buyer pay at `url`. `card` means nothing here: it is typed on Stripe's page."""
        try:
            payment = await self.find(order_id)
            if payment is None or not (payment.has_money or payment.is_pending):
                payment = await self._open_page(order_id, amount, currency, method, payment)
        except (Refused, OutcomeUnknown) as error:
            code = error.code if isinstance(error, Refused) else ""
            if code == "email_invalid":
                text = "the payment provider does not accept this e-mail address"
                raise HttpProblem(422, text, errors=[{"pointer": "#/details/email", "detail": text}]) from None
            if code == "amount_too_small":
                raise HttpProblem(422, str(error), type="amount-too-small", title="Amount too small") from None
            if not isinstance(error, KeyRefused):
                await self._pages.note(str(error))
            # The buyer has not seen a page, so this call has moved no money.
            raise NotStarted(str(error)) from error
        await self._pages.note()
        return payment

    async def find(self, order_id: str) -> Payment | None:
        if (session := await self._session(order_id)) is None:
            return None
        return payment_of_session(session, order_id, await self._refunds(session.get("payment_intent"), order_id))

    async def close(self, order_id: str) -> None:
        session = await self._session(order_id)
        if session is not None and session["status"] == "open":
            await self._change(f"{SESSIONS}/{session['id']}/expire", {})

    async def capture(self, payment_id: str, amount: int) -> Payment:
        intent, reason = await self._intent(payment_id), ""
        if intent["status"] == "requires_capture":
            form = {"amount_to_capture": to_stripe(amount, intent["currency"])}
            reason = await self._change(f"{INTENTS}/{payment_id}/capture", form)
            intent = await self._intent(payment_id)
        if intent["status"] == "processing":
            raise OutcomeUnknown("Stripe is still processing the payment")
        if intent["status"] != "succeeded":
            raise Refused(reason or f"the payment is {intent['status']}")
        return payment_of(intent)

    async def void(self, payment_id: str) -> Payment:
        intent, reason = await self._intent(payment_id), ""
        if intent["status"] not in ("canceled", "succeeded"):
            reason = await self._change(f"{INTENTS}/{payment_id}/cancel", {})
            intent = await self._intent(payment_id)
        if intent["status"] != "canceled":
            raise Refused(reason or f"the payment is {intent['status']}")
        return payment_of(intent)

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        intent = await self._intent(payment_id)
        refunds, currency = await self._refunds(intent), intent["currency"].upper()
        under_way = sum(each.amount for each in refunds if each.state != "failed")
        missing = min(amount, payment_of(intent).captured) - under_way
        if missing <= 0:
            return payment_of(intent, refunds)
        if missing < unit_of(currency):
            raise Refused(f"Stripe cannot refund {plain_amount(missing, currency)} {currency}")
        form: dict[str, str | int] = {
            "payment_intent": payment_id,
            "amount": to_stripe(missing - missing % unit_of(currency), currency),
        }
        if refund_id:
            form["metadata[refund_id]"] = refund_id
        # Without an id, the key names the refunds so far: Stripe accepts only one of two requests that start there.
        key = f"refund-{refund_id or f'{payment_id}-{len(refunds)}'}-{attempt}"
        try:
            made = replace(refund_of(await self._api.post(REFUNDS, key, form)), refund_id=refund_id)
        except Refused as refused:
            is_lost = any(not each.can_fail for each in refunds)
            # These refusals pass, so the refund stays requested.
            if refused.code == "balance_insufficient" or (
                is_about_dispute(refused.code + refused.reason) and not is_lost
            ):
                raise ProviderError(refused.reason) from None
            raise
        return payment_of(intent, [*(each for each in refunds if each.id != made.id), made])

    async def _open_page(self, order_id: str, amount: int, currency: str, method: str, old: Payment | None) -> Payment:
        """Create the order's next Checkout Session. Buyers only get the address of the session that is stored."""
        session_id, attempt = await self._postgres.fetch_one(_SESSION, [order_id]) or ("", 0)
        if session_id and (old is None or await self.find(order_id) != old):
            return await self._stored_page(order_id)
        form = await self._form(order_id, amount, currency, method)
        try:
            session = await self._api.post(SESSIONS, f"session-{order_id}-{attempt + 1}", form)
        except Refused, ProviderError:
            await self._postgres.execute(_KEEP_SESSION, [order_id, "", attempt + 1, None])
            raise
        if await self._postgres.execute(_KEEP_SESSION, [order_id, session["id"], attempt + 1, session.get("livemode")]):
            return payment_of_session(session, order_id)
        return await self._stored_page(order_id)

    async def _stored_page(self, order_id: str) -> Payment:
        if (payment := await self.find(order_id)) is None:
            raise OutcomeUnknown("another request is creating the payment page")
        return payment

    async def _form(self, order_id: str, amount: int, currency: str, method: str) -> dict[str, str | int]:
        row = await self._postgres.fetch_one(_ABOUT, [order_id])
        if row is None:
            # The worker remembers an order that the database has lost, in a failover to an asynchronous standby.
            raise NoOrder("there is no such order")
        name, event_id, email, language, pay_by, pay_s, starts_at, zone, return_url = row
        paid_url, cancel_url = ways_back(self._public_url, return_url, order_id, event_id, language)
        if starts_at:
            name += f" · {date_and_time(starts_at.astimezone(zone_of(zone)), language)}"
        form = _item(name, to_stripe(amount, currency), currency, method) | {
            "client_reference_id": order_id,
            "success_url": paid_url,
            "cancel_url": cancel_url,
            "locale": language,
            "payment_intent_data[metadata][order_id]": order_id,
        }
        if pay_s + PAGE_GRACE_S <= PAGE_S_MAX:
            form["expires_at"] = pay_by + PAGE_GRACE_S
        if email:
            form["customer_email"] = email
        return form

    async def _change(self, path: str, form: dict[str, Any]) -> str:
        """Make a change that an object's state allows only once, so each try has a new key. Returns any refusal."""
        try:
            await self._api.post(path, str(uuid.uuid4()), form)
        except Refused as refused:
            return refused.reason
        return ""

    async def _session(self, order_id: str) -> dict[str, Any] | None:
        session_id = await self._postgres.fetch_value(_SESSION, [order_id])
        if not session_id:
            return None
        return await self._api.get(f"{SESSIONS}/{session_id}", **{"expand[]": "payment_intent.latest_charge"})

    async def _intent(self, payment_id: str) -> dict[str, Any]:
        return await self._api.get(f"{INTENTS}/{payment_id}", **{"expand[]": "latest_charge"})

    async def _refunds(self, intent: dict[str, Any] | None, order_id: str = "") -> list[ProviderRefund]:
        """The refunds and lost disputes of a payment. With an order, stores its disputes: a webhook may be lost."""
        if not intent or not intent["amount_received"]:
            return []
        found = list(map(refund_of, await self._api.get_all(REFUNDS, payment_intent=intent["id"])))
        if (intent.get("latest_charge") or {}).get("disputed"):
            disputes = await self._api.get_all(DISPUTES, payment_intent=intent["id"])
            found += [chargeback_of(each) for each in disputes if each["status"] in ("lost", "won")]
            for each in disputes if order_id else ():
                await save_dispute(self._postgres, replace(dispute_of(each), order_id=order_id))
        return found


def _item(name: str, amount: int, currency: str, method: str) -> dict[str, str | int]:
    """What a payment page sells. Stripe's receipts and dashboard show the description."""
    return {
        "mode": "payment",
        # Managed Payments is for digital goods. Some accounts have it on by default, and then refuse tickets.
        "managed_payments[enabled]": "false",
        "line_items[0][quantity]": 1,
        "line_items[0][price_data][currency]": currency.lower(),
        "line_items[0][price_data][unit_amount]": amount,
        "line_items[0][price_data][product_data][name]": name,
        "payment_intent_data[description]": name,
        "payment_intent_data[capture_method]": "manual" if method == "card" else "automatic",
    }
