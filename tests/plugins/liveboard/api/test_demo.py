"""A visitor's faults and proofs reach demo boards only, and `demo = false` removes them."""

from plugins.liveboard.core import frames as f
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.storage.kit import ADMIN, API, made, sql, until_sql, visitor
from tests.plugins.liveboard.storage.kit import public_host as public_host


async def test_crash_drops_one_demo_board_on_every_host_and_nothing_else(public_host) -> None:
    async with public_host() as one, public_host("two") as two:
        here, there, team = Client(), Client(), Client()
        async with here.connected(one.url, "lobby"), there.connected(two.url, "lobby"), team.connected(one.url, "team"):
            await here.draw()
            await here.saved()
            assert (await one.http.post(f"{API}/rooms/lobby/crash", headers=visitor(1))).status_code == 202
            for client in (here, there):
                await client.until(client.is_gone)
                assert not any(isinstance(each, f.Bye) for each in client.inbox), "a crash says no goodbye"
            await team.draw()
            await team.saved()
        assert (await one.http.get("/readyz")).status_code == 200
        async with Client().connected(two.url, "lobby") as late:
            assert late.board.digest == here.board.digest

        crashes = [await one.http.post(f"{API}/rooms/lobby/crash", headers=visitor(who)) for who in (1, 1, 1, 2)]
        assert [each.status_code for each in crashes] == [202, 202, 429, 202]


async def test_visitor_crashes_no_real_board_and_not_the_service_and_a_viewer_crashes_nothing(public_host) -> None:
    async with public_host(crash_interval="1ms") as host, Client().connected(host.url, "lobby"):
        board = await made(host, 1)
        lobby = (await host.http.get(f"{API}/rooms/lobby")).json()
        assert lobby["may_crash"]
        for room, key in ((board["room"], board["owner_key"]), ("lobby", lobby["view_url"].partition("#key=")[2])):
            headers = {"x-liveboard-key": key}
            assert not (await host.http.get(f"{API}/rooms/{room}", headers=headers)).json()["may_crash"]
            assert (await host.http.post(f"{API}/rooms/{room}/crash", headers=headers)).status_code == 403
        assert (await host.http.post(f"{API}/faults/crash")).status_code == 401
        told = [(await host.http.get(f"{API}/faults", headers=each)).json() for each in ({}, ADMIN)]
        assert [each["may_crash_service"] for each in told] == [False, True]

        too_long = await host.http.post(f"{API}/proof", json={"seeds": 101})
        assert (too_long.status_code, "admin token" in too_long.json()["detail"]) == (403, True)
        assert (await host.http.post(f"{API}/proof", json={"seeds": 2})).json()["verdict"] == "holds"


async def test_demo_boards_expire_and_boards_that_somebody_took_for_real_do_not(public_host, postgres_url) -> None:
    async with public_host() as host:
        more = ("typed/socket?demo&", "named/socket?demo&")
        # The test client appends "/socket", which becomes a part of the query here.
        for room in ("lobby", "tried/socket?demo&", "adopted/socket?demo&", "adopted", "typed", *more):
            async with Client().connected(host.url, room) as client:
                await client.draw()
                await client.saved()
        for room in ("named", "lobby"):
            assert (await host.http.patch(f"{API}/rooms/{room}", json={"title": "Plans"})).status_code == 200
        listed = (await host.http.get(f"{API}/rooms")).json()["rooms"]
        assert {each["room"] for each in listed} == {"lobby", "adopted", "named", "typed"}
    sql(postgres_url, "UPDATE liveboard.rooms SET used_at = now() - interval '2 hours'")
    async with public_host():
        await until_sql(postgres_url, "SELECT count(*) = 0 FROM liveboard.rooms WHERE demo")
    assert sql(postgres_url, "SELECT array_agg(id ORDER BY id) FROM liveboard.rooms") == ["adopted", "named", "typed"]


async def test_landing_board_stays_an_unlisted_demo_and_its_name_is_never_blocked(public_host) -> None:
    room = f"landing-{'a' * 32}"
    async with public_host() as host:
        for _ in range(2):
            async with Client().connected(host.url, room) as client:
                assert (client.is_synced, client.rev) == (True, 0)
                await client.draw()
                await client.saved()
            assert (await host.http.patch(f"{API}/rooms/{room}", json={"title": "Mine"})).status_code == 200
            assert (await host.http.get(f"{API}/rooms/{room}")).json()["demo"]
            for path in (f"{API}/rooms", f"{API}/figures", "/metrics", "/-/overview.json"):
                assert room not in (await host.http.get(path)).text
            await host.http.delete(f"{API}/storage/{room}", headers=ADMIN)


async def test_landing_boards_and_other_boards_do_not_take_each_others_places(public_host, postgres_url) -> None:
    others = "INSERT INTO liveboard.rooms (id, title, access, secret, demo) SELECT {}, '', 'open', '', {} FROM {}"
    four = "generate_series(1, 4) AS n"
    async with public_host(rooms_max=4) as host:
        sql(postgres_url, others.format("'landing-' || md5(n::text)", "true", four))
        assert (await host.http.post(f"{API}/rooms", json={})).status_code == 201
        sql(postgres_url, "DELETE FROM liveboard.rooms")
        sql(postgres_url, others.format("'team-' || n", "false", four))
        async with Client().connected(host.url, f"landing-{'a' * 32}") as client:
            assert client.is_synced


async def test_lobby_starts_anew_although_it_is_open_and_after_an_administrator_deleted_it(
    public_host, postgres_url
) -> None:
    async with public_host(demo_ttl=4, poll_interval=0.05) as host:
        for is_deleted in (False, True):
            async with Client().connected(host.url, "lobby") as client:
                assert (client.is_synced, client.rev) == (True, 0)
                await client.draw()
                await client.saved()
                if is_deleted:
                    await host.http.delete(f"{API}/storage/lobby", headers=ADMIN)
                else:
                    sql(postgres_url, "UPDATE liveboard.rooms SET created_at = now() - interval '1 day'")
                assert (await client.expect(f.Bye)).retry_ms > 0


async def test_host_without_demo_has_no_proof_no_faults_and_a_real_lobby(public_host) -> None:
    async with public_host(demo=False) as host, Client().connected(host.url, "lobby"):
        for path in ("proof", "faults/crash", "rooms/lobby/crash"):
            answer = await host.http.post(f"{API}/{path}", json={}, headers=ADMIN)
            assert (answer.status_code, "plugins.liveboard.demo" in answer.json()["detail"]) == (
                404,
                True,
            )
        assert not (await host.http.get(f"{API}/rooms/lobby")).json()["demo"]
        assert f"{API}/proof" not in (await host.http.get("/-/overview.json")).text
        page = (await host.http.get("/liveboard")).text
        assert [part for part in ('id="faults"', 'id="second"', "-demo", "demo-") if part in page] == []
