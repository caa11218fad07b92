"""Two Postgres servers under unmodified Patroni, and a poll that sees which of them take writes."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

import psycopg
import trustme

from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user
from plugins.raft.process.local import LocalGroup, free_addresses
from tests.needs import missing
from tests.plugins.raft.clients.installed import PATRONI, PATRONICTL, installed
from tests.plugins.raft.clients.stores import PASSWORD, USER, wait_for

NAMES: Final = ("pg1", "pg2")
TTL_S: Final = 20
"""The least that Patroni accepts."""
POLL_S: Final = 0.05


class Patroni:
    """The servers, by name. Under root they run as an unprivileged user, because Postgres refuses root."""

    def __init__(self, folder: Path, group: LocalGroup, authority: trustme.CA | None) -> None:
        self._folder = folder
        self._owner = server_user()
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        if not self._owner.can_run(installed(PATRONI)):
            missing(f"the user {self._owner.name} cannot reach {PATRONI}; move the checkout, or do not run as root")
        ports = [address.port for address in free_addresses(2 * len(NAMES))]
        self._ports = {name: ports.pop() for name in NAMES}
        etcd3: dict[str, Any] = {"hosts": [url.partition("://")[2] for url in group.urls.values()]}
        if authority is not None:
            authority.cert_pem.write_to_path(folder / "ca.pem")
            etcd3 |= {"protocol": "https", "cacert": str(folder / "ca.pem"), "username": USER, "password": PASSWORD}
        for name in NAMES:
            # JSON is YAML too.
            (folder / f"{name}.yml").write_text(json.dumps(self._configuration(name, etcd3, ports.pop())))
        for path in (folder, *folder.iterdir()):
            os.chown(path, self._owner.uid, self._owner.gid)

    def _configuration(self, name: str, etcd3: dict[str, Any], api_port: int) -> dict[str, Any]:
        api, postgres = f"127.0.0.1:{api_port}", f"127.0.0.1:{self._ports[name]}"
        shared = {
            "ttl": TTL_S,
            "loop_wait": 2,
            "retry_timeout": 9,
            "synchronous_mode": True,
            "postgresql": {"use_pg_rewind": True},
        }
        return {
            "scope": "demo",
            "name": name,
            "etcd3": etcd3,
            "restapi": {"listen": api, "connect_address": api},
            "bootstrap": {"dcs": shared, "initdb": [{"encoding": "UTF8"}, "data-checksums", "no-sync"]},
            "watchdog": {"mode": "off"},
            "postgresql": {
                "listen": postgres,
                "connect_address": postgres,
                "data_dir": str(self._folder / name),
                "bin_dir": str(find_postgres(self._owner, None).folder),
                "pgpass": str(self._folder / f"{name}.pgpass"),
                "authentication": {
                    "superuser": {"username": "postgres", "password": PASSWORD},
                    "replication": {"username": "replicator", "password": PASSWORD},
                },
                "pg_hba": [f"host {database} all 127.0.0.1/32 scram-sha-256" for database in ("all", "replication")],
                "parameters": {"unix_socket_directories": "", "shared_buffers": "16MB"},
                "basebackup": {"checkpoint": "fast"},
            },
        }

    def start(self, name: str) -> None:
        """Start a Patroni, which starts its Postgres."""
        owner = self._owner
        user: dict[str, Any] = {"user": owner.uid, "group": owner.gid, "extra_groups": []} if owner.needs_switch else {}
        with (self._folder / f"{name}.log").open("a") as log:
            self._processes[name] = subprocess.Popen(
                [PATRONI, f"{name}.yml"], cwd=self._folder, env=self._environment(), stdout=log, stderr=log, **user
            )

    def _environment(self) -> dict[str, str]:
        return {"PATH": os.defpath, "HOME": str(self._folder), "LC_ALL": "C"}

    def kill(self, name: str) -> None:
        """kill -9 a Patroni and its Postgres. The other processes of Postgres end with their parent."""
        process = self._processes.pop(name)
        process.kill()
        process.wait()
        with suppress(FileNotFoundError, ProcessLookupError):
            os.kill(int((self._folder / name / "postmaster.pid").read_text().split()[0]), signal.SIGKILL)
            # An init process that reaps no orphans would leave a zombie, which Postgres takes for a running server.
            (self._folder / name / "postmaster.pid").unlink()

    def kill_all(self) -> None:
        """End all that run."""
        for name in list(self._processes):
            self.kill(name)

    def log(self, name: str) -> str:
        """What a Patroni and its Postgres have logged."""
        file = self._folder / f"{name}.log"
        return file.read_text() if file.exists() else ""

    def control(self, *arguments: str) -> str:
        """Run `patronictl`, and return what it prints."""
        command = [PATRONICTL, "-c", self._folder / "pg1.yml", *arguments]
        done = subprocess.run(command, env=self._environment(), capture_output=True, text=True, check=False, timeout=90)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def wait_for_roles(self, primary: str, standby: str) -> None:
        """Wait until `patronictl list` shows these, with the standby as a synchronous one."""
        wanted = {primary: ("Leader", "running"), standby: ("Sync Standby", "streaming")}

        def are_shown() -> bool:
            members = json.loads(self.control("list", "--format", "json"))
            return {member["Member"]: (member["Role"], member["State"]) for member in members} == wanted

        wait_for(f"the roles {wanted}", are_shown)

    def query(self, name: str, statement: str) -> list[tuple[Any, ...]] | None:
        """Run a statement on one server. None says that the server is down, or only reads and cannot do this."""
        address = f"host=127.0.0.1 port={self._ports[name]} user=postgres password={PASSWORD} connect_timeout=5"
        try:
            with psycopg.connect(address, autocommit=True) as connection:
                cursor = connection.execute(statement.encode())
                return cursor.fetchall() if cursor.description else []
        except psycopg.OperationalError, psycopg.errors.ReadOnlySqlTransaction:
            return None

    def is_writable(self, name: str) -> bool:
        """Whether a server hands out a transaction id, which only a primary does."""
        return bool(self.query(name, "SELECT txid_current() WHERE NOT pg_is_in_recovery()"))


class Poll:
    """Asks both servers all the time whether they are writable, and inserts a row wherever that is so."""

    def __init__(self, patroni: Patroni) -> None:
        self.primaries: list[tuple[str, ...]] = []
        """The writable servers of each round."""
        self.committed: list[int] = []
        self._patroni = patroni
        self._is_over = threading.Event()

    @contextmanager
    def running(self) -> Iterator[None]:
        """Poll during the block. Inserts have their own thread, because one may wait long for a standby."""
        threads = [threading.Thread(target=target, daemon=True) for target in (self._look, self._insert)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self._is_over.set()
            for thread in threads:
                thread.join(TTL_S)

    def _look(self) -> None:
        while not self._is_over.wait(POLL_S):
            writable = [name for name in NAMES if self._patroni.is_writable(name)]
            # A handover may fall between two questions. Only a server that is writable before and after overlaps.
            if len(writable) > 1 and not self._patroni.is_writable(writable[0]):
                del writable[0]
            self.primaries.append(tuple(writable))

    def _insert(self) -> None:
        number = 0
        while not self._is_over.wait(POLL_S):
            for name in NAMES:
                number += 1
                if self._patroni.query(name, f"INSERT INTO rows VALUES ({number})") is not None:
                    self.committed.append(number)

    def wait_for_commits(self) -> None:
        """Wait until some further rows are committed."""
        wanted = len(self.committed) + 5
        wait_for("commits", lambda: len(self.committed) >= wanted)


@contextmanager
def patroni_on(group: LocalGroup, authority: trustme.CA | None = None) -> Iterator[Patroni]:
    """Run pg1 as the primary and pg2 as its standby, with an empty table `rows`. The logs are printed at the end."""
    # pytest's own folders are closed to other users.
    folder = Path(tempfile.mkdtemp(prefix="quartet-patroni-"))
    try:
        patroni = Patroni(folder, group, authority)
        try:
            patroni.start("pg1")
            wait_for("a primary", lambda: "initialized a new cluster" in patroni.log("pg1"))
            patroni.start("pg2")
            patroni.wait_for_roles("pg1", "pg2")
            assert patroni.query("pg1", "CREATE TABLE rows (number int PRIMARY KEY)") is not None
            yield patroni
        finally:
            patroni.kill_all()
            for name in NAMES:
                print(f"The log of {name}:\n{patroni.log(name)}")
    finally:
        shutil.rmtree(folder, ignore_errors=True)
