"""The means against dead servers and frozen hosts leave one healthy server alone. The server is real."""

import time
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, suppress
from typing import Any

import psycopg
import pytest
import trio

from host.base.errors import ServiceUnavailable
from host.services.postgres import Postgres, connecting, opening, pooled, watch
from host.services.postgres import pool as pools
from host.services.postgres.choosing import Route, Timeline
from tests.host.services.postgres.failover_kit import NEVER_S, PATIENCE_S, before, fill, in_thread
from tests.host.services.postgres_kit import pool, proxied, value
from tests.host.services.proxy import Fate
from tests.servers.postgres import PostgresServer, postgres_server
from tests.waiting import wait_until


@pytest.fixture(scope="module")
def server() -> Iterator[PostgresServer]:
    with postgres_server() as one:
        yield one


@pytest.fixture
def quick_watch(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("TICK_S", "OBSERVE_S", "GRACE_S"):
        monkeypatch.setattr(watch, name, 0.05)


def new_role(server: PostgresServer, name: str, limit: int = -1) -> str:
    server.sql(f"CREATE ROLE {name} LOGIN CONNECTION LIMIT {limit}")
    return server.url.replace("quartet@", f"{name}@")


@asynccontextmanager
async def delaying(port: int, mark: bytes, side: str, until: trio.Event) -> AsyncIterator[str]:
    """A TCP proxy that holds back the request or the answer that contains `mark`. Other connections flow."""

    async def carry(source: trio.SocketStream, sink: trio.SocketStream, delays: bool) -> None:
        with suppress(trio.BrokenResourceError, trio.ClosedResourceError):
            async for data in source:
                if delays and mark in data:
                    await until.wait()
                await sink.send_all(data)
        await sink.aclose()

    async def serve(client: trio.SocketStream) -> None:
        async with await trio.open_tcp_stream("127.0.0.1", port) as target, trio.open_nursery() as both:
            both.start_soon(carry, client, target, side == "request")
            both.start_soon(carry, target, client, side == "answer")

    async with trio.open_nursery() as nursery:
        (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
        await nursery.start(trio.serve_listeners, serve, [listener])
        yield f"postgresql://quartet@127.0.0.1:{listener.socket.getsockname()[1]}/postgres"
        nursery.cancel_scope.cancel()


def after_probes(count: int, monkeypatch: pytest.MonkeyPatch) -> trio.Event:
    """An event that is set when the watch has judged the connections so often."""
    done, verdicts, judge = trio.Event(), [], watch.Watch._close_dead

    def count_verdict(*args: Any) -> None:
        verdicts.append(judge(*args))
        if len(verdicts) == count:
            done.set()

    monkeypatch.setattr(watch.Watch, "_close_dead", count_verdict)
    return done


@pytest.mark.usefixtures("quick_watch")
@pytest.mark.parametrize("side", ["request", "answer"])
@pytest.mark.parametrize("has_pooler", [False, True])
async def test_a_statement_in_flight_is_not_cut(
    server: PostgresServer, side: str, has_pooler: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch, "IN_FLIGHT_S", NEVER_S, raising=False)
    with ExitStack() as stack:
        port = before(server, stack, pool_mode="session").port if has_pooler else server.port
        async with (
            delaying(port, b"slow link", side, after_probes(2, monkeypatch)) as url,
            pool(url, acquire_timeout_s=PATIENCE_S) as postgres,
        ):
            assert await postgres.fetch_value("SELECT 'slow link'") == "slow link"


@pytest.mark.usefixtures("quick_watch")
@pytest.mark.parametrize("tracks", ["on", "off"])
async def test_a_lock_wait_is_not_cut(server: PostgresServer, tracks: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "IN_FLIGHT_S", 0.0, raising=False)
    monkeypatch.setattr(watch, "GRACE_S", 0.3)
    judged = after_probes(2, monkeypatch)
    url = f"{server.url}?options=-ctrack_activities%3D{tracks}"
    async with pool(url) as postgres, trio.open_nursery() as nursery, postgres.transaction() as holder:
        await holder.execute("SELECT pg_advisory_xact_lock(1)")
        nursery.start_soon(postgres.execute, "SELECT pg_advisory_xact_lock(1)")
        await judged.wait()


@pytest.mark.usefixtures("quick_watch")
async def test_an_unforeseen_error_of_a_probe_ends_nothing(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    failed = trio.Event()

    async def fail(*args: Any, **options: Any) -> None:
        failed.set()
        raise UnicodeError

    async with pool(server.url) as postgres, trio.open_nursery() as nursery, postgres.transaction() as holder:
        await fill(postgres, 1)
        await holder.execute("SELECT pg_advisory_xact_lock(1)")
        monkeypatch.setattr(connecting, "connect", fail)
        nursery.start_soon(postgres.execute, "SELECT pg_advisory_xact_lock(1)")
        await failed.wait()


async def test_a_full_server_is_reachable(server: PostgresServer) -> None:
    async with pool(new_role(server, "single", 1), connections_max=1) as postgres, postgres.connection():
        await postgres.require_reachable()


async def test_a_server_is_reachable_while_a_pooler_serves_only_the_lent_connections(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pools, "PROBE_TIMEOUT_S", 0.2)
    with ExitStack() as stack:
        url = before(server, stack, pool_mode="session", default_pool_size=1).url
        async with pool(url, connections_max=1, acquire_timeout_s=PATIENCE_S) as postgres:
            connection = await postgres._pool.acquire()
            async with trio.open_nursery() as nursery:
                nursery.start_soon(postgres.require_reachable)
                await trio.lowlevel.checkpoint()
                await trio.lowlevel.checkpoint()
                postgres._pool.release(connection)


async def test_a_login_gets_the_last_place_after_a_probe_has_left_it(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(opening, "NO_ROOM_PAUSES_S", (0.1,) * 10 * PATIENCE_S, raising=False)
    url = new_role(server, "tight", 1)
    async with pool(url, acquire_timeout_s=PATIENCE_S) as postgres, trio.open_nursery() as nursery:
        with psycopg.connect(url):
            nursery.start_soon(postgres.execute, "SELECT 1")
            await in_thread(wait_until, lambda: 'for role "tight"' in server.log.read_text(), "the login is refused")


async def test_the_last_connection_that_a_session_pooler_allows_has_a_session(server: PostgresServer) -> None:
    with ExitStack() as stack:
        url = before(server, stack, pool_mode="session", max_client_conn=2).url
        async with (
            pool(url, acquire_timeout_s=PATIENCE_S) as postgres,
            postgres.connection(),
            postgres.connection() as last,
        ):
            await last.execute("LISTEN news")


async def test_a_blocked_event_loop_keeps_its_transaction_on_the_embedded_server(
    postgres_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pooled, "ABANDONED_S", 1)
    async with pool(postgres_url) as postgres, postgres.transaction() as connection:
        assert await value(connection, "SHOW idle_in_transaction_session_timeout") == "0"
        async with connection.cursor().copy("COPY (SELECT 1) TO STDOUT") as copy:
            assert [row async for row in copy.rows()] == [("1",)]


async def test_a_heartbeat_survives_an_event_loop_that_blocks_past_its_deadline(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pooled, "HEARTBEAT_TIMEOUT_S", 0.2)
    async with pool(server.url) as postgres, postgres.transaction() as connection:
        read = connection.next_results

        async def read_after_a_block(found: list[Any]) -> None:
            del connection.next_results
            wait_until(lambda: not connection.is_quiet(), "the answer is there")
            time.sleep(0.2)  # noqa: ASYNC251 - the block under test
            await trio.lowlevel.checkpoint()
            await trio.lowlevel.checkpoint()
            await read(found)

        connection.next_results = read_after_a_block
        await connection.send_heartbeat()
        assert await value(connection, "SELECT 1") == 1


async def test_a_late_tick_sends_a_heartbeat_without_waiting_for_a_second_one(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch, "TICK_S", NEVER_S)
    async with pool(server.url) as postgres, postgres.transaction() as connection:
        sent = trio.Event()

        async def note_heartbeat() -> None:
            sent.set()

        connection.send_heartbeat = note_heartbeat
        with monkeypatch.context() as patch:
            later_s = trio.current_time() + 3 * NEVER_S
            patch.setattr(trio, "current_time", lambda: later_s)
            postgres._pool._watch.wake_overdue()
        with trio.fail_after(PATIENCE_S):
            await sent.wait()


async def test_a_heartbeat_leaves_the_state_of_a_transaction_alone(server: PostgresServer) -> None:
    async with pool(server.url) as postgres, postgres.transaction() as connection:
        await connection.send_heartbeat()
        await connection.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        async with connection.transaction(force_rollback=True):
            with pytest.raises(psycopg.errors.DivisionByZero):
                await connection.execute("SELECT 1 / 0")
            await connection.send_heartbeat()
            with pytest.raises(psycopg.errors.InFailedSqlTransaction):
                await connection.execute("SELECT 1")
        assert await value(connection, "SHOW transaction_isolation") == "serializable"


async def test_a_connection_that_a_heartbeat_loses_before_commit_has_committed_nothing(server: PostgresServer) -> None:
    async def end_during_a_heartbeat(postgres: Postgres, nursery: trio.Nursery) -> None:
        async with postgres.transaction() as connection:
            proxy.on_request = lambda data: Fate.CUT
            nursery.start_soon(connection.send_heartbeat)
            while not connection.lock.locked():
                await trio.lowlevel.checkpoint()

    async with proxied(server.url) as (proxy, url), pool(url) as postgres, trio.open_nursery() as nursery:
        with pytest.raises(ServiceUnavailable, match="nothing was done"):
            await end_during_a_heartbeat(postgres, nursery)


def test_a_server_that_is_restored_at_its_own_address_is_no_former_primary() -> None:
    route, old, new = Route(), Timeline(7, 1), Timeline(7, 2)
    route.note(old, "first")
    route.note(new, "second")
    route.note(old, "first")
    assert route.is_replaced(old)
    route.note(old, "second")
    assert not route.is_replaced(old)
