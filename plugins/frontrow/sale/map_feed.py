"""Shares seat changes between hosts through one Redis stream per event.

Hosts append what they grant, take back and sell, gathered for a moment; each entry says how seats stand, not how they
changed, so reading one twice does no harm. Holds that lapse are looked at when their time is over. All of it is for
the map: when Redis is away the map is late, and no sale is.
"""

import heapq
import math
from typing import Final, NamedTuple

import structlog
import trio
from redis.exceptions import RedisError

from host.api import OutageLog, Redis, ServiceError, next_tick
from plugins.frontrow.core.seating import FREE, HELD, STATE_LETTERS
from plugins.frontrow.seats.holds import SeatHolds

INTERVAL_S: Final = 0.025
ENTRIES_MAX: Final = 5000
"""About how many entries a stream keeps: who comes back later gets the whole map."""
LAPSES_MAX: Final = 200_000
"""Maximum holds tracked for expiry. The map picks up further expiries when it reloads."""
MARGIN_S: Final = 0.2
_OF_AREAS: Final = ("a", "1")
"""The entry field that flags a change to areas. Hosts that do not know the field ignore it."""

AWAY: Final = (ServiceError, RedisError)


class Entry(NamedTuple):
    """Seat states by position, and whether areas have changed and their counts must be reloaded."""

    id: str
    states: dict[int, int]
    is_of_areas: bool
    layout: int = 0
    """The layout of the event's seats for which the positions are valid."""


class _Map(NamedTuple):
    event_id: int
    layout: int


class MapFeed:
    """Writes and reads the streams. `run` must be running for anything to be written."""

    def __init__(self, redis: Redis, namespace: str, holds: SeatHolds) -> None:
        self._redis = redis
        self._namespace = namespace
        self._holds = holds
        self._pending: dict[_Map, dict[int, int]] = {}
        self._areas_of: set[int] = set()
        self._published = trio.Event()
        self._rejections = OutageLog(structlog.get_logger("plugin.frontrow"), "Redis rejects changes of seat maps")
        self._lapses: list[tuple[float, _Map, tuple[tuple[int, int], ...]]] = []

    def publish(self, event_id: int, positions: tuple[int, ...], state: int, layout: int = 0) -> None:
        """Queue seat states for broadcast. Never blocks. Area places have no seats to publish."""
        if not positions:
            return
        pending = self._pending.setdefault(_Map(event_id, layout), {})
        for position in positions:
            pending[position] = state
        self._published.set()

    def publish_areas(self, event_id: int) -> None:
        """Let everybody know that places of an event's areas were sold, or came back. Never blocks."""
        self._areas_of.add(event_id)
        self._published.set()

    def publish_held(self, event_id: int, seats: tuple[tuple[int, int], ...], ttl_ms: int, layout: int = 0) -> None:
        """Let everybody know that seats, as (position, id), are held for so long, and later that they are not."""
        self.publish(event_id, tuple(position for position, _ in seats), HELD, layout)
        if len(self._lapses) < LAPSES_MAX:
            lapses_at = trio.current_time() + ttl_ms / 1000 + MARGIN_S
            heapq.heappush(self._lapses, (lapses_at, _Map(event_id, layout), seats))

    async def run(self) -> None:
        """Write the published changes until cancelled."""
        while True:
            if not self._pending and not self._areas_of:
                self._published = trio.Event()
                with trio.move_on_at(self._lapses[0][0] if self._lapses else math.inf):
                    await self._published.wait()
            await next_tick(INTERVAL_S)
            await self._look_at_lapsed()
            pending, self._pending = self._pending, {}
            areas_of, self._areas_of = self._areas_of, set()
            for event_id in areas_of - {each.event_id for each in pending}:
                pending[_Map(event_id, 0)] = {}
            for (event_id, layout), states in pending.items():
                try:
                    await self._append(event_id, states, is_of_areas=event_id in areas_of, layout=layout)
                except RedisError as error:
                    self._rejections.failed(error)
                except AWAY:
                    # This map is read anew every so often, and catches up then. The next may be on another shard.
                    continue

    async def since(self, event_id: int, cursor: str) -> list[Entry]:
        """The entries after `cursor`. Raises one of `AWAY`."""
        found = await self._redis.execute_command("XRANGE", self._key(event_id), f"({cursor}", "+", "COUNT", 1000)
        return [_entry(_text(entry_id), fields) for entry_id, fields in found or ()]

    async def end(self, event_id: int) -> str:
        """The id of the newest entry, "0-0" when there is none. Raises one of `AWAY`."""
        found = await self._redis.execute_command("XREVRANGE", self._key(event_id), "+", "-", "COUNT", 1)
        return _text(found[0][0]) if found else "0-0"

    async def _append(
        self, event_id: int, states: dict[int, int], *, is_of_areas: bool = False, layout: int = 0
    ) -> None:
        text = ",".join(f"{position}{STATE_LETTERS[state]}" for position, state in states.items())
        key = self._key(event_id)
        fields = ["s", text]
        if is_of_areas:
            fields += _OF_AREAS
        if layout:
            fields += ["l", str(layout)]
        await self._redis.execute_command("XADD", key, "MAXLEN", "~", ENTRIES_MAX, "*", *fields)

    async def _look_at_lapsed(self) -> None:
        now = trio.current_time()
        while self._lapses and self._lapses[0][0] <= now:
            _, (event_id, layout), seats = heapq.heappop(self._lapses)
            held = await self._holds.held_among(event_id, [seat for _, seat in seats])
            lapsed = tuple(position for (position, _), is_held in zip(seats, held, strict=True) if not is_held)
            if lapsed:
                self.publish(event_id, lapsed, FREE, layout)

    def _key(self, event_id: int) -> str:
        return f"frontrow:{self._namespace}:{{{event_id}}}:map"


def _text(value: bytes | str) -> str:
    return value.decode() if isinstance(value, bytes) else value


def _entry(entry_id: str, fields: dict[bytes, bytes] | list[bytes]) -> Entry:
    told = fields if isinstance(fields, dict) else dict(zip(fields[::2], fields[1::2], strict=True))
    parts = told[b"s"].decode().split(",")
    states = {int(part[:-1]): STATE_LETTERS.index(part[-1]) for part in parts if part}
    return Entry(entry_id, states, b"a" in told, int(told.get(b"l", 0)))
