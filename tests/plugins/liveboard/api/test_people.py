"""Boards follow the people who own them, and an administrator can hand a board to somebody else."""

from host.api import Person
from plugins.liveboard.extension import Boards
from tests.plugins.liveboard.api.kit import ROOMS, ask, make, sql
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import host

__all__ = ["host"]


async def owned(host, headers):
    listed = (await host.http.get("/api/liveboard/my-boards", headers=headers)).json()["rooms"]
    return [each["owner_url"] for each in listed]


async def test_a_board_follows_those_who_have_its_present_owner_link(host, postgres_url):
    ada, bob = (host.headers_of(Person(name)) for name in ("ada", "bob"))
    made = (await host.http.post(ROOMS, json={}, headers=ada)).json()
    url, as_owner = f"{ROOMS}/{made['room']}", {"x-liveboard-key": made["owner_key"]}
    as_editor = {"x-liveboard-key": made["edit_key"]}
    assert (await host.http.post(f"{url}/owners", headers=bob | as_editor)).status_code == 403
    assert [await owned(host, who) for who in (ada, bob, {})] == [[made["owner_url"]], [], []]

    assert (await host.http.post(f"{url}/owners", headers=bob | as_owner)).status_code == 204
    assert await owned(host, bob) == [made["owner_url"]]
    renewed = (await host.http.post(f"{url}/links/owner", headers=ada | as_owner)).json()
    assert [await owned(host, who) for who in (ada, bob)] == [[renewed["owner_url"]], []]

    # So a host of 0.1.4 renews the link.
    sql(postgres_url, "UPDATE liveboard.rooms SET owner_renewals = owner_renewals + 1")
    assert await owned(host, ada) == []


async def test_a_get_claims_no_board_and_a_claim_needs_a_person(host):
    made = await make(host)
    ada = host.headers_of(Person("ada"))
    as_owner = {"x-liveboard-key": made["owner_key"]}
    shown = await host.http.get(f"{ROOMS}/{made['room']}", headers=ada | as_owner)
    assert shown.json()["role"] == "owner"
    assert shown.headers["cache-control"] == "no-store"
    assert await owned(host, ada) == []
    refused = await host.http.post(f"{ROOMS}/{made['room']}/owners", headers=as_owner)
    assert refused.status_code == 403
    assert "sign in" in refused.json()["detail"]


async def test_no_cache_keeps_a_page_of_a_person(host):
    as_browser = {"accept": "text/html"}
    ada = host.headers_of(Person("ada", "Ada Lovelace"))
    for path in ("/liveboard/plans", "/liveboard/no/such/page"):
        page = await host.http.get(path, headers=ada | as_browser)
        assert page.headers["cache-control"] == "no-store"
    assert (await host.http.get("/liveboard/plans", headers=as_browser)).headers["cache-control"] == "no-cache"


async def test_an_administrator_gives_any_board_a_new_owner(host):
    ada = host.headers_of(Person("ada"))
    made = (await host.http.post(ROOMS, json={}, headers=ada)).json()
    async with Client().connected(host.url, "without-owner"):
        pass
    for room in (made["room"], "without-owner"):
        url = f"/api/liveboard/storage/{room}/owner-link"
        assert (await host.http.post(url, headers=ada)).status_code == 401
        answer = (await host.http.post(url)).json()
        assert "edit link and view link no longer work" in answer["note"]
        assert ("can still edit it" in answer["note"]) == (room == "without-owner")
        key = answer["owner_url"].partition("#key=")[2]
        assert (await ask(host, "GET", room, key)).json()["role"] == "owner"
    assert await owned(host, ada) == []
    for link in ("owner", "edit", "view"):
        assert (await ask(host, "GET", made["room"], made[f"{link}_key"])).status_code == 403
    assert (await host.http.get(ROOMS)).json()["rooms"] == []
    assert (await host.http.post("/api/liveboard/storage/missing/owner-link")).status_code == 404


async def test_a_signed_in_person_cannot_choose_another_name(host):
    client = Client("The teacher")
    client.headers = list(host.headers_of(Person("li", "A" + "李" * 40)).items())
    async with client.connected(host.url, "class"):
        await client.until(lambda: client.people)
        assert [each.name for each in client.people.values()] == ["A" + "李" * 31]


async def test_a_plugin_lists_the_real_boards(host):
    made = await make(host, title="Plans")
    async with Client().connected(host.url, "lobby"):
        with host.borrow("liveboard", Boards) as boards:
            assert await boards.titles() == {made["room"]: "Plans"}
