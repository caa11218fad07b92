"""`quartet restore`: replaces the plugins' data with a dump, in one transaction."""

import contextlib
import os
import re
import subprocess
from argparse import ArgumentParser, Namespace
from pathlib import Path
from typing import IO, Final

import psycopg
from psycopg import sql

from host.base.errors import HostError
from host.commands import Exit
from host.commands.database import Database, use_database
from host.commands.options import add_config_options
from host.commands.portable_script import portable
from host.commands.terminal import Terminal
from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user

EXAMPLE = "quartet restore quartet.dump\nquartet restore quartet.dump --replace"

# The host's own schema, and one of each plugin.
_SCHEMAS: Final = "SELECT DISTINCT plugin FROM quartet.migrations UNION SELECT 'quartet' ORDER BY 1"
# The role's limits are meant for short transactions. Servers before version 17 have no transaction_timeout.
_NO_TIMEOUTS: Final = b"""
    SET statement_timeout = 0; SET lock_timeout = 0; SET idle_in_transaction_session_timeout = 0;
    SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout';
"""
# The tables of users. A table that is dropped and made again gets another oid.
_TABLES: Final = """
    SELECT c.oid, format('%I.%I', n.nspname, c.relname) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE c.relkind IN ('r', 'p', 'm') AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'
       AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e')"""
_OTHER_SESSIONS: Final = """
    SELECT count(*) FROM pg_stat_activity
     WHERE datname = current_database() AND usename IS NOT NULL AND pid <> pg_backend_pid()"""

# Lines of `pg_restore --list`. Every site has this table, in which the host records its plugins' migrations.
_OWN_TABLE: Final = re.compile(rb"^\d+; \d+ \d+ TABLE quartet migrations ", re.MULTILINE)
_OWN_ROWS: Final = re.compile(rb"^\d+; \d+ \d+ TABLE DATA quartet migrations ", re.MULTILINE)


def add_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("file", type=Path, help="a file that quartet dump or pg_dump -Fc wrote")
    parser.add_argument(
        "--replace", action="store_true", help="delete the plugins' data, and the tables that the dump has"
    )
    add_config_options(parser)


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

    def restore(database: Database) -> int:
        # Without --replace, this deletes nothing. A site whose plugins have no migrations has such dumps.
        if not is_of_site:
            terminal.note(f"note: {foreign}")
        schemas = _deletable(database, replace=arguments.replace)
        before = _tables(database)
        _restore(database, file, schemas)
        terminal.note(f"{file} is restored")
        if is_of_site:
            terminal.note("Keys, links and accounts that you revoked after the backup work again. Revoke them again.")
        if kept := sorted(name for oid, name in _tables(database).items() if oid in before):
            terminal.note(f"These tables stay, because neither the dump nor a plugin has them: {', '.join(kept)}")
        return Exit.OK

    return use_database(arguments, restore, make=True, beside_host=False, terminal=terminal)


def _deletable(database: Database, *, replace: bool) -> list[str]:
    """The schemas that the restore deletes. Raises `HostError` when it may not, or when somebody uses them."""
    try:
        with psycopg.connect(database.url, client_encoding="UTF8") as connection:
            has_data = connection.execute("SELECT to_regclass('quartet.migrations') IS NOT NULL").fetchone() == (True,)
            schemas = [str(row[0]) for row in connection.execute(_SCHEMAS)] if has_data else []
            sessions = connection.execute(_OTHER_SESSIONS).fetchone()
    except psycopg.Error as error:
        raise HostError(f"the database does not answer: {error}") from error
    if schemas and not replace:
        raise HostError(
            f"the database has data already ({', '.join(schemas)}): "
            f"keep them with quartet dump, then say --replace to delete them"
        )
    if sessions is not None and sessions[0]:
        raise HostError(
            f"{sessions[0]} other sessions use the database: stop the hosts that run on it first. "
            "A pooler keeps its sessions open: end them with RECONNECT on its console, or with pg_terminate_backend"
        )
    return schemas


def _tables(database: Database) -> dict[int, str]:
    """The names of all tables, by oid."""
    try:
        with psycopg.connect(database.url, client_encoding="UTF8") as connection:
            return dict(connection.execute(_TABLES).fetchall())
    except psycopg.Error as error:
        raise HostError(f"the database does not answer: {error}") from error


def _restore(database: Database, file: Path, schemas: list[str]) -> None:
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
            _feed(reading, reading.stdout, writing.stdin, schemas)
            writing.stdin.close()
        except BrokenPipeError:
            # psql has ended and said why. What is still in the buffer goes nowhere.
            reading.kill()
            with contextlib.suppress(BrokenPipeError):
                writing.stdin.close()
    if reading.returncode != 0 or writing.returncode != 0:
        raise HostError(f"{file} was not restored, and nothing was changed")


def _feed(reading: "subprocess.Popen[bytes]", script: IO[bytes], psql: IO[bytes], schemas: list[str]) -> None:
    psql.write(_NO_TIMEOUTS + b"SET client_min_messages = error;\nBEGIN;\n")
    for schema in schemas:
        psql.write(f"DROP SCHEMA IF EXISTS {sql.Identifier(schema).as_string(None)} CASCADE;\n".encode())
    if "public" in schemas:
        # A plugin has this name. A dump expects the schema to exist.
        psql.write(b"CREATE SCHEMA public;\n")
    psql.writelines(portable(script, cleans=bool(schemas)))
    if reading.wait() == 0:
        # The script has set the level again, and ANALYZE warns of the tables that only a superuser may analyse.
        psql.write(b"COMMIT;\nSET client_min_messages = error;\nANALYZE;\n")
