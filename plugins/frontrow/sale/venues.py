"""Venues and the events made from them: the import of a plan, and what an event's seats are and cost."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, Final

import trio
from cachetools import Cache, LRUCache
from psycopg import errors as sql_error

from host.api import HostError, Postgres, ServiceError, next_tick
from plugins.frontrow import problems
from plugins.frontrow.core.seating import Place, Seating
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.sale.plan_text import SEATS_AT_ONCE, plan_text, seat_batches
from plugins.frontrow.sale.reads_under_way import ReadsUnderWay
from plugins.frontrow.sale.venue_plan import VenuePlan

SEATS_CACHED_MAX: Final = 160_000
"""The seats whose maps a cache keeps in memory: 8 arenas or 320 theatres. An arena's seat map takes about 12 MB."""
_THEATRE_SEATS: Final = 500
_ARENA_SEATS: Final = 20_000
CORRECTIONS_S: Final = 1.0
"""How long a host may use a stale price or name after another host corrects it."""

_NEW_VENUE: Final = (
    "INSERT INTO frontrow.venues (name, plan, seats, places) VALUES (%s, %s::jsonb, %s, %s) RETURNING id"
)
# A plan tells the prices: it is as public as the events that are made from it.
_ANNOUNCED: Final = "EXISTS (SELECT FROM frontrow.events WHERE venue_id = venues.id AND is_public AND state <> 'draft')"
_VENUES: Final = f"""
SELECT id, name, seats, places, created_at FROM frontrow.venues
 WHERE id > %s AND (%s OR {_ANNOUNCED}) ORDER BY id LIMIT %s
"""
_PLAN_STATE: Final = f"SELECT revision, {_ANNOUNCED} FROM frontrow.venues WHERE id = %s"
_SAVE_PLAN: Final = """
UPDATE frontrow.venues SET name = %s, plan = %s::jsonb, seats = %s, places = %s, revision = revision + 1
 WHERE id = %s AND revision = %s
"""
_PLAN: Final = "SELECT plan::text FROM frontrow.venues WHERE id = %s"
_VENUE_NAMED: Final = "SELECT id FROM frontrow.venues WHERE name = %s"
_NEW_EVENT: Final = """
INSERT INTO frontrow.events
       (name, venue_id, state, currency, stage_x, stage_y, places_per_buyer_max, seats_planned, sample)
VALUES (%s, %s, %s, %s, %s, %s, %s, %s, %s)
RETURNING id
"""
_NEW_TIERS: Final = """
INSERT INTO frontrow.tiers (event_id, tax_rate, has_tax_rate, code, name, price)
SELECT %s, %s::numeric, %s, code, name, price
  FROM unnest(%s::text[], %s::text[], %s::bigint[]) AS tier (code, name, price)
"""
_NEW_AREAS: Final = """
INSERT INTO frontrow.areas (event_id, name, tier, x, y, capacity)
SELECT %s, name, tier, x, y, capacity
  FROM unnest(%s::text[], %s::text[], %s::real[], %s::real[], %s::int[]) WITH ORDINALITY
       AS area (name, tier, x, y, capacity, place)
 ORDER BY place
"""
_NEW_SEATS: Final = """
WITH plan AS MATERIALIZED (
    SELECT place.*, %(first)s::int + nth - 1 AS position
      FROM ROWS FROM (json_to_recordset(%(seats)s::json)
                      AS (section text, row_label text, number text, x real, y real, tier text, kind text,
                          aisle_after boolean, is_blocked boolean))
           WITH ORDINALITY AS place (section, row_label, number, x, y, tier, kind, aisle_after, is_blocked, nth)
), seat AS (
    INSERT INTO frontrow.seats (event_id, position, label, is_blocked)
    SELECT %(event)s, position, section || ' ' || row_label || '-' || number, is_blocked FROM plan ORDER BY nth
    RETURNING id, position
)
INSERT INTO frontrow.places (seat_id, section, row_label, number, x, y, tier, kind, aisle_after)
SELECT seat.id, section, row_label, number, x, y, tier, kind, aisle_after
  FROM seat JOIN plan USING (position)
"""
_EVENT: Final = """
SELECT id, name, state, currency, stage_x, stage_y, places_per_buyer_max, venue_id, revision, is_sample, layout
  FROM frontrow.events WHERE id = %s AND is_public
"""
_REVISIONS: Final = "SELECT id, revision FROM frontrow.events WHERE id = ANY(%s)"
_STATE: Final = "SELECT state FROM frontrow.sales WHERE event_id = %s"
# A category's price may have been lowered below one of its reductions.
_TIERS: Final = """
SELECT code, name, price, tax_rate,
       (SELECT json_object_agg(name, least(price, tier.price) ORDER BY price DESC, name) FROM frontrow.reductions
         WHERE (reductions.event_id, reductions.tier) = (tier.event_id, tier.code))
  FROM frontrow.tiers AS tier WHERE event_id = %s ORDER BY price DESC, code
"""
REDUCTION_LIMITS: Final = """
SELECT name, per_order_max FROM frontrow.reductions WHERE event_id = %s AND per_order_max IS NOT NULL
"""
REDUCTION_CODES: Final = "SELECT DISTINCT name, coalesce(code, name) FROM frontrow.reductions WHERE event_id = %s"
_AREAS: Final = "SELECT id, name, tier, x, y, capacity FROM frontrow.areas WHERE event_id = %s ORDER BY id"
_PLACES: Final = """
SELECT seat.id, seat.label, seat.position,
       section, row_label, number, x, y, tier, kind, aisle_after
  FROM frontrow.seats AS seat LEFT JOIN frontrow.places AS place ON place.seat_id = seat.id
 WHERE seat.event_id = %s AND seat.position > %s
 ORDER BY seat.position LIMIT %s
"""
_PLACES_AT_ONCE: Final = 2000
"""Seats that are read at a time: turned into Python's objects they take some milliseconds."""
_PLAIN_TIER: Final = "seat"
_SAME_ROW: Final = 12


class VenueExists(HostError):
    """There is a venue of that name already."""


@dataclass(frozen=True, slots=True)
class Area:
    """Places without seats."""

    id: int
    name: str
    tier: str
    x: float
    y: float
    capacity: int


@dataclass(frozen=True, slots=True)
class SeatMap:
    """An event's seats and areas, and what they cost. Prices in the smallest unit.

    A map never changes. A correction of the name, a price, a limit or the places makes one with a higher `revision`.
    """

    event_id: int
    name: str
    venue_id: int | None
    currency: str | None
    places_per_buyer_max: int | None
    seating: Seating
    places: tuple[Place, ...]
    seat_ids: tuple[int, ...]
    position_of: Mapping[int, int]
    tiers: tuple[tuple[str, str, int], ...]
    areas: tuple[Area, ...]
    prices: Mapping[str, int]
    revision: int
    has_sections: bool = False
    reductions: Mapping[str, Mapping[str, int]] = field(default_factory=dict)
    is_sample: bool = False
    """Whether it is a sample that no organiser has taken over."""
    reduction_limits: Mapping[str, int] = field(default_factory=dict)
    """How many places of an online order may have a reduction, by its name. Only the desk sells one with 0."""
    layout: int = 0
    """Rises when seats or areas are added, removed, renamed or moved. Positions are valid for one layout."""
    tier_terms: Mapping[str, tuple[str, Decimal]] = field(default_factory=dict)
    """The name and the tax rate of each category, by its code."""
    reduction_codes: Mapping[str, str] = field(default_factory=dict)
    """By today's names. A renamed reduction keeps its code."""

    @property
    def cached_seats(self) -> int:
        """How much of `SEATS_CACHED_MAX` the event takes."""
        return min(max(len(self.seat_ids), _THEATRE_SEATS), _ARENA_SEATS)

    def reduction_named(self, code: str) -> str:
        """Today's name of a reduction, or "" if the event has none with this code."""
        return next((name for name, each in self.reduction_codes.items() if each == code), "")

    def reductions_of(self, tier: str) -> Mapping[str, int]:
        """The reduced prices that a category offers online by their names, the highest first."""
        offered = self.reductions.get(tier, {})
        return {name: price for name, price in offered.items() if self.reduction_limits.get(name) != 0}

    def tier_documents(self) -> list[dict[str, Any]]:
        """The categories as the API shows them."""
        limits = {name: {"per_order_max": most} for name, most in self.reduction_limits.items()}
        return [
            {
                "code": code,
                "name": name,
                "price": price,
                "reductions": [
                    {"name": each, "price": less, **limits.get(each, {})}
                    for each, less in self.reductions_of(code).items()
                ],
            }
            for code, name, price in self.tiers
        ]

    def area(self, area_id: int) -> Area | None:
        """One of its areas."""
        return next((area for area in self.areas if area.id == area_id), None)

    def check_places(self, hold: Hold) -> None:
        """Raise `HttpProblem` 409 "blocked" if the event lacks a place of the hold. A token outlives its hold."""
        lacking = [seat for seat in hold.seats if seat not in self.position_of]
        if lacking or (hold.area and self.area(hold.area) is None):
            raise problems.blocked(lacking)

    def price_of_seat(self, seat_id: int) -> int:
        """The price of a seat, or 0 if the event has no prices."""
        return self.prices.get(self.places[self.position_of[seat_id]].tier, 0)


class Venues:
    """Imports plans, makes events, and keeps the seat maps of the latest events in memory."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres
        self._seat_maps: LRUCache[int, SeatMap] = LRUCache(SEATS_CACHED_MAX, lambda event: event.cached_seats)
        self._reads = ReadsUnderWay(self._read, self._keep)

    async def import_plan(self, plan: VenuePlan) -> int:
        """Keep a plan as a venue; its id.

        Raises:
            VenueExists: the name is taken.
        """
        text = await trio.to_thread.run_sync(plan_text, plan)
        try:
            return int(await self._postgres.fetch_value(_NEW_VENUE, [plan.name, text, plan.seats, plan.capacity]))
        except sql_error.UniqueViolation:
            raise VenueExists(f"there is a venue {plan.name!r} already") from None

    async def change_plan(self, venue_id: int, revision: int, plan: VenuePlan) -> bool:
        """Save a changed plan; False when somebody else changed it after this `revision`, or there is no such venue.

        Events that were made from the venue keep their places until they take the plan over.

        Raises:
            VenueExists: another venue has the name.
        """
        text = await trio.to_thread.run_sync(plan_text, plan)
        values = [plan.name, text, plan.seats, plan.capacity, venue_id, revision]
        try:
            async with self._postgres.transaction() as connection:
                return (await connection.execute(_SAVE_PLAN, values)).rowcount == 1
        except sql_error.UniqueViolation:
            raise VenueExists(f"there is a venue {plan.name!r} already") from None

    async def venues(self, *, with_drafts: bool, after: int, limit: int) -> tuple[list[dict[str, Any]], bool]:
        """The next venues after an id, or those of them with an event that is announced; and whether there are more."""
        rows = await self._postgres.fetch_all(_VENUES, [after, with_drafts, limit + 1])
        names = ("id", "name", "seats", "places", "created_at")
        return [dict(zip(names, row, strict=True)) for row in rows[:limit]], len(rows) > limit

    async def plan_state(self, venue_id: int) -> tuple[int, bool] | None:
        """The revision of a venue's plan, and whether an event that is announced takes place there."""
        return await self._postgres.fetch_one(_PLAN_STATE, [venue_id])

    async def plan(self, venue_id: int) -> VenuePlan | None:
        """A venue's plan, or None."""
        text = await self.plan_text(venue_id)
        return None if text is None else await trio.to_thread.run_sync(VenuePlan.model_validate_json, text)

    async def plan_text(self, venue_id: int) -> str | None:
        """The venue's plan as JSON, as stored in the database."""
        text: str | None = await self._postgres.fetch_value(_PLAN, [venue_id])
        return text

    async def venue_named(self, name: str) -> int | None:
        """The id of a venue, or None."""
        found = await self._postgres.fetch_value(_VENUE_NAMED, [name])
        return None if found is None else int(found)

    async def create_event(
        self,
        venue_id: int,
        plan: VenuePlan,
        name: str,
        *,
        state: str = "draft",
        places_per_buyer_max: int | None = None,
        sample: str = "",
        tax_rate: float | None = None,
    ) -> int:
        """Make an event with all of the venue's seats free; its id. Cancelled or failed, nothing of it is left.

        Raises:
            HttpProblem: 409, it would sell prices without `tax_rate`, in per cent. A sample needs none.
        """
        if state != "draft" and not sample and tax_rate is None and any(tier.price for tier in plan.tiers):
            raise problems.no_tax_rate()
        batches = await trio.to_thread.run_sync(seat_batches, plan)
        async with self._postgres.transaction() as connection:
            stage, tiers, areas = plan.stage, plan.tiers, plan.areas
            values = [name, venue_id, state, plan.currency, stage.x, stage.y, places_per_buyer_max, plan.seats, sample]
            row = await (await connection.execute(_NEW_EVENT, values)).fetchone()
            assert row is not None
            event_id = int(row[0])
            tier_columns = ([t.code for t in tiers], [t.name for t in tiers], [t.price for t in tiers])
            await connection.execute(_NEW_TIERS, [event_id, tax_rate or 0, tax_rate is not None, *tier_columns])
            area_columns = ([getattr(a, column) for a in areas] for column in ("name", "tier", "x", "y", "capacity"))
            await connection.execute(_NEW_AREAS, [event_id, *area_columns])
            for number, seats in enumerate(batches):
                batch = {"event": event_id, "first": number * SEATS_AT_ONCE, "seats": seats}
                await connection.execute(_NEW_SEATS, batch)
        return event_id

    async def state_of(self, event_id: int) -> str:
        """Whether an event is on sale: "draft", "open", "paused" or "closed"."""
        return str(await self._postgres.fetch_value(_STATE, [event_id]))

    async def run(self) -> None:
        """Forget the seat maps of events that were corrected, wherever that was done, until cancelled."""
        while True:
            await next_tick(CORRECTIONS_S)
            if not self._seat_maps:
                continue
            try:
                rows = await self._postgres.fetch_all(_REVISIONS, [list(self._seat_maps)])
            except ServiceError:
                # Nothing can be corrected meanwhile, either.
                continue
            for event_id, revision in rows:
                # The base class reads a map without counting that as a use.
                if event_id in self._seat_maps and Cache.__getitem__(self._seat_maps, event_id).revision != revision:
                    self.forget(event_id)

    def forget(self, event_id: int) -> None:
        """The event was corrected: read it again."""
        self._seat_maps.pop(event_id, None)
        self._reads.forget(event_id)

    def cached(self, event_id: int) -> SeatMap | None:
        """The seat map of an event, if it is in memory."""
        # A purchase asks ten times, and the cache's `get` costs twice as much as this.
        try:
            return self._seat_maps[event_id]
        except KeyError:
            return None

    async def seat_map(self, event_id: int, revision_min: int = 0) -> SeatMap | None:
        """The seat map of an event on public sale, None when there is none such. Kept in memory.

        A map may be `CORRECTIONS_S` old. A caller who has read the event's revision passes it, and gets no older map.
        """
        if (known := self.cached(event_id)) is not None and known.revision >= revision_min:
            return known
        # A read that began earlier may have missed a new event, too.
        return await self._reads.get(event_id, accepts=lambda found: bool(found and found.revision >= revision_min))

    async def require(self, event_id: int) -> SeatMap:
        """Like `seat_map`, but raises `HttpProblem` 404 if there is no such event."""
        if (event := await self.seat_map(event_id)) is None:
            raise problems.no_event(event_id)
        return event

    async def newest(self, event_id: int) -> SeatMap:
        """Like `require`, with all corrections up to now."""
        revisions: dict[int, int] = dict(await self._postgres.fetch_all(_REVISIONS, [[event_id]]))
        if (event := await self.seat_map(event_id, revisions.get(event_id, 0))) is None:
            raise problems.no_event(event_id)
        return event

    def _keep(self, event_id: int, found: SeatMap | None) -> None:
        if found is not None:
            self._seat_maps[event_id] = found

    async def _read(self, event_id: int) -> SeatMap | None:
        event = await self._postgres.fetch_one(_EVENT, [event_id])
        if event is None:
            return None
        seats: dict[int, Place] = {}
        position = -1
        # Freeing all rows of a stadium at once would stall the host.
        while rows := await self._postgres.fetch_all(_PLACES, [event_id, position, _PLACES_AT_ONCE]):
            seats |= await trio.to_thread.run_sync(_places_by_id, rows)
            position = rows[-1][2]
        tiers = await self._postgres.fetch_all(_TIERS, [event_id])
        areas = await self._postgres.fetch_all(_AREAS, [event_id])
        limits: dict[str, int] = dict(await self._postgres.fetch_all(REDUCTION_LIMITS, [event_id]))
        codes: dict[str, str] = dict(await self._postgres.fetch_all(REDUCTION_CODES, [event_id]))
        return await trio.to_thread.run_sync(_seat_map, event, seats, tiers, areas, limits, codes)


def _places_by_id(rows: list[Any]) -> dict[int, Place]:
    return {row[0]: _plain(row[1], row[2]) if row[3] is None else Place(*row[3:]) for row in rows}


def _seat_map(
    event: Any,
    seats: dict[int, Place],
    tiers: list[Any],
    areas: list[Any],
    limits: dict[str, int],
    codes: dict[str, str],
) -> SeatMap:
    event_id, name, _, currency, stage_x, stage_y, places_per_buyer_max, venue_id, revision, is_sample, layout = event
    seat_ids, places = tuple(seats), tuple(seats.values())
    return SeatMap(
        event_id=event_id,
        name=name,
        venue_id=venue_id,
        currency=currency,
        places_per_buyer_max=places_per_buyer_max,
        seating=Seating(places, (stage_x, stage_y)),
        places=places,
        seat_ids=seat_ids,
        position_of={seat_id: position for position, seat_id in enumerate(seat_ids)},
        tiers=tuple((code, name, price) for code, name, price, *_ in tiers),
        areas=tuple(Area(*row) for row in areas),
        prices={code: price for code, _, price, *_ in tiers},
        revision=revision,
        has_sections=len({place.section for place in places}) > 1,
        reductions={code: reduced for code, *_, reduced in tiers if reduced},
        is_sample=is_sample,
        reduction_limits=limits,
        layout=layout,
        tier_terms={code: (name, tax_rate) for code, name, _, tax_rate, _ in tiers},
        reduction_codes=codes,
    )


def _plain(label: str, position: int) -> Place:
    """The place of a seat that came without a plan: rows of twelve, one behind the other."""
    row, place = divmod(position, _SAME_ROW)
    return Place("", label.rstrip("0123456789"), str(place + 1), float(place) - 5.5, 4.0 + row, _PLAIN_TIER)
