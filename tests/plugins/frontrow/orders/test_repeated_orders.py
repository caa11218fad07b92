"""A second order for one hold, and details that correct an order: they take effect, or the answer names them."""

import pytest

from tests.plugins.frontrow.shop import ORDERS

FIRST = {"buyer": "ann", "name": "First", "email": "typo@example.org"}
OFFERS = """
WITH voucher AS (INSERT INTO frontrow.vouchers (code, percent) VALUES ('HALF', 50), ('ALL', 100))
INSERT INTO frontrow.reductions (event_id, tier, name, price) VALUES (%s, 'gold', 'Child', 2000)
"""


@pytest.fixture
async def order(shop):
    """Sends an order for one hold of two seats, which are held in descending order."""
    await shop.front_row.ctx.postgres.execute(OFFERS, [shop.event_id])
    shop.front_row.sale.venues.forget(shop.event_id)
    token = await shop.hold(1, 0)

    async def send(key=None, **fields):
        headers = {"idempotency-key": key} if key else {}
        return await shop.client.post(ORDERS, json={"token": token} | FIRST | fields, headers=headers)

    return send


async def details_of(shop, made):
    return await shop.front_row.orders.checkout.details(made["id"])


@pytest.mark.parametrize(
    "fields",
    [{}, {"voucher": "ha-lf", "reductions": ["Child"], "holders": ["Kim"], "method": "instant"}, {"voucher": "all"}],
)
async def test_true_retry_gets_its_order_before_and_after_the_payment(shop, order, fields):
    made = (await order("key", **fields)).json()
    answers = [await order(key, **fields) for key in ("key", "another", None)]
    await shop.pay(made)
    answers += [await order(key, **fields) for key in ("key", "a-third", None)]
    for answer in answers:
        assert (answer.status_code, answer.json()["id"]) == (201, made["id"])
        assert "ignored" not in answer.json()
    assert answers[0].json() == made


@pytest.mark.parametrize(
    ("field", "value"),
    [("voucher", "half"), ("voucher", "nosuchcode"), ("reductions", ["Child"]), ("method", "instant")],
)
async def test_other_terms_are_refused_by_name_and_change_nothing(shop, order, field, value):
    made = (await order()).json()
    answer = await order(name="Second", **{field: value})
    assert (answer.status_code, answer.json()["type"], answer.json()["fields"]) == (409, "order-exists", [field])
    assert answer.json()["order"]["id"] == made["id"]
    assert (await details_of(shop, made))["name"] == "First"


async def test_other_details_take_effect_until_the_payment_and_are_then_named(shop, order):
    made = (await order("key")).json()
    assert (await order("key", name="Second")).json()["type"] == "idempotency-mismatch"
    assert "ignored" not in (await order(email="right@example.org")).json()
    await shop.pay(made)
    assert (await order(voucher="half")).json()["ignored"] == ["voucher", "email"]
    assert (await order("key")).json() == made
    paid = await shop.client.post(f"{made['url']}/payment", json={"details": {"name": "Late", "language": "en"}})
    assert (paid.status_code, paid.json()["ignored"]) == (200, ["name"])
    details = await details_of(shop, made)
    assert (details["name"], details["email"]) == ("First", "right@example.org")


async def test_name_for_one_seat_leaves_the_other_names(shop, order):
    made = (await order(holders=["Kim", "Lou"])).json()
    details = {"holders_by_seat": {str(shop.seats[0]): "New"}}
    paid = await shop.client.post(f"{made['url']}/payment", json={"details": details})
    assert "ignored" not in paid.json()
    assert (await details_of(shop, made))["holders"] == ["Kim", "New"]
