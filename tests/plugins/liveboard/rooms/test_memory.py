"""What open boards take in memory: it is freed when they close, and all of them together have a bound."""

import gc
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
import structlog
import trio
from trio.testing import MockClock

from host.api import HttpProblem
from plugins.liveboard.access.visitor_limits import Visitors
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import encode_operation
from plugins.liveboard.core.frames import ByeReason
from plugins.liveboard.rooms.registry import Rooms
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.store import RoomRow
from tests.plugins.liveboard.conftest import STYLE

SCOPE = {"type": "websocket"}
MIB = 2**20
TEXT = o.Text("text", STYLE, 0, 0, 0, 0, "a" * 4096)
LARGE = [encode_operation(o.Operation(bytes(8), number, number, TEXT)) for number in range(1, 101)]
"""Of these boards two are less than a mebibyte, and three are more."""


class Data(bytes):
    """An operation that is counted while it is in memory."""

    alive = 0

    def __init__(self, data: bytes) -> None:
        Data.alive += 1

    def __del__(self) -> None:
        Data.alive -= 1


class Store:
    """Boards as the database has them."""

    def __init__(self, boards: dict[str, list[bytes]]) -> None:
        self.boards = boards
        self.history = self

    async def room(self, name: str) -> RoomRow:
        board = self.boards[name]
        return RoomRow(name, name, "open", True, bytes(32), None, len(board), sum(map(len, board)))

    async def rows(self, names: list[str]) -> dict[str, RoomRow]:
        return {name: await self.room(name) for name in names}

    async def revs(self, names: list[str]) -> dict[str, int]:
        return {name: len(self.boards[name]) for name in names}

    async def operations_after(self, name: str, rev: int) -> list[bytes]:
        return [Data(data) for data in self.boards[name][rev:]]

    async def touch_sites(self, name, sites):
        pass

    async def retire_sites(self, name, life_s):
        return set()

    async def last_old_rev(self, name, life_s):
        return 0


@asynccontextmanager
async def running(store: Store, **settings: object) -> AsyncIterator[Rooms]:
    @asynccontextmanager
    async def pubsub() -> AsyncIterator[object]:
        yield Silence()

    pipeline = SimpleNamespace(publish=lambda channel, data: None, execute=trio.lowlevel.checkpoint)
    redis = SimpleNamespace(pubsub=pubsub, pipeline=lambda transaction: pipeline)
    rooms = Rooms(store, redis, Settings(**settings), structlog.get_logger(), Visitors(lambda scope: True))
    async with trio.open_nursery() as nursery:
        await nursery.start(rooms.run)
        yield rooms
        nursery.cancel_scope.cancel()


class Silence:
    """Hints of other hosts, of which there are none."""

    async def subscribe(self, channel: str) -> None:
        pass

    def unsubscribe(self, channel: str) -> None:
        pass

    def __aiter__(self) -> "Silence":
        return self

    async def __anext__(self) -> object:
        await trio.sleep_forever()


@pytest.fixture
def no_collector() -> Iterator[None]:
    gc.collect()
    gc.disable()
    yield
    gc.enable()


async def test_board_that_is_closed_is_freed_without_the_collector(
    no_collector: None, autojump_clock: MockClock
) -> None:
    store = Store({"one": LARGE})
    async with running(store, room_idle=5) as rooms:
        await rooms.get("one", SCOPE)
        await trio.sleep(4)
        assert set(rooms.open) == {"one"}, "it has been compacted, and is not idle for long enough yet"
        assert Data.alive == len(LARGE)
        await trio.sleep(6)
        assert rooms.open == {}
        assert Data.alive == 0


async def test_idle_boards_make_space_for_others_and_boards_in_use_do_not(autojump_clock: MockClock) -> None:
    store = Store(dict.fromkeys(("first", "second", "third", "fourth"), LARGE))
    async with running(store, memory_bytes_max=MIB) as rooms:
        first = await rooms.get("first", SCOPE)
        await trio.sleep(1)
        await rooms.get("second", SCOPE)
        first.idle_since = None
        await rooms.get("third", SCOPE)
        await trio.testing.wait_all_tasks_blocked()
        assert set(rooms.open) == {"first", "third"}, "somebody looks at the first, which is idle for longer"
        rooms.open["third"].idle_since = None
        with pytest.raises(HttpProblem) as refused:
            await rooms.get("fourth", SCOPE)
        assert refused.value.status == 503
        assert "memory" in refused.value.detail
        assert set(rooms.open) == {"first", "third"}


async def test_boards_grow_into_the_memory_of_idle_ones_and_no_further(autojump_clock: MockClock) -> None:
    store = Store(dict.fromkeys(("idle", "used"), LARGE))
    async with running(store, memory_bytes_max=MIB) as rooms:
        await rooms.get("idle", SCOPE)
        used = await rooms.get("used", SCOPE)
        used.idle_since = None
        rest = MIB - used.memory_bytes
        assert rooms.memory.grow(1, rest // 2)
        await trio.testing.wait_all_tasks_blocked()
        assert set(rooms.open) == {"used"}
        assert not rooms.memory.grow(1, rest)
        used.close(ByeReason.RESTART, "it is over", retry_ms=100)
        await trio.testing.wait_all_tasks_blocked()
        assert rooms.memory.grow(1, rest)
