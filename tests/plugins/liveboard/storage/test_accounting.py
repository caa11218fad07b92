"""The storage counts name no address, survive an upgrade, block nobody, and slow transfers have a share."""

import hashlib
from pathlib import Path
from types import SimpleNamespace

import psycopg
import trio
import trio.testing

from plugins import liveboard
from plugins.liveboard.access.visitor_limits import Visitors
from plugins.liveboard.api import room_routes
from plugins.liveboard.api.room_routes import TRANSFERS_AT_ONCE, RoomRoutes
from plugins.liveboard.settings import Settings
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import service_of
from tests.plugins.liveboard.storage.kit import ADMIN, API, made, sql, until_sql, upload, visitor
from tests.plugins.liveboard.storage.kit import public_host as public_host


async def test_tables_hold_no_address(public_host, postgres_url) -> None:
    async with public_host() as host:
        board = await made(host, 1)
        assert (await upload(host, board, 1, 0)).status_code == 201
        owner = {**visitor(1), "x-liveboard-key": board["owner_key"]}
        assert (await host.http.put(f"{API}/rooms/{board['room']}/kept", headers=owner)).status_code == 200
        await host.http.post(f"{API}/rooms", json={}, headers={"x-forwarded-for": "2001:db8::1"})
        theirs = await host.http.get(f"{API}/storage?visitor=2001:db8::2", headers=ADMIN)
        assert len(theirs.json()["rooms"]) == 1
    query = "SELECT ARRAY[made_by, kept_by, visitor] FROM liveboard.rooms JOIN liveboard.shares ON room = id"
    (name,) = set(sql(postgres_url, query))
    assert name.isalnum()


def test_upgrade_counts_earlier_images_and_makes_no_demo_board(postgres_url) -> None:
    first, *later = sorted((Path(liveboard.__file__).parent / "migrations").glob("*.sql"))
    sql(postgres_url, f"CREATE SCHEMA liveboard; {first.read_text()}")
    sql(postgres_url, "INSERT INTO liveboard.rooms (id, title, access, secret) VALUES ('lobby', '', 'open', '')")
    sql(postgres_url, "INSERT INTO liveboard.images VALUES ('lobby', sha256('a'), 'image/png', 'abc')")
    for migration in later:
        sql(postgres_url, migration.read_text())
    assert sql(postgres_url, "SELECT ARRAY[image_bytes, demo::int] FROM liveboard.rooms") == [3 + 4096, 0]


async def test_expiry_locks_boards_in_order_and_other_boards_commit_meanwhile(public_host, postgres_url) -> None:
    async with public_host():
        pass
    columns = "liveboard.rooms (id, title, access, secret, used_at)"
    for room, days in (("b", 2000), ("a", 1000)):
        sql(postgres_url, f"INSERT INTO {columns} VALUES ('{room}', '', 'open', '', now() - interval '{days} days')")
    with psycopg.connect(postgres_url) as other:
        # Another host adds shares, which locks the boards in the order of their names.
        other.execute("SELECT FROM liveboard.rooms WHERE id = 'a' FOR KEY SHARE")
        async with public_host() as host, trio.open_nursery() as nursery:
            nursery.start_soon(service_of(host).expiry.expire)
            waiting = "wait_event_type = 'Lock' AND datname = current_database()"
            await until_sql(postgres_url, f"SELECT count(*) FROM pg_stat_activity WHERE {waiting}")
            other.execute("SELECT FROM liveboard.rooms WHERE id = 'b' FOR KEY SHARE NOWAIT")
            async with Client().connected(host.url, "team") as client:
                await client.draw()
                await client.saved()
            other.commit()
            await until_sql(postgres_url, "SELECT count(*) = 1 FROM liveboard.rooms")


async def test_slow_transfers_of_one_visitor_wait_without_their_images(monkeypatch) -> None:
    started: list[tuple[str, str]] = []

    async def admit(*_, **__):
        return SimpleNamespace(id="room", frozen=False)

    async def image(*_):
        return "image/png", b"png"

    def request(address: str):
        async def body(_):
            started.append((address, "up"))
            await trio.sleep_forever()

        async def send(_):
            started.append((address, "down"))
            await trio.sleep_forever()

        return SimpleNamespace(scope={"client": (address, 1)}, params={"sha256": "00"}, body=body, send=send)

    monkeypatch.setattr(room_routes.RoomRoutes, "_admit", admit)
    store, visitors = SimpleNamespace(image=image), Visitors(lambda scope: False)
    rooms = SimpleNamespace(store=store, visitors=visitors, settings=Settings(), storage=None, image_counts=None)
    routes = RoomRoutes(rooms, None, None, dict)
    async with trio.open_nursery() as nursery:
        for address in ["203.0.113.1"] * 50 + ["203.0.113.2"]:
            nursery.start_soon(routes.put_image, request(address))
            nursery.start_soon(routes.image, request(address))
        await trio.testing.wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
    for way in ("up", "down"):
        assert [started.count((f"203.0.113.{who}", way)) for who in (1, 2)] == [TRANSFERS_AT_ONCE, 1]


async def test_image_of_several_parts_arrives_whole(public_host) -> None:
    async with public_host() as host:
        board = await made(host, 1)
        kept = (await upload(host, board, 1, 0)).json()
        answer = await host.http.get(kept["url"], headers={"x-liveboard-key": board["view_key"]})
        assert hashlib.sha256(answer.content).hexdigest() == kept["sha256"]
