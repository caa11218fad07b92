"""The seat map of an event, as pages and programs get it."""

from collections.abc import Iterable
from itertools import groupby, pairwise

import orjson
from pydantic_core import to_json

from host.api import CachedDocument
from plugins.frontrow.core.money import decimals_of
from plugins.frontrow.core.seating import Place
from plugins.frontrow.sale.venues import SeatMap


def map_document(event: SeatMap) -> CachedDocument:
    """The rows of seats by section, in the order of their positions, which is that of the letters of `/state`.

    Of a row's `ids`, `x_cm` and `y_cm` the first is itself, and each further one its difference to the seat before:
    neighbours differ by nearly the same all along, so that 20,000 seats are 26 kB on the wire (158 kB with their
    coordinates in full). `kinds` holds what is special: places in the row with "accessible" or "companion".
    Takes some 50 ms for 20,000 seats.
    """
    sections = [
        {"name": name, "rows": [_row(row) for _, row in groupby(seats, lambda seat: (seat[1].row, seat[1].tier))]}
        for name, seats in groupby(zip(event.seat_ids, event.places, strict=True), lambda seat: seat[1].section)
    ]
    document = {
        "event_id": event.event_id,
        "name": event.name,
        "layout": event.layout,
        "currency": event.currency,
        "decimals": decimals_of(event.currency or "EUR"),
        "stage": {"x": event.seating.stage[0], "y": event.seating.stage[1]},
        "tiers": event.tier_documents(),
        "areas": event.areas,
        "sections": sections,
    }
    return CachedDocument(orjson.dumps(document))


def _row(seats: Iterable[tuple[int, Place]]) -> orjson.Fragment:
    """One row as JSON. Encoding a whole stadium in one call would stall the host, even from a thread."""
    ids, places = zip(*seats, strict=True)
    row = {
        "label": places[0].row,
        "tier": places[0].tier,
        "ids": steps(list(ids)),
        "numbers": [place.number for place in places],
        "x_cm": steps([round(place.x * 100) for place in places]),
        "y_cm": steps([round(place.y * 100) for place in places]),
        "kinds": [(at, place.kind) for at, place in enumerate(places) if place.kind != "standard"],
    }
    return orjson.Fragment(to_json(row))


def steps(values: list[int]) -> list[int]:
    """The first value, and of each further one its difference to the one before."""
    return [*values[:1], *(after - before for before, after in pairwise(values))]
