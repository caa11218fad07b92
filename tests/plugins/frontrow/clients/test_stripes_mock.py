"""Stripe's own mock judges each kind of request that FrontRow sends, and FrontRow reads its answers."""

import subprocess

import httpx
import pytest

from plugins.frontrow.orders.stripe.api import VERSION, StripeApi
from plugins.frontrow.orders.stripe.objects import dispute_of, payment_of, payment_of_session, refund_of
from tests.not_run import COULD_NOT_RUN
from tests.plugins.frontrow.clients.stripes_mock import API_VERSION, PROGRAM
from tests.plugins.frontrow.orders.stripe.conftest import shop as shop
from tests.plugins.frontrow.orders.stripe.conftest import stripe as stripe
from tests.plugins.frontrow.orders.stripe.steps import bought, go_to_pay, report
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.stripe_mock import TEST_KEY
from tests.plugins.frontrow.stripe_mock.calls import ROUTES
from tests.ports import free_port
from tests.waiting import eventually

pytestmark = pytest.mark.slow

NEVER_SENT = {"get_refund", "get_dispute"}


@pytest.fixture
async def judge():
    """A client of stripe-mock, which also refuses any other API version than its own."""
    if not PROGRAM.exists():
        pytest.skip(f"{COULD_NOT_RUN}stripe-mock is not installed: make test-clients-frontrow")
    address = f"127.0.0.1:{free_port()}"
    command = [PROGRAM, "-http-addr", address, "-strict-version-check"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:  # noqa: ASYNC220
        try:
            async with httpx.AsyncClient(base_url=f"http://{address}", trust_env=False) as client:

                async def is_up():
                    try:
                        return await client.get("/")
                    except httpx.ConnectError:
                        return None

                await eventually(is_up)
                yield client
        finally:
            process.kill()


async def play_every_call(shop, stripe):
    office = shop.front_row.office
    checkout = shop.front_row.orders.checkout
    assert await shop.front_row.orders.payment_status.test(with_page=True) == ""
    for place, (language, method) in enumerate([("de", "card"), ("fr", "instant"), ("es", "card")]):
        buyer = {"buyer": "ann", "name": "Zoë", "email": "zoe@example.org", "language": language, "method": method}
        order = (await shop.client.post(ORDERS, json=buyer | {"token": await shop.hold(place)})).json()
        await go_to_pay(shop, order)
        await checkout.cancel(order["id"])

    too_late = await shop.order(3)
    stripe.pay(await go_to_pay(shop, too_late))
    await office.operators.set_blocked(shop.event_id, [shop.seats[3]], True, "test")
    await report(shop, stripe, stripe.events[-1])
    await shop.until(too_late, "voided")

    stripe.calls.page_max = 1
    refunded = await bought(shop, stripe, 4, 5)
    stripe.refund(refunded["payment_id"], 100)
    await checkout.refund(refunded["id"], "by the house")
    await shop.until(refunded, "refunded")
    await checkout.refunds.compare(refunded["id"])

    disputed = await bought(shop, stripe, 6)
    stripe.dispute(disputed["payment_id"])
    await checkout.refunds.compare(disputed["id"])


async def test_stripe_accepts_every_request(judge, shop, stripe, monkeypatch):
    sent = []
    answer = stripe.answer

    def record(*request):
        sent.append(request)
        return answer(*request)

    monkeypatch.setattr(stripe, "answer", record)
    await play_every_call(shop, stripe)
    assert set(ROUTES) - {each.call for each in stripe.requests} == NEVER_SENT

    refusals = []
    for method, target, headers, body in list(sent):
        # stripe-mock takes only test keys.
        own = {"authorization": f"Bearer {TEST_KEY}", "stripe-version": API_VERSION}
        verdict = await judge.request(method, target, headers=headers | own, content=body)
        if verdict.status_code != 200:
            refusals.append(f"{method} {target}: {verdict.text}")
    assert refusals == []


def test_the_mock_knows_the_major_version_that_frontrow_asks_for():
    assert API_VERSION.partition(".")[2] == VERSION.partition(".")[2]


async def test_stripes_own_objects_can_be_read(judge, monkeypatch):
    monkeypatch.setattr("plugins.frontrow.orders.stripe.api.VERSION", API_VERSION)
    api = StripeApi(judge, str(judge.base_url), TEST_KEY, 30)
    session = await api.get("/v1/checkout/sessions/cs_1", **{"expand[]": "payment_intent.latest_charge"})
    assert session["livemode"] is False
    assert payment_of_session(session, "order").id == session["payment_intent"]["id"]
    assert payment_of(await api.get("/v1/payment_intents/pi_1")).id == "pi_1"
    (refund,) = await api.get_all("/v1/refunds", payment_intent="pi_1")
    assert refund_of(refund).amount == refund["amount"]
    (dispute,) = await api.get_all("/v1/disputes", payment_intent="pi_1")
    assert dispute_of(dispute).amount == dispute["amount"]
