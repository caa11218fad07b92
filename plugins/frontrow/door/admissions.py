"""Admits each ticket once, at any number of doors. One door may be offline.

One phone of an event keeps the list. It decides by itself, network or not, and tells the server afterwards. Every other
phone asks the server, which says yes only when the keeper has noted that ticket as used. A keeper that does not answer
may be letting people in, so the server sends the visitor to its door.
"""

import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final, Literal

import trio

from plugins.frontrow.core.ticket_code import TicketPlace

if TYPE_CHECKING:
    from host.api import Postgres

KEEPER_ANSWERS_S: Final = 4.0
"""How long the keeper is waited for. With a network it answers within some tenths of a second."""
CHANGES_WAIT_S: Final = 10.0
"""How long a phone's request stays open when there is no news."""
SILENT_S: Final = 2 * CHANGES_WAIT_S
"""A keeper that has been silent for this long counts as offline."""
_LOOK_S: Final = 0.15
"""How often the tables are looked at for what other hosts have written."""
_CHANGES_MAX: Final = 1000

Verdict = Literal["admitted", "used", "invalid", "ask-keeper"]

_BE_KEEPER: Final = """
INSERT INTO frontrow.door_keepers (event_id, device, door) VALUES (%s, %s, %s) ON CONFLICT DO NOTHING
"""
_KEEPER: Final = """
SELECT device::text, door, extract(epoch FROM clock_timestamp() - heard_at)::float8
  FROM frontrow.door_keepers WHERE event_id = %s
"""
_TAKE_OVER: Final = """
UPDATE frontrow.door_keepers SET device = %s, door = %s, reached = 0, heard_at = clock_timestamp() WHERE event_id = %s
"""
_HEARD: Final = """
UPDATE frontrow.door_keepers SET reached = %s, door = %s, heard_at = clock_timestamp() WHERE event_id = %s
"""
_REACHED: Final = "SELECT reached >= %s FROM frontrow.door_keepers WHERE event_id = %s"
_IS_GOOD: Final = """
SELECT EXISTS (SELECT FROM frontrow.bookings WHERE id = %(booking)s AND event_id = %(event)s AND state = 'confirmed')
   AND CASE WHEN %(nth)s = 0
            THEN EXISTS (SELECT FROM frontrow.booking_seats
                          WHERE booking_id = %(booking)s AND seat_id = %(place)s AND released_at IS NULL)
            ELSE EXISTS (SELECT FROM frontrow.booking_areas
                          WHERE booking_id = %(booking)s AND area_id = %(place)s AND released_at IS NULL
                            AND quantity >= %(nth)s) END
"""
# An attempt that nobody finished, because its host died, gives way to the next one.
_ADMIT: Final = """
INSERT INTO frontrow.admissions AS known (booking_id, place_id, nth, event_id, state, door)
VALUES (%(booking)s, %(place)s, %(nth)s, %(event)s, %(state)s, %(door)s)
ON CONFLICT (booking_id, place_id, nth) DO UPDATE
   SET state = excluded.state, door = excluded.door, admitted_at = excluded.admitted_at, position = excluded.position
 WHERE known.state = 'withdrawn'
    OR known.state = 'asked' AND known.admitted_at < clock_timestamp() - interval '1 minute'
RETURNING position
"""
# What the keeper has decided counts, unless somebody was let in before with its consent.
_KEEPER_ADMITTED: Final = """
INSERT INTO frontrow.admissions AS known (booking_id, place_id, nth, event_id, state, door, admitted_at)
SELECT id, %(place)s, %(nth)s, %(event)s, 'admitted', %(door)s, %(at)s
  FROM frontrow.bookings WHERE id = %(booking)s AND event_id = %(event)s
ON CONFLICT (booking_id, place_id, nth) DO UPDATE
   SET state = excluded.state, door = excluded.door, admitted_at = excluded.admitted_at, position = excluded.position
 WHERE known.state <> 'admitted'
"""
_FINISH: Final = """
UPDATE frontrow.admissions SET state = %(state)s, position = nextval('frontrow.admission_positions')
 WHERE (booking_id, place_id, nth) = (%(booking)s, %(place)s, %(nth)s) AND state = 'asked' AND position = %(position)s
RETURNING position
"""
_KNOWN: Final = """
SELECT door, admitted_at FROM frontrow.admissions
 WHERE (booking_id, place_id, nth) = (%(booking)s, %(place)s, %(nth)s)
"""
_CHANGES: Final = """
SELECT booking_id, place_id, nth, position, state, door, extract(epoch FROM admitted_at)::float8
  FROM frontrow.admissions WHERE event_id = %s AND position > %s ORDER BY position LIMIT %s
"""


@dataclass(frozen=True, slots=True)
class Decision:
    """The decision sent to a door. `door` and `at` describe the admission, or `door` is the keeper's."""

    verdict: Verdict
    door: str = ""
    at: datetime | None = None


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

    A phone that is the keeper may decide by itself once it has all changes.
    """

    changes: tuple[Change, ...]
    is_keeper: bool
    keeper_door: str
    is_silent: bool


class Admissions:
    """Any number of tasks may use it at once. Raises `ServiceUnavailable` or `OutcomeUnknown` without the database."""

    def __init__(self, postgres: "Postgres") -> None:
        self._postgres = postgres

    async def admit(self, event_id: int, place: TicketPlace, device: str, door: str) -> Decision:
        """Let somebody in with a ticket, once."""
        values = _values(event_id, place) | {"door": door}
        async with self._postgres.transaction() as connection:
            is_keeper, keeper_door = await self._lock(connection, event_id, device, door)
            (is_good,) = await (await connection.execute(_IS_GOOD, values)).fetchone() or (False,)
            if not is_good:
                return Decision("invalid")
            state = "admitted" if is_keeper else "asked"
            row = await (await connection.execute(_ADMIT, values | {"state": state})).fetchone()
        if row is None:
            return await self._used(values)
        if is_keeper:
            return Decision("admitted", door)
        return await self._ask_keeper(event_id, values | {"position": row[0]}, keeper_door)

    async def _ask_keeper(self, event_id: int, asked: dict[str, Any], keeper_door: str) -> Decision:
        """Wait until the keeper knows of an admission; take it back when it does not answer."""
        agrees = False
        with trio.move_on_after(KEEPER_ANSWERS_S):
            while not (agrees := bool(await self._postgres.fetch_value(_REACHED, [asked["position"], event_id]))):  # noqa: ASYNC110
                await trio.sleep(_LOOK_S)
        state = "admitted" if agrees else "withdrawn"
        async with self._postgres.transaction() as connection:
            await connection.execute(f"{_KEEPER} FOR UPDATE", [event_id])
            is_ours = await (await connection.execute(_FINISH, asked | {"state": state})).fetchone() is not None
        if not is_ours:
            return await self._used(asked)
        return Decision("admitted", asked["door"]) if agrees else Decision("ask-keeper", keeper_door)

    async def sync(
        self,
        event_id: int,
        device: str,
        door: str,
        after: int,
        admitted: Sequence[tuple[TicketPlace, datetime]],
        *,
        takes_over: bool = False,
    ) -> SyncResult:
        """Note whom a phone let in by itself, and that it knows all changes up to `after`; then tell it the next ones.

        Waits for changes when there are none, unless something was noted.
        """
        async with self._postgres.transaction() as connection:
            is_keeper, _ = await self._lock(connection, event_id, device, door)
            if takes_over and not is_keeper:
                await connection.execute(_TAKE_OVER, [device, door, event_id])
            for place, at in admitted:
                await connection.execute(_KEEPER_ADMITTED, _values(event_id, place) | {"door": door, "at": at})
            if is_keeper:
                await connection.execute(_HEARD, [after, door, event_id])
        rows = await self._changes(event_id, after)
        if after and not admitted and not takes_over:
            with trio.move_on_after(CHANGES_WAIT_S):
                while not rows:
                    await trio.sleep(_LOOK_S)
                    rows = await self._changes(event_id, after)
        keeper, keeper_door, silence_s = await self._postgres.fetch_one(_KEEPER, [event_id]) or ("", "", 0.0)
        changes = tuple(Change(TicketPlace(row[0].bytes, *row[1:3]), *row[3:]) for row in rows)
        has_all = len(rows) < _CHANGES_MAX
        return SyncResult(changes, keeper == device and has_all, keeper_door, silence_s > SILENT_S)

    async def _changes(self, event_id: int, after: int) -> list[Any]:
        return await self._postgres.fetch_all(_CHANGES, [event_id, after, _CHANGES_MAX])

    async def _lock(self, connection: Any, event_id: int, device: str, door: str) -> tuple[bool, str]:
        """Lock the event's admissions until the transaction ends. Reports whether this phone keeps the list."""
        await connection.execute(_BE_KEEPER, [event_id, device, door])
        keeper, keeper_door, _ = await (await connection.execute(f"{_KEEPER} FOR UPDATE", [event_id])).fetchone()
        return keeper == device, keeper_door

    async def _used(self, values: dict[str, Any]) -> Decision:
        door, at = await self._postgres.fetch_one(_KNOWN, values) or ("", None)
        return Decision("used", door, at)


def _values(event_id: int, place: TicketPlace) -> dict[str, Any]:
    return {
        "event": event_id,
        "booking": uuid.UUID(bytes=place.booking),
        "place": place.place_id,
        "nth": place.nth,
    }
