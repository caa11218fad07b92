"""Limits wrong passwords for each client, with one count for all workers and hosts that share a database.

The algorithm is that of `client_limiter`. A guess is counted before it is checked, and a right one is taken off the
count again, so simultaneous guesses cannot pass the limit together.
"""

import hashlib
import math
from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import TYPE_CHECKING, Final
from weakref import WeakValueDictionary

import trio

from host.base.errors import HttpProblem
from host.descriptors import RateLimit, Scope
from host.http.guards.client_limiter import GUESSES, client_in

if TYPE_CHECKING:
    from host.services.postgres import Postgres

ATTEMPT_S_MAX: Final = 30.0
"""A guess that has been counted is finished even if its client leaves. After this time it is answered 503."""

_COUNT: Final = """
INSERT INTO {table} AS known (key, paid_at) VALUES (%(key)s, clock_timestamp() + %(interval)s)
ON CONFLICT (key) DO UPDATE SET paid_at = greatest(known.paid_at, clock_timestamp()) + %(interval)s
 WHERE known.paid_at <= clock_timestamp() + %(credit)s
RETURNING true
"""
_WAIT_S: Final = """
SELECT extract(epoch FROM paid_at - clock_timestamp() - %(credit)s)::float8 FROM {table} WHERE key = %(key)s
"""
_UNCOUNT: Final = "UPDATE {table} SET paid_at = paid_at - %(interval)s WHERE key = %(key)s"
_PRUNE: Final = """
DELETE FROM {table} WHERE key IN (SELECT key FROM {table} WHERE paid_at < clock_timestamp() FOR UPDATE SKIP LOCKED)
"""


class GuessLimiter:
    """Limits wrong passwords per client. All workers and hosts share one count. Since plugin API 1.3.

    Simultaneous guesses cannot get around the limit. By default, it allows ten wrong guesses, and then one every 30
    seconds. `table` names a table from your migration, such as "myplugin.guesses", with the columns
    `(key bytea PRIMARY KEY, paid_at timestamptz NOT NULL)`. Each wrong guess deletes the rows that have run out.
    """

    def __init__(self, postgres: "Postgres", table: str, limit: RateLimit = GUESSES) -> None:
        self._postgres = postgres
        self._count, self._wait_s, self._uncount, self._prune = (
            statement.format(table=table) for statement in (_COUNT, _WAIT_S, _UNCOUNT, _PRUNE)
        )
        interval = timedelta(seconds=1 / limit.per_s)
        self._times = {"interval": interval, "credit": interval * (limit.burst - 1)}
        self._turns: WeakValueDictionary[bytes, trio.Lock] = WeakValueDictionary()

    async def attempt(self, scope: Scope, thing: str, is_right: Callable[[], Awaitable[bool]]) -> bool:
        """Let a request's client guess once, and return the result of `await is_right()`.

        Each `thing` is counted separately. A guess whose check raises an error counts as wrong.

        Raises:
            HttpProblem: 429 with Retry-After after too many wrong guesses, and 503 if the attempt takes over 30 s.
            ServiceUnavailable, OutcomeUnknown: the database is unreachable.
        """
        key = hashlib.sha256(ascii((thing, client_in(scope))).encode()).digest()
        # In turns, so that many right passwords from one address do not fill the count while they are checked.
        async with self._turns.setdefault(key, trio.Lock()):
            with trio.move_on_after(ATTEMPT_S_MAX, shield=True):
                return await self._attempt(key, is_right)
        raise HttpProblem(503, "the password could not be checked in time", headers={"Retry-After": "1"})

    async def _attempt(self, key: bytes, is_right: Callable[[], Awaitable[bool]]) -> bool:
        values = {"key": key, **self._times}
        if not await self._postgres.fetch_value(self._count, values):
            wait_s = max(1, math.ceil(await self._postgres.fetch_value(self._wait_s, values) or 0))
            detail = f"too many failed attempts from your address; try again in {wait_s} s"
            raise HttpProblem(429, detail, headers={"Retry-After": str(wait_s)})
        if await is_right():
            await self._postgres.execute(self._uncount, values)
            return True
        await self._postgres.execute(self._prune)
        return False
