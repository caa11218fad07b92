"""Moving the embedded data to a newer major version of PostgreSQL, while the version that made them is still there.

pg_upgrade copies the data into a new cluster beside them; if it fails, `sql_copy` tries. The copy is opened once, and
only then takes their place by renames (see `cluster`): whatever fails before that, and a kill at any moment, leaves the
data as they were.
"""

import contextlib
import os
import shutil
from collections.abc import Mapping
from pathlib import Path

import trio

from host.base.crashes import unwrap_single_error
from host.base.errors import HostError
from host.services.embedded import cluster, wire
from host.services.embedded.binaries import PostgresBinaries
from host.services.embedded.child import run_tool
from host.services.embedded.directories import ServerDirectories, log, make_private
from host.services.embedded.postgres_server import DATABASE, PostgresServer, clear_leftovers
from host.services.embedded.sql_copy import copy_as_sql

# What the new cluster needs beside the copied data: its own catalogs, and its write-ahead log while it is filled.
NEW_CLUSTER_BYTES = 256 << 20
PROGRESS_S = 5.0
_MB = 1_000_000
# pg_upgrade puts paths into command lines of a shell, between quotes, as they are.
_UNSAFE_IN_PATHS = frozenset("\"'$`\\")
# Where the reports of a pg_upgrade that failed are kept, in the home.
_REPORTS = "pg_upgrade_failed"


async def upgrade(
    directories: ServerDirectories, settings: Mapping[str, str], old: PostgresBinaries, new: PostgresBinaries
) -> None:
    """Have `new` open the data that `old` made. The data as they were stay until `cluster.discard_replaced`.

    Raises:
        HostError: it cannot be done; nothing has changed.
    """
    data = directories.home / cluster.DATA
    if unsafe := _UNSAFE_IN_PATHS.intersection(f"{data}{directories.run_dir}"):
        raise HostError(
            f"pg_upgrade cannot work in {directories.home}, whose name has {' '.join(sorted(unsafe))} in it"
        )
    size = await trio.to_thread.run_sync(_bytes_in, data)
    _check_room(directories.home, size + NEW_CLUSTER_BYTES)
    log.info("upgrading the embedded database, %d MB, from PostgreSQL %s to %s", size // _MB, old.version, new.version)
    # Its end is a clean one, which pg_upgrade asks for, and after a crash recovers the data first.
    await _open_once(PostgresServer(directories, old, settings))
    cluster.discard_replaced(directories.home)
    try:
        unfinished = cluster.unfinished_folder(directories.home)
        with unwrap_single_error():
            async with trio.open_nursery() as nursery:
                nursery.start_soon(_tell_progress, unfinished, size)
                await _copy(directories, settings, old, new, size)
                nursery.cancel_scope.cancel("the copy has ended")
        await _open_once(PostgresServer(directories, new, settings, unfinished), "ANALYZE")
        cluster.replace(directories.home, unfinished)
    except OSError as error:
        raise HostError(f"{error}") from error
    finally:
        cluster.recover(directories.home)
    log.info("the embedded database is upgraded to PostgreSQL %s", new.version)


def _check_room(home: Path, needed_bytes: int) -> None:
    free = shutil.disk_usage(home).free
    if free < needed_bytes:
        raise HostError(f"this needs {needed_bytes // _MB} MB free in {home}, and there are {free // _MB} MB")


async def _copy(
    directories: ServerDirectories, settings: Mapping[str, str], old: PostgresBinaries, new: PostgresBinaries, size: int
) -> None:
    """Copy the data, which have `size` bytes, into a new cluster in the unfinished folder."""
    unfinished = await cluster.initdb(directories, new)
    # pg_upgrade writes a script into its directory, which deletes the old data.
    scratch = unfinished.with_name(f"{unfinished.name}-scratch")
    make_private(scratch, directories.owner)
    try:
        await _run_pg_upgrade(directories, settings, old, new, unfinished, scratch)
    except HostError as first:
        log.info("pg_upgrade cannot copy these data, so they are copied as SQL")
        try:
            await trio.to_thread.run_sync(shutil.rmtree, unfinished)
            # The script needs about as much room as the data.
            _check_room(directories.home, 2 * size + NEW_CLUSTER_BYTES)
            await cluster.initdb(directories, new)
            await copy_as_sql(directories, settings, old, new, unfinished, scratch)
        except HostError as second:
            raise HostError(f"{first}; the copy as SQL failed too: {second}") from second
    shutil.rmtree(directories.home / _REPORTS, ignore_errors=True)


async def _open_once(server: PostgresServer, *statements: str) -> None:
    """Start the server, run the statements in the database as its superuser, and stop it cleanly."""
    async with server.running():
        try:
            await wire.postgres_session(server.socket, cluster.SUPERUSER, DATABASE, statements)
        except (OSError, trio.BrokenResourceError, wire.Refused) as error:
            raise HostError(f"postgres was lost while it was tried: {error}") from error


async def _run_pg_upgrade(
    directories: ServerDirectories,
    settings: Mapping[str, str],
    old: PostgresBinaries,
    new: PostgresBinaries,
    unfinished: Path,
    scratch: Path,
) -> None:
    named = f"-c cluster_name={directories.token}"
    command: list[str | Path] = [
        new.folder / "pg_upgrade", "--old-bindir", old.folder, "--new-bindir", new.folder,
        "--old-datadir", directories.home / cluster.DATA, "--new-datadir", unfinished, "--username", cluster.SUPERUSER,
        "--old-port", "5432", "--new-port", "5432", "--socketdir", directories.run_dir,
        "--old-options", named, "--new-options", named,
    ]  # fmt: skip
    if settings["fsync"] == "off":
        command.append("--no-sync")
    try:
        status = await run_tool(command, directories, scratch)
    finally:
        # What it started has sessions of its own.
        with trio.CancelScope(shield=True):
            await clear_leftovers(directories)
    if status != 0:
        reports = directories.home / _REPORTS
        shutil.rmtree(reports, ignore_errors=True)
        with contextlib.suppress(FileNotFoundError):
            (unfinished / "pg_upgrade_output.d").rename(reports)
        raise HostError(f"pg_upgrade failed: {directories.log_tail()} and {reports}")


async def _tell_progress(unfinished: Path, size: int) -> None:
    while True:
        await trio.sleep(PROGRESS_S)
        new = await trio.to_thread.run_sync(_bytes_in, unfinished)
        log.info("upgrading the embedded database: the new data have %d MB, the old %d MB", new // _MB, size // _MB)


def _bytes_in(folder: Path) -> int:
    """The size of all files below, which come and go while a server runs."""
    total = 0
    for directory, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.lstat(os.path.join(directory, name)).st_size
    return total
