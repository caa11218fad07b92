"""The invariants across all events: counted on a timer and on request, and stored.

Hosts that share a database share the work: an audit is due when the newest one is old enough, whoever made it.
An audit reads only what has changed since the last one. It counts all rows once it has found a fault, until that is
repaired. So does every `AUDITS_KEPT`th audit, which finds what has bypassed the triggers.
"""

import time
from typing import Any, Final

import structlog
import trio
from psycopg.types.json import Jsonb

from host.api import Postgres, SideJob
from plugins.frontrow.core.sale_invariants import COUNT_ALL, COUNT_CHANGES, SALE_INVARIANTS, STANDSTILL_S, judge_sale
from plugins.frontrow.office.repeats import doubtful_repeats
from plugins.frontrow.pacing import BY_INDEX
from plugins.frontrow.seats.wall_clock import WallClock

AUDITS_KEPT: Final = 1000
VISITOR: Final = "visitor"
"""The cause of an audit that a visitor asked for. Those are kept apart, so that they push out no others."""
VISITORS_AUDITS_KEPT: Final = 3
CATCH_UP_S: Final = 30.0
"""After a long stop of the site, the orders that became due meanwhile get this time to end before an audit."""
CHANGES_MAX: Final = 100_000
"""After more changed rows, the audit counts all rows."""

# A second audit must see the verdict on the changes that the first one has taken.
_LOCK: Final = "SELECT pg_advisory_xact_lock(hashtextextended('frontrow audit', 0))"
_SCOPES: Final = ("sales", "seats", "areas", "performances", "buyers_of")
_TAKE_CHANGES: Final = f"""
WITH gone AS (DELETE FROM frontrow.unaudited RETURNING *), taken AS (SELECT * FROM gone LIMIT {CHANGES_MAX})
SELECT (SELECT count(*) = {CHANGES_MAX} OR coalesce(bool_or(is_all), false) FROM taken)
       OR NOT EXISTS (SELECT FROM frontrow.audits WHERE is_full)
       OR (SELECT verdict FROM frontrow.audits ORDER BY id DESC LIMIT 1) <> 'holds',
       array_remove(ARRAY(SELECT sale_id FROM taken UNION SELECT first_id FROM taken), NULL)::text,
       array_remove(ARRAY(SELECT DISTINCT seat_id FROM taken), NULL)::text,
       array_remove(ARRAY(SELECT DISTINCT area_id FROM taken), NULL)::text,
       array_remove(ARRAY(SELECT DISTINCT performance_id FROM taken), NULL)::text,
       array_remove(ARRAY(SELECT DISTINCT buyers_of FROM taken), NULL)::text
"""
_KEEP: Final = """
INSERT INTO frontrow.audits (cause, verdict, elapsed_ms, findings, is_full) VALUES (%s, %s, %s, %s, %s)
RETURNING id, extract(epoch FROM checked_at)::float8
"""
_PRUNE: Final = f"""
DELETE FROM frontrow.audits
 WHERE id IN (SELECT id FROM frontrow.audits WHERE (cause = '{VISITOR}') = %s ORDER BY id DESC OFFSET %s)
"""
_AGE: Final = "SELECT extract(epoch FROM clock_timestamp() - max(checked_at))::float8 FROM frontrow.audits"
_LATEST: Final = """
SELECT id, extract(epoch FROM checked_at)::float8, cause, verdict, elapsed_ms, findings
  FROM frontrow.audits ORDER BY id DESC LIMIT %s
"""
_FIELDS: Final = ("id", "checked_at", "cause", "verdict", "elapsed_ms", "invariants")


def without_counts(audit: dict[str, Any]) -> dict[str, Any]:
    """An audit for a visitor. It says which invariants are broken, but not by how many real orders or seats."""
    return audit | {"invariants": [each if each["holds"] else each | {"found": None} for each in audit["invariants"]]}


class Auditor:
    """Counts, judges and keeps. Any number of tasks may ask at once."""

    def __init__(
        self, postgres: Postgres, log: "structlog.stdlib.BoundLogger", interval_s: float, clock: WallClock
    ) -> None:
        self._postgres = postgres
        self.log = log
        self._interval_s = interval_s
        self._clock = clock
        self.broken_total = 0
        """Audits that found something broken. Anything but 0 is a broken promise."""
        self.audits_total = 0

    async def run(self) -> None:
        """Audit whenever the newest one is `interval_s` old, until cancelled."""
        job = SideJob(self.log, "the invariants are not counted now")
        while True:
            pause_s = self._interval_s
            with job:
                age_s = await self._postgres.fetch_value(_AGE)
                if age_s is None or age_s >= self._interval_s:
                    if age_s is not None and age_s >= STANDSTILL_S:
                        await trio.sleep(min(CATCH_UP_S, self._interval_s))
                    await self.check("timer")
                else:
                    pause_s -= age_s
            await trio.sleep(max(pause_s, 0.05))

    async def check(self, cause: str, *, is_full: bool = False) -> dict[str, Any]:
        """Audit now and store the results. `is_full` reads all rows, also those that have not changed."""
        async with self._postgres.transaction() as connection:
            await connection.execute(_LOCK)
            began = time.perf_counter()
            is_full = await _needs_full_count(connection) or is_full
            row = await (await connection.execute(COUNT_ALL)).fetchone() if is_full else None
            elapsed_ms = round((time.perf_counter() - began) * 1000)
            found = row or [0] * len(SALE_INVARIANTS)
            counts = {statement.name: int(count) for statement, count in zip(SALE_INVARIANTS, found, strict=True)}
            findings, verdict = judge_sale(counts, self._clock.now())
            cursor = await connection.execute(_KEEP, [cause, verdict, elapsed_ms, Jsonb(findings), is_full])
            (kept,) = await cursor.fetchall()
        await self._postgres.execute(_PRUNE, [True, VISITORS_AUDITS_KEPT] if cause == VISITOR else [False, AUDITS_KEPT])
        self.audits_total += 1
        if verdict != "holds":
            self.broken_total += 1
            broken = [finding["name"] for finding in findings if not finding["holds"]]
            self.log.error("a promise is broken", invariants=broken)
        return dict(zip(_FIELDS, (kept[0], kept[1], cause, verdict, elapsed_ms, findings), strict=True))

    async def doubtful_repeats(self) -> list[dict[str, Any]]:
        """The performances that an earlier release may have priced wrongly. A person must judge them."""
        return await doubtful_repeats(self._postgres)

    async def latest(self, limit: int) -> list[dict[str, Any]]:
        """The newest audits first."""
        rows = await self._postgres.fetch_all(_LATEST, [limit])
        return [dict(zip(_FIELDS, row, strict=True)) for row in rows]


async def _needs_full_count(connection: Any) -> bool:
    """Take the changes since the last audit. Returns False if they break nothing, and that settles the verdict."""
    is_needed, *scopes = await (await connection.execute(_TAKE_CHANGES)).fetchone()
    if is_needed:
        return True
    # The end of the savepoint undoes the planner's settings.
    async with connection.transaction(force_rollback=True):
        await connection.execute(BY_INDEX)
        cursor = await connection.execute(COUNT_CHANGES, dict(zip(_SCOPES, scopes, strict=True)))
        return any(await cursor.fetchone())
