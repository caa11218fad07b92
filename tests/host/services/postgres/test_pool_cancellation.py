"""Callers of the pool that are cancelled: nothing is lost, and nobody gets another's answer."""

import random
from collections import Counter
from contextlib import AsyncExitStack, suppress
from typing import Any

import psycopg
import pytest
import trio
import trio.testing

from tests.host.services.postgres_kit import FOREVER, connected, hold, pool, until_running, value

SESSION = "SELECT pg_backend_pid()"


async def test_a_cancelled_caller_leaves_the_line(postgres_url: str) -> None:
    async with pool(postgres_url, connections_max=1) as postgres, trio.open_nursery() as nursery:
        free = trio.Event()
        await nursery.start(hold, postgres, free)
        with trio.CancelScope() as scope:
            async with trio.open_nursery() as callers:
                callers.start_soon(postgres.execute, "SELECT 1")
                await trio.testing.wait_all_tasks_blocked()
                scope.cancel()
        assert postgres.statistics().waiting == 0
        assert postgres.statistics().cancelled_total == 1
        free.set()
    assert postgres.statistics().idle == 0  # Closed with the pool.


async def test_a_cancelled_statement_gives_its_connection_back_idle(postgres_url: str) -> None:
    async with pool(postgres_url, connections_max=1) as postgres:
        session = await postgres.fetch_value(SESSION)
        with trio.CancelScope() as scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(postgres.execute, FOREVER)
                await until_running(postgres_url, FOREVER)
                scope.cancel()
        assert await postgres.fetch_value(SESSION) == session
        assert postgres.statistics().cancelled_total == 1


@pytest.mark.parametrize("seed", [1, 2])
async def test_a_thousand_cancellations_at_random_points_lose_nothing(postgres_url: str, seed: int) -> None:
    """500 calls for each seed, cancelled while they wait, connect, run, commit or roll back."""
    randomness = random.Random(seed)
    ends: Counter[str] = Counter()

    async def call(n: int, patience_s: float) -> None:
        with trio.move_on_after(patience_s) as scope:
            try:
                if n % 4 == 0:
                    await postgres.execute("UPDATE t SET n = n + 1 WHERE id = %s", (n % 7,))
                elif n % 4 == 1:
                    async with postgres.transaction() as connection:
                        await connection.execute("INSERT INTO log VALUES (%s)", (n,))
                        await connection.execute("SELECT pg_sleep(0.001)")
                elif n % 4 == 2:
                    async with postgres.connection() as connection:
                        with suppress(psycopg.errors.DivisionByZero):
                            await connection.execute("SELECT 1/0")
                        await connection.execute("SELECT 1")
                else:
                    await postgres.fetch_all("SELECT generate_series(1, 2000)")
                ends["done"] += 1
            except trio.Cancelled:
                ends["cancelled"] += 1
                raise
        assert scope.cancelled_caught or ends["done"]

    async with pool(postgres_url, connections_max=5, acquire_timeout_s=60) as postgres:
        await postgres.execute("CREATE TABLE t AS SELECT id, 0 AS n FROM generate_series(0, 6) id")
        await postgres.execute("CREATE TABLE log (n int)")
        async with trio.open_nursery() as nursery:
            for n in range(500):
                # Some are so impatient that also a quick machine has no answer for them yet.
                nursery.start_soon(call, n, randomness.expovariate(1 / (0.05 if n % 3 else 0.001)))
                if n % 25 == 0:
                    await trio.sleep(randomness.random() * 0.02)
        statistics = postgres.statistics()
        assert ends["done"] + ends["cancelled"] == 500
        assert ends["cancelled"] > 20, "hardly any call was cancelled"
        assert statistics.in_use == statistics.waiting == statistics.timeouts_total == 0
        assert statistics.cancelled_total == ends["cancelled"]
        assert statistics.size == statistics.idle == statistics.opened_total - statistics.closed_total <= 5
        assert statistics.lost_total == 0
        # All slots are usable, and what was lent is as good as new.
        async with AsyncExitStack() as stack:
            for _ in range(5):
                connection = await stack.enter_async_context(postgres.connection())
                assert await value(connection, "SELECT 1") == 1
    async with connected(postgres_url) as watcher:
        with trio.fail_after(5):
            await until_no_sessions(watcher)


async def until_no_sessions(watcher: Any) -> None:
    """Return once the pool's sessions have ended on the server."""
    count = """
        SELECT count(*) FROM pg_stat_activity
        WHERE application_name = 'quartet test' AND datname = current_database()
    """
    while await value(watcher, count):  # noqa: ASYNC110 - the server sends no event for it
        await trio.sleep(0.001)
