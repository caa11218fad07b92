"""This host's copy of each event's seat states, for the map and for searches. It may be slightly stale.

The truth is in Postgres and the holds are in Redis; here is a copy of both. What this host grants, refuses and sells is
noted at once, and the whole is read again when it is older than `MAP_AGE_MAX_S`. A stale copy costs a buyer a second
look, never a seat.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final

import trio
from cachetools import LRUCache

from host.api import Postgres
from plugins.frontrow.core.seating import BLOCKED, FREE, HELD, SOLD, Availability
from plugins.frontrow.sale.map_feed import MapFeed
from plugins.frontrow.sale.reads_under_way import ReadsUnderWay
from plugins.frontrow.sale.venues import SEATS_CACHED_MAX, Area, SeatMap, Venues
from plugins.frontrow.seats.holds import SeatHolds

MAP_AGE_MAX_S: Final = 2.0

_STATES: Final = """
SELECT string_agg(CASE WHEN booking_id IS NOT NULL THEN 's' WHEN is_blocked OR is_lent THEN 'b' ELSE 'f' END,
                  '' ORDER BY position),
       (SELECT layout FROM frontrow.events WHERE id = %(event)s)
  FROM frontrow.seats WHERE event_id = %(event)s
"""
_AREAS: Final = """
SELECT event.revision, area.id, area.sold
  FROM frontrow.events AS event LEFT JOIN frontrow.areas AS area ON area.event_id = event.id WHERE event.id = %s
"""
_STATE_OF: Final = {"f": FREE, "s": SOLD, "b": BLOCKED}


@dataclass(slots=True, eq=False)
class LiveSeats:
    """One event's copy. `areas_sold` by the area's id; `read_at` on Trio's clock."""

    event: SeatMap
    availability: Availability
    areas_sold: dict[int, int] = field(default_factory=dict)
    read_at: float = float("-inf")
    updates: dict[int, int] | None = None
    """The states that this host has set since the read under way began, by seat id."""

    def free_of(self, area: Area) -> int:
        """The places that an area has left."""
        # The sales may be newer than the capacity.
        return max(area.capacity - self.areas_sold.get(area.id, 0), 0)

    def free(self) -> dict[int, int]:
        """The number of free places in each area, by area id."""
        return {area.id: self.free_of(area) for area in self.event.areas}

    def follow(self, event: SeatMap) -> None:
        """Change to a corrected seat map. The seats that stay keep their states, until the next reading."""
        if event is self.event or event.revision < self.event.revision:
            return
        states: Iterable[int] = self.availability.states
        if event.seat_ids != self.event.seat_ids:
            known = dict(zip(self.event.seat_ids, states, strict=True))
            states = [known.get(seat, BLOCKED) for seat in event.seat_ids]
        if (event.layout, event.areas) != (self.event.layout, self.event.areas):
            self.read_at = float("-inf")
        self.event = event
        self.availability = Availability(event.seating, states)

    def update(self, seats: tuple[int, ...], state: int) -> None:
        """Set the state of seats, given by id."""
        for seat in seats:
            position = self.event.position_of.get(seat)
            if position is not None:
                self.availability.set(position, state)
            if self.updates is not None:
                self.updates[seat] = state


class LiveSeatsCache:
    """Cached seat maps of the events being viewed. This host's changes reach other hosts through `feed`."""

    def __init__(self, postgres: Postgres, venues: Venues, holds: SeatHolds, feed: MapFeed) -> None:
        self._feed = feed
        self._postgres = postgres
        self._venues = venues
        self._holds = holds
        self._live: LRUCache[int, LiveSeats] = LRUCache(SEATS_CACHED_MAX, lambda live: live.event.cached_seats)
        self._reads = ReadsUnderWay(self._read)

    async def get(self, event_id: int, *, age_max_s: float = MAP_AGE_MAX_S) -> LiveSeats | None:
        """An event's cached seat map, reloaded if older than `age_max_s`. None if there is no such event."""
        event = await self._venues.seat_map(event_id)
        if event is None:
            return None
        live = self._live.get(event_id)
        if live is None:
            live = self._live[event_id] = LiveSeats(event, Availability(event.seating))
        live.follow(event)
        if trio.current_time() - live.read_at > age_max_s:
            await self._reads.get(live, age_max_s=age_max_s, accepts=lambda layout: layout >= event.layout)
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
            self._feed.publish_held(event_id, places, ttl_ms, event.layout)
        else:
            self._feed.publish(event_id, tuple(position for position, _ in places), state, event.layout)

    def update_areas(self, event_id: int) -> None:
        """Announce that area places were sold or released, or that the places changed, so that watchers reload them."""
        self._feed.publish_areas(event_id)

    async def read_areas(self, live: LiveSeats) -> None:
        """Read again how many places of its areas are sold, and the seat map if that was corrected."""
        event_id = live.event.event_id
        rows = await self._postgres.fetch_all(_AREAS, [event_id])
        live.areas_sold = {area: sold for _, area, sold in rows if area is not None}
        revision = rows[0][0] if rows else 0
        if revision > live.event.revision and (event := await self._venues.seat_map(event_id, revision)):
            live.follow(event)

    async def read(self, live: LiveSeats) -> None:
        """Reload the database state and the holds. Without Redis, no seats are shown as held."""
        await self._reads.get(live, age_max_s=0)

    async def _read(self, live: LiveSeats) -> int:
        """Returns the layout that it has read."""
        updates = live.updates = {}
        try:
            letters, held = await self._read_states(live)
        finally:
            live.updates = None
        for position, letter in enumerate(letters):
            state = _STATE_OF[letter]
            if state == FREE and held[position]:
                state = HELD
            live.availability.set(position, state)
        for seat, state in updates.items():
            live.update((seat,), state)
        live.read_at = trio.current_time()
        return live.event.layout

    async def _read_states(self, live: LiveSeats) -> tuple[str, Sequence[bool]]:
        while True:
            event = live.event
            held = await self._holds.held_among(event.event_id, event.seat_ids)
            letters, layout = await self._postgres.fetch_one(_STATES, {"event": event.event_id}) or ("", None)
            await self.read_areas(live)
            # The positions of holds, letters and map must all be of one layout.
            if event.layout == live.event.layout and (layout or 0) <= event.layout:
                return letters or "", held
