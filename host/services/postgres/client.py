"""`Postgres`: the database as the host lends it to a plugin, a pool and the shortest ways to use it.

What it raises says what became of the statement: `ServiceUnavailable` when it certainly had no effect, `OutcomeUnknown`
when that cannot be known, psycopg's own errors when the server refused it.
"""

import os
import re
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import asdict, replace
from functools import partial
from typing import Any, Self, TypeVar

import psycopg
import trio
from psycopg.abc import Params, Query
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from psycopg.rows import TupleRow

from host.base.errors import HostError, OutcomeUnknown, ServiceError, ServiceUnavailable
from host.services.postgres.connection import TrioConnection
from host.services.postgres.exchange import RESPONSE_TIMEOUT_S, PGresult, ResponseTimeout, row_count
from host.services.postgres.pool import (
    IDLE_CHECK_S,
    LIFETIME_MAX_S,
    WAITERS_MAX,
    ConnectionPool,
    PooledConnection,
    PostgresStatistics,
    one_line,
)
from host.services.postgres.replication import UnconfirmedCommit
from host.services.postgres.unavailable import (
    OUTCOME_UNKNOWN,
    READ_ONLY,
    cannot_write,
    ended_without_effect,
    means_unavailable,
)

T = TypeVar("T")


# `host.services.postgres.exchange` says what is certain after a cancellation.
class Postgres:
    """`ctx.postgres`: a bounded pool of connections on Trio. Queries, parameters, types and errors are psycopg's.

    `execute` and the `fetch_*` methods run one statement in autocommit mode. Within `transaction()`, several statements
    succeed or fail together. Any number of tasks may use the pool at once. A cancelled statement is cancelled on the
    server too, and leaves its connection idle or closed.

    Over TCP, a plugin that blocks the event loop for about 8 s can end the open transactions of its process, because
    Postgres takes the host for [dead](docs/operating/postgres-and-redis.md#locks-of-a-dead-host).
    """

    def __init__(
        self,
        conninfo: str,
        *,
        name: str,
        connections_max: int = 10,
        acquire_timeout_s: float = 5.0,
        response_timeout_s: float = RESPONSE_TIMEOUT_S,
        waiters_max: int = WAITERS_MAX,
        lifetime_max_s: float = LIFETIME_MAX_S,
        idle_check_s: float = IDLE_CHECK_S,
        prepare_threshold: int | None = 5,
        session_conninfo: str | None = None,
    ) -> None:
        """Initialize without opening any connection.

        Args:
            conninfo: a libpq URL or key/value string.
            name: who uses it, for messages and for the server's list of sessions.
            connections_max: connections open at once.
            acquire_timeout_s: how long a caller waits for a connection, one being opened included.
            response_timeout_s: how long it waits for the answer to a statement, which is then cancelled.
            waiters_max: callers that may wait at once.
            lifetime_max_s: the age at which a connection is replaced.
            idle_check_s: after how long unused a connection is checked before it is lent.
            prepare_threshold: after how many runs a statement is prepared on a connection; None is never.
            session_conninfo: where `connection()` leads instead, with a second pool of the same limits. It is for a
                `conninfo` that leads through a transaction pooler.

        Raises:
            HostError: `conninfo` cannot be parsed.
        """
        defaults = {
            "fallback_application_name": f"quartet {name}",
            # Both for TCP alone: the kernel gives up a dead link, also while nobody waits for an answer.
            "tcp_user_timeout": round(response_timeout_s * 1000),
            "keepalives_idle": round(idle_check_s) or 1,
        }
        self.name = name
        make_pool = partial(
            ConnectionPool,
            name=name,
            connections_max=connections_max,
            acquire_timeout_s=acquire_timeout_s,
            response_timeout_s=response_timeout_s,
            waiters_max=waiters_max,
            lifetime_max_s=lifetime_max_s,
            idle_check_s=idle_check_s,
            prepare_threshold=prepare_threshold,
        )
        self._pool = self._session_pool = make_pool(defaults | parse_url(conninfo, name))
        if session_conninfo is not None:
            self._session_pool = make_pool(defaults | parse_url(session_conninfo, name))
        self._conninfo = conninfo
        self._make_apart = partial(
            Postgres,
            name=name,
            acquire_timeout_s=acquire_timeout_s,
            response_timeout_s=response_timeout_s,
            prepare_threshold=prepare_threshold,
            session_conninfo=session_conninfo,
        )

    def apart(self, connections_max: int) -> "Postgres":
        """A second pool to the same server, for a demo that must leave real work alone. Since plugin API 1.3.

        Close it with `aclose`.
        """
        return self._make_apart(self._conninfo, connections_max=connections_max)

    @property
    def conninfo(self) -> str:
        """The database's URL, for a library's own connections. It may contain a password. Since plugin API 1.5."""
        return self._conninfo

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.aclose()

    async def execute(self, query: Query, params: Params | None = None) -> int:
        """Run a statement, and return how many rows it affected or found. A statement such as CREATE gives -1.

        Raises:
            ServiceUnavailable: there was no connection in time, or the server is shutting down, full or read-only.
                Nothing was done.
            OutcomeUnknown: the connection was lost after the statement was sent, or the synchronous standby did not
                confirm the commit.
            psycopg.Error: the server refused the statement, which had no effect. A write in a transaction that you made
                read-only yourself raises `ReadOnlySqlTransaction`.
        """
        return await self._run(query, params, _count_rows)

    async def fetch_all(self, query: Query, params: Params | None = None) -> list[TupleRow]:
        """Run a statement and return its rows. Raises as `execute` does."""
        return await self._run(query, params, _read_all)

    async def fetch_one(self, query: Query, params: Params | None = None) -> TupleRow | None:
        """Run a statement and return its first row, None when there is none. Raises as `execute` does."""
        return await self._run(query, params, _read_first)

    async def fetch_value(self, query: Query, params: Params | None = None) -> Any:
        """Run a statement and return the first column of its first row, None when there is none.

        Raises as `execute` does.
        """
        row = await self.fetch_one(query, params)
        return None if row is None else row[0]

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[TrioConnection[TupleRow]]:
        """Lend a connection inside BEGIN … COMMIT (READ COMMITTED). An error or a cancellation rolls back.

        `connection.transaction()` makes a savepoint, and `raise psycopg.Rollback()` leaves without committing. Session
        settings outlive the block, so use SET LOCAL. A cancellation does not interrupt a COMMIT that was sent, so
        `Cancelled` means that nothing was committed.

        Raises:
            ServiceUnavailable: there is no connection, it was lost before COMMIT, or the server cannot do it now.
                Nothing was committed.
            OutcomeUnknown: the connection was lost after COMMIT was sent.
            psycopg.Error: the server refused a statement or COMMIT. Nothing was committed.
        """
        connection = self._pool.acquire_nowait() or await self._pool.acquire()
        try:
            try:
                connection.is_lent_for_transaction = True
                async with connection.transaction():
                    yield connection
            finally:
                connection.is_lent_for_transaction = connection.has_changed_session = False
                self._pool.restore(connection)
        except BaseException as error:
            await _release_failed(self._pool, connection, error, in_transaction=True)
            raise
        self._pool.release(connection)

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[TrioConnection[TupleRow]]:
        """Lend a connection in autocommit mode, for LISTEN, COPY, cursors and session settings.

        Session settings, subscriptions, cursors and advisory locks end with the block, which costs a round trip.

        A lent connection has the methods of psycopg's `AsyncConnection`: `execute`, `cursor`, `transaction`,
        `pipeline`, `notifies`, and COPY by `cursor().copy()`. Instead of `tpc_*`, run `PREPARE TRANSACTION` as a
        statement. Instead of `TypeInfo.fetch`, make `TypeInfo(name, oid, array_oid)` from a row of `pg_type`.

        A transaction pooler, such as PgBouncer, may give each transaction a different database session. Behind such a
        pooler, this method keeps one session only if the operator has set `[postgres] session_url`. Without a session,
        the host refuses the following SQL before it is sent, with an error that is both a `HostError` and psycopg's
        `NotSupportedError`:

        - `SET`, `RESET`, `set_config(…, false)`, temporary tables, cursors `WITH HOLD` and `PREPARE` work only in
          `transaction()` and in migrations. There they last to the end of the block, and cost a new connection.
          `SET LOCAL` and `ON COMMIT DROP` work everywhere.
        - `currval()` and `lastval()` work only in a transaction. `RETURNING` works everywhere.
        - `LISTEN` and `pg_advisory_lock` are refused. `NOTIFY` and `pg_advisory_xact_lock` work everywhere.

        The host reads the statement's text and the bodies of `DO` blocks. It cannot see what a stored function or
        dynamic SQL does to the session. Otherwise, statements raise as in `execute`.
        """
        pool = self._session_pool
        connection = pool.acquire_nowait() or await pool.acquire()
        try:
            try:
                yield connection
            finally:
                await pool.reset_session(connection)
        except BaseException as error:
            await _release_failed(pool, connection, error)
            raise
        pool.release(connection)

    async def require_reachable(self) -> None:
        """Return if the server answers, also when all connections are busy. Raises `ServiceUnavailable` otherwise."""
        await self._pool.require_reachable()

    async def aclose(self) -> None:
        """Close a pool from `apart`, and refuse the waiting callers. Lent connections close on their return."""
        self._pool.close()
        self._session_pool.close()
        await trio.lowlevel.cancel_shielded_checkpoint()

    def statistics(self) -> PostgresStatistics:
        """The pool's counters. With `session_url`, they are the sums of both pools."""
        first = self._pool.statistics()
        if self._session_pool is self._pool:
            return first
        second = asdict(self._session_pool.statistics())
        sums: dict[str, Any] = {key: getattr(first, key) + count for key, count in second.items() if type(count) is int}
        return replace(first, **sums)

    async def _run(self, query: Query, params: Params | None, read: Callable[[PooledConnection, PGresult], T]) -> T:
        """Run a statement in autocommit mode, and read its first result."""
        connection = self._pool.acquire_nowait() or await self._pool.acquire()
        try:
            found = read(connection, (await connection.perform(connection.to_statement(query, params)))[0])
        except BaseException as error:
            await _release_failed(self._pool, connection, error)
            raise
        self._pool.release(connection)
        return found


def withhold(postgres: Postgres, reason: str) -> None:
    """Make all statements raise `ServiceUnavailable(reason)`; "" ends this. No connection may be lent at the time."""
    for pool in (postgres._pool, postgres._session_pool):
        pool.refusal = reason
        pool.replace_all()


async def require_writes(postgres: Postgres) -> None:
    """Raise `ServiceUnavailable` from a write that the disk refused until a trial write of a megabyte succeeds."""
    if postgres._pool.has_failed_write or postgres._session_pool.has_failed_write:
        postgres._pool.has_failed_write = postgres._session_pool.has_failed_write = False
        # While the disk is full, the trial sets the flag again. A temporary table adds almost nothing to the WAL.
        with suppress(psycopg.Error, ServiceError):
            await postgres.execute("CREATE TEMP TABLE quartet_check ON COMMIT DROP AS SELECT generate_series(1, 30000)")
        raise ServiceUnavailable("writes to Postgres fail, because its disk is full or broken")


def renamed(postgres: Postgres, name: str) -> Postgres:
    """A new pool of one connection, which the server lists as `name` whatever the URL says. The caller closes it."""
    return postgres._make_apart(make_conninfo(postgres._conninfo, application_name=name), connections_max=1)


def has_operators_name(postgres: Postgres) -> bool:
    """Whether the operator has chosen the name under which the server lists the pool's sessions."""
    return bool(parse_url(postgres._conninfo, postgres.name).get("application_name") or os.environ.get("PGAPPNAME"))


def parse_url(conninfo: str, name: str) -> dict[str, Any]:
    """The parameters of a libpq URL or key/value string, for the user `name`.

    Raises:
        HostError: it is malformed.
    """
    try:
        return conninfo_to_dict(conninfo)
    except (psycopg.Error, UnicodeError) as error:
        # libpq quotes the part that it cannot read, which may be the password.
        reason = re.sub(r'".*"', '"…"', one_line(error))
        raise HostError(f"the Postgres URL of {name!r} cannot be used: it is malformed ({reason})") from None


async def _release_failed(
    pool: ConnectionPool, connection: PooledConnection, error: BaseException, *, in_transaction: bool = False
) -> None:
    """Take a connection back after an error, and say what became of the last statement.

    Raises:
        ServiceUnavailable, OutcomeUnknown: that is what the error means.
    """
    if not isinstance(error, psycopg.Error):
        pool.release(connection)
        pool.cancelled_total += isinstance(error, trio.Cancelled)
        return
    was_lost, was_committing = connection.closed, connection.is_committing
    is_unavailable = means_unavailable(error)
    pool.has_failed_write |= cannot_write(error)
    if error.sqlstate == READ_ONLY and not was_lost:
        is_unavailable = await pool.is_read_only(connection)
    pool.release(connection)
    if isinstance(error, UnconfirmedCommit):
        raise OutcomeUnknown(f"postgres {pool.name!r}: {error}") from error
    may_be_done = was_lost and (was_committing or not in_transaction)
    if error.sqlstate in OUTCOME_UNKNOWN or (may_be_done and not ended_without_effect(error)):
        what = "COMMIT" if in_transaction else "the statement"
        reason = f"the connection was lost after {what} was sent: {one_line(error)}"
        raise OutcomeUnknown(f"postgres {pool.name!r}: {reason}") from error
    if was_lost or is_unavailable or isinstance(error, ResponseTimeout):
        raise ServiceUnavailable(f"postgres {pool.name!r}: nothing was done: {one_line(error)}") from error


def _count_rows(connection: PooledConnection, result: PGresult) -> int:
    return row_count(result)


def _read_all(connection: PooledConnection, result: PGresult) -> list[TupleRow]:
    return connection.adaptation.load(result, 0, result.ntuples)


def _read_first(connection: PooledConnection, result: PGresult) -> TupleRow | None:
    rows = connection.adaptation.load(result, 0, min(result.ntuples, 1))
    return rows[0] if rows else None
