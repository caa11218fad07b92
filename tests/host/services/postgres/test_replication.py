"""Commits that wait for a synchronous standby, and transactions of a host that has frozen. The server is real."""

import signal
import subprocess
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, aclosing

import pytest
import trio

from host.base.errors import OutcomeUnknown
from host.context import Lent
from host.runtime import service_checks
from host.services.postgres import Postgres, pooled, watch
from tests.host.services.postgres.failover_kit import NEVER_S, PATIENCE_S, before, in_thread
from tests.host.services.postgres_kit import pool
from tests.servers.postgres import PostgresServer, postgres_server
from tests.waiting import wait_until

INSERT = "INSERT INTO numbers VALUES (%s)"
WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"

LOCKING_HOST = """
import sys, trio
from host.services.postgres import Postgres, pooled, watch

async def main():
    pooled.ABANDONED_S, watch.TICK_S = 2, 0.1
    async with Postgres(sys.argv[1], name="frozen").transaction() as connection:
        await connection.execute("SELECT pg_advisory_xact_lock(7)")
        await trio.sleep(0.5)
        print("locked", flush=True)
        await trio.sleep_forever()

trio.run(main)
"""


@pytest.fixture(scope="module")
def server() -> Iterator[PostgresServer]:
    with postgres_server() as one:
        one.sql("CREATE TABLE numbers (n int)")
        yield one


@pytest.fixture(scope="module")
def shared_lonely() -> Iterator[PostgresServer]:
    """A primary whose synchronous standby never comes. Only the role `writer` waits for it."""
    with postgres_server(settings={"synchronous_standby_names": "absent", "synchronous_commit": "local"}) as one:
        one.sql("CREATE ROLE writer LOGIN; ALTER ROLE writer SET synchronous_commit = on")
        one.sql("CREATE TABLE numbers (n int); GRANT ALL ON numbers TO writer")
        yield one


@pytest.fixture
def lonely(shared_lonely: PostgresServer) -> PostgresServer:
    shared_lonely.sql("TRUNCATE numbers")
    return shared_lonely


def as_writer(url: str) -> str:
    return url.replace("quartet@", "writer@")


async def until_waiting(server: PostgresServer) -> None:
    await in_thread(wait_until, lambda: bool(server.sql(WAITING)), "a commit waits for the standby")


async def alone(postgres: Postgres) -> None:
    await postgres.execute(INSERT, [1])


async def without_parameters(postgres: Postgres) -> None:
    await postgres.execute("INSERT INTO numbers VALUES (1)")


async def in_transaction(postgres: Postgres) -> None:
    async with postgres.transaction() as connection:
        await connection.execute(INSERT, [1])


async def with_notice_handler(postgres: Postgres) -> None:
    async with postgres.connection() as connection:
        connection.add_notice_handler(lambda notice: None)
        await connection.execute(INSERT, [1])


async def in_pipeline(postgres: Postgres) -> None:
    async with postgres.connection() as connection:
        await connection.cursor().executemany(INSERT, [[1]])


async def by_copy(postgres: Postgres) -> None:
    async with postgres.connection() as connection, connection.cursor().copy("COPY numbers FROM STDIN") as copy:
        await copy.write_row([1])


@pytest.mark.parametrize(
    "write", [alone, without_parameters, in_transaction, with_notice_handler, in_pipeline, by_copy]
)
@pytest.mark.parametrize("end", ["pg_cancel_backend", "pg_terminate_backend"])
async def test_a_commit_whose_wait_for_the_standby_is_ended_has_an_unknown_outcome(
    lonely: PostgresServer, write: Callable[[Postgres], Awaitable[None]], end: str
) -> None:
    async with pool(as_writer(lonely.url), response_timeout_s=NEVER_S) as postgres, trio.open_nursery() as nursery:

        @nursery.start_soon
        async def _() -> None:
            await until_waiting(lonely)
            lonely.sql(f"SELECT {end}(pid) FROM ({WAITING}) waiting")

        with pytest.raises(OutcomeUnknown):
            await write(postgres)
    wait_until(lambda: lonely.sql("SELECT n FROM numbers") == [(1,)], "the primary has the row")


@pytest.mark.parametrize("has_pooler", [False, True])
async def test_a_statement_that_we_cancel_while_it_waits_for_the_standby_has_an_unknown_outcome(
    lonely: PostgresServer, has_pooler: bool
) -> None:
    with ExitStack() as stack:
        url = before(lonely, stack, users="writer").url if has_pooler else lonely.url
        async with pool(as_writer(url)) as postgres, trio.open_nursery() as nursery:
            scope = trio.CancelScope()

            @nursery.start_soon
            async def _() -> None:
                await until_waiting(lonely)
                scope.cancel()

            async def write() -> None:
                async with postgres.connection() as connection:
                    connection.settle_timeout_s = PATIENCE_S
                    with scope:
                        await connection.execute(INSERT, [1])

            with pytest.raises(OutcomeUnknown, match="no standby has confirmed"):
                await write()


async def test_a_statement_that_times_out_while_it_waits_for_the_standby_has_an_unknown_outcome(
    lonely: PostgresServer,
) -> None:
    async with pool(as_writer(lonely.url), response_timeout_s=1) as postgres:
        with pytest.raises(OutcomeUnknown):
            await alone(postgres)


async def test_the_health_check_fails_while_commits_wait_for_the_standby(
    lonely: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service_checks, "STANDBY_PATIENCE_S", 0.0)
    monkeypatch.setattr(service_checks, "PATIENCE_S", PATIENCE_S)
    async with pool(as_writer(lonely.url)) as postgres, trio.open_nursery() as nursery:

        @nursery.start_soon
        async def _() -> None:
            with pytest.raises(OutcomeUnknown):
                await alone(postgres)

        await until_waiting(lonely)
        trouble = await service_checks.trouble_of(Lent(postgres=postgres))
        lonely.sql(f"SELECT pg_cancel_backend(pid) FROM ({WAITING}) waiting")
    assert "synchronous standby" in trouble


@pytest.mark.slow
@pytest.mark.parametrize("has_pooler", [False, True])
def test_a_frozen_host_loses_its_locks(server: PostgresServer, has_pooler: bool) -> None:
    with ExitStack() as stack:
        url = before(server, stack).url if has_pooler else server.url
        host = stack.enter_context(subprocess.Popen([sys.executable, "-c", LOCKING_HOST, url], stdout=subprocess.PIPE))
        stack.callback(host.kill)
        assert host.stdout.readline() == b"locked\n"
        host.send_signal(signal.SIGSTOP)
        server.sql(f"SET lock_timeout = '{PATIENCE_S}s'; SELECT pg_advisory_xact_lock(7)")


@pytest.mark.slow
async def test_a_living_host_keeps_a_transaction_that_waits(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pooled, "ABANDONED_S", 3)
    monkeypatch.setattr(watch, "TICK_S", 0.1)

    async def wait_in_transaction(url: str, place: str) -> None:
        async with pool(url) as postgres, postgres.transaction() as connection:
            await connection.execute(INSERT, [1])
            if place == "between statements":
                await trio.sleep(4)
            elif place == "in a pipeline":
                async with connection.pipeline() as pipeline:
                    await connection.execute("SELECT 1")
                    await pipeline.sync()
                    await trio.sleep(4)
            else:
                async with aclosing(connection.cursor().stream("SELECT 1")) as rows:
                    async for _ in rows:
                        await trio.sleep(4)

    with ExitStack() as stack:
        urls = [server.url, before(server, stack, default_pool_size=10).url]
        async with trio.open_nursery() as nursery:
            for url in urls:
                for place in ("between statements", "in a pipeline", "in a stream"):
                    nursery.start_soon(wait_in_transaction, url, place)
    assert server.sql("SELECT count(*) FROM numbers") == [(6,)]


async def test_heartbeats_disturb_no_statement_and_no_rollback(server: PostgresServer) -> None:
    async with pool(server.url) as postgres, postgres.transaction() as connection, trio.open_nursery() as nursery:
        for number in range(200):
            with trio.CancelScope() as scope:
                async with connection.transaction():
                    nursery.start_soon(connection.send_heartbeat)
                    await trio.lowlevel.checkpoint()
                    assert await (await connection.run("SELECT %s", [number])).fetchone() == (number,)
                    nursery.start_soon(connection.send_heartbeat)
                    await trio.lowlevel.checkpoint()
                    scope.cancel()
            assert len(connection.blocks) == 1


async def test_a_session_that_is_ended_after_its_commit_has_an_unknown_outcome(lonely: PostgresServer) -> None:
    async with pool(lonely.url) as postgres:
        with pytest.raises(OutcomeUnknown):
            await postgres.execute(
                "BEGIN; INSERT INTO numbers VALUES (1); COMMIT; SELECT pg_terminate_backend(pg_backend_pid())"
            )
    assert lonely.sql("SELECT n FROM numbers") == [(1,)]
