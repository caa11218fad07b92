"""The public list of performances, by date."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from host.api import Postgres
from plugins.frontrow.sale.performances import Performance, Performances

PAGE: Final = 50
PAGES_MAX: Final = 10_000

_UPCOMING: Final = """
SELECT event.id, seat.seats, seat.seats + area.places, seat.free + area.free,
       (SELECT coalesce(min(price), 0) FROM frontrow.tiers WHERE event_id = event.id)
  FROM (SELECT id, starts_at FROM frontrow.events LEFT JOIN frontrow.performances ON event_id = id
         WHERE is_public AND (%(drafts)s OR state <> 'draft') AND archived_at IS NULL
           AND NOT (is_sample AND sample = ANY(%(without)s))
           AND coalesce(ends_at, starts_at, 'infinity') > clock_timestamp() - interval '1 day'
           AND (%(series)s::bigint IS NULL OR series_id = %(series)s)
         ORDER BY starts_at, id LIMIT %(limit)s OFFSET %(offset)s) AS event,
       LATERAL (SELECT count(*) AS seats, count(*) FILTER (WHERE booking_id IS NULL AND NOT is_blocked) AS free
                  FROM frontrow.seats WHERE event_id = event.id) AS seat,
       LATERAL (SELECT coalesce(sum(capacity), 0) AS places, coalesce(sum(capacity - sold), 0) AS free
                  FROM frontrow.areas WHERE event_id = event.id) AS area
 ORDER BY starts_at, event.id
"""


@dataclass(frozen=True, slots=True)
class Listing:
    """A performance in the list. `places` counts seats and standing places."""

    performance: Performance
    seats: int
    places: int
    places_free: int
    price_min: int


async def upcoming(
    postgres: Postgres,
    *,
    with_drafts: bool = False,
    series_id: int | None = None,
    page: int = 0,
    limit: int = PAGE,
    without: Sequence[str] = (),
) -> tuple[list[Listing], bool]:
    """One page of the performances that are not archived, and whether there are more. Undated ones come last.

    `without` names the samples to leave out.
    """
    values = {"drafts": with_drafts, "series": series_id, "limit": limit + 1, "offset": min(page, PAGES_MAX) * limit}
    rows = await postgres.fetch_all(_UPCOMING, values | {"without": list(without)})
    found = await Performances(postgres).find_many([row[0] for row in rows[:limit]])
    return [Listing(found[event_id], *counts) for event_id, *counts in rows[:limit]], len(rows) > limit
