"""The stand-in keeps the rules that Stripe documents. Other tests rely on them."""

from urllib.parse import urlencode

import pytest
import stripe as official

from tests.plugins.frontrow.stripe_mock import KEY, StripeMock

SESSIONS, REFUNDS = "/v1/checkout/sessions", "/v1/refunds"
PRICE = "line_items[0][price_data]"
DAY_S = 86_400


def session_form(amount=5000, currency="eur"):
    return {
        "mode": "payment",
        "success_url": "https://tickets.example.org",
        "line_items[0][quantity]": 1,
        f"{PRICE}[currency]": currency,
        f"{PRICE}[unit_amount]": amount,
        f"{PRICE}[product_data][name]": "The Lighthouse",
    }


def call(stripe, method, target, form=(), key="key"):
    headers = {"authorization": f"Bearer {KEY}", "stripe-version": official.api_version, "idempotency-key": key}
    return stripe.answer(method, target, headers, urlencode(form).encode())


def paid(stripe, **more):
    return stripe.pay(call(stripe, "POST", SESSIONS, session_form() | more, "session")[1]["id"])


@pytest.mark.parametrize(("status", "then"), [(500, 500), (400, 400), (429, 200), (401, 200)])
def test_error_is_replayed_for_a_day_if_execution_began(status, then):
    stripe = StripeMock()
    stripe.fail("session", status)
    assert [call(stripe, "POST", SESSIONS, session_form())[0] for _ in range(2)] == [status, then]
    assert call(stripe, "POST", SESSIONS, session_form(600))[1]["error"]["type"] == "idempotency_error"
    stripe.age(DAY_S)
    assert call(stripe, "POST", SESSIONS, session_form(600))[0] == 200


@pytest.mark.parametrize(
    "form",
    [
        session_form() | {"expires": 1},
        session_form() | {"api_key": KEY},
        session_form() | {f"{PRICE}[amount]": 1},
        session_form() | {"locale": "xx"},
        session_form() | {"payment_intent_data[capture_method]": "later"},
        session_form() | {"expires_at": 60},
        session_form(49),
        session_form(5001, "kwd"),
        session_form(5010, "isk"),
    ],
)
def test_invalid_parameters_are_refused_and_noted(form):
    stripe = StripeMock()
    assert (call(stripe, "POST", SESSIONS, form)[0], len(stripe.mistakes), stripe.sessions) == (400, 1, {})


def test_session_and_authorisation_lapse():
    stripe = StripeMock()
    payment = paid(stripe, **{"payment_intent_data[capture_method]": "manual"})
    session = call(stripe, "POST", SESSIONS, session_form())[1]["id"]
    stripe.age(DAY_S)
    assert (stripe.pay(session), stripe.intents[payment]["status"]) == (None, "requires_capture")
    stripe.age(6 * DAY_S)
    assert call(stripe, "POST", f"/v1/payment_intents/{payment}/capture")[0] == 400


def test_failed_refund_leaves_the_charge_and_a_dispute_blocks_the_next():
    stripe = StripeMock()
    payment = paid(stripe)
    first, second = stripe.refund(payment, 1000), stripe.refund(payment, 300)
    stripe.fail_refund(first["id"])
    intent = call(stripe, "GET", f"/v1/payment_intents/{payment}?expand[]=latest_charge")[1]
    assert intent["latest_charge"]["amount_refunded"] == 300
    pages = [call(stripe, "GET", f"{REFUNDS}?limit=1{more}")[1] for more in ("", f"&starting_after={second['id']}")]
    assert [(page["data"], page["has_more"]) for page in pages] == [([second], True), ([first], False)]
    stripe.dispute(payment)
    assert call(stripe, "POST", REFUNDS, {"payment_intent": payment})[1]["error"]["code"] == "charge_disputed"
