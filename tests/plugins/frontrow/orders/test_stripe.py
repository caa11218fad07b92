"""Orders paid at a mock of Stripe, which speaks its documented wire format on loopback."""

from contextlib import suppress

import pytest
import trio

from plugins.frontrow.core.sale_invariants import COUNT_ALL
from plugins.frontrow.orders.disputes import open_disputes
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.reconciliation import reconcile
from plugins.frontrow.orders.stripe.provider import from_stripe, to_stripe
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock

REPORTS = "/api/frontrow/payments/stripe"


@pytest.fixture
async def stripe():
    mock = StripeMock()
    async with trio.open_nursery() as nursery:
        mock.address = await nursery.start(mock.run)
        yield mock
        nursery.cancel_scope.cancel("the test is over")


@pytest.fixture
async def shop(stripe, postgres_url, redis_url, tmp_path, monkeypatch):
    monkeypatch.setenv("STRIPE_KEY", KEY)
    monkeypatch.setenv("STRIPE_WEBHOOK_SECRET", WEBHOOK_SECRET)
    settings = {
        "stripe_url": stripe.address,
        "stripe_key": {"env": "STRIPE_KEY"},
        "stripe_webhook_secret": {"env": "STRIPE_WEBHOOK_SECRET"},
        "public_url": "https://tickets.example.org",
    }
    async with open_front_row(postgres_url, redis_url, tmp_path, **settings) as front_row:
        yield await opened(front_row)


async def go_to_pay(shop, order):
    """Press "Pay": the session of Stripe where the buyer is sent."""
    answer = await shop.pay(order)
    assert answer.status_code == 202, answer.text
    return answer.json()["pay_url"].rpartition("/")[2]


async def report(shop, stripe, *events):
    for event in events:
        body, headers = stripe.signed(event)
        answer = await shop.client.post(REPORTS, content=body, headers=headers)
        assert answer.status_code == 200, answer.text


async def check_money(shop, stripe):
    """The money at Stripe is that of the orders, and all invariants hold."""
    assert set(await shop.front_row.ctx.postgres.fetch_one(COUNT_ALL)) == {0}
    checkout = shop.front_row.orders.checkout
    assert (await reconcile(checkout.store, checkout.provider)).differences == []


async def test_buyer_pays_at_stripe_and_the_card_is_charged_for_seats_that_are_theirs(shop, stripe):
    order = await shop.order(0, 1)
    session = await go_to_pay(shop, order)
    assert await go_to_pay(shop, order) == session, "pressed twice, it is one payment"
    form = stripe.sessions[session]["form"]
    assert form["success_url"] == f"https://tickets.example.org/frontrow/orders/{order['id']}?paid=1&lang=en"
    assert (form["line_items[0][price_data][unit_amount]"], form["line_items[0][price_data][currency]"]) == (
        "10000",
        "eur",
    )
    stripe.pay(session)
    await report(shop, stripe, stripe.events[0])
    paid = await shop.until(order, "confirmed")
    assert (paid["captured"], await shop.owner(0)) == (10000, order["id"])
    assert stripe.intents[paid["payment_id"]]["status"] == "succeeded"
    await check_money(shop, stripe)


async def test_events_that_come_twice_and_in_any_order_count_once(shop, stripe):
    order = await shop.order(0)
    stripe.pay(await go_to_pay(shop, order))
    await report(shop, stripe, stripe.events[0])
    await shop.until(order, "confirmed")
    await shop.front_row.orders.checkout.refund(order["id"], "ill")
    await shop.until(order, "refunded")
    await report(shop, stripe, *reversed(stripe.events), *stripe.events)
    assert {name: (await shop.see(order))[name] for name in ("state", "captured", "refunded")} == {
        "state": "refunded",
        "captured": 5000,
        "refunded": 5000,
    }
    await check_money(shop, stripe)


async def test_buyer_who_comes_back_before_the_event_is_not_kept_waiting(shop, stripe):
    order = await shop.order(0)
    stripe.pay(await go_to_pay(shop, order))
    await shop.front_row.orders.checkout.check_payment_soon(order["id"])
    await shop.until(order, "confirmed")


async def test_lost_answers_charge_nobody_twice(shop, stripe):
    order = await shop.order(0)
    stripe.lost_answers = 1
    assert "pay_url" not in (await shop.pay(order)).json()
    stripe.pay(await go_to_pay(shop, order))
    stripe.lost_answers = 1
    await report(shop, stripe, stripe.events[0])
    await shop.resume_pending()
    await shop.until(order, "confirmed")
    assert len(stripe.sessions) == 1
    await check_money(shop, stripe)


async def test_money_for_seats_that_are_gone_is_released(shop, stripe):
    late = await shop.order(0)
    session = await go_to_pay(shop, late)
    await shop.expire(late)
    other = await shop.order(0, buyer="bob")
    stripe.pay(await go_to_pay(shop, other))
    await report(shop, stripe, stripe.events[-1])
    await shop.until(other, "confirmed")
    stripe.pay(session)
    await report(shop, stripe, stripe.events[-1])
    await shop.until(late, "voided")
    assert {intent["status"] for intent in stripe.intents.values()} == {"succeeded", "canceled"}
    await check_money(shop, stripe)


async def test_card_that_is_refused_late_gives_way_to_another(shop, stripe):
    order = await shop.order(0)
    stripe.refuses_captures = True
    stripe.pay(await go_to_pay(shop, order))
    await report(shop, stripe, stripe.events[0])
    await shop.until(order, "unpaid")
    stripe.refuses_captures = False
    stripe.pay(await go_to_pay(shop, order))
    await report(shop, stripe, stripe.events[-1])
    await shop.until(order, "confirmed")
    await check_money(shop, stripe)


async def test_only_events_that_stripe_signed_are_believed(shop, stripe):
    order = await shop.order(0)
    stripe.pay(await go_to_pay(shop, order))
    body, headers = stripe.signed(stripe.events[0], "whsec_another")
    assert (await shop.client.post(REPORTS, content=body, headers=headers)).status_code == 401
    assert (await shop.client.post(REPORTS, content=body)).status_code == 401
    assert (await shop.see(order))["state"] == "held"
    body, headers = stripe.signed({"id": "evt_1", "type": "x"})
    assert (await shop.client.post(REPORTS, content=body, headers=headers)).status_code == 400
    # An account may have other payments than those of this box office.
    about = {"object": "payment_intent", "metadata": {"order_id": "1042"}}
    await report(shop, stripe, {"id": "evt_2", "type": "payment_intent.succeeded", "data": {"object": about}})


async def bought(shop, stripe, *places):
    order = await shop.order(*places)
    stripe.pay(await go_to_pay(shop, order))
    await report(shop, stripe, stripe.events[-1])
    return await shop.until(order, "confirmed")


async def test_buyer_whose_card_was_declined_can_return_to_stripes_page(shop, stripe):
    order = await shop.order(0)
    stripe.decline(session := await go_to_pay(shop, order))
    assert await go_to_pay(shop, order) == session


async def test_two_partial_refunds_at_once_do_not_add_up(shop, stripe):
    payment_id, provider = (await bought(shop, stripe, 0))["payment_id"], shop.front_row.orders.checkout.provider

    async def refund_until(total):
        with suppress(Refused):
            await provider.refund(payment_id, total)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(refund_until, 1000)
        nursery.start_soon(refund_until, 2000)
    assert (await provider.refund(payment_id, 2000)).refunded == 2000


async def test_refunds_in_stripes_dashboard_reach_the_order(shop, stripe):
    order = await bought(shop, stripe, 0, 1)
    stripe.refund(order["payment_id"], 1500)
    await report(shop, stripe, stripe.events[-1], stripe.events[-1])
    assert ((await shop.see(order))["price"], await shop.owner(0)) == (8500, order["id"])
    await check_money(shop, stripe)
    stripe.refund(order["payment_id"], 8500)
    await report(shop, stripe, *reversed(stripe.events))
    assert ((await shop.until(order, "refunded"))["refunded"], await shop.owner(0)) == (10000, None)
    await check_money(shop, stripe)


@pytest.mark.parametrize(("status", "state"), [("won", "confirmed"), ("lost", "refunded")])
async def test_only_a_lost_dispute_cancels_the_tickets(shop, stripe, status, state):
    order, postgres = await bought(shop, stripe, 0), shop.front_row.ctx.postgres
    stripe.dispute(order["payment_id"])
    await report(shop, stripe, stripe.events[-1])
    assert [(each.order_id, each.amount) for each in await open_disputes(postgres)] == [(order["id"], 5000)]
    stripe.close_dispute(status)
    await report(shop, stripe, *reversed(stripe.events))
    await shop.until(order, state)
    assert await open_disputes(postgres) == []
    assert stripe.intents[order["payment_id"]]["refunded"] == 0, "the buyer must not get the money twice"
    await check_money(shop, stripe)


@pytest.mark.parametrize(
    ("amount", "currency", "told"), [(8800, "JPY", 8800), (12340, "KWD", 12340), (50, "ISK", 5000)]
)
def test_sums_are_told_as_stripe_counts_them(amount, currency, told):
    assert (to_stripe(amount, currency), from_stripe(told, currency.lower())) == (told, amount)
