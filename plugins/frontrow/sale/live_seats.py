"""This host's copy of each event's seat states, for the map and for searches. It may be slightly stale.

The truth is in Postgres and the holds are in Redis; here is a copy of both. What this host grants, refuses and sells is
noted at once, and the whole is read again when it is older than `MAP_AGE_MAX_S`. A stale copy costs a buyer a second
look, never a seat.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import trio
from cachetools import LRUCache

from host.api import Postgres
from plugins.frontrow.core.seating import BLOCKED, FREE, HELD, SOLD, Availability
from plugins.frontrow.sale.map_feed import MapFeed
from plugins.frontrow.sale.reads_under_way import ReadsUnderWay
from plugins.frontrow.sale.venues import Area, SeatMap, Venues
from plugins.frontrow.seats.holds import SeatHolds

MAP_AGE_MAX_S: Final = 2.0
LIVE_MAX: Final = 8
"""The number of events with a copy. The least recently used copy is dropped."""

_STATES: Final = """
SELECT string_agg(CASE WHEN booking_id IS NOT NULL THEN 's' WHEN is_blocked OR is_lent THEN 'b' ELSE 'f' END,
                  '' ORDER BY position)
  FROM frontrow.seats WHERE event_id = %s
"""
_AREAS: Final = "SELECT id, sold FROM frontrow.areas WHERE event_id = %s"
_STATE_OF: Final = {"f": FREE, "s": SOLD, "b": BLOCKED}


@dataclass(slots=True, eq=False)
class LiveSeats:
    """One event's copy. `areas_sold` by the area's id; `read_at` on Trio's clock."""

    event: SeatMap
    availability: Availability
    areas_sold: dict[int, int] = field(default_factory=dict)
    read_at: float = float("-inf")
    reading: trio.Lock = field(default_factory=trio.Lock)
    """Unused. Release 0.1.1 has this field."""

    def free_of(self, area: Area) -> int:
        """The places that an area has left."""
        return area.capacity - self.areas_sold.get(area.id, 0)

    def free(self) -> dict[int, int]:
        """The number of free places in each area, by area id."""
        return {area.id: self.free_of(area) for area in self.event.areas}

    def update(self, seats: tuple[int, ...], state: int) -> None:
        """Set the state of seats, given by id."""
        for seat in seats:
            position = self.event.position_of.get(seat)
            if position is not None:
                self.availability.set(position, state)


class LiveSeatsCache:
    """Cached seat maps of the events being viewed. This host's changes reach other hosts through `feed`."""

    def __init__(self, postgres: Postgres, venues: Venues, holds: SeatHolds, feed: MapFeed) -> None:
        self._feed = feed
        self._postgres = postgres
        self._venues = venues
        self._holds = holds
        self._live: LRUCache[int, LiveSeats] = LRUCache(LIVE_MAX)
        self._reads = ReadsUnderWay()

    async def get(self, event_id: int, *, age_max_s: float = MAP_AGE_MAX_S) -> LiveSeats | None:
        """An event's cached seat map, reloaded if older than `age_max_s`. None if there is no such event."""
        event = await self._venues.seat_map(event_id)
        if event is None:
            return None
        live = self._live.get(event_id)
        if live is None:
            live = self._live[event_id] = LiveSeats(event, Availability(event.seating))
        elif live.event is not event:
            # Corrected since: the seats stay, and so does how they stand.
            live.event, live.availability = event, Availability(event.seating, live.availability.states)
        if trio.current_time() - live.read_at > age_max_s:
            async with self._reads.after_first(live):
                if trio.current_time() - live.read_at > age_max_s:
                    await self.read(live)
        return live

    def update(self, event_id: int, seats: Sequence[int], state: int, *, ttl_ms: int = 0) -> None:
        """Set the state of seats (by id) and publish it to other hosts. `ttl_ms` is the hold's duration."""
        live = self._live.get(event_id)
        if live is not None:
            live.update(tuple(seats), state)
        event = self._venues.cached(event_id)
        if event is None:
            return
        places = tuple((event.position_of[seat], seat) for seat in seats if seat in event.position_of)
        if state == HELD and ttl_ms:
            self._feed.publish_held(event_id, places, ttl_ms)
        else:
            self._feed.publish(event_id, tuple(position for position, _ in places), state)

    def update_areas(self, event_id: int) -> None:
        """Announce that area places were sold or released, so that watchers reload the remaining counts."""
        self._feed.publish_areas(event_id)

    async def read_areas(self, live: LiveSeats) -> None:
        """Read again how many places of its areas are sold."""
        areas: list[Any] = await self._postgres.fetch_all(_AREAS, [live.event.event_id])
        live.areas_sold = dict(areas)

    async def read(self, live: LiveSeats) -> None:
        """Reload the database state and the holds. Without Redis, no seats are shown as held."""
        event = live.event
        held = await self._holds.held_among(event.event_id, event.seat_ids)
        letters: str = await self._postgres.fetch_value(_STATES, [event.event_id]) or ""
        await self.read_areas(live)
        for position, letter in enumerate(letters):
            state = _STATE_OF[letter]
            if state == FREE and held[position]:
                state = HELD
            live.availability.set(position, state)
        live.read_at = trio.current_time()
