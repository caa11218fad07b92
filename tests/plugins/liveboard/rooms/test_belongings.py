"""A removed person's boards get a new owner, and the person's owner links stop working."""

from host.api import Person
from tests.plugins.liveboard.api.kit import ROOMS, ask, sql
from tests.plugins.liveboard.open_rooms import host

__all__ = ["host"]


def person(host, name):
    return host.headers_of(Person(name.lower(), name))


async def board_of(host, name):
    return (await host.http.post(ROOMS, json={}, headers=person(host, name))).json()


async def owner_keys(host, name):
    rooms = (await host.http.get("/api/liveboard/my-boards", headers=person(host, name))).json()["rooms"]
    return {each["room"]: each["owner_url"].partition("key=")[2] for each in rooms}


async def holdings(host):
    people = (await host.http.get("/-/people.json")).json()["people"]
    return {each["name"]: each["holds"][0]["text"] for each in people}


async def remove(host, person_id, successor=None):
    return await host.http.post("/-/people/remove", json={"id": person_id, "successor": successor})


async def claim(host, name, board):
    headers = person(host, name) | {"x-liveboard-key": board["owner_key"]}
    (await host.http.post(f"{ROOMS}/{board['room']}/owners", headers=headers)).raise_for_status()


async def test_the_successor_and_the_present_co_owners_get_the_new_link(host):
    board = await board_of(host, "Ada")
    bens = await board_of(host, "Ben")
    room = board["room"]
    await claim(host, "Dan", board)
    # Ada chooses her next key, and so ends Dan's ownership.
    chosen = "a" * 32
    renewal = person(host, "Ada") | {"x-liveboard-key": board["owner_key"], "x-liveboard-next-key": chosen}
    (await host.http.post(f"{ROOMS}/{room}/links/owner", headers=renewal)).raise_for_status()
    await claim(host, "Cem", board | {"owner_key": chosen})
    assert await holdings(host) == {"Ada": "1 board", "Ben": "1 board", "Cem": "1 board"}

    answer = (await remove(host, "ada", "ben")).raise_for_status()
    assert "Renewed the owner link, the edit link and the view link of 1 board." in answer.text
    assert await holdings(host) == {"Ben": "2 boards", "Cem": "1 board"}
    new_key = (await owner_keys(host, "Cem"))[room]
    assert await owner_keys(host, "Ben") == {room: new_key, bens["room"]: bens["owner_key"]}
    assert (await ask(host, "GET", room, chosen)).status_code == 403
    assert (await ask(host, "GET", room, new_key)).json()["role"] == "owner"


async def test_a_removed_owner_loses_every_link_and_the_answer_names_the_public_boards(host):
    board = await board_of(host, "Ada")
    public = (await host.http.post(ROOMS, json={"access": "open"}, headers=person(host, "Ada"))).json()
    await board_of(host, "Ben")
    answer = (await remove(host, "ada", "ben")).raise_for_status()
    assert f"can still edit them: {public['room']}." in answer.text
    for link in ("owner", "edit", "view"):
        assert (await ask(host, "GET", board["room"], board[f"{link}_key"])).status_code == 403


async def test_a_board_without_a_successor_loses_its_link_and_waits_for_an_owner(host):
    alone = await board_of(host, "Ada")
    shared = await board_of(host, "Ada")
    await claim(host, "Ben", shared)
    for _ in range(2):
        answer = await remove(host, "ada")
        assert answer.status_code == 409
        assert f"no owner now: {alone['room']}." in answer.json()["not_done"][0]["text"]
    assert (await ask(host, "GET", alone["room"], alone["owner_key"])).status_code == 403
    assert await owner_keys(host, "Ada") == {}
    assert await holdings(host) == {"Ada": "1 board without an owner", "Ben": "1 board"}
    (await remove(host, "ada", "ben")).raise_for_status()
    assert await holdings(host) == {"Ben": "2 boards"}


async def test_an_administrators_new_owner_link_ends_the_wait(host):
    board = await board_of(host, "Ada")
    assert (await remove(host, "ada")).status_code == 409
    (await host.http.post(f"/api/liveboard/storage/{board['room']}/owner-link")).raise_for_status()
    assert await holdings(host) == {}


async def test_an_owner_of_an_earlier_release_gets_a_name_at_the_next_visit(host, postgres_url):
    room = (await host.http.post(ROOMS, json={})).json()["room"]
    # The statement of 0.2.0.
    sql(postgres_url, f"INSERT INTO liveboard.owners AS o SELECT 'ada', id, 0 FROM liveboard.rooms WHERE id = '{room}'")
    assert await holdings(host) == {"ada": "1 board"}
    with host.application.supervisor.service_of("liveboard", "quartet_belongings") as boards:
        await boards.learn(Person("ada", "Ada"), 0)
    assert await holdings(host) == {"Ada": "1 board"}
