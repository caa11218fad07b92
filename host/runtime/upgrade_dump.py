"""Dumps the embedded database before the first migration of an upgrade that earlier versions cannot start on.

The database records each dump, so an interrupted upgrade goes on without a second one. A dump lacks its own record,
so an upgrade after a restore makes a new dump.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, Final

import structlog
import trio

from host.base.data_dir import reason
from host.base.durable import sync_file, sync_folder
from host.base.errors import HostError
from host.config.settings import Settings
from host.loader.discovery import LoadedPlugin
from host.loader.inventory import take_inventory
from host.runtime.external_servers import users_of
from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user
from host.services.migrations import MIGRATION_TIMEOUT_S, pending_stops, read_migrations
from host.services.old_hosts import refuse_old_hosts
from host.services.postgres import Postgres, TrioConnection

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

PG_DUMP_OPTIONS: Final = ("--format=custom", "--no-owner", "--encoding=UTF8")
_UNFINISHED: Final = "before-upgrade.part"
_TAKE_TURN: Final = "SELECT pg_advisory_xact_lock(hashtext('quartet.upgrade_dumps'))"
_HAS_TABLE: Final = "SELECT FROM pg_tables WHERE schemaname = 'quartet' AND tablename = 'upgrade_dumps'"
_TABLE: Final = """
    CREATE TABLE IF NOT EXISTS quartet.upgrade_dumps (
        file text PRIMARY KEY,
        migrations text[] NOT NULL,
        made_at timestamptz NOT NULL DEFAULT now()
    )"""
# While no migration is applied, the earlier version can run again and make the dump stale. The hour keeps a host that
# restarts in a loop from filling the disk.
_DUMPS_OF_UPGRADE: Final = """
    SELECT file FROM quartet.upgrade_dumps
     WHERE migrations @> %s::text[]
       AND (made_at < (SELECT max(applied_at) FROM quartet.migrations) OR made_at > now() - interval '1 hour')
     ORDER BY made_at DESC"""
_RECORD: Final = "INSERT INTO quartet.upgrade_dumps (file, migrations) VALUES (%s, %s)"


async def dump_before_breaking_migrations(url: str, data_dir: Path, plugins: Sequence[LoadedPlugin]) -> None:
    """Write a dump into `data_dir` if one of the plugins has a breaking migration pending, and this upgrade has none.

    Raises:
        HostError: the dump failed. The caller must then migrate nothing.
    """
    breaking = _breaking_files(plugins)
    async with Postgres(url, name="migrations") as postgres, postgres.transaction() as connection:
        connection.response_timeout_s = MIGRATION_TIMEOUT_S
        await connection.execute(_TAKE_TURN)
        if not (stops := await pending_stops(breaking, connection)):
            return
        migrations = [f"{stop.plugin}/{name}" for stop in stops for name in breaking[stop.plugin]]
        file = await _earlier_dump(connection, data_dir, migrations)
        if file is None:
            log.info("dumping the database before the upgrade", reason=str(stops[0]))
            file = await _dump(url, data_dir)
            await connection.execute(_TABLE)
            await connection.execute(_RECORD, (file.name, migrations))
    log.info("the database from before the upgrade is saved; `quartet restore` takes this file", file=str(file))


async def dump_before_command(url: str, settings: Settings, plugin: LoadedPlugin) -> None:
    """Do the same for a plugin's command, which migrates only that plugin. The dump also serves the host's next start.

    Raises:
        OldHostConnected: an earlier version still runs, so a dump would be stale at the upgrade.
        HostError: the dump failed.
    """
    async with Postgres(url, name="migrations") as postgres:
        async with postgres.transaction() as connection:
            if not await pending_stops(_breaking_files([plugin]), connection):
                return
        declared = {plugin.name: plugin.info.breaking_migrations or ()}
        await refuse_old_hosts(postgres, partial(pending_stops, declared), watch_s=0)
    enabled = users_of("postgres", take_inventory(settings))
    await dump_before_breaking_migrations(url, settings.data.dir.absolute(), [*enabled, plugin])


def _breaking_files(plugins: Sequence[LoadedPlugin]) -> dict[str, Collection[str]]:
    """By plugin. Each file of a plugin that declares nothing counts as breaking."""
    found: dict[str, Collection[str]] = {}
    for plugin in plugins:
        if plugin.info.breaking_migrations is not None:
            found[plugin.name] = plugin.info.breaking_migrations
        elif plugin.info.migrations is not None:
            # The plugin's own start reports a folder that cannot be read.
            with suppress(HostError):
                found[plugin.name] = [file.name for file in read_migrations(plugin.info.migrations)]
    return found


async def _earlier_dump(connection: TrioConnection[Any], data_dir: Path, migrations: list[str]) -> Path | None:
    """The dump that an earlier attempt at these migrations has made, if the file is still there."""
    if not (await connection.execute(_HAS_TABLE)).rowcount:
        return None
    rows = await (await connection.execute(_DUMPS_OF_UPGRADE, (migrations,))).fetchall()
    return next((data_dir / name for (name,) in rows if (data_dir / name).is_file()), None)


async def _dump(url: str, data_dir: Path) -> Path:
    """Write a new file that only its owner can read. It gets its name once it is complete and durable."""
    programs = (await trio.to_thread.run_sync(find_postgres, server_user(), None)).folder
    command = [str(programs / "pg_dump"), *PG_DUMP_OPTIONS, "--dbname", url]
    file = data_dir / f"before-upgrade-{datetime.now(UTC):%Y%m%dT%H%M%SZ}.dump"
    unfinished = data_dir / _UNFINISHED
    try:
        # A killed host may have left this file, and its pg_dump may still write to it.
        unfinished.unlink(missing_ok=True)
        unfinished.touch(mode=0o600, exist_ok=False)
        with unfinished.open("wb") as output:
            done = await trio.run_process(command, stdout=output, capture_stderr=True, check=False)
            if done.returncode:
                raise _failure(data_dir, done.stderr.decode(errors="replace").strip() or "pg_dump was killed")
            await trio.to_thread.run_sync(sync_file, output.fileno())
        # Unlike a rename, a link never replaces a file.
        file.hardlink_to(unfinished)
        await trio.to_thread.run_sync(sync_folder, data_dir)
    except OSError as error:
        raise _failure(data_dir, reason(error)) from error
    finally:
        with suppress(OSError):
            unfinished.unlink()
    return file


def _failure(data_dir: Path, cause: str) -> HostError:
    return HostError(
        f"the database cannot be dumped before the upgrade, so nothing was migrated: {cause} — make room for a dump "
        f"in {data_dir}, and try again. See /-/manual/operating/upgrades#database-migrations"
    )
