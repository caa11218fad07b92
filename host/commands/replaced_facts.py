"""Reads the plugins' lasting facts from the database that a restore replaces, and writes the SQL that stores them."""

import re
import shutil
import subprocess
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import IO, Any, Final, NamedTuple

import psycopg
from psycopg import sql

from host.base.errors import HostError
from host.base.person import SIGN_IN_PLUGIN
from host.commands.database import Database
from host.config.settings import Settings
from host.descriptors import PluginInfo
from host.loader.discovery import find_candidates, load
from host.services.lasting_facts import CREATE_TABLES, HAS_TABLES
from host.services.migrations import read_migrations
from host.services.postgres.transaction_ends import transaction_use
from host.sign_in.admin import ended_passes

NO_TIMEOUTS: Final = b"""
    SET statement_timeout = 0; SET lock_timeout = 0; SET idle_in_transaction_session_timeout = 0;
    SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout';
"""
"""The role's limits are meant for short transactions. Servers before version 17 have no transaction_timeout."""
_FIND: Final = "COPY (SELECT {}::text, {}::text, to_jsonb(found.*) FROM ({}\n) AS found) TO STDOUT"
_HAS_ADDITIVE: Final = "SELECT to_regclass('quartet.additive_migrations') IS NOT NULL"
# A row of `quartet.migrations` after COPY, or in an INSERT if the dump was made with `pg_dump --inserts`.
_DUMPED_ROW: Final = re.compile(r"(\w+)(?:\t|', )(\d+)(?:\t|, ').*(\d{4}-\d\d-\d\d [\d:.]+[+-][\d:]+)")
# These parts of the host have a schema, and nothing to find in it.
_WITHOUT_FACTS: Final = (SIGN_IN_PLUGIN, "quartet_tasks")


class Migration(NamedTuple):
    """A row of `quartet.migrations`. Its time has microseconds, so only copies of one site share such a row."""

    plugin: str
    number: int
    applied_at: datetime


@dataclass(slots=True)
class Findings:
    """What a restore stores for the next start. `facts` is a file in the text format of COPY.

    `restores` has the rows of `quartet.restores`, and `names` the plugins' kinds of facts.
    """

    facts: IO[bytes]
    restores: set[tuple[str, bool]] = field(default_factory=set)
    names: list[str] = field(default_factory=list)
    not_installed: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)

    def write_script(self, psql: IO[bytes]) -> None:
        """Write the SQL that adds these findings to those that the dump has."""
        if not self.restores:
            return
        psql.write(f"SET client_encoding = 'UTF8'; SET client_min_messages = error; {CREATE_TABLES}".encode())
        for row in sorted(self.restores):
            insert = sql.SQL("INSERT INTO quartet.restores VALUES ({}, {});\n").format(*row)
            psql.write(insert.as_bytes())
        psql.write(b"COPY quartet.facts FROM stdin;\n")
        self.facts.seek(0)
        shutil.copyfileobj(self.facts, psql)
        psql.write(b"\\.\n")


def migrations_in_dump(database: Database, file: Path) -> set[Migration]:
    """Empty if the dump has none, or is damaged. The restore itself reports the damage."""
    table = ["--data-only", "--schema=quartet", "--table=migrations", "--file=-"]
    done = subprocess.run([database.programs / "pg_restore", *table, file], capture_output=True, check=False)
    rows = _DUMPED_ROW.findall(done.stdout.decode(errors="replace"))
    return {Migration(plugin, int(number), datetime.fromisoformat(applied_at)) for plugin, number, applied_at in rows}


def migrations_in(connection: psycopg.Connection[Any]) -> set[Migration]:
    """Those of a database that has the host's tables."""
    rows = connection.execute("SELECT plugin, number, applied_at FROM quartet.migrations")
    return {Migration(*row) for row in rows}


def find_facts(connection: psycopg.Connection[Any], settings: Settings, findings: Findings) -> None:
    """Add the facts of all plugins, enabled or not, and those that wait from earlier restores. Changes no data."""
    connection.execute(NO_TIMEOUTS)
    if connection.execute(HAS_TABLES).fetchone() == (True,):
        findings.restores.update(connection.execute("SELECT plugin, has_facts FROM quartet.restores"))
        findings.facts.writelines(_copy(connection, sql.SQL("COPY quartet.facts TO STDOUT")))
    for plugin, applied in sorted(_applied_numbers(connection).items()):
        start = findings.facts.tell()
        try:
            info = _info_of(plugin, settings)
            if info is None:
                findings.not_installed.append(plugin)
            else:
                findings.facts.writelines(_facts_of(connection, plugin, info, applied))
                findings.names += [kind.name for kind in info.lasting_facts if kind.find]
        except (HostError, psycopg.Error) as error:
            findings.facts.seek(start)
            findings.facts.truncate()
            findings.problems.append(f"the facts of the plugin {plugin} cannot be read: {error}")
            info = None
        findings.restores.add((plugin, info is not None))


def _applied_numbers(connection: psycopg.Connection[Any]) -> Mapping[str, Collection[int]]:
    rows = "SELECT plugin, number FROM quartet.migrations"
    if connection.execute(_HAS_ADDITIVE).fetchone() == (True,):
        rows += " UNION SELECT plugin, number FROM quartet.additive_migrations"
    query = f"SELECT plugin, array_agg(number) FROM ({rows}) AS applied GROUP BY plugin"
    return dict(connection.execute(query).fetchall())


def _info_of(plugin: str, settings: Settings) -> PluginInfo | None:
    """None for a plugin that is not installed. Raises `PluginError`."""
    if plugin == ended_passes.SCHEMA:
        return PluginInfo("", migrations=ended_passes.MIGRATIONS, lasting_facts=ended_passes.LASTING_FACTS)
    if plugin in _WITHOUT_FACTS:
        return PluginInfo("")
    candidates, _ = find_candidates(files=settings.plugin_files)
    return load(candidates[plugin], candidates).info if plugin in candidates else None


def _facts_of(
    connection: psycopg.Connection[Any], plugin: str, info: PluginInfo, applied: Collection[int]
) -> Iterator[bytes]:
    """The queries are written for today's tables. So missing migrations run first, and are then rolled back."""
    kinds = [kind for kind in info.lasting_facts if kind.find]
    files = read_migrations(info.migrations) if kinds and info.migrations else []
    with connection.transaction(force_rollback=True):
        for file in files:
            if file.number in applied:
                continue
            if transaction_use(file.sql).ends_it:
                raise HostError(f"its migration {file.name} cannot be tried out, because it commits")
            connection.execute(file.sql)
            connection.execute("SET CONSTRAINTS ALL IMMEDIATE")
        for kind in kinds:
            query = sql.SQL(kind.find.rstrip().removesuffix(";"))
            yield from _copy(connection, sql.SQL(_FIND).format(plugin, kind.name, query))


def _copy(connection: psycopg.Connection[Any], statement: sql.Composable) -> Iterator[bytes]:
    with connection.cursor().copy(statement.as_bytes(connection)) as rows:
        yield from map(bytes, rows)
