"""Real Postgres servers on loopback that can be killed, frozen and promoted.

The calls block, and need no pytest. They find a server's processes in Linux's /proc.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

import psycopg

from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user
from tests.ports import free_port
from tests.waiting import wait_until

PATIENCE_S: Final = 90.0
"""The longest wait for a server to start, to end or to change its role."""

# No test cuts the power, so the data need not reach the disk.
_SETTINGS: Final = {"fsync": "off", "shared_buffers": "16MB", "wal_retrieve_retry_interval": "100ms"}


class PostgresServer:
    """One server on 127.0.0.1. Its superuser `quartet` needs no password, and its log is the file `log`."""

    def __init__(self, folder: Path, port: int, settings: Mapping[str, str]) -> None:
        self.port = port or free_port()
        self.url = f"postgresql://quartet@127.0.0.1:{self.port}/postgres"
        self.data = folder / "data"
        self.log = folder / "log"
        self._settings = {**_SETTINGS, **settings}
        self._process: subprocess.Popen[Any] | None = None

    def start(self) -> None:
        """Start the server, also after `kill`, and wait until it takes connections."""
        words = [str(_programs() / "postgres"), "-D", str(self.data), "-p", str(self.port), "-h", "127.0.0.1", "-k", ""]
        words += [f"--{name}={value}" for name, value in self._settings.items()]
        with self.log.open("ab") as log:
            process = self._process = subprocess.Popen(words, stdout=log, stderr=log, cwd="/", **_as_owner())

        def is_ready() -> bool:
            assert process.poll() is None, f"Postgres ended at its start:\n{self.log.read_text()[-2000:]}"
            with contextlib.suppress(psycopg.OperationalError):
                return bool(self.sql("SELECT 1"))
            return False

        wait_until(is_ready, "Postgres takes connections")

    def kill(self) -> None:
        """End all its processes with SIGKILL, also frozen ones."""
        if self._process is None:
            return
        children = self._signal(signal.SIGSTOP)
        self._signal(signal.SIGKILL, children)
        self._process.wait()
        self._process = None
        wait_until(lambda: all(_status(pid)[0] == "Z" for pid in children), "the processes of Postgres have ended")
        # Only an orderly end, or the next start, would free the small System V segment that this file names.
        with contextlib.suppress(OSError, IndexError):
            segment = (self.data / "postmaster.pid").read_text().splitlines()[6].split()[1]
            subprocess.run(["ipcrm", "-m", segment], capture_output=True, check=False)

    def freeze(self) -> None:
        """Stop all its processes. The kernel still accepts connections and data, and nobody answers."""
        self._signal(signal.SIGSTOP)

    def thaw(self) -> None:
        """Undo `freeze`."""
        self._signal(signal.SIGCONT)

    def sql(self, query: str, params: tuple[Any, ...] | None = None) -> list[tuple[Any, ...]]:
        """Run a statement with psycopg's own connection, and return its rows."""
        with psycopg.connect(self.url, autocommit=True, connect_timeout=int(PATIENCE_S)) as connection:
            cursor = connection.execute(query.encode(), params)
            return cursor.fetchall() if cursor.description else []

    def configure(self, name: str, value: str) -> None:
        """Change a setting that needs no restart, and wait until new sessions have it. Give it as SHOW prints it."""
        self.sql(f"ALTER SYSTEM SET {name} = '{value}'")
        self.sql("SELECT pg_reload_conf()")
        wait_until(lambda: self.sql(f"SHOW {name}") == [(value,)], f"{name} is {value!r}")

    def promote(self) -> None:
        """Make this standby a primary, and wait until it takes writes."""
        self.sql("SELECT pg_promote(wait => false)")
        wait_until(lambda: self.sql("SELECT pg_is_in_recovery()") == [(False,)], "the standby is promoted")

    def _signal(self, number: signal.Signals, children: list[int] | None = None) -> list[int]:
        """Signal the postmaster and then its children, each of which has a process group of its own."""
        assert self._process is not None, "the server does not run"
        self._process.send_signal(number)
        if children is None:
            pids = [int(name) for name in os.listdir("/proc") if name.isdigit()]
            children = [pid for pid in pids if _status(pid)[1] == self._process.pid]
        for pid in children:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        return children


@dataclass(frozen=True)
class ReplicatedPostgres:
    """A primary and its standby. The names stay after `promote`."""

    primary: PostgresServer
    standby: PostgresServer

    @property
    def url(self) -> str:
        """The URL of both servers, which leads to the primary."""
        hosts = f"127.0.0.1:{self.primary.port},127.0.0.1:{self.standby.port}"
        return f"postgresql://quartet@{hosts}/postgres?target_session_attrs=primary"

    def promote(self) -> None:
        """Make the standby a primary that waits for no standby. Kill or freeze the old primary first."""
        self.standby.promote()


@contextlib.contextmanager
def postgres_server(port: int = 0, settings: Mapping[str, str] | None = None) -> Iterator[PostgresServer]:
    """Run a new server with these settings. Port 0 means a free one."""
    with _server(port, settings) as server:
        _run("initdb", "-N", "-A", "trust", "-U", "quartet", "-E", "UTF8", "--no-locale", server.data)
        server.start()
        yield server


@contextlib.contextmanager
def standby_of(
    primary: PostgresServer, port: int = 0, settings: Mapping[str, str] | None = None
) -> Iterator[PostgresServer]:
    """Run a synchronous standby. The primary's commits wait for it, also after the block."""
    with _server(port, settings) as standby:
        _run("pg_basebackup", "-d", primary.url, "-D", standby.data, "-R", "-N", "-c", "fast")
        with (standby.data / "postgresql.auto.conf").open("a") as file:
            file.write("synchronous_standby_names = ''\n")
        standby.start()
        primary.configure("synchronous_standby_names", "*")
        synchronous = "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync' AND state = 'streaming'"
        wait_until(lambda: bool(primary.sql(synchronous)), "the standby is synchronous")
        yield standby


@contextlib.contextmanager
def replicated_postgres(
    ports: tuple[int, int] = (0, 0), settings: Mapping[str, str] | None = None
) -> Iterator[ReplicatedPostgres]:
    """Run a new primary with a synchronous standby."""
    with postgres_server(ports[0], settings) as primary, standby_of(primary, ports[1], settings) as standby:
        yield ReplicatedPostgres(primary, standby)


@contextlib.contextmanager
def _server(port: int, settings: Mapping[str, str] | None) -> Iterator[PostgresServer]:
    folder = Path(tempfile.mkdtemp(prefix="quartet-postgres-"))
    server = PostgresServer(folder, port, settings or {})
    try:
        owner = server_user()
        if owner.needs_switch:
            os.chown(folder, owner.uid, owner.gid)
        yield server
    finally:
        server.kill()
        shutil.rmtree(folder, ignore_errors=True)


def _run(program: str, *words: str | Path) -> None:
    done = subprocess.run([_programs() / program, *words], capture_output=True, cwd="/", check=False, **_as_owner())
    assert done.returncode == 0, f"{program} failed:\n{done.stderr.decode()}"


def _status(pid: int) -> tuple[str, int]:
    """The letter of a process's state, and its parent. A process that is gone counts as a zombie ("Z")."""
    try:
        state, parent, *_ = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError, ValueError:
        return "Z", 0
    return state, int(parent)


@cache
def _programs() -> Path:
    return find_postgres(server_user(), None).folder


def _as_owner() -> dict[str, Any]:
    owner = server_user()
    return {"user": owner.uid, "group": owner.gid, "extra_groups": []} if owner.needs_switch else {}
