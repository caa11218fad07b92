"""Waiting rooms in the database. Its clock decides who may go in; any number of hosts serve the same room.

Entering locks the room's row for a moment, which is what makes "before the opening" and "after it" certain: the lottery
is drawn by whoever first comes to the room after the hour, under the same lock, and everybody who entered before is in.
"""

import secrets
import uuid
from dataclasses import dataclass
from typing import Any, Final

from host.api import HttpProblem, Postgres
from plugins.frontrow import problems
from plugins.frontrow.core.waiting_room import SEED_BYTES, Admission, padded_keys, seed_hash
from plugins.frontrow.sale.reads_under_way import ReadsUnderWay
from plugins.frontrow.sale.recent_answers import RecentAnswers

KNOWN_S: Final = 1.0
"""How long a host remembers whether an event has a room. A room that is put up during a sale counts after that."""

# The lock keeps the sale as it is until the room exists. From then on, a trigger moves a room that opens with its sale.
_NEW: Final = """
WITH sale AS (
    SELECT frontrow.sale_opens_at(state, sale_starts_at) AS opens_at, given,
           given IS NULL OR coalesce(given = sale_starts_at AND given > clock_timestamp(), false) AS with_sale
      FROM frontrow.events, to_timestamp(%(opens_at)s) AS given WHERE id = %(event)s FOR SHARE OF events
), room AS (SELECT with_sale, CASE WHEN with_sale THEN opens_at ELSE given END AS opens_at FROM sale)
INSERT INTO frontrow.rooms (event_id, seed, opens_with_sale, opens_at, base, since, per_s)
SELECT %(event)s, %(seed)s, with_sale, opens_at, %(at_once)s, opens_at, %(per_s)s FROM room
ON CONFLICT (event_id) DO UPDATE
   SET (opens_with_sale, opens_at, base, since, per_s)
     = (excluded.opens_with_sale, excluded.opens_at, excluded.base, excluded.since, excluded.per_s)
 WHERE rooms.opened_at IS NULL AND rooms.opens_at > clock_timestamp()
"""
_IS_OVER: Final = "SELECT is_over FROM frontrow.sales WHERE event_id = %s"
_DROP: Final = "DELETE FROM frontrow.rooms WHERE event_id = %s"
_ROOM: Final = """
SELECT seed, (extract(epoch FROM opens_at) * 1000)::bigint, opened_at IS NOT NULL, entrants_sha256, last_place, base,
       (extract(epoch FROM since) * 1000)::bigint, per_s, (extract(epoch FROM clock_timestamp()) * 1000)::bigint,
       opens_with_sale,
       (SELECT (extract(epoch FROM sale_starts_at) * 1000)::bigint FROM frontrow.events WHERE id = event_id)
  FROM frontrow.rooms WHERE event_id = %s
"""
_ENTER: Final = """
INSERT INTO frontrow.room_tickets (ticket, event_id, buyer, place) VALUES (%s, %s, %s, %s)
ON CONFLICT (event_id, buyer) DO NOTHING
"""
_TICKET: Final = "SELECT ticket::text, buyer, place FROM frontrow.room_tickets WHERE ticket = %s AND event_id = %s"
_TICKET_OF: Final = "SELECT ticket::text, buyer, place FROM frontrow.room_tickets WHERE event_id = %s AND buyer = %s"
# The lowest lot gets the first place. The hash is that of the entrants' tickets, ascending and one per line.
_DRAW: Final = r"""
WITH drawn AS (
    UPDATE frontrow.room_tickets AS known SET place = lots.place
      FROM (SELECT ticket, row_number() OVER (
                   ORDER BY sha256(%(outer)s || sha256(%(inner)s || convert_to(ticket::text, 'UTF8')))) AS place
              FROM frontrow.room_tickets WHERE event_id = %(event)s) AS lots
     WHERE known.ticket = lots.ticket
    RETURNING known.ticket
)
UPDATE frontrow.rooms
   SET (opened_at, last_place, entrants_sha256) = (
       SELECT clock_timestamp(), count(*), encode(sha256(convert_to(
              coalesce(string_agg(ticket || E'\n', '' ORDER BY ticket), ''), 'UTF8')), 'hex') FROM drawn)
 WHERE event_id = %(event)s
"""
_NEXT: Final = "UPDATE frontrow.rooms SET last_place = last_place + 1 WHERE event_id = %s RETURNING last_place"
_RATE: Final = """
UPDATE frontrow.rooms SET base = %(base)s, since = to_timestamp(%(since_ms)s / 1000.0), per_s = %(per_s)s
 WHERE event_id = %(event)s
"""
_LOTTERY: Final = """
SELECT '[' || coalesce(string_agg(row_to_json(drawn)::text, ',' ORDER BY place), '') || ']'
  FROM (SELECT ticket, place FROM frontrow.room_tickets WHERE event_id = %(event)s
           AND entered_at <= (SELECT opened_at FROM frontrow.rooms WHERE event_id = %(event)s)) AS drawn
"""


@dataclass(frozen=True, slots=True)
class WaitingRoom:
    """A waiting room's state at `now_ms`, by the database's clock."""

    event_id: int
    seed: bytes
    opens_ms: int
    is_open: bool
    entrants_sha256: str | None
    last_place: int
    admission: Admission
    now_ms: int
    opens_with_sale: bool = False
    sale_starts_ms: int | None = None

    @property
    def announced_at(self) -> float | None:
        """When the room opens, in Unix seconds. None if it opens with a sale whose start nobody knows yet."""
        if self.is_open or not self.opens_with_sale:
            return self.opens_ms / 1000
        if self.sale_starts_ms is None or self.sale_starts_ms <= self.now_ms:
            return None
        return self.sale_starts_ms / 1000

    @property
    def is_due(self) -> bool:
        """Whether the hour has come and the lottery is not drawn yet."""
        return not self.is_open and self.now_ms >= self.opens_ms

    def document(self) -> dict[str, Any]:
        """The room's public data. Includes the seed only once it is safe to reveal."""
        return {
            "event_id": self.event_id,
            "opens_at": self.announced_at,
            "opens_with_sale": self.opens_with_sale,
            "open": self.is_open,
            "admitted": self.admission.admitted(self.now_ms) if self.is_open else 0,
            "admitted_per_s": self.admission.per_s,
            "in_line": self.last_place,
            "seed_sha256": seed_hash(self.seed),
            "seed": self.seed.hex() if self.is_open else None,
            "entrants_sha256": self.entrants_sha256,
        }


@dataclass(frozen=True, slots=True)
class Ticket:
    """A place in the room; `place` is None until the lottery is drawn."""

    id: str
    buyer: str
    place: int | None

    def document(self, room: WaitingRoom) -> dict[str, Any]:
        """The ticket's status: its position, the number ahead of it, and the wait at the current rate."""
        admitted = room.admission.admitted(room.now_ms) if room.is_open else 0
        wait_ms: int | None = None
        if self.place is not None and room.is_open:
            wait_ms = room.admission.turn_ms(self.place, room.now_ms)
        return {
            "ticket": self.id,
            "event_id": room.event_id,
            "place": self.place,
            "ahead": None if self.place is None else max(self.place - admitted - 1, 0),
            "admitted": self.place is not None and room.is_open and self.place <= admitted,
            "estimate_s": None if wait_ms is None else round(wait_ms / 1000, 1),
            "opens_at": room.announced_at,
            "seed_sha256": seed_hash(room.seed),
        }


class WaitingRooms:
    """Makes rooms, lets people in line, draws lotteries."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres
        self._known = RecentAnswers(self._has_room)
        self._rooms = ReadsUnderWay(self._read_room)

    async def make(self, event_id: int, opens_at: float | None, at_once: int, per_s: float) -> WaitingRoom:
        """Put a room in front of an event, or correct the one that is there and not open yet.

        The room opens with the sale if `opens_at` is None, or if it is the time at which the sale will start.
        Those who are in keep their tickets, and the seed stays the one that was committed to. A room that is open, or
        whose hour has come, is answered as it is.
        """
        seed = secrets.token_bytes(SEED_BYTES)
        values = {"event": event_id, "seed": seed, "opens_at": opens_at, "at_once": at_once, "per_s": per_s}
        await self._postgres.execute(_NEW, values)
        self._known.forget(event_id)
        room = await self.room(event_id)
        assert room is not None, "it was made just now"
        return room

    async def remove(self, event_id: int) -> bool:
        """Take the room away, with the tickets of those who wait: the sale is open to all. Whether there was one."""
        dropped = await self._postgres.execute(_DROP, [event_id])
        self._known.forget(event_id)
        return dropped > 0

    async def check_turn(self, event_id: int, buyer: str, ticket_id: str) -> None:
        """Let a buyer pass whose turn it is, and everybody where there is no room.

        Raises:
            HttpProblem: 403 "waiting-room": there is a room, and it is not this buyer's turn.
        """
        if not await self._known.get(event_id, KNOWN_S):
            return
        found = await self.ticket(event_id, ticket_id) if ticket_id else None
        queue = f"/api/frontrow/events/{event_id}/queue"
        if found is None or found[1].buyer != buyer:
            text = "this sale has a waiting room: enter it, and send its `ticket` with the hold when it is your turn"
            raise HttpProblem(403, text, type="waiting-room", title="Waiting room", queue=queue)
        document = found[1].document(found[0])
        if not document["admitted"]:
            text = "it is not your turn yet"
            raise HttpProblem(403, text, type="waiting-room", title="Waiting room", queue=queue, ticket=document)

    async def _has_room(self, event_id: int) -> bool:
        return await self.room(event_id) is not None

    async def room(self, event_id: int) -> WaitingRoom | None:
        """The room of an event, None when it has none. Opens it when its hour has come."""
        return await self._rooms.get(event_id, age_max_s=0)

    async def _read_room(self, event_id: int) -> WaitingRoom | None:
        row = await self._postgres.fetch_one(_ROOM, [event_id])
        if row is not None and _room(event_id, row).is_due:
            async with self._postgres.transaction() as connection:
                return await self._lock_and_open(connection, event_id)
        return None if row is None else _room(event_id, row)

    async def enter(self, event_id: int, buyer: str) -> tuple[WaitingRoom, Ticket] | None:
        """A place for a buyer, the same one however often it is asked for; None when there is no room.

        Raises:
            HttpProblem: 409 "not-on-sale": the online sale is over.
        """
        if await self.room(event_id) is None:
            return None
        if await self._postgres.fetch_value(_IS_OVER, [event_id]):
            raise problems.not_on_sale("over")
        async with self._postgres.transaction() as connection:
            # The hour may have come between the look and the lock.
            if (room := await self._lock_and_open(connection, event_id)) is None:
                return None
            found = await (await connection.execute(_TICKET_OF, [event_id, buyer])).fetchone()
            if found is not None:
                return room, Ticket(*found)
            place = None
            if room.is_open:
                given = await (await connection.execute(_NEXT, [event_id])).fetchone()
                assert given is not None
                place = given[0]
            ticket = Ticket(str(uuid.uuid4()), buyer, place)
            await connection.execute(_ENTER, [ticket.id, event_id, buyer, place])
        return room, ticket

    async def ticket(self, event_id: int, ticket_id: str) -> tuple[WaitingRoom, Ticket] | None:
        """A ticket's status, or None if there is no such ticket."""
        room = await self.room(event_id)
        row = await self._postgres.fetch_one(_TICKET, [ticket_id, event_id])
        return None if room is None or row is None else (room, Ticket(*row))

    async def follow(self, before: WaitingRoom, ticket: Ticket) -> tuple[WaitingRoom, Ticket] | None:
        """Like `ticket`, for one that was read `before`. Only the lottery and the end of its room change a ticket."""
        room = await self.room(before.event_id)
        if room is not None and (room.seed, room.is_open) == (before.seed, before.is_open):
            return room, ticket
        return await self.ticket(before.event_id, ticket.id)

    async def set_rate(self, event_id: int, per_s: float) -> WaitingRoom | None:
        """Set the admissions per second from now on. Earlier admissions stay valid."""
        async with self._postgres.transaction() as connection:
            row = await (await connection.execute(_ROOM + " FOR UPDATE", [event_id])).fetchone()
            if row is None:
                return None
            room = _room(event_id, row)
            # Before the opening only the rate changes, not when it begins.
            now_ms = max(room.now_ms, room.admission.since_ms)
            changed = room.admission.changed(per_s, now_ms)
            values = {"event": event_id, "base": changed.base, "since_ms": changed.since_ms, "per_s": per_s}
            await connection.execute(_RATE, values)
        return await self.room(event_id)

    async def lottery(self, event_id: int) -> str:
        """The tickets of the lottery with their places, in order and as JSON; none before the opening."""
        return str(await self._postgres.fetch_value(_LOTTERY, {"event": event_id}))

    async def _lock_and_open(self, connection: Any, event_id: int) -> WaitingRoom | None:
        """Lock the room, and draw its lottery if that is due."""
        row = await (await connection.execute(_ROOM + " FOR UPDATE", [event_id])).fetchone()
        if row is not None and (room := _room(event_id, row)).is_due:
            inner, outer = padded_keys(room.seed)
            await connection.execute(_DRAW, {"event": event_id, "inner": inner, "outer": outer})
            row = await (await connection.execute(_ROOM, [event_id])).fetchone()
        return None if row is None else _room(event_id, row)


def _room(event_id: int, row: Any) -> WaitingRoom:
    seed, opens_ms, is_open, entrants, last_place, base, since_ms, per_s, now_ms, *of_sale = row
    admission = Admission(base, since_ms, per_s)
    return WaitingRoom(event_id, bytes(seed), opens_ms, is_open, entrants, last_place, admission, now_ms, *of_sale)
