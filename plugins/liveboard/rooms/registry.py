"""The open rooms of this host, and the hints that hosts exchange through Redis.

A hint says that a room has new revisions in the database, or that its row has changed. Hints may be lost, so hosts also
poll every `poll_interval`.
Presence travels only through Redis, and is briefly stale when a message is lost.
"""

import secrets
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import cached_property
from typing import Any, Final
from weakref import WeakValueDictionary

import trio
from redis.exceptions import RedisError

from host.api import HttpProblem, Redis, Scope, ServiceError, ServiceUnavailable, next_tick
from plugins.liveboard.access.demo_boards import is_landing, wants_demo
from plugins.liveboard.access.permissions import ROOM_NAME
from plugins.liveboard.access.visitor_limits import Visitors
from plugins.liveboard.core.errors import CodecError
from plugins.liveboard.core.frames import ByeReason
from plugins.liveboard.rooms.fanout import Goodbye
from plugins.liveboard.rooms.memory_budget import Memory
from plugins.liveboard.rooms.room import REV, Room
from plugins.liveboard.settings import Settings
from plugins.liveboard.storage.committer import RevisionRegressed
from plugins.liveboard.storage.quotas import Storage
from plugins.liveboard.storage.store import LOBBY, RoomRow, Store
from plugins.liveboard.time_slices import TimeSlices

CHANNEL: Final = "liveboard:"
HOST_BYTES: Final = 8
ROW: Final = b"c"
"""The kind of hint that says that a room's row has changed or is gone."""
HINTS_MAX: Final = 4096
"""Hints that wait to be published; more are dropped, being hints."""
PUBLISH_TOGETHER: Final = 64
"""The most hints per round trip. With one per round trip, a busy worker would fall ever further behind."""
_CLOSING_S_PER_OPERATION: Final = 0.5e-6
"""The pause after closing a board, about three times what freeing it takes. Other requests run before the next one."""
_NO_HINTS: Final = (ServiceError, RedisError)
"""Redis is down, or our user has no right to the channel."""
_ENDINGS: Final = {
    "deleted": "The owner deleted this board.",
    "expired": "This board has expired, because nobody opened it for a long time.",
}


class RoomsFull(Exception):
    """There are `rooms_max` rooms."""


class NoRoom(Exception):
    """The name is not a valid room name."""


class RoomEnded(NoRoom):
    """The room is gone, and must not be created again. The message is a sentence for people."""

    def __init__(self, ending: str | None) -> None:
        super().__init__(_ENDINGS.get(ending or "", "This board does not exist any more."))


class Rooms:
    """All open rooms. `run` holds their tasks."""

    def __init__(self, store: Store, redis: Redis, settings: Settings, logger: Any, visitors: Visitors) -> None:
        self.store = store
        self.visitors = visitors
        self.settings = settings
        self.open: dict[str, Room] = {}
        self.host = secrets.token_bytes(HOST_BYTES)
        self.is_leaving = False
        self.hints_dropped = 0
        self.image_counts = Counter(images_kept=0, image_bytes=0, images_refused=0)
        self._past: Counter[str] = Counter()
        self._redis = redis
        self._logger = logger
        self.slices = TimeSlices()
        self.memory = Memory(self.open, settings.memory_bytes_max, logger)
        self._nursery: trio.Nursery | None = None
        self._opening: WeakValueDictionary[str, trio.Lock] = WeakValueDictionary()
        self._hints, self._hints_out = trio.open_memory_channel[tuple[str, bytes]](HINTS_MAX)
        self._pubsub: Any = None

    @cached_property
    def storage(self) -> Storage:
        """This worker's view of the storage limits."""
        return Storage(self.store.usage, self.settings, self.uncommitted_bytes)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Hold the rooms, listen to other hosts and look after the idle, until cancelled."""
        async with self._redis.pubsub() as self._pubsub, trio.open_nursery() as self._nursery:
            self._nursery.start_soon(self._listen)
            self._nursery.start_soon(self._publish_hints)
            self._nursery.start_soon(self._poll)
            task_status.started()
            try:
                await trio.sleep_forever()
            finally:
                self.is_leaving = True

    async def get(self, name: str, scope: Scope, *, may_create: bool = True) -> Room:
        """Open the room on this host, creating it if needed. `scope` is the joining client's request scope.

        Raises:
            HttpProblem: 429, the client has made too many.
            NoRoom, RoomsFull: it cannot be made.
            ServiceUnavailable, OutcomeUnknown: the database does not answer, or the rooms end meanwhile.
        """
        if not ROOM_NAME.fullmatch(name):
            raise NoRoom(name)
        room = self.open.get(name)
        if room is not None and not room.is_closed:
            return room
        # One board at a time for a visitor, because a board takes its memory while it loads.
        async with self.visitors.line(scope, "open"), self._opening.setdefault(name, trio.Lock()):
            room = self.open.get(name)
            return room if room is not None and not room.is_closed else await self._load(name, scope, may_create)

    async def get_for_plugin(self, name: str, *, may_create: bool) -> Room:
        """Like `get`, without a visitor's shares. The room has all that other hosts have saved."""
        if not ROOM_NAME.fullmatch(name):
            raise NoRoom(name)
        if await self.current_row(name) is None and may_create:
            await self.store.free_name(name)
        async with self._opening.setdefault(name, trio.Lock()):
            room = self.open.get(name)
            return room if room is not None and not room.is_closed else await self._load(name, None, may_create)

    async def current_row(self, name: str) -> RoomRow | None:
        """The room's row as the database has it now, marked as used; while that is away, the copy of an open room.

        An open room first fetches what other hosts have saved, because their hints may be late or lost.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the database does not answer, and the room is not open.
        """
        room = self.open.get(name)
        try:
            row = await self.store.room(name)
        except ServiceError:
            if room is None or room.is_closed:
                raise
            return room.row
        if room is not None:
            await self._adopt(room, row)
            if row is not None and not room.is_closed and row.rev > room.log.rev:
                await self._catch_up(room, row.rev)
        return row

    async def changed(self, name: str) -> None:
        """This host has changed or deleted a room's row: apply that here, and tell the other hosts."""
        self.publish(name, ROW, b"")
        await self._ask([name])

    def publish(self, room: str, kind: bytes, payload: bytes) -> None:
        """Tell other hosts, later and perhaps not at all."""
        try:
            self._hints.send_nowait((room, kind + self.host + payload))
        except trio.WouldBlock:
            self.hints_dropped += 1

    async def check_hints(self) -> None:
        """Try a channel that belongs to no room. Raises `ServiceUnavailable` with what is limited, and why."""
        try:
            await self._redis.publish(CHANNEL, b"")
            await self._pubsub.subscribe(CHANNEL)
        except _NO_HINTS as error:
            limited = f"drawings from other hosts and workers take up to {self.settings.poll_interval:g} s"
            raise ServiceUnavailable(f"{limited}, and their cursors are not shown: {error}") from error

    def start_soon(self, function: Callable[[], Awaitable[Any]]) -> None:
        """Have a task that ends with the plugin."""
        assert self._nursery is not None, "clients come in while rooms are run"
        self._nursery.start_soon(function)

    def leave(self) -> None:
        """The host is about to stop: send everybody away, to come back one after another."""
        self.is_leaving = True
        for room in self.open.values():
            room.followers.unpark_all()
            for at, subscriber in enumerate(room.fanout.subscribers):
                subscriber.bye(Goodbye(ByeReason.RESTART, "the server restarts", 200 + at % 50 * 20))

    def tally(self) -> Counter[str]:
        """The counters of all rooms since startup."""
        return sum((room.tally() for room in self.open.values()), self._past + self.image_counts)

    def uncommitted_bytes(self) -> int:
        """The disk space that this host's unsaved operations will take."""
        return sum(room.committer.uncommitted_bytes for room in self.open.values())

    async def admit_maker(self, scope: Scope) -> str:
        """Let a client make a room, and return its name as a visitor. Hold its line "open" until the room is made.

        Raises:
            HttpProblem: 429, it has made too many lately, or has its share of `rooms_max`.
        """
        self.visitors.new_rooms.take(scope)
        visitor = self.visitors.name(scope)
        share = min(self.settings.visitor_rooms_max, max(1, self.settings.rooms_max // 2))
        if visitor and await self.store.usage.rooms_made_by(visitor) >= share:
            text = f"your address has made {share} boards, which is its share (visitor_rooms_max); delete one"
            raise HttpProblem(429, text, headers={"Retry-After": "60"})
        return visitor

    async def _load(self, name: str, scope: Scope | None, may_create: bool) -> Room:
        row = await self.store.room(name)
        if row is None:
            ending = (await self.store.endings([name])).get(name)
            if ending or not may_create:
                raise RoomEnded(ending)
            visitor = "" if name == LOBBY or scope is None else await self.admit_maker(scope)
            secret, rooms_max = secrets.token_bytes(32), self.settings.rooms_max
            demo = wants_demo(name, scope or {}, self.settings)
            title = "Demo" if is_landing(name) else name
            # Nobody has asked to list this board, and its address may be a secret. Everybody knows the lobby's.
            row = await self.store.create_room(
                name, title, "open", True, secret, None, rooms_max, None, visitor, demo, listed=name == LOBBY
            )
        if row is None:
            raise RoomsFull(name)
        self._check_running()
        if scope is not None:
            self.visitors.reads.take(scope, row.rev)
        self.memory.reserve(row)
        room = Room(row, self.store, self.settings, self.publish, self.host, self._logger, self.slices)
        assert self._nursery is not None, "rooms are opened while they are run"
        # Beside it: without Redis nobody should wait for its time-out to come in.
        self._nursery.start_soon(self._subscribe, name)
        try:
            await room.load()
        finally:
            self.memory.release(name)
        self._check_running()
        room.idle_since = trio.current_time()
        self.open[name] = room
        self._nursery.start_soon(self._run_room, room)
        return room

    def _check_running(self) -> None:
        """Nobody comes in any more once the rooms end: while the database was asked, the service may have failed."""
        if self.is_leaving:
            raise ServiceUnavailable("the boards are being closed; they are back in a moment")

    async def _subscribe(self, name: str) -> None:
        try:
            await self._pubsub.subscribe(CHANNEL + name)
        except _NO_HINTS as error:
            self._logger.warning("a room is not told yet what other hosts save", room=name, error=str(error))

    async def _run_room(self, room: Room) -> None:
        try:
            await room.run()
        finally:
            if self.open.get(room.id) is room:
                del self.open[room.id]
                self._pubsub.unsubscribe(CHANNEL + room.id)
            self._past += room.tally()

    async def _listen(self) -> None:
        async for item in self._pubsub:
            data = getattr(item, "data", None)
            if data is None:
                # Something may have been missed: the next poll finds it, and it comes at once.
                await self._ask()
                continue
            room = self.open.get(item.channel.removeprefix(CHANNEL))
            kind, sender, payload = data[:1], data[1 : 1 + HOST_BYTES], data[1 + HOST_BYTES :]
            if room is None or (sender == self.host and kind != REV):
                continue
            try:
                if kind == REV:
                    rev = int.from_bytes(payload, "big")
                    # A query for each late hint would keep this task behind for good. Only a hint that goes back
                    # needs one, because the database may have been restored.
                    is_late = room.hinted_rev < rev <= room.log.rev
                    room.hinted_rev = max(room.hinted_rev, rev)
                    if not is_late and sender != self.host:
                        await self._catch_up(room, rev)
                elif kind == ROW:
                    await self._ask([room.id])
                else:
                    room.hear(sender, kind, payload, trio.current_time())
            except (CodecError, AssertionError, ValueError) as error:
                self._logger.warning("a hint was not understood", room=room.id, error=str(error))

    async def _publish_hints(self) -> None:
        async for first in self._hints_out:
            waiting = min(self._hints_out.statistics().current_buffer_used, PUBLISH_TOGETHER - 1)
            pipeline = self._redis.pipeline(transaction=False)
            for room, data in (first, *(self._hints_out.receive_nowait() for _ in range(waiting))):
                pipeline.publish(CHANNEL + room, data)
            try:
                await pipeline.execute()
            except _NO_HINTS:
                # The next poll of the others finds what matters.
                await trio.sleep(0.05)

    async def _poll(self) -> None:
        while True:
            await next_tick(self.settings.poll_interval)
            await self._ask()
            await self._close_idle()

    async def _ask(self, names: list[str] | None = None) -> None:
        """Bring these open rooms, or all, up to date with the database."""
        asked = dict(self.open) if names is None else {name: self.open[name] for name in names if name in self.open}
        if not asked:
            return
        try:
            rows = await self.store.rows(list(asked))
        except ServiceError:
            return
        # Of a room that was opened meanwhile the answer knows nothing.
        for name, room in asked.items():
            await self._adopt(room, rows.get(name))
            if not room.is_closed and name in rows and rows[name].rev != room.log.rev:
                await self._catch_up(room, rows[name].rev)

    async def _adopt(self, room: Room, row: RoomRow | None) -> None:
        """Replace an open room's copy of its row, and disconnect the clients that have lost their access."""
        if room.is_closed:
            return
        if row is None or row.secret != room.row.secret:
            ending = None
            with suppress(ServiceError):
                ending = (await self.store.endings([room.id])).get(room.id)
            room.close(ByeReason.NO_ROOM, str(RoomEnded(ending)), retry_ms=0 if ending else 1000)
        else:
            room.adopt(row)

    async def _catch_up(self, room: Room, rev: int) -> None:
        try:
            await room.committer.catch_up(rev)
        except ServiceError:
            return
        except RevisionRegressed as error:
            self._logger.error("a board lost revisions in the database", room=room.id, error=str(error))
            room.close(ByeReason.RESYNC, "the board has fewer revisions than before", retry_ms=100)

    async def _close_idle(self) -> None:
        now = trio.current_time()
        for room in list(self.open.values()):
            idle = room.idle_since
            if idle is not None and now - idle > self.settings.room_idle and room.is_idle:
                room.close(ByeReason.RESTART, "the board has just closed", retry_ms=100)
                await trio.sleep(room.log.rev * _CLOSING_S_PER_OPERATION)
