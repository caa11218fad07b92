"""Decides the scans of all doors, and keeps their phones up to date.

A phone that reaches the host asks it, and waits for no other phone. One phone per event, the *keeper*, may also decide
by itself while it cannot reach the host. Until it reports back, a ticket can pass once there and once at another door.
The office lists each such case.
"""

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

import trio

from host.api import Postgres
from plugins.frontrow.core.ticket_code import TicketPlace
from plugins.frontrow.tickets import check_in
from plugins.frontrow.tickets.check_in import Decision
from plugins.frontrow.tickets.used_places import lock_admissions

CHANGES_WAIT_S: Final = 10.0
"""How long a phone's request stays open when there is no news."""
SILENT_S: Final = 2 * CHANGES_WAIT_S
"""A keeper that has been silent for this long counts as offline."""
_LOOK_S: Final = 0.2
"""How often a waiting request looks for admissions."""
_LIST_LOOK_S: Final = 2.0
"""How often it looks for changed orders, which reads all orders of the event."""
_CHANGES_MAX: Final = 1000

_HEARD: Final = """
INSERT INTO frontrow.door_keepers AS keeper (event_id, device, door) VALUES (%(event)s, %(device)s, %(door)s)
ON CONFLICT (event_id) DO UPDATE SET device = excluded.device, door = excluded.door, heard_at = excluded.heard_at
 WHERE keeper.device = excluded.device OR %(takes_over)s
"""
_LEAVE: Final = "DELETE FROM frontrow.door_keepers WHERE event_id = %(event)s AND device = %(device)s"
_KEEPER: Final = """
SELECT device::text, door, extract(epoch FROM clock_timestamp() - heard_at)::float8
  FROM frontrow.door_keepers WHERE event_id = %s
"""
_CHANGES: Final = """
SELECT booking_id, place_id, nth, frontrow.latest_issue(booking_id, place_id, nth),
       position, state, door, extract(epoch FROM admitted_at)::float8
  FROM frontrow.admissions WHERE event_id = %s AND position > %s ORDER BY position LIMIT %s
"""
# A booking without a price has no order.
_LIST_VERSION: Final = """
SELECT concat_ws(' ', count(*), sum(extract(epoch FROM changed_at)::numeric),
                 (SELECT count(*) FROM frontrow.bookings WHERE event_id = %(event)s AND state = 'cancelled'),
                 (SELECT nullif(layout, 0) FROM frontrow.events WHERE id = %(event)s),
                 (SELECT cancelled_at FROM frontrow.performances WHERE event_id = %(event)s))
  FROM frontrow.orders WHERE event_id = %(event)s AND state IN ('confirmed', 'unpaid')
"""


@dataclass(frozen=True, slots=True)
class Change:
    """An admission that is new or has changed."""

    place: TicketPlace
    position: int
    state: str
    door: str
    at: float


@dataclass(frozen=True, slots=True)
class SyncResult:
    """The update for a phone. `keeper_door` keeps the list; `is_silent` means that door is offline.

    `is_keeper` is true only once the phone has all changes. `list_version` changes with the event's orders and seats.
    """

    changes: tuple[Change, ...]
    is_keeper: bool
    keeper_door: str
    is_silent: bool
    list_version: str = ""


class Admissions:
    """Any number of tasks may use it at once. Raises `ServiceUnavailable` or `OutcomeUnknown` without the database."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def admit(self, event_id: int, place: TicketPlace, door: str, scan: uuid.UUID | None = None) -> Decision:
        """Let somebody in with a ticket, once."""
        async with self._postgres.transaction() as connection:
            await lock_admissions(connection, event_id)
            return await check_in.admit(connection, event_id, place, door, scan)

    async def sync(
        self,
        event_id: int,
        device: str,
        door: str,
        after: int,
        admitted: Sequence[tuple[TicketPlace, datetime]],
        *,
        takes_over: bool = False,
        leaves: bool = False,
        scans: Mapping[tuple[TicketPlace, datetime], uuid.UUID | None] | None = None,
        list_version: str = "",
    ) -> SyncResult:
        """Note whom a phone let in by itself, then tell it the changes that follow `after`.

        The first phone becomes the keeper, until it `leaves` or another one `takes_over`. `scans` has the ids of
        `admitted`. A phone that is up to date and tells nothing waits for news.
        """
        phone = {"event": event_id, "device": device, "door": door, "takes_over": takes_over}
        if admitted:
            async with self._postgres.transaction() as connection:
                await lock_admissions(connection, event_id)
                for place, at in admitted:
                    scan = scans.get((place, at)) if scans else None
                    await check_in.note_offline(connection, event_id, place, device, door, at, scan)
        await self._postgres.execute(_LEAVE if leaves else _HEARD, phone)
        if (after or list_version) and not (admitted or takes_over or leaves):
            await self._wait_for_news(event_id, after, list_version)
        keeper, keeper_door, silence_s = await self._keeper(event_id)
        version = await self._list_version(event_id)
        rows = await self._changes(event_id, after)
        changes = tuple(Change(TicketPlace(row[0].bytes, *row[1:4]), *row[4:]) for row in rows)
        has_all = len(rows) < _CHANGES_MAX
        return SyncResult(changes, keeper == device and has_all, keeper_door, silence_s > SILENT_S, version)

    async def _wait_for_news(self, event_id: int, after: int, list_version: str) -> None:
        """Wait for an admission, a changed list or another keeper, at most `CHANGES_WAIT_S`."""
        keeper = (await self._keeper(event_id))[0]
        ends_at = trio.current_time() + CHANGES_WAIT_S
        list_due_at = 0.0
        while (now := trio.current_time()) < ends_at and not await self._changes(event_id, after):
            if now >= list_due_at:
                list_due_at = now + _LIST_LOOK_S
                if list_version and list_version != await self._list_version(event_id):
                    return
                if keeper != (await self._keeper(event_id))[0]:
                    return
            await trio.sleep(_LOOK_S)

    async def _changes(self, event_id: int, after: int) -> list[Any]:
        return await self._postgres.fetch_all(_CHANGES, [event_id, after, _CHANGES_MAX])

    async def _keeper(self, event_id: int) -> tuple[Any, ...]:
        return await self._postgres.fetch_one(_KEEPER, [event_id]) or ("", "", 0.0)

    async def _list_version(self, event_id: int) -> str:
        return str(await self._postgres.fetch_value(_LIST_VERSION, {"event": event_id}))
