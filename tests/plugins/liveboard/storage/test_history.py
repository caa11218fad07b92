"""A board's past gives its space back: by compaction, and at once when the owner deletes the history."""

import trio

from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.storage.store import Store
from tests.plugins.liveboard.api.kit import ask
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import service_of
from tests.plugins.liveboard.rooms.kit import seen
from tests.plugins.liveboard.storage.kit import KIB, made, sql, until_sql, upload
from tests.plugins.liveboard.storage.kit import public_host as public_host

LONG_AGO = "UPDATE liveboard.sites SET seen_at = to_timestamp(0)"


async def image(host, board: dict[str, str], seed: int) -> o.Image:
    kept = (await upload(host, board, 0, seed)).raise_for_status().json()
    return o.Image("image/jpeg", bytes.fromhex(kept["sha256"]), kept["bytes"], 0, 0, 8, 8)


async def is_stored(host, board: dict[str, str], image: o.Image) -> bool:
    return (await ask(host, "GET", board["room"], board["edit_key"], f"/images/{image.sha256.hex()}")).is_success


async def test_owner_makes_space_on_every_host_while_the_deleter_is_connected(public_host, postgres_url) -> None:
    limits = {"operations_max": 20, "images_bytes_max": 350 * KIB}
    async with public_host(**limits) as one, public_host("two", **limits) as two:
        board = await made(one, 0)
        deleted, shown, awaited = [await image(one, board, seed) for seed in range(3)]
        async with Client().connected(two.url, board["room"], key=board["edit_key"]) as client:
            await client.draw(deleted, *map(stroke, range(18)), shown, o.Clear(((client.site, 19),)))
            await client.saved()
            assert "Delete history" in (await upload(one, board, 0, 3)).json()["detail"]
            for key, status in (("edit_key", 403), ("owner_key", 204), ("owner_key", 204)):
                assert (await ask(one, "DELETE", board["room"], board[key], "/history")).status_code == status
            await client.expect(f.PrunedFrame)
            assert [await is_stored(one, board, each) for each in (deleted, shown, awaited)] == [False, True, True]
            await until_sql(postgres_url, f"SELECT sum(bytes) < {250 * KIB} FROM liveboard.shares")
            assert sql(postgres_url, "SELECT count(*) FROM liveboard.archive") == 0
            await client.draw(o.Visibility(False, (21,)), await image(one, board, 3), *map(stroke, range(17)))
            await client.saved()
    picture = Picture()
    for entry in client.board:
        picture.add(entry.operation)
    assert len(list(picture)) == 19, "the undo brings nothing back, even for a client that still has the marks"


async def test_history_keeps_the_latest_deleted_images_and_never_drops_a_restored_one(
    public_host, postgres_url
) -> None:
    async with public_host(images_bytes_max=250 * KIB, archive_bytes_max=250 * KIB) as host:
        board, images = await made(host, 0), []
        for week in range(5):
            images.append(await image(host, board, week))
            async with Client().connected(host.url, board["room"], key=board["edit_key"]) as client:
                await client.draw(images[week], o.Visibility(False, (1,)), *(images[:1] if week == 2 else ()))
                await client.saved()
            room = service_of(host).rooms.open[board["room"]]
            while room.sessions:  # noqa: ASYNC110 - a session sends no event when it ends
                await trio.sleep(0.01)
            sql(postgres_url, LONG_AGO)
            await room.compact()
        assert [await is_stored(host, board, each) for each in images] == [True, False, False, True, True]


async def test_board_is_compacted_during_a_short_visit(public_host, postgres_url) -> None:
    async with public_host() as host, Client().connected(host.url, "short") as client:
        await client.draw(stroke(), o.Visibility(False, (1,)))
        await client.saved()
    sql(postgres_url, LONG_AGO)
    async with public_host(room_idle=2) as host, Client().connected(host.url, "short"):
        await until_sql(postgres_url, "SELECT count(*) FROM liveboard.archive")


async def test_deleting_the_history_starts_again_after_an_undo_that_was_saved_first(public_host, monkeypatch) -> None:
    async with public_host() as host:
        board = await made(host, 0)
        deleted, restored = [await image(host, board, seed) for seed in range(2)]
        async with Client().connected(host.url, board["room"], key=board["edit_key"]) as client:
            await client.draw(deleted, restored, o.Visibility(False, (1, 2)))
            await client.saved()
            append, outcomes = Store.append, []

            async def append_after_an_undo(store, room, rev, entries) -> bool:
                if entries[0].operation.site == client.site:
                    return await append(store, room, rev, entries)
                if not outcomes:
                    await client.draw(o.Visibility(True, (2,)))
                    await client.saved()
                outcomes.append(await append(store, room, rev, entries))
                return outcomes[-1]

            monkeypatch.setattr(Store, "append", append_after_an_undo)
            assert (await ask(host, "DELETE", board["room"], board["owner_key"], "/history")).status_code == 204
            assert [await is_stored(host, board, each) for each in (deleted, restored)] == [False, True]
            assert outcomes == [False, True], "Postgres refused the first erasure"
            await client.draw(o.Visibility(True, (1,)))
            await client.saved()
    assert seen(client) == [restored]
