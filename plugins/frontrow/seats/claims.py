"""Postgres decides who owns a seat. Purchases and stampedes send the same statement, with the claims of many buyers.

While one statement is under way, the claims that arrive meanwhile gather for the next: a claim alone leaves at once, a
thousand share a handful of commits. Each still wins or loses by itself, all of its places or none:

- Rows are locked in the one order of this plugin: orders, seats, areas, each by ascending id, buyers last.
- The guards stand where the rows are locked: `booking_id IS NULL AND NOT is_blocked`, `capacity - sold >= quantity`,
  the buyer's own count. Only there does a statement read what others have committed since it began. An update first
  looks at the older snapshot, with its conditions and with the table's checks; so the updates after the locks have no
  conditions of their own, and count on from the locked row. `require_whole` undoes a claim carried out in part.
- Behind the guards stand the unique index on live sales and the checks of the tables.
- Two claims for the same seat, area or buyer never share a statement: the second waits for the next, so that it sees
  what became of the first.

The box office sells any number of places to one buyer (`core.desk`).

A claim of an order takes it from "authorised" to "claimed" in the same statement, and notes the money that makes it
"authorised" when it brings that along. Such money buys nothing of a cancelled performance. A claim without an order is
confirmed at once and leaves its event in the outbox, unless its seats belong to a stampede, a comparison or a figure.

The pool sets READ COMMITTED: a claim that waited for a lock looks at the committed row again (PostgreSQL documentation,
13.2.1). Under REPEATABLE READ the loser would get an error instead of a verdict.

A claim is made under a booking id that the claimant chose, and may be repeated under it: when its answer got
lost, asking again either finds it or makes it, and the row lock makes a claim still under way decide first.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Hashable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import Any, Final, Literal

import psycopg
import trio
from psycopg import errors as sql_error

from host.api import HostError, Postgres, ServiceError, ServiceUnavailable
from plugins.frontrow.core.checkout import RETRY_S
from plugins.frontrow.core.payment import Payment
from plugins.frontrow.seats.batcher import Batcher, records

BATCH_MAX: Final = 250
"""Claims in one statement: a few milliseconds of the database's time."""
STATEMENTS_MAX: Final = 2
"""Statements under way at once: while the database works on one, the next is being read."""
_RUNS_TO_KEEP_A_PLAN: Final = 6
"""Postgres plans a prepared statement anew for its first five runs (PostgreSQL documentation, PREPARE)."""

# The article shows this part.
_LOCK_SEATS: Final = """
    SELECT seat.id FROM frontrow.seats AS seat
      JOIN asked ON asked.seat = seat.id AND asked.event = seat.event_id
     WHERE seat.booking_id IS NULL AND NOT seat.is_blocked
     ORDER BY seat.id
       FOR UPDATE OF seat"""
CLAIM_MANY: Final = f"""
WITH claim AS MATERIALIZED (
    SELECT given.*, CASE WHEN NOT starts_with(given.buyer, 'box office ') THEN event.places_per_buyer_max END AS most,
           (SELECT cancelled_at FROM frontrow.performances WHERE event_id = event.id) IS NOT NULL AS is_cancelled,
           event.is_public
      FROM json_to_recordset(%(claims)s::json)
           AS given (booking uuid, event bigint, buyer text, is_order boolean, authorised bigint, captured bigint,
                     payment_id text, try_s float8)
      JOIN frontrow.events AS event ON event.id = given.event
), ordered AS MATERIALIZED (
    SELECT locked.id
      FROM (SELECT * FROM claim WHERE is_order ORDER BY booking) AS claim, LATERAL (
           SELECT known.id FROM frontrow.orders AS known
            WHERE known.id = claim.booking
              AND (known.state = 'authorised'
                   OR known.state IN ('held', 'expired') AND claim.payment_id <> '' AND NOT claim.is_cancelled)
              FOR NO KEY UPDATE) AS locked
), able AS MATERIALIZED (
    SELECT * FROM claim WHERE NOT is_order OR booking IN (SELECT id FROM ordered)
), asked AS MATERIALIZED (
    SELECT line.booking, line.seat, able.event
      FROM json_to_recordset(%(seats)s::json) AS line (booking uuid, seat bigint) JOIN able USING (booking)
), locked AS MATERIALIZED ({_LOCK_SEATS}
), area_asked AS MATERIALIZED (
    SELECT line.booking, line.area, line.quantity, able.event
      FROM json_to_recordset(%(areas)s::json) AS line (booking uuid, area bigint, quantity int)
      JOIN able USING (booking)
), area_locked AS MATERIALIZED (
    SELECT area.id, area.event_id, area.sold, area.capacity - area.sold AS room
      FROM frontrow.areas AS area
     WHERE area.id IN (SELECT area FROM area_asked) AND (SELECT count(*) FROM locked) >= 0
     ORDER BY area.id
       FOR UPDATE
), seat_tally AS (
    SELECT asked.booking, count(*) AS wanted, count(locked.id) AS had
      FROM asked LEFT JOIN locked ON locked.id = asked.seat
     GROUP BY asked.booking
), area_tally AS (
    SELECT area_asked.booking, sum(quantity) AS wanted,
           bool_and(coalesce(area_locked.room >= quantity, false)) AS has_room
      FROM area_asked
      LEFT JOIN area_locked ON area_locked.id = area_asked.area AND area_locked.event_id = area_asked.event
     GROUP BY area_asked.booking
), complete AS MATERIALIZED (
    SELECT able.*, coalesce(seat_tally.wanted, 0) + coalesce(area_tally.wanted, 0) AS places
      FROM able LEFT JOIN seat_tally USING (booking) LEFT JOIN area_tally USING (booking)
     WHERE coalesce(seat_tally.wanted = seat_tally.had, true) AND coalesce(area_tally.has_room, true)
       AND (seat_tally.booking IS NOT NULL OR area_tally.booking IS NOT NULL)
), allowance AS (
    INSERT INTO frontrow.buyer_counts AS known (event_id, buyer, places)
    SELECT event, buyer, places FROM complete WHERE places <= most ORDER BY event, buyer
    ON CONFLICT (event_id, buyer) DO UPDATE SET places = known.places + excluded.places
     WHERE known.places + excluded.places
           <= (SELECT event.places_per_buyer_max FROM frontrow.events AS event WHERE event.id = known.event_id)
    RETURNING event_id, buyer
), winner AS MATERIALIZED (
    SELECT complete.* FROM complete
     WHERE most IS NULL OR EXISTS (SELECT FROM allowance WHERE (event_id, buyer) = (complete.event, complete.buyer))
), sold AS (
    UPDATE frontrow.seats AS seat SET booking_id = asked.booking
      FROM asked JOIN winner USING (booking)
     WHERE seat.id = asked.seat
    RETURNING seat.id, seat.booking_id
), area_sold AS (
    UPDATE frontrow.areas AS area SET sold = area_locked.sold + area_asked.quantity
      FROM area_asked JOIN winner USING (booking) JOIN area_locked ON area_locked.id = area_asked.area
     WHERE area.id = area_asked.area
    RETURNING area.id, winner.booking, area_asked.quantity
), booked AS (
    INSERT INTO frontrow.bookings (id, event_id, buyer, state)
    SELECT booking, event, buyer, CASE WHEN is_order THEN 'claimed' ELSE 'confirmed' END FROM winner
), sale AS (
    INSERT INTO frontrow.booking_seats (booking_id, seat_id) SELECT booking_id, id FROM sold
), area_sale AS (
    INSERT INTO frontrow.booking_areas (booking_id, area_id, quantity) SELECT booking, id, quantity FROM area_sold
), step AS (
    UPDATE frontrow.orders AS known
       SET state = 'claimed', changed_at = clock_timestamp(),
           authorised = greatest(known.authorised, winner.authorised),
           captured = greatest(known.captured, winner.captured),
           payment_id = coalesce(known.payment_id, nullif(winner.payment_id, '')),
           tries = CASE WHEN known.state = 'authorised' THEN known.tries ELSE 0 END,
           try_at = CASE WHEN known.state = 'authorised' THEN known.try_at
                         ELSE clock_timestamp() + make_interval(secs => winner.try_s) END,
           steps = known.steps || CASE WHEN known.state = 'authorised' THEN '' ELSE frontrow.step('authorised') END
                               || frontrow.step('claimed')
      FROM winner JOIN ordered ON ordered.id = winner.booking
     WHERE known.id = ordered.id
    RETURNING known.id
), announced AS (
    INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
    SELECT booking, event, 'booking.confirmed', jsonb_build_object('buyer', buyer, 'price', 0)
      FROM winner WHERE is_public AND NOT is_order
)
SELECT claim.booking::text,
       CASE WHEN winner.booking IS NOT NULL THEN 'won' WHEN complete.booking IS NOT NULL THEN 'limit' ELSE 'lost' END,
       frontrow.require_whole(
           (SELECT count(*) FROM sold) = (SELECT count(*) FROM asked JOIN winner USING (booking))
           AND (SELECT count(*) FROM area_sold) = (SELECT count(*) FROM area_asked JOIN winner USING (booking))
           AND (SELECT count(*) FROM step) = (SELECT count(*) FROM winner WHERE is_order))
  FROM claim LEFT JOIN complete USING (booking) LEFT JOIN winner USING (booking)
"""

_SOLD_AMONG: Final = "SELECT id FROM frontrow.seats WHERE id = ANY(%s) AND booking_id IS NOT NULL"
_ONE_LIVE_SALE: Final = "booking_seats_one_live_sale"
_BOOKING_STATES: Final = """
SELECT (SELECT state FROM frontrow.bookings WHERE id = asked.id)
  FROM unnest(%s::uuid[]) WITH ORDINALITY AS asked (id, place) ORDER BY place
"""
# The primary key makes this wait for a claim of the same id that is under way, and either finds what it committed or
# keeps it from ever committing. The event of an abandoned run may have been deleted.
_SETTLE: Final = """
INSERT INTO frontrow.bookings (id, event_id, buyer, state)
SELECT claim.booking, event.id, claim.buyer, 'void'
  FROM json_to_recordset(%s::json) AS claim (booking uuid, event bigint, buyer text)
  JOIN frontrow.events AS event ON event.id = claim.event
   FOR KEY SHARE OF event
ON CONFLICT (id) DO NOTHING
"""

RETRYABLE: Final = (sql_error.SerializationFailure, sql_error.DeadlockDetected, sql_error.LockNotAvailable)
"""Errors after which the database has certainly undone the statement, and the same claim may be made again."""

Claimed = Literal["won", "lost", "void", "limit"]
_VERDICT_OF_STATE: Final[dict[str | None, Claimed]] = {None: "lost", "confirmed": "won", "claimed": "won"}


class DoubleSalePrevented(HostError):
    """The unique index stopped a second sale of a seat: the guard above it did not. Nothing was sold twice."""


@dataclass(frozen=True, slots=True)
class Claim:
    """A buyer's request to Postgres. `seats` are ascending ids; `booking_id` is a UUID chosen in advance.

    On public sale a claim may be on `quantity` places of an `area` instead, and belong to an order that is to be paid:
    one that is authorised, or is by the `money` that the claim brings along.
    """

    booking_id: str
    event_id: int
    seats: tuple[int, ...]
    buyer: str
    area: int = 0
    quantity: int = 0
    is_order: bool = False
    money: Payment | None = None


Send = Callable[[Sequence[Claim]], Awaitable[list[Claimed]]]


class BatchedClaims:
    """Makes claims and asks what became of them. `run` must be running. Any number of tasks may use it at once.

    A claimant that is cancelled before its statement was sent is left out; later, its claim is carried out.
    """

    def __init__(self, postgres: Postgres, *, sql: str = CLAIM_MANY) -> None:
        self._postgres = postgres
        self._sql = sql
        self.statements_total = 0
        self.send: Send = self._carry_out
        """Sends one statement. A fault wraps it."""
        self.batcher: Batcher[Claim, Claimed] = Batcher(
            lambda claims: self.send(claims),  # noqa: PLW0108 - `send` may be replaced
            _keys,
            look=self._look,
            alone_after=(sql_error.UniqueViolation,),
            batch_max=BATCH_MAX,
            statements_max=STATEMENTS_MAX,
        )

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Carry out claims until cancelled."""
        await self.batcher.run(task_status=task_status)

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Carry out claims during the block, whose errors come in an exception group.

        The block may be cancelled: `BoxOffice` then still waits for the claims that it has made, and they are answered.
        """
        async with trio.open_nursery() as nursery:
            scope = trio.CancelScope(shield=True)

            async def run() -> None:
                with scope:
                    await self.run()

            nursery.start_soon(run)
            try:
                yield
            finally:
                scope.cancel("the block is over")

    async def claim(self, claim: Claim, *, is_repeated: bool = False) -> Claimed:
        """All seats of the claim, or none of them. Say `is_repeated` when an earlier attempt got no answer.

        The verdict is "limit" when the buyer would own too much of the event.

        Raises:
            ServiceUnavailable: nothing was done.
            OutcomeUnknown: it may have been done; claim again with `is_repeated`, or `settle`.
            DoubleSalePrevented: the guard failed, the index did not.
            psycopg.Error: one of `RETRYABLE`, or a fault of the program; nothing was done.
        """
        if is_repeated:
            found = await self.state_of(claim.booking_id)
            if found != "lost":
                return found
        try:
            verdict = await self.batcher.ask(claim)
        except sql_error.UniqueViolation as error:
            if error.diag.constraint_name == _ONE_LIVE_SALE:
                raise DoubleSalePrevented(f"seat of event {claim.event_id} was about to be sold twice") from error
            # This very booking is there already, from an attempt whose answer got lost.
            return await self.state_of(claim.booking_id)
        if verdict == "lost" and (is_repeated or claim.is_order):
            return await self.state_of(claim.booking_id)
        return verdict

    async def _carry_out(self, claims: Sequence[Claim]) -> list[Claimed]:
        self.statements_total += 1
        rows = await self._postgres.fetch_all(self._sql, parameters_of(claims))
        verdicts = {row[0]: row[1] for row in rows}
        return [verdicts.get(claim.booking_id, "lost") for claim in claims]

    async def _look(self, claims: Sequence[Claim]) -> list[Claimed | None]:
        """Those of the claims that are lost already: a seat of theirs is somebody else's."""
        wanted = list({seat for claim in claims for seat in claim.seats})
        self.statements_total += 1
        sold = {row[0] for row in await self._postgres.fetch_all(_SOLD_AMONG, [wanted])}
        return ["lost" if not sold.isdisjoint(claim.seats) else None for claim in claims]

    async def warm_up(self, claims: int, rehearsal: Sequence[Claim] = ()) -> None:
        """Open the connections for so many claims at once, and let them plan the statement, as in a running sale.

        Each also makes the claims of `rehearsal` and rolls them back. That plans the checks of the foreign keys.

        Raises:
            ServiceUnavailable: the database is away.
        """
        away = None
        try:
            async with trio.open_nursery() as nursery:
                for _ in range(min(claims, STATEMENTS_MAX)):
                    nursery.start_soon(self._plan, rehearsal)
        except* ServiceError as errors:
            away = errors
        # Before 3.11.4, Python puts what an `except*` clause raises into a new group. Debian 12 has 3.11.2.
        if away is not None:
            raise ServiceUnavailable(str(away.exceptions[0])) from away

    async def _plan(self, rehearsal: Sequence[Claim]) -> None:
        with suppress(*RETRYABLE):
            async with self._postgres.transaction() as connection:
                for _ in range(_RUNS_TO_KEEP_A_PLAN):
                    await connection.execute(CLAIM_MANY, parameters_of([]), prepare=True)
                await connection.execute(CLAIM_MANY, parameters_of(rehearsal), prepare=True)
                raise psycopg.Rollback

    async def state_of(self, booking_id: str) -> Claimed:
        """The committed state of this booking id. May change while its claim is in flight: see `settle`."""
        return (await self._states_of([booking_id]))[0]

    async def _states_of(self, booking_ids: list[str]) -> list[Claimed]:
        self.statements_total += 1
        rows = await self._postgres.fetch_all(_BOOKING_STATES, [booking_ids])
        return [_VERDICT_OF_STATE.get(state, "void") for (state,) in rows]

    async def settle(self, claim: Claim) -> Claimed:
        """Decide an unanswered claim for good without making it: "won" if it was committed, else "void" for ever.

        Raises:
            ServiceUnavailable, OutcomeUnknown: nothing is settled yet; try again.
        """
        return (await self.settle_all([claim]))[0]

    async def settle_all(self, claims: Sequence[Claim]) -> list[Claimed]:
        """Like `settle`, for many claims in two statements."""
        try:
            await self._postgres.execute(_SETTLE, [records(map(_columns_of, claims))])
        except RETRYABLE as error:
            raise ServiceUnavailable("some of these claims are still under way") from error
        return await self._states_of([claim.booking_id for claim in claims])


def is_retryable(error: psycopg.Error) -> bool:
    """Whether the same claim may simply be made again."""
    return isinstance(error, RETRYABLE)


def in_lock_order(seats: Sequence[int]) -> tuple[int, ...]:
    """Seat ids as everything here locks them: ascending, each once."""
    return tuple(sorted(set(seats)))


def _keys(claim: Claim) -> list[Hashable]:
    """A claim's conflict keys. No two claims in one statement may share a key."""
    keys: list[Hashable] = [claim.booking_id, (claim.event_id, claim.buyer), *claim.seats]
    if claim.area:
        keys.append(("area", claim.area))
    return keys


def _columns_of(claim: Claim) -> dict[str, Any]:
    columns = {
        "booking": claim.booking_id,
        "event": claim.event_id,
        "buyer": claim.buyer,
        "is_order": claim.is_order,
    }
    if (money := claim.money) is None:
        return columns
    sums = {"authorised": money.authorised, "captured": money.captured}
    return columns | sums | {"payment_id": money.id, "try_s": RETRY_S}


def parameters_of(claims: Sequence[Claim]) -> dict[str, str]:
    """The parameters of `CLAIM_MANY`."""
    given = [_columns_of(each) for each in claims]
    seats = [{"booking": each.booking_id, "seat": seat} for each in claims for seat in each.seats]
    areas = [{"booking": each.booking_id, "area": each.area, "quantity": each.quantity} for each in claims if each.area]
    return {"claims": records(given), "seats": records(seats), "areas": records(areas)}
