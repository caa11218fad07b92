"""Compares a performance's places with its seat plan, and says what taking over the plan would change. No I/O.

A plan has no ids, so a seat is recognised by its name or by its *spot*, the coordinates. Call `compare` in a thread:
a stadium takes a second.
"""

from array import array
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Sequence
from dataclasses import dataclass, replace
from typing import Final, Literal, TypeVar

from plugins.frontrow.core.seating import Place
from plugins.frontrow.sale.venue_plan import AreaPlan, TierPlan, VenuePlan
from plugins.frontrow.sale.venues import Area, SeatMap

Recognition = Literal["name", "spot"]
"""What decides if one seat of the plan has a seat's name, and another one has its spot."""
RECOGNITIONS: Final[tuple[Recognition, ...]] = ("name", "spot")

_Item = TypeVar("_Item")


@dataclass(frozen=True, slots=True)
class SeatChange:
    """A seat `before` and `after` the change. A new seat has the id 0.

    `is_blocked` says that the plan keeps the seat back, and that the performance does not do so yet.
    """

    seat_id: int
    before: Place | None
    after: Place
    is_blocked: bool = False

    @property
    def is_renamed(self) -> bool:
        return self.before is not None and _name(self.before) != _name(self.after)

    @property
    def is_moved(self) -> bool:
        if self.before is None:
            return False
        return _spot(self.before) != _spot(self.after) or self.before.aisle_after != self.after.aisle_after

    @property
    def changes_kind(self) -> bool:
        return self.before is not None and self.before.kind != self.after.kind


@dataclass(frozen=True, slots=True)
class AreaChange:
    """An area `before` and `after` the change. A new area has the id 0. `planned` is the plan's capacity."""

    before: Area | None
    after: Area
    planned: int

    @property
    def is_renamed(self) -> bool:
        return self.before is not None and self.before.name != self.after.name

    @property
    def is_moved(self) -> bool:
        return self.before is not None and _spot(self.before) != _spot(self.after)

    @property
    def is_resized(self) -> bool:
        return self.before is not None and self.before.capacity != self.after.capacity


@dataclass(frozen=True, slots=True)
class PlaceChanges:
    """All places of the plan in its order, and the performance's places that the plan lacks."""

    seats: Sequence[SeatChange]
    removed_seats: dict[int, Place]
    areas: Sequence[AreaChange]
    removed_areas: Sequence[Area]
    kept_back: Collection[int]
    """The ids of the seats that the performance keeps back so far."""
    new_tiers: Sequence[TierPlan]
    """The plan's categories that new places need, and that the performance lacks."""
    stage: tuple[float, float]
    moves_stage: bool
    recognition: Recognition
    is_ambiguous: bool
    """Whether the other `Recognition` would pair the seats differently."""

    @property
    def planned_capacities(self) -> dict[int, int]:
        """The plan's capacity for each area that stays, by the area's id."""
        return {area.after.id: area.planned for area in self.areas if area.before}

    @property
    def changes_layout(self) -> bool:
        """Whether anything changes besides capacities."""
        if self.removed_seats or self.removed_areas or self.moves_stage or any(seat.is_blocked for seat in self.seats):
            return True
        if any(seat.before is None or seat.is_renamed or seat.is_moved or seat.changes_kind for seat in self.seats):
            return True
        return any(area.before is None or area.is_renamed or area.is_moved for area in self.areas)

    @property
    def is_empty(self) -> bool:
        return not self.changes_layout and not any(area.is_resized for area in self.areas)


def name_of(place: Place) -> str:
    """A seat's name as orders show it: "Stalls B 12"."""
    return " ".join(part for part in _name(place) if part)


def compare(
    event: SeatMap,
    plan: VenuePlan,
    own_capacities: Collection[int],
    kept_back: Collection[int],
    recognition: Recognition | None = None,
) -> PlaceChanges:
    """What taking over the plan would change. Places that stay keep their category, and none goes on sale.

    The areas whose ids are in `own_capacities` also keep their capacity. Without a `recognition`, the one that keeps
    more seats is used, and else the name.
    """
    planned = list(plan.places())
    places = [place for place, _ in planned]
    pairings = {
        "name": _pair(event.places, places, (_name, _spot)),
        "spot": _pair(event.places, places, (_name_and_spot, _spot, _name)),
    }
    if recognition is None:
        recognition = "spot" if len(pairings["spot"]) > len(pairings["name"]) else "name"
    pairs = pairings[recognition]
    codes = _tier_codes(event, plan)
    row_tiers = _row_tiers(event, places, pairs)
    seats = []
    for position, (place, is_blocked) in enumerate(planned):
        if position in pairs:
            before = event.places[pairs[position]]
            seat_id = event.seat_ids[pairs[position]]
            after = replace(place, tier=before.tier)
            seats.append(SeatChange(seat_id, before, after, is_blocked and seat_id not in kept_back))
        else:
            tier = row_tiers.get(_row_and_tier(place), codes[place.tier])
            seats.append(SeatChange(0, None, replace(place, tier=tier), is_blocked))
    kept = {seat.seat_id for seat in seats}
    removed_seats = {seat: place for seat, place in zip(event.seat_ids, event.places, strict=True) if seat not in kept}
    areas = _area_changes(event.areas, plan.areas, own_capacities, codes)
    kept_areas = {area.after.id for area in areas}
    used = {each.after.tier for each in seats} | {each.after.tier for each in areas}
    stage = (plan.stage.x, plan.stage.y)
    return PlaceChanges(
        seats=seats,
        removed_seats=removed_seats,
        areas=areas,
        removed_areas=[area for area in event.areas if area.id not in kept_areas],
        kept_back=kept_back,
        new_tiers=[tier for tier in plan.tiers if tier.code in used and tier.code not in event.prices],
        stage=stage,
        moves_stage=_in_centimetres(*stage) != _in_centimetres(*event.seating.stage),
        recognition=recognition,
        is_ambiguous=pairings["name"] != pairings["spot"],
    )


def _pair(old: Sequence[_Item], new: Sequence[_Item], keys: Sequence[Callable[[_Item], Hashable]]) -> dict[int, int]:
    """The index in `old` by the index in `new`. Each key pairs the remaining items that alone have its value."""
    pairs: dict[int, int] = {}
    for key in keys:
        taken = set(pairs.values())
        old_keys = {at: key(item) for at, item in enumerate(old) if at not in taken}
        new_keys = {at: key(item) for at, item in enumerate(new) if at not in pairs}
        old_by_key = _unique(old_keys)
        pairs |= {at: old_by_key[value] for value, at in _unique(new_keys).items() if value in old_by_key}
    return pairs


def _unique(keys: dict[int, Hashable]) -> dict[Hashable, int]:
    counts = Counter(keys.values())
    return {value: at for at, value in keys.items() if counts[value] == 1}


def _tier_codes(event: SeatMap, plan: VenuePlan) -> dict[str, str]:
    """The performance's code for each category of the plan. The organiser may have added it there under its name."""
    by_name = {name.casefold(): code for code, name, _ in event.tiers}
    codes = {}
    for tier in plan.tiers:
        codes[tier.code] = tier.code if tier.code in event.prices else by_name.get(tier.name.casefold(), tier.code)
    return codes


def _row_tiers(event: SeatMap, places: Sequence[Place], pairs: dict[int, int]) -> dict[Hashable, str]:
    """The one category that the performance gives to a row's seats of one planned category. New seats join it."""
    found: dict[Hashable, set[str]] = defaultdict(set)
    for new, old in pairs.items():
        found[_row_and_tier(places[new])].add(event.places[old].tier)
    return {row: tiers.pop() for row, tiers in found.items() if len(tiers) == 1}


def _area_changes(
    known: Sequence[Area], planned: Sequence[AreaPlan], own_capacities: Collection[int], codes: dict[str, str]
) -> list[AreaChange]:
    areas = [Area(0, area.name, codes[area.tier], area.x, area.y, area.capacity) for area in planned]
    pairs = _pair(known, areas, (lambda area: area.name, _spot))
    changes = []
    for at, area in enumerate(areas):
        if at not in pairs:
            changes.append(AreaChange(None, area, area.capacity))
            continue
        before = known[pairs[at]]
        capacity = before.capacity if before.id in own_capacities else area.capacity
        after = replace(area, id=before.id, tier=before.tier, capacity=capacity)
        changes.append(AreaChange(before, after, area.capacity))
    return changes


def _name(place: Place) -> tuple[str, ...]:
    return place.section, place.row, place.number


def _spot(place: Place | Area) -> Hashable:
    return _in_centimetres(place.x, place.y)


def _name_and_spot(place: Place) -> Hashable:
    return _name(place), _spot(place)


def _row_and_tier(place: Place) -> Hashable:
    return place.section, place.row, place.tier


def _in_centimetres(*metres: float) -> Hashable:
    """Postgres stores coordinates with 24 bits, so both sides are rounded to that first."""
    return tuple(round(each * 100) for each in array("f", metres))
