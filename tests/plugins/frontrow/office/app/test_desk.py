"""The desk sells, finds, changes and refunds orders, beside the public sale."""

import re

import pytest

from host.api import OutcomeUnknown
from plugins.frontrow.office import desk
from plugins.frontrow.seats import box_office
from tests.plugins.frontrow.office.app.kit import holds_all, sell
from tests.plugins.frontrow.small_venue import PLAN, hold, open_house
from tests.waiting import eventually

pytestmark = pytest.mark.usefixtures("real_money")


async def test_sale_at_the_desk_is_paid_at_once(organiser, shop):
    order_id = await sell(organiser, shop, 0, 6, name="Zoë Müller", email="zoe@mail.example")
    assert "Sold. Take 65.00 EUR." in organiser.text
    order = (await shop.client.get(f"/api/frontrow/orders/{order_id}")).json()
    assert (order["state"], order["captured"], order["method"]) == ("confirmed", 6500, "cash")
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).status_code == 409
    assert await holds_all(shop)


async def test_row_of_several_categories_is_one_row(organiser, shop):
    seats = [{"number": str(x), "x": x, "y": 5, "tier": "tin" if x == 2 else "gold"} for x in (1, 2, 3, 7)]
    circle = {"name": "Circle", "tier": "gold", "rows": [{"label": "A", "seats": seats}]}
    event_id, *_ = await open_house(shop.client, name="Mixed", plan=PLAN | {"sections": [*PLAN["sections"], circle]})
    assert " A 1 2 3 7 " in await organiser.see(f"/performances/{event_id}/sell?section=Circle")
    assert re.findall(r'seat-gap" title="(A \d)', organiser.page.text) == ["A 3"]


async def test_sale_whose_answer_is_lost_is_never_reported_as_failed(organiser, shop, monkeypatch):
    checkout = shop.front_row.orders.checkout
    monkeypatch.setattr(desk, "TRY_AGAIN_S", 0)
    advance = checkout.advance

    async def lose_the_answer(order, money=None):
        monkeypatch.setattr(checkout, "advance", advance)
        await advance(order, money)
        raise OutcomeUnknown("the connection broke")

    monkeypatch.setattr(checkout, "advance", lose_the_answer)
    await sell(organiser, shop, 0)
    assert "Sold. Take 50.00 EUR." in organiser.text

    async def undecided(*args, **kwargs):
        return box_office.UNKNOWN

    with monkeypatch.context() as patch:
        patch.setattr(box_office.BoxOffice, "book", undecided)
        order_id = await sell(organiser, shop, 1)
    assert "Do not sell the places again." in organiser.text
    await shop.resume_pending()
    await shop.until({"url": f"/api/frontrow/orders/{order_id}"}, "confirmed")
    assert "Sold. Take 50.00 EUR." in await organiser.see(f"/orders/{order_id}?undecided=1")


async def test_sale_that_loses_its_seat_owes_nothing(organiser, shop, monkeypatch):
    async def sold(*args, **kwargs):
        return box_office.SOLD

    monkeypatch.setattr(box_office.BoxOffice, "book", sold)
    await sell(organiser, shop, 0)
    assert "Choose again." in organiser.text
    assert await shop.value("SELECT state || ' ' || captured FROM frontrow.orders") == "voided 0"


async def test_each_refusal_names_its_cause(organiser, shop):
    await sell(organiser, shop, 0, method="free")
    assert "There is nothing to pay." in organiser.text
    await shop.hold(1)
    await shop.hold(area=shop.area, quantity=3)
    area = f"area-{shop.area}"
    for places, fields, cause in (
        ((0, 2), {}, "Already sold or reserved: Main A 1."),
        ((1, 2), {}, "Somebody is buying Main A 2 right now."),
        ((), {area: 3}, "Somebody is buying some of these places"),
        ((), {area: 26}, "Places left in this area: 5."),
        ((), {area: 201}, "A whole number from 0 to 200."),
        ((2,), {"area-0": 1}, "no such place"),
        ((2,), {"seen_total": 4000}, "The price has changed"),
        ((2,), {"method": "free", "seen_total": 5000}, "The price has changed"),
        ((2,), {"method": "free", "voucher": "THIRD"}, "Remove the voucher code."),
        ((2,), {"note": "By bus"}, "Only a reservation has"),
        ((0,), {"keep": "back"}, "Already sold or reserved: Main A 1."),
    ):
        await sell(organiser, shop, *places, **fields)
        assert cause in organiser.text
        assert "at least one" not in organiser.text
    assert await shop.value("SELECT count(*) FROM frontrow.orders") == 1
    assert await holds_all(shop)


async def test_desk_sells_kept_back_seats_while_the_sale_is_closed_and_without_a_limit(organiser, front_row, shop):
    await front_row.ctx.postgres.execute(
        "UPDATE frontrow.events SET places_per_buyer_max = 1, state = 'closed' WHERE id = %s", [shop.event_id]
    )
    order_id = await sell(organiser, shop, 10, 11)
    assert (await shop.client.get(f"/api/frontrow/orders/{order_id}")).json()["state"] == "confirmed"
    assert await holds_all(shop)


async def test_seats_are_kept_back_and_released(organiser, shop):
    path = f"/performances/{shop.event_id}/sell"
    await organiser.see(path)
    await organiser.send(path, keep="back", seat=str(shop.seats[0]))
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).json()["type"] == "blocked"
    await organiser.send(path, keep="release", seat=str(shop.seats[0]))
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).status_code == 201


async def test_guests_are_listed_by_name_and_by_place(organiser, shop):
    await sell(organiser, shop, 1, 0, name="Zoë Müller")
    order = await shop.order(area=shop.area, quantity=2, buyer="bob")
    await shop.pay(order)
    await shop.front_row.ctx.postgres.execute(
        "UPDATE frontrow.orders SET buyer_name = 'Bob', holders = '{\"\",Åsa}' WHERE id = %s", [order["id"]]
    )
    path = f"/performances/{shop.event_id}/guests"
    by_name = await organiser.see(path)
    guests = ["Bob Floor Floor", "Zoë Müller Main A 1 Gold", "Zoë Müller Main A 2 Gold", "Åsa Floor Floor"]
    assert sorted(re.findall(r"☐ (.*?(?:Floor Floor|Gold))", by_name)) == guests
    assert by_name.index("Bob") < by_name.index("Zoë")
    assert "☐ Zoë Müller Main A 1 Gold" in (await organiser.see(f"{path}?by=place")).partition("Floor")[0]
    await organiser.see(f"{path}.xlsx")
    assert organiser.page.content.startswith(b"PK")


async def test_places_of_an_area_are_sold_until_it_is_full(organiser, shop):
    path = f"/performances/{shop.event_id}/sell"
    await organiser.see(path)
    fields = {"method": "terminal", "language": "de"}
    await organiser.send(path, **fields | {f"area-{shop.area}": "4"})
    assert "Take 40.00 EUR." in organiser.text
    await organiser.see(path)
    text = await organiser.send(path, **fields | {f"area-{shop.area}": "2"})
    assert (organiser.page.status_code, "Choose again" in text) == (422, True)


async def test_seat_that_somebody_is_buying_stays_theirs(organiser, shop):
    await shop.hold(0)
    await sell(organiser, shop, 0)
    assert organiser.page.status_code == 422
    assert "Choose at least one place." in await organiser.send(
        f"/performances/{shop.event_id}/sell", method="cash", language="en"
    )


async def test_orders_are_found_by_name_mail_and_seat(organiser, shop):
    await sell(organiser, shop, 0, name="Zoë Müller", email="zoe@mail.example")
    await sell(organiser, shop, 7, name="Иван Петров")
    for words in ("zoë", "ZOE@mail", "A 1", "a1", "Main A 1"):
        text = await organiser.see(f"/orders?words={words}")
        assert ("Zoë Müller" in text, "Иван" in text) == (True, False), words
    assert "Иван Петров" in await organiser.see(f"/orders?performance={shop.event_id}&words=b-2")
    assert "No order matches your search." in await organiser.see("/orders?words=nobody")


async def test_part_of_an_order_is_refunded_and_the_rest_stays(organiser, shop):
    order = await shop.order(0, 1, 6)
    await shop.pay(order)
    path = f"/orders/{order['id']}"
    await organiser.see(path)
    await organiser.send(f"{path}/places", seat=str(shop.seats[1]), reason="ill")
    assert await holds_all(shop)

    async def is_refunded():
        seen = await shop.see(order)
        return seen if seen["refunded"] else None

    seen = await eventually(is_refunded)
    assert (seen["refunded"], seen["price"], seen["state"]) == (5000, 6500, "confirmed")
    assert (await shop.ledger(order)).refunded == 5000
    assert (await hold(shop.client, shop.event_id, shop.seats[1])).status_code == 201
    assert "not all of them" in await organiser.send(
        f"{path}/places", seat=[str(shop.seats[place]) for place in (0, 6)]
    )
    # What is left can be refunded as a whole.
    await organiser.send(f"{path}/refund", why="ill")
    assert (await shop.until(order, "refunded"))["refunded"] == 11500
    assert await holds_all(shop)


async def test_some_places_of_an_area_are_refunded(organiser, shop):
    order = await shop.order(area=shop.area, quantity=3)
    await shop.pay(order)
    await organiser.see(f"/orders/{order['id']}")
    await organiser.send(f"/orders/{order['id']}/places", places="2")
    seen = await shop.see(order)
    assert (seen["quantity"], seen["price"]) == (1, 1000)
    assert await shop.value("SELECT sold FROM frontrow.areas WHERE id = %s", shop.area) == 1
    assert await holds_all(shop)


async def test_exchange_for_a_cheaper_seat_gives_the_difference_back(organiser, shop):
    order = await shop.order(0, 1)
    await shop.pay(order)
    path = f"/orders/{order['id']}"
    await organiser.see(path)
    assert "There is no seat Z 9" in await organiser.send(
        f"{path}/places", exchange="yes", seat=str(shop.seats[0]), new_seats="Z 9"
    )
    await organiser.send(f"{path}/places", exchange="yes", seat=str(shop.seats[0]), new_seats="B 4")
    seen = await shop.see(order)
    assert (sorted(seen["seats"]), seen["price"]) == (sorted([shop.seats[1], shop.seats[9]]), 6500)
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).status_code == 201
    assert (await hold(shop.client, shop.event_id, shop.seats[9], buyer="bob")).status_code == 409
    # A dearer one costs nothing more, and the way back is open.
    await organiser.send(f"{path}/places", exchange="yes", seat=str(shop.seats[9]), new_seats="A 3")
    assert (await shop.see(order))["price"] == 6500
    assert await holds_all(shop)


async def test_refund_of_a_desk_sale_needs_no_provider(organiser, shop):
    order_id = await sell(organiser, shop, 0)
    await organiser.send(f"/orders/{order_id}/refund", why="")
    (refund,) = (await shop.client.get(f"/api/frontrow/orders/{order_id}")).json()["refunds"]
    assert (refund["state"], refund["amount"]) == ("to_hand_back", 5000)
    await organiser.send(f"/refunds/{refund['id']}/handed-back")
    assert (await shop.client.get(f"/api/frontrow/orders/{order_id}")).json()["state"] == "refunded"
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).status_code == 201
    assert await holds_all(shop)


async def test_invoice_is_for_paid_orders(organiser, shop):
    order_id = await sell(organiser, shop, 0, name="Иван Петров", language="fr")
    await organiser.see(f"/orders/{order_id}/invoice.pdf")
    assert organiser.page.headers["content-type"] == "application/pdf"
    assert organiser.page.content.startswith(b"%PDF-")
    free = await sell(organiser, shop, 1, method="free")
    assert "Only a paid order has an invoice." in await organiser.see(f"/orders/{free}/invoice.pdf")


async def test_order_keeps_the_prices_it_was_made_at(organiser, shop):
    order = await shop.order(0, 6)
    await shop.pay(order)
    path = f"/performances/{shop.event_id}/prices"
    await organiser.see(path)
    await organiser.send(path, **{"name-gold": "Gold", "price-gold": "10", "tax-gold": "0"})
    text = await organiser.see(f"/orders/{order['id']}")
    assert ("Main A 1 Gold 50.00 EUR" in text, "Main B 1 Tin 15.00 EUR" in text) == (True, True)
