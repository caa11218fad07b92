"""Finds likely mistakes in a valid plan, such as two seats on one spot."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise
from math import floor, hypot
from statistics import median
from typing import Final

from babel.numbers import list_currencies

from plugins.frontrow.core.seating import Place, Seating
from plugins.frontrow.sale.venue_plan import TierPlan, VenuePlan

WARNINGS_MAX: Final = 20
SEAT_M: Final = 0.2
"""No seat is narrower."""
PITCH_M: Final = 3.0
"""Seats that are usually further apart have coordinates in another unit."""


def plan_warnings(plan: VenuePlan) -> list[str]:
    """The first `WARNINGS_MAX` of them, as sentences. Takes half a second for a stadium."""
    places = [place for place, _ in plan.places()]
    rows: dict[tuple[str, str], list[Place]] = defaultdict(list)
    for place in places:
        rows[place.section, place.row].append(place)
    found = [
        *_unknown_currency(plan.currency),
        *_shared_names(plan.tiers),
        *_wrong_unit(places),
        *_on_one_spot(places),
        *_companions_alone(rows.values()),
    ]
    if len(found) > WARNINGS_MAX:
        found = [*found[: WARNINGS_MAX - 1], f"And {len(found) - WARNINGS_MAX + 1} more."]
    return found


def _unknown_currency(currency: str) -> Iterator[str]:
    if currency not in list_currencies():
        yield f"There is no currency with the code {currency}. Correct it before you sell."


def _shared_names(tiers: Sequence[TierPlan]) -> Iterator[str]:
    first_by_name: dict[str, TierPlan] = {}
    for tier in tiers:
        first = first_by_name.setdefault(tier.name.casefold(), tier)
        if first is not tier:
            yield f'The categories {first.code} and {tier.code} are both named "{tier.name}". Rename one of them.'


def _wrong_unit(places: Sequence[Place]) -> Iterator[str]:
    steps = [
        hypot(places[here].x - places[there].x, places[here].y - places[there].y)
        for row in Seating(places, (0, 0)).rows
        for here, there in pairwise(row.positions)
        if here >= 0 and there >= 0
    ]
    if steps and median(steps) > PITCH_M:
        yield f"Neighbours are {median(steps):.0f} m apart. Coordinates are in metres."


def _on_one_spot(places: Sequence[Place]) -> Iterator[str]:
    """Looks only at seats in the same and the next cells of a grid. A cell keeps one seat per spot."""
    cells: dict[tuple[int, int], list[Place]] = defaultdict(list)
    for place in places:
        column, line = floor(place.x / SEAT_M), floor(place.y / SEAT_M)
        near = (each for x in (-1, 0, 1) for y in (-1, 0, 1) for each in cells.get((column + x, line + y), ()))
        if other := next((each for each in near if hypot(place.x - each.x, place.y - each.y) < SEAT_M), None):
            yield f"{_name(other)} and {_name(place)} are on the same spot."
        else:
            cells[column, line].append(place)


def _companions_alone(rows: Collection[list[Place]]) -> Iterator[str]:
    for row in rows:
        kinds = {place.kind for place in row}
        if "companion" in kinds and "accessible" not in kinds:
            first = next(place for place in row if place.kind == "companion")
            yield f"{_name(first)} is for a companion, but its row has no wheelchair place."


def _name(place: Place) -> str:
    return f"{place.section} {place.row}-{place.number}"
