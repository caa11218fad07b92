"""A visitor's faults and proofs reach demo boards only, and `demo = false` removes them."""

import trio

from plugins.liveboard.core import frames as f
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import service_of
from tests.plugins.liveboard.storage.kit import ADMIN, API, made, sql, until_sql, upload, visitor
from tests.plugins.liveboard.storage.kit import public_host as public_host


async def shared_room(host, previous: str = "") -> str:
    return (await host.http.post(f"{API}/demo", json={"previous": previous})).raise_for_status().json()["room"]


async def is_shared(host, room: str) -> bool:
    return (await host.http.get(f"{API}/rooms/{room}")).json()["shared"]


def last_seen(postgres_url: str, ago_s: int) -> None:
    sql(postgres_url, f"UPDATE liveboard.shared_demos SET seen_at = now() - interval '{ago_s} s'")


async def test_visitors_of_all_hosts_share_a_board_until_all_have_left(public_host, postgres_url, monkeypatch) -> None:
    monkeypatch.setattr("plugins.liveboard.service.REPORT_INTERVAL_S", 0.02)
    monkeypatch.setattr("plugins.liveboard.storage.shared_demos.EMPTY_S", 30.0)
    rooms = set()

    async def arrive(host) -> None:
        rooms.add(await shared_room(host))

    async with public_host(clients_per_room_max=2) as one:
        async with public_host("two") as two:
            async with trio.open_nursery() as nursery:
                for host in (one, two) * 3:
                    nursery.start_soon(arrive, host)
            (room,) = rooms
            async with Client().connected(two.url, room):
                last_seen(postgres_url, 31)
                await until_sql(postgres_url, "SELECT seen_at > now() - interval '30 s' FROM liveboard.shared_demos")
                assert await shared_room(one) == room
                assert (await one.http.delete(f"{API}/rooms/{room}")).status_code == 403
                async with Client().connected(two.url, room):
                    await until_sql(postgres_url, "SELECT clients = 2 FROM liveboard.shared_demos")
                    assert room != await shared_room(one) == await shared_room(one), "a crowd gets a further board"

        last_seen(postgres_url, 31)
        assert await shared_room(one, room) == room, "a slow reload keeps its board"
        assert await is_shared(one, room)
        last_seen(postgres_url, 31)
        fresh = await shared_room(one)
        assert room != fresh == await shared_room(one, room)
        async with Client().connected(one.url, room):
            assert not await is_shared(one, room)
        last_seen(postgres_url, 61)
        assert await shared_room(one, fresh) != fresh
        assert await shared_room(one, "lobby") != "lobby"
        assert sql(postgres_url, "SELECT count(*) FROM liveboard.shared_demos") == 1


async def test_stranger_who_stays_cannot_keep_a_full_or_old_board_for_later_visitors(public_host, postgres_url) -> None:
    async with public_host(operations_max=2, board_bytes_max=100_000, sites_max=2) as host:
        for fault in ("operations", "images", "sites", "age"):
            room = await shared_room(host)
            async with Client().connected(host.url, room) as stranger:
                assert await is_shared(host, room)
                if fault == "operations":
                    await stranger.draw()
                    await stranger.draw()
                    await stranger.saved()
                elif fault == "images":
                    await upload(host, {"room": room}, 1, seed=0)
                elif fault == "sites":
                    async with Client().connected(host.url, room):
                        pass
                else:
                    sql(postgres_url, "UPDATE liveboard.shared_demos SET created_at = now() - interval '61 min'")
                assert not await is_shared(host, room), fault
                assert await shared_room(host, room) == room
                assert await shared_room(host) != room, fault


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
        assert {each["room"] for each in listed} == {"lobby"}
    sql(postgres_url, "UPDATE liveboard.rooms SET used_at = now() - interval '2 hours'")
    async with public_host() as host:
        await service_of(host).expiry.expire()
    assert sql(postgres_url, "SELECT array_agg(id ORDER BY id) FROM liveboard.rooms") == ["adopted", "named", "typed"]


async def test_landing_board_stays_an_unlisted_demo_and_its_name_is_never_blocked(public_host) -> None:
    room = f"landing-{'a' * 32}"
    async with public_host(demo_boards="private") as host:
        assert (await host.http.post(f"{API}/demo", json={})).status_code == 404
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
        for path in ("demo", "proof", "faults/crash", "rooms/lobby/crash"):
            answer = await host.http.post(f"{API}/{path}", json={})
            assert (answer.status_code, "plugins.liveboard.demo" in answer.json()["detail"]) == (
                404,
                True,
            )
        assert not (await host.http.get(f"{API}/rooms/lobby")).json()["demo"]
        assert f"{API}/proof" not in (await host.http.get("/-/overview.json")).text
        page = (await host.http.get("/liveboard")).text
        assert [part for part in ('id="faults"', 'id="second"', "-demo", "demo-") if part in page] == []
