"""What the start and the doctor learn about real servers, and how the database commands treat a pooler."""

from pathlib import Path

import psycopg
import pytest
import trio
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from host.base.errors import HostError, ServiceUnavailable
from host.services.migrations import migrate
from host.services.postgres import examination
from host.services.postgres.examination import examine
from host.testing_servers import fresh_database
from tests.host.commands.kit import ORDERS, RELEASED, quartet
from tests.host.services.pooler_kit import left_behind, pooler
from tests.host.services.postgres_kit import pool
from tests.ports import free_port
from tests.servers.postgres import replicated_postgres
from tests.waiting import wait_until


async def faults(url: str, **options) -> list[tuple[str, bool]]:
    return [(obstacle.cause, obstacle.is_fatal) for obstacle in (await examine(url, **options)).obstacles]


async def test_a_good_server_has_no_obstacle(postgres_url: str) -> None:
    direct = await examine(postgres_url, schemas=["shop"])
    assert (direct.obstacles, direct.room > 0, direct.clock_skew_s) == ((), True, 0)
    for mode in ("transaction", "session"):
        with pooler(postgres_url, pool_mode=mode) as bouncer:
            found = await examine(bouncer.url, session_url=postgres_url)
        assert found.description == f"{direct.description} behind a {mode} pooler"
        assert (found.obstacles, found.room is None) == ((), mode == "transaction")


async def test_a_pooler_that_cannot_work_is_fatal(postgres_url: str) -> None:
    with pooler(postgres_url, pool_mode="statement") as bouncer:
        assert await faults(bouncer.url) == [("the pooler is in statement mode, which allows no transactions", True)]
        ((cause, is_fatal),) = await faults(f"{bouncer.url}?options=-cwork_mem%3D7MB")
        assert ("unsupported startup parameter" in cause, is_fatal) == (True, True)


async def test_a_session_url_that_does_not_help_is_a_warning(postgres_url: str, postgres_server_url: str) -> None:
    away = f"postgresql://me@127.0.0.1:{free_port()}/db"
    with pooler(postgres_url) as bouncer:
        for url, word in [(bouncer.url, "transaction pooler"), (postgres_server_url, "another"), (away, "be used")]:
            ((cause, is_fatal),) = await faults(bouncer.url, session_url=url)
            assert (word in cause, is_fatal) == (True, False)


async def test_an_absent_server_and_a_malformed_url_raise_different_errors() -> None:
    with pytest.raises(ServiceUnavailable):
        await examine(f"postgresql://me@127.0.0.1:{free_port()}/db")
    with pytest.raises(HostError, match="malformed") as caught:
        await examine("postgresql://me:hun%ter2@127.0.0.1/db")
    assert type(caught.value) is HostError


async def test_an_old_server_is_a_warning(postgres_url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(examination, "VERSION_MIN", 99)
    ((cause, is_fatal),) = await faults(postgres_url)
    assert ("older" in cause, is_fatal) == (True, False)


async def test_a_role_needs_the_right_to_create_schemas_only_while_one_is_missing(
    postgres_server_url: str, tmp_path: Path
) -> None:
    (tmp_path / "0001_table.sql").write_text("CREATE TABLE shop.items (n int)")
    with fresh_database(postgres_server_url) as url:
        database = conninfo_to_dict(url)["dbname"]
        async with pool(url) as postgres:
            await postgres.execute("CREATE SCHEMA quartet; CREATE SCHEMA shop")
            await postgres.execute(f"REVOKE CREATE ON DATABASE {database} FROM CURRENT_USER")
            assert await faults(url, schemas=["shop"]) == []
            assert await migrate(postgres, "shop", tmp_path) == ["0001_table.sql"]
            ((cause, is_fatal),) = await faults(url, schemas=["shop", "blog"])
            assert ("(blog)" in cause, is_fatal) == (True, True)
            await postgres.execute("DROP SCHEMA quartet CASCADE")
            assert [is_fatal for _, is_fatal in await faults(url)] == [False]


@pytest.mark.slow
def test_standbys_that_may_lack_a_commit_are_a_warning_for_any_role() -> None:
    with replicated_postgres() as pair:
        primary = pair.primary
        primary.sql("CREATE ROLE modest LOGIN; CREATE SCHEMA quartet")
        urls = [primary.url, make_conninfo(primary.url, user="modest")]

        def check(word: str) -> None:
            for url in urls:
                assert [(word in cause, fatal) for cause, fatal in trio.run(faults, url)] == [(True, False)] * bool(
                    word
                )

        check("")
        assert trio.run(faults, pair.standby.url) == []
        primary.configure("client_min_messages", "error")
        check("client_min_messages")
        primary.configure("synchronous_commit", "local")
        check("synchronous_commit is local")
        primary.configure("synchronous_standby_names", "")
        wait_until(lambda: primary.sql("SELECT sync_state FROM pg_stat_replication") == [("async",)], "it is async")
        check("no standby is synchronous")


@pytest.mark.slow
def test_the_database_commands_use_a_session_or_say_that_they_need_one(postgres_url: str, tmp_path: Path) -> None:
    dump, session = tmp_path / "quartet.dump", ("--set", f"postgres.session_url={postgres_url}")
    with pooler(postgres_url) as bouncer:

        def run(*words: str | Path) -> tuple[int, str]:
            done = quartet(*words, data_dir=tmp_path, postgres_url=bouncer.url)
            return done.returncode, done.stdout + done.stderr

        assert run("restore", RELEASED, *session)[0] == 0
        assert run("dump", dump, *session)[0] == 0
        code, said = run("psql", "-c", ORDERS, "--", "-tA")
        assert (code, said.startswith("6\nUsing the database ")) == (0, True), said
        for words in [("dump", dump, "--replace"), ("restore", dump), ("psql",), ("psql", "-c", "SET work_mem = 999")]:
            code, said = run(*words)
            assert (code, "[postgres] session_url" in said) == (1, True), said
        assert left_behind(bouncer.url) == []
        with psycopg.connect(bouncer.url) as foreign:
            assert foreign.execute(ORDERS).fetchone() == (6,)
