"""`quartet restore`: replaces the plugins' data with a dump. The same transaction stores the facts that must last."""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import IO, Any, Final

import psycopg
from psycopg import sql

from host.base.data_dir import ensure_directory, reason
from host.base.errors import HostError
from host.commands import Exit
from host.commands.database import Database, use_database, valid_settings
from host.commands.dump import dump_whole
from host.commands.portable_script import portable
from host.commands.replaced_facts import NO_TIMEOUTS, Findings, find_facts, migrations_in, migrations_in_dump
from host.commands.terminal import Terminal
from host.config.settings import Settings
from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user

# The host's own schema, and one of each plugin.
_SCHEMAS: Final = "SELECT DISTINCT plugin FROM quartet.migrations UNION SELECT 'quartet' ORDER BY 1"
# The tables of users. A table that is dropped and made again gets another oid.
_TABLES: Final = """
    SELECT c.oid, format('%I.%I', n.nspname, c.relname) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE c.relkind IN ('r', 'p', 'm') AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'
       AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e')"""
_OTHER_SESSIONS: Final = """
    SELECT count(*) FROM pg_stat_activity
     WHERE datname = current_database() AND usename IS NOT NULL AND pid <> pg_backend_pid()"""
_SESSIONS_END_S: Final = 2.0

# Lines of `pg_restore --list`. Every site has this table, in which the host records its plugins' migrations.
_OWN_TABLE: Final = re.compile(rb"^\d+; \d+ \d+ TABLE quartet migrations ", re.MULTILINE)
_OWN_ROWS: Final = re.compile(rb"^\d+; \d+ \d+ TABLE DATA quartet migrations ", re.MULTILINE)


def run(arguments: Namespace, terminal: Terminal) -> int:
    file: Path = arguments.file
    is_stream = not (os.path.isfile(file) or os.path.isdir(file)) and (str(file) == "-" or os.path.exists(file))
    if is_stream:
        raise HostError(f"{file} is no regular file, and a restore reads the dump twice: save the dump to a file first")
    try:
        file.open("rb").close()
    except OSError as error:
        raise HostError(f"cannot read {file}: {error.strerror}") from error

    # Before a server starts, and makes an empty database if there is none.
    pg_restore = find_postgres(server_user(), None).folder / "pg_restore"
    listed = subprocess.run([pg_restore, "--list", file], capture_output=True, check=False)
    if b"unsupported version" in listed.stderr:
        raise HostError(f"{file} was written by a newer PostgreSQL than {pg_restore}: restore it with a newer Quartet")
    if listed.returncode != 0:
        raise HostError(f"{file} is not a dump of quartet dump or pg_dump -Fc")
    is_of_site = bool(_OWN_TABLE.search(listed.stdout) and _OWN_ROWS.search(listed.stdout))
    foreign = f"{file} is not the dump of a Quartet site, because it lacks the table quartet.migrations or its rows"
    if not is_of_site and arguments.replace:
        raise HostError(f"{foreign}. Nothing was changed: name a file that quartet dump wrote")

    settings = valid_settings(arguments)
    confirm = partial(_confirm, terminal, is_confirmed=arguments.yes)

    def restore(database: Database) -> int:
        # Without --replace, this deletes nothing. A site whose plugins have no migrations has such dumps.
        if not is_of_site:
            terminal.note(f"note: {foreign}")
        schemas = _deletable(database, replace=arguments.replace)
        if schemas:
            _save_replaced(database, settings.data.dir.absolute(), confirm, terminal)
        with tempfile.TemporaryFile() as spool:
            findings = Findings(spool)
            if is_of_site and not arguments.moved:
                _find(database, file, settings, findings, has_data=bool(schemas))
            for problem in findings.problems:
                confirm(problem)
            # A host may have started meanwhile.
            schemas = _deletable(database, replace=arguments.replace)
            before = _tables(database)
            _restore(database, file, schemas, findings)
        terminal.note(f"{file} is restored")
        _report(findings, terminal)
        if kept := sorted(name for oid, name in _tables(database).items() if oid in before):
            terminal.note(f"These tables stay, because neither the dump nor a plugin has them: {', '.join(kept)}")
        return Exit.OK

    return use_database(settings, restore, make=True, beside_host=False, terminal=terminal)


def _save_replaced(database: Database, folder: Path, confirm: Callable[[str], None], terminal: Terminal) -> None:
    try:
        ensure_directory(folder)
        # A restore that was killed has left these.
        for unfinished in folder.glob("before-restore-*.part"):
            unfinished.unlink()
        while (file := folder / f"before-restore-{datetime.now(UTC):%Y%m%dT%H%M%SZ}.dump").exists():
            time.sleep(1)
        dump_whole(database, file)
    except (HostError, OSError) as error:
        cause = reason(error) if isinstance(error, OSError) else error
        confirm(f"the replaced database cannot be saved in {folder}: {cause}")
    else:
        terminal.note(f"The replaced database is saved as {file}")


def _find(database: Database, file: Path, settings: Settings, findings: Findings, *, has_data: bool) -> None:
    """Take the facts from a database of the dump's site. Without one, nobody knows what happened after the dump."""
    dumped = migrations_in_dump(database, file)
    if has_data:
        with _connected(database) as connection:
            if dumped & migrations_in(connection):
                find_facts(connection, settings, findings)
    known = {plugin for plugin, _ in findings.restores}
    findings.restores |= {(row.plugin, False) for row in dumped if row.plugin not in known}


def _confirm(terminal: Terminal, problem: str, *, is_confirmed: bool) -> None:
    """Raises `HostError` unless the operator wants to go on."""
    if not is_confirmed and not sys.stdin.isatty():
        raise HostError(f"{problem}. Nothing was changed: remove the cause, or say --yes to restore all the same")
    terminal.note(f"warning: {problem}")
    if not is_confirmed:
        terminal.note("Restore all the same? [y/N]")
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            raise HostError("nothing was changed")


def _report(findings: Findings, terminal: Terminal) -> None:
    if findings.names:
        terminal.note(f"The next start carries these over, and logs each change: {', '.join(findings.names)}")
    if findings.not_installed:
        names = ", ".join(findings.not_installed)
        terminal.note(f"Nothing is carried over for these plugins, because they are not installed: {names}")
    if findings.restores and not any(has_facts for _, has_facts in findings.restores):
        terminal.note(
            "Nothing here knows what this site did after the dump. So nothing is carried over, and any invoices begin "
            "a new series. If the site has not run since the dump, restore it again with --replace --moved"
        )


@contextlib.contextmanager
def _connected(database: Database) -> Iterator[psycopg.Connection[Any]]:
    try:
        with psycopg.connect(database.url, client_encoding="UTF8", autocommit=True) as connection:
            yield connection
    except psycopg.Error as error:
        raise HostError(f"the database does not answer: {error}") from error


def _deletable(database: Database, *, replace: bool) -> list[str]:
    """The schemas that the restore deletes. Raises `HostError` when it may not, or when somebody uses them."""
    with _connected(database) as connection:
        has_data = connection.execute("SELECT to_regclass('quartet.migrations') IS NOT NULL").fetchone() == (True,)
        schemas = [str(row[0]) for row in connection.execute(_SCHEMAS)] if has_data else []
        sessions = _other_sessions(connection)
    if schemas and not replace:
        raise HostError(
            f"the database has data already ({', '.join(schemas)}): say --replace to save them and delete them"
        )
    if sessions:
        raise HostError(
            f"{sessions} other sessions use the database: stop the hosts that run on it first. "
            "A pooler keeps its sessions open: end them with RECONNECT on its console, or with pg_terminate_backend"
        )
    return schemas


def _other_sessions(connection: psycopg.Connection[Any]) -> int:
    """The server needs a moment to end the sessions that this command has just closed."""
    deadline = time.monotonic() + _SESSIONS_END_S
    while True:
        ((count,),) = connection.execute(_OTHER_SESSIONS)
        if not count or time.monotonic() > deadline:
            return int(count)
        time.sleep(0.05)


def _tables(database: Database) -> dict[int, str]:
    """The names of all tables, by oid."""
    with _connected(database) as connection:
        return dict(connection.execute(_TABLES).fetchall())


def _restore(database: Database, file: Path, schemas: list[str], findings: Findings) -> None:
    """Delete the schemas and restore the file in one transaction, committed only once pg_restore has read it whole."""
    psql, environment = database.command(
        "psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", "--output=/dev/null"
    )
    # The dump may have tables outside the plugins' schemas. They replace others only in a database of Quartet's.
    cleaning = ["--clean", "--if-exists"] if schemas else []
    pg_restore = [str(database.programs / "pg_restore"), "--no-owner", *cleaning, "--file=-", str(file)]
    with (
        subprocess.Popen(pg_restore, stdout=subprocess.PIPE) as reading,
        subprocess.Popen(psql, env=os.environ | environment, stdin=subprocess.PIPE) as writing,
    ):
        assert reading.stdout is not None
        assert writing.stdin is not None
        try:
            _feed(reading, reading.stdout, writing.stdin, schemas, findings)
            writing.stdin.close()
        except BrokenPipeError:
            # psql has ended and said why. What is still in the buffer goes nowhere.
            reading.kill()
            with contextlib.suppress(BrokenPipeError):
                writing.stdin.close()
    if reading.returncode != 0 or writing.returncode != 0:
        raise HostError(f"{file} was not restored, and nothing was changed")


def _feed(
    reading: "subprocess.Popen[bytes]", script: IO[bytes], psql: IO[bytes], schemas: list[str], findings: Findings
) -> None:
    psql.write(NO_TIMEOUTS + b"SET client_min_messages = error;\nBEGIN;\n")
    for schema in schemas:
        psql.write(f"DROP SCHEMA IF EXISTS {sql.Identifier(schema).as_string(None)} CASCADE;\n".encode())
    if "public" in schemas:
        # A plugin has this name. A dump expects the schema to exist.
        psql.write(b"CREATE SCHEMA public;\n")
    psql.writelines(portable(script, cleans=bool(schemas)))
    if reading.wait() == 0:
        findings.write_script(psql)
        # The script has set the level again, and ANALYZE warns of the tables that only a superuser may analyse.
        psql.write(b"COMMIT;\nSET client_min_messages = error;\nANALYZE;\n")
