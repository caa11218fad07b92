"""Creates, corrects, repeats, moves, cancels and archives performances.

Every change leaves a line in the audit trail, in its own transaction. When a performance with ticket holders is moved,
renamed or called off, the same transaction leaves an outbox event for each booking and each order under way.
"""

from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any, Final

import trio
from psycopg.types.json import Jsonb

from host.api import HostError, Postgres
from plugins.frontrow.office.buyer_limits import HAS_BOOKINGS, recount_buyers
from plugins.frontrow.office.cancellations import stake_of
from plugins.frontrow.office.locked import EVENT, locked
from plugins.frontrow.office.pictures import to_webp
from plugins.frontrow.office.prices import Prices
from plugins.frontrow.office.repeats import copy_room
from plugins.frontrow.office.reservations import Reservations
from plugins.frontrow.office.schedule import follow
from plugins.frontrow.office.tax_guard import guarding_rates
from plugins.frontrow.sale.drafts import Drafts
from plugins.frontrow.sale.performances import Performance, Performances, zone_of
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.trail import log_action

LATE_MONEY_S: Final = 3600
"""How long after a cancellation payments may still arrive for the performance."""
DEPENDENT_TIMES: Final = ("doors_at", "ends_at", "sale_ends_at")
"""The times of a performance that move with its start."""

_CORRECT: Final = """
UPDATE frontrow.events
   SET name = %(name)s, places_per_buyer_max = %(places_per_buyer_max)s,
       places_per_buyer_before = CASE WHEN %(has_bookings)s
           THEN greatest(places_per_buyer_before, coalesce(places_per_buyer_max, 2147483647)) ELSE 0 END,
       sale_starts_at = %(sale_starts_at)s, sale_ends_at = %(sale_ends_at)s, revision = revision + 1
 WHERE id = %(event_id)s AND is_public
"""
_SERIES: Final = """
WITH made AS (
    INSERT INTO frontrow.series (name) SELECT %(name)s WHERE %(name)s <> '' ON CONFLICT DO NOTHING RETURNING id
)
SELECT id FROM made UNION ALL SELECT id FROM frontrow.series WHERE name = %(name)s
"""
_SERIES_ALIKE: Final = """
SELECT name FROM frontrow.series WHERE lower(name) = lower(%(name)s::text)
   AND (id IN (SELECT series_id FROM frontrow.performances WHERE event_id <> %(event_id)s)
        OR id IN (SELECT series_id FROM frontrow.vouchers WHERE is_active))
"""
_DETAILS: Final = """
INSERT INTO frontrow.performances AS known
       (event_id, series_id, starts_at, doors_at, ends_at, time_zone, place, address, text, tax_name)
VALUES (%(event_id)s, %(series_id)s, %(starts_at)s, %(doors_at)s, %(ends_at)s, %(time_zone)s, %(place)s, %(address)s,
        %(text)s, %(tax_name)s)
ON CONFLICT (event_id) DO UPDATE
   SET (series_id, starts_at, doors_at, ends_at, time_zone, place, address, text, tax_name)
     = (excluded.series_id, excluded.starts_at, excluded.doors_at, excluded.ends_at, excluded.time_zone,
        excluded.place, excluded.address, excluded.text, excluded.tax_name),
       calendar_sequence = known.calendar_sequence + 1
"""
# One statement sees an order either under way or with its booking. An expired order keeps its `try_at` while a delayed
# payment is pending.
_TELL_HOLDERS: Final = """
WITH holder AS (
    SELECT id, jsonb_build_object('buyer', buyer) AS about FROM frontrow.bookings WHERE event_id = %(event_id)s
       AND (state = 'confirmed' OR id IN (SELECT order_id FROM frontrow.reservations WHERE is_open))
), paying AS (
    SELECT id, jsonb_build_object('buyer', buyer, 'is_under_way', true) FROM frontrow.orders
     WHERE event_id = %(event_id)s AND method <> 'reserved' AND id NOT IN (SELECT id FROM holder)
       AND (state IN ('held', 'authorised', 'claimed', 'unpaid', 'captured')
            OR state = 'expired' AND try_at IS NOT NULL)
)
INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
SELECT id, %(event_id)s, %(kind)s, about || %(told)s FROM (TABLE holder UNION ALL TABLE paying) AS told ORDER BY id
"""
_CANCEL: Final = """
INSERT INTO frontrow.performances AS known (event_id, cancelled_at, refunds_until)
VALUES (%(event_id)s, clock_timestamp(), clock_timestamp() + make_interval(secs => %(late_s)s))
ON CONFLICT (event_id) DO UPDATE
   SET cancelled_at = excluded.cancelled_at, refunds_until = excluded.refunds_until,
       calendar_sequence = known.calendar_sequence + 1
 WHERE known.cancelled_at IS NULL
"""
_CLOSE: Final = "UPDATE frontrow.events SET state = 'closed', revision = revision + 1 WHERE id = %s AND is_public"
_ARCHIVE: Final = """
INSERT INTO frontrow.performances (event_id, archived_at)
VALUES (%(event_id)s, CASE WHEN %(archive)s THEN clock_timestamp() END)
ON CONFLICT (event_id) DO UPDATE SET archived_at = excluded.archived_at
"""
_SET_PICTURE: Final = """
WITH picture AS (INSERT INTO frontrow.pictures (content_type, content) VALUES (%s, %s) RETURNING id)
INSERT INTO frontrow.performances AS known (event_id, picture_id) SELECT %s, id FROM picture
ON CONFLICT (event_id) DO UPDATE SET picture_id = excluded.picture_id
"""
_DROP_PICTURE: Final = "UPDATE frontrow.performances SET picture_id = NULL WHERE event_id = %s"
_SHARE_PICTURE_AND_SERIES: Final = """
UPDATE frontrow.performances
   SET (picture_id, series_id) = (SELECT picture_id, series_id FROM frontrow.performances WHERE event_id = %s)
 WHERE event_id = %s
"""
_PRUNE_PICTURES: Final = """
DELETE FROM frontrow.pictures WHERE created_at < clock_timestamp() - interval '1 day'
   AND NOT EXISTS (SELECT FROM frontrow.performances WHERE picture_id = pictures.id)
"""
_HOLDERS: Final = "SELECT count(*) FROM frontrow.bookings WHERE event_id = %s AND state IN ('confirmed', 'claimed')"
_LAST_THERE: Final = """
SELECT event.id FROM frontrow.events AS event JOIN frontrow.performances AS known ON known.event_id = event.id
 WHERE event.venue_id = %s AND event.is_public AND event.id <> %s ORDER BY event.id DESC LIMIT 1
"""
_PLANS: Final = """
SELECT venue.id, venue.name, venue.places, coalesce(bool_or(event.sample <> ''), false) AS is_sample
  FROM frontrow.venues AS venue LEFT JOIN frontrow.events AS event ON event.venue_id = venue.id
 GROUP BY venue.id ORDER BY is_sample, greatest(venue.created_at, max(event.created_at)) DESC LIMIT %s
"""


class InvalidProgramme(HostError):
    """This cannot be done to the performance."""


@dataclass(frozen=True, slots=True)
class PerformanceEdit:
    """A locked performance as it was `stored`. `postgres` and `prices` work in the transaction that has the lock."""

    postgres: Postgres
    stored: Performance
    prices: Prices

    async def other_spelling(self, series: str) -> str:
        """The name of a series in use that differs from a new series only in case, or else an empty text."""
        rows = await self.postgres.fetch_all(_SERIES_ALIKE, {"name": series, "event_id": self.stored.event_id})
        names = [row[0] for row in rows]
        return "" if not names or series in (*names, self.stored.series) else str(names[0])

    async def correct(self, details: Performance, actor: str, *, action: str = "correct") -> int:
        """Write the details. Returns the number of bookings notified of the change."""
        postgres = self.postgres
        before = self.stored
        has_bookings = bool(await postgres.fetch_value(HAS_BOOKINGS, [details.event_id]))
        values = {name: getattr(details, name) for name in Performance.__slots__} | {"has_bookings": has_bookings}
        series_id = before.series_id
        # Somebody else may be renaming the series, so a name that has not changed is not looked up.
        if details.series != before.series:
            series_id = await postgres.fetch_value(_SERIES, {"name": details.series})
        await postgres.execute(_CORRECT, values)
        await postgres.execute(_DETAILS, values | {"series_id": series_id})
        kind = None if action in ("create", "repeat") else _kind_of_change(before, details)
        moved = {"before": before.as_told(), "after": details.as_told()} if kind else {}
        told = 0
        if kind:
            parameters = {"kind": kind, "told": Jsonb(moved), "event_id": details.event_id}
            told = await postgres.execute(_TELL_HOLDERS, parameters)
        detail = {"name": details.name, "starts_at": details.as_told()["starts_at"]} | moved
        await log_action(postgres, actor, action, details.event_id, detail)
        return told

    async def set_picture(self, webp: bytes | None) -> None:
        """Store a result of `to_webp`, or take the picture away."""
        if webp is None:
            await self.postgres.execute(_DROP_PICTURE, [self.stored.event_id])
        else:
            await self.postgres.execute(_SET_PICTURE, ["image/webp", webp, self.stored.event_id])
        await self.postgres.execute(_PRUNE_PICTURES)

    async def archive(self, actor: str, *, is_archived: bool) -> None:
        await self.postgres.execute(_ARCHIVE, {"event_id": self.stored.event_id, "archive": is_archived})
        await log_action(self.postgres, actor, "archive", self.stored.event_id, {"archived": is_archived})


class Programme:
    """Any number of organisers may work at once. The last correction counts, so a form merges within `editing`."""

    def __init__(
        self, postgres: Postgres, venues: Venues, prices: Prices, performances: Performances, drafts: Drafts
    ) -> None:
        self.postgres = postgres
        self._venues = venues
        self._prices = prices
        self._performances = performances
        self._drafts = drafts

    async def plans_to_choose(self, limit: int) -> list[tuple[int, str, int, bool]]:
        """Each seat plan's id, name, places and whether it is a sample. The last used comes first, and samples last."""
        return await self.postgres.fetch_all(_PLANS, [limit])

    async def create(self, venue_id: int, name: str, starts_at: datetime | None, zone: str, actor: str) -> int:
        """Make a draft in a venue, with the place, address and texts of the last performance there; its event's id.

        Raises:
            InvalidProgramme: there is no such venue.
        """
        plan = await self._venues.plan(venue_id)
        if plan is None:
            raise InvalidProgramme("there is no such seat plan")
        event_id = await self._venues.create_event(venue_id, plan, name)
        made = await self._performances.find(event_id)
        assert made is not None
        last_id = await self.postgres.fetch_value(_LAST_THERE, [venue_id, event_id])
        last = None if last_id is None else await self._performances.find(int(last_id))
        if last is None:
            details = replace(made, place=plan.name)
        else:
            details = replace(made, place=last.place, address=last.address, tax_name=last.tax_name)
        await self.correct(replace(details, starts_at=starts_at, time_zone=zone), actor, action="create")
        return event_id

    async def repeat(self, performance: Performance, starts: Sequence[datetime], actor: str) -> list[int]:
        """Make drafts of the same at further times, with its prices, kept-back seats and waiting room; their ids.

        Doors, end and end of sale keep their distance to the start.
        """
        venue_id = await self.postgres.fetch_value(
            "SELECT venue_id FROM frontrow.events WHERE id = %s", [performance.event_id]
        )
        plan = None if venue_id is None else await self._venues.plan(venue_id)
        if plan is None or performance.starts_at is None:
            raise InvalidProgramme("a performance needs a seat plan and a date to be repeated")
        made = []
        for start in starts:
            most = performance.places_per_buyer_max
            event_id = await self._venues.create_event(venue_id, plan, performance.name, places_per_buyer_max=most)
            details = replace(_repeated(performance, performance.starts_at, start), event_id=event_id, series="")
            # The date comes last, so that a draft that a crash leaves behind does not look complete.
            await self._prices.copy(performance.event_id, event_id)
            await copy_room(self.postgres, performance, details)
            await self.correct(details, actor, action="repeat")
            await self.postgres.execute(_SHARE_PICTURE_AND_SERIES, [performance.event_id, event_id])
            made.append(event_id)
        return made

    async def correct(self, details: Performance, actor: str, *, action: str = "correct") -> int:
        """Update a performance. Returns the number of bookings notified of the change."""
        async with self.editing(details.event_id) as edit:
            return await edit.correct(details, actor, action=action)

    @asynccontextmanager
    async def editing(self, event_id: int) -> AsyncIterator[PerformanceEdit]:
        """Lock a performance with its prices. All changes of the block are one transaction.

        Raises:
            InvalidProgramme: there is no such performance.
            RateUndecided: the block would sell a price without a tax rate. Nothing is changed.
        """
        async with locked(self.postgres, EVENT, event_id) as postgres:
            performances = Performances(postgres)
            before = await performances.find(event_id)
            if before is None:
                raise InvalidProgramme("there is no such performance")
            async with guarding_rates(postgres, event_id):
                yield PerformanceEdit(postgres, before, Prices(postgres, self._venues))
            after = await performances.find(event_id) or before
        self._venues.forget(event_id)
        self._drafts.forget(event_id)
        if after.time_zone != before.time_zone:
            reservations = Reservations(self.postgres)
            await reservations.keep_clock_times(event_id, zone_of(before.time_zone), zone_of(after.time_zone))
        has_limit = after.places_per_buyer_max is not None
        had_limit = before.places_per_buyer_max is not None
        if has_limit != had_limit and await self.postgres.fetch_value(HAS_BOOKINGS, [event_id]):
            await recount_buyers(self.postgres, event_id, has_limit=has_limit)

    async def cancel(
        self, event_id: int, reason: str, actor: str, *, approve: Callable[[int], None] | None = None
    ) -> int:
        """Cancel a performance and end its sale. `Cancellations` refunds every order. Returns the number of bookings
        notified.

        Doing it again changes nothing. `approve` gets the sum of the refunds. An error that it raises undoes it all.
        """
        async with locked(self.postgres, EVENT, event_id) as postgres:
            if await postgres.execute(_CLOSE, [event_id]) != 1:
                raise InvalidProgramme("there is no such performance")
            if await postgres.execute(_CANCEL, {"event_id": event_id, "late_s": LATE_MONEY_S}) != 1:
                return 0
            if approve:
                approve((await stake_of(postgres, event_id)).amount)
            parameters = {"kind": "performance.cancelled", "told": Jsonb({"reason": reason}), "event_id": event_id}
            told = await postgres.execute(_TELL_HOLDERS, parameters)
            await log_action(postgres, actor, "cancel", event_id, {"reason": reason})
        self._drafts.forget(event_id)
        self._venues.forget(event_id)
        return told

    async def archive(self, event_id: int, actor: str, *, is_archived: bool) -> None:
        """Take a performance out of the online sale and of all lists but the archive, or put it back."""
        async with self.editing(event_id) as edit:
            await edit.archive(actor, is_archived=is_archived)

    async def set_picture(self, event_id: int, content: bytes | None) -> None:
        """Give a performance a picture, or take it away. Raises `InvalidPicture`."""
        webp = None if content is None else await trio.to_thread.run_sync(to_webp, content)
        async with self.editing(event_id) as edit:
            await edit.set_picture(webp)

    async def bookings(self, event_id: int) -> int:
        """The number of bookings that would be notified of a change."""
        return int(await self.postgres.fetch_value(_HOLDERS, [event_id]))


def _repeated(performance: Performance, old_start: datetime, start: datetime) -> Performance:
    """The performance at another start. The start of the sale moves only if the sale would otherwise never open."""
    times = {name: getattr(performance, name) for name in DEPENDENT_TIMES}
    moved: dict[str, Any] = {name: time and follow(time, old_start, start) for name, time in times.items()}
    opens = performance.sale_starts_at
    if opens and opens >= (moved["sale_ends_at"] or start):
        opens = follow(opens, old_start, start)
    return replace(performance, starts_at=start, sale_starts_at=opens, **moved)


def _kind_of_change(before: Performance, now: Performance) -> str | None:
    """The event for ticket holders, or None if all that they were told is still true."""
    if before.cancelled_at:
        return None
    old, new = ([each.starts_at and each.starts_at.timestamp(), each.place, each.address] for each in (before, now))
    if old != new:
        return "performance.moved"
    told = now.as_told()
    is_outdated = any(value and value != told[name] for name, value in before.as_told().items() if name != "time_zone")
    has_begun = now.starts_at and now.starts_at < datetime.now(UTC)
    return "performance.changed" if is_outdated and not has_begun else None
