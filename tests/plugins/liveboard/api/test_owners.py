"""What a board's owner can do, and that it takes effect on every host."""

import httpx
import pytest

from host.testing import running_host
from plugins.liveboard.api import session
from plugins.liveboard.core import frames as f
from plugins.liveboard.storage.store import LINKS
from tests.admin import session_cookie
from tests.plugins.liveboard.api.kit import NEVER, ROOMS, ask, goodbye, key_in, look_up, make, sql
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import host, open_host

__all__ = ["host"]

OWNERS_STEPS = (("POST", "/links/view"), ("PUT", "/kept"), ("DELETE", "/kept"), ("DELETE", ""))


@pytest.mark.parametrize("access", ["link", "open"])
async def test_owners_steps_need_the_owner_key_and_the_password(host, access) -> None:
    made = await make(host, access=access, password="sesame")
    room = made["room"]
    for key in (made["edit_key"], made["view_key"], "", "wrong"):
        assert "owner_url" not in (await ask(host, "GET", room, key, password="sesame")).json()
        for method, path in OWNERS_STEPS:
            assert (await ask(host, method, room, key, path, "sesame")).status_code == 403
    assert "title" not in await look_up(host, room, made["owner_key"])
    assert (await ask(host, "POST", room, made["owner_key"], "/links/other", "sesame")).status_code == 404
    for method, path in OWNERS_STEPS:
        assert (await ask(host, method, room, made["owner_key"], path)).status_code == 403
        assert (await ask(host, method, room, made["owner_key"], path, "sesame")).is_success


async def test_board_made_by_its_address_has_no_owner(host) -> None:
    async with Client().connected(host.url, "lobby"):
        shown = (await ask(host, "GET", "lobby", "")).json()
        for method, path in OWNERS_STEPS:
            refused = await ask(host, method, "lobby", key_in(shown["edit_url"]), path)
            assert (refused.status_code, refused.json()["detail"]) == (403, "this board has no owner")


@pytest.mark.parametrize("link", ["edit", "view", "owner"])
@pytest.mark.parametrize("access", ["link", "open"])
@pytest.mark.slow
async def test_renewed_link_stops_on_another_host_and_the_others_go_on(
    postgres_url, redis_url, tmp_path, link, access
) -> None:
    async with (
        open_host(postgres_url, redis_url, tmp_path) as one,
        open_host(postgres_url, redis_url, tmp_path) as two,
    ):
        made = await make(one, access=access)
        room, old = made["room"], made[f"{link}_key"]
        renewed = LINKS[LINKS.index(link) :]
        async with (
            Client().connected(two.url, room, key=old) as revoked,
            Client().connected(two.url, room, key=made["owner_key"]) as first_owner,
        ):
            links = (await ask(one, "POST", room, made["owner_key"], f"/links/{link}")).json()
            assert tuple(each for each in LINKS if links[f"{each}_url"] != made[f"{each}_url"]) == renewed
            assert (await ask(two, "GET", room, old)).status_code == 403
            for bye in (await revoked.expect(f.Bye), await goodbye(two, room, old)):
                assert (bye.reason, bye.retry_ms, "revoked" in bye.text) == (f.ByeReason.NO_ACCESS, 0, True)
            async with Client().connected(two.url, room, key=key_in(links["owner_url"])) as owner:
                await owner.draw()
                await (first_owner.expect(f.Bye) if link == "owner" else first_owner.has(1))
        assert (await look_up(two, room, old))["state"] == "refused"
        assert (await look_up(two, room, key_in(links[f"{link}_url"])))["role"] == link


@pytest.mark.parametrize("poll_interval", [NEVER, "20ms"], ids=["by-hint", "by-poll"])
async def test_deleted_board_sends_everybody_away_and_does_not_come_back(
    postgres_url, redis_url, tmp_path, poll_interval
) -> None:
    async with (
        open_host(postgres_url, redis_url, tmp_path) as one,
        open_host(postgres_url, redis_url, tmp_path, poll_interval=poll_interval) as two,
    ):
        made = await make(one, access="open")
        room = made["room"]
        async with Client().connected(one.url, room) as near, Client().connected(two.url, room) as far:
            # Once each sees the other, both hosts hear hints.
            await near.draw()
            await far.until(lambda: len(far.people) == 2)
            if poll_interval == NEVER:
                assert (await ask(one, "DELETE", room, made["owner_key"])).status_code == 204
            else:
                sql(postgres_url, "INSERT INTO liveboard.ended_rooms SELECT id, 'deleted' FROM liveboard.rooms")
                sql(postgres_url, "DELETE FROM liveboard.rooms")
            for bye in (await near.expect(f.Bye), await far.expect(f.Bye), await goodbye(two, room)):
                assert bye == f.Bye(f.ByeReason.NO_ROOM, 0, "The owner deleted this board.")
        assert (await ask(two, "GET", room, made["owner_key"])).status_code == 404
        assert (await look_up(two, room))["state"] == "deleted"
        assert (await two.http.get(ROOMS)).json() == {"rooms": []}


async def test_link_with_a_key_never_creates_a_board(host) -> None:
    assert (await goodbye(host, "unknown", "key")).reason == f.ByeReason.NO_ROOM
    assert (await look_up(host, "unknown"))["state"] == "missing"


async def test_edit_key_owns_a_released_board_until_it_is_renewed(host, postgres_url) -> None:
    made = await make(host, others=False)
    room, edit = made["room"], made["edit_key"]
    sql(postgres_url, "UPDATE liveboard.rooms SET owned_by = 'edit'")
    assert (await ask(host, "GET", room, edit)).json()["owner_url"] == made["edit_url"]
    async with Client().connected(host.url, room, key=edit) as editor:
        assert not editor.welcome.others
    assert (await ask(host, "POST", room, edit, "/links/view")).json()["owner_url"] == made["edit_url"]
    links = (await ask(host, "POST", room, edit, "/links/edit")).json()
    urls = (made["edit_url"], *(links[f"{link}_url"] for link in LINKS))
    roles = [(await look_up(host, room, key_in(url))).get("role") for url in urls]
    assert roles == [None, "owner", "edit", "view"]


@pytest.mark.parametrize("path", ["", "/history"])
async def test_a_signed_in_administrator_deletes_without_a_key_from_the_sites_own_pages(host, path) -> None:
    url = f"{ROOMS}/{(await make(host))['room']}{path}"
    async with httpx.AsyncClient(base_url=host.url, cookies=dict([session_cookie()])) as browser:
        answers = [await browser.delete(url, headers={"origin": each}) for each in ("http://127.0.0.1:1", host.url)]
    assert [each.status_code for each in answers] == [403, 204]


async def test_kept_boards_are_limited(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, rooms_max=3) as host:
        first, second = await make(host), await make(host)
        steps = (("PUT", first), ("PUT", first), ("PUT", second), ("DELETE", first), ("PUT", second))
        statuses = [(await ask(host, verb, m["room"], m["owner_key"], "/kept")).status_code for verb, m in steps]
        assert statuses == [200, 200, 409, 200, 200]


@pytest.mark.parametrize("renewed", [["owner", "edit", "view"], ["edit", "view"], ["view"]])
async def test_weaker_links_are_renewed_in_the_same_step(host, renewed) -> None:
    made = await make(host)
    answer = await ask(host, "POST", made["room"], made["owner_key"], f"/links/{renewed[0]}")
    assert answer.json()["renewed"] == renewed
    states = {each: (await look_up(host, made["room"], made[f"{each}_key"]))["state"] for each in LINKS}
    assert [each for each in LINKS if states[each] == "refused"] == renewed


@pytest.mark.slow
async def test_renewal_after_the_restore_of_a_backup_repeats_no_revoked_key(host, postgres_url) -> None:
    made = await make(host)
    room, owner_key = made["room"], made["owner_key"]
    revoked = (await ask(host, "POST", room, owner_key, "/links/edit")).json()["edit_url"]
    # The backup is from before that renewal, and restoring it takes a second.
    sql(postgres_url, "UPDATE liveboard.rooms SET edit_renewals = 0")
    sql(postgres_url, "SELECT pg_sleep(1)")
    assert (await ask(host, "POST", room, owner_key, "/links/edit")).json()["edit_url"] != revoked


@pytest.mark.parametrize(("owned_by", "link"), [("owner", "owner"), ("edit", "edit")])
async def test_owner_who_chose_the_next_key_needs_no_answer(host, postgres_url, owned_by, link) -> None:
    made = await make(host)
    room, old, chosen = made["room"], made[f"{link}_key"], "0123456789abcdef" * 2
    sql(postgres_url, f"UPDATE liveboard.rooms SET owned_by = '{owned_by}'")

    async def renew(key: str, link: str, next_key: str) -> int:
        headers = {"x-liveboard-key": key, "x-liveboard-next-key": next_key}
        return (await host.http.post(f"{ROOMS}/{room}/links/{link}", headers=headers)).status_code

    assert await renew(old, link, made["view_key"]) == 400
    assert await renew(old, "view", "f" * 32) == 200
    assert await renew(old, link, chosen) == 200
    assert await renew(chosen, "edit", "f" * 32) == 200
    assert await renew(chosen, "owner", chosen) == 400
    assert [(await look_up(host, room, key)).get("role") for key in (old, chosen, "f" * 32)] == [None, "owner", None]
    await ask(host, "POST", room, chosen, "/links/owner")
    assert (await look_up(host, room, chosen))["state"] == "refused"


async def test_link_that_is_renewed_while_its_holder_enters_lets_nobody_in(host, monkeypatch):
    made = await make(host, access="link")
    claim = session.WebSocketHandler.claim_site

    async def renew_then_claim(*arguments, **options):
        (await ask(host, "POST", made["room"], made["owner_key"], "/links/edit")).raise_for_status()
        return await claim(*arguments, **options)

    monkeypatch.setattr(session.WebSocketHandler, "claim_site", renew_then_claim)
    bye = await goodbye(host, made["room"], made["edit_key"])
    assert (bye.reason, "revoked" in bye.text) == (f.ByeReason.NO_ACCESS, True)


async def test_a_past_digest_needs_a_key(postgres_url, redis_url, tmp_path) -> None:
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    async with running_host({"liveboard": {}}, **servers) as host:
        made = (await host.http.post("/api/liveboard/rooms", json={})).json()
        path, key = f"/api/liveboard/rooms/{made['room']}", {"x-liveboard-key": made["view_key"]}
        digest = (await host.http.get(path, headers=key)).json()["digest"]
        assert (await host.http.get(f"{path}/digests/0", headers=key)).json() == {"rev": 0, "digest": digest}
        assert (await host.http.get(f"{path}/digests/1", headers=key)).status_code == 404
        assert (await host.http.get(f"{path}/digests/0")).status_code == 403


async def test_new_password_disconnects_the_clients_of_another_host_and_unlists_the_board(
    postgres_url, redis_url, tmp_path
) -> None:
    async with (
        open_host(postgres_url, redis_url, tmp_path) as one,
        open_host(postgres_url, redis_url, tmp_path / "other") as other,
    ):
        made = await make(one, access="open", listed=True)
        room, url = made["room"], f"{ROOMS}/{made['room']}/password"

        async def put(key: str, password: str, shown: str = "") -> int:
            headers = {"x-liveboard-key": key, "x-liveboard-password": shown, "x-admin-token": ""}
            return (await one.http.put(url, headers=headers, json={"password": password})).status_code

        assert (await put(made["edit_key"], "sesame"), await put(made["owner_key"], "")) == (403, 422)
        async with Client().connected(other.url, room) as client:
            await client.draw()
            await client.saved()
            assert await put(made["owner_key"], "sesame") == 204
            assert (await client.expect(f.Bye)).reason == f.ByeReason.PASSWORD
        assert (await other.http.get(ROOMS)).json()["rooms"] == []
        assert (await put(made["owner_key"], "next"), await put(made["owner_key"], "next", "sesame")) == (403, 204)
        assert (await ask(other, "GET", room, "", password="sesame")).status_code == 403
        assert (await ask(other, "DELETE", room, made["owner_key"], "/password", "next")).status_code == 204
        assert (await ask(one, "GET", room, "")).json()["has_password"] is False
