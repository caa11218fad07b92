"""Reduced prices: set in the office, chosen per place online and at the desk."""

import pytest

from host.api import HttpProblem
from tests.plugins.frontrow.office.app.kit import details, holds_all, sell
from tests.plugins.frontrow.office.app.reductions_kit import buy, lines, offer, reduce
from tests.plugins.frontrow.shop import ORDERS

QUOTES = "/api/frontrow/quotes"


async def offered(shop, event_id):
    tiers = (await shop.client.get(f"/api/frontrow/events/{event_id}")).json()["tiers"]
    return [(tier["code"], each["name"], each["price"]) for tier in tiers for each in tier["reductions"]]


async def test_reductions_are_checked_renamed_repeated_and_removed(organiser, shop):
    assert "at least one category" in await reduce(organiser, shop, "Child")
    assert "cannot be higher" in await reduce(organiser, shop, "Child", tin="15.01")
    assert "An amount in EUR" in await reduce(organiser, shop, "Child", tin="-1")
    await reduce(organiser, shop, "Kid", gold="20,50", tin="6")
    await reduce(organiser, shop, "Élève <b>", tin="9")
    assert "Another reduction has this name." in await reduce(organiser, shop, "élève <B>", was="Kid", tin="6")
    await reduce(organiser, shop, "Child", was="Kid", gold="20,50")
    assert await offered(shop, shop.event_id) == [("gold", "Child", 2050), ("tin", "Élève <b>", 900)]
    await reduce(organiser, shop, "", remove="Élève <b>")
    path = f"/performances/{shop.event_id}"
    await organiser.send(f"{path}/prices", currency="JPY", **{"name-gold": "Gold", "price-gold": "50", "tax-gold": "0"})
    await organiser.send(path, **details())
    await organiser.send(f"{path}/repeat", repeat_0="2031-07-16T20:00")
    assert await offered(shop, shop.event_id + 1) == [("gold", "Child", 20)]


async def test_each_place_has_its_own_price_and_keeps_it(organiser, shop):
    await offer(organiser, shop)
    token = await shop.hold(0, 1, 6)
    for wrong in (["Carer"], ["", "", "", "Child"]):
        for url in (QUOTES, ORDERS):
            refused = await shop.client.post(url, json={"token": token, "reductions": wrong})
            assert (refused.status_code, refused.json()["type"]) == (422, "reduction-unknown")
    seated = await buy(shop, token, reductions=["", "Child"])
    token = await shop.hold(area=shop.area, quantity=4)
    choices = {"reductions": ["Child", "", "Carer", "Child"], "voucher": "third"}
    quote = (await shop.client.post(QUOTES, json={"token": token} | choices)).json()
    standing = await buy(shop, token, **choices)
    assert (seated["price"], standing["price"], quote["price"], quote["discount"]) == (8500, 1206, 1206, 594)
    await reduce(organiser, shop, "Child", gold="1")
    prices = {"name-floor": "Floor", "price-floor": "99", "tax-floor": "0"}
    await organiser.send(f"/performances/{shop.event_id}/prices", **prices)
    assert await lines(shop, seated["id"]) == [("Main A 1", 5000), ("Main A 2 (Child)", 2000), ("Main B 1", 1500)]
    assert await lines(shop, standing["id"]) == [
        ("2 × Floor (Child)", 536),
        ("1 × Floor", 670),
        ("1 × Floor (Carer)", 0),
    ]
    free = await buy(shop, await shop.hold(area=shop.area, quantity=1), reductions=["Carer"], name="")
    assert (free["price"], free["method"]) == (0, "free")
    assert await holds_all(shop)


async def test_desk_sells_reduced_places(organiser, shop):
    await offer(organiser, shop)
    seated = await sell(organiser, shop, 1, 0, **{f"reduction-{shop.seats[1]}": "Child"})
    assert await lines(shop, seated) == [("Main A 1", 5000), ("Main A 2 (Child)", 2000)]
    standing = await sell(organiser, shop, **{f"area-{shop.area}": "1", f"area-{shop.area}-Child": "2"})
    assert await lines(shop, standing) == [("1 × Floor", 1000), ("2 × Floor (Child)", 800)]
    await sell(organiser, shop, **{f"area-{shop.area}": "1", f"area-{shop.area}-Senior": "1"})
    assert "no longer offered" in organiser.text
    await sell(organiser, shop, **{f"area-{shop.area}-Carer": "2"})
    assert "There is nothing to pay." in organiser.text
    assert await holds_all(shop)


async def test_providers_unit_and_minimum_apply_after_the_voucher_and_only_online(
    organiser, shop, monkeypatch: pytest.MonkeyPatch
):
    def chargeable(price, currency):
        if price < 300:
            raise HttpProblem(422, "too small", type="amount-too-small")
        return price - price % 100

    await offer(organiser, shop)
    monkeypatch.setattr(shop.front_row.orders.checkout.provider, "chargeable", chargeable)
    token = await shop.hold(area=shop.area, quantity=1)
    for url in (QUOTES, ORDERS):
        refused = await shop.client.post(url, json={"token": token, "reductions": ["Child"], "voucher": "THIRD"})
        assert refused.json()["type"] == "amount-too-small"
    assert (await buy(shop, token, voucher="THIRD"))["price"] == 600
    await sell(organiser, shop, voucher="THIRD", **{f"area-{shop.area}-Child": "1"})
    assert "Take 2.68 EUR." in organiser.text


async def test_limits_bind_online_orders_and_not_the_desk(organiser, shop):
    assert "Anybody can book free places" in await reduce(organiser, shop, "Carer", gold="0")
    assert "Anybody can" not in await reduce(organiser, shop, "Carer", gold="0", desk_only="yes")
    await reduce(organiser, shop, "Child", gold="20", per_order_max="2")
    await reduce(organiser, shop, "Child", gold="20", tin="6")
    assert {name for _, name, _ in await offered(shop, shop.event_id)} == {"Child"}
    token = await shop.hold(0, 1, 6)
    for wrong, reason in ((["Carer"], "box office only"), (["Child"] * 3, "at most 2")):
        for url in (QUOTES, ORDERS):
            assert reason in (await shop.client.post(url, json={"token": token, "reductions": wrong})).json()["detail"]
    assert (await buy(shop, token, reductions=["Child", "", "Child"]))["price"] == 7600
    desk = await sell(organiser, shop, 2, **{f"reduction-{shop.seats[2]}": "Carer"})
    assert await lines(shop, desk) == [("Main A 3 (Carer)", 0)]
    await organiser.send(f"/performances/{shop.event_id}", **details())
    await organiser.send(f"/performances/{shop.event_id}/repeat", repeat_0="2031-07-16T20:00")
    assert await shop.front_row.office.prices.reduction_limits(shop.event_id + 1) == {"Carer": 0, "Child": 2}
