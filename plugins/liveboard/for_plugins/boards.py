"""Opens boards for other plugins, and keeps their copies up to date."""

from array import array
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Final, Unpack, cast

import trio
from cachetools import LRUCache

from host.api import HttpProblem, ServiceUnavailable
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import decode_operation
from plugins.liveboard.core.ids import SERVER_SITES
from plugins.liveboard.core.picture import Picture, Shown
from plugins.liveboard.extension import Board, BoardError, BoardObject, Boards, Fields, Kind
from plugins.liveboard.for_plugins.objects import adding, changing, object_of, public_id
from plugins.liveboard.for_plugins.writer import NO_MEMORY, Bodies, Writer
from plugins.liveboard.rooms.registry import NoRoom, Rooms, RoomsFull
from plugins.liveboard.rooms.room import Room

WRITERS_MAX: Final = 10_000


class BoardService(Boards):
    """The object that other plugins borrow."""

    def __init__(self, rooms: Rooms) -> None:
        self._rooms = rooms
        # Writers outlive their blocks. A new site for each block would use up `sites_max`.
        self._writers: LRUCache[tuple[bytes, str], Writer] = LRUCache(WRITERS_MAX)

    async def titles(self) -> dict[str, str]:
        return await self._rooms.store.titles()

    @asynccontextmanager
    async def open(self, name: str, *, author: str, create: bool = False) -> AsyncIterator[Board]:
        rooms = self._rooms
        try:
            room = await rooms.get_for_plugin(name, may_create=create)
        except NoRoom:
            raise BoardError(f"there is no board {name!r}" + ", and it cannot be made" * create, "no_board") from None
        except RoomsFull:
            raise BoardError("the host has reached its limit of boards (rooms_max)", "full") from None
        except HttpProblem:
            raise BoardError(NO_MEMORY, "full") from None
        writer = self._writers.setdefault((room.row.secret, author), Writer(rooms, room.row.secret, author))
        copy = BoardCopy(rooms, room, writer)
        room.copies += 1
        try:
            if not rooms.memory.fits():
                raise BoardError(NO_MEMORY, "full")
            await copy.load()
            yield copy
        finally:
            copy.is_closed = True
            room.copies -= 1
            room.followers.unpark_all()
            if room.idle_since is not None:
                room.idle_since = trio.current_time()


class BoardCopy(Board):
    """Takes others' operations only in `read` and `changes`, so that a write refers to what the plugin has seen."""

    def __init__(self, rooms: Rooms, room: Room, writer: Writer) -> None:
        self.is_closed = False
        self._rooms = rooms
        self._room = room
        self._writer = writer
        self._picture = Picture()
        self._rev = 0
        # In the order of arrival, which is nearly sorted.
        self._marks: dict[o.OpId, None] = {}
        self._unreported: set[o.OpId] = set()
        self._lock = trio.Lock()

    async def load(self) -> None:
        """Take the board as it is. `changes` reports what comes later."""
        await self._advance()
        self._unreported.clear()

    async def read(self) -> list[BoardObject]:
        await self._rooms.current_row(self._room.id)
        async with self._lock:
            await self._advance()
            return [each for each in (await self._report(self._marks)).values() if each]

    async def changes(self) -> dict[str, BoardObject | None]:
        while True:
            async with self._lock:
                await self._advance()
                if self._unreported:
                    return await self._report(self._unreported)
            # An orderly stop waits for borrowers. Writes may finish, but this wait would never end.
            if self._rooms.is_leaving:
                raise ServiceUnavailable(f"board {self._room.id!r} closes because Liveboard stops; open it again later")
            await self._room.followers.park()

    async def add(self, kind: Kind, **fields: Unpack[Fields]) -> str:
        return public_id((await self._save(partial(adding, kind, fields, self._writer.author)))[0])

    async def change(self, id: str, **fields: Unpack[Fields]) -> None:
        await self._save(lambda first: changing(self._picture, self._find(id), fields, first))

    async def remove(self, id: str) -> None:
        await self._save(lambda _: [o.Erase((self._find(id).operation.id,), ((),))])

    async def _save(self, bodies: Bodies) -> list[o.OpId]:
        # Under this lock, another task's `changes` cannot move the copy while the write waits.
        async with self._lock:
            await self._rooms.current_row(self._room.id)
            self._check_open()
            saved = await self._writer.save(self._room, bodies)
            for entry in saved:
                self._marks |= dict.fromkeys(self._picture.add(entry.operation))
        return [entry.operation.id for entry in saved]

    def _find(self, id: str) -> Shown:
        site, _, seq = str(id).partition(":")
        with suppress(ValueError):
            if shown := self._picture.get(o.OpId(bytes.fromhex(site), int(seq))):
                return shown
        raise BoardError(f"board {self._room.id!r} has no object {id!r}", "no_object")

    async def _advance(self) -> None:
        while self._rev < self._room.log.rev:
            self._rev += 1
            operation = decode_operation(self._room.log.data(self._rev))
            if isinstance(body := operation.body, o.Stroke):
                # A tuple of numbers takes ten times the memory.
                packed = cast(Any, array("i", body.points))
                operation = replace(operation, body=replace(body, points=packed, pressures=None))
            affected = self._picture.add(operation)
            self._marks |= dict.fromkeys(affected)
            if operation.site not in SERVER_SITES and not self._writer.owns(operation.site):
                self._unreported |= affected
            await self._rooms.slices.take()
        self._check_open()

    async def _report(self, ids: Iterable[o.OpId]) -> dict[str, BoardObject | None]:
        """These marks from back to front. After a cancellation they are still unreported."""
        removed: dict[str, BoardObject | None] = {}
        ranked = {}
        for id in ids:
            await self._rooms.slices.take()
            if shown := self._picture.get(id):
                ranked[shown.rank] = object_of(shown, self._writer.owns(id.site))
            else:
                removed[public_id(id)] = None
        self._unreported = set()
        return removed | {each.id: each for _, each in sorted(ranked.items())}

    def _check_open(self) -> None:
        if self.is_closed or self._room.is_closed:
            raise ServiceUnavailable(f"board {self._room.id!r} was closed; open it again")
