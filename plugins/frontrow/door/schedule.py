"""Which performance the door scans for, and when."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from host.api import Postgres
from plugins.frontrow.sale.performances import Performance, Performances
from plugins.frontrow.sale.samples import IS_LISTED_FOR_STAFF
from plugins.frontrow.texts import Language, date_and_time, texts_in

LISTED_MAX: Final = 100
"""The door lists this many of the next performances, and as many without a date."""
NEAR_S: Final = 12 * 3600
"""Guests are expected this long before a start, and at most this long after it if there is no end."""
USUAL_S: Final = 3 * 3600
"""The length of a usual show, and the longest time that its doors are open before it."""

_LISTED: Final = f"""
SELECT id, venue_id, is_sample, extract(epoch FROM clock_timestamp())::float8 FROM (
    SELECT event.id, event.venue_id, event.is_sample AND %(with_samples)s AS is_sample, known.starts_at,
           row_number() OVER (PARTITION BY known.starts_at IS NULL ORDER BY known.starts_at, event.id DESC) AS nth
      FROM frontrow.events AS event LEFT JOIN frontrow.performances AS known ON known.event_id = event.id
     WHERE event.is_public AND (event.id = %(also)s
           OR event.state <> 'draft' AND known.archived_at IS NULL AND known.cancelled_at IS NULL
              AND {IS_LISTED_FOR_STAFF}
              AND coalesce(known.ends_at, known.starts_at, 'infinity') > clock_timestamp() - interval '1 day')
) AS listed WHERE nth <= %(most)s OR id = %(also)s ORDER BY is_sample, starts_at NULLS LAST, id DESC
"""


@dataclass(frozen=True, slots=True)
class Slot:
    """A performance at the door, as it was at `read_at`. Times are Unix seconds, and None without a date.

    Its guests are expected from `opens_at` until `over_at`. From `yields_at` on, the door offers a later one first.
    """

    id: int
    title: str
    is_sample: bool
    read_at: float
    opens_at: float | None = None
    yields_at: float | None = None
    over_at: float | None = None


async def read_slots(postgres: Postgres, language: Language, also: int = 0, *, with_samples: bool = True) -> list[Slot]:
    """The performances since yesterday by date, and the event `also` in any case."""
    rows = await postgres.fetch_all(_LISTED, {"also": also, "most": LISTED_MAX, "with_samples": with_samples})
    found = await Performances(postgres).find_many([row[0] for row in rows])
    dated = [(each, row[1]) for row in rows if (each := found.get(row[0])) and each.starts_at]
    openings = [(_times(each)[0], hall) for each, hall in dated]
    spans = {each.event_id: _span(each, hall, openings) for each, hall in dated}
    sample = texts_in(language)["door_sample"]
    slots = []
    for event_id, _, is_sample, now in rows:
        if each := found.get(event_id):
            title = sample.format(name=each.name) if is_sample else title_of(each, language)
            slots.append(Slot(event_id, title, is_sample, now, *spans.get(event_id, ())))
    return slots


def offered_first(slots: Sequence[Slot]) -> Slot | None:
    """The performance that the door starts on. web/frontrow/door/choice.js does the same without a network."""
    real = (each for each in slots if not each.is_sample)
    return next((each for each in real if each.yields_at is None or each.read_at < each.yields_at), None)


def title_of(performance: Performance, language: Language) -> str:
    """The name with the date and time, if there is one."""
    starts = date_and_time(performance.starts_at, language) if performance.starts_at else ""
    return " · ".join(filter(None, (performance.name, starts)))


def _times(performance: Performance) -> tuple[float, float]:
    """When its doors open, and when it starts."""
    assert performance.starts_at is not None
    return (performance.doors_at or performance.starts_at).timestamp(), performance.starts_at.timestamp()


def _span(performance: Performance, hall: int, openings: Sequence[tuple[float, int]]) -> tuple[float, float, float]:
    doors, start = _times(performance)
    # A later performance takes over half-way to its doors. One in another hall lets a usual show finish.
    turns = [(max((start + at) / 2, at - USUAL_S), other) for at, other in openings if at > start]
    ends = (turn if other == hall else max(turn, start + USUAL_S) for turn, other in turns)
    over_at = performance.ends_at.timestamp() if performance.ends_at else min([start + NEAR_S, *ends])
    return min(doors, start - NEAR_S), min([over_at, *(turn for turn, _ in turns)]), over_at
