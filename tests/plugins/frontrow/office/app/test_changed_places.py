"""A published performance gets other places. Sold and held places stay, and every copy of the places follows."""

import httpx
import pytest
import trio

from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.door.kit import phone_at
from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted
from tests.plugins.frontrow.office.app.kit import details, holds_all, sell
from tests.plugins.frontrow.office.app.places_kit import (
    lose_redis,
    map_of,
    plan_copy,
    row,
    rows_of,
    save_plan,
    seats_of,
    set_capacity,
    take_over,
    takeover_form,
)
from tests.plugins.frontrow.office.app.visitor import ADMIN
from tests.plugins.frontrow.sale.map_kit import until_map, watch
from tests.plugins.frontrow.shop import ORDERS, Shop
from tests.plugins.frontrow.small_venue import hold, open_house
from tests.plugins.frontrow.tickets.kit import buy, tickets_of
from tests.waiting import eventually

TOLD = "SELECT jsonb_agg(payload -> 'renamed_places') FROM frontrow.outbox WHERE kind = 'booking.changed'"


@pytest.fixture
async def nursery():
    async with trio.open_nursery() as opened:
        yield opened
        opened.cancel_scope.cancel("the test is over")


@pytest.fixture
async def other_shop(shop, postgres_url, redis_url, tmp_path, monkeypatch):
    """The same sale at a second host, which keeps its seat map until something makes it ask."""
    monkeypatch.setattr("plugins.frontrow.sale.venues.CORRECTIONS_S", 1e6)
    async with (
        open_front_row(postgres_url, redis_url, tmp_path) as front_row,
        httpx.AsyncClient(transport=httpx.ASGITransport(app=front_row.router), base_url="http://test") as client,
    ):
        other = Shop(front_row, client, shop.event_id, shop.seats, shop.area)
        await map_of(other)
        yield other


async def floor_of(shop):
    (area,) = (await shop.client.get(f"/api/frontrow/events/{shop.event_id}")).json()["areas"]
    return area["free"], area["capacity"]


async def test_a_sold_out_area_grows_and_sells_exactly_its_new_places(organiser, shop):
    await buy(shop, area=shop.area, quantity=5)
    assert has_acted(await set_capacity(organiser, shop, 8))
    assert await floor_of(shop) == (3, 8)
    await buy(shop, area=shop.area, quantity=3)
    assert (await hold(shop.client, shop.event_id, area=shop.area, quantity=1)).json()["type"] == "sold"
    assert await holds_all(shop)


async def test_an_area_keeps_its_sold_reserved_and_held_places(organiser, shop):
    await sell(organiser, shop, **{f"area-{shop.area}": "1"})
    await sell(organiser, shop, method="reserved", name="Choir", until="2031-01-10T10:00", **{f"area-{shop.area}": "1"})
    order = await shop.order(area=shop.area, quantity=1)
    await shop.hold(area=shop.area, quantity=1, buyer="bob")
    assert (await set_capacity(organiser, shop, 3)).status_code == 422
    assert "Floor cannot have fewer places than 4. Sold or reserved: 2. Held by buyers: 2." in organiser.text
    assert has_acted(await set_capacity(organiser, shop, 4))
    assert (await hold(shop.client, shop.event_id, area=shop.area, quantity=1, buyer="cy")).status_code == 409
    assert (await shop.pay(order)).status_code == 200


async def test_a_change_leaves_no_hold_of_its_own_behind(organiser, shop):
    await buy(shop, 0)
    assert has_acted(await set_capacity(organiser, shop, 2))
    plan = plan_copy()
    del rows_of(plan)[0]
    assert (await take_over(organiser, shop, plan)).status_code == 422
    assert (await hold(shop.client, shop.event_id, area=shop.area, quantity=2)).status_code == 201
    assert (await hold(shop.client, shop.event_id, shop.seats[1])).status_code == 201


@pytest.mark.parametrize("typed", ["", "0", "-1", "many", "2.5", "1000001"])
async def test_a_capacity_that_is_no_number_of_places_is_refused(organiser, shop, typed):
    assert (await set_capacity(organiser, shop, typed)).status_code == 422
    assert await floor_of(shop) == (5, 5)


async def test_a_field_for_an_area_of_another_performance_is_refused(organiser, shop):
    _, _, area = await open_house(shop.client, name="Other")
    await organiser.send(f"/performances/{shop.event_id}/places", **{f"capacity-{area}": "9"})
    assert f"has no area for “capacity-{area}”" in organiser.text


async def test_without_redis_the_places_of_a_paying_buyer_stay(organiser, shop, nursery, monkeypatch, tmp_path):
    await lose_redis(nursery, shop.front_row, monkeypatch, tmp_path)
    await shop.order(area=shop.area, quantity=4)
    await shop.order(0)
    assert (await set_capacity(organiser, shop, 3)).status_code == 422
    plan = plan_copy()
    del rows_of(plan)[0]
    await take_over(organiser, shop, plan)
    assert "another kind: Main A 1." in organiser.text


async def test_a_performance_that_takes_its_plan_over_equals_one_that_was_made_from_it(organiser, shop):
    await buy(shop, 2)
    plan = plan_copy()
    rows_of(plan)[0]["label"] = "AA"
    rows_of(plan)[0]["seats"].append({"number": "7", "x": 6.37, "y": 1, "blocked": True, "kind": "accessible"})
    del rows_of(plan)[1]["seats"][3]
    rows_of(plan).insert(0, row("Z", 0.5, range(1, 4)))
    plan["stage"] = {"x": 3, "y": -1}
    plan["areas"][0] |= {"name": "Pit", "capacity": 9}
    plan["areas"].append({"name": "Bar", "tier": "floor", "capacity": 4, "x": 9})
    assert has_acted(await take_over(organiser, shop, plan))
    assert "no changes to take over" in organiser.text
    twin_id, _, _ = await open_house(shop.client, name="Twin", plan=plan)
    edited, twin = await map_of(shop), await map_of(shop, twin_id)
    for document in (edited, twin):
        for name in ("event_id", "name", "layout"):
            del document[name]
        for each in (*document["areas"], *document["sections"][0]["rows"]):
            each.pop("id", None)
            each.pop("ids", None)
    assert edited == twin
    state = (await shop.client.get(f"/api/frontrow/events/{shop.event_id}/state")).json()
    assert state["seats"] == "fff" + "ffsfffb" + "ffffb"
    shop.seats = list((await seats_of(shop)).values())
    assert (await buy(shop, 0))["price"] == 5000
    assert await holds_all(shop)


async def test_a_renamed_seat_has_its_new_name_everywhere_and_its_code_still_admits(organiser, shop, other_shop):
    order = await buy(shop, 0, name="Nora")
    await buy(shop, 7)
    (before,) = await tickets_of(other_shop, order)
    phone = await phone_at(shop)
    list_version = (await phone.sync())["list_version"]
    plan = plan_copy()
    rows_of(plan)[0]["label"] = "Q"
    await take_over(organiser, shop, plan)
    assert "Orders with a renamed place: 1. E-mail is not set up" in organiser.text
    assert await shop.value(TOLD) == [[{"before": "Main A 1", "after": "Main Q 1"}]]
    assert await tickets_of(other_shop, order) == [before | {"label": "Row Q, seat 1"}]
    assert "Main Q 1" in await organiser.see(f"/orders/{order['id']}")
    assert "Main Q 1" in await organiser.see(f"/performances/{shop.event_id}/guests")
    assert "Nora" in await organiser.see("/orders?words=Q1")
    assert (await shop.client.get(f"/api/frontrow/bookings/{order['id']}")).json()["labels"] == ["Main Q-1"]
    assert (await phone.sync())["list_version"] != list_version
    assert [before["code"], "Row Q, seat 1", "Nora", "Gold"] in (await phone.list())["tickets"]
    assert await phone.scan(before["code"]) == ["admitted"]


async def test_the_organiser_decides_whether_guests_keep_their_chairs_or_the_names(organiser, shop):
    order = await buy(shop, 0)
    plan = plan_copy()
    rows_of(plan)[0] = row("A", 1, range(6, 0, -1))
    await save_plan(organiser, shop, plan)
    await takeover_form(organiser, shop)
    assert "Moved on the map (6)" in organiser.text
    assert "Let guests keep their chairs instead" in organiser.text
    form = await takeover_form(organiser, shop, "?by=spot")
    assert "Renamed (6): Main A 1 → Main A 6" in organiser.text
    await form.send()
    assert [ticket["label"] for ticket in await tickets_of(shop, order)] == ["Row A, seat 6"]


async def test_rows_whose_letters_all_move_on_by_one_keep_their_guests(organiser, shop):
    order = await buy(shop, 0)
    plan = plan_copy()
    rows_of(plan)[0]["label"] = "B"
    rows_of(plan)[1]["label"] = "C"
    assert has_acted(await take_over(organiser, shop, plan))
    assert [ticket["label"] for ticket in await tickets_of(shop, order)] == ["Row B, seat 1"]


async def test_sold_reserved_and_held_places_are_not_removed_and_nothing_else_changes(organiser, shop):
    await buy(shop, 0)
    await sell(organiser, shop, 1, method="reserved", name="Choir", until="2031-01-10T10:00")
    await shop.hold(2)
    await buy(shop, 6)
    await shop.hold(area=shop.area, quantity=2)
    before = await map_of(shop)
    plan = plan_copy() | {"areas": []}
    del rows_of(plan)[0]
    rows_of(plan)[0]["seats"][0]["kind"] = "standard"
    assert (await take_over(organiser, shop, plan)).status_code == 422
    assert "another kind: Main A 1; Main A 2; Main A 3; Main B 1." in organiser.text
    assert "Floor cannot have fewer places than 2" in organiser.text
    assert await map_of(shop) == before


async def test_a_removed_place_stays_in_its_refunded_order_and_no_host_sells_it(organiser, shop, other_shop):
    refunded = [await buy(shop, 0), await buy(shop, area=shop.area, quantity=1)]
    for order in refunded:
        await shop.front_row.orders.checkout.refund(order["id"], "ill")
        await shop.until(order, "refunded")
    tokens = [await shop.hold(1), await shop.hold(area=shop.area, quantity=1)]
    for token in tokens:
        await shop.client.delete(f"/api/frontrow/holds/{token}")
    plan = plan_copy() | {"areas": []}
    del rows_of(plan)[0]
    assert has_acted(await take_over(organiser, shop, plan))
    assert "Main A 1" in await organiser.see(f"/orders/{refunded[0]['id']}")
    assert "Floor" in await organiser.see(f"/orders/{refunded[1]['id']}")
    assert (await hold(other_shop.client, shop.event_id, shop.seats[0])).json()["type"] == "blocked"
    for token in tokens:
        late = {"token": token, "buyer": "ann"}
        assert (await shop.client.post(ORDERS, json=late)).json()["type"] == "blocked"
        order = (await other_shop.client.post(ORDERS, json=late)).json()
        assert (await other_shop.pay(order)).status_code == 409
    assert await holds_all(shop)


async def test_a_repeated_search_does_not_use_the_positions_of_seats_that_are_gone(organiser, shop):
    async def search():
        body = {"tier": "tin", "count": 2, "buyer": "ann"}
        url = f"/api/frontrow/events/{shop.event_id}/best-available"
        return await shop.client.post(url, json=body, headers={"idempotency-key": "once"})

    first = await search()
    await shop.client.delete(f"/api/frontrow/holds/{first.json()['token']}")
    plan = plan_copy()
    del rows_of(plan)[0]
    await take_over(organiser, shop, plan)
    assert (await search()).json()["seats"] == first.json()["seats"]


async def test_new_seats_join_the_category_of_their_row_and_old_seats_keep_theirs(organiser, shop):
    await organiser.send(f"/performances/{shop.event_id}/prices/assign", place="section:Main", rows="A", tier="tin")
    block = {"seats": [shop.seats[1]], "blocked": True}
    await shop.client.post(f"/api/frontrow/events/{shop.event_id}/blocks", json=block, headers=ADMIN)
    plan = plan_copy()
    rows_of(plan)[0] = row("A", 1, range(1, 8))
    await take_over(organiser, shop, plan)
    assert {each["tier"] for each in (await map_of(shop))["sections"][0]["rows"]} == {"tin"}
    assert (await hold(shop.client, shop.event_id, shop.seats[1])).json()["type"] == "blocked"


async def test_a_new_category_needs_its_price_and_tax_rate(organiser, shop):
    plan = plan_copy()
    plan["tiers"].append({"code": "box", "name": "Box", "price": 9000})
    rows_of(plan).append(row("C", 3, [1]) | {"tier": "box"})
    assert (await take_over(organiser, shop, plan)).status_code == 422
    assert "C1" not in await seats_of(shop)
    form = form_here(organiser, "[name=tax-box]")
    assert form.value("price-box") == "90.00"
    assert has_acted(await form.send(**{"price-box": "80", "tax-box": "7"}))
    box = (await shop.front_row.office.prices.tiers(shop.event_id))[0]
    assert (box.name, box.price, box.tax_rate, box.has_tax_rate, box.places) == ("Box", 8000, 7, True, 1)


async def test_an_entered_capacity_survives_the_plan_and_goes_to_repeats(organiser, shop):
    await organiser.send(f"/performances/{shop.event_id}", **details())
    await set_capacity(organiser, shop, 8)
    plan = plan_copy()
    plan["areas"][0]["capacity"] = 6
    rows_of(plan)[0]["label"] = "Q"
    await take_over(organiser, shop, plan)
    assert "The seat plan has 6, but this performance keeps" in organiser.text
    await organiser.send(f"/performances/{shop.event_id}/repeat", repeat_0="2031-01-16T20:00")
    assert await shop.value("SELECT array_agg(capacity) FROM frontrow.areas") == [8, 8]
    await set_capacity(organiser, shop, 6)
    plan["areas"][0]["capacity"] = 7
    await take_over(organiser, shop, plan)
    assert await floor_of(shop) == (7, 7)


async def test_nobody_takes_over_changes_that_their_page_did_not_list(organiser, shop):
    plan = plan_copy()
    rows_of(plan)[0]["label"] = "Q"
    await save_plan(organiser, shop, plan)
    stale = await takeover_form(organiser, shop)
    del rows_of(plan)[1]
    await save_plan(organiser, shop, plan)
    assert (await stale.send()).status_code == 409
    assert "Removed (6)" in organiser.text
    assert "A1" in await seats_of(shop)
    assert has_acted(await form_here(organiser, "[name=by]").send())
    assert list(await seats_of(shop)) == [f"Q{number}" for number in range(1, 7)]


async def test_saving_a_plan_names_the_coming_performances_that_keep_their_places(organiser, shop):
    await organiser.send(f"/performances/{shop.event_id}", **details())
    await organiser.send(f"/performances/{shop.event_id}/repeat", repeat_0="2021-01-16T20:00")
    saved = await save_plan(organiser, shop, plan_copy())
    url = f"/frontrow/office/performances/{shop.event_id}/places"
    assert saved["not_reached"] == [{"title": "Gala · Wed 15 Jan 2031, 20:00", "url": url}]


async def test_the_live_map_of_another_host_follows_the_new_places(organiser, shop, other_shop, nursery, monkeypatch):
    monkeypatch.setattr("plugins.frontrow.sale.map_stream.READ_S", 1000.0)
    watcher = await watch(nursery, other_shop)
    await buy(shop, 0)
    await shop.hold(1)
    await until_map(watcher, "shffff" + "fffffb")
    plan = plan_copy()
    rows_of(plan).insert(0, row("Z", 0.5, [1, 2]))
    await take_over(organiser, shop, plan)
    await until_map(watcher, "ff" + "shffff" + "fffffb")
    assert [document["layout"] for kind, _, document in watcher.events if kind == "state"] == [0, 1]
    await set_capacity(organiser, shop, 9)

    async def has_grown():
        return watcher.areas == {shop.area: 9}

    await eventually(has_grown)


async def test_a_host_with_the_old_seat_map_cannot_mark_the_wrong_seat(organiser, shop, other_shop, nursery):
    plan = plan_copy()
    rows_of(plan).insert(0, row("Z", 0.5, [1, 2]))
    await take_over(organiser, shop, plan)
    watcher = await watch(nursery, shop)
    await other_shop.hold(0)
    await until_map(watcher, "ff" + "hfffff" + "fffffb")
    assert [document["seats"] for kind, _, document in watcher.events if kind == "change"] == [[[2, "h"]]]
