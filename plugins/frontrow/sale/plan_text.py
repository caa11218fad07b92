"""Serialises a plan and its seats as JSON. Call it in a thread: a stadium takes half a second.

The text is made in parts, because the encoder lets no other thread run before it has ended.
"""

from itertools import islice
from typing import Final

from pydantic_core import to_json

from plugins.frontrow.sale.venue_plan import VenuePlan

SEATS_AT_ONCE: Final = 1000


def plan_text(plan: VenuePlan) -> str:
    """The plan as it was imported."""
    head = plan.model_dump_json(exclude_unset=True, exclude={"sections"})
    sections = ",".join(section.model_dump_json(exclude_unset=True) for section in plan.sections)
    return f'{head[:-1]},"sections":[{sections}]}}'


def seat_batches(plan: VenuePlan) -> list[str]:
    """All seats in the order of their positions, as arrays of `SEATS_AT_ONCE`.

    Each seat has the columns of `frontrow.places`, and says whether it is blocked.
    """
    seats = (
        {
            "section": place.section,
            "row_label": place.row,
            "number": place.number,
            "x": place.x,
            "y": place.y,
            "tier": place.tier,
            "kind": place.kind,
            "aisle_after": place.aisle_after,
            "is_blocked": is_blocked,
        }
        for place, is_blocked in plan.places()
    )
    parts = []
    while some := list(islice(seats, SEATS_AT_ONCE)):
        parts.append(to_json(some).decode())
    return parts
