"""The queue. Its promise lies in the statements of `claim` and `finish`."""

from typing import Any

from host.api import Postgres
from pydantic import BaseModel

CLAIM = """
UPDATE job_queue.jobs SET attempt = attempt + 1, leased_until = now() + make_interval(secs => %s)
 WHERE id = (SELECT id FROM job_queue.jobs WHERE queue = %s AND NOT is_done AND leased_until < now()
              ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)
RETURNING id, task, attempt"""
FINISH = """
WITH done AS (UPDATE job_queue.jobs SET is_done = true
               WHERE id = %(id)s AND queue = %(queue)s
                 AND (attempt = %(attempt)s AND NOT is_done OR NOT %(checks_attempt)s) RETURNING id)
INSERT INTO job_queue.results SELECT id, %(text)s FROM done RETURNING job"""
LATEST = """
SELECT id, task, attempt, array(SELECT text FROM job_queue.results WHERE job = id)
  FROM job_queue.jobs WHERE queue = %s ORDER BY id DESC LIMIT %s"""


class Claim(BaseModel):
    """A job that a worker may work on."""

    id: int
    task: str
    attempt: int


class Queue:
    """The jobs of one name. Without `checks_attempt` it breaks its promise, which the proof must notice."""

    def __init__(self, postgres: Postgres, name: str, lease_s: float, *, checks_attempt: bool = True) -> None:
        self._postgres = postgres
        self._name = name
        self._lease_s = lease_s
        self._checks_attempt = checks_attempt

    async def add(self, tasks: list[str]) -> list[int]:
        """Add jobs, and return their ids."""
        query = "INSERT INTO job_queue.jobs (queue, task) SELECT %s, unnest(%s::text[]) RETURNING id"
        return [job for (job,) in await self._postgres.fetch_all(query, [self._name, tasks])]

    async def claim(self) -> Claim | None:
        """Lease the oldest job that is neither done nor leased."""
        row = await self._postgres.fetch_one(CLAIM, [self._lease_s, self._name])
        return None if row is None else Claim(id=row[0], task=row[1], attempt=row[2])

    async def finish(self, job: int, attempt: int, text: str) -> bool:
        """Store a result. Return False if the job is done, or if a later attempt has claimed it."""
        values = {"id": job, "attempt": attempt, "text": text}
        values |= {"queue": self._name, "checks_attempt": self._checks_attempt}
        return await self._postgres.fetch_one(FINISH, values) is not None

    async def delete(self, job: int) -> bool:
        """Return whether the job was there."""
        query = "DELETE FROM job_queue.jobs WHERE id = %s AND queue = %s RETURNING id"
        return await self._postgres.fetch_one(query, [job, self._name]) is not None

    async def waiting(self) -> int:
        """The number of jobs that are not done."""
        query = "SELECT count(*) FROM job_queue.jobs WHERE queue = %s AND NOT is_done"
        return int(await self._postgres.fetch_value(query, [self._name]))

    async def latest(self, count: int) -> list[dict[str, Any]]:
        """The newest jobs with their results."""
        rows = await self._postgres.fetch_all(LATEST, [self._name, count])
        return [dict(zip(("id", "task", "attempts", "results"), row, strict=True)) for row in rows]
