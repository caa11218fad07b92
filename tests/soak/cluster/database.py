"""Postgres with a synchronous standby behind two PgBouncers, and what an operator does to them. Calls block."""

import os
import secrets
from contextlib import ExitStack
from pathlib import Path

import psycopg

from host.services.embedded.owner import server_user
from tests.ports import free_port
from tests.servers import pgbouncer
from tests.servers.postgres import PATIENCE_S, PostgresServer, postgres_server, standby_of
from tests.soak.cluster.manual import adapted, settings_in
from tests.soak.cluster.programs import Program
from tests.waiting import wait_until

_IS_SYNCHRONOUS = """
    SELECT 1 FROM pg_stat_replication WHERE application_name = %s AND state = 'streaming' AND sync_state = 'sync'"""


class Database:
    """Starts all servers, and `stack` ends them. The role `site` owns the database `quartet` and is no superuser."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.password = secrets.token_hex(16)
        self._folder = folder
        self._stack = stack
        self._operator_password = secrets.token_hex(16)
        self._settings = settings_in(adapted("postgresql.conf", {"10.0.1.1": "127.0.0.1"}))
        self._standbys = 0
        self.primary = stack.enter_context(postgres_server(settings=self._settings))
        self.standby = self.build_standby()
        self.primary.sql(f"CREATE ROLE site LOGIN PASSWORD '{self.password}'")
        self.primary.sql("CREATE DATABASE quartet OWNER site")
        ((secret,),) = self.primary.sql("SELECT rolpassword FROM pg_authid WHERE rolname = 'site'")
        users = f'"site" "{secret}"\n"operator" "{self._operator_password}"\n'
        self._write("userlist.txt", users)
        self.poolers = [self._start_pooler(f"pgbouncer-{number}") for number in (1, 2)]

    @property
    def conninfo(self) -> str:
        """The site's database on the primary, without a pooler."""
        return f"postgresql://site@127.0.0.1:{self.primary.port}/quartet"

    def build_standby(self) -> PostgresServer:
        """Copy the primary, and wait until its commits wait for the copy."""
        self._standbys += 1
        name = f"standby{self._standbys}"
        self.standby = self._stack.enter_context(
            standby_of(self.primary, settings=self._settings | {"cluster_name": name})
        )
        wait_until(lambda: bool(self.primary.sql(_IS_SYNCHRONOUS, (name,))), "the new standby is synchronous")
        return self.standby

    def fail_over(self) -> None:
        """Promote the standby, give it a standby, and lead the poolers to it. The old primary must stay down."""
        self.standby.promote()
        self.primary = self.standby
        self.build_standby()
        for pooler in self.poolers:
            self._configure(pooler.name, pooler.port)
            # After RELOAD, statements would still wait for a silent primary. The command KILL would end them, but it
            # can crash PgBouncer (https://github.com/pgbouncer/pgbouncer/issues/1401).
            pooler.restart()

    def busiest_pooler(self) -> Program:
        """The PgBouncer with the most clients."""
        return max(self.poolers, key=self._clients_of)

    def _start_pooler(self, name: str) -> Program:
        port = free_port()
        command = [str(pgbouncer.program()), self._configure(name, port)]
        pooler = Program(name, self._folder, port, command, owner=server_user())
        self._stack.callback(pooler.kill)
        pooler.start()
        return pooler

    def _configure(self, name: str, port: int) -> Path:
        replacements = {
            "host=10.0.1.1 port=5432": f"host=127.0.0.1 port={self.primary.port}",
            "10.0.1.11": "127.0.0.1",
            "6432": port,
            "/etc/pgbouncer": self._folder,
        }
        return self._write(f"{name}.ini", adapted("pgbouncer.ini", replacements))

    def _write(self, name: str, text: str) -> Path:
        path, owner = self._folder / name, server_user()
        path.write_text(text)
        if owner.needs_switch:
            os.chown(path, owner.uid, owner.gid)
        return path

    def _clients_of(self, pooler: Program) -> int:
        url = f"postgresql://operator:{self._operator_password}@127.0.0.1:{pooler.port}/pgbouncer"
        with psycopg.connect(url, autocommit=True, connect_timeout=int(PATIENCE_S)) as connection:
            return len(connection.execute("SHOW CLIENTS").fetchall())
