"""The tasks of empty queues sleep, and the watch wakes each of them when its queue has work."""

from types import SimpleNamespace

import pytest
import trio
import trio.testing

from host.api import ServiceUnavailable
from host.services.postgres import Postgres
from plugins.frontrow import queue_watch
from plugins.frontrow.outbox import relay
from plugins.frontrow.outbox.service import stream_key
from plugins.frontrow.queue_watch import QUIET_TICKS, TICK_S, QueueWatch
from tests.plugins.frontrow.outbox.kit import WRITE, sent, stream_of
from tests.waiting import eventually


class Database:
    """Answers the watch's statement with the queues in `busy`."""

    def __init__(self):
        self.looks = self.others = self.in_use = 0
        self.busy = set()
        self.is_away = False

    def statistics(self):
        return SimpleNamespace(acquired_total=self.looks + self.others, in_use=self.in_use)

    async def fetch_one(self, statement):
        self.looks += 1
        if self.is_away:
            raise ServiceUnavailable("away")
        return (0, *(queue in self.busy for queue in queue_watch._HAS_WORK))


@pytest.fixture
async def watched(nursery):
    """A database, and the times at which the task of the orders was woken."""
    database, watch, woken = Database(), QueueWatch(), []

    async def work():
        while True:
            await watch.waiter("orders")()
            woken.append(round(trio.current_time() / TICK_S))

    nursery.start_soon(watch.run, database)
    await trio.sleep(TICK_S / 2)
    nursery.start_soon(work)
    return database, woken


async def test_empty_queues_cost_one_statement_per_second(autojump_clock, watched):
    database, woken = watched
    database.busy = {"outbox"}
    await trio.sleep(10)
    assert (database.looks, woken) == (11, [])


async def test_work_of_this_process_is_found_at_the_next_tick(autojump_clock, watched):
    database, woken = watched
    database.busy, database.others = {"orders"}, 1
    await trio.sleep(TICK_S)
    assert woken == [1]


async def test_work_of_a_transaction_that_outlasts_a_look_is_found_at_the_next_tick(autojump_clock, watched):
    database, woken = watched
    database.others = database.in_use = 1
    await trio.sleep(2 * TICK_S)
    database.busy, database.in_use = {"orders"}, 0
    await trio.sleep(TICK_S)
    assert woken == [3]


@pytest.mark.parametrize("is_away", [False, True], ids=["work of another process", "outage"])
async def test_task_runs_while_there_is_a_reason_and_once_after_it(autojump_clock, watched, is_away):
    database, woken = watched
    database.busy, database.is_away = set() if is_away else {"orders"}, is_away
    await trio.sleep(QUIET_TICKS * TICK_S)
    database.busy, database.is_away = set(), False
    await trio.sleep(10)
    assert woken == [QUIET_TICKS, 2 * QUIET_TICKS]


async def test_sleeping_relay_sends_what_another_process_left_and_what_redis_lost(front_row, postgres_url, monkeypatch):
    monkeypatch.setattr(relay, "CHECK_INTERVAL_S", 0.1)
    async with Postgres(postgres_url, name="other") as other:
        await other.execute(WRITE)
    await sent(front_row)

    async def has_seen_the_batch():
        return front_row.seats.queues.last_batch

    await eventually(has_seen_the_batch)
    # The relay makes one more round after the outbox has emptied.
    await trio.sleep(3 * relay.INTERVAL_S)
    key = stream_key(front_row.seats.installation)
    await front_row.ctx.redis.delete(key, f"frontrow:{{{key}}}:batch")
    assert len(await eventually(lambda: stream_of(front_row))) == 20
