"""Vouchers, from the office's form to the price on the ticket."""

import re

import trio

from tests.plugins.frontrow.office.app.kit import holds_all, sell
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.small_venue import open_house
from tests.plugins.frontrow.tickets.kit import buy, tickets_of


async def create(organiser, code, **fields):
    await organiser.see("/vouchers")
    return await organiser.send("/vouchers", **{"code": code, "value": "50", "unit": "%", "scope": ""} | fields)


async def order_with(shop, token, voucher):
    return (await shop.client.post(ORDERS, json={"token": token, "buyer": "ann", "voucher": voucher})).json()


async def test_tickets_exchanges_and_refunds_use_the_discounted_price(organiser, shop):
    await create(organiser, "Half")
    order = await buy(shop, 0, 1, voucher=" ha-lf")
    assert (await shop.ledger(order)).captured == 5000
    changes = shop.front_row.office.order_changes
    assert await changes.exchange(order["id"], [shop.seats[0]], [shop.seats[2]], "ada") == 0
    assert [ticket["price"] for ticket in await tickets_of(shop, order)] == ["€25.00", "€25.00"]
    assert await changes.give_back(order["id"], [shop.seats[1]], 0, "", "ada") == 2500
    await sell(organiser, shop, 3, voucher="wrong")
    assert "This voucher code is not valid" in organiser.text
    await sell(organiser, shop, 3, voucher="half")
    assert "Take 25.00 EUR" in organiser.text
    assert await holds_all(shop)


async def test_voucher_that_covers_everything_needs_no_payment_and_returns_with_a_refund(organiser, shop):
    await create(organiser, "GIFT", value="80", unit="EUR", uses_max="1")
    order = await buy(shop, 0, voucher="gift")
    assert (order["price"], await shop.ledger(order)) == (0, None)
    token = await shop.hold(1)
    assert (await order_with(shop, token, "gift"))["type"] == "voucher-used"
    await shop.front_row.orders.checkout.refund(order["id"], "ill")
    assert (await order_with(shop, token, "gift"))["price"] == 0
    assert await holds_all(shop)


async def test_rivals_cannot_exceed_the_limit_and_a_retry_takes_no_second_use(organiser, shop):
    await create(organiser, "TWO", uses_max="2")
    answers = {}

    async def order(token):
        answers[token] = await order_with(shop, token, "two")

    async with trio.open_nursery() as nursery:
        for token in [await shop.hold(place) for place in range(10)]:
            nursery.start_soon(order, token)
    won = {token: answer["id"] for token, answer in answers.items() if "id" in answer}
    assert len(won) == 2
    assert {token: (await order_with(shop, token, "two"))["id"] for token in won} == won


async def test_late_payment_cannot_use_a_voucher_that_has_passed_on(organiser, shop):
    await create(organiser, "ONE", uses_max="1")
    late = await order_with(shop, await shop.hold(0), "one")
    await shop.expire(late)
    await buy(shop, 1, voucher="one")
    await shop.front_row.orders.checkout.provider.authorise(late["id"], late["price"], "EUR", "card", "ok")
    assert (await shop.until(late, "voided", "confirmed"))["state"] == "voided"


async def test_voucher_counts_only_within_its_terms(organiser, shop):
    other, _, _ = await open_house(shop.client, name="Other")
    await create(organiser, "OLD")
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.vouchers SET last_day = '2020-01-01'")
    await create(organiser, "THERE", scope=f"event-{other}")
    await create(organiser, "HERE", scope=f"event-{shop.event_id}")
    await create(organiser, "OFF")
    await organiser.send(re.search(r"/vouchers/\d+", organiser.page.text)[0], active="")
    token = await shop.hold(0)
    for code, expected in {
        "old": "voucher-expired",
        "there": "voucher-unknown",
        "off": "voucher-unknown",
        "here": 2500,
    }.items():
        answer = (await shop.client.post("/api/frontrow/quotes", json={"token": token, "voucher": code})).json()
        assert answer.get("price", answer.get("type")) == expected
    assert "Another voucher has this code." in await create(organiser, "here")
    assert "A whole number from 1 to 100." in await create(organiser, "MORE", value="101")
    assert len(set(re.findall(r"\b[A-Z2-9]{10}\b", await create(organiser, "", count="5")))) == 5
