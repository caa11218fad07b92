"""A real PgBouncer on loopback, before a given Postgres. The calls block, and need no pytest.

The variable TEST_PGBOUNCER names another program than the installed one, such as a newer release.
"""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

import psycopg
from psycopg.conninfo import conninfo_to_dict
from psycopg.rows import dict_row

from host.services.embedded.owner import server_user
from tests.ports import free_port
from tests.servers.postgres import PATIENCE_S
from tests.waiting import wait_until

_OPTIONS: Final = {"pool_mode": "transaction", "default_pool_size": 3, "max_client_conn": 500}


class PgBouncer:
    """One PgBouncer on 127.0.0.1 for all databases of a server. Its clients need no password.

    Attributes:
        url: the database of the server's URL, through PgBouncer.
        log: the file of its log.
    """

    def __init__(self, folder: Path, server_url: str, port: int, options: dict[str, str | int]) -> None:
        self.port = port or free_port()
        self.log = folder / "log"
        self._folder = folder
        self._server = conninfo_to_dict(server_url)
        self._options = _OPTIONS | options
        self._process: subprocess.Popen[bytes] | None = None
        self.url = self.url_of(server_url)

    def url_of(self, server_url: str) -> str:
        """The URL through PgBouncer of another database or user of the same server."""
        parameters = conninfo_to_dict(server_url)
        user, database = (quote(str(parameters[key]), safe="") for key in ("user", "dbname"))
        return f"postgresql://{user}@127.0.0.1:{self.port}/{database}"

    def start(self) -> None:
        """Start it, also after `kill`, and wait until it takes connections."""
        found = program()
        assert found is not None, "there is no pgbouncer on this machine: apt install pgbouncer"
        owner = server_user()
        user: dict[str, Any] = {"user": owner.uid, "group": owner.gid, "extra_groups": []} if owner.needs_switch else {}
        with self.log.open("ab") as log:
            process = self._process = subprocess.Popen([found, self._write()], stdout=log, stderr=log, cwd="/", **user)

        def is_ready() -> bool:
            assert process.poll() is None, f"PgBouncer ended at its start:\n{self.log.read_text()[-2000:]}"
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port), PATIENCE_S):
                return True
            return False

        wait_until(is_ready, "PgBouncer takes connections")

    def kill(self) -> None:
        """End it with SIGKILL, also when it is frozen."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    def freeze(self) -> None:
        """Stop it. The kernel still accepts connections and data, and nobody answers."""
        assert self._process is not None, "PgBouncer does not run"
        self._process.send_signal(signal.SIGSTOP)

    def thaw(self) -> None:
        """Undo `freeze`."""
        assert self._process is not None, "PgBouncer does not run"
        self._process.send_signal(signal.SIGCONT)

    def admin(self, command: str) -> list[dict[str, Any]]:
        """Run a command of its console, such as SHOW POOLS or RECONNECT, and return the rows."""
        url = f"postgresql://{self._server['user']}@127.0.0.1:{self.port}/pgbouncer"
        with psycopg.connect(url, autocommit=True, connect_timeout=int(PATIENCE_S)) as connection:
            cursor = connection.cursor(row_factory=dict_row).execute(command.encode())
            return cursor.fetchall() if cursor.description else []

    def configure(self, **options: str | int) -> None:
        """Change options of the section [pgbouncer] while it runs."""
        self._options |= options
        self._write()
        self.admin("RELOAD")

    def point_at(self, server_url: str) -> None:
        """Lead to another server from now on, as an operator does after a failover.

        Connections to the old server end when their transactions do. With a silent one, `query_timeout` ends them.
        """
        self._server = conninfo_to_dict(server_url)
        self.configure()

    def _write(self) -> Path:
        server, users = self._server, self._folder / "users"
        names = [server["user"], *str(self._options.get("users", "")).split()]
        users.write_text("".join(f'"{name}" "{server.get("password", "")}"\n' for name in names))
        own = {"listen_addr": "127.0.0.1", "listen_port": self.port, "unix_socket_dir": "", "auth_type": "trust"}
        options = own | {"auth_file": users, "admin_users": server["user"]} | self._options
        lines = ["[databases]", f"* = host={server['host']} port={server.get('port') or 5432}", "[pgbouncer]"]
        lines += [f"{name} = {value}" for name, value in options.items() if name != "users"]
        file = self._folder / "pgbouncer.ini"
        file.write_text("\n".join(lines) + "\n")
        for written in (users, file):
            written.chmod(0o644)
        return file


@contextlib.contextmanager
def pgbouncer(server_url: str, port: int = 0, **options: str | int) -> Iterator[PgBouncer]:
    """Run PgBouncer before the one server of `server_url`, on TCP or a unix socket. Port 0 means a free one.

    `options` are those of its section [pgbouncer]. Without any, it is in transaction mode with a pool of 3. The option
    `users` names further roles that may log in, separated by spaces.
    """
    folder = Path(tempfile.mkdtemp(prefix="quartet-pgbouncer-"))
    bouncer = PgBouncer(folder, server_url, port, options)
    try:
        owner = server_user()
        if owner.needs_switch:
            os.chown(folder, owner.uid, owner.gid)
        bouncer.start()
        yield bouncer
    finally:
        bouncer.kill()
        shutil.rmtree(folder, ignore_errors=True)


def program() -> str | None:
    """The path of PgBouncer, None if this machine has none. Debian keeps it outside a user's PATH."""
    return os.environ.get("TEST_PGBOUNCER") or shutil.which("pgbouncer") or shutil.which("pgbouncer", path="/usr/sbin")


@cache
def can_keep_prepared_statements() -> bool:
    """Whether the program knows `max_prepared_statements`, as those since 1.21 do."""
    said = subprocess.run([str(program()), "--version"], capture_output=True, text=True, check=True).stdout
    return tuple(map(int, re.findall(r"\d+", said)[:2])) >= (1, 21)
