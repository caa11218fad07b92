"""Servers that are there and answer "not now": read-only, demoted, full, restarted, paused. Nothing is done then."""

import os
import signal
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from pathlib import Path

import psycopg
import pytest
import trio
from psycopg.conninfo import make_conninfo

from host.base.errors import HostError, OutcomeUnknown, ServiceUnavailable
from host.services.migrations import migrate
from host.services.postgres import Postgres
from tests.host.services.embedded_kit import Running, public_directory, running
from tests.host.services.postgres_kit import connected, in_transaction, proxied, value

INSERT = "INSERT INTO t VALUES (1)"
READ_ONLY = "nothing was done: cannot execute INSERT in a read-only transaction"


@asynccontextmanager
async def server(**settings: str) -> AsyncIterator[Running]:
    """A server of this test's own, with an empty table t."""
    with public_directory() as directory:
        async with running("postgres", directory, settings={"fsync": "off"} | settings) as started:
            async with connected(started.endpoint.url) as connection:
                await connection.execute("CREATE TABLE t (n int)")
            yield started


async def operate(url: str, *statements: str) -> None:
    """Run statements as the server's operator."""
    async with connected(make_conninfo(url, user="postgres", dbname="postgres")) as connection:
        for statement in statements:
            await connection.execute(statement)


async def switch_writes(url: str, *, off: bool) -> None:
    """Make the server read-only, as the guard of a full disk does, or writable again; returns once it is."""
    setting = "on" if off else "off"
    await operate(url, f"ALTER SYSTEM SET default_transaction_read_only = {setting}", "SELECT pg_reload_conf()")
    with trio.fail_after(30):
        while True:
            async with connected(url) as watcher:
                if await value(watcher, "SHOW default_transaction_read_only") == setting:
                    break
    # The server signals its sessions one by one, and accepts a new connection only after the last.
    await operate(url)


async def until_done(postgres: Postgres) -> None:
    """Insert a row as soon as the server can."""
    while True:
        try:
            await postgres.execute(INSERT)
        except ServiceUnavailable:
            await trio.sleep(0.01)
        else:
            return


async def insert_in_transaction(postgres: Postgres) -> None:
    async with postgres.transaction() as connection:
        await connection.execute(INSERT)


@pytest.mark.slow
async def test_full_server_that_takes_no_writes_is_unavailable_until_it_does() -> None:
    async with server() as full, Postgres(full.endpoint.url, name="test") as postgres:
        await postgres.execute(INSERT)
        await switch_writes(full.endpoint.url, off=True)
        with pytest.raises(ServiceUnavailable, match=READ_ONLY):
            await postgres.execute(INSERT)
        with pytest.raises(ServiceUnavailable, match=READ_ONLY):
            await insert_in_transaction(postgres)
        with pytest.raises(ServiceUnavailable, match=READ_ONLY):
            async with postgres.connection() as connection:
                await connection.execute(INSERT)
        assert await postgres.fetch_value("SELECT count(*) FROM t") == 1, "one can read meanwhile"
        await switch_writes(full.endpoint.url, off=False)
        await postgres.execute(INSERT)


@pytest.mark.slow
async def test_refusal_means_unavailable_although_the_server_takes_writes_again() -> None:
    async with server() as full, Postgres(full.endpoint.url, name="test") as postgres:
        await switch_writes(full.endpoint.url, off=True)

        async def insert_after_the_switch() -> None:
            async with postgres.transaction() as connection:
                await connection.execute("SELECT 1")
                await switch_writes(full.endpoint.url, off=False)
                await connection.execute(INSERT)

        with pytest.raises(ServiceUnavailable, match=READ_ONLY):
            await insert_after_the_switch()
        await postgres.execute(INSERT)


async def read_only_transaction(postgres: Postgres) -> None:
    async with postgres.transaction() as connection:
        await connection.execute("SET TRANSACTION READ ONLY")
        await connection.execute(INSERT)


async def read_only_session(postgres: Postgres) -> None:
    async with postgres.connection() as connection:
        await connection.execute("SET default_transaction_read_only = on")
        await connection.execute(INSERT)


async def read_only_mode(postgres: Postgres) -> None:
    async with postgres.connection() as connection:
        await connection.set_read_only(True)
        await in_transaction(connection, INSERT)


@pytest.mark.parametrize("insert", [read_only_transaction, read_only_session, read_only_mode])
async def test_caller_who_wanted_no_writes_gets_the_plain_error(
    postgres_url: str, insert: Callable[[Postgres], Awaitable[None]]
) -> None:
    async with Postgres(postgres_url, name="test") as postgres:
        await postgres.execute("CREATE TABLE t (n int)")
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
            await insert(postgres)
        await postgres.execute(INSERT)
        assert postgres.statistics().opened_total == 1, "nothing is wrong with the connection"


async def test_url_that_wants_no_writes_gives_the_plain_error(postgres_url: str) -> None:
    url = make_conninfo(postgres_url, options="-c default_transaction_read_only=on")
    async with Postgres(url, name="test") as postgres:
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
            await postgres.execute("CREATE TABLE t (n int)")


@pytest.mark.slow
async def test_demoted_primary_is_left_for_the_new_one() -> None:
    async with (
        server() as old,
        server() as new,
        proxied(make_conninfo(old.endpoint.url, port=5432)) as (proxy, url),
        Postgres(url, name="test") as postgres,
    ):
        async with AsyncExitStack() as stack:
            for _ in range(3):
                await stack.enter_async_context(postgres.connection())
        assert postgres.statistics().idle == 3
        await switch_writes(old.endpoint.url, off=True)
        proxy.target = f"{new.socket_dir}/.s.PGSQL.5432"
        with pytest.raises(ServiceUnavailable, match=READ_ONLY):
            await postgres.execute(INSERT)
        await postgres.execute(INSERT)
        async with connected(new.endpoint.url) as connection:
            assert await value(connection, "SELECT count(*) FROM t") == 1


@pytest.mark.slow
async def test_replica_is_unavailable_for_writes_until_it_is_promoted() -> None:
    settings = {"fsync": "off", "wal_level": "replica"}
    with public_directory() as directory:
        async with (
            running("postgres", directory, settings=settings) as primary,
            connected(primary.endpoint.url) as connection,
        ):
            await connection.execute("CREATE TABLE t (n int)")
        (data,) = directory.glob("**/pgdata")
        (data / "standby.signal").touch()
        async with (
            running("postgres", directory, settings=settings) as replica,
            Postgres(replica.endpoint.url, name="test") as postgres,
        ):
            with pytest.raises(ServiceUnavailable, match=READ_ONLY):
                await postgres.execute(INSERT)
            assert await postgres.fetch_value("SELECT count(*) FROM t") == 0
            await operate(replica.endpoint.url, "SELECT pg_promote()")
            await postgres.execute(INSERT)


@pytest.mark.slow
async def test_migration_on_a_read_only_server_is_to_be_tried_again(tmp_path: Path) -> None:
    (tmp_path / "0001_t.sql").write_text("SET LOCAL statement_timeout = 0; CREATE TABLE plug.t ()")
    async with server() as full, Postgres(full.endpoint.url, name="test") as postgres:
        await switch_writes(full.endpoint.url, off=True)
        with pytest.raises(ServiceUnavailable, match="read-only transaction"):
            await migrate(postgres, "plug", tmp_path)
        await switch_writes(full.endpoint.url, off=False)
        assert await migrate(postgres, "plug", tmp_path) == ["0001_t.sql"]


async def test_server_without_room_for_another_connection_is_unavailable() -> None:
    async with server(max_connections="5", superuser_reserved_connections="1") as busy, AsyncExitStack() as stack:
        with suppress(psycopg.OperationalError):
            while True:
                await stack.enter_async_context(connected(busy.endpoint.url))
        async with Postgres(busy.endpoint.url, name="test") as postgres:
            with pytest.raises(ServiceUnavailable, match=r"cannot connect: .*(too many clients|connection slots)"):
                await postgres.execute(INSERT)
            await stack.aclose()
            with trio.fail_after(10):
                await until_done(postgres)


@pytest.mark.parametrize(
    ("sqlstate", "expected"),
    [
        ("53100", ServiceUnavailable),  # disk_full
        ("53200", ServiceUnavailable),  # out_of_memory
        ("53300", ServiceUnavailable),  # too_many_connections, of a pooler
        ("57P03", ServiceUnavailable),  # cannot_connect_now, of a pooler
        ("58030", ServiceUnavailable),  # io_error
        ("40003", OutcomeUnknown),  # statement_completion_unknown
        ("40001", psycopg.errors.SerializationFailure),
        ("40P01", psycopg.errors.DeadlockDetected),
        ("55006", psycopg.errors.ObjectInUse),
        ("55P03", psycopg.errors.LockNotAvailable),
        ("58P01", psycopg.errors.UndefinedFile),
    ],
)
async def test_answers_that_mean_not_now(postgres_url: str, sqlstate: str, expected: type[Exception]) -> None:
    statement = f"DO $$ BEGIN RAISE EXCEPTION 'so it is' USING ERRCODE = '{sqlstate}'; END $$"
    async with Postgres(postgres_url, name="test") as postgres:
        with pytest.raises(expected, match="so it is"):
            await postgres.execute(statement)
        with pytest.raises(expected, match="so it is"):
            async with postgres.transaction() as connection:
                await connection.execute(statement)
        assert postgres.statistics().opened_total == 1


async def test_restarted_server_costs_no_more_than_what_was_running() -> None:
    async with server() as restarted, Postgres(restarted.endpoint.url, name="test") as postgres:
        await postgres.execute(INSERT)
        os.kill(restarted.pid, signal.SIGINT)
        await restarted.restarts.receive()
        with trio.fail_after(20):
            await until_done(postgres)
        assert await postgres.fetch_value("SELECT count(*) FROM t") == 2


@pytest.mark.slow
async def test_paused_server_is_given_up_in_time_and_used_again_afterwards() -> None:
    async with server() as paused, Postgres(paused.endpoint.url, name="test", response_timeout_s=0.2) as postgres:
        session = await postgres.fetch_value("SELECT pg_backend_pid()")
        os.kill(session, signal.SIGSTOP)
        os.kill(paused.pid, signal.SIGSTOP)
        try:
            with trio.fail_after(10), pytest.raises(ServiceUnavailable):
                await insert_in_transaction(postgres)
        finally:
            os.kill(paused.pid, signal.SIGCONT)
            os.kill(session, signal.SIGCONT)
        await postgres.execute(INSERT)
        assert await postgres.fetch_value("SELECT count(*) FROM t") == 1


async def test_error_of_a_migration_itself_is_no_reason_to_wait(postgres_url: str, tmp_path: Path) -> None:
    (tmp_path / "0001_t.sql").write_text("SELEKT 1")
    async with Postgres(postgres_url, name="test") as postgres:
        with pytest.raises(HostError, match="failed on line 1"):
            await migrate(postgres, "plug", tmp_path)
