"""Migrations: each plugin's numbered SQL files, applied once, in order, by whichever host comes first.

A file is `NNNN_name.sql`. It runs in a transaction that also records it in `quartet.migrations`, so it is applied and
recorded, or neither. Every such transaction holds an advisory lock of the plugin's, so hosts that start at once take
turns, and the late ones find the work done. A file that was applied never changes afterwards: what the database records
is compared with the folder before anything runs.

A host refuses a database that has a row in `quartet.migrations` which it does not know. A plugin may list its
*breaking* files, which earlier versions cannot run on. These wait until such hosts are gone (`old_hosts`). The files
after the last of them only add, and are recorded in `quartet.additive_migrations`. A host ignores the rows of that
table that are newer than its files. A later version may list such a file as breaking, and then moves its row.

The SQL names its tables in full (`tide.marks`); the schema with the plugin's name exists when the first file runs.
What cannot run inside a transaction (CREATE INDEX CONCURRENTLY) cannot be a migration.
"""

import hashlib
import re
import zlib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import psycopg
import structlog
import trio
from psycopg import pq, sql

from host.base.errors import HostError
from host.services.old_hosts import SESSION_NAME, WATCH_S, Stop, refuse_old_hosts
from host.services.postgres import Postgres, TrioConnection
from host.services.postgres.client import renamed
from host.services.postgres.queries import Statement
from host.services.postgres.session_needs import session_need
from host.services.postgres.transaction_ends import transaction_use
from host.services.postgres.unavailable import means_unavailable

MIGRATION_TIMEOUT_S = 600.0
"""How long one file may run, and how long a host waits while another one migrates."""

# Lock space of the house ("QRTT"), with the CRC of the plugin's name as second key; 0 is for its own table.
_LOCK_SPACE = 0x51525454
# All statements on a table queue behind a migration that waits for it. This also ends most deadlocks before Postgres
# looks for them, which could fail a request of a running host.
_GIVE_WAY = "SET LOCAL lock_timeout = '200ms'"
_LOCK_PAUSE_S = 1.0
_FILE_NAME = re.compile(r"(?P<number>\d{4})_(?P<name>[a-z0-9][a-z0-9_]*)\.sql")
_PLUGIN_NAME = re.compile(r"[a-z][a-z0-9_]{0,62}")
_ENDS_TRANSACTION = "ends the transaction that it runs in: take COMMIT and ROLLBACK out of it"
# The tables that this transaction has made in the host's schema, which is the default for a role named "quartet".
_STRAY_TABLES = """
    SELECT relname::text FROM pg_class
     WHERE relnamespace = 'quartet'::regnamespace AND relkind IN ('r', 'p') AND age(xmin) = 0 ORDER BY 1
"""
_OWN_TABLE = """
    CREATE TABLE IF NOT EXISTS quartet.migrations (
        plugin text NOT NULL,
        number integer NOT NULL,
        name text NOT NULL,
        sha256 text NOT NULL,
        applied_at timestamptz NOT NULL DEFAULT now(),
        PRIMARY KEY (plugin, number)
    )
"""
# Deleting a plugin's rows of `quartet.migrations` deletes these too.
_ADDITIVE_TABLE = """
    CREATE TABLE IF NOT EXISTS quartet.additive_migrations (
        LIKE quartet.migrations INCLUDING ALL,
        follows integer NOT NULL,
        FOREIGN KEY (plugin, follows) REFERENCES quartet.migrations ON DELETE CASCADE
    )
"""
_RECORD = "INSERT INTO quartet.migrations (plugin, number, name, sha256) VALUES (%s, %s, %s, %s)"
_RECORD_ADDITIVE = """
    INSERT INTO quartet.additive_migrations (plugin, number, name, sha256, follows)
    SELECT plugin, %s, %s, %s, max(number) FROM quartet.migrations WHERE plugin = %s GROUP BY plugin
"""
_RECORD_AS_BREAKING = """
    WITH moved AS (DELETE FROM quartet.additive_migrations WHERE plugin = %s AND name = ANY(%s) RETURNING *)
    INSERT INTO quartet.migrations (plugin, number, name, sha256, applied_at)
    SELECT plugin, number, name, sha256, applied_at FROM moved
"""


log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.migrations")


class _GaveWay(HostError):
    """A file did not get a lock in time, and was rolled back."""


@dataclass(frozen=True, slots=True)
class MigrationFile:
    """One file of the folder. `sql` has its line ends as "\\n", whatever the checkout made of them."""

    number: int
    name: str
    sql: bytes
    sha256: str


@dataclass(frozen=True, slots=True)
class AppliedMigration:
    """One row of `quartet.migrations`, or of `quartet.additive_migrations`."""

    number: int
    name: str
    sha256: str
    is_additive: bool = False


async def migrate(
    postgres: Postgres, plugin: str, folder: Path, breaking: Collection[str] | None = None, watch_s: float = WATCH_S
) -> list[str]:
    """Apply the files of `folder` that are not applied yet; returns their names, in order.

    Any number of hosts may do so at once. Cancelled, it leaves whole files applied and the one it was in undone.
    `breaking` is `PluginInfo.breaking_migrations`, and `watch_s` is how long it looks for old hosts before one of them.

    Raises:
        OldHostConnected: a breaking file is pending, and an earlier version uses the plugin. No file was applied.
        HostError: a file is misnamed, has another's number, fails, ends the transaction, or does not fit what was
            applied before (changed, missing, or numbered below it).
        ServiceUnavailable, OutcomeUnknown: the connection failed; calling again goes on where it stopped.
    """
    if not _PLUGIN_NAME.fullmatch(plugin) or plugin == "quartet":
        raise HostError(f"plugin {plugin!r} cannot have a schema: a name is [a-z][a-z0-9_]* and not 'quartet'")
    files = await trio.to_thread.run_sync(read_migrations, folder)
    if breaking:
        await refuse_old_hosts(postgres, partial(pending_stops, {plugin: breaking}), watch_s)
    done: list[str] = []
    async with renamed(postgres, SESSION_NAME) as own:
        async with own.transaction() as connection:
            await _lock(connection, 0)
            await _create_schema(connection, "quartet")
            await connection.execute(_OWN_TABLE, prepare=False)
            await connection.execute(_ADDITIVE_TABLE, prepare=False)
        while (name := await _apply_patiently(own, plugin, files, breaking)) is not None:
            done.append(name)
    return done


async def pending_stops(breaking: Mapping[str, Collection[str]], connection: TrioConnection[Any]) -> list[Stop]:
    """The first breaking file that is not applied, for each plugin that has a schema already."""
    stops = []
    for plugin, names in breaking.items():
        applied = {row.name for row in await _applied(connection, plugin)}
        if applied and (pending := set(names) - applied):
            stops.append(Stop(plugin, min(pending), len(applied)))
    return stops


def read_migrations(folder: Path) -> list[MigrationFile]:
    """The files of a folder, by number.

    Raises:
        HostError: there is no such folder, a `.sql` file in it is misnamed, or two have the same number.
    """
    try:
        paths = sorted(path for path in folder.iterdir() if path.suffix == ".sql")
    except OSError as error:
        raise HostError(f"the migrations in {folder} cannot be read: {error.strerror}") from error
    files: dict[int, MigrationFile] = {}
    for path in paths:
        match = _FILE_NAME.fullmatch(path.name)
        if match is None:
            raise HostError(f"{path}: a migration is named like 0001_what_it_does.sql")
        text = path.read_bytes().replace(b"\r\n", b"\n")
        number = int(match["number"])
        if number in files:
            raise HostError(f"{path}: {files[number].name} has number {number:04d} already; renumber one of the two")
        files[number] = MigrationFile(number, path.name, text, hashlib.sha256(text).hexdigest())
    return list(files.values())


def ignored_files(folder: Path) -> list[str]:
    """A line for each file that looks like a migration, but does not end in `.sql`. Copies of migrations have none."""
    paths = sorted(folder.glob("[0-9]*"))
    numbers = {path.name[:4] for path in paths if path.suffix == ".sql"}
    return [
        f"{path} is ignored, because the name of a migration ends in .sql"
        for path in paths
        if "sql" in path.name.lower().partition(".")[2] and path.name[:4] not in numbers
    ]


def refuse_transaction_end(plugin: str, file: MigrationFile) -> None:
    """Raise `HostError` if the file would be committed without its record, and so run again at each start."""
    if not transaction_use(file.sql).leaves_one_open:
        raise HostError(f"migration {file.name} of plugin {plugin!r} {_ENDS_TRANSACTION}")


def next_migration(
    plugin: str, files: Sequence[MigrationFile], applied: Sequence[AppliedMigration]
) -> MigrationFile | None:
    """The first file that is not applied yet, None when all are. A later version may have added to the last file.

    Raises:
        HostError: an applied file was changed, renamed or removed, or a new one is numbered below an applied one.
    """
    by_number = {file.number: file for file in files}
    if by_number and by_number.keys() <= {row.number for row in applied}:
        newest = max(by_number)
        applied = [row for row in applied if row.number <= newest or not row.is_additive]
    for row in applied:
        what = f"migration {row.name} of plugin {plugin!r}"
        file = by_number.pop(row.number, None)
        if file is None:
            raise HostError(f"{what} was applied, but its file is missing: restore it, or run a newer version")
        if file.name != row.name:
            raise HostError(f"{what} was applied, but number {row.number:04d} is now {file.name}: restore its name")
        if file.sha256 != row.sha256:
            raise HostError(f"{what} was changed after it was applied: restore it and write a new migration instead")
    if not by_number:
        return None
    first = by_number[min(by_number)]
    if applied and first.number < (last := max(row.number for row in applied)):
        raise HostError(
            f"migration {first.name} of plugin {plugin!r} comes too late: number {last:04d} is applied; "
            f"give it a number above {last:04d}"
        )
    return first


async def _apply_patiently(
    postgres: Postgres, plugin: str, files: Sequence[MigrationFile], breaking: Collection[str] | None
) -> str | None:
    """Apply the next file. It gives way to the locks of running hosts, and tries again."""
    until_s, is_told = trio.current_time() + MIGRATION_TIMEOUT_S, False
    while True:
        try:
            return await _apply_next(postgres, plugin, files, breaking)
        except _GaveWay as error:
            if trio.current_time() >= until_s:
                raise
            if not is_told:
                log.warning("a migration waits for a lock", reason=str(error))
            is_told = True
        await trio.sleep(_LOCK_PAUSE_S)


async def _apply_next(
    postgres: Postgres, plugin: str, files: Sequence[MigrationFile], breaking: Collection[str] | None
) -> str | None:
    """Apply one file, or nothing when all are applied."""
    async with postgres.transaction() as connection:
        await _lock(connection, zlib.crc32(plugin.encode()) or 1)
        applied = await _applied(connection, plugin)
        file = next_migration(plugin, files, applied)
        if newly_breaking := [row.name for row in applied if row.is_additive and row.name in (breaking or ())]:
            await connection.execute(_RECORD_AS_BREAKING, (plugin, newly_breaking))
        if file is None:
            return None
        # Under the plugin's lock: IF NOT EXISTS alone does not survive two at once.
        await _create_schema(connection, plugin)
        await connection.execute(_GIVE_WAY)
        await _run_file(connection, plugin, file)
        # The files on the way to a breaking one keep earlier versions from starting meanwhile.
        if breaking is None or file.name <= max([files[0].name, *breaking]):
            await connection.execute(_RECORD, (plugin, file.number, file.name, file.sha256))
        else:
            await connection.execute(_RECORD_ADDITIVE, (file.number, file.name, file.sha256, plugin))
    return file.name


async def _applied(connection: TrioConnection[Any], plugin: str) -> list[AppliedMigration]:
    """The plugin's rows of both tables, by number. A database of an earlier release lacks the second table."""
    applied = []
    for table in ("quartet.migrations", "quartet.additive_migrations"):
        if await (await connection.execute("SELECT to_regclass(%s) IS NOT NULL", (table,))).fetchone() == (True,):
            cursor = await connection.execute(f"SELECT number, name, sha256 FROM {table} WHERE plugin = %s", (plugin,))
            is_additive = table != "quartet.migrations"
            for number, name, sha256 in await cursor.fetchall():
                applied.append(AppliedMigration(number, name, sha256, is_additive))
    return sorted(applied, key=lambda row: row.number)


async def _create_schema(connection: TrioConnection[Any], name: str) -> None:
    """Create a schema that is missing. IF NOT EXISTS alone needs the right to create schemas even if it exists."""
    cursor = await connection.execute("SELECT FROM pg_namespace WHERE nspname = %s", (name,))
    if not cursor.rowcount:
        await connection.execute(sql.SQL("CREATE SCHEMA IF NOT EXISTS {}").format(sql.Identifier(name)))


async def _run_file(connection: TrioConnection[Any], plugin: str, file: MigrationFile) -> None:
    what = f"migration {file.name} of plugin {plugin!r}"
    refuse_transaction_end(plugin, file)
    # An applied file cannot be changed, so a pooler is no reason to refuse one. What it leaves ends with the session.
    connection.has_changed_session = connection.is_shared and session_need(Statement(file.sql)) is not None
    try:
        await connection.command(file.sql)
        # Deferred constraints speak up here, where the file can be named, and not at COMMIT.
        if connection.pgconn.transaction_status == pq.TransactionStatus.INTRANS:
            await connection.execute("SET CONSTRAINTS ALL IMMEDIATE")
    except psycopg.Error as error:
        # Earlier releases ran a file with "COMMIT; BEGIN;". Another attempt would repeat its first part.
        has_parts = transaction_use(file.sql).ends_it
        if not has_parts and isinstance(error, psycopg.errors.LockNotAvailable | psycopg.errors.DeadlockDetected):
            raise _GaveWay(f"{what} needs a lock that another session holds, such as a backup") from error
        if connection.closed or means_unavailable(error):
            raise
        reason = f"{what} failed{_line_of(error, file.sql)}: {error.diag.message_primary or error}"
        if has_parts:
            reason += ". The statements before its COMMIT may be committed already, so check the database"
        raise HostError(reason) from error
    if connection.pgconn.transaction_status != pq.TransactionStatus.INTRANS:
        raise HostError(f"{what} {_ENDS_TRANSACTION}")
    for (table,) in await (await connection.execute(_STRAY_TABLES)).fetchall():
        remedy = f"name it {plugin}.{table}"
        log.warning("a migration has put a table into the host's schema", migration=what, table=table, remedy=remedy)


async def _lock(connection: TrioConnection[Any], key: int) -> None:
    """Wait for the lock, which the end of the transaction releases. From here on the connection may take its time."""
    connection.response_timeout_s = MIGRATION_TIMEOUT_S
    # The second key is a signed integer for Postgres.
    await connection.execute("SELECT pg_advisory_xact_lock(%s::int, %s::int)", (_LOCK_SPACE, key - (key >> 31 << 32)))


def _line_of(error: psycopg.Error, text: bytes) -> str:
    """Where in the file, when the server said so; it counts characters, from 1."""
    position = error.diag.statement_position
    if position is None:
        return ""
    line = text.decode(errors="replace")[: int(position) - 1].count("\n") + 1
    return f" on line {line}"
