"""The checkout on real servers and the simulated provider: every card, and payments that are repeated."""

import uuid

import pytest
import trio

from plugins.frontrow.orders.store import Transition
from tests.plugins.frontrow.seats.kit import until_blocked
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.small_venue import hold
from tests.waiting import eventually


async def test_way_from_hold_to_receipt(shop):
    order = await shop.order(0, 1)
    assert (order["state"], order["price"], order["currency"]) == ("held", 10_000, "EUR")
    assert 295_000 < order["left_ms"] <= 300_000
    paid = await shop.pay(order)
    assert (paid.status_code, paid.json()["state"]) == (200, "confirmed")
    assert [step["state"] for step in paid.json()["steps"]] == [
        "held",
        "authorised",
        "claimed",
        "captured",
        "confirmed",
    ]
    booking = (await shop.client.get(paid.json()["booking_url"])).json()
    assert booking["seats"] == sorted(shop.seats[:2])
    assert (await shop.ledger(order)).captured == 10_000
    kinds = await shop.value("SELECT array_agg(kind) FROM frontrow.outbox WHERE booking_id = %s", order["id"])
    assert kinds == ["booking.confirmed"]


async def test_area_is_paid_like_seats(shop):
    order = await shop.order(area=shop.area, quantity=3)
    assert (await shop.pay(order)).json()["state"] == "confirmed"
    assert await shop.value("SELECT sold FROM frontrow.areas WHERE id = %s", shop.area) == 3


async def test_booking_of_an_order_that_is_not_paid_is_none(shop):
    order = await shop.order(0)
    assert (await shop.client.get(f"/api/frontrow/bookings/{order['id']}")).status_code == 404


async def test_order_lengthens_its_hold_once_and_a_hold_has_one_order(shop):
    token = await shop.hold(0)
    body = {"token": token, "buyer": "ann"}
    first = (await shop.client.post(ORDERS, json=body)).json()
    key = shop.front_row.sale.box_office.holds.key(shop.event_id, shop.seats[0])
    redis = shop.front_row.ctx.redis
    assert 310_000 < await redis.pttl(key) <= 315_000
    await redis.pexpire(key, 1000)
    again = (await shop.client.post(ORDERS, json=body)).json()
    assert again["id"] == first["id"]
    assert await redis.pttl(key) <= 1000
    other = await shop.client.post(ORDERS, json=body | {"buyer": "bob"})
    assert (other.status_code, other.json()["type"]) == (409, "hold-lost")


async def test_order_of_a_hold_that_passed_on_is_refused(shop):
    token = await shop.hold(0)
    await shop.front_row.ctx.redis.flushdb()
    await shop.hold(0, buyer="bob")
    refused = await shop.client.post(ORDERS, json={"token": token, "buyer": "ann"})
    assert (refused.status_code, refused.json()["type"]) == (409, "hold-lost")


async def test_declined_card_leaves_the_order_to_another(shop):
    order = await shop.order(0)
    declined = await shop.pay(order, "declined")
    assert (declined.status_code, declined.json()["type"]) == (402, "payment-declined")
    assert (await shop.pay(order)).json()["state"] == "confirmed"


@pytest.mark.parametrize("card", ["slow", "twice", "webhook-first", "reordered"])
async def test_provider_that_is_slow_or_repeats_itself_is_paid_once(shop, card):
    order = await shop.order(0)
    paid = await shop.pay(order, card)
    assert paid.status_code in (200, 202)
    await shop.until(order, "confirmed")
    entry = await shop.ledger(order)
    assert (entry.captured, entry.refunded) == (5000, 0)

    async def reported():
        return await shop.value("SELECT count(*) FROM frontrow.payment_events WHERE kind = 'payment.captured'")

    assert await eventually(reported) == 1
    assert (await shop.see(order))["captured"] == 5000


async def test_answer_that_got_lost_is_202_and_then_found(shop):
    order = await shop.order(0)
    unknown = await shop.pay(order, "lost")
    assert (unknown.status_code, unknown.headers["location"]) == (202, order["url"])
    await shop.until(order, "confirmed")
    assert shop.front_row.orders.checkout.tally.payments_unknown >= 1


async def test_capture_whose_answer_got_lost_is_taken_once(shop):
    order = await shop.order(0)
    await shop.pay(order, "capture-lost")
    await shop.resume_pending()
    seen = await shop.until(order, "confirmed")
    assert (seen["captured"], (await shop.ledger(order)).captured) == (5000, 5000)


async def test_card_refused_at_the_capture_leaves_the_seats_to_another_card(shop):
    order = await shop.order(0)
    answer = await shop.pay(order, "capture-refused")
    assert (answer.status_code, answer.json()["type"]) == (402, "payment-declined")
    assert (await shop.ledger(order)).state == "voided", "nothing stays reserved"
    rival = await hold(shop.client, shop.event_id, shop.seats[0], buyer="bob")
    assert rival.status_code == 409
    paid = await shop.pay(order)
    assert (paid.status_code, paid.json()["state"]) == (200, "confirmed")
    assert (await shop.ledger(order)).captured == 5000
    assert await shop.owner(0) == order["id"]


async def test_card_refused_at_the_capture_and_money_that_comes_later_by_a_report(shop):
    order = await shop.order(0)
    await shop.pay(order, "capture-refused")
    assert (await shop.pay(order, "late")).status_code == 202
    shop.hurry(order)
    await shop.until(order, "confirmed")
    assert (await shop.ledger(order)).captured == 5000


async def test_report_of_the_card_that_was_refused_takes_no_money(shop):
    order = await shop.order(0)
    await shop.pay(order, "capture-refused")
    assert (await shop.report(order, "payment.authorised", authorised=5000)).status_code == 200
    await shop.resume_pending()
    assert (await shop.see(order))["state"] == "unpaid"


@pytest.mark.parametrize("state", ["expired", "cancelled"])
async def test_seats_of_a_refused_card_come_back_when_the_order_ends(shop, state):
    order = await shop.order(0)
    await shop.pay(order, "capture-refused")
    # A report of the card that came after the end would count as late money, and move the order on to "voided".
    kind = "payment.authorised"
    await eventually(lambda: shop.value("SELECT count(*) FROM frontrow.payment_events WHERE kind = %s", kind))
    if state == "expired":
        await shop.expire(order)
    else:
        assert (await shop.client.delete(order["url"])).json()["state"] == state
    assert await shop.owner(0) is None
    again = await shop.order(0, buyer="bob")
    assert (await shop.pay(again)).json()["state"] == "confirmed"


async def test_money_whose_answer_and_reports_got_lost_goes_back_when_the_order_was_given_up(shop):
    order = await shop.order(0)
    shop.front_row.orders.simulated.notify_url = ""
    assert (await shop.pay(order, "lost")).status_code == 202
    await shop.front_row.orders.checkout.store.apply(Transition(order["id"], "cancel", try_s=0))
    await shop.until(order, "voided")
    assert (await shop.ledger(order)).state == "voided"


async def test_step_that_came_second_answers_with_what_the_first_one_made(shop):
    """It waits for the order's row, and must not tell how the order stood before."""
    order, store = await shop.order(0), shop.front_row.orders.checkout.store
    seen = []

    async def expire():
        seen.append(await store.apply(Transition(order["id"], "expire")))

    async with trio.open_nursery() as nursery, shop.front_row.ctx.postgres.transaction() as connection:
        await connection.execute("UPDATE frontrow.orders SET state = 'cancelled' WHERE id = %s", [order["id"]])
        nursery.start_soon(expire)
        await until_blocked(shop.front_row.ctx.postgres, 1)
    assert [(found.state, has_moved) for found, has_moved in seen] == [("cancelled", False)]


async def test_payment_repeated_is_one_payment(shop):
    order = await shop.order(0)
    first, again = await shop.pay(order), await shop.pay(order)
    assert (first.json()["state"], again.json()["state"]) == ("confirmed", "confirmed")
    assert await shop.value("SELECT count(*) FROM frontrow.booking_seats") == 1


async def test_two_payments_at_once_are_one(shop):
    order = await shop.order(0)
    answers = []

    async def pay():
        answers.append(await shop.pay(order))

    async with trio.open_nursery() as nursery:
        for _ in range(5):
            nursery.start_soon(pay)
    await shop.until(order, "confirmed")
    assert (await shop.ledger(order)).captured == 5000
    assert {answer.status_code for answer in answers} <= {200, 202}


# Idempotency keys.


async def test_order_repeated_with_its_key_is_the_same_order(shop):
    token = await shop.hold(0)
    body, headers = {"token": token, "buyer": "ann"}, {"idempotency-key": "k"}
    first, again = [await shop.client.post(ORDERS, json=body, headers=headers) for _ in range(2)]
    assert (first.status_code, again.status_code) == (201, 201)
    assert first.json() == again.json()
    other = await shop.client.post(ORDERS, json=body | {"method": "instant"}, headers=headers)
    assert (other.status_code, other.json()["type"]) == (422, "idempotency-mismatch")


async def test_payment_repeated_with_its_key_gets_the_same_answer(shop):
    order = await shop.order(0)
    first, again = await shop.pay(order, "declined", key="k"), await shop.pay(order, "declined", key="k")
    assert (first.status_code, again.status_code) == (402, 402)
    assert (await shop.pay(order, "ok", key="k")).status_code == 422
    paid, same = await shop.pay(order, "ok", key="k2"), await shop.pay(order, "ok", key="k2")
    assert paid.json() == same.json()
    assert paid.json()["state"] == "confirmed"


@pytest.mark.parametrize(("method", "path", "body", "status"), [
    ("POST", "", {}, 422),
    ("POST", "", {"token": "x"}, 404),
    ("GET", "/x", None, 404),
    ("GET", f"/{uuid.UUID(int=1)}", None, 404),
    ("DELETE", f"/{uuid.UUID(int=1)}", None, 404),
    ("POST", f"/{uuid.UUID(int=1)}/payment", {}, 404),
    ("POST", f"/{uuid.UUID(int=1)}/payment", {"card": ""}, 422),
])  # fmt: skip
async def test_what_is_no_order_is_refused(shop, method, path, body, status):
    assert (await shop.client.request(method, ORDERS + path, json=body)).status_code == status


async def test_confirmed_order_is_not_given_up(shop):
    order = await shop.order(0)
    await shop.pay(order)
    refused = await shop.client.delete(order["url"])
    assert (refused.status_code, refused.json()["state"]) == (409, "confirmed")
