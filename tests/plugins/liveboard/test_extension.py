"""Plugins read, follow and change boards, beside people and on several hosts."""

import random
from contextlib import asynccontextmanager
from dataclasses import asdict

import pytest
import trio

from host.api import ServiceUnavailable
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.extension import BoardError, Boards
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import service_of
from tests.plugins.liveboard.rooms.kit import words
from tests.plugins.liveboard.storage.kit import ADMIN, API, sql
from tests.plugins.liveboard.storage.kit import public_host as public_host

SAVED = "SELECT count(*) FROM liveboard.operations"


@asynccontextmanager
async def opened(host, name="room", author="Bot", create=True):
    with host.borrow("liveboard", Boards) as boards:
        async with boards.open(name, author=author, create=create) as board:
            yield board


async def refusal(call):
    with pytest.raises(BoardError) as caught:
        await call
    return f"{caught.value.code}: {caught.value}"


async def test_plugin_and_person_on_another_host_edit_one_note(public_host, postgres_url):
    async with (
        public_host() as one,
        public_host("two") as two,
        opened(one) as board,
        opened(two) as twin,
        Client().connected(two.url, "room") as person,
    ):
        note = await board.add("note", text="red tea", x=10)
        assert sql(postgres_url, SAVED) == 2
        await person.has(2)
        mark = next(iter(person.board)).operation.id
        await person.draw(p.Write((mark,), (), (p.Insert(*mark, 7, ", please"),)), o.Place((mark,), ((80, 8),)))
        await person.saved()
        await board.change(note, text="🍵 green tea")
        own = await twin.add("arrow")
        assert [(each.id, each.text, each.x) for each in (await board.changes()).values()] == [
            (note, "🍵 green tea, please", 20)
        ]
        await person.has(6)
        assert words(person) == ["🍵 green tea, please"]

        await person.draw(o.Erase((mark,), ((),)))
        assert await board.changes() == {note: None}
        assert (await refusal(board.change(note, x=0))).startswith("no_object")
        await person.draw(stroke())
        (drawn,) = await board.changes()
        await board.change(drawn, x=5, width=40)
        found = [(each.id, each.kind, each.x, each.width, each.is_own) for each in await board.read()]
        assert found == [(own, "arrow", 0, 200, True), (drawn, "stroke", 5, 40, False)]

        async with trio.open_nursery() as nursery:
            for _ in range(5):
                nursery.start_soon(board.add, "ellipse")
                nursery.start_soon(twin.add, "line")
        assert await board.read() == await twin.read()
        assert len(await board.read()) == 12


async def test_fields_read_back_and_bad_ones_change_nothing(public_host, postgres_url):
    chance = random.Random(1)

    def fields(kind):
        found = {name: chance.randrange(1, 800) / 8 for name in ("x", "y", "width", "height", "size")}
        found |= {"text": "".join(chance.choices("ab🍵", k=chance.randrange(6))), "color": "#00ff00"}
        found["fill"] = chance.choice([None, "#000000"])
        return {name: found[name] for name in found if name != "height" or kind not in ("note", "text")}

    async with public_host() as host, opened(host) as board:
        for kind in ("text", "rectangle", "ellipse", "line", "arrow", "note"):
            id = await board.add(kind, **(wanted := fields(kind)))
            for _ in range(5):
                assert asdict((await board.read())[-1]).items() >= wanted.items()
                await board.change(id, **(some := dict(chance.sample(list(fields(kind).items()), 4))))
                wanted |= some
        before = sql(postgres_url, SAVED)
        for bad in ({"colour": 1}, {"fill": "red"}, {"x": "1"}, {"y": 1e12}, {"height": 5}, {"text": "x" * 4001}):
            for call, first in ((board.add, "note"), (board.change, id)):
                with pytest.raises(ValueError):  # noqa: PT011
                    await call(first, **{"text": "new", **bad})
        await board.change(id, text=wanted["text"])
        assert sql(postgres_url, SAVED) == before


async def test_limits_refuse_a_whole_write(public_host, postgres_url, monkeypatch):
    async with public_host(operations_max=3, sites_max=1, rooms_max=2, storage_bytes_max=3900) as host:
        async with opened(host) as board:
            note = await board.add("note")
        async with opened(host) as board, opened(host, author="Other") as other, opened(host, "second") as second:
            assert "operations_max" in await refusal(board.add("note"))
            assert "sites_max" in await refusal(other.add("line"))
            assert "storage_bytes_max" in await refusal(second.add("text", text="x" * 4000))
            assert "rooms_max" in await refusal(opened(host, "third").__aenter__())
            assert "no_board" in await refusal(opened(host, "third", create=False).__aenter__())
            assert sql(postgres_url, SAVED) == 2
            await board.add("line")
            await board.remove(note)
            rooms = service_of(host).rooms
            monkeypatch.setattr(rooms.memory, "_bytes_max", rooms.open["room"].memory_bytes)
            monkeypatch.setattr(rooms.memory, "_uncounted", 0)
            assert "memory_bytes_max" in await refusal(opened(host).__aenter__())
            assert "memory_bytes_max" in await refusal(second.add("line"))
        assert all(room.is_idle for room in rooms.open.values())


async def test_plugin_outlives_compaction_and_lost_commits_and_learns_of_each_end(public_host, postgres_url):
    async def follow(board):
        with pytest.raises(ServiceUnavailable, match="open it again"):
            await board.changes()

    person = Client()
    async with public_host(poll_interval=0.02) as host:
        async with opened(host) as board:
            await board.remove(await board.add("line"))
            sql(postgres_url, "UPDATE liveboard.sites SET seen_at = to_timestamp(0)")
            assert await service_of(host).rooms.open["room"].compact() == 1
            await board.add("text", text="lost")
            async with person.connected(host.url, "room"):
                sql(postgres_url, "DELETE FROM liveboard.operations WHERE rev > 2; UPDATE liveboard.rooms SET rev = 2")
                await follow(board)
                await person.expect(f.Bye)
        async with opened(host) as board, trio.open_nursery() as nursery:
            await board.add("text", text="later")
            async with person.connected(host.url, "room"):
                await person.has(4)
            assert {each.text for each in await board.read() if each.is_own} == {"lost", "later"}
            nursery.start_soon(follow, board)
            (await host.http.delete(f"{API}/rooms/room", headers=ADMIN)).raise_for_status()
        assert "no_board" in await refusal(opened(host).__aenter__())
        async with opened(host, "other") as board:
            host.application.stop()
            await follow(board)
            await board.add("text", text="An orderly stop lets a block finish")
