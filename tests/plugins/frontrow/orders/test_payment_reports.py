"""Reports of the payment provider: repeated, in any order, forged, or about nobody's order."""

import uuid

import trio

from tests.plugins.frontrow.shop import event_of


async def test_report_counts_once_however_often_it_comes(shop, monkeypatch):
    async def never(payment_id, amount):
        await trio.sleep_forever()

    # The provider knows nothing of this payment; asked for the money, it would say so while the reports come.
    monkeypatch.setattr(shop.front_row.orders.checkout.provider, "capture", never)
    order = await shop.order(0)
    answers = [await shop.report(order, "payment.authorised", event="evt_1", authorised=5000) for _ in range(3)]
    assert [answer.json()["noted"] for answer in answers] == [True, False, False]
    assert await shop.value("SELECT count(*) FROM frontrow.payment_events WHERE order_id = %s", order["id"]) == 1


async def test_events_that_come_in_one_report_are_each_noted_once(shop):
    orders = [await shop.order(place, method="instant") for place in (0, 1)]
    events = [event_of(order, "payment.captured", authorised=5000, captured=5000) for order in orders]
    first, again = [await shop.send_report({"events": events}) for _ in range(2)]
    assert [answer.json()["noted"] for answer in (first, again)] == [2, 0]
    for order in orders:
        await shop.until(order, "confirmed")


async def test_report_with_an_event_of_nobodys_order_is_404_and_the_others_are_noted(shop):
    order = await shop.order(0, method="instant")
    events = [
        event_of(order, "payment.captured", authorised=5000, captured=5000),
        event_of(order | {"id": str(uuid.uuid4())}, "payment.captured"),
    ]
    assert (await shop.send_report({"events": events})).status_code == 404
    await shop.until(order, "confirmed")


async def test_reports_in_the_wrong_order_end_where_the_right_order_does(shop):
    order = await shop.order(0, method="instant")
    await shop.report(order, "payment.captured", authorised=5000, captured=5000)
    await shop.report(order, "payment.authorised", authorised=5000)
    assert (await shop.until(order, "confirmed"))["captured"] == 5000


async def test_report_for_a_cancelled_order_turns_into_a_void_or_refund(shop):
    order = await shop.order(0)
    await shop.client.delete(order["url"])
    await shop.report(order, "payment.authorised", authorised=5000)
    assert (await shop.see(order))["state"] == "voiding"


async def test_report_that_is_not_the_providers_is_401_and_changes_nothing(shop):
    order = await shop.order(0)
    assert (await shop.report(order, "payment.authorised", secret=b"forged", authorised=5000)).status_code == 401
    assert (await shop.see(order))["state"] == "held"


async def test_report_for_nobodys_order_is_404(shop):
    order = (await shop.order(0)) | {"id": str(uuid.uuid4())}
    assert (await shop.report(order, "payment.authorised", authorised=5000)).status_code == 404


async def test_report_with_a_nul_in_a_text_is_400(shop):
    event = event_of(await shop.order(0), "payment.authorised")
    for name in ("id", "type", "payment_id"):
        assert (await shop.send_report(event | {name: "a\x00"})).status_code == 400
