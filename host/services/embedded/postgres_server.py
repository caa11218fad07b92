"""One server process of the embedded Postgres: its settings, its start and its end.

It listens on a unix socket alone, in a directory of mode 0700: only its owner and root can connect.
Plugins are the user `quartet`, owner of the database `quartet` and no superuser, so an SQL injection runs no program.
`fsync` and `synchronous_commit` stay on, because Postgres has the only durable copy of the data.
"""

import contextlib
import math
import os
import re
import signal
import sys
import threading
from collections.abc import AsyncIterator, Mapping
from pathlib import Path

import trio

from host.base.errors import HostError
from host.services.embedded import cluster, wire
from host.services.embedded.binaries import PostgresBinaries
from host.services.embedded.child import Child
from host.services.embedded.cluster import SUPERUSER
from host.services.embedded.directories import ServerDirectories, log
from host.services.embedded.leftovers import Leftovers
from host.services.embedded.supervise import start_process

USER = DATABASE = "quartet"
SOCKET_NAME = ".s.PGSQL.5432"
# Crash recovery replays about max_wal_size at most, and syncs every file first: seconds, minutes on a slow disk.
START_TIMEOUT_S = 180.0
# A start that takes longer says so.
START_NOTICE_S = 5.0
FAST_STOP_TIMEOUT_S = 10.0
# The postmaster itself kills its children five seconds after an immediate shutdown (SIGKILL_CHILDREN_AFTER_SECS).
IMMEDIATE_STOP_TIMEOUT_S = 6.0
_FAST = (signal.SIGINT, FAST_STOP_TIMEOUT_S)
_IMMEDIATE = (signal.SIGQUIT, IMMEDIATE_STOP_TIMEOUT_S)
SETTINGS: Mapping[str, str] = {
    "fsync": "on",
    "synchronous_commit": "on",
    # The default of macOS leaves commits in the drive's cache (postgresql.org/docs/current/wal-reliability.html).
    **({"wal_sync_method": "fsync_writethrough"} if sys.platform == "darwin" else {}),
    "max_connections": "100",
    "shared_buffers": "128MB",
    "max_wal_size": "512MB",
    "min_wal_size": "80MB",
    # Nothing replicates from it: less is written per transaction.
    "wal_level": "minimal",
    "max_wal_senders": "0",
    # Compiling a query costs more than the short ones of the plugins take.
    "jit": "off",
    "log_line_prefix": "%m [%p] %q%u@%d ",
    "log_checkpoints": "off",
    "log_timezone": "UTC",
    "timezone": "UTC",
}
_POLL_S = 0.003
_PING_TIMEOUT_S = 5.0
# SQLSTATEs: the role or the database is missing; too early.
_ROLE_MISSING, _DATABASE_MISSING, _STARTING_UP = "28000", "3D000", "57P03"
_ALREADY_THERE = frozenset({"42710", "42P04"})


async def clear_leftovers(directories: ServerDirectories) -> None:
    """End what an earlier host left running: the postmaster, its backends, pg_upgrade and all that it runs."""
    pattern = rf"^postgres: {directories.token}: |[ \0]cluster_name={directories.token}"
    await Leftovers(directories, re.compile(pattern)).clear(_IMMEDIATE)


class PostgresServer:
    """The `Server` that `Supervisor` keeps up. Its `data` are those in use, unless an upgrade tries others."""

    def __init__(
        self,
        directories: ServerDirectories,
        binaries: PostgresBinaries,
        settings: Mapping[str, str],
        data: Path | None = None,
    ) -> None:
        self.directories = directories
        self.data = data or directories.home / cluster.DATA
        self._binaries = binaries
        self._settings = settings
        self.socket = directories.run_dir / SOCKET_NAME

    async def start(self) -> Child:
        """Make the cluster if there is none, clear leftovers, start, and return once the database answers.

        Raises:
            HostError: with the end of the server's log.
        """
        await clear_leftovers(self.directories)
        if not (self.data / "PG_VERSION").exists():
            unfinished = await cluster.initdb(self.directories, self._binaries)
            unfinished.rename(self.data)
            if self._settings["fsync"] != "off":
                # What initdb left to the kernel (--no-sync) is on the disk soon after; the start need not wait for it.
                threading.Thread(target=os.sync, name="sync new cluster", daemon=True).start()
        self._remove_stale_lock_files()
        return await start_process(self, self._command(), signal.SIGQUIT, self._until_answering, START_TIMEOUT_S)

    async def stop(self, child: Child | None) -> None:
        """Fast shutdown, then immediate, then SIGKILL; backends that are orphaned by then are ended too."""
        how = await child.stop(_FAST, _IMMEDIATE) if child is not None else None
        if child is not None and how not in (None, signal.SIGINT):
            log.warning("postgres (pid %d) needed %s to end; it recovers at its next start", child.pid, how)
        if how is not signal.SIGINT:
            with trio.CancelScope(shield=True):
                await clear_leftovers(self.directories)

    @contextlib.asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run the server for the length of the block, without restarts."""
        child = await self.start()
        try:
            yield
        finally:
            await self.stop(child)

    def _command(self) -> list[str | Path]:
        settings = dict(self._settings) | {
            "listen_addresses": "",
            "port": "5432",
            "unix_socket_directories": str(self.directories.run_dir),
            "unix_socket_permissions": "0700",
            # In every process title: how leftovers are found.
            "cluster_name": self.directories.token,
            "logging_collector": "off",
            "log_destination": "stderr",
        }
        command: list[str | Path] = [self._binaries.folder / "postgres", "-D", self.data]
        for name, value in settings.items():
            command += ["-c", f"{name}={value}"]
        return command

    def _remove_stale_lock_files(self) -> None:
        """Drop the pid files: the lock on the directory is ours, and no process of this cluster runs any more.

        Postgres itself takes any live process with that pid for its own, and in a container small pids come again.
        """
        for path in (self.data / "postmaster.pid", self.socket.with_name(f"{SOCKET_NAME}.lock"), self.socket):
            path.unlink(missing_ok=True)

    async def _until_answering(self, child: Child) -> None:
        """Watch the postmaster's status file, which costs it nothing, then log in once."""
        notice_at = trio.current_time() + START_NOTICE_S
        while not self._is_ready():
            if trio.current_time() > notice_at:
                log.warning("postgres is still starting: %s", self.directories.log_tail())
                notice_at = math.inf
            if child.exit_status is not None:
                raise HostError(
                    f"postgres ended with status {child.exit_status} at its start: {self.directories.log_tail()}"
                )
            await trio.sleep(_POLL_S)
        while True:
            try:
                with trio.fail_after(_PING_TIMEOUT_S):
                    await wire.postgres_session(self.socket, USER, DATABASE)
                return
            except wire.Refused as error:
                if error.code in (_ROLE_MISSING, _DATABASE_MISSING):
                    await self._make_database()
                elif error.code != _STARTING_UP:
                    raise HostError(f"postgres refuses the login of {USER}: {error}") from error
            except OSError, trio.BrokenResourceError, trio.TooSlowError:
                if child.exit_status is not None:
                    raise HostError(f"postgres ended at its start: {self.directories.log_tail()}") from None
            await trio.sleep(_POLL_S)

    def _is_ready(self) -> bool:
        """Line 8 of postmaster.pid (since Postgres 10, utils/pidfile.h) says `ready` once it accepts connections."""
        try:
            lines = (self.data / "postmaster.pid").read_text().splitlines()
        except OSError:
            return False
        return len(lines) >= 8 and lines[7].strip() == "ready"

    async def _make_database(self) -> None:
        """Create the role and the database that a new cluster lacks."""
        for statement in (
            f"CREATE ROLE {USER} LOGIN CREATEDB",
            f"GRANT pg_monitor, pg_signal_backend TO {USER}",
            f"CREATE DATABASE {DATABASE} OWNER {USER}",
        ):
            try:
                await wire.postgres_session(self.socket, SUPERUSER, "postgres", (statement,))
            except wire.Refused as error:
                if error.code not in _ALREADY_THERE:
                    raise HostError(f"cannot make the database {DATABASE}: {error}") from error
