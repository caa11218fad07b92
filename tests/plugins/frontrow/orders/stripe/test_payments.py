"""Orders paid at a mock of Stripe, which speaks its documented wire format on loopback."""

import uuid
from contextlib import suppress

import pytest
import trio

from host.api import HttpProblem, ServiceUnavailable
from plugins.frontrow.orders.disputes import disputes_of
from plugins.frontrow.orders.payments import ProviderError
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.orders.stripe.currencies import from_stripe, to_stripe
from plugins.frontrow.service import Plugin
from tests.plugins.frontrow.orders.stripe.steps import REPORTS, bought, check_money, go_to_pay, report
from tests.plugins.frontrow.tickets.kit import DATE
from tests.waiting import eventually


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
    await shop.pay(order)
    stripe.pay(await go_to_pay(shop, order))
    stripe.lost_answers = 1
    await report(shop, stripe, stripe.events[0])
    await shop.until_resumed(order, "confirmed")
    assert len(stripe.sessions) == 1
    await check_money(shop, stripe)


async def test_money_for_seats_that_are_gone_is_released(shop, stripe):
    late = await shop.order(0)
    session = await go_to_pay(shop, late)
    stripe.fail("expire", times=100)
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


async def test_buyer_whose_card_was_declined_can_return_to_stripes_page(shop, stripe):
    order = await shop.order(0)
    stripe.decline(session := await go_to_pay(shop, order))
    assert await go_to_pay(shop, order) == session


async def test_two_partial_refunds_at_once_do_not_add_up(shop, stripe):
    payment_id, provider = (await bought(shop, stripe, 0))["payment_id"], shop.front_row.orders.checkout.provider

    async def refund_until(total):
        # If both have read the same refunds, they share a key, and Stripe turns the second request away.
        with suppress(ProviderError):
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
    assert [(each.state, each.amount) for each in await disputes_of(postgres, order["id"])] == [("open", 5000)]
    stripe.close_dispute(status)
    await report(shop, stripe, *reversed(stripe.events))
    await shop.until(order, state)
    assert [each.state for each in await disputes_of(postgres, order["id"])] == [status]
    assert stripe.intents[order["payment_id"]]["refunded"] == 0, "the buyer must not get the money twice"
    await check_money(shop, stripe)


@pytest.mark.parametrize(
    ("amount", "currency", "told"),
    [(8800, "JPY", 8800), (12340, "KWD", 12340), (50, "ISK", 5000), (500_000, "MGA", 5000), (1250, "IQD", 125)],
)
def test_sums_are_told_as_stripe_counts_them(amount, currency, told):
    assert (to_stripe(amount, currency), from_stripe(told, currency.lower())) == (told, amount)


async def test_price_is_rounded_to_stripes_unit_and_refused_below_its_minimum(shop):
    chargeable = shop.front_row.orders.checkout.provider.chargeable
    prices = [(50, "EUR"), (30, "GBP"), (12_345, "KWD"), (500_050, "MGA")]
    assert [chargeable(*price) for price in prices] == [50, 30, 12_340, 500_000]
    for price in [(49, "EUR"), (17_499, "HUF"), (49, "JPY"), (9, "KWD")]:
        with pytest.raises(HttpProblem, match="at least"):
            chargeable(*price)


@pytest.mark.parametrize("is_after_effect", [False, True])
async def test_error_that_stripe_replays_stops_neither_the_page_nor_the_capture(shop, stripe, is_after_effect):
    order = await shop.order(0)
    stripe.fail("session", is_after_effect=is_after_effect)
    refused = await shop.pay(order, key="same")
    assert (refused.status_code, refused.json()["type"]) == (503, "payment-unavailable")
    assert (await shop.pay(order, key="same")).status_code == 202
    stripe.fail("capture", is_after_effect=is_after_effect)
    stripe.pay(await go_to_pay(shop, order))
    await report(shop, stripe, stripe.events[-1])
    await shop.until_resumed(order, "confirmed")
    await check_money(shop, stripe)


async def test_payment_page_ends_with_its_order(shop, stripe):
    expired, cancelled, after_an_error = [await shop.order(place) for place in range(3)]
    pages = [await go_to_pay(shop, order) for order in (expired, cancelled, after_an_error)]
    await shop.expire(expired)
    await shop.client.delete(cancelled["url"])
    stripe.fail("expire")
    await shop.client.delete(after_an_error["url"])

    async def are_closed():
        await shop.resume_pending()
        return {stripe.sessions[page]["status"] for page in pages} == {"expired"}

    await eventually(are_closed)


@pytest.mark.parametrize(
    "end",
    [
        "INSERT INTO frontrow.performances (event_id, cancelled_at) VALUES (%s, now() - interval '1 month')",
        "INSERT INTO frontrow.performances (event_id, starts_at) VALUES (%s, now() - interval '1 minute')",
    ],
    ids=["cancelled", "begun"],
)
@pytest.mark.parametrize(("method", "state"), [("card", "voided"), ("instant", "refunded")])
async def test_late_money_goes_back_once_the_sale_is_over(shop, stripe, end, method, state):
    order = await shop.order(0, method=method)
    page = await go_to_pay(shop, order)
    stripe.fail("expire", times=100)
    await shop.expire(order)
    await shop.front_row.ctx.postgres.execute(end, [shop.event_id])
    stripe.pay(page)
    await report(shop, stripe, stripe.events[-1])
    ended = await shop.until(order, state)
    assert (ended["captured"], await shop.owner(0)) == (ended["refunded"], None)
    await check_money(shop, stripe)


async def test_buyer_whose_bank_is_slow_gets_no_second_page(shop, stripe):
    order = await shop.order(0, method="instant")
    payment = stripe.pay(await go_to_pay(shop, order), is_slow=True)
    assert "pay_url" not in (await shop.pay(order)).json()
    await shop.expire(order)
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.orders SET tries = 5000")
    await shop.resume_pending()
    stripe.finish_payment(payment)
    await shop.until_resumed(order, "confirmed")
    assert len(stripe.sessions) == 1


@pytest.mark.parametrize(("is_after_effect", "state"), [(False, "voided"), (True, "refunded")])
async def test_office_ends_an_order_whose_capture_is_stuck(shop, stripe, is_after_effect, state):
    order = await shop.order(0)
    stripe.pay(await go_to_pay(shop, order))
    stripe.fail("capture", is_after_effect=is_after_effect, times=100)
    await report(shop, stripe, stripe.events[-1])

    async def has_failed():
        return shop.front_row.orders.checkout.tally.payments_unknown

    await eventually(has_failed)
    await shop.front_row.office.operators.end(order["id"], "stuck", "ada")
    await shop.until(order, state)
    assert await shop.owner(0) is None
    await check_money(shop, stripe)


async def test_refused_key_is_reported_until_stripe_accepts_it_again(shop, stripe):
    key, stripe.key = stripe.key, "sk_test_rolled"
    status = shop.front_row.orders.payment_status
    assert (await shop.pay(await shop.order(0))).status_code == 503
    assert "Stripe answered 401" in await status.problem()
    plugin = Plugin(shop.front_row.ctx)
    plugin._front_row = shop.front_row
    with pytest.raises(ServiceUnavailable, match="401"):
        await plugin.check_attention("payments")
    stripe.key = key
    assert (await status.test(), await status.problem()) == ("", "")


async def test_card_is_not_charged_for_a_performance_that_was_cancelled_during_the_payment(shop, stripe):
    order = await shop.order(0)
    page = await go_to_pay(shop, order)
    # Without `refunds_until`, no background task ends the order first.
    cancel = "INSERT INTO frontrow.performances (event_id, cancelled_at) VALUES (%s, now())"
    await shop.front_row.ctx.postgres.execute(cancel, [shop.event_id])
    stripe.pay(page)
    await report(shop, stripe, stripe.events[-1])
    ended = await shop.until(order, "voided", "confirmed")
    assert (ended["state"], ended["captured"]) == ("voided", 0)


async def test_an_order_that_a_failover_lost_gets_no_payment_page(shop, stripe):
    with pytest.raises(NoOrder):
        await shop.front_row.orders.checkout.provider.authorise(str(uuid.uuid4()), 5000, "EUR", "card", "")
    assert stripe.sessions == {}


async def test_buyer_corrects_an_address_and_pays_on_a_page_that_names_the_date(shop, stripe):
    await shop.front_row.ctx.postgres.execute(DATE, [shop.event_id])
    body = {"token": await shop.hold(0), "buyer": "ann", "name": "Zoë", "language": "de"}
    refused = await shop.client.post("/api/frontrow/orders", json=body | {"email": "zoe@example"})
    assert [each["pointer"] for each in refused.json()["errors"]] == ["#/email"]
    order = (await shop.client.post("/api/frontrow/orders", json=body | {"email": "zoe@example.c"})).json()
    assert [each["pointer"] for each in (await shop.pay(order)).json()["errors"]] == ["#/details/email"]

    async def pay_as(email):
        return await shop.client.post(f"{order['url']}/payment", json={"details": {"email": email}})

    for email in ("zeo@example.org", "zoe@example.org", "zoe@example.org"):
        assert (await pay_as(email)).status_code == 202
    old, new = stripe.sessions.values()
    assert (old["status"], new["form"]["customer_email"]) == ("expired", "zoe@example.org")
    for name in ("line_items[0][price_data][product_data][name]", "payment_intent_data[description]"):
        assert new["form"][name] == "Gala · Freitag, 15. Januar 2083, 20:00"
    stripe.pay(new["id"])
    await shop.until_resumed(order, "confirmed")
    await pay_as("late@example.org")
    assert await shop.front_row.tickets.tickets.contact(order["id"]) == ("Zoë", "zoe@example.org", "de")


async def test_payment_page_turns_managed_payments_off(shop, stripe):
    session = await go_to_pay(shop, await shop.order(0))
    assert session in stripe.sessions
    forms = [request.form for request in stripe.requests if request.call == "session"]
    assert {form["managed_payments[enabled]"] for form in forms} == {"false"}
