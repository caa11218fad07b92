"""Keeps admissions right while an order changes. Each function runs inside the caller's transaction.

Each takes the event's admission lock, which every scan takes too. Lock the order first. A scan that holds the admission
lock waits for no order, seat or area.
"""

from collections.abc import Mapping
from typing import Any, Final

from plugins.frontrow.tickets.reissues import replace_tickets

_LOCK: Final = "SELECT pg_advisory_xact_lock(hashtextextended('frontrow admissions ' || %s::bigint, 0))"
_USED: Final = "SELECT place_id, nth FROM frontrow.admissions WHERE booking_id = %s AND state = 'admitted'"
_PAIRS: Final = "unnest(%(old)s::bigint[], %(new)s::bigint[]) AS pair (old_id, new_id)"
# One statement, because a seat may be old and new. The booking may have had a new seat before, for another guest.
# The row of a seat that is given up stays, so a phone with an old list still refuses the old ticket.
_CARRY: Final = f"""
WITH carried AS (
    INSERT INTO frontrow.admissions (booking_id, place_id, nth, event_id, state, door, admitted_at, scan)
    SELECT booking_id, new_id, 0, event_id, state, door, admitted_at, scan FROM frontrow.admissions, {_PAIRS}
     WHERE booking_id = %(booking)s AND place_id = old_id AND nth = 0 AND state = 'admitted'
    ON CONFLICT (booking_id, place_id, nth) DO UPDATE SET state = excluded.state, door = excluded.door,
       admitted_at = excluded.admitted_at, scan = excluded.scan, position = excluded.position
    RETURNING place_id
)
UPDATE frontrow.admissions SET state = 'withdrawn', position = nextval('frontrow.admission_positions')
 WHERE booking_id = %(booking)s AND place_id = ANY(%(new)s::bigint[]) AND nth = 0 AND state = 'admitted'
   AND place_id NOT IN (TABLE carried)
"""
# Release 0.2.0 noted its exchanges in this table. Its rows must follow the later exchanges of their seats.
_REPLACE: Final = (
    f"""UPDATE frontrow.exchanged_seats SET seat_id = new_id FROM {_PAIRS}
         WHERE booking_id = %(booking)s AND seat_id = old_id""",
    "DELETE FROM frontrow.exchanged_seats WHERE booking_id = %(booking)s AND old_seat_id = ANY(%(new)s::bigint[])",
)


async def lock_admissions(connection: Any, event_id: int) -> None:
    """Make all other changes to the event's admissions wait until the transaction ends."""
    await connection.execute(_LOCK, [event_id])


async def used_places(connection: Any, event_id: int, booking_id: str) -> set[tuple[int, int]]:
    """The places that have admitted somebody: (seat id, 0) or (area id, nth). Includes places that were given up."""
    await lock_admissions(connection, event_id)
    return set(await (await connection.execute(_USED, [booking_id])).fetchall())


async def carry_admissions(connection: Any, event_id: int, booking_id: str, pairs: Mapping[int, int]) -> None:
    """End the old tickets, and give each new seat the state of the old one. `pairs` maps old to new seat ids.

    Call it for every exchange, before the seats change: an offline phone may report the old ticket later.
    """
    await lock_admissions(connection, event_id)
    await replace_tickets(connection, booking_id, pairs)
    await connection.execute(_CARRY, {"booking": booking_id, "old": list(pairs), "new": list(pairs.values())})
    old = [seat for seat in pairs if seat not in pairs.values()]
    new = [seat for seat in pairs.values() if seat not in pairs]
    for statement in _REPLACE:
        await connection.execute(statement, {"booking": booking_id, "old": old, "new": new})
