"""Detecting a real PgBouncer and its mode, and what a plugin may do behind it."""

from contextlib import AsyncExitStack
from pathlib import Path

import psycopg
import pytest
import trio
from psycopg.conninfo import make_conninfo

from host.base.errors import HostError, ServiceUnavailable
from host.services.migrations import migrate
from host.services.postgres.pooler import TURNS, Pooler
from host.services.postgres.session_needs import SessionNeeded
from host.services.postgres.session_state import adapt_to_server
from tests.host.services.pooler_kit import left_behind, pooler, whole_pool
from tests.host.services.postgres_kit import connected, in_transaction, pool, value

SERIALIZABLE = """DO $$ BEGIN
    EXECUTE format('ALTER DATABASE %I SET default_transaction_isolation TO serializable', current_database()); END $$"""
ENDS_WITH_A_LOAN = [
    "SET work_mem = '7MB'",
    "SELECT set_config('work_mem', '7MB', false)",
    "CREATE TEMP TABLE mine (n int)",
    "DECLARE mine CURSOR WITH HOLD FOR SELECT 1",
    "PREPARE mine AS SELECT 1",
]


async def found_at(url: str) -> Pooler:
    async with connected(url) as connection:
        return (await adapt_to_server(connection))[0]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, Pooler.TRANSACTION),
        ({"default_pool_size": 1}, Pooler.TRANSACTION),
        ({"server_round_robin": 1}, Pooler.TRANSACTION),
        ({"server_reset_query_always": 1}, Pooler.TRANSACTION),
        ({"max_client_conn": 1}, Pooler.TRANSACTION),
        ({"keeps_statements": True}, Pooler.PREPARING),
        ({"pool_mode": "session"}, Pooler.SESSION),
        ({"pool_mode": "session", "keeps_statements": True}, Pooler.SESSION),
        ({"pool_mode": "session", "default_pool_size": 1}, Pooler.SESSION),
        ({"pool_mode": "statement"}, Pooler.STATEMENT),
    ],
    ids=str,
)
async def test_the_mode_is_detected(postgres_url: str, options: dict, expected: Pooler) -> None:
    assert await found_at(postgres_url) is Pooler.NONE
    with pooler(postgres_url, **options) as bouncer:
        if "server_round_robin" in options:
            assert left_behind(bouncer.url) == []
        assert await found_at(bouncer.url) is expected


@pytest.mark.parametrize("turns", [0, TURNS])
@pytest.mark.parametrize("size", [2, 3, 4, 5])
async def test_detection_leaves_no_channel_in_a_pool_that_rotates(
    postgres_url: str, monkeypatch: pytest.MonkeyPatch, size: int, turns: int
) -> None:
    # Without turns, it gets as far as it does when other clients' statements happen to make a pool look like sessions.
    monkeypatch.setattr("host.services.postgres.pooler.TURNS", turns)
    with pooler(postgres_url, server_round_robin=1, default_pool_size=size) as bouncer:
        assert left_behind(bouncer.url, size) == []
        assert await found_at(bouncer.url) is Pooler.TRANSACTION
        assert left_behind(bouncer.url, size) == []


async def test_two_processes_of_a_transaction_pooler_on_one_port_are_no_session(postgres_url: str) -> None:
    options = {"so_reuseport": 1, "default_pool_size": 1}
    with pooler(postgres_url, **options) as first, pooler(postgres_url, port=first.port, **options):
        for _ in range(12):
            assert await found_at(first.url) is Pooler.TRANSACTION
            assert left_behind(first.url, 1) == []


async def test_connections_that_missed_the_pooler_still_run_only_their_own_statements(postgres_url: str) -> None:
    with pooler(postgres_url, default_pool_size=1) as bouncer:
        async with (
            connected(bouncer.url, prepare_threshold=0) as one,
            connected(bouncer.url, prepare_threshold=0) as two,
        ):
            assert [await value(one, "SELECT 1"), await value(two, "SELECT 2"), await value(one, "SELECT 1")] == [
                1,
                2,
                1,
            ]


async def test_a_connection_stops_preparing_when_the_pooler_loses_a_statement(postgres_url: str) -> None:
    with pooler(postgres_url, pool_mode="session") as bouncer:
        async with pool(bouncer.url, connections_max=1, prepare_threshold=0) as postgres:
            assert await postgres.fetch_value("SELECT 1") == 1
            bouncer.configure(pool_mode="transaction")
            await postgres.execute("SELECT 2")
            for _ in range(2):
                bouncer.admin("RECONNECT")
                assert await postgres.fetch_value("SELECT 1") == 1
            assert left_behind(bouncer.url) == []


@pytest.mark.parametrize("way", ["session mode", "session_url"])
async def test_a_session_works_and_is_reset(postgres_url: str, way: str) -> None:
    with pooler(postgres_url, pool_mode="session" if way == "session mode" else "transaction") as bouncer:
        session_url = postgres_url if way == "session_url" else None
        async with pool(bouncer.url, session_conninfo=session_url) as postgres:
            async with postgres.connection() as connection:
                for statement in ["LISTEN news", "SELECT pg_advisory_lock(1)", *ENDS_WITH_A_LOAN]:
                    await connection.execute(statement)
                await postgres.execute("NOTIFY news, 'hello'")
                assert [found.payload async for found in connection.notifies(stop_after=1)] == ["hello"]
                assert await value(connection, "SHOW work_mem") == "7MB"
                assert (postgres.statistics().size, postgres.statistics().in_use) == (2, 1)
            async with postgres.connection() as connection:
                assert await value(connection, "SHOW work_mem") != "7MB"
        assert postgres.statistics().size == 0


async def test_what_needs_a_session_is_refused_before_it_is_sent(postgres_url: str) -> None:
    def refused():
        return pytest.raises(SessionNeeded, match=r"needs a session.*transaction pooler.*\[postgres\] session_url")

    with pooler(postgres_url) as bouncer:
        async with pool(bouncer.url) as postgres:
            for statement in ["LISTEN news", "SELECT pg_advisory_lock(1)", "SELECT lastval()", *ENDS_WITH_A_LOAN]:
                with refused():
                    await postgres.execute(statement)
                async with postgres.connection() as connection:
                    with refused():
                        await connection.execute(statement)
                    with refused():
                        await connection.cursor().executemany(statement, [()])
            async with postgres.connection() as connection:
                with refused():
                    await in_transaction(connection, "SET work_mem = '7MB'")
                with refused():
                    await connection.cursor("held", withhold=True).execute("SELECT 1")
                with refused():
                    await anext(connection.notifies())
                with refused():
                    await connection.cursor().copy("COPY (SELECT pg_advisory_lock(1)) TO STDOUT").__aenter__()
                local = ["SET LOCAL work_mem = '7MB'", "CREATE TEMP TABLE t (n serial) ON COMMIT DROP"]
                await in_transaction(connection, *local, "INSERT INTO t DEFAULT VALUES", "SELECT lastval()")
            with refused():
                async with postgres.transaction() as connection:
                    await connection.execute("SELECT pg_advisory_lock(1)")
            assert postgres.statistics().opened_total == 1
        assert left_behind(bouncer.url) == []


@pytest.mark.parametrize("commits", [True, False])
async def test_a_transaction_may_change_its_session_which_nobody_gets_afterwards(
    postgres_url: str, commits: bool
) -> None:
    with pooler(postgres_url) as bouncer:
        async with pool(bouncer.url) as postgres:
            await postgres.execute("CREATE TABLE done (n int)")
            for statement in ENDS_WITH_A_LOAN:
                async with postgres.transaction() as connection:
                    await connection.execute(statement)
                    await connection.execute("INSERT INTO done VALUES (1)")
                    if not commits:
                        raise psycopg.Rollback
                assert left_behind(bouncer.url) == []
            assert await postgres.fetch_value("SELECT count(*) FROM done") == len(ENDS_WITH_A_LOAN) * commits


async def test_another_default_isolation_level_is_overridden_or_refused_with_the_remedy(postgres_url: str) -> None:
    async with connected(postgres_url) as connection:
        await connection.execute(SERIALIZABLE)
    with pooler(postgres_url, pool_mode="session") as bouncer:
        async with pool(bouncer.url) as postgres:
            assert await postgres.fetch_value("SHOW transaction_isolation") == "read committed"
    with pooler(postgres_url) as bouncer:
        async with pool(bouncer.url) as postgres:
            with pytest.raises(ServiceUnavailable, match=r"serializable.*ALTER ROLE"):
                await postgres.execute("SELECT 1")
        assert left_behind(bouncer.url) == []


async def test_statement_mode_is_refused_with_the_remedy(postgres_url: str) -> None:
    with pooler(postgres_url, pool_mode="statement") as bouncer:
        async with pool(bouncer.url) as postgres:
            with pytest.raises(ServiceUnavailable, match=r"statement mode.*pool_mode"):
                await postgres.execute("SELECT 1")


async def test_hosts_migrate_at_once_through_a_small_pool(postgres_url: str, tmp_path: Path) -> None:
    (tmp_path / "0001_table.sql").write_text("SET search_path = shop; CREATE TABLE items (n int);")
    (tmp_path / "0002_rows.sql").write_text("CREATE TEMP TABLE t AS SELECT 1 AS n; INSERT INTO shop.items TABLE t;")
    (tmp_path / "0003_more.sql").write_text("INSERT INTO shop.items VALUES (2);")
    applied: list[str] = []

    async def start(postgres) -> None:
        applied.extend(await migrate(postgres, "shop", tmp_path))

    with pooler(postgres_url) as bouncer:
        async with AsyncExitStack() as stack:
            pools = [await stack.enter_async_context(pool(bouncer.url, acquire_timeout_s=60)) for _ in range(4)]
            async with trio.open_nursery() as nursery:
                for postgres in pools:
                    nursery.start_soon(start, postgres)
            assert await pools[0].fetch_all("SELECT n FROM shop.items ORDER BY n") == [(1,), (2,)]
        assert len(applied) == 3
        assert left_behind(bouncer.url) == []


async def test_statements_are_prepared_where_the_pooler_keeps_them_and_follow_the_schema(postgres_url: str) -> None:
    async def read(postgres) -> object:
        async with postgres.transaction() as connection:
            return await value(connection, "SELECT n FROM items")

    with pooler(postgres_url, keeps_statements=True, default_pool_size=1) as bouncer:
        async with pool(bouncer.url, prepare_threshold=0) as postgres:
            await postgres.execute("CREATE TABLE items AS SELECT 1 AS n")
            assert await read(postgres) == 1
            with whole_pool(bouncer.url, 1) as (foreign,):
                assert foreign.execute("SELECT FROM pg_prepared_statements WHERE statement ~ '^SELECT n '").rowcount
            await postgres.execute("ALTER TABLE items ALTER n TYPE text")
            assert await read(postgres) == "1"
            async with connected(postgres_url) as other:
                await other.execute("ALTER TABLE items ALTER n TYPE int USING n::int")
            # As on a direct connection, the first transaction meets the stale statement.
            with pytest.raises(psycopg.errors.FeatureNotSupported):
                await read(postgres)
            assert await read(postgres) == 1


@pytest.mark.parametrize("url", ["postgresql://me:hun%ter2@host/db", "postgresql://me:hunter2@[::1/db", "hunter2"])
def test_a_malformed_url_is_not_quoted(url: str) -> None:
    for urls in [(url, None), (make_conninfo(), url)]:
        with pytest.raises(HostError, match="malformed") as caught:
            pool(urls[0], session_conninfo=urls[1])
        assert "ter2" not in str(caught.value)
