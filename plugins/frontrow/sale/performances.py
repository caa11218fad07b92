"""Reads the date, place and organiser of events."""

from collections.abc import Sequence
from dataclasses import astuple, dataclass
from datetime import UTC, datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from host.api import Postgres

_FIND: Final = """
SELECT event.id, event.name, event.state, event.currency, event.places_per_buyer_max,
       event.sale_starts_at, event.sale_ends_at, known.starts_at, known.doors_at, known.ends_at,
       coalesce(known.time_zone, 'UTC'),
       coalesce(known.place, ''), coalesce(known.address, ''), coalesce(known.text, ''), known.picture_id,
       coalesce(known.tax_name, 'VAT'), series.id, coalesce(series.name, ''), known.cancelled_at, known.archived_at,
       coalesce(known.calendar_uid, ''), coalesce(known.calendar_sequence, 0)
  FROM frontrow.events AS event
  LEFT JOIN frontrow.performances AS known ON known.event_id = event.id
  LEFT JOIN frontrow.series AS series ON series.id = known.series_id
 WHERE event.id = ANY(%s) AND event.is_public
"""
_PICTURE: Final = """
SELECT picture.id, content_type, content
  FROM frontrow.performances JOIN frontrow.pictures AS picture ON picture.id = picture_id WHERE event_id = %s
"""
_ORGANISER: Final = "SELECT name, address, email, tax_number FROM frontrow.organiser"
_SET_ORGANISER: Final = "UPDATE frontrow.organiser SET name = %s, address = %s, email = %s, tax_number = %s"

_PUBLIC_TIMES: Final = ("starts_at", "doors_at", "ends_at", "sale_starts_at", "online_sale_ends_at")
_PUBLIC_DETAILS: Final = ("time_zone", "place", "address", "text", "series_id", "series")


@dataclass(frozen=True, slots=True)
class Organiser:
    """The organiser of the events. Any field may be empty; `address` contains line breaks."""

    name: str = ""
    address: str = ""
    email: str = ""
    tax_number: str = ""


@dataclass(frozen=True, slots=True)
class Performance:
    """An event with its date and place. Times are in the time zone of the place, None while they are not known.

    `state` is that of the sale; a performance that was called off has `cancelled_at`.
    """

    event_id: int
    name: str
    state: str
    currency: str | None
    places_per_buyer_max: int | None
    sale_starts_at: datetime | None
    sale_ends_at: datetime | None
    starts_at: datetime | None
    doors_at: datetime | None
    ends_at: datetime | None
    time_zone: str
    place: str
    address: str
    text: str
    picture_id: int | None
    tax_name: str
    series_id: int | None
    series: str
    cancelled_at: datetime | None
    archived_at: datetime | None
    calendar_uid: str = ""
    calendar_sequence: int = 0

    @property
    def online_sale_ends_at(self) -> datetime | None:
        """The end that the organiser set, or else the start of the performance."""
        return self.sale_ends_at or self.starts_at

    def as_told(self) -> dict[str, Any]:
        """What tickets, e-mails and calendar files say about it. Times are in ISO 8601."""
        times = {"starts_at": self.starts_at, "doors_at": self.doors_at, "ends_at": self.ends_at}
        told = {name: time and time.isoformat() for name, time in times.items()}
        return told | {"time_zone": self.time_zone, "place": self.place, "address": self.address, "name": self.name}

    def is_sale_over(self, now: datetime) -> bool:
        """Whether the online sale's time is over, whatever `state` is. The view `frontrow.sales` says the same."""
        end = self.online_sale_ends_at
        return bool(self.cancelled_at or self.archived_at or (end and end.timestamp() <= now.timestamp()))

    def sale_state(self, now: datetime) -> str:
        """`state`, except that an open sale is "scheduled" before its start, and a published one ends "closed"."""
        if self.state != "draft" and self.is_sale_over(now):
            return "closed"
        if self.state == "open" and self.sale_starts_at and now < self.sale_starts_at:
            return "scheduled"
        return self.state

    def document(self) -> dict[str, Any]:
        """What the API adds to an event."""
        return {
            **{name: getattr(self, name) for name in (*_PUBLIC_TIMES, *_PUBLIC_DETAILS)},
            "sale_state": self.sale_state(datetime.now(UTC)),
            "is_cancelled": self.cancelled_at is not None,
            "is_archived": self.archived_at is not None,
            "picture_url": self.picture_id and f"/api/frontrow/events/{self.event_id}/picture",
        }


class Performances:
    """Reads performances, and keeps the organiser. Raises `ServiceUnavailable` when the database is away."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def find(self, event_id: int) -> Performance | None:
        """The performance of an event on public sale, draft or not; None when there is no such event."""
        return (await self.find_many([event_id])).get(event_id)

    async def lock(self, connection: Any, event_id: int) -> Performance | None:
        """Like `find`, in a transaction. Nobody else corrects the performance until that ends."""
        await connection.execute("SELECT FROM frontrow.events WHERE id = %s FOR NO KEY UPDATE", [event_id])
        row = await (await connection.execute(_FIND, [[event_id]])).fetchone()
        return None if row is None else _performance(row)

    async def find_many(self, event_ids: Sequence[int]) -> dict[int, Performance]:
        """The performances of several events, by event id."""
        rows = await self._postgres.fetch_all(_FIND, [list(event_ids)])
        return {row[0]: _performance(row) for row in rows}

    async def picture(self, event_id: int) -> tuple[int, str, bytes] | None:
        """The picture of a performance: its id, which a new picture does not share, its media type and its content."""
        row = await self._postgres.fetch_one(_PICTURE, [event_id])
        return None if row is None else (row[0], row[1], bytes(row[2]))

    async def organiser(self) -> Organiser:
        """The organiser of the events."""
        row = await self._postgres.fetch_one(_ORGANISER)
        return Organiser(*row) if row else Organiser()

    async def set_organiser(self, organiser: Organiser) -> None:
        """Say whose events these are, from now on."""
        await self._postgres.execute(_SET_ORGANISER, astuple(organiser))


def zone_of(name: str) -> ZoneInfo:
    """A time zone by its IANA name; UTC when this machine knows none of that name."""
    try:
        return ZoneInfo(name)
    except OSError, ValueError, KeyError:
        return ZoneInfo("UTC")


def with_local_times(row: Sequence[Any], time_zone: str) -> list[Any]:
    """A row with all its times in the time zone of this name."""
    zone = zone_of(time_zone)
    return [each.astimezone(zone) if isinstance(each, datetime) else each for each in row]


def _performance(row: Sequence[Any]) -> Performance:
    return Performance(*with_local_times(row, row[10]))
