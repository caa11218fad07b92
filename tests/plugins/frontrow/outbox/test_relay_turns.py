"""The relay's lease, and the events that it sends again to a Redis that has lost everything."""

import pytest
import trio

from host.api import ServiceUnavailable
from plugins.frontrow.outbox import relay as relay_module
from plugins.frontrow.outbox.relay import RedisStream, Relay
from tests.plugins.frontrow.outbox.kit import LOG, WRITE, outbox

__all__ = ["outbox"]

STREAM = "test-stream"
TURN_VERSION = "SELECT xmin::text FROM frontrow.relay_turn"
AGE = "UPDATE frontrow.outbox SET sent_at = sent_at - interval '30 days'"


@pytest.fixture(autouse=True)
def check_always(monkeypatch):
    monkeypatch.setattr(relay_module, "CHECK_INTERVAL_S", 0.0)


async def test_relay_goes_on_after_the_database_clock_went_back(outbox):
    postgres, redis = outbox
    await postgres.execute(WRITE)
    await postgres.execute("UPDATE frontrow.relay_turn SET ends_at = now() + interval '1 hour'")
    assert await Relay(postgres, [RedisStream(redis, STREAM)], LOG).relay_some() == 20


@pytest.mark.slow
async def test_sent_batch_is_marked_although_a_busy_pool_let_the_lease_end(outbox):
    postgres, redis = outbox
    await postgres.execute(WRITE)

    class Busy:
        fetch_value, fetch_all = postgres.fetch_value, postgres.fetch_all
        is_busy = False

        async def execute(self, *arguments):
            if self.is_busy:
                raise ServiceUnavailable("no connection is free")
            return await postgres.execute(*arguments)

    async def outlast_the_lease():
        busy.is_busy = True
        await trio.sleep(relay_module.TURN_S + 0.1)
        busy.is_busy = False

    busy = Busy()
    relay = Relay(busy, [RedisStream(redis, STREAM)], LOG, before_marking=outlast_the_lease)
    assert [await relay.relay_some(), await relay.relay_some()] == [20, 0]
    assert await redis.xlen(STREAM) == 20


async def relay_batches(postgres, redis, count):
    relay = Relay(postgres, [RedisStream(redis, STREAM)], LOG)
    for _ in range(count):
        await postgres.execute(WRITE)
        assert await relay.relay_some() == 20
    return relay


async def test_empty_redis_gets_the_same_stream_again_and_the_relay_comes_to_rest(outbox):
    postgres, redis = outbox
    relay = await relay_batches(postgres, redis, 3)
    before = await redis.xrange(STREAM)
    await postgres.execute(AGE)
    await redis.flushall()
    await relay.relay_some()
    version = await postgres.fetch_value(TURN_VERSION)
    await relay.relay_some()
    assert await redis.xrange(STREAM) == before
    assert await postgres.fetch_value(TURN_VERSION) == version, "an idle relay writes nothing"
    await postgres.execute(WRITE)
    assert await relay.relay_some() == 20
    assert await redis.xlen(STREAM) == 80


async def test_empty_redis_gets_no_more_events_than_the_stream_keeps(outbox, monkeypatch):
    postgres, redis = outbox
    relay = await relay_batches(postgres, redis, 3)
    before = await redis.xrange(STREAM)
    monkeypatch.setattr(relay_module, "STREAM_EVENTS_MAX", 40)
    await redis.flushall()
    await relay.relay_some()
    assert await redis.xrange(STREAM) == before[20:]


async def test_reader_misses_no_event_whose_entry_id_was_not_stored(outbox):
    postgres, redis = outbox
    relay = await relay_batches(postgres, redis, 3)
    before = await redis.xrange(STREAM)
    await postgres.execute("UPDATE frontrow.outbox SET stream_id = NULL")
    await redis.flushall()
    await relay.relay_some()
    last_read, _ = before[29]
    unread = await redis.xrange(STREAM, min=b"(" + last_read)
    assert [fields for _, fields in unread[-30:]] == [fields for _, fields in before[30:]]
