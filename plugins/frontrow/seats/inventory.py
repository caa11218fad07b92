"""Reads events, seats and bookings."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from host.api import HostError, Postgres, ServiceUnavailable

_INSTALLATION: Final = "SELECT id::text, secret FROM frontrow.installation"
_TAKES_NO_WRITES: Final = "SELECT current_setting('transaction_read_only')::boolean"
_LAST_LINE: Final = """
SELECT 1 FROM pg_index AS index
 WHERE index.indexrelid = to_regclass('frontrow.booking_seats_one_live_sale') AND index.indisunique AND index.indisvalid
"""
EVENTS_PAGE: Final = 100
"""Events in one answer, unless it is asked for another number."""
EVENTS_PAGE_MAX: Final = 500

_EVENTS: Final = """
SELECT event.id, event.name, event.created_at, seat.seats, seat.free,
       (SELECT state FROM frontrow.sales WHERE event_id = event.id), event.currency, event.venue_id,
       event.places_per_buyer_max, seat.seats + area.places AS places, seat.free + area.free AS places_free
  FROM (SELECT * FROM frontrow.events
         WHERE is_public AND (%s OR state <> 'draft') AND NOT (is_sample AND sample = ANY(%s)) AND id > %s
         ORDER BY id LIMIT %s) AS event,
       LATERAL (SELECT count(*) AS seats, count(*) FILTER (WHERE booking_id IS NULL AND NOT is_blocked) AS free
                  FROM frontrow.seats WHERE event_id = event.id) AS seat,
       LATERAL (SELECT coalesce(sum(capacity), 0) AS places, coalesce(sum(capacity - sold), 0) AS free
                  FROM frontrow.areas WHERE event_id = event.id) AS area
 ORDER BY event.id
"""
_EVENT_FIELDS: Final = (
    "id",
    "name",
    "created_at",
    "seats",
    "free",
    "state",
    "currency",
    "venue_id",
    "places_per_buyer_max",
    "places",
    "places_free",
)
_SEATS: Final = """
SELECT '[' || string_agg(row_to_json(seat)::text, ',' ORDER BY position) || ']'
  FROM (SELECT id, label, position, booking_id IS NOT NULL AS sold FROM frontrow.seats
         WHERE event_id = (SELECT id FROM frontrow.events WHERE id = %s AND is_public)) AS seat
"""
_BOOKING: Final = """
SELECT booking.id::text, booking.event_id, booking.buyer, booking.created_at, booking.state,
       coalesce(array_agg(seat.id ORDER BY seat.id) FILTER (WHERE seat.id IS NOT NULL), '{}') AS seats,
       coalesce(array_agg(seat.label ORDER BY seat.id) FILTER (WHERE seat.id IS NOT NULL), '{}') AS labels
  FROM frontrow.bookings AS booking
  LEFT JOIN frontrow.booking_seats AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
  LEFT JOIN frontrow.seats AS seat ON seat.id = sale.seat_id
 WHERE booking.id = %s
 GROUP BY booking.id
"""


@dataclass(frozen=True, slots=True)
class Installation:
    """This database's identity: its Redis key namespace and the secret that signs its hold tokens."""

    namespace: str
    secret: bytes


class Inventory:
    """Reads events, seats and bookings. Raises `ServiceUnavailable` when the database is away."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def installation(self) -> Installation:
        """This database's identity, made once by the first migration."""
        row = await self._postgres.fetch_one(_INSTALLATION)
        assert row is not None, "the first migration makes the installation's row"
        return Installation(row[0].replace("-", "")[:12], bytes(row[1]))

    async def check_unique_index(self) -> None:
        """Ask whether anything can be sold, and the unique index on live sales is in place.

        Raises:
            HostError: it is not so.
        """
        if await self._postgres.fetch_value(_TAKES_NO_WRITES):
            raise ServiceUnavailable("Postgres is read-only: nothing can be sold")
        if await self._postgres.fetch_value(_LAST_LINE) is None:
            raise HostError("the unique index on live sales is missing: restore it before anything is sold")

    async def events(
        self, *, with_drafts: bool = True, after: int = 0, limit: int = EVENTS_PAGE, without: Sequence[str] = ()
    ) -> tuple[list[dict[str, Any]], bool]:
        """The next events on public sale after an id, in order of their ids, and whether there are more.

        `seats` are those of the plan, `places` all that can be sold: seats and the places of areas.
        `without` names the samples to leave out.
        """
        rows = await self._postgres.fetch_all(_EVENTS, [with_drafts, list(without), after, limit + 1])
        return [dict(zip(_EVENT_FIELDS, row, strict=True)) for row in rows[:limit]], len(rows) > limit

    async def all_events(self) -> list[dict[str, Any]]:
        """All events on public sale, drafts included."""
        found: list[dict[str, Any]] = []
        has_more = True
        while has_more:
            some, has_more = await self.events(after=found[-1]["id"] if found else 0, limit=EVENTS_PAGE_MAX)
            found += some
        return found

    async def seats_as_json(self, event_id: int) -> str | None:
        """The seats of an event on public sale. None if it has none, or there is no such event."""
        seats: str | None = await self._postgres.fetch_value(_SEATS, [event_id])
        return seats

    async def booking(self, booking_id: str) -> dict[str, Any] | None:
        """A confirmed booking, or None."""
        row = await self._postgres.fetch_one(_BOOKING, [booking_id])
        if row is None or row[4] != "confirmed":
            return None
        id_, event_id, buyer, created_at, _, seats, labels = row
        return {
            "id": id_,
            "url": f"/api/frontrow/bookings/{id_}",
            "event_id": event_id,
            "buyer": buyer,
            "seats": seats,
            "labels": labels,
            "created_at": created_at.isoformat(),
        }
