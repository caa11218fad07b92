"""Money that comes late, or for an order that is over; and refunds."""

import json

import pytest
import trio

from plugins.frontrow.orders.payments import PATH
from plugins.frontrow.orders.simulated.ledger import Ledger
from plugins.frontrow.orders.simulated.provider import SimulatedProvider
from plugins.frontrow.orders.store import Transition
from tests.plugins.frontrow.shop import ORDERS, opened
from tests.plugins.frontrow.small_venue import hold


async def test_time_that_is_over_gives_the_seats_back(shop):
    order = await shop.order(0)
    await shop.expire(order)
    await shop.hold(0, buyer="bob")
    late = await shop.pay(order)
    assert (late.status_code, late.json()["type"]) == (409, "expired")


async def test_late_money_claims_again_while_nobody_has_the_seats(shop):
    order = await shop.order(0)
    assert (await shop.pay(order, "late")).status_code == 202
    await shop.expire(order)
    shop.hurry(order)
    seen = await shop.until(order, "confirmed")
    assert "expired" in [step["state"] for step in seen["steps"]]
    assert await shop.owner(0) == order["id"]


@pytest.mark.parametrize(("method", "states", "money"), [
    ("card", ("voided",), (0, 0)),
    ("instant", ("refunded",), (5000, 5000)),
])  # fmt: skip
async def test_late_money_goes_back_when_somebody_has_the_seats(shop, method, states, money):
    order = await shop.order(0, method=method)
    await shop.pay(order, "late")
    await shop.expire(order)
    other = await shop.order(0, buyer="bob")
    assert (await shop.pay(other)).json()["state"] == "confirmed"
    shop.hurry(order)
    await shop.until(order, *states)
    entry = await shop.ledger(order)
    assert (entry.captured, entry.refunded) == money
    assert await shop.owner(0) == other["id"]
    assert (await shop.pay(order)).json()["type"] == "seats-gone"


async def test_late_money_leaves_a_newer_hold_alone(shop):
    """Nobody owns the seat yet, but somebody was promised it."""
    order = await shop.order(0)
    await shop.pay(order, "late")
    await shop.expire(order)
    token = await shop.hold(0, buyer="bob")
    shop.hurry(order)
    await shop.until(order, "voided")
    made = await shop.client.post(ORDERS, json={"token": token, "buyer": "bob"})
    assert (await shop.pay(made.json())).json()["state"] == "confirmed"


async def test_money_for_an_order_that_was_given_up_goes_back(shop):
    order = await shop.order(0)
    await shop.pay(order, "late")
    assert (await shop.client.delete(order["url"])).json()["state"] == "cancelled"
    shop.hurry(order)
    await shop.until(order, "voided")
    assert await shop.owner(0) is None


async def test_money_for_an_order_that_another_host_gave_up_goes_back(shop):
    """This host knows the order as it made it, and pays without looking."""
    order = await shop.order(0)
    await shop.front_row.orders.checkout.store.apply(Transition(order["id"], "cancel"))
    answer = await shop.pay(order)
    assert (answer.status_code, answer.json()["type"]) == (409, "seats-gone")
    await shop.until(order, "voided")
    assert (await shop.ledger(order)).captured == 0
    assert await shop.owner(0) is None


async def test_report_of_money_that_is_known_is_noted_without_touching_the_order(shop):
    order = await shop.order(0)
    await shop.pay(order)

    async def version():
        return await shop.value("SELECT xmin::text || ctid::text FROM frontrow.orders WHERE id = %s", order["id"])

    before = await version()
    await shop.report(order, "payment.captured", event="evt_again", authorised=5000, captured=5000)
    assert await shop.value("SELECT count(*) FROM frontrow.payment_events WHERE id = 'evt_again'") == 1
    assert await version() == before


async def test_flaky_card_fails_one_refund_however_often_the_provider_restarts(shop):
    order = await shop.order(0)
    await shop.pay(order, "refund-flaky")
    body = json.dumps({"payment_id": (await shop.ledger(order)).id, "amount": 5000}).encode()
    ctx, statuses = shop.front_row.ctx, []
    for _ in range(2):
        async with trio.open_nursery() as nursery:
            provider = SimulatedProvider(Ledger(ctx.postgres), ctx.http, b"secret")
            await nursery.start(provider.run)
            status, _ = await provider.handle("POST", f"{PATH}/refund", {}, body)
            statuses.append(status)
            nursery.cancel_scope.cancel()
    assert statuses == [503, 200]


async def test_refund_puts_the_seats_on_sale_and_the_money_back(shop):
    order = await shop.order(0, 1)
    await shop.pay(order, "refund-flaky")
    refunding, has_moved = await shop.front_row.orders.checkout.refund(order["id"], "the show is off")
    assert has_moved
    assert refunding.state in ("refunding", "refunded")
    assert await shop.owner(0) is None
    again = await shop.order(0, 1, buyer="bob")
    assert (await shop.pay(again)).json()["state"] == "confirmed"
    await shop.resume_pending()
    await shop.until(order, "refunded")
    entry = await shop.ledger(order)
    assert (entry.captured, entry.refunded) == (10_000, 10_000)
    assert (await shop.front_row.orders.checkout.refund(order["id"], "again"))[1] is False


async def test_refunded_area_and_allowance_come_back(front_row):
    shop = await opened(front_row, most=3)
    order = await shop.order(area=shop.area, quantity=3)
    await shop.pay(order)
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).json()["type"] == "limit"
    await front_row.orders.checkout.refund(order["id"], "ill")
    assert await shop.value("SELECT sold FROM frontrow.areas WHERE id = %s", shop.area) == 0
    assert (await hold(shop.client, shop.event_id, *shop.seats[:3])).status_code == 201


async def test_money_in_time_for_a_performance_that_was_just_cancelled_goes_back(shop):
    order = await shop.order(0)
    cancel = "INSERT INTO frontrow.performances (event_id, cancelled_at) VALUES (%s, now())"
    await shop.front_row.ctx.postgres.execute(cancel, [shop.event_id])
    await shop.pay(order)
    assert (await shop.until(order, "voided"))["reason"] == "the performance was cancelled"
    assert await shop.owner(0) is None
