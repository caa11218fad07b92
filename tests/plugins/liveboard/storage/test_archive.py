"""Compaction moves what it prunes to an archive, also when several hosts compact one board."""

from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.core.properties import Attach
from plugins.liveboard.storage import store
from tests.plugins.liveboard.api.kit import NEVER, ask, make, sql
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import open_host, service_of
from tests.plugins.liveboard.rooms.kit import seen

LONG_AGO = "UPDATE liveboard.sites SET seen_at = to_timestamp(0)"
SAVED_LONG_AGO = "UPDATE liveboard.operations SET committed_at = to_timestamp(0)"


async def draw_and_clear(host, made: dict[str, str], count: int) -> list[Entry]:
    async with Client().connected(host.url, made["room"], key=made["edit_key"]) as client:
        marks = await client.draw(*map(stroke, range(count)))
        await client.draw(o.Clear(((client.site, count),)))
        await client.saved()
    return marks


async def compact(host, room: str) -> int:
    opened = service_of(host).rooms.open[room]
    # A session may end a moment after its socket, and a connected site is not retired.
    sessions, opened.sessions = opened.sessions, set()
    try:
        return await opened.compact()
    finally:
        opened.sessions = sessions


async def archive(host, made: dict[str, str]) -> dict[int, bytes]:
    found: dict[int, bytes] = {}
    while True:
        answer = await ask(host, "GET", made["room"], made["edit_key"], f"/archive/{max(found, default=0)}")
        if not (page := answer.json()["operations"]):
            return found
        found |= {each["rev"]: bytes.fromhex(each["bytes"]) for each in page}


async def test_editors_get_pruned_operations_whole_after_two_hosts_compacted(
    postgres_url, redis_url, tmp_path, monkeypatch
) -> None:
    monkeypatch.setattr(store, "ARCHIVE_PAGE_BYTES", 100)
    async with (
        open_host(postgres_url, redis_url, tmp_path) as one,
        open_host(postgres_url, redis_url, tmp_path, poll_interval=NEVER) as two,
    ):
        made = await make(one)
        room = made["room"]
        marks = await draw_and_clear(one, made, 20)
        await ask(two, "GET", room, made["edit_key"])
        sql(postgres_url, LONG_AGO)
        assert [await compact(one, room), await compact(two, room)] == [20, 20]
        assert await archive(two, made) == {rev: mark.data for rev, mark in enumerate(marks, 1)}
        assert (await ask(two, "GET", room, made["view_key"], "/archive/0")).status_code == 403
        assert (await ask(two, "GET", room, made["edit_key"], "/archive/x")).status_code == 404
        sql(postgres_url, "UPDATE liveboard.operations SET committed_at = to_timestamp(5 * rev)")
        dated = await ask(two, "GET", room, made["edit_key"], "/times")
        assert dated.json()["times"] == [{"rev": 1, "at": 5}, {"rev": 12, "at": 60}]
        assert (await ask(two, "GET", room, made["view_key"], "/times")).status_code == 403


async def test_late_undo_takes_marks_and_their_votes_back_from_the_archive(
    postgres_url, redis_url, tmp_path, monkeypatch
) -> None:
    async with (
        open_host(postgres_url, redis_url, tmp_path) as one,
        open_host(postgres_url, redis_url, tmp_path) as two,
    ):
        prune = store.Store.prune

        async def undo() -> None:
            await author.draw(o.Visibility(False, (3,)))
            await author.saved()

        async def prune_after_the_undo(*arguments) -> None:
            await undo()
            await prune(*arguments)

        for room in ("other-host", "closed-host", "trimmed", "race"):
            author, watcher = Client(), Client()
            mark = (o.OpId(author.site, 1),)
            async with author.connected(two.url, room), watcher.connected(one.url, room):
                made = await author.draw(stroke(), Attach(mark, "vote", "{}"), o.Erase(mark, ((),)))
                await watcher.has(3)
                sql(postgres_url, f"{SAVED_LONG_AGO} WHERE rev < 3")
                assert await compact(one, room) == 0, "the deletion is recent"
                sql(postgres_url, SAVED_LONG_AGO)
                if room == "race":
                    monkeypatch.setattr(store.Store, "prune", prune_after_the_undo)
                assert await compact(one, room) == 2
                if room == "trimmed":
                    await service_of(one).store.trim_archive(room, 0)
                if room == "closed-host":
                    service_of(one).rooms.open[room].close(f.ByeReason.RESYNC, "idle", retry_ms=1)
                if room != "race":
                    await undo()
                assert (await watcher.expect(f.Bye)).reason == f.ByeReason.RESYNC
                if room == "closed-host":
                    await service_of(two).rooms.open[room].compact(keep_history=False)
                async with Client().connected(one.url, room) as newcomer:
                    await author.has(newcomer.rev)
            assert seen(author) == seen(newcomer) == ([] if room == "trimmed" else [stroke()]), room
            assert room == "trimmed" or [each.data for each in newcomer.board][:3] == [each.data for each in made]


async def test_full_archive_drops_its_oldest_operations(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path, archive_bytes_max=100) as host:
        made = await make(host)
        marks = await draw_and_clear(host, made, 20)
        sql(postgres_url, LONG_AGO)
        await compact(host, made["room"])
        assert list(await archive(host, made)) == list(range(21 - 100 // len(marks[-1].data), 21))
