"""Changes the places of a performance, also while it is on sale: the capacity of its areas, and its seats.

A change locks the rows that claims lock, in the same order, so each claim comes wholly before or after it. It also
holds the places that it takes away, as a buyer would. So it finds the holds of buyers, and they get no new ones.
"""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from typing import Final

import trio

from host.api import HostError, Postgres
from plugins.frontrow.core.seating import Place
from plugins.frontrow.core.tokens import GROUP_MAX, Hold
from plugins.frontrow.office.place_changes import PlaceChanges, Recognition, compare, name_of
from plugins.frontrow.office.place_writes import write_changes
from plugins.frontrow.office.prices import TIERS_MAX, InvalidPrices, Tier
from plugins.frontrow.office.programme import PerformanceEdit, Programme
from plugins.frontrow.sale.live_seats import LiveSeatsCache
from plugins.frontrow.sale.venue_plan import VenuePlan
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.seats.holds import TAKEN, SeatHolds
from plugins.frontrow.trail import log_action

_IS_BEING_PAID: Final = "state IN ('held', 'authorised') AND pay_by > clock_timestamp()"
_PLAN: Final = "SELECT name, revision, plan::text FROM frontrow.venues WHERE id = %s"
_AREAS: Final = "SELECT id, name, capacity, sold, has_own_capacity FROM frontrow.areas WHERE event_id = %s ORDER BY id"
_KEPT_BACK: Final = "SELECT id FROM frontrow.seats WHERE event_id = %s AND (is_blocked OR is_lent)"
_LOCK_AREAS: Final = f"{_AREAS} FOR UPDATE"
_LOCK_SEATS: Final = """
SELECT array_agg(id) FILTER (WHERE booking_id IS NOT NULL)
  FROM (SELECT id, booking_id FROM frontrow.seats WHERE event_id = %s ORDER BY id FOR UPDATE) AS seat
"""
# Redis may be away, or may have lost the holds of buyers who are paying.
_SEATS_BEING_PAID: Final = f"SELECT unnest(seats) FROM frontrow.orders WHERE event_id = %s AND {_IS_BEING_PAID}"
_PLACES_BEING_PAID: Final = f"""
SELECT coalesce(sum(quantity), 0) FROM frontrow.orders WHERE event_id = %s AND area_id = %s AND {_IS_BEING_PAID}
"""
_SET_CAPACITY: Final = "UPDATE frontrow.areas SET capacity = %s, has_own_capacity = %s WHERE id = %s"
_ADD_TIER: Final = """
INSERT INTO frontrow.tiers (event_id, code, name, price, tax_rate, has_tax_rate) VALUES (%s, %s, %s, %s, %s, true)
"""
_REVISE: Final = "UPDATE frontrow.events SET revision = revision + 1 WHERE id = %s"
_UPCOMING: Final = """
SELECT event.id FROM frontrow.events AS event LEFT JOIN frontrow.performances AS known ON known.event_id = event.id
 WHERE event.venue_id = %s AND event.is_public AND known.cancelled_at IS NULL AND known.archived_at IS NULL
   AND coalesce(known.ends_at, known.starts_at, 'infinity') > clock_timestamp()
 ORDER BY known.starts_at, event.id
"""


@dataclass(frozen=True, slots=True)
class AreaCount:
    """An area's capacity. `sold` includes the places of reservations."""

    id: int
    name: str
    capacity: int
    sold: int
    has_own_capacity: bool


@dataclass(frozen=True, slots=True)
class Shortage:
    """An area would have fewer places than it has sold and held. `capacity` is 0 for an area that would be removed."""

    area: AreaCount
    capacity: int
    held: int


class PlacesTaken(HostError):
    """A change would take away places that are sold, reserved or held. `seats` has their names."""

    def __init__(self, shortages: Sequence[Shortage], seats: Sequence[str] = ()) -> None:
        names = [shortage.area.name for shortage in shortages] + list(seats)
        super().__init__(f"these places are sold, reserved or held: {', '.join(names)}")
        self.shortages = shortages
        self.seats = seats


@dataclass(frozen=True, slots=True)
class Comparison:
    """A performance's places against its seat plan. `version` differs once either side has other places."""

    venue_id: int
    plan_name: str
    currency: str
    """The currency of the plan's prices."""
    version: str
    changes: PlaceChanges


async def read_areas(postgres: Postgres, event_id: int) -> list[AreaCount]:
    return [AreaCount(*row) for row in await postgres.fetch_all(_AREAS, [event_id])]


async def compare_with_plan(
    postgres: Postgres, event_id: int, recognition: Recognition | None = None
) -> Comparison | None:
    """None for a performance without a seat plan."""
    # A seat map from the host's memory could be a second old.
    event = await Venues(postgres).require(event_id)
    row = await postgres.fetch_one(_PLAN, [event.venue_id])
    if event.venue_id is None or row is None:
        return None
    name, revision, text = row
    plan = await trio.to_thread.run_sync(VenuePlan.model_validate_json, text)
    own = {area.id for area in await read_areas(postgres, event_id) if area.has_own_capacity}
    kept_back = {row[0] for row in await postgres.fetch_all(_KEPT_BACK, [event_id])}
    changes = await trio.to_thread.run_sync(compare, event, plan, own, kept_back, recognition)
    return Comparison(event.venue_id, name, plan.currency, f"{revision}-{event.layout}", changes)


async def upcoming_in(postgres: Postgres, venue_id: int) -> list[int]:
    """The ids of the performances with this seat plan that are still to come, the next one first."""
    return [row[0] for row in await postgres.fetch_all(_UPCOMING, [venue_id])]


class PlacesEdit:
    """Changes the places of a locked performance. `PlacesTaken` must leave the block, so that it undoes everything."""

    def __init__(self, edit: PerformanceEdit, holds: SeatHolds, releases: AsyncExitStack) -> None:
        self.postgres = edit.postgres
        self.performance = edit.stored
        self._prices = edit.prices
        self._event_id = edit.stored.event_id
        self._holds = holds
        self._releases = releases
        self._nonce = new_nonce()

    async def set_capacities(self, capacities: Mapping[int, int], actor: str) -> None:
        """Set the capacity of areas, by their ids. A number that differs from the plan's no longer follows the plan.

        Raises:
            PlacesTaken: an area has sold and held more places than it would have.
        """
        comparison = await compare_with_plan(self.postgres, self._event_id)
        planned = comparison.changes.planned_capacities if comparison else {}
        areas = await self._lock_areas()
        if shortages := await self._shortages(areas, capacities):
            raise PlacesTaken(shortages)
        changed = [area for area in areas if capacities.get(area.id, area.capacity) != area.capacity]
        for area in changed:
            is_own = capacities[area.id] != planned.get(area.id)
            await self.postgres.execute(_SET_CAPACITY, [capacities[area.id], is_own, area.id])
        if changed:
            await self._log(actor, {"capacities": {area.name: capacities[area.id] for area in changed}})

    async def take_over(self, changes: PlaceChanges, new_tiers: Sequence[Tier], actor: str) -> int:
        """Give the performance the places of its plan. Returns the number of bookings that hear of a new name.

        Raises:
            PlacesTaken: the plan lacks places that are sold or held, or gives such a seat another kind.
            InvalidPrices: there would be more than `TIERS_MAX` categories.
        """
        if len(await self._prices.tiers(self._event_id)) + len(new_tiers) > TIERS_MAX:
            raise InvalidPrices(f"a performance has at most {TIERS_MAX} categories")
        of_other_kind = {seat.seat_id: seat.before for seat in changes.seats if seat.before and seat.changes_kind}
        seats = await self._lock_seats(changes.removed_seats | of_other_kind)
        capacities = {area.id: 0 for area in changes.removed_areas}
        capacities |= {area.after.id: area.after.capacity for area in changes.areas}
        shortages = await self._shortages(await self._lock_areas(), capacities)
        if seats or shortages:
            raise PlacesTaken(shortages, seats)
        for tier in new_tiers:
            await self.postgres.execute(_ADD_TIER, [self._event_id, tier.code, tier.name, tier.price, tier.tax_rate])
        told = await write_changes(self.postgres, self.performance, changes)
        added = sum(seat.before is None for seat in changes.seats)
        renamed = sum(seat.is_renamed for seat in changes.seats)
        areas = {area.after.name: area.after.capacity for area in changes.areas}
        detail = {"added": added, "renamed": renamed, "removed": len(changes.removed_seats), "capacities": areas}
        await self._log(actor, detail)
        return told

    async def _log(self, actor: str, detail: Mapping[str, object]) -> None:
        await self.postgres.execute(_REVISE, [self._event_id])
        await log_action(self.postgres, actor, "places", self._event_id, detail)

    async def _lock_areas(self) -> list[AreaCount]:
        return [AreaCount(*row) for row in await self.postgres.fetch_all(_LOCK_AREAS, [self._event_id])]

    async def _lock_seats(self, needed: Mapping[int, Place]) -> list[str]:
        """Lock all seats, and hold the `needed` ones. Returns the names of the needed seats that somebody has."""
        taken = set(await self.postgres.fetch_value(_LOCK_SEATS, [self._event_id]) or ())
        taken |= {row[0] for row in await self.postgres.fetch_all(_SEATS_BEING_PAID, [self._event_id])}
        free = sorted(needed.keys() - taken)
        for first in range(0, len(free), GROUP_MAX):
            hold = Hold(self._event_id, tuple(free[first : first + GROUP_MAX]), self._nonce)
            self._releases.push_async_callback(self._holds.release, hold)
            if await self._holds.hold(self._holds.request(hold)) == TAKEN:
                held = await self._holds.held_among(self._event_id, hold.seats)
                taken |= {seat for seat, is_held in zip(hold.seats, held, strict=True) if is_held}
        return [name_of(place) for seat, place in needed.items() if seat in taken]

    async def _shortages(self, areas: Sequence[AreaCount], capacities: Mapping[int, int]) -> list[Shortage]:
        """Hold the places that the locked `areas` would lose. Returns the areas that cannot spare them."""
        shortages = []
        for area in areas:
            capacity = capacities.get(area.id, area.capacity)
            if capacity >= area.capacity:
                continue
            key = self._holds.area_key(self._event_id, area.id)
            self._releases.push_async_callback(self._holds.drop_places, key, self._nonce)
            room = area.capacity - area.sold
            ours = await self._holds.take_places(key, self._nonce, area.capacity - capacity, room, self._holds.ttl_ms)
            being_paid = await self.postgres.fetch_value(_PLACES_BEING_PAID, [self._event_id, area.id])
            held = max(ours.held_by_others if ours else 0, being_paid)
            if area.sold + held > capacity:
                shortages.append(Shortage(area, capacity, held))
        return shortages


@asynccontextmanager
async def editing_places(
    programme: Programme, holds: SeatHolds, live_seats: LiveSeatsCache, event_id: int
) -> AsyncIterator[PlacesEdit]:
    """Lock a performance as `Programme.editing` does. Afterwards, tell the live maps of all hosts."""
    async with AsyncExitStack() as releases, programme.editing(event_id) as edit:
        yield PlacesEdit(edit, holds, releases)
    live_seats.update_areas(event_id)
