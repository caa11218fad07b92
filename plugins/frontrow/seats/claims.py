"""Postgres decides who owns a seat. Purchases and stampedes send the same statement, with the claims of many buyers.

While one statement is under way, the claims that arrive meanwhile gather for the next: a claim alone leaves at once, a
thousand share a handful of commits. `claim_statement` has the statement, step by step.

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
from plugins.frontrow.seats.claim_statement import CLAIM_MANY

BATCH_MAX: Final = 250
"""Claims in one statement: a few milliseconds of the database's time."""
STATEMENTS_MAX: Final = 2
"""Statements under way at once: while the database works on one, the next is being read."""
_RUNS_TO_KEEP_A_PLAN: Final = 6
"""Postgres plans a prepared statement anew for its first five runs (PostgreSQL documentation, PREPARE)."""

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
        try:
            async with trio.open_nursery() as nursery:
                for _ in range(min(claims, STATEMENTS_MAX)):
                    nursery.start_soon(self._plan, rehearsal)
        except* ServiceError as errors:
            raise ServiceUnavailable(str(errors.exceptions[0])) from errors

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
