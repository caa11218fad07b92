"""Embedded data that an older major version of PostgreSQL made: opened whole by the one that is there now.

Every folder here is real: the version that it needs makes it.
"""

import collections
import contextlib
import shutil
from pathlib import Path

import psycopg
import pytest
import trio

from host.base.errors import HostError
from host.services.embedded import TakenByAnotherHost, binaries, cluster, conda_forge, run_embedded_postgres, upgrade
from host.services.embedded.owner import server_user
from tests.host.services.embedded_kit import PATIENCE_S, module_started, only_postgres, public_directory, query, running

# Nothing here needs to outlive the machine.
FAST = {"fsync": "off"}


@pytest.fixture
def directory():
    with public_directory() as path:
        yield path


async def make_data(directory: Path, major: int) -> Path:
    """Data made by that version, under `directory`; returns the cluster's home."""
    with only_postgres(major):
        async with running("postgres", directory, settings=FAST) as pg:
            assert pg.endpoint.version.startswith(f"{major}.")
            query(
                pg.endpoint.url, "CREATE TABLE kept AS SELECT n, 'größer ' || n AS t FROM generate_series(1, 999) AS n"
            )
            query(pg.endpoint.url, "CREATE INDEX ON kept (t)")
            return pg.socket_dir.parent


def assert_whole(url: str) -> None:
    assert query(url, "SELECT count(*) || ' ' || sum(n) FROM kept") == "999 499500"
    assert query(url, "SELECT n FROM kept WHERE t = 'größer 7'") == 7
    assert query(url, "SELECT rolcreatedb FROM pg_roles WHERE rolname = current_user") is True
    assert query(url, "SHOW data_checksums") == "on"


async def test_new_data_are_made_by_the_postgres_of_conda_forge(directory):
    async with running("postgres", directory, settings=FAST) as pg:
        assert pg.endpoint.version.startswith(f"{binaries.POSTGRES_MAJOR}.")
        assert pg.endpoint.program.is_relative_to(conda_forge.PROGRAMS)


@pytest.mark.parametrize("major", [15, pytest.param(16, marks=pytest.mark.slow)])
async def test_data_of_an_older_version_are_upgraded_whole(directory, caplog, major):
    caplog.set_level("INFO")
    home = await make_data(directory, major)
    async with running("postgres", directory, settings=FAST) as pg:
        assert pg.endpoint.version.startswith("18.")
        assert_whole(pg.endpoint.url)
        assert not (home / "pgdata.replaced").exists()
    assert [record.message for record in caplog.records if f"from PostgreSQL {major}." in record.message]
    async with running("postgres", directory, settings=FAST) as pg:
        assert_whole(pg.endpoint.url)
    assert sorted(path.name for path in home.iterdir()) == ["pgdata", "run"]


@pytest.mark.slow
async def test_host_killed_anywhere_in_an_upgrade_leaves_the_data_for_the_next_start(directory):
    home = await make_data(directory, 16)
    for sign_of_a_step in ("pgdata/postmaster.pid", "pgdata.new-*/PG_VERSION", "pgdata.new-*-scratch/*.sh"):
        with module_started("--postgres", "--set=fsync=off", "--data-dir", str(directory)) as host:
            with trio.fail_after(PATIENCE_S):
                while not any(home.glob(sign_of_a_step)):
                    assert host.poll() is None
                    await trio.sleep(0.001)
            host.kill()
            host.wait()
        assert (home / "pgdata" / "PG_VERSION").read_text() == "16\n"
    async with running("postgres", directory, settings=FAST) as pg:
        assert pg.endpoint.version.startswith("18.")
        assert_whole(pg.endpoint.url)


def break_pg_upgrade(monkeypatch):
    async def fail(*arguments):
        raise HostError("pg_upgrade failed")

    monkeypatch.setattr(upgrade, "_run_pg_upgrade", fail)


@pytest.mark.slow
async def test_data_that_pg_upgrade_refuses_are_copied_as_sql_with_all_roles_and_databases(directory, monkeypatch):
    home = await make_data(directory, 15)
    with only_postgres(15):
        async with running("postgres", directory, settings=FAST) as pg:
            with psycopg.connect(pg.endpoint.url, user=cluster.SUPERUSER, autocommit=True) as superuser:
                superuser.execute("CREATE ROLE reports; GRANT SELECT ON kept TO reports")
            query(pg.endpoint.url, "CREATE SEQUENCE numbers; SELECT setval('numbers', 41)")
            query(pg.endpoint.url, "CREATE DATABASE other")
            query(f"{pg.endpoint.url}&dbname=other", "CREATE TABLE notes AS SELECT E'\\nCREATE ROLE postgres;\\n' AS t")
    break_pg_upgrade(monkeypatch)
    async with running("postgres", directory) as pg:
        url = pg.endpoint.url
        assert pg.endpoint.version.startswith("18.")
        assert_whole(url)
        assert query(url, "SELECT nextval('numbers')") == 42
        assert query(url, "SELECT has_table_privilege('reports', 'kept', 'SELECT')") is True
        assert query(url, "SELECT pg_has_role('pg_monitor', 'member')") is True
        assert query(url, "SHOW fsync") == "on"
        assert query(f"{url}&dbname=other", "SELECT t FROM notes") == "\nCREATE ROLE postgres;\n"
    assert not (home / "pg_upgrade_failed").exists()


@pytest.mark.slow
async def test_copy_as_sql_that_is_cancelled_leaves_the_old_data(directory, monkeypatch):
    home = await make_data(directory, 16)
    break_pg_upgrade(monkeypatch)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(run_embedded_postgres, directory)
        with trio.fail_after(PATIENCE_S):
            while not any(home.glob("pgdata.new-*/postmaster.pid")):  # noqa: ASYNC110
                await trio.sleep(0.001)
        nursery.cancel_scope.cancel()
    assert [path.name for path in home.glob("pgdata*")] == ["pgdata"]
    async with running("postgres", directory, settings=FAST, upgrades=False) as pg:
        assert pg.endpoint.version.startswith("16.")
        assert_whole(pg.endpoint.url)


@pytest.mark.slow
async def test_host_killed_between_the_two_renames_goes_back_to_the_data_from_before(directory):
    home = await make_data(directory, 18)
    (home / "pgdata").rename(home / "pgdata.replaced")
    async with running("postgres", directory, settings=FAST) as pg:
        assert_whole(pg.endpoint.url)


@pytest.mark.slow
async def test_replaced_data_are_kept_until_the_new_have_been_opened(directory):
    home = await make_data(directory, 18)
    (home / "pgdata.replaced").mkdir()
    with pytest.RaisesGroup(pytest.RaisesExc(HostError, match="no_such_setting")):
        async with running("postgres", directory, settings={"no_such_setting": "1"}):
            pass
    assert (home / "pgdata.replaced").exists()
    async with running("postgres", directory, settings=FAST):
        assert not (home / "pgdata.replaced").exists()


@pytest.mark.slow
async def test_data_stay_with_the_build_of_the_system_that_opened_them_last(directory, monkeypatch):
    """It may have extensions that another build of the same version has not."""
    home = await make_data(directory, 18)
    ours = binaries.find_postgres(server_user(), 18).folder
    system = shutil.copytree(ours.parent, directory / "system", symlinks=True) / "bin"
    monkeypatch.setattr(binaries, "_postgres_system_folders", lambda: iter([system]))
    async with running("postgres", directory, settings=FAST) as pg:
        assert pg.endpoint.program.parent == ours
    options = home / "pgdata" / "postmaster.opts"
    options.write_text(options.read_text().replace(str(ours), str(system)))
    async with running("postgres", directory, settings=FAST) as pg:
        assert pg.endpoint.program.parent == system
        assert_whole(pg.endpoint.url)


@pytest.mark.slow
async def test_version_that_is_gone_is_named_with_what_installs_it_and_nothing_changes(directory):
    home = await make_data(directory, 16)
    before = {path: path.lstat().st_mtime_ns for path in home.rglob("*")}
    with (
        only_postgres(18),
        pytest.RaisesGroup(
            pytest.RaisesExc(HostError, match=r"PostgreSQL 16 made.*postgresql.*16.*Nothing was changed")
        ),
    ):
        async with running("postgres", directory, settings=FAST):
            pass
    assert {path: path.lstat().st_mtime_ns for path in home.rglob("*")} == before


@pytest.mark.slow
async def test_disk_without_room_for_a_copy_is_told_first_and_the_old_version_opens_the_data(
    directory, monkeypatch, caplog
):
    home = await make_data(directory, 16)
    usage = collections.namedtuple("usage", "free")
    monkeypatch.setattr(upgrade.shutil, "disk_usage", lambda path: usage(free=100_000_000))
    async with running("postgres", directory, settings=FAST) as pg:
        assert pg.endpoint.version.startswith("16.")
        assert_whole(pg.endpoint.url)
    assert [r.message for r in caplog.records if "MB free in" in r.message and "there are 100 MB" in r.message]
    assert sorted(path.name for path in home.iterdir()) == ["pgdata", "run"]


@pytest.mark.slow
async def test_path_that_pg_upgrade_would_misread_is_told_and_the_old_version_opens_the_data(directory, caplog):
    data_dir = directory / "$HOME"
    await make_data(data_dir, 16)
    async with running("postgres", data_dir, settings=FAST) as pg:
        assert pg.endpoint.version.startswith("16.")
        assert_whole(pg.endpoint.url)
    assert [r.message for r in caplog.records if "whose name has $ in it" in r.message]


@pytest.mark.slow
async def test_data_that_the_new_version_cannot_hold_are_opened_by_the_old_one(directory, caplog):
    """PostgreSQL 17 dropped the extension old_snapshot."""
    home = await make_data(directory, 15)
    with only_postgres(15):
        async with running("postgres", directory, settings=FAST) as pg:
            with psycopg.connect(pg.endpoint.url, user=cluster.SUPERUSER, autocommit=True) as superuser:
                superuser.execute("CREATE EXTENSION old_snapshot")
    async with running("postgres", directory, settings=FAST) as pg:
        assert pg.endpoint.version.startswith("15.")
        assert_whole(pg.endpoint.url)
    assert [r.message for r in caplog.records if "opens it as before: pg_upgrade failed" in r.message]
    assert "old_snapshot" in "".join(
        path.read_text() for path in (home / "pg_upgrade_failed").rglob("loadable_libraries.txt")
    )


@pytest.mark.slow
async def test_data_in_use_by_a_host_are_not_upgraded_under_it(directory):
    await make_data(directory, 16)
    async with contextlib.AsyncExitStack() as stack:
        with only_postgres(16):
            pg = await stack.enter_async_context(running("postgres", directory, settings=FAST))
        with pytest.RaisesGroup(TakenByAnotherHost):
            async with running("postgres", directory, settings=FAST):
                pass
        assert query(pg.endpoint.url, "SHOW server_version").startswith("16.")
        assert_whole(pg.endpoint.url)
