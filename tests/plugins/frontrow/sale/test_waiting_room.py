"""The waiting room in front of a sale."""

import hashlib
import hmac
import time

import pytest
import trio

from plugins.frontrow.core.waiting_room import seed_hash
from plugins.frontrow.sale.waiting_room import WaitingRooms
from tests.plugins.frontrow.shop import opened
from tests.waiting import eventually

LATER = 3600.0


@pytest.fixture
async def shop(front_row):
    return await opened(front_row)


def queue_of(shop):
    return f"/api/frontrow/events/{shop.event_id}/queue"


async def make(shop, *, opens_in_s=LATER, at_once=0, per_s=0.0):
    body = {"opens_at": time.time() + opens_in_s, "at_once": at_once, "per_s": per_s}
    answer = await shop.client.put(queue_of(shop), json=body)
    assert answer.status_code == 200, answer.text
    return answer.json()


async def enter(shop, buyer):
    answer = await shop.client.post(queue_of(shop), json={"buyer": buyer})
    assert answer.status_code == 201, answer.text
    return answer.json()


async def let_the_hour_come(shop):
    sql = "UPDATE frontrow.rooms SET opens_at = clock_timestamp(), since = clock_timestamp() WHERE event_id = %s"
    await shop.front_row.ctx.postgres.execute(sql, [shop.event_id])


async def try_to_hold(shop, seat, buyer, ticket=""):
    body = {"event_id": shop.event_id, "seats": [shop.seats[seat]], "buyer": buyer, "ticket": ticket}
    return await shop.client.post("/api/frontrow/holds", json=body)


async def test_lottery_is_as_it_was_committed_to_and_late_comers_stand_behind(shop):
    room = await make(shop, at_once=2)
    assert (room["open"], room["seed"]) == (False, None)
    early = [await enter(shop, f"b{number}") for number in range(10)]
    assert {ticket["place"] for ticket in early} == {None}
    assert (await shop.client.get(f"{queue_of(shop)}/lottery")).json()["type"] == "not-drawn"
    await let_the_hour_come(shop)
    late = await enter(shop, "late")
    lottery = (await shop.client.get(f"{queue_of(shop)}/lottery")).json()
    seed, tickets = bytes.fromhex(lottery["seed"]), [ticket["ticket"] for ticket in early]
    assert seed_hash(seed) == room["seed_sha256"] == lottery["seed_sha256"]
    entrants = "".join(f"{ticket}\n" for ticket in sorted(tickets))
    by_lot = sorted(tickets, key=lambda ticket: hmac.digest(seed, ticket.encode(), "sha256"))
    assert hashlib.sha256(entrants.encode()).hexdigest() == lottery["entrants_sha256"]
    assert [place["ticket"] for place in lottery["places"]] == by_lot
    assert late["place"] == 11
    assert (await enter(shop, "later"))["place"] == 12


async def test_only_whose_turn_it_is_gets_a_hold(shop):
    await make(shop, opens_in_s=0, at_once=1)
    first, second = await enter(shop, "ann"), await enter(shop, "bob")
    assert (first["place"], first["admitted"], first["estimate_s"]) == (1, True, 0)
    assert (second["place"], second["admitted"], second["ahead"], second["estimate_s"]) == (2, False, 0, None)
    without = await try_to_hold(shop, 0, "ann")
    assert (without.status_code, without.json()["type"]) == (403, "waiting-room")
    early = await try_to_hold(shop, 0, "bob", second["ticket"])
    assert (early.status_code, early.json()["ticket"]["place"]) == (403, 2)
    stolen = await try_to_hold(shop, 0, "bob", first["ticket"])
    assert stolen.status_code == 403
    assert (await try_to_hold(shop, 0, "ann", first["ticket"])).status_code == 201
    await shop.client.patch(queue_of(shop), json={"per_s": 1000.0})

    async def is_in():
        return (await try_to_hold(shop, 1, "bob", second["ticket"])).status_code == 201

    await eventually(is_in)


async def test_nobody_is_in_before_the_hour(shop):
    await make(shop, at_once=100)
    ticket = await enter(shop, "ann")
    assert (await try_to_hold(shop, 0, "ann", ticket["ticket"])).status_code == 403
    await let_the_hour_come(shop)
    assert (await try_to_hold(shop, 0, "ann", ticket["ticket"])).status_code == 201


async def test_opening_time_is_corrected_until_the_room_is_open(shop):
    first = await make(shop, opens_in_s=LATER)
    ticket = await enter(shop, "ann")
    moved = await make(shop, opens_in_s=2 * LATER, at_once=5)
    assert moved["opens_at"] > first["opens_at"] + LATER / 2
    # Those who are in stay in, and so does the seed that was committed to.
    assert moved["seed_sha256"] == first["seed_sha256"]
    assert (await enter(shop, "ann"))["ticket"] == ticket["ticket"]
    await let_the_hour_come(shop)
    room = (await shop.client.get(queue_of(shop))).json()
    assert room["open"]
    again = await shop.client.put(queue_of(shop), json={"opens_at": room["opens_at"], "per_s": 0})
    assert again.status_code == 200
    late = await shop.client.put(queue_of(shop), json={"opens_at": time.time() + LATER, "per_s": 0})
    assert (late.status_code, late.json()["type"]) == (409, "room-open")


async def test_new_room_stops_buyers_at_once_on_its_own_host(shop, monkeypatch):
    monkeypatch.setattr("plugins.frontrow.sale.waiting_room.KNOWN_S", 3600)
    assert (await try_to_hold(shop, 0, "ann")).status_code == 201
    await make(shop)
    assert (await try_to_hold(shop, 1, "bob")).status_code == 403


async def test_removed_room_lets_everybody_in(shop):
    await make(shop)
    assert (await try_to_hold(shop, 0, "ann")).status_code == 403
    assert (await shop.client.delete(queue_of(shop))).status_code == 204
    assert (await try_to_hold(shop, 0, "ann")).status_code == 201
    assert (await shop.client.delete(queue_of(shop))).status_code == 404


async def test_place_survives_a_reload_and_a_restart(shop):
    await make(shop, opens_in_s=0)
    tickets = [await enter(shop, buyer) for buyer in ("ann", "bob", "ann")]
    assert tickets[0] == tickets[2]
    anew = WaitingRooms(shop.front_row.ctx.postgres)
    _, ticket = await anew.enter(shop.event_id, "bob")
    assert (ticket.id, ticket.place) == (tickets[1]["ticket"], 2)


async def test_place_is_pushed_until_it_is_admitted(shop):
    await make(shop, opens_in_s=0, at_once=1)
    ticket = await enter(shop, "ann")
    answer = await shop.client.get(f"{ticket['url']}/events")
    assert "event: place" in answer.text
    assert '"admitted":true' in answer.text


async def test_other_events_have_no_room(shop):
    assert (await shop.client.get(queue_of(shop))).status_code == 404
    assert (await shop.client.post(queue_of(shop), json={"buyer": "ann"})).status_code == 404
    assert (await try_to_hold(shop, 0, "ann")).status_code == 201


@pytest.mark.parametrize(("method", "path", "body", "status"), [
    ("PUT", "", {}, 422),
    ("PUT", "", {"opens_at": 1, "per_s": -1}, 422),
    ("POST", "", {"buyer": ""}, 422),
    ("PATCH", "", {"per_s": 1}, 404),
    ("GET", "/x", None, 404),
    ("GET", "/lottery", None, 404),
])  # fmt: skip
async def test_what_is_no_room_is_refused(shop, method, path, body, status):
    assert (await shop.client.request(method, queue_of(shop) + path, json=body)).status_code == status


async def test_crowd_shares_one_read_of_whether_there_is_a_room(front_row, monkeypatch):
    rooms, reads = front_row.sale.rooms, []

    async def no_room(event_id):
        reads.append(event_id)
        await trio.lowlevel.checkpoint()

    monkeypatch.setattr(rooms, "room", no_room)
    monkeypatch.setattr("plugins.frontrow.sale.waiting_room.KNOWN_S", 3600)
    async with trio.open_nursery() as nursery:
        for _ in range(50):
            nursery.start_soon(rooms.check_turn, 1, "ann", "")
    assert reads == [1]
