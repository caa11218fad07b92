"""Houses over HTTP: import, maps, the best seats, areas, and the limits on a buyer."""

from itertools import accumulate

import pytest
import trio

from host.api import Postgres, ServiceUnavailable
from plugins.frontrow.core.samples import arena
from plugins.frontrow.sale.samples import put_samples_on_sale
from tests.plugins.frontrow.small_venue import PLAN, hold, open_house
from tests.waiting import eventually


async def state(client, event_id):
    return (await client.get(f"/api/frontrow/events/{event_id}/state")).json()


async def best(client, event_id, count, tier="gold", key=None, **more):
    body = {"tier": tier, "count": count, **more}
    headers = {"idempotency-key": key} if key else {}
    return await client.post(f"/api/frontrow/events/{event_id}/best-available", json=body, headers=headers)


async def test_imported_house_comes_back_as_it_was_and_its_map_shows_it(client):
    event_id, seats, _ = await open_house(client)
    venue = (await client.get("/api/frontrow/venues")).json()["venues"][-1]
    assert (venue["seats"], venue["places"]) == (12, 17)
    answer = await client.get(f"/api/frontrow/venues/{venue['id']}")
    plan = answer.json()
    # It is made once, and not sent to whoever has it.
    known = {"if-none-match": answer.headers["etag"]}
    assert (await client.get(f"/api/frontrow/venues/{venue['id']}", headers=known)).status_code == 304
    assert plan["sections"][0]["rows"][0] == PLAN["sections"][0]["rows"][0]
    event = (await client.get(f"/api/frontrow/events/{event_id}")).json()
    assert (event["state"], event["currency"], event["seats"], event["free"]) == ("open", "EUR", 12, 11)
    assert event["areas"][0]["free"] == 5
    assert (await state(client, event_id))["seats"] == "fffffffffffb"
    assert len(seats) == 12


async def collect(client, url, name):
    """All of a list, part by part."""
    found, parts = [], 0
    while url:
        part = (await client.get(url)).json()
        found, parts, url = found + part[name], parts + 1, part["next"]
    return [each["name"] for each in found], parts


async def test_lists_of_events_and_venues_go_on_part_by_part(client):
    names = [f"Night {number}" for number in range(5)]
    for name in names:
        await open_house(client, name=name)
    events = await collect(client, "/api/frontrow/events?limit=2", "events")
    assert events == (["Opening night", *names], 3)
    assert await collect(client, "/api/frontrow/venues?limit=5", "venues") == (names, 1)
    assert await collect(client, "/api/frontrow/venues?limit=4", "venues") == (names, 2)
    assert (await client.get("/api/frontrow/events?limit=0")).status_code == 422


async def test_standing_places_count_as_places(client):
    floor = {"name": "Floor", "tier": "floor", "capacity": 300}
    event_id, _, area = await open_house(client, plan=PLAN | {"sections": [], "areas": [floor]})
    await hold(client, event_id, area=area, quantity=3)
    event = next(e for e in (await client.get("/api/frontrow/events")).json()["events"] if e["id"] == event_id)
    assert (event["seats"], event["free"]) == (0, 0)
    assert (event["places"], event["places_free"]) == (300, 300)


async def test_plan_is_sent_as_it_is_stored(client, postgres_url):
    await open_house(client)
    async with Postgres(postgres_url, name="test") as postgres:
        # Nothing that reads plans knows this key: they would refuse it.
        venue_id = await postgres.fetch_value(
            """UPDATE frontrow.venues SET plan = plan || '{"later": 1}' WHERE name = %s RETURNING id""", ["Gala"]
        )
    plan = (await client.get(f"/api/frontrow/venues/{venue_id}")).json()
    assert plan["later"] == 1
    assert plan["sections"] == PLAN["sections"]


async def test_map_is_asked_for_once(client):
    event_id, _, _ = await open_house(client)
    for codings in ("gzip", "identity"):
        first = await client.get(f"/api/frontrow/events/{event_id}/map", headers={"accept-encoding": codings})
        again = await client.get(
            first.url, headers={"accept-encoding": codings, "if-none-match": first.headers["etag"]}
        )
        assert (again.status_code, again.content) == (304, b"")


async def test_map_tells_where_each_seat_is_by_its_difference_to_the_one_before(client):
    event_id, seats, _ = await open_house(client)
    (section,) = (await client.get(f"/api/frontrow/events/{event_id}/map")).json()["sections"]
    rows = section["rows"]
    assert [list(accumulate(row["ids"])) for row in rows] == [seats[:6], seats[6:]]
    assert [row["numbers"] for row in rows] == [["1", "2", "3", "4", "5", "6"]] * 2
    assert [list(accumulate(row["x_cm"])) for row in rows] == [[0, 100, 200, 300, 400, 500]] * 2
    assert [list(accumulate(row["y_cm"])) for row in rows] == [[100] * 6, [200] * 6]
    assert [row["kinds"] for row in rows] == [[], [[0, "accessible"], [1, "companion"]]]
    assert [(row["label"], row["tier"]) for row in rows] == [("A", "gold"), ("B", "tin")]


async def test_second_venue_of_a_name_is_409(client):
    await open_house(client)
    assert (await client.post("/api/frontrow/venues", json=PLAN | {"name": "Gala"})).status_code == 409


@pytest.mark.parametrize(("path", "body", "status"), [
    ("venues", {"name": "x"}, 422),
    ("events", {"name": "x"}, 422),
    ("events", {"name": "x", "venue_id": 99}, 404),
    ("events/99/best-available", {"tier": "gold", "count": 1}, 404),
    ("events/1/best-available", {"tier": "none", "count": 1}, 404),
    ("events/1/best-available", {"tier": "seat", "count": 11}, 422),
])  # fmt: skip
async def test_what_cannot_be_made_is_refused(client, path, body, status):
    assert (await client.post(f"/api/frontrow/{path}", json=body)).status_code == status


async def test_schema_of_the_import_is_served(client):
    schema = (await client.get("/api/frontrow/venue-schema")).json()
    assert schema["title"] == "VenuePlan"
    assert {"name", "tiers", "sections", "areas"} <= set(schema["properties"])


@pytest.mark.slow
async def test_arena_of_20_000_seats_is_imported_and_searched(client, front_row, monkeypatch):
    assert await put_samples_on_sale(front_row.sale.venues) == ["Little Theatre", "Harbour Arena"]
    # A later start builds no plan.
    monkeypatch.delattr("plugins.frontrow.sale.samples.SAMPLES")
    assert await put_samples_on_sale(front_row.sale.venues) == []
    events = (await client.get("/api/frontrow/events")).json()["events"]
    event = next(event for event in events if event["name"] == "Harbour Lights Tour")
    assert (event["seats"], event["free"]) == (20_000, 20_000)
    found = (await best(client, event["id"], 4, "lower", buyer="ann")).json()
    assert (len(found["seats"]), found["how"], found["price"]) == (4, "together", 4 * 9500)
    again = (await best(client, event["id"], 4, "lower", buyer="bob")).json()
    assert not set(found["seats"]) & set(again["seats"])
    letters = (await state(client, event["id"]))["seats"]
    assert (len(letters), letters.count("h")) == (20_000, 8)
    assert len(arena()["sections"]) == 80


async def test_best_seats_are_held_side_by_side_until_there_are_none(client):
    event_id, seats, _ = await open_house(client)
    first = (await best(client, event_id, 2)).json()
    assert (first["price"], first["currency"], first["how"]) == (10_000, "EUR", "together")
    assert abs(first["seats"][0] - first["seats"][1]) == 1
    assert (await best(client, event_id, 2, buyer="bob")).status_code == 201
    assert (await best(client, event_id, 2, buyer="cy")).status_code == 201
    refused = await best(client, event_id, 1, buyer="cy")
    assert (refused.status_code, refused.json()["type"]) == (409, "none-together")
    wheelchair = (await best(client, event_id, 2, "tin", accessible=True, buyer="cy")).json()
    assert wheelchair["seats"] == seats[6:8]


async def test_search_repeated_with_its_key_finds_the_same_seats(client):
    event_id, _, _ = await open_house(client)
    first = await best(client, event_id, 2, key="k")
    again = await best(client, event_id, 2, key="k")
    assert (again.status_code, again.json()["token"], again.json()["how"]) == (201, first.json()["token"], "together")
    other = await best(client, event_id, 1, key="k")
    assert (other.status_code, other.json()["type"]) == (422, "idempotency-mismatch")
    assert (await best(client, event_id, 2, buyer="bob", key="k")).status_code == 201


async def test_search_with_a_key_goes_on_when_somebody_was_faster(client, front_row):
    event_id, seats, _ = await open_house(client)
    await state(client, event_id)
    await front_row.ctx.redis.set(front_row.sale.box_office.holds.key(event_id, seats[2]), "another host's")
    found = await best(client, event_id, 2, key="k")
    assert found.status_code == 201
    assert (await best(client, event_id, 2, key="k")).json()["token"] == found.json()["token"]


async def test_best_seats_go_round_what_the_map_does_not_know_yet(client, front_row):
    """Held through another host: this one's map still shows the seats as free."""
    event_id, seats, _ = await open_house(client)
    await state(client, event_id)
    await front_row.ctx.redis.set(front_row.sale.box_office.holds.key(event_id, seats[2]), "another host's")
    found = (await best(client, event_id, 2)).json()
    assert seats[2] not in found["seats"]


async def test_blocked_seat_is_not_held_and_not_sold(client):
    event_id, seats, _ = await open_house(client)
    refused = await hold(client, event_id, seats[11])
    assert (refused.status_code, refused.json()["type"], refused.json()["seats"]) == (409, "blocked", [seats[11]])
    assert (await hold(client, event_id, seats[10])).status_code == 201


async def test_hold_on_a_paused_sale_is_refused_and_lets_go(client, front_row):
    event_id, seats, _ = await open_house(client)
    await front_row.ctx.postgres.execute("UPDATE frontrow.events SET state = 'paused' WHERE id = %s", [event_id])
    refused = await hold(client, event_id, seats[0])
    assert (refused.status_code, refused.json()["type"], refused.json()["state"]) == (409, "not-on-sale", "paused")
    assert await front_row.ctx.redis.exists(front_row.sale.box_office.holds.key(event_id, seats[0])) == 0


async def test_seats_with_a_price_are_not_booked_without_paying(client):
    event_id, seats, _ = await open_house(client)
    token = (await hold(client, event_id, seats[0])).json()["token"]
    refused = await client.post("/api/frontrow/bookings", json={"token": token, "buyer": "ann"})
    assert (refused.status_code, refused.json()["type"]) == (402, "payment-required")


async def test_hold_whose_client_has_left_is_free_for_others(client, front_row):
    event_id, seats, _ = await open_house(client)
    key = front_row.sale.box_office.holds.key(event_id, seats[0])

    async def is_granted():
        return await front_row.ctx.redis.exists(key)

    async def is_free():
        return (await hold(client, event_id, seats[0], buyer="bob")).status_code == 201

    async with front_row.ctx.postgres.transaction() as connection, trio.open_nursery() as nursery:
        await connection.execute("LOCK TABLE frontrow.seats IN ACCESS EXCLUSIVE MODE")
        nursery.start_soon(hold, client, event_id, seats[0])
        await eventually(is_granted)
        nursery.cancel_scope.cancel("the client has left")
    await eventually(is_free)


# Areas without seats.


FREE_FLOOR = PLAN | {"tiers": [tier | {"price": 0} for tier in PLAN["tiers"]]}


async def book(client, token, buyer="ann"):
    return await client.post("/api/frontrow/bookings", json={"token": token, "buyer": buyer})


async def test_area_sells_its_capacity_and_no_more(client, front_row, monkeypatch):
    # Sold places must not count as held too, however late the work in the background is.
    monkeypatch.setattr(front_row.sale.hold_service, "_on_hold_sold", lambda hold: None)
    event_id, _, area = await open_house(client, plan=FREE_FLOOR)
    for buyer in ("ann", "bob"):
        token = (await hold(client, event_id, area=area, quantity=2, buyer=buyer)).json()["token"]
        assert (await book(client, token, buyer)).status_code == 201
    refused = await hold(client, event_id, area=area, quantity=2, buyer="cy")
    assert (refused.status_code, refused.json()["type"], refused.json()["left"]) == (409, "sold", 1)
    assert (await hold(client, event_id, area=area, quantity=1, buyer="cy")).status_code == 201
    sold = await front_row.ctx.postgres.fetch_value("SELECT sold FROM frontrow.areas WHERE id = %s", [area])
    assert sold == 4


async def test_held_places_of_an_area_may_come_back_and_a_returned_hold_frees_them(client):
    event_id, _, area = await open_house(client)
    held = (await hold(client, event_id, area=area, quantity=4)).json()
    assert (held["price"], held["quantity"], held["area"]) == (4000, 4, area)
    refused = await hold(client, event_id, area=area, quantity=2, buyer="bob")
    assert (refused.status_code, refused.json()["type"]) == (409, "held")
    assert int(refused.headers["retry-after"]) > 200
    assert (await client.delete(f"/api/frontrow/holds/{held['token']}")).status_code == 204
    assert (await hold(client, event_id, area=area, quantity=2, buyer="bob")).status_code == 201


async def test_hold_on_an_area_repeated_with_its_key_is_the_same_hold(client):
    event_id, _, area = await open_house(client)
    first = await hold(client, event_id, area=area, quantity=3, key="k")
    again = await hold(client, event_id, area=area, quantity=3, key="k")
    assert first.json()["token"] == again.json()["token"]
    assert (await hold(client, event_id, area=area, quantity=2, key="k")).status_code == 422


@pytest.mark.parametrize(
    "body", [{"area": 1}, {"quantity": 1}, {"seats": [1], "area": 1, "quantity": 1}, {"area": 1, "quantity": 11}]
)
async def test_hold_is_on_seats_or_on_an_area(client, body):
    assert (await client.post("/api/frontrow/holds", json={"event_id": 1, **body})).status_code == 422


# What one buyer may have.


async def test_buyer_holds_no_more_than_one_may_have_and_another_buyer_may(client):
    event_id, seats, area = await open_house(client, most=3)
    held = (await hold(client, event_id, *seats[:2])).json()
    refused = await hold(client, event_id, seats[2], seats[3])
    assert (refused.status_code, refused.json()["type"], refused.json()["most"]) == (409, "limit", 3)
    assert (await hold(client, event_id, seats[2], seats[3], buyer="bob")).status_code == 201
    assert (await hold(client, event_id, area=area, quantity=2)).json()["type"] == "limit"
    await client.delete(f"/api/frontrow/holds/{held['token']}")
    assert (await hold(client, event_id, area=area, quantity=1)).status_code == 201


async def test_hold_given_back_costs_nothing_of_what_a_buyer_may_have(client):
    event_id, seats, _ = await open_house(client, most=3)
    held = (await hold(client, event_id, *seats[:3])).json()
    await client.delete(f"/api/frontrow/holds/{held['token']}")
    assert (await hold(client, event_id, *seats[3:6])).status_code == 201


async def test_refused_hold_costs_nothing_of_what_a_buyer_may_have(client):
    event_id, seats, _ = await open_house(client, most=2)
    await hold(client, event_id, seats[0], buyer="bob")
    assert (await hold(client, event_id, seats[0], seats[1])).json()["type"] == "held"
    assert (await hold(client, event_id, seats[1], seats[2])).status_code == 201


async def test_buyer_owns_no_more_than_one_may_have_even_without_layer_1(client, front_row, monkeypatch):
    event_id, seats, _ = await open_house(client, most=2, plan=FREE_FLOOR)

    async def away(*arguments):
        raise ServiceUnavailable("away")

    monkeypatch.setattr(front_row.sale.box_office.holds, "_execute", away)
    scripts = dict.fromkeys(front_row.sale.box_office.holds._scripts, away)
    monkeypatch.setattr(front_row.sale.box_office.holds, "_scripts", scripts)
    tokens = [(await hold(client, event_id, *seats[at : at + 2])).json()["token"] for at in (0, 2)]
    answers = [await book(client, token) for token in tokens]
    assert [(answer.status_code, answer.json().get("type")) for answer in answers] == [(201, None), (409, "limit")]
