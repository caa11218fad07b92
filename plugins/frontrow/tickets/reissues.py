"""Ends the codes of exchanged tickets, and finds the ticket that has replaced one.

Each function runs inside a transaction that holds `used_places.lock_admissions`.
"""

import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from plugins.frontrow.core.ticket_code import TicketPlace

_GUESTS: Final = """
SELECT place_id, holder, reduction, coalesce(state = 'admitted', false)
  FROM frontrow.guest_places LEFT JOIN frontrow.admissions USING (booking_id, place_id, nth)
 WHERE booking_id = %s AND nth = 0
"""
# Each seat that the booking has or had gets its next issue in this exchange.
_NOTE_SUCCESSORS: Final = """
INSERT INTO frontrow.replaced_tickets (booking_id, old_seat_id, old_issue, seat_id, issue)
SELECT %(booking)s, old_id, frontrow.latest_issue(%(booking)s, old_id, 0), new_id,
       CASE WHEN sale.seat_id IS NULL THEN 0 ELSE frontrow.latest_issue(%(booking)s, new_id, 0) + 1 END
  FROM unnest(%(old)s::bigint[], %(new)s::bigint[]) AS pair (old_id, new_id)
  LEFT JOIN frontrow.booking_seats AS sale ON (sale.booking_id, sale.seat_id) = (%(booking)s, new_id)
"""
_REISSUE: Final = "SELECT frontrow.reissue(%s, seat_id, 0) FROM unnest(%s::bigint[]) AS seat_id"
_SUCCESSOR: Final = """
SELECT seat_id, issue FROM frontrow.replaced_tickets
 WHERE (booking_id, old_seat_id, old_issue) = (%(booking)s, %(seat)s, %(issue)s)
"""
# A host of 0.2.0 noted its exchanges only here, also on the schema of 0.3.0.
_SUCCESSOR_WITHOUT_ISSUES: Final = """
SELECT seat_id, frontrow.latest_issue(booking_id, seat_id, 0) FROM frontrow.exchanged_seats
 WHERE (booking_id, old_seat_id) = (%(booking)s, %(seat)s)
   AND frontrow.latest_issue(booking_id, old_seat_id, 0) = %(issue)s
"""


@dataclass(frozen=True, slots=True)
class _Guest:
    """What tells two tickets of a booking apart, besides their seats."""

    holder: str
    reduction: str
    is_inside: bool


async def replace_tickets(connection: Any, booking_id: str, pairs: Mapping[int, int]) -> None:
    """End the tickets of an exchange, before anything else changes. `pairs` maps old to new seat ids.

    A seat that stays in the booking keeps its code, unless it gets another name, reduction or check-in state.
    A seat that returns to the booking gets its new code from a trigger.
    """
    rows = await (await connection.execute(_GUESTS, [booking_id])).fetchall()
    guests = {seat: _Guest(*rest) for seat, *rest in rows}
    kept = {new for old, new in pairs.items() if guests.get(new) == guests[old]}
    ended = [seat for seat in pairs if seat not in kept]
    successors = [_seat_with_new_ticket(seat, pairs, kept) for seat in ended]
    await connection.execute(_NOTE_SUCCESSORS, {"booking": booking_id, "old": ended, "new": successors})
    await connection.execute(_REISSUE, [booking_id, [seat for seat in successors if seat in pairs]])


def _seat_with_new_ticket(old: int, pairs: Mapping[int, int], kept: set[int]) -> int:
    """A kept ticket stays with its guest, so the one that ends stands for a ticket that is really new."""
    seat = pairs[old]
    while seat in kept:
        seat = pairs[seat]
    return seat


async def latest_ticket(connection: Any, ticket: TicketPlace) -> TicketPlace:
    """What a ticket has become through exchanges of seats, or the ticket itself. The result may have been refunded."""
    seen: set[TicketPlace] = set()
    while ticket not in seen:
        seen.add(ticket)
        ticket = await _successor(connection, ticket) or ticket
    return ticket


async def _successor(connection: Any, ticket: TicketPlace) -> TicketPlace | None:
    if ticket.nth:
        return None
    values = {"booking": uuid.UUID(bytes=ticket.booking), "seat": ticket.place_id, "issue": ticket.issue}
    for statement in (_SUCCESSOR, _SUCCESSOR_WITHOUT_ISSUES):
        if row := await (await connection.execute(statement, values)).fetchone():
            return TicketPlace(ticket.booking, row[0], issue=row[1])
    return None
