"""What the box office does to one ticket: check it in by hand, undo that, and change its name.

Each change leaves a line in the audit trail, without the names of guests.
"""

import uuid
from typing import Any, Final

from host.api import HostError, Postgres
from plugins.frontrow.core.ticket_code import TicketPlace
from plugins.frontrow.office.reservations import announce
from plugins.frontrow.orders.details import SET_HOLDERS
from plugins.frontrow.sale.order_lines import places_in
from plugins.frontrow.tickets import check_in
from plugins.frontrow.tickets.used_places import lock_admissions
from plugins.frontrow.trail import log_action, write_event

_LOCK: Final = """
SELECT seats, holders, buyer_name, state FROM frontrow.orders
 WHERE id = %s AND (state = 'confirmed' OR state = 'unpaid' AND method = 'reserved') FOR NO KEY UPDATE
"""


class NoTicket(HostError):
    """The order has no such valid ticket."""


class CheckInChanged(HostError):
    """The ticket was checked in, or its check-in was undone, after the clerk had loaded the page."""


class TicketChanges:
    """Any number of people may use it at once. `seen` is the position of the admission on the clerk's page, or 0."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def admit(
        self, event_id: int, place: TicketPlace, door: str, actor: str, seen: int | None = None
    ) -> check_in.Decision:
        """Check a guest in without a scan. Raises `CheckInChanged`."""
        async with self._postgres.transaction() as connection:
            await lock_admissions(connection, event_id)
            known = await check_in.admission_of(connection, event_id, place)
            if known is not None and not known.is_inside and seen not in (None, known.position):
                raise CheckInChanged("the check-in was undone meanwhile; look at the ticket again")
            decision = await check_in.admit(connection, event_id, place, door)
            if decision.verdict == "admitted":
                await _log(connection, actor, "check in", event_id, place)
        return decision

    async def undo(self, event_id: int, place: TicketPlace, actor: str, seen: int | None = None) -> None:
        """Let a used ticket admit somebody again. An unused one stays as it is. Raises `CheckInChanged`."""
        async with self._postgres.transaction() as connection:
            await lock_admissions(connection, event_id)
            known = await check_in.admission_of(connection, event_id, place)
            if known is not None and known.is_inside and seen not in (None, known.position):
                raise CheckInChanged("the ticket was used again meanwhile; look at it again")
            if await check_in.undo(connection, event_id, place):
                await _log(connection, actor, "undo check-in", event_id, place)

    async def undo_earlier(self, event_id: int, actor: str) -> None:
        """Undo the check-ins from before a performance was moved."""
        async with self._postgres.transaction() as connection:
            await lock_admissions(connection, event_id)
            if count := await check_in.undo_earlier(connection, event_id):
                await log_action(connection, actor, "undo earlier check-ins", event_id, {"tickets": count})

    async def rename(self, event_id: int, place: TicketPlace, name: str, actor: str) -> None:
        """Put a name on a ticket; an empty one is the buyer's. The code stays the same. Raises `NoTicket`."""
        order_id = str(uuid.UUID(bytes=place.booking))
        async with self._postgres.transaction() as connection:
            row = await (await connection.execute(_LOCK, [order_id])).fetchone()
            lines = {(line.seat_id, line.nth): line for line in await places_in(connection, order_id)}
            line = lines.get((0, place.nth) if place.nth else (place.place_id, 0))
            if row is None or line is None:
                raise NoTicket("the order has no such ticket; look at it again")
            seats, holders, buyer_name, state = row
            index = place.nth - 1 if place.nth else seats.index(place.place_id)
            holders += [""] * (index + 1 - len(holders))
            if (holders[index] or buyer_name) == (name or buyer_name):
                return
            holders[index] = name
            await connection.execute(SET_HOLDERS, [holders, order_id])
            told = {"renamed": [{"place": line.name, "name": name or buyer_name}]}
            if state == "unpaid":
                await announce(connection, order_id)
            else:
                await write_event(connection, order_id, event_id, "booking.changed", told)
            await _log(connection, actor, "rename ticket", event_id, place)


async def _log(connection: Any, actor: str, action: str, event_id: int, place: TicketPlace) -> None:
    detail = {"order": str(uuid.UUID(bytes=place.booking)), "place": place.place_id, "nth": place.nth}
    await log_action(connection, actor, action, event_id, detail)
