"""The office's list of performances, by date, with the sales of each."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from host.api import Postgres
from plugins.frontrow.core.name_search import Search
from plugins.frontrow.core.payment import WON_BACK
from plugins.frontrow.sale.performances import with_local_times
from plugins.frontrow.sale.samples import IS_LISTED_FOR_STAFF

PAGE: Final = 50

_NAMES: Final = """
SELECT event.id, concat_ws(' ', event.name, series.name, known.place) FROM frontrow.events AS event
  LEFT JOIN frontrow.performances AS known ON known.event_id = event.id
  LEFT JOIN frontrow.series AS series ON series.id = known.series_id WHERE event.is_public
"""
# A day after its end a performance is in the archive by itself.
_PAGE: Final = f"""
WITH listed AS (
    SELECT event.id, event.name, event.currency, event.is_sample AND %(with_samples)s AS is_sample, known.starts_at,
           coalesce(known.time_zone, 'UTC') AS zone,
           CASE WHEN sale.state = 'open' AND event.sale_starts_at > clock_timestamp() THEN 'scheduled'
                ELSE sale.state END AS state,
           coalesce(known.place, '') AS place, coalesce(series.name, '') AS series,
           known.cancelled_at IS NOT NULL AS is_cancelled,
           known.archived_at IS NOT NULL
           OR coalesce(known.ends_at, known.starts_at, 'infinity') < clock_timestamp() - interval '1 day'
           AS is_archived,
           extract(epoch FROM known.starts_at) * %(direction)s AS rank
      FROM frontrow.events AS event
      JOIN frontrow.sales AS sale ON sale.event_id = event.id
      LEFT JOIN frontrow.performances AS known ON known.event_id = event.id
      LEFT JOIN frontrow.series AS series ON series.id = known.series_id
     WHERE event.is_public AND {IS_LISTED_FOR_STAFF}
), chosen AS MATERIALIZED (
    SELECT * FROM listed
     WHERE is_archived = (%(direction)s < 0)
       AND (%(ids)s::bigint[] IS NULL OR id = ANY(%(ids)s))
     ORDER BY is_sample, rank NULLS FIRST, id LIMIT %(limit)s OFFSET %(offset)s
)
SELECT id, name, state, currency, starts_at, zone, place, series, is_cancelled,
       seat.places + area.places, seat.sold + area.sold - reserved.places,
       (SELECT coalesce(sum(captured - refunded), 0)::bigint FROM frontrow.real_orders WHERE event_id = chosen.id)
     + (SELECT coalesce(sum(amount), 0)::bigint
          FROM frontrow.refunds JOIN frontrow.real_orders AS known ON known.id = order_id
         WHERE event_id = chosen.id AND paid_by = '{WON_BACK}' AND refunds.state = 'done'),
       is_sample, reserved.places
  FROM chosen,
       LATERAL (SELECT coalesce(sum(cardinality(seats) + quantity), 0) AS places
                  FROM frontrow.reservations JOIN frontrow.orders AS known ON known.id = order_id
                 WHERE is_open AND known.state = 'unpaid' AND event_id = chosen.id) AS reserved,
       LATERAL (SELECT count(*) AS places, count(booking_id) AS sold
                  FROM frontrow.seats WHERE event_id = chosen.id) AS seat,
       LATERAL (SELECT coalesce(sum(capacity), 0) AS places, coalesce(sum(sold), 0) AS sold
                  FROM frontrow.areas WHERE event_id = chosen.id) AS area
 ORDER BY is_sample, rank NULLS FIRST, id
"""


@dataclass(frozen=True, slots=True)
class Listed:
    """A performance in the list. `money` is what its orders brought in, less refunds, in the smallest unit."""

    event_id: int
    name: str
    state: str
    currency: str | None
    starts_at: datetime | None
    time_zone: str
    place: str
    series: str
    is_cancelled: bool
    places: int
    sold: int
    money: int
    is_sample: bool = False
    reserved: int = 0


async def list_performances(
    postgres: Postgres, *, words: str = "", page: int = 0, is_archived: bool = False, with_samples: bool = True
) -> tuple[list[Listed], bool]:
    """The performances whose name, series or place has these words, and whether there are more.

    Those without a date come first, then the next ones; in the archive, the latest ones. Samples come last.
    """
    ids = None
    if words:
        search, names = Search(words), await postgres.fetch_all(_NAMES)
        ids = [event_id for event_id, text in names if words in text or search.finds(text)]
    values = {"direction": -1 if is_archived else 1, "ids": ids, "limit": PAGE + 1, "offset": page * PAGE}
    rows = await postgres.fetch_all(_PAGE, values | {"with_samples": with_samples})
    return [Listed(*with_local_times(row, row[5])) for row in rows[:PAGE]], len(rows) > PAGE
