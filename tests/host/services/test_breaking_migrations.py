"""A breaking migration waits until earlier versions are gone. After an additive one they still start."""

from contextlib import asynccontextmanager
from functools import partial

import psycopg
import pytest
import trio
from psycopg.conninfo import make_conninfo

from host.base.errors import HostError
from host.services.migrations import migrate
from host.services.old_hosts import OldHostConnected
from host.services.postgres import Postgres
from tests.needs import missing
from tests.servers import pgbouncer
from tests.servers.postgres import postgres_server
from tests.waiting import eventually

FILES = {
    "0001_seats.sql": "CREATE TABLE plug.seats (id int)",
    "0002_rows.sql": "CREATE TABLE plug.rows ()",
    "0003_rename.sql": "ALTER TABLE plug.seats RENAME TO places",
    "0004_more.sql": "CREATE TABLE plug.more ()",
}
BREAKING = ("0003_rename.sql",)
POOL = "quartet/plug"
LONG_S = 600
"""A watch that would outlast the test. A test that uses it must end for another reason."""


@pytest.fixture
def start(postgres_url, tmp_path):
    """Migrates as the version of a plugin that has so many of the files."""

    async def start(files, url=postgres_url, watch_s=0.0, declares=True):
        folder = tmp_path / str(files)
        if not folder.exists():
            folder.mkdir()
            for name in list(FILES)[:files]:
                (folder / name).write_text(FILES[name])
        breaking = tuple(name for name in BREAKING if (folder / name).exists()) if declares else None
        async with Postgres(url, name=POOL) as postgres:
            return await migrate(postgres, "plug", folder, breaking, watch_s)

    return start


@pytest.fixture
def pooler_url(postgres_url):
    if pgbouncer.program() is None:
        missing("there is no pgbouncer on this machine: apt install pgbouncer")
    with pgbouncer.pgbouncer(postgres_url) as bouncer:
        yield bouncer.url


@asynccontextmanager
async def connected(url, name=POOL):
    """The pool of a plugin that runs."""
    async with Postgres(url, name=name) as postgres:
        await postgres.execute("SELECT 1")
        yield postgres


async def until_watched(url):
    locks = "SELECT FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory' AND datname = %s"
    with psycopg.connect(url, autocommit=True) as connection:
        await eventually(lambda: connection.execute(locks, [connection.info.dbname]).rowcount)


async def test_earlier_version_starts_after_an_additive_file_and_not_after_a_breaking_one(start):
    await start(1)
    await start(2)
    assert await start(1) == []
    await start(4)
    assert await start(3) == []
    with pytest.raises(HostError, match=r"0003_rename\.sql .* run a newer version"):
        await start(2)


async def test_additive_file_keeps_earlier_versions_out_once_it_is_listed_as_breaking(start, postgres_url, tmp_path):
    await start(1)
    await start(2)
    async with connected(postgres_url) as running:
        assert await migrate(running, "plug", tmp_path / "2", ("0002_rows.sql",), LONG_S) == []
    assert await start(2) == []
    with pytest.raises(HostError, match=r"0002_rows\.sql .* run a newer version"):
        await start(1)


async def test_plugin_that_declares_nothing_refuses_every_later_file(start):
    await start(2, declares=False)
    with pytest.raises(HostError, match=r"0002_rows\.sql .* run a newer version"):
        await start(1, declares=False)


async def test_changed_additive_file_is_refused(start, tmp_path):
    await start(2)
    (tmp_path / "2/0002_rows.sql").write_text("SELECT 1")
    with pytest.raises(HostError, match="was changed after it was applied"):
        await start(2)


async def test_reset_of_the_tutorial_forgets_additive_files_too(start, postgres_url):
    await start(4)
    async with connected(postgres_url, "psql") as postgres:
        await postgres.execute("DROP SCHEMA plug CASCADE")
        await postgres.execute("DELETE FROM quartet.migrations WHERE plugin = 'plug'")
    assert await start(4, watch_s=LONG_S) == list(FILES)


@pytest.mark.parametrize("names", [None, ("host-1", "host-2")])
async def test_old_host_holds_back_all_files_until_it_is_gone(start, postgres_url, names):
    old_url, new_url = (make_conninfo(postgres_url, application_name=name) for name in names or (None, None))
    await start(1)
    async with connected(old_url) as old:
        with pytest.raises(OldHostConnected, match=r"0003_rename\.sql of plugin 'plug' .* stop all hosts"):
            await start(4, new_url, LONG_S)
        assert await old.fetch_value("SELECT to_regclass('plug.rows')") is None
        await old.execute("SET application_name = ''")
    assert await start(4, new_url) == list(FILES)[1:]


@pytest.mark.slow
async def test_old_host_of_another_role_is_seen(start):
    with postgres_server() as server:
        server.sql("CREATE ROLE modest LOGIN; GRANT CREATE ON DATABASE postgres TO modest")
        url = make_conninfo(server.url, user="modest")
        await start(1, url)
        async with connected(server.url):
            with pytest.raises(OldHostConnected):
                await start(4, url)


@pytest.mark.parametrize("own_name", [None, "site"])
async def test_tools_other_plugins_and_other_databases_hold_nothing_back(
    start, postgres_url, postgres_server_url, own_name
):
    await start(1)
    named = partial(make_conninfo, postgres_url)
    async with (
        connected(named(application_name="psql")),
        connected(named(application_name="pg_dump")),
        connected(postgres_url, "quartet/plug_two"),
        connected(postgres_server_url),
    ):
        assert await start(4, named(application_name=own_name), watch_s=0.2) == list(FILES)[1:]


async def test_additive_files_do_not_wait(start, postgres_url):
    await start(1)
    async with connected(postgres_url):
        assert await start(2, watch_s=LONG_S) == ["0002_rows.sql"]


@pytest.mark.parametrize("way", ["postgres_url", "pooler_url"])
async def test_idle_old_host_is_seen_at_its_next_health_check(start, postgres_url, way, request):
    url = request.getfixturevalue(way)
    await start(1)

    async def be_refused():
        with pytest.raises(OldHostConnected):
            await start(4, url, LONG_S)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(be_refused)
        await until_watched(postgres_url)
        old = Postgres(url, name=POOL)
        await old.execute("SELECT 1")
    await old.aclose()


async def test_sessions_that_a_pooler_keeps_of_a_stopped_host_hold_nothing_back(start, postgres_url, pooler_url):
    await start(1)
    async with connected(pooler_url) as old, old.transaction(), old.transaction(), old.transaction():
        pass
    assert await start(4, pooler_url, watch_s=0.2) == list(FILES)[1:]


@pytest.mark.parametrize("files_before", [0, 1])
async def test_new_hosts_that_start_together_do_not_hold_each_other_back(start, postgres_url, files_before):
    await start(files_before)
    applied = []
    async with Postgres(postgres_url, name=POOL) as running:

        async def run_host():
            applied.extend(await start(4, watch_s=0.3))
            await running.execute("SELECT FROM plug.places")

        async with trio.open_nursery() as nursery:
            for _ in range(5):
                nursery.start_soon(run_host)
    assert sorted(applied) == list(FILES)[files_before:]


async def test_file_that_waits_for_a_lock_lets_running_hosts_pass(start, postgres_url):
    await start(2)
    waiting = "SELECT count(*) FROM pg_locks WHERE relation = 'plug.seats'::regclass AND NOT granted"
    async with connected(postgres_url, "another plugin") as running, trio.open_nursery() as nursery:
        async with running.transaction() as backup:
            await backup.execute("SELECT FROM plug.seats")
            nursery.start_soon(start, 3)
            await eventually(partial(running.fetch_value, waiting))
            assert await running.fetch_all("SELECT id FROM plug.seats") == []
        await eventually(partial(running.fetch_value, "SELECT to_regclass('plug.places')"))
