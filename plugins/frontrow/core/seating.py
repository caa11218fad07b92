"""Represents rows as bit masks for the search for the best seats.

A row is the seats of one section, one row label and one price tier, in the order in which people sit beside each other.
Seat `i` of it is bit `i`, and an aisle takes a bit of its own that is never free, so nobody sits together across it. A
row's free seats are one integer, so "four free seats side by side" is three shifts, however long the row is.
"""

from array import array
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import hypot
from statistics import fmean, median
from typing import Final, Literal

Kind = Literal["standard", "accessible", "companion"]

FREE: Final = 0
HELD: Final = 1
SOLD: Final = 2
BLOCKED: Final = 3
STATE_LETTERS: Final = "fhsb"
"""One letter per seat state: free, held, sold, blocked."""

_AISLE: Final = -1
_GAP: Final = 1.8
"""A gap of this many times the row's usual seat spacing counts as an aisle."""


@dataclass(frozen=True, slots=True)
class Place:
    """Where a seat is. Coordinates are metres on the venue's plan; `aisle_after` parts it from the next one."""

    section: str
    row: str
    number: str
    x: float
    y: float
    tier: str
    kind: Kind = "standard"
    aisle_after: bool = False


@dataclass(frozen=True, slots=True)
class Row:
    """Seats side by side. `positions` has the seat of each bit (-1 for an aisle), `reach` sums of their distances."""

    tier: str
    positions: tuple[int, ...]
    reach: tuple[float, ...]
    """Prefix sums of distances to the stage: entry `i` covers all bits before `i`, so a block's total is one
    subtraction."""
    nearest: float
    standard: int
    accessible: int
    companion: int

    def block(self, start: int, count: int) -> tuple[int, ...]:
        """The seats of `count` bits from `start` on."""
        return self.positions[start : start + count]


class Seating:
    """An event's seats, by position from 0. Immutable: `Availability` holds their states."""

    def __init__(self, places: Sequence[Place], stage: tuple[float, float]) -> None:
        self.seats = len(places)
        self.stage = stage
        self.row_of = array("i", bytes(4 * self.seats))
        self.bit_of = array("i", bytes(4 * self.seats))
        rows: list[Row] = []
        for positions in side_by_side(places):
            for bit, position in enumerate(positions):
                if position != _AISLE:
                    self.row_of[position], self.bit_of[position] = len(rows), bit
            rows.append(_row(positions, places, stage))
        self.rows = tuple(rows)
        tiers = sorted({row.tier for row in rows})
        self.by_tier = {
            tier: sorted((i for i, row in enumerate(rows) if row.tier == tier), key=lambda i: rows[i].nearest)
            for tier in tiers
        }
        """The rows of each tier, the one whose nearest seat is nearest to the stage first."""


class Availability:
    """The state of each seat. `free` has a row's free seats as bits."""

    def __init__(self, seating: Seating, states: Iterable[int] | None = None) -> None:
        self.seating = seating
        self.states = bytearray(seating.seats)
        self.free = [row.standard | row.accessible | row.companion for row in seating.rows]
        if states is not None:
            for position, state in enumerate(states):
                if state != FREE:
                    self.set(position, state)

    def set(self, position: int, state: int) -> bool:
        """Set a seat's state. Returns whether it changed."""
        if self.states[position] == state:
            return False
        self.states[position] = state
        bit = 1 << self.seating.bit_of[position]
        row = self.seating.row_of[position]
        if state == FREE:
            self.free[row] |= bit
        else:
            self.free[row] &= ~bit
        return True

    def letters(self) -> str:
        """All seats in order, a letter each; see `STATE_LETTERS`."""
        return self.states.translate(_TO_LETTERS).decode()


_TO_LETTERS: Final = bytes(ord(STATE_LETTERS[state]) if state < len(STATE_LETTERS) else 0x3F for state in range(256))


def side_by_side(places: Sequence[Place], *, splits_tiers: bool = True) -> list[list[int]]:
    """The positions of each row and tier, in the order in which people sit, with -1 where neighbours are apart."""
    by_label: dict[tuple[str, str], list[int]] = {}
    for position, place in enumerate(places):
        by_label.setdefault((place.section, place.row), []).append(position)
    rows: list[list[int]] = []
    for row in by_label.values():
        line = _in_line(places, row)
        gap = _GAP * median(_distance(places[a], places[b]) for a, b in pairwise(line)) if len(line) > 1 else 0.0
        by_tier: dict[str, list[int]] = {}
        before = _AISLE
        for position in line:
            part = by_tier.setdefault(places[position].tier if splits_tiers else "", [])
            if part and (part[-1] != before or _is_apart(places, before, position, gap)):
                part.append(_AISLE)
            part.append(position)
            before = position
        rows += by_tier.values()
    return rows


def _in_line(places: Sequence[Place], row: list[int]) -> list[int]:
    """A row's seats in physical order. Plans list them by number, but 1, 3, 5 may be left of an aisle and 2, 4, 6
    right."""
    steps = [(places[b].x - places[a].x, places[b].y - places[a].y) for a, b in pairwise(row)]
    if all(ax * bx + ay * by >= 0 for (ax, ay), (bx, by) in pairwise(steps)):
        return row
    middle_x, middle_y = fmean(places[at].x for at in row), fmean(places[at].y for at in row)
    end = max(row, key=lambda at: hypot(places[at].x - middle_x, places[at].y - middle_y))
    way_x, way_y = middle_x - places[end].x, middle_y - places[end].y
    return sorted(row, key=lambda at: places[at].x * way_x + places[at].y * way_y)


def _is_apart(places: Sequence[Place], a: int, b: int, gap: float) -> bool:
    """Whether an aisle separates two neighbours, according to the plan or an unusually wide gap."""
    first, second = min(a, b), max(a, b)
    return (places[first].aisle_after and second == first + 1) or _distance(places[a], places[b]) > gap > 0


def _distance(a: Place, b: Place) -> float:
    return hypot(a.x - b.x, a.y - b.y)


def _row(positions: list[int], places: Sequence[Place], stage: tuple[float, float]) -> Row:
    distances = [0.0 if at == _AISLE else hypot(places[at].x - stage[0], places[at].y - stage[1]) for at in positions]
    reach = [0.0]
    for distance in distances:
        reach.append(reach[-1] + distance)
    kinds = {"standard": 0, "accessible": 0, "companion": 0}
    for bit, at in enumerate(positions):
        if at != _AISLE:
            kinds[places[at].kind] |= 1 << bit
    return Row(
        tier=places[positions[0]].tier,
        positions=tuple(positions),
        reach=tuple(reach),
        nearest=min(distance for distance, at in zip(distances, positions, strict=True) if at != _AISLE),
        standard=kinds["standard"],
        accessible=kinds["accessible"],
        companion=kinds["companion"],
    )
