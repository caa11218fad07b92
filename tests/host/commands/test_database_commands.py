"""`quartet dump`, `restore` and `psql`, run as an operator runs them, on the embedded database and one with a URL."""

import os
from collections.abc import Iterator
from pathlib import Path

import psycopg
import pytest

from host.commands.database import Database
from host.testing import host_process
from tests.host.commands.kit import ORDERS, RELEASED, quartet
from tests.host.services.embedded_kit import only_postgres, public_directory, query, running


@pytest.fixture
def directory() -> Iterator[Path]:
    with public_directory() as path:
        yield path


def orders(data_dir: Path, **options: str) -> str:
    done = quartet("psql", "-c", ORDERS, "--", "-tA", data_dir=data_dir, **options)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def test_dump_goes_back_into_an_embedded_database_that_does_not_run(directory: Path) -> None:
    data_dir, dump = directory / "data", directory / "quartet.dump"
    none = quartet("dump", dump, data_dir=data_dir)
    assert (none.returncode, data_dir.exists()) == (1, False)
    assert "there is no embedded database in" in none.stderr

    assert quartet("restore", RELEASED, data_dir=data_dir).returncode == 0
    assert quartet("dump", dump, data_dir=data_dir).returncode == 0
    assert dump.stat().st_mode & 0o777 == 0o600
    assert quartet("psql", "-c", "DELETE FROM frontrow.orders", data_dir=data_dir).returncode == 0

    refused = quartet("restore", dump, data_dir=data_dir)
    assert refused.returncode == 1
    assert "has data already (frontrow, gateway, liveboard, quartet)" in refused.stderr
    assert quartet("restore", dump, "--replace", data_dir=data_dir).returncode == 0
    assert orders(data_dir) == "6"


@pytest.mark.slow
def test_running_host_is_dumped_and_asked_but_not_restored_under_its_feet(directory: Path) -> None:
    dump = directory / "quartet.dump"
    data_dir = directory / "data"
    data_dir.mkdir()
    with host_process({"frontrow": {}}, data_dir=data_dir):
        assert orders(data_dir) == "0"
        assert quartet("dump", dump, data_dir=data_dir).returncode == 0
        refused = quartet("restore", dump, "--replace", data_dir=data_dir)
        assert refused.returncode == 1
        assert "stop that host" in refused.stderr


def test_file_that_exists_is_written_over_only_when_told(directory: Path) -> None:
    file = directory / "precious"
    file.write_text("precious")
    refused = quartet("dump", file, data_dir=directory)
    assert refused.returncode == 1
    assert "--replace" in refused.stderr
    assert file.read_text() == "precious"


@pytest.mark.slow
def test_dump_that_is_cut_short_changes_nothing(directory: Path, postgres_url: str) -> None:
    options = {"data_dir": directory, "postgres_url": postgres_url}
    cut = directory / "cut.dump"
    cut.write_bytes(RELEASED.read_bytes()[:200_000])
    assert quartet("restore", RELEASED, **options).returncode == 0
    with psycopg.connect(postgres_url) as connection:
        connection.execute("DELETE FROM frontrow.orders WHERE state = 'held'")
    failed = quartet("restore", cut, "--replace", **options)
    assert failed.returncode == 1
    assert "nothing was changed" in failed.stderr
    assert orders(**options) == "5"
    no_dump = quartet("restore", __file__, "--replace", **options)
    assert "is not a dump" in no_dump.stderr


@pytest.mark.slow
def test_database_that_others_use_is_not_replaced(directory: Path, postgres_url: str) -> None:
    with psycopg.connect(postgres_url):
        refused = quartet("restore", RELEASED, data_dir=directory, postgres_url=postgres_url)
    assert refused.returncode == 1
    assert "1 other sessions use the database" in refused.stderr


@pytest.mark.slow
def test_schema_of_somebody_else_is_never_replaced(directory: Path, postgres_url: str) -> None:
    with psycopg.connect(postgres_url) as connection:
        connection.execute("CREATE SCHEMA frontrow CREATE TABLE theirs ()")
    failed = quartet("restore", RELEASED, "--replace", data_dir=directory, postgres_url=postgres_url)
    assert (failed.returncode, "Traceback" in failed.stderr) == (1, False)
    assert 'schema "frontrow" already exists' in failed.stderr
    assert "nothing was changed" in failed.stderr


def test_password_of_a_url_is_not_on_a_command_line() -> None:
    words, environment = Database("postgresql://ann:s3cret@db.example/q", Path("/bin")).command("pg_dump", "--verbose")
    assert words == ["/bin/pg_dump", "--verbose", "--dbname", "user=ann dbname=q host=db.example"]
    assert environment == {"PGPASSWORD": "s3cret"}


@pytest.mark.slow
def test_database_that_does_not_answer_leaves_no_file(directory: Path) -> None:
    options = {"data_dir": directory, "postgres_url": f"postgresql:///quartet?host={directory}"}
    failed = quartet("dump", directory / "quartet.dump", **options)
    assert failed.returncode == 1
    assert "No such file or directory" in failed.stderr
    assert list(directory.iterdir()) == []
    assert quartet("psql", "-c", "SELECT 1", **options).returncode == 1


@pytest.mark.slow
async def test_data_of_an_older_version_are_dumped_as_they_are(directory: Path) -> None:
    """A backup from before an upgrade must not begin with the upgrade."""
    with only_postgres(16):
        async with running("postgres", directory):
            pass
    assert quartet("dump", directory / "quartet.dump", data_dir=directory).returncode == 0
    assert (directory / "postgres" / "pgdata" / "PG_VERSION").read_text() == "16\n"


async def dump_of(major: int, directory: Path, statements: str) -> Path:
    """Run the statements as the superuser in new data of that major version, and dump them with `quartet dump`."""
    with only_postgres(major):
        async with running("postgres", directory / "old", settings={"fsync": "off"}) as pg:
            with psycopg.connect(pg.endpoint.url, user="postgres", autocommit=True) as superuser:
                superuser.execute("SET allow_in_place_tablespaces = on")
                superuser.execute("CREATE TABLESPACE fast OWNER quartet LOCATION ''")
                superuser.execute(statements)
    dumped = quartet("dump", directory / "quartet.dump", data_dir=directory / "old")
    assert dumped.returncode == 0, dumped.stderr
    return directory / "quartet.dump"


@pytest.mark.parametrize("major", [15, 18])
@pytest.mark.slow
async def test_dump_of_a_server_with_other_roles_and_extensions_opens_in_a_new_folder(directory: Path, major) -> None:
    lookalike = "ALTER TABLE ONLY t ALTER COLUMN c SET (pg_attver=1);"
    statements = f"""
        CREATE ROLE reports;
        CREATE EXTENSION pg_stat_statements;
        SET ROLE quartet;
        CREATE EXTENSION citext;
        CREATE TABLE notes (text citext PRIMARY KEY) TABLESPACE fast;
        ALTER TABLE notes ALTER text SET (n_distinct = 5);
        INSERT INTO notes VALUES ('{lookalike}'), ('SET default_tablespace = x;');
        CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM notes;
        GRANT SELECT ON notes TO reports, pg_monitor;
        ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reports;
    """
    dump = await dump_of(major, directory, statements)
    restored = quartet("restore", dump, data_dir=directory / "new")
    assert restored.returncode == 0, restored.stderr
    for skipped in ('role "reports"', '"pg_stat_statements"', '"fast"'):
        assert skipped in restored.stderr
    async with running("postgres", directory / "new") as pg:
        url = pg.endpoint.url
        assert query(url, "SELECT array_agg(text::text ORDER BY text) FROM notes") == [
            lookalike,
            "SET default_tablespace = x;",
        ]
        assert query(url, "SELECT count FROM counted") == 2
        assert query(
            url, "SELECT attoptions FROM pg_attribute WHERE attname = 'text' AND attrelid = 'notes'::regclass"
        ) == ["n_distinct=5"]
        assert query(url, "SELECT has_table_privilege('pg_monitor', 'notes', 'SELECT')") is True


@pytest.mark.slow
async def test_column_marks_of_a_newer_minor_release_do_not_fail_a_restore(directory: Path) -> None:
    """The catalog is edited to look like that of 15.20, so that this test does not depend on the system's release."""
    statements = """
        SET ROLE quartet;
        CREATE TABLE kept AS SELECT 7 AS n;
        RESET ROLE;
        UPDATE pg_attribute SET attoptions = '{pg_attver=22158952}' WHERE attrelid = 'kept'::regclass AND attnum > 0;
    """
    restored = quartet("restore", await dump_of(18, directory, statements), data_dir=directory / "new")
    assert (restored.returncode, "WARNING" in restored.stderr) == (0, False), restored.stderr
    assert quartet("psql", "-c", "SELECT n FROM kept", "--", "-tA", data_dir=directory / "new").stdout == "7\n"


@pytest.mark.slow
async def test_table_that_needs_a_skipped_extension_fails_the_restore(directory: Path) -> None:
    statements = "CREATE EXTENSION earthdistance CASCADE; SET ROLE quartet; CREATE TABLE places (at earth)"
    failed = quartet("restore", await dump_of(18, directory, statements), data_dir=directory / "new")
    assert failed.returncode == 1
    assert 'type "public.earth" does not exist' in failed.stderr
    assert "nothing was changed" in failed.stderr


def test_dump_of_a_newer_format_is_named_as_such(directory: Path) -> None:
    newer = directory / "newer.dump"
    newer.write_bytes(b"PGDMP\x01\x63" + RELEASED.read_bytes()[7:])
    assert "written by a newer PostgreSQL" in quartet("restore", newer, data_dir=directory).stderr


def test_dump_goes_through_a_link_and_into_a_pipe(tmp_path: Path, postgres_url: str) -> None:
    options = {"data_dir": tmp_path, "postgres_url": postgres_url}
    link, target, pipe = tmp_path / "link", tmp_path / "target", tmp_path / "pipe"
    link.symlink_to(target)
    assert quartet("dump", link, **options).returncode == 0
    assert (link.is_symlink(), target.read_bytes()[:5]) == (True, b"PGDMP")

    os.mkfifo(pipe)
    # The dump of an empty database fits into the pipe's buffer.
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        assert quartet("dump", pipe, "--replace", **options).returncode == 0
        assert (pipe.is_fifo(), reader.read(5)) == (True, b"PGDMP")
    for stream in (pipe, "-"):
        assert "save the dump to a file first" in quartet("restore", stream, **options).stderr


def test_psql_runs_each_command_up_to_the_first_error(tmp_path: Path, postgres_url: str) -> None:
    commands = ["-c", "SELECT 1", "-c", "SELECT 2", "-c", "SELECT 1 / 0", "-c", "SELECT 4"]
    done = quartet("psql", *commands, "--", "-tA", data_dir=tmp_path, postgres_url=postgres_url)
    assert (done.returncode, done.stdout) == (1, "1\n2\n")


@pytest.mark.slow
@pytest.mark.parametrize("plugin", ["tide", "public"])
def test_restore_replaces_the_dumps_tables_everywhere_and_names_the_others(directory: Path, plugin: str) -> None:
    data_dir, dump = directory / "data", directory / "quartet.dump"
    own = f"""
        CREATE EXTENSION citext; CREATE TABLE public.notes AS SELECT 'old'::citext AS note;
        CREATE SCHEMA reports CREATE TABLE sums (); INSERT INTO quartet.migrations VALUES ('{plugin}', 1, '', '')"""
    later = "UPDATE public.notes SET note = 'new'; CREATE TABLE reports.later ()"
    assert quartet("restore", RELEASED, data_dir=data_dir).returncode == 0
    assert quartet("psql", "-c", own, data_dir=data_dir).returncode == 0
    assert quartet("dump", dump, data_dir=data_dir).returncode == 0
    assert quartet("psql", "-c", later, data_dir=data_dir).returncode == 0
    restored = quartet("restore", dump, "--replace", data_dir=data_dir)
    assert restored.returncode == 0, restored.stderr
    assert restored.stderr.endswith("has them: reports.later\n")
    assert quartet("psql", "-c", "TABLE public.notes", "--", "-tA", data_dir=data_dir).stdout == "old\n"
