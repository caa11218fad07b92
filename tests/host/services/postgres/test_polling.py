"""After a quick result a connection polls for the next one. Here `POLL_S` is long, so that tests can act meanwhile."""

from collections import Counter
from collections.abc import AsyncIterator
from typing import Any

import psycopg
import pytest
import trio
import trio.testing

from host.services.postgres import TrioConnection, exchange
from tests.host.services.postgres_kit import FOREVER, connected, until_running, value

TURNS = 100


@pytest.fixture
async def connection(postgres_url: str, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[TrioConnection[Any]]:
    """A connection whose last result was quick."""
    monkeypatch.setattr(exchange, "POLL_S", 60.0)
    async with connected(postgres_url) as connection:
        await connection.execute("SELECT 1")
        yield connection


class Steps(trio.abc.Instrument):
    """Counts how often each task runs."""

    def __init__(self) -> None:
        self.of: Counter[trio.lowlevel.Task] = Counter()

    def before_task_step(self, task: trio.lowlevel.Task) -> None:
        self.of[task] += 1


async def polls(connection: TrioConnection[Any]) -> bool:
    """Whether a task that waits for a result runs in most turns of the event loop."""
    steps = Steps()
    trio.lowlevel.add_instrument(steps)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(connection.execute, FOREVER)
        (task,) = nursery.child_tasks
        for _ in range(TURNS):
            await trio.lowlevel.checkpoint()
        is_polling = steps.of[task] > TURNS / 2
        nursery.cancel_scope.cancel()
    return is_polling


async def test_polling_lets_other_tasks_run_and_can_be_cancelled(connection) -> None:
    assert await polls(connection)
    assert await value(connection, "SELECT 7") == 7


async def test_closing_ends_the_task_that_polls(connection, postgres_url) -> None:
    async with trio.open_nursery() as nursery:

        @nursery.start_soon
        async def _() -> None:
            await until_running(postgres_url, FOREVER)
            await connection.close()

        with trio.fail_after(30), pytest.raises(psycopg.OperationalError, match="closed while a statement was running"):
            await connection.execute(FOREVER)


async def test_slow_statement_sleeps_after_the_polling_time(connection, monkeypatch) -> None:
    monkeypatch.setattr(exchange, "POLL_S", 0.01)
    with trio.fail_after(30):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(connection.execute, FOREVER)
            await trio.testing.wait_all_tasks_blocked()
            nursery.cancel_scope.cancel()


async def test_connection_does_not_poll_after_a_slow_result(connection, monkeypatch) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(exchange, "POLL_S", 0.0)
        await connection.execute("SELECT 1")
    assert not await polls(connection)
