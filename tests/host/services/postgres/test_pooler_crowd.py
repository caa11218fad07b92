"""Many clients share two server connections. Each checks its own answers, and psycopg is a foreign client."""

import itertools
import random
import threading
from contextlib import AsyncExitStack, aclosing

import psycopg
import pytest
import trio

from host.base.errors import ServiceUnavailable
from host.services.postgres import Postgres
from tests.host.services.pooler_kit import left_behind, pooler, whole_pool
from tests.host.services.postgres_kit import FOREVER, pool, until_running
from tests.servers.postgres import postgres_server

both_kinds = pytest.mark.parametrize("keeps_statements", [False, True])


async def ask(postgres: Postgres, way: str, query: str, n: int) -> list[tuple[int]]:
    if way == "fetch":
        return await postgres.fetch_all(query, [n])
    async with postgres.transaction() if way.startswith("in ") else postgres.connection() as connection:
        cursor = connection.cursor("rows" if way == "in server cursor" else "")
        match way.removeprefix("in "):
            case "prepared":
                await cursor.execute(query, [n], prepare=True)
            case "many":
                await cursor.executemany(query, [[n]] * 8, returning=True)
                await cursor.set_result(-1)
            case "pipeline":
                async with connection.pipeline() as pipeline:
                    await (await connection.execute(query, [n + 1])).fetchall()
                    await pipeline.sync()
                    await cursor.execute(query, [n])
            case "failed pipeline":
                with pytest.raises(psycopg.errors.DivisionByZero):
                    await cursor.executemany("SELECT 1 / %s", [[1], [0], *[[1]] * 6])
                await cursor.execute(query, [n])
            case "stream":
                async with aclosing(cursor.stream(query, [n])) as rows:
                    return [row async for row in rows]
            case "copy":
                async with cursor.copy(f"COPY ({query}) TO STDOUT", [n]) as copy:
                    return [(int(row[0]),) async for row in copy.rows()]
            case "copy from":
                async with cursor.copy("COPY sink FROM STDIN") as copy:
                    await copy.write_row([n])
                await cursor.execute(query, [n])
            case "schema change":
                await cursor.execute("DROP TABLE IF EXISTS nothing")
                await cursor.execute(query, [n], prepare=True)
            case "eviction":
                connection.prepared_max = 2
                await cursor.execute(query, [n], prepare=True)
            case _:
                await cursor.execute(query, [n])
        return await cursor.fetchall()


WAYS = ["prepared", "many", "pipeline", "stream", "copy", "copy from", "schema change", "eviction"]
WAYS += [*(f"in {way}" for way in WAYS), "in server cursor", "failed pipeline", *["fetch"] * 10]


@both_kinds
async def test_each_client_gets_its_own_answers_and_leaves_the_sessions_as_they_were(
    postgres_url: str, keeps_statements: bool
) -> None:
    async def work(postgres: Postgres, number: int) -> None:
        chance = random.Random(number)
        for _ in range(60):
            own, n, way = number * 1000 + chance.randrange(3), chance.randrange(100), chance.choice(WAYS)
            assert await ask(postgres, way, f"SELECT {own} * 1000 + %s::int", n) == [(own * 1000 + n,)], way

    with pooler(postgres_url, keeps_statements=keeps_statements) as bouncer:
        with whole_pool(bouncer.url) as foreign:
            foreign[0].execute("CREATE TABLE sink (n int)")
            for connection in foreign:
                connection.execute(
                    "SET work_mem = '5MB'; PREPARE theirs AS SELECT 1; SELECT pg_advisory_lock_shared(7)"
                )
        before = left_behind(bouncer.url)
        async with AsyncExitStack() as stack:
            pools = [await stack.enter_async_context(pool(bouncer.url, acquire_timeout_s=60)) for _ in range(4)]
            async with trio.open_nursery() as nursery:
                for number in range(12):
                    nursery.start_soon(work, pools[number % 4], number)
        assert len(before) == 6
        assert left_behind(bouncer.url) == before


@both_kinds
async def test_a_cancellation_hits_no_statement_of_another_client(postgres_url: str, keeps_statements: bool) -> None:
    is_over = threading.Event()
    reported: set[int] = set()
    cancelled: set[int] = set()

    def be_foreign(url: str) -> None:
        with psycopg.connect(url, autocommit=True, prepare_threshold=None) as connection:
            while not is_over.is_set():
                connection.execute("SELECT pg_sleep(0.003)")

    async def work(postgres: Postgres, number: int) -> None:
        chance = random.Random(number)
        for n in range(number * 100, number * 100 + 40):
            closed_before = postgres.statistics().closed_total
            await postgres.execute("SELECT 1")
            with trio.move_on_after(chance.uniform(0, 0.015)) as scope:
                await postgres.execute("INSERT INTO done SELECT %s FROM pg_sleep(0.002)", [n])
                reported.add(n)
            if scope.cancelled_caught and postgres.statistics().closed_total == closed_before:
                cancelled.add(n)

    with pooler(postgres_url, keeps_statements=keeps_statements) as bouncer:
        async with AsyncExitStack() as stack:
            pools = [await stack.enter_async_context(pool(bouncer.url, acquire_timeout_s=60)) for _ in range(3)]
            await pools[0].execute("CREATE TABLE done (n int)")
            async with trio.open_nursery() as outer:
                outer.start_soon(trio.to_thread.run_sync, be_foreign, bouncer.url)
                try:
                    async with trio.open_nursery() as nursery:
                        for number, postgres in enumerate(pools):
                            nursery.start_soon(work, postgres, number)
                finally:
                    is_over.set()
            done = {row[0] for row in await pools[0].fetch_all("SELECT n FROM done")}
    assert reported <= done
    assert not cancelled & done


async def test_a_running_statement_is_cancelled_through_the_pooler(postgres_url: str) -> None:
    with pooler(postgres_url, default_pool_size=1) as bouncer:
        async with pool(bouncer.url) as postgres:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(postgres.execute, FOREVER)
                await until_running(postgres_url, FOREVER)
                nursery.cancel_scope.cancel()
            assert await postgres.fetch_value("SELECT 1") == 1
            assert postgres.statistics().opened_total == 1


@pytest.mark.slow
async def test_the_pooler_survives_a_cancellation_that_a_frozen_server_does_not_take() -> None:
    with postgres_server() as server, pooler(server.url, default_pool_size=3) as bouncer:
        async with pool(bouncer.url, connections_max=3, acquire_timeout_s=60) as postgres:
            async with AsyncExitStack() as stack:
                connections = [await stack.enter_async_context(postgres.connection()) for _ in range(3)]
                assert left_behind(bouncer.url, 3) == []
                server.freeze()
                with trio.move_on_after(0.1):
                    async with trio.open_nursery() as nursery:
                        for connection in connections:
                            connection.settle_timeout_s = 0.5
                            nursery.start_soon(connection.execute, "SELECT 1")
            server.thaw()
            for _ in range(20):
                assert await postgres.fetch_value("SELECT 1") == 1
        assert "FATAL" not in bouncer.log.read_text()


async def test_a_pool_that_others_hold_makes_us_wait_and_no_more(postgres_url: str) -> None:
    with pooler(postgres_url) as bouncer:
        async with pool(bouncer.url, acquire_timeout_s=0.2) as postgres:
            with whole_pool(bouncer.url), pytest.raises(ServiceUnavailable):
                await postgres.execute("SELECT 1")
        async with pool(bouncer.url) as postgres:
            assert await postgres.fetch_value("SELECT 1") == 1


async def test_without_a_pooler_each_way_works_after_each_other_way(postgres_url: str) -> None:
    async with pool(postgres_url, connections_max=1) as postgres:
        await postgres.execute("CREATE TABLE sink (n int)")
        for ways in itertools.product(sorted(set(WAYS)), repeat=2):
            assert [await ask(postgres, way, "SELECT 1 + %s::int", 1) for way in ways] == [[(2,)], [(2,)]], ways
