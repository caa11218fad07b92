"""Finds the best free seats: adjacent, in one tier, near the stage, and without leaving single gaps.

First only blocks are looked at that leave no single free seat at either side, for nobody would buy it; when there is
none, any block side by side; and only when the buyer does not mind to sit apart, the nearest seats of the tier.
Seats for wheelchairs and those beside them are found only by who asks for them.
"""

from dataclasses import dataclass
from typing import Final, Literal

from plugins.frontrow.core.seating import Availability, Row

COUNT_MAX: Final = 10

How = Literal["together", "together-leaving-one", "apart"]


@dataclass(frozen=True, slots=True)
class Found:
    """Seats by position, and what had to be given up for them."""

    positions: tuple[int, ...]
    how: How


def best_available(
    availability: Availability, tier: str, count: int, *, is_accessible: bool = False, may_be_apart: bool = False
) -> Found | None:
    """The best `count` seats of a tier, or None when there are none such.

    With `is_accessible` exactly one of them is a wheelchair's place. The others are companions' seats if there are
    enough, or else any chairs. Two looks at each row of the tier, each a handful of operations on one integer.
    """
    assert 0 < count <= COUNT_MAX, f"1 to {COUNT_MAX} seats"
    looks: tuple[tuple[How, bool], ...] = (("together", False), ("together-leaving-one", True))
    for how, may_leave_one in looks:
        found = _nearest_block(availability, tier, count, is_accessible, may_leave_one)
        if found is not None:
            return Found(found, "together" if is_accessible else how)
    if not may_be_apart:
        return None
    # As many as possible stay beside the wheelchair.
    smaller = (_nearest_block(availability, tier, size, True, True) for size in range(count - 1, 0, -1))
    block = next(filter(None, smaller), None) if is_accessible else ()
    rest = None if block is None else _nearest_anywhere(availability, tier, count - len(block), block)
    return None if rest is None else Found(tuple(sorted((*(block or ()), *rest))), "apart")


def why_none(availability: Availability, tier: str, count: int, is_accessible: bool) -> str:
    """What a search that found nothing lacks: "wheelchair-place", "seats" or "neighbours"."""
    if is_accessible and best_available(availability, tier, 1, is_accessible=True) is None:
        return "wheelchair-place"
    apart = best_available(availability, tier, count, is_accessible=is_accessible, may_be_apart=True)
    return "neighbours" if apart else "seats"


def blocks(free: int, count: int) -> int:
    """The bits at which `count` free seats side by side begin."""
    starts = free
    for place in range(1, count):
        starts &= free >> place
    return starts


def leaving_one(free: int, count: int) -> int:
    """The bits at which a block of `count` would leave a single free seat at one of its sides."""
    left = (free << 1) & ~(free << 2)
    right = (free >> count) & ~(free >> (count + 1))
    return left | right


def _starts(row: Row, free: int, count: int, is_accessible: bool, may_leave_one: bool) -> int:
    if not is_accessible:
        free &= row.standard
        starts = blocks(free, count)
        return starts if may_leave_one or not starts else starts & ~leaving_one(free, count)
    if not free & row.accessible:
        return 0
    starts = blocks(free if may_leave_one else free & ~row.standard, count)
    with_one = with_two = 0
    for place in range(count):
        with_two |= with_one & (row.accessible >> place)
        with_one |= row.accessible >> place
    return starts & with_one & ~with_two


def _nearest_block(
    availability: Availability, tier: str, count: int, is_accessible: bool, may_leave_one: bool
) -> tuple[int, ...] | None:
    seating, free = availability.seating, availability.free
    best: tuple[int, ...] | None = None
    best_reach = float("inf")
    for number in seating.by_tier.get(tier, ()):
        row = seating.rows[number]
        if row.nearest * count >= best_reach:
            # The rows that follow are further away still.
            break
        if not free[number]:
            continue
        starts = _starts(row, free[number], count, is_accessible, may_leave_one)
        reach = row.reach
        while starts:
            lowest = starts & -starts
            start = lowest.bit_length() - 1
            distance = reach[start + count] - reach[start]
            if distance < best_reach:
                best, best_reach = row.block(start, count), distance
            starts ^= lowest
    return best


def _nearest_anywhere(
    availability: Availability, tier: str, count: int, but: tuple[int, ...]
) -> tuple[int, ...] | None:
    seating, free = availability.seating, availability.free
    near: list[tuple[float, int]] = []
    for number in seating.by_tier.get(tier, ()):
        row = seating.rows[number]
        if len(near) == count and row.nearest >= near[-1][0]:
            break
        seats = free[number] & row.standard
        while seats:
            lowest = seats & -seats
            bit = lowest.bit_length() - 1
            if row.positions[bit] not in but:
                near.append((row.reach[bit + 1] - row.reach[bit], row.positions[bit]))
            seats ^= lowest
        near = sorted(near)[:count]
    return tuple(sorted(position for _, position in near)) if len(near) == count else None
