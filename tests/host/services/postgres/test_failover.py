"""A primary that goes silent or dies, on real servers. psycopg's own connections count what the servers have."""

import itertools
import socket
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from typing import Any

import psycopg
import pytest
import trio

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.postgres import Postgres, choosing, watch
from host.services.postgres.opening import Opener
from host.services.postgres.pooled import PooledConnection
from tests.host.services.postgres.failover_kit import NEVER_S, PATIENCE_S, before, fill, in_thread
from tests.host.services.postgres_kit import connected, pool, proxied, until_running, value
from tests.host.services.proxy import Fate
from tests.ports import free_port
from tests.servers.postgres import PostgresServer, ReplicatedPostgres, postgres_server, replicated_postgres

PORT = "SELECT inet_server_port()"
INSERT = "INSERT INTO numbers VALUES (%s)"


@pytest.fixture
def pair() -> Iterator[ReplicatedPostgres]:
    with replicated_postgres() as servers:
        servers.primary.sql("CREATE TABLE numbers (n int PRIMARY KEY)")
        yield servers


@pytest.fixture(scope="module")
def shared_pair() -> Iterator[ReplicatedPostgres]:
    with replicated_postgres() as servers:
        yield servers


@pytest.fixture
def server(shared_pair: ReplicatedPostgres) -> PostgresServer:
    return shared_pair.primary


@pytest.fixture
def silent_port() -> Iterator[int]:
    with socket.create_server(("127.0.0.1", 0), backlog=512) as listener:
        yield listener.getsockname()[1]


@pytest.fixture
def quick_watch(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("TICK_S", "OBSERVE_S", "GRACE_S", "IN_FLIGHT_S"):
        monkeypatch.setattr(watch, name, 0.3)


def url_of(*ports: int, query: str = "target_session_attrs=primary") -> str:
    return f"postgresql://quartet@{','.join(f'127.0.0.1:{port}' for port in ports)}/postgres?{query}"


async def served(postgres: Postgres, query: str = PORT) -> Any:
    """Repeat a read until it succeeds."""
    with trio.fail_after(PATIENCE_S):
        while True:
            with suppress(ServiceUnavailable, OutcomeUnknown):
                return await postgres.fetch_value(query)
            await trio.sleep(0.02)


class Writers:
    """Insert numbers, alone and in transactions, and note what the pool said of each."""

    def __init__(self, postgres: Postgres) -> None:
        self.acknowledged: set[int] = set()
        self.refused: set[int] = set()
        self._postgres = postgres
        self._numbers = itertools.count()

    async def run(self) -> None:
        for number in self._numbers:
            try:
                if number % 2:
                    await self._postgres.execute(INSERT, [number])
                else:
                    async with self._postgres.transaction() as connection:
                        await connection.execute(INSERT, [number])
            except ServiceUnavailable:
                self.refused.add(number)
                await trio.sleep(0.01)
            except OutcomeUnknown:
                pass
            else:
                self.acknowledged.add(number)

    async def until_more(self, count: int = 100) -> None:
        wanted = len(self.acknowledged) + count
        with trio.fail_after(PATIENCE_S):
            while len(self.acknowledged) < wanted:  # noqa: ASYNC110 - an event per commit would add nothing
                await trio.sleep(0.01)


@pytest.mark.parametrize("query", ["target_session_attrs=primary", "", "load_balance_hosts=random"])
async def test_a_silent_first_server_is_passed_over(server: PostgresServer, silent_port: int, query: str) -> None:
    async with pool(url_of(silent_port, server.port, query=query), acquire_timeout_s=PATIENCE_S) as postgres:
        assert await postgres.fetch_value(PORT) == server.port


async def test_a_silent_first_address_of_a_name_is_passed_over(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def resolve(*args: Any, **options: Any) -> list[Any]:
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (host, server.port)) for host in ("127.0.0.2", "127.0.0.1")]

    monkeypatch.setattr(trio.socket, "getaddrinfo", resolve)
    with socket.create_server(("127.0.0.2", server.port)):
        async with pool(server.url.replace("127.0.0.1", "localhost"), acquire_timeout_s=PATIENCE_S) as postgres:
            assert await postgres.fetch_value(PORT) == server.port


async def test_the_next_connection_begins_at_the_address_that_worked(
    server: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(choosing, "STAGGER_S", NEVER_S)
    async with proxied(server.url) as (silent, _):
        silent.stall()
        async with pool(url_of(silent.port, server.port), connections_max=3, acquire_timeout_s=PATIENCE_S) as postgres:
            await fill(postgres, 1)
            tried = silent.accepted_total
            await fill(postgres, 3)
        assert silent.accepted_total == tried


async def test_a_slow_primary_is_waited_for(shared_pair: ReplicatedPostgres) -> None:
    async with proxied(shared_pair.primary.url) as (slow, _), trio.open_nursery() as nursery:
        slow.stall()

        @nursery.start_soon
        async def _() -> None:
            await trio.sleep(choosing.STAGGER_S + choosing.RIVAL_PATIENCE_S)
            slow.resume()

        async with connected(url_of(slow.port, shared_pair.standby.port)) as connection:
            assert await value(connection, PORT) == shared_pair.primary.port


@pytest.mark.parametrize(
    ("target", "role"), [("", "primary"), ("any", "standby"), ("prefer-standby", "standby"), ("read-write", "primary")]
)
async def test_a_list_leads_to_the_primary_unless_it_asks_for_another(
    shared_pair: ReplicatedPostgres, target: str, role: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(choosing, "RIVAL_PATIENCE_S", NEVER_S)
    monkeypatch.setattr(choosing, "PRIMARY_PATIENCE_S", NEVER_S)
    query = f"target_session_attrs={target}" if target else ""
    for _ in range(2):
        async with connected(url_of(shared_pair.standby.port, shared_pair.primary.port, query=query)) as connection:
            assert await value(connection, PORT) == getattr(shared_pair, role).port


@pytest.mark.slow
async def test_connect_timeout_ends_the_attempt_at_a_silent_server(silent_port: int) -> None:
    with pytest.raises(psycopg.OperationalError, match=f"port {silent_port} within 2 s.*refused"):
        async with connected(url_of(silent_port, free_port(), query="connect_timeout=2")):
            pass


@pytest.mark.slow
@pytest.mark.usefixtures("quick_watch")
@pytest.mark.parametrize(("fault", "has_target"), [("freeze", True), ("kill", True), ("freeze", False)])
async def test_a_failover_under_load_keeps_every_acknowledged_commit_and_no_refused_one(
    pair: ReplicatedPostgres, fault: str, has_target: bool
) -> None:
    url = pair.url if has_target else pair.url.partition("?")[0]
    async with pool(url, connections_max=4, response_timeout_s=NEVER_S) as postgres, trio.open_nursery() as nursery:
        writers = Writers(postgres)
        for _ in range(8):
            nursery.start_soon(writers.run)
        await writers.until_more()
        await in_thread(getattr(pair.primary, fault))
        await in_thread(pair.promote)
        await writers.until_more()
        await in_thread(pair.primary.thaw if fault == "freeze" else pair.primary.start)
        await writers.until_more()
        nursery.cancel_scope.cancel()
    found = {number for (number,) in pair.standby.sql("SELECT n FROM numbers")}
    assert writers.acknowledged <= found
    assert not writers.refused & found


@pytest.mark.slow
async def test_a_former_primary_gets_no_connection(pair: ReplicatedPostgres, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(choosing, "RIVAL_PATIENCE_S", NEVER_S)
    pair.promote()
    async with connected(pair.url) as connection:
        assert await value(connection, PORT) == pair.standby.port
    pair.standby.kill()
    with pytest.raises(psycopg.OperationalError, match="is a former primary"):
        async with connected(pair.url):
            pass


@pytest.mark.slow
@pytest.mark.usefixtures("quick_watch")
async def test_a_commit_that_hangs_on_a_former_primary_moves_all_pools(pair: ReplicatedPostgres) -> None:
    async with pool(pair.url, response_timeout_s=NEVER_S) as writer, pool(pair.url) as reader:
        assert [await writer.fetch_value(PORT), await reader.fetch_value(PORT)] == [pair.primary.port] * 2
        pair.promote()
        with trio.fail_after(PATIENCE_S), pytest.raises(OutcomeUnknown):
            await writer.execute(INSERT, [1])
        assert [await served(writer), await served(reader)] == [pair.standby.port] * 2


@pytest.mark.slow
@pytest.mark.usefixtures("quick_watch")
@pytest.mark.parametrize("has_pooler", [False, True])
async def test_dead_connections_to_a_living_address_are_replaced(server: PostgresServer, has_pooler: bool) -> None:
    with ExitStack() as stack:
        target = before(server, stack).url if has_pooler else server.url
        async with (
            proxied(target) as (proxy, url),
            pool(url, connections_max=3, response_timeout_s=NEVER_S) as postgres,
        ):
            await fill(postgres, 3)
            proxy.on_request = lambda data: Fate.DROP if b"lost on its way" in data else Fate.PASS
            with trio.fail_after(PATIENCE_S), pytest.raises(OutcomeUnknown, match="found dead"):
                await postgres.execute("SELECT 'lost on its way'")
            assert postgres.statistics().size == 0
            assert await served(postgres) == server.port


@pytest.mark.slow
@pytest.mark.usefixtures("quick_watch")
async def test_a_pooler_that_freezes_during_a_copy_is_left(server: PostgresServer) -> None:
    with ExitStack() as stack:
        frozen, other = before(server, stack), before(server, stack)
        copier = await in_thread(psycopg.connect, frozen.url)
        stack.callback(copier.close)
        await in_thread(copier.execute, "CREATE TEMPORARY TABLE copied (n int)")
        await in_thread(copier.pgconn.exec_, b"COPY copied FROM STDIN")
        async with pool(url_of(frozen.port, other.port), response_timeout_s=NEVER_S) as postgres:
            async with postgres.connection() as connection:
                assert connection.info.port == frozen.port
                frozen.freeze()
                with trio.fail_after(PATIENCE_S), pytest.raises(psycopg.OperationalError, match="found dead"):
                    await connection.execute("SELECT 1")
            assert await served(postgres) == server.port


@pytest.mark.slow
@pytest.mark.usefixtures("quick_watch")
async def test_a_listener_on_a_silent_primary_is_told(pair: ReplicatedPostgres) -> None:
    async def listen(task_status: trio.TaskStatus[None]) -> None:
        async with postgres.connection() as connection:
            await connection.execute("LISTEN news")
            task_status.started()
            with pytest.raises(psycopg.OperationalError):
                await anext(connection.notifies())

    with trio.fail_after(PATIENCE_S):
        async with pool(pair.url) as postgres, trio.open_nursery() as nursery:
            await nursery.start(listen)
            pair.primary.freeze()
            await in_thread(pair.promote)
            assert await served(postgres) == pair.standby.port


@pytest.mark.slow
@pytest.mark.parametrize("route", ["direct", "pooler", "pooler with a queue"])
async def test_a_slow_statement_on_a_healthy_server_is_not_cut(
    server: PostgresServer, route: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch, "TICK_S", 0.1)
    monkeypatch.setattr(watch, "OBSERVE_S", 0.2)
    with ExitStack() as stack:
        size = 1 if route == "pooler with a queue" else 5
        url = server.url if route == "direct" else before(server, stack, default_pool_size=size).url
        async with pool(url, acquire_timeout_s=PATIENCE_S) as postgres, trio.open_nursery() as nursery:
            await fill(postgres, 2)
            nursery.start_soon(postgres.execute, "SELECT pg_sleep(2.5)")
            await until_running(server.url, "pg_sleep")
            await postgres.execute("SELECT 1")


@pytest.mark.slow
async def test_one_silent_idle_connection_stands_for_all(server: PostgresServer) -> None:
    async with proxied(server.url) as (proxy, url), pool(url, connections_max=5, idle_check_s=0) as postgres:
        await fill(postgres, 5)
        asked: list[bytes] = []

        def drop_checks(data: bytes) -> Fate:
            if b"SELECT 1\0" not in data:
                return Fate.PASS
            asked.append(data)
            return Fate.DROP

        proxy.on_request = drop_checks
        assert await served(postgres) == server.port
        assert len(asked) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "error"), [("queue", ServiceUnavailable), ("no server", ServiceUnavailable), ("crash", OutcomeUnknown)]
)
async def test_an_error_of_pgbouncer_says_whether_the_statement_was_sent(fault: str, error: type[Exception]) -> None:
    with postgres_server() as server, ExitStack() as stack:
        bouncer = before(server, stack, default_pool_size=1)
        async with pool(bouncer.url) as postgres, trio.open_nursery() as nursery:
            await fill(postgres, 1)
            bouncer.configure(query_wait_timeout=1)

            async def crash() -> None:
                await until_running(server.url, "pg_sleep")
                await in_thread(server.kill)

            if fault == "queue":
                stack.enter_context(closing := psycopg.connect(bouncer.url)).execute("SELECT 1")
                stack.callback(closing.close)
            elif fault == "no server":
                bouncer.point_at(url_of(free_port(), query=""))
            else:
                nursery.start_soon(crash)
            with pytest.raises(error) as caught:
                await postgres.execute("SELECT pg_sleep(600)")
            assert caught.value.__cause__.sqlstate == "08P01"


async def test_a_login_outlives_a_caller_whose_time_is_up(server: PostgresServer) -> None:
    may_finish, logins = trio.Event(), []

    async def connect() -> PooledConnection:
        logins.append(await PooledConnection.connect(server.url))
        await may_finish.wait()
        return logins[-1]

    opener = Opener(connect, NEVER_S)
    for _ in range(3):
        with pytest.raises(trio.TooSlowError):
            await opener.open(trio.current_time() + 0.05)
    may_finish.set()
    async with await opener.open(trio.current_time() + PATIENCE_S) as connection:
        assert logins == [connection]


async def test_after_a_failed_login_callers_share_one_attempt(server: PostgresServer) -> None:
    async def fail() -> None:
        with pytest.raises(ServiceUnavailable, match="cannot connect"):
            await postgres.execute("SELECT 1")

    async with proxied(server.url) as (proxy, url), pool(url, connections_max=8) as postgres:
        proxy.refuse()
        await fail()
        tried = proxy.accepted_total
        async with trio.open_nursery() as nursery:
            for _ in range(8):
                nursery.start_soon(fail)
        assert proxy.accepted_total == 2 * tried
        proxy.accept()
        await fill(postgres, 8)
