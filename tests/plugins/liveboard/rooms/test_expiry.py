"""Which boards expire, and which time counts towards that."""

import time

import psycopg
import pytest
import trio

from plugins.liveboard.core import frames as f
from plugins.liveboard.extension import BoardError
from plugins.liveboard.for_plugins.boards import BoardService
from plugins.liveboard.storage.uptime import note_uptime
from tests.plugins.liveboard.api.kit import ask, goodbye, look_up, make, restored_copy, sql
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import open_host, service_of
from tests.waiting import eventually

DAY_S = 86_400


async def draw_on(host, room: str, key: str = "") -> None:
    async with Client().connected(host.url, room, key=key) as client:
        await client.draw()
        await client.saved()


async def drawn_board(host) -> dict[str, str]:
    made = await make(host)
    await draw_on(host, made["room"], made["edit_key"])
    return made


async def leave_unused(host, postgres_url: str, days: int) -> None:
    """Act as if the host had served for so long since anybody last opened a board."""
    open_rooms = service_of(host).rooms.open
    for room in list(open_rooms.values()):
        room.close(f.ByeReason.RESTART, "the board is idle", retry_ms=100)
    await eventually(lambda: not open_rooms)
    sql(postgres_url, f"UPDATE liveboard.rooms SET used_at = now() - interval '{days} days', idle_since = NULL")


def backdate(postgres_url: str, days: int) -> None:
    """Move all that has happened into the past, as a stop of that length does."""
    earlier = f"- interval '{days} days'"
    sql(postgres_url, f"UPDATE liveboard.rooms SET used_at = used_at {earlier}, idle_since = idle_since {earlier}")
    sql(
        postgres_url, f"UPDATE liveboard.uptime SET seen_at = seen_at {earlier}, written_by = pg_current_xact_id()::xid"
    )


async def days_left(host, made: dict[str, str]) -> int:
    standing = await look_up(host, made["room"], made["view_key"])
    return round((standing["expires_at"] - time.time()) / DAY_S)


def rooms_in(postgres_url: str) -> set[str]:
    with psycopg.connect(postgres_url) as connection:
        return {room for (room,) in connection.execute("SELECT id FROM liveboard.rooms")}


@pytest.mark.parametrize("demo", [True, False])
async def test_by_default_only_empty_boards_and_demo_boards_expire(postgres_url, redis_url, tmp_path, demo) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, demo=demo) as host:
        drawn, empty, kept = await drawn_board(host), await make(host), await make(host)
        await ask(host, "PUT", kept["room"], kept["owner_key"], "/kept")
        for room in ("typed", "tried"):
            await draw_on(host, room)
        async with Client().connected(host.url, "mistyped"):
            pass
        sql(postgres_url, "UPDATE liveboard.rooms SET demo = true WHERE id = 'tried'")
        standing = await look_up(host, drawn["room"], drawn["view_key"])
        assert (standing["expires_at"], standing["boards_expire"]) == (None, False)
        assert await days_left(host, empty) == 30

        await leave_unused(host, postgres_url, days=3650)
        await service_of(host).expiry.expire()
        assert rooms_in(postgres_url) == {drawn["room"], kept["room"], "typed"}
        states = [(await look_up(host, room))["state"] for room in (empty["room"], "mistyped", "tried")]
        assert states == ["expired", "missing", "missing"]


async def test_with_room_ttl_a_board_expires_unless_it_is_kept_or_open(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, room_ttl="10d") as host:
        unused, kept, opened = [await drawn_board(host) for _ in range(3)]
        answer = await ask(host, "PUT", kept["room"], kept["owner_key"], "/kept")
        assert answer.json() == {"kept": True, "expires_at": None, "boards_expire": True}
        await leave_unused(host, postgres_url, days=9)
        await service_of(host).expiry.expire()
        assert [await days_left(host, unused) for _ in range(2)] == [1, 1]

        await leave_unused(host, postgres_url, days=11)
        store = service_of(host).store
        assert await store.expire(10 * DAY_S, [opened["room"]]) == [unused["room"]]
        # Another host, which has nothing open.
        assert await store.expire(10 * DAY_S, []) == []


async def test_expired_address_says_that_its_board_is_gone(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, room_ttl="10d", demo=False) as host:
        made = await drawn_board(host)
        for room in ("typed", "lobby"):
            await draw_on(host, room)
        await leave_unused(host, postgres_url, days=11)
        await service_of(host).expiry.expire()
        for room, key in ((made["room"], made["edit_key"]), (made["room"], ""), ("typed", "")):
            bye = await goodbye(host, room, key)
            assert (bye.reason, bye.retry_ms, "has expired" in bye.text) == (f.ByeReason.NO_ROOM, 0, True)
            assert "has expired" in (await ask(host, "GET", room, key)).json()["detail"]
        # /liveboard leads there, so it must open.
        await draw_on(host, "lobby")

        boards = BoardService(service_of(host).rooms)
        async with boards.open("typed", author="bot", create=True) as board:
            assert await board.read() == []
        with pytest.raises(BoardError, match="cannot be made"):
            async with boards.open(made["room"], author="bot", create=True):
                pass


async def test_a_stop_does_not_count_and_the_time_before_it_does(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, room_ttl="10d") as host:
        made = await drawn_board(host)
        await leave_unused(host, postgres_url, days=7)
    backdate(postgres_url, days=60)
    async with open_host(postgres_url, redis_url, tmp_path, room_ttl="10d") as host:
        await service_of(host).expiry.expire()
        assert await days_left(host, made) == 3
        [listed] = await service_of(host).store.usage.largest_rooms(None)
        assert round((time.time() - listed["used_at"]) / DAY_S) == 67


async def test_workers_that_lost_the_database_give_that_time_back_once(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, room_ttl="10d") as host:
        made = await drawn_board(host)
        await leave_unused(host, postgres_url, days=7)
        backdate(postgres_url, days=4)
        service = service_of(host)
        await service.expiry.expire()
        async with trio.open_nursery() as nursery:
            for _ in range(5):
                nursery.start_soon(note_uptime, service.ctx.postgres, 60)
        assert await days_left(host, made) == 3


@pytest.mark.slow
async def test_host_deletes_an_expired_board_by_itself(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path) as host:
        await drawn_board(host)
    async with open_host(postgres_url, redis_url, tmp_path, room_ttl="2s"):
        await eventually(lambda: not rooms_in(postgres_url))


@pytest.mark.slow
async def test_restored_board_gets_its_whole_time_again(postgres_url, postgres_server_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, room_ttl="10d") as host:
        made = await drawn_board(host)
        await leave_unused(host, postgres_url, days=11)
    async with (
        restored_copy(postgres_url, postgres_server_url, tmp_path) as url,
        open_host(url, redis_url, tmp_path, room_ttl="10d") as host,
    ):
        await service_of(host).expiry.expire()
        assert await days_left(host, made) == 10
