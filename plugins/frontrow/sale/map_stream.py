"""Streams the live map. Each host has one reader per event, and all watchers get the same bytes.

What the reader sees becomes a frame with a version that only grows, encoded once. A watcher gets the whole map, then
frames; one that comes back says which version it saw last, and gets what it missed. Nothing is queued for a slow one:
what it missed meanwhile comes in one piece, or as the whole map once that is shorter. The more watch, the rarer the
frames. The reader writes to the watchers itself, in waves, and requests are served between the waves. A watcher's own
task runs only if a write has to wait, because waking a task costs more than the write.
"""

import math
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, Final

import trio
from trio.lowlevel import Abort, RaiseCancelT, Task, current_task, reschedule, wait_task_rescheduled

from host.api import EventStream, encode_event
from plugins.frontrow.core.seating import SOLD, STATE_LETTERS
from plugins.frontrow.sale.drafts import Drafts
from plugins.frontrow.sale.live_seats import LiveSeats, LiveSeatsCache
from plugins.frontrow.sale.map_feed import AWAY, MapFeed
from plugins.frontrow.sale.venues import SeatMap

INTERVAL_S: Final = 0.1
WRITE_COST_S: Final = 0.0002
"""Each watcher of a worker makes the frames this much rarer. Up to 500 get ten per second, and 1,000 get five."""
WATCHER_COST_S: Final = 0.0012
"""The same for a watcher whose task has to be woken for a frame, as on hypercorn."""
WAVE: Final = 128
"""Writes per wave. A wave blocks other work for about two milliseconds."""
_WRITES_PER_WAKE: Final = 3
"""Waking a task costs about as much as this many writes."""
READ_S: Final = 10.0
"""The reload interval of a watched seat map. Reloading finds changes that no host published."""
READ_WITHOUT_REDIS_S: Final = 1.0
"""The reload interval while hosts cannot exchange updates through Redis."""
FRAMES_KEPT: Final = 256
WATCHERS_MAX: Final = 5000

Version = tuple[int, int]


@dataclass(frozen=True, slots=True)
class Frame:
    """The changes between two versions, encoded once for all watchers."""

    after: Version
    version: Version
    event: bytes


@dataclass(slots=True, eq=False)
class WatchedMap:
    """An event that somebody watches. `frames_made` counts all frames, of which the newest are kept."""

    live: LiveSeats
    version: Version = (0, 0)
    cursor: str = "0-0"
    frames: deque[Frame] = field(default_factory=lambda: deque(maxlen=FRAMES_KEPT))
    frames_made: int = 0
    watchers: int = 0
    idle: trio.Event = field(default_factory=trio.Event)
    is_draft: bool = False
    told: bytearray = field(default_factory=bytearray)
    """Each seat's state as last sent to watchers."""
    read_at: float = 0.0
    """The reading of the seats that was compared with it last."""
    free: dict[int, int] = field(default_factory=dict)
    """Each area's free places as last sent to watchers."""
    event: SeatMap | None = None
    """The seat map that watchers were last sent the states of."""
    _whole: tuple[Version, bytes] = ((-1, -1), b"")
    _waiting: dict[Task, Callable[[], bool]] = field(default_factory=dict)
    woken: int = 0
    """How many tasks the last `wake` woke."""

    def next_version(self) -> Version:
        """Raise the version, at least to the cursor. Returns the version before."""
        before = self.version
        self.version = max(parse_version(self.cursor) or (0, 0), (before[0], before[1] + 1))
        return before

    def missed(self, seen: int) -> bytes:
        """The data that brings a watcher up to date after `seen` frames."""
        count = self.frames_made - seen
        if count == 1:
            return self.frames[-1].event
        events = [frame.event for frame in islice(self.frames, max(len(self.frames) - count, 0), None)]
        if count > len(self.frames) or sum(map(len, events)) > len(self.whole()):
            return self.whole()
        return b"".join(events)

    def frames_until(self, version: Version) -> int | None:
        """The number of frames up to this version, or None if the later frames are not available."""
        if version == self.version:
            return self.frames_made
        if not self.frames or not self.frames[0].after <= version < self.version:
            return None
        return self.frames_made - sum(frame.version > version for frame in self.frames)

    def whole(self) -> bytes:
        """The whole map, encoded once for each version."""
        if self._whole[0] != self.version:
            live = self.live
            areas = [
                {"id": area.id, "capacity": area.capacity, "free": live.free_of(area)} for area in live.event.areas
            ]
            version = version_text(self.version)
            seats = live.availability.letters()
            document = {"version": version, "layout": live.event.layout, "seats": seats, "areas": areas}
            self._whole = self.version, encode_event(document, event="state", id=version)
        return self._whole[1]

    async def wait(self, deliver: Callable[[], bool] = lambda: False) -> None:
        """Wait until `deliver` returns False. It is called whenever new frames may be available."""
        task = current_task()
        self._waiting[task] = deliver

        def leave(_: RaiseCancelT) -> Abort:
            del self._waiting[task]
            return Abort.SUCCEEDED

        await wait_task_rescheduled(leave)

    async def wake(self) -> None:
        """Deliver to the waiting watchers in waves, and wake those that need their own task."""
        self.woken = work = 0
        for task in list(self._waiting):
            deliver = self._waiting.get(task)
            work += 1
            if deliver is not None and not deliver():
                del self._waiting[task]
                reschedule(task)
                self.woken += 1
                work += _WRITES_PER_WAKE
            if work >= WAVE:
                work = 0
                await trio.lowlevel.checkpoint()


class MapStreams:
    """Serves the maps. `run` must be running."""

    def __init__(self, live_seats: LiveSeatsCache, feed: MapFeed, drafts: Drafts) -> None:
        self._drafts = drafts
        self._live_seats = live_seats
        self._feed = feed
        self._watched: dict[int, WatchedMap] = {}
        self._nursery: trio.Nursery | None = None

    @property
    def watchers(self) -> int:
        """How many watch now."""
        return sum(watched.watchers for watched in self._watched.values())

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Read updates for watched maps until cancelled."""
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            task_status.started()
            try:
                await trio.sleep_forever()
            finally:
                self._nursery = None

    async def watch(self, event_id: int, stream: EventStream, last_seen: str, *, sees_drafts: bool = False) -> None:
        """Send the map and what becomes of it until the watcher leaves, or the plugin ends. The event must exist.

        A watcher who may not see drafts is let go when the event becomes one.
        """
        watched = await self._begin(event_id)
        if watched is None:
            # The stream has begun: it ends, and the watcher comes back to whoever serves next.
            return
        watched.watchers += 1
        try:
            version = parse_version(last_seen)
            seen = None if version is None else watched.frames_until(version)
            if seen is None:
                seen = watched.frames_made
                await stream.send_encoded(watched.whole())
            await _follow(watched, stream, seen, sees_drafts=sees_drafts)
        finally:
            watched.watchers -= 1
            if not watched.watchers:
                watched.idle.set()

    async def _begin(self, event_id: int) -> WatchedMap | None:
        """The map, which is read from now on; None when the plugin ends."""
        watched = self._watched.get(event_id)
        if watched is None:
            live = await self._live_seats.get(event_id)
            assert live is not None, "the route has looked"
            watched = self._watched.get(event_id)
            if watched is None:
                told = bytearray(live.availability.states)
                watched = WatchedMap(live, told=told, read_at=live.read_at, free=live.free(), event=live.event)
                self._watched[event_id] = watched
                await self._catch_up(watched)
                if self._nursery is not None:
                    self._nursery.start_soon(self._read_on, watched)
        return watched if self._nursery is not None else None

    async def _catch_up(self, watched: WatchedMap) -> None:
        try:
            watched.cursor = await self._feed.end(watched.live.event.event_id)
        except AWAY:
            watched.cursor = "0-0"
        watched.next_version()

    async def _read_on(self, watched: WatchedMap) -> None:
        """Read updates until the map has no watchers left."""
        event_id = watched.live.event.event_id
        read_at = began_at = trio.current_time()
        was_away = False
        is_behind = False
        while watched.watchers or not watched.idle.is_set():
            await trio.sleep_until(began_at + frame_interval_s(watched.watchers, watched.woken, self.watchers))
            began_at = trio.current_time()
            changes: dict[int, int] = {}
            read_after_s = READ_S
            layout = watched.live.event.layout
            try:
                watched.is_draft = await self._drafts.is_draft(event_id)
                entries = await self._feed.since(event_id, watched.cursor)
                for entry in entries:
                    watched.cursor = entry.id
                    if entry.layout == layout:
                        changes |= entry.states
                    elif entry.states:
                        # The positions of another layout mean other seats.
                        is_behind = True
                if any(entry.is_of_areas for entry in entries):
                    await self._live_seats.read_areas(watched.live)
                if was_away:
                    # Changes were lost meanwhile, and a failover may have cut the stream short.
                    was_away, read_after_s = False, 0.0
            except AWAY:
                was_away, read_after_s = True, READ_WITHOUT_REDIS_S
            if is_behind:
                read_after_s = min(read_after_s, READ_WITHOUT_REDIS_S)
            if watched.live.event.layout != layout:
                changes = {}
            if watched.live.read_at == -math.inf or trio.current_time() - read_at > read_after_s:
                read_at = trio.current_time()
                is_behind = False
                # The reload is newer than these changes, and has the last word.
                self._apply(watched, changes)
                changes = {}
                await self._read_anew(watched)
            self._apply(watched, changes)
            await watched.wake()
        self._watched.pop(event_id, None)

    async def _read_anew(self, watched: WatchedMap) -> None:
        """Reload from the source of truth and send any changes that were never published."""
        event_id = watched.live.event.event_id
        with suppress(*AWAY):
            end = await self._feed.end(event_id)
            if (parse_version(end) or (0, 0)) < (parse_version(watched.cursor) or (0, 0)):
                # Redis was emptied, lost entries in a failover, or its clock went back. The reload covers the rest.
                watched.cursor = end
        with suppress(*AWAY):
            await self._live_seats.read(watched.live)

    def _apply(self, watched: WatchedMap, changes: Mapping[int, int]) -> None:
        live = watched.live
        if live.read_at == -math.inf:
            # The seats have changed, and their states are not read yet.
            return
        states = live.availability.states
        known = {position: state for position, state in changes.items() if 0 <= position < len(states)}
        for position, state in known.items():
            live.availability.set(position, state)
        told_of, watched.event = watched.event, live.event
        if told_of is not None and (told_of.layout, told_of.areas) != (live.event.layout, live.event.areas):
            self._frame_whole(watched)
            return
        if watched.read_at != live.read_at:
            watched.read_at = live.read_at
            both = enumerate(zip(states, watched.told, strict=False))
            known |= {position: state for position, (state, told) in both if state != told}
        self._frame(watched, known)

    def _frame_whole(self, watched: WatchedMap) -> None:
        """The places have changed, so every watcher gets the whole map."""
        watched.told = bytearray(watched.live.availability.states)
        watched.free = watched.live.free()
        after = watched.next_version()
        watched.frames.append(Frame(after, watched.version, watched.whole()))
        watched.frames_made += 1

    def _frame(self, watched: WatchedMap, changes: Mapping[int, int]) -> None:
        free = watched.live.free()
        areas = [{"id": area, "free": left} for area, left in free.items() if watched.free.get(area) != left]
        if not changes and not areas:
            return
        watched.free = free
        for position, state in changes.items():
            watched.told[position] = state
        after = watched.next_version()
        version = version_text(watched.version)
        document: dict[str, Any] = {
            "version": version,
            "seats": [[position, STATE_LETTERS[state]] for position, state in changes.items()],
            "sold": sum(state == SOLD for state in changes.values()),
        }
        if areas:
            document["areas"] = areas
        watched.frames.append(Frame(after, watched.version, encode_event(document, event="change", id=version)))
        watched.frames_made += 1


def frame_interval_s(watchers: int, woken: int, watchers_of_worker: int) -> float:
    """The time between two frames of a map. A map with few watchers stays quick beside a crowded one."""
    shared_s = watchers_of_worker * WRITE_COST_S + woken * WATCHER_COST_S
    return max(INTERVAL_S, min(shared_s, watchers * WATCHER_COST_S))


async def _follow(watched: WatchedMap, stream: EventStream, seen: int, *, sees_drafts: bool) -> None:
    """Send the frames after the first `seen`, for as long as the watcher may see the event."""

    def deliver() -> bool:
        nonlocal seen
        if watched.is_draft and not sees_drafts:
            return False
        if seen == watched.frames_made:
            return True
        events, seen = watched.missed(seen), watched.frames_made
        return stream.send_encoded_nowait(events)

    while sees_drafts or not watched.is_draft:
        if deliver():
            await watched.wait(deliver)
        await stream.send_encoded(b"")


def version_text(version: Version) -> str:
    """Format a version for clients."""
    return f"{version[0]}-{version[1]}"


def parse_version(text: str) -> Version | None:
    """Parse a version string. Returns None if it is invalid."""
    major, dash, minor = text.partition("-")
    is_version = dash and major.isascii() and major.isdecimal() and minor.isascii() and minor.isdecimal()
    return (int(major), int(minor)) if is_version and len(text) < 40 else None
