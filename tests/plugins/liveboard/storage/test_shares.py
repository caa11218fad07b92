"""One visitor cannot fill the storage, the rooms or the memory, and a full store loses nothing."""

from contextlib import AsyncExitStack

import pytest
import trio

from plugins.liveboard.access import visitor_limits as visitors
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.storage import quotas as storage
from plugins.liveboard.storage.quotas import Full
from tests.plugins.liveboard.conftest import STYLE, Client
from tests.plugins.liveboard.storage.kit import ADMIN, API, KIB, MIB, made, sql, until_sql, upload, visitor
from tests.plugins.liveboard.storage.kit import public_host as public_host

TEXT = o.Text("text", STYLE, 0, 0, 0, 0, "a" * 4000)
ON_DISK = """SELECT (SELECT coalesce(sum(octet_length(data)), 0) FROM liveboard.images)
                  + (SELECT coalesce(sum(octet_length(data)), 0) FROM liveboard.operations)"""


async def upload_all(host, board: dict[str, str], who: int, count: int) -> list[int]:
    statuses: list[int] = []

    async def one(seed: int) -> None:
        statuses.append((await upload(host, board, who, seed)).status_code)

    async with trio.open_nursery() as nursery:
        for seed in range(count):
            nursery.start_soon(one, seed)
    return sorted(statuses)


async def fill(client: Client) -> f.Refused:
    """Draw until the server refuses."""
    for _ in range(500):
        await client.draw(*[TEXT] * 4)
        await client.until(lambda: not client.unsaved or any(isinstance(each, f.Refused) for each in client.inbox))
        if client.unsaved:
            return await client.expect(f.Refused)
    pytest.fail("the server took everything")


async def test_share_holds_on_other_hosts_and_after_a_restart_and_comes_back_with_a_deleted_board(
    public_host, monkeypatch
) -> None:
    monkeypatch.setattr(storage, "FULL_AGAIN_S", 0)
    async with public_host(visitor_bytes_max=MIB) as host:
        board, other = await made(host, 1), await made(host, 1)
        assert await upload_all(host, board, 1, 12) == [201] * 9 + [413] * 3
        assert (await upload(host, board, 2, 100)).status_code == 201, "whoever stores it pays, not the board's maker"
    async with public_host("two", visitor_bytes_max=MIB) as host:
        refused = await upload(host, other, 1, 101)
        assert (refused.status_code, "visitor_bytes_max" in refused.json()["detail"]) == (413, True)
        assert (await upload(host, board, 1, 100)).status_code == 201, "an image that the board has takes no space"
        owner = {"x-liveboard-key": board["owner_key"]}
        assert (await host.http.delete(f"{API}/rooms/{board['room']}", headers=owner)).status_code == 204
        assert (await upload(host, other, 1, 101)).status_code == 201


async def test_total_holds_for_many_visitors_on_two_hosts(public_host, postgres_url) -> None:
    async with public_host(storage_bytes_max=MIB) as one, public_host("two", storage_bytes_max=MIB) as two:
        async with trio.open_nursery() as nursery:
            for who in range(1, 7):
                nursery.start_soon(upload_all, (one, two)[who % 2], await made(one, who), who, 4)
        assert MIB - 200 * KIB < sql(postgres_url, ON_DISK) <= MIB + 100 * KIB
        refused = await upload(one, await made(one, 9), 9, 0)
        assert (refused.status_code, "storage_bytes_max" in refused.json()["detail"]) == (413, True)


async def test_full_store_keeps_boards_open_and_takes_postponed_strokes_when_there_is_space(
    public_host, postgres_url, monkeypatch
) -> None:
    monkeypatch.setattr(storage, "FULL_AGAIN_S", 0)
    async with public_host() as host:
        large = await made(host, 1)
        assert await upload_all(host, large, 1, 4) == [201] * 4
        first = Client()
        async with first.connected(host.url, "team"):
            await first.draw(TEXT)
            await first.saved()
    async with public_host(storage_bytes_max=200 * KIB) as host:
        client = Client()
        async with client.connected(host.url, "team"):
            assert client.board.digest == first.board.digest
            await client.draw(TEXT)
            refused = await client.expect(f.Refused)
            assert (refused.reason, refused.detail) == (Refusal.RATE, Full.STORE)

            assert (await host.http.get(f"{API}/storage")).status_code == 401
            shown = (await host.http.get(f"{API}/storage", headers=ADMIN)).json()
            assert shown["bytes"] >= sql(postgres_url, ON_DISK) > shown["bytes_max"]
            assert shown["rooms"][0]["room"] == large["room"]
            for name in ("203.0.113.1", shown["visitors"][0]["visitor"]):
                theirs = await host.http.get(f"{API}/storage?visitor={name}", headers=ADMIN)
                assert [each["room"] for each in theirs.json()["rooms"]] == [large["room"]]
            for path in (f"rooms/{large['room']}", f"storage/{large['room']}"):
                wrong = {"authorization": "Bearer wrong"}
                assert (await host.http.delete(f"{API}/{path}", headers=wrong)).status_code == 403
            assert (await host.http.delete(f"{API}/rooms/{large['room']}", headers=ADMIN)).status_code == 204
            assert (await host.http.delete(f"{API}/storage/{large['room']}", headers=ADMIN)).status_code == 404

            # A later stroke must not be refused for its gap, which a client would answer at once.
            await client.draw(TEXT)
            assert (await client.expect(f.Refused)).reason == Refusal.RATE
            await client.offer(client.unsaved)
            await client.saved()
            assert client.rev == 3


async def test_strokes_count_for_the_share_and_repeated_ones_do_not(public_host, postgres_url) -> None:
    async with public_host(visitor_bytes_max=200 * KIB) as host:
        client = Client()
        async with client.connected(host.url, "mine"):
            entries = await client.draw(*[TEXT] * 20)
            for _ in range(5):
                await client.saved()
                await client.offer(entries)
            assert (await fill(client)).detail == Full.SHARE
        assert 150 * KIB < sql(postgres_url, ON_DISK) <= 200 * KIB
        assert (await upload(host, {"room": "mine"}, 0, 0)).status_code == 413
        assert (await upload(host, {"room": "mine"}, 1, 0)).status_code == 201


async def test_visitor_cannot_fill_the_lobby(public_host) -> None:
    async with public_host() as host, Client().connected(host.url, "lobby"):
        statuses = [(await upload(host, {"room": "lobby"}, 1, seed, 2 * MIB - 3)).status_code for seed in range(4)]
        assert statuses == [201, 201, 201, 413]
        assert (await upload(host, await made(host, 1), 1, 0, 2 * MIB - 3)).status_code == 201
        assert (await upload(host, {"room": "lobby"}, 2, 9)).status_code == 201


async def test_visitor_has_a_share_of_the_rooms_and_of_the_kept_ones(public_host) -> None:
    async with public_host(rooms_max=16) as host:
        boards = [await made(host, 0) for _ in range(8)]
        assert (await host.http.post(f"{API}/rooms", json={})).status_code == 429
        async with Client().connected(host.url, "typed") as client:
            assert "visitor_rooms_max" in (await client.expect(f.Bye)).text
        assert (await host.http.post(f"{API}/rooms", json={}, headers=ADMIN)).status_code == 201

        async def keep(board: dict[str, str], who: int) -> int:
            headers = {**visitor(who), "x-liveboard-key": board["owner_key"]}
            return (await host.http.put(f"{API}/rooms/{board['room']}/kept", headers=headers)).status_code

        assert [await keep(board, 0) for board in (*boards[:3], boards[0])] == [200, 200, 409, 200]
        assert await keep(await made(host, 2), 2) == 200


async def test_visitor_has_half_of_the_memory(public_host) -> None:
    async with public_host(memory_bytes_max=MIB) as host:
        async with Client().connected(host.url, "first") as client:
            assert (await fill(client)).detail == Full.MEMORY
        async with Client().connected(host.url, "second") as client:
            await client.draw(*[TEXT] * 10)
            await client.saved()
            async with Client().connected(host.url, "first") as greedy:
                assert "share of the memory" in (await greedy.expect(f.Bye)).text
        shown = await host.http.get(f"{API}/rooms/first", headers=visitor(2))
        assert MIB // 3 < shown.json()["bytes"] < MIB // 2


async def test_visitor_leaves_places_in_a_room(public_host) -> None:
    async with public_host(clients_per_room_max=10) as host, AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(Client().connected(host.url, "hall")) for _ in range(10)]
        assert [client.is_synced for client in clients] == [True] * 9 + [False]


async def test_certificates_and_hashes_have_a_share(public_host, monkeypatch) -> None:
    monkeypatch.setattr(visitors, "READ_OPERATIONS", visitors.RateLimit(0.001, 10))
    monkeypatch.setattr(visitors, "HASHES", visitors.RateLimit(0.001, 1))
    async with public_host() as host, Client().connected(host.url, "read") as client:
        await client.draw(*[TEXT] * 6)
        await client.saved()
        asking = (visitor(1), visitor(1), visitor(2), ADMIN, ADMIN)
        answers = [await host.http.get(f"{API}/rooms/read/certificate", headers=each) for each in asking]
        assert [each.status_code for each in answers] == [200, 429, 200, 200, 200]
        answers = [await host.http.post(f"{API}/rooms", json={"password": "x"}, headers=each) for each in asking]
        assert [each.status_code for each in answers] == [201, 429, 201, 201, 201]


async def test_sites_of_pages_that_never_drew_are_forgotten(public_host, postgres_url) -> None:
    async with public_host(demo_ttl=0.2) as host:
        async with Client().connected(host.url, "seen"), Client().connected(host.url, "seen") as drawing:
            await drawing.draw()
            await drawing.saved()
        sql(postgres_url, "UPDATE liveboard.sites SET seen_at = now() - interval '2 hours'")
        await until_sql(postgres_url, "SELECT count(*) = 1 FROM liveboard.sites")
        assert sql(postgres_url, "SELECT site FROM liveboard.sites") == drawing.site


async def test_a_visitors_pseudonym_is_not_computed_for_each_board(public_host, postgres_url):
    boards = """INSERT INTO liveboard.rooms (id, title, access, secret, made_by)
                SELECT 'board-' || n, '', 'open', '', 'maker' FROM generate_series(1, 200) AS n"""
    counting = """CREATE SEQUENCE public.calls;
                  CREATE OR REPLACE FUNCTION liveboard.pseudonym(address text) RETURNS text LANGUAGE plpgsql STABLE
                  AS $$ BEGIN PERFORM nextval('public.calls'); RETURN address; END $$"""
    async with public_host() as host:
        for query in (boards, "ANALYZE liveboard.rooms", counting):
            sql(postgres_url, query)
        (await host.http.get(f"{API}/storage?visitor=203.0.113.9", headers=ADMIN)).raise_for_status()
        await made(host, 1)
        assert sql(postgres_url, "SELECT last_value FROM public.calls") < 20
