"""Carries out work on many orders, such as an import, step by step.

The request that starts a job stores all its steps, and does the first ones. Any host does the rest, also after a kill.
So a step may run twice, and must do no harm then.
"""

import uuid
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from itertools import batched
from typing import Any, Final, Literal, NamedTuple

import trio

from host.api import Postgres
from plugins.frontrow.office.desk import CLAIM_S
from plugins.frontrow.seats.batcher import records

type Kind = Literal["import", "undo import", "correct invoices", "remove rehearsals", "correct test payments"]

INTERVAL_S: Final = 1.0
TURN_S: Final = 5.0
"""How long a request or a host works on one job at a time."""
LEASE_S: Final = 15.0
"""How long after a kill another host takes a job over."""
_ORDERS_PER_STEP: Final = 20
_STEPS_PER_STATEMENT: Final = 10

_LEASED: Final = "clock_timestamp() + make_interval(secs => %(lease_s)s)"
_PRUNE: Final = """
DELETE FROM frontrow.bulk_jobs WHERE try_at IS NULL
   AND (created_at < now() - interval '7 days' OR kind = %(kind)s AND event_id IS NOT DISTINCT FROM %(event_id)s)
"""
_NEW: Final = """
INSERT INTO frontrow.bulk_jobs (id, kind, event_id, actor, total) VALUES (%(id)s, %(kind)s, %(event_id)s, %(actor)s, 0)
"""
_ADD_STEPS: Final = """
INSERT INTO frontrow.bulk_steps
SELECT %s, * FROM jsonb_to_recordset(%s::jsonb) AS step (nth int, size int, items jsonb)
"""
_BEGIN: Final = f"""
UPDATE frontrow.bulk_jobs
   SET try_at = {_LEASED}, total = (SELECT coalesce(sum(size), 0) FROM frontrow.bulk_steps WHERE job_id = id)
 WHERE id = %(id)s
"""
_LEASE: Final = f"""
UPDATE frontrow.bulk_jobs SET try_at = {_LEASED}
 WHERE id = (SELECT id FROM frontrow.bulk_jobs WHERE try_at <= clock_timestamp()
              ORDER BY try_at LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED)
RETURNING id::text, kind, event_id, actor
"""
_NEXT_STEP: Final = "SELECT nth, items FROM frontrow.bulk_steps WHERE job_id = %s ORDER BY nth LIMIT 1"
_END_STEP: Final = f"""
WITH step AS (DELETE FROM frontrow.bulk_steps WHERE job_id = %(id)s AND nth = %(nth)s RETURNING size)
UPDATE frontrow.bulk_jobs
   SET done = done + coalesce((TABLE step), 0), succeeded = succeeded + %(succeeded)s, try_at = {_LEASED}
 WHERE id = %(id)s
"""
_END_TURN: Final = """
UPDATE frontrow.bulk_jobs
   SET try_at = CASE WHEN EXISTS (SELECT FROM frontrow.bulk_steps WHERE job_id = id) THEN clock_timestamp() END
 WHERE id = %s RETURNING kind, total, done, succeeded, try_at IS NOT NULL
"""
_DROP: Final = "DELETE FROM frontrow.bulk_jobs WHERE id::text = %s"
_PROGRESS: Final = """
SELECT kind, total, done, succeeded, try_at IS NOT NULL FROM frontrow.bulk_jobs
 WHERE event_id IS NOT DISTINCT FROM %s::bigint AND kind = ANY(%s) ORDER BY created_at
"""


class Job(NamedTuple):
    id: str
    kind: Kind
    event_id: int | None
    actor: str


class Step(NamedTuple):
    """`items` are stored as JSON. `size` is the number of their tickets or orders."""

    size: int
    items: Sequence[Any]


class Progress(NamedTuple):
    """How many tickets or orders a job has, how many of them it has come to, and how many it has changed."""

    kind: Kind
    total: int
    done: int
    succeeded: int
    is_running: bool


type Work = Callable[[Job, list[Any]], Awaitable[int]]
"""Does a step, and returns how many tickets or orders it has changed."""


class BulkJobs:
    """Any number of tasks and hosts may use it at once. Something must call `work_on_due` regularly."""

    def __init__(self, postgres: Postgres, works: Mapping[Kind, Work]) -> None:
        self._postgres = postgres
        self._works = works

    async def start(self, kind: Kind, event_id: int | None, actor: str, steps: Iterable[Step]) -> Progress:
        """Store a job, and work on it for `TURN_S`. If it ends by then, only the caller hears of it."""
        job = Job(str(uuid.uuid4()), kind, event_id, actor)
        async with self._postgres.transaction() as connection:
            await connection.execute(_PRUNE, job._asdict())
            await connection.execute(_NEW, job._asdict())
            for some in batched(enumerate(steps), _STEPS_PER_STATEMENT, strict=False):
                rows = records(step._asdict() | {"nth": nth} for nth, step in some)
                await connection.execute(_ADD_STEPS, [job.id, rows])
            await connection.execute(_BEGIN, {"id": job.id, "lease_s": LEASE_S})
        progress = await self._take_turn(job)
        if not progress.is_running:
            await self.drop(job.id)
        return progress

    async def work_on_due(self) -> int:
        """Give the job that has waited longest a turn. Returns 0 if there is none."""
        row = await self._postgres.fetch_one(_LEASE, {"lease_s": LEASE_S})
        if row is None:
            return 0
        await self._take_turn(Job(*row))
        return 1

    async def drop(self, job_id: str) -> None:
        """Forget a job with the steps that it has left."""
        await self._postgres.execute(_DROP, [job_id])

    async def progress(self, event_id: int | None, *kinds: Kind) -> list[Progress]:
        """The running jobs of these kinds, and the last ones that have ended in the background."""
        return [Progress(*row) for row in await self._postgres.fetch_all(_PROGRESS, [event_id, list(kinds)])]

    async def _take_turn(self, job: Job) -> Progress:
        ends_at = trio.current_time() + TURN_S
        while trio.current_time() < ends_at and (step := await self._postgres.fetch_one(_NEXT_STEP, [job.id])):
            nth, items = step
            # A browser that leaves must not cut a step short: the step would leave holds behind.
            with trio.move_on_after(CLAIM_S, shield=True):
                succeeded = await self._works[job.kind](job, items)
                values = {"id": job.id, "nth": nth, "succeeded": succeeded, "lease_s": LEASE_S}
                await self._postgres.execute(_END_STEP, values)
        row = await self._postgres.fetch_one(_END_TURN, [job.id])
        return Progress(*row) if row else Progress(job.kind, 0, 0, 0, is_running=False)


def steps_of(order_ids: Iterable[str]) -> Iterator[Step]:
    """Steps whose items are the ids of orders."""
    return (Step(len(some), some) for some in batched(order_ids, _ORDERS_PER_STEP, strict=False))
