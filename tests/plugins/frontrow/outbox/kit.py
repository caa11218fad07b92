"""An outbox with events, and the Redis stream that they reach."""

import json
import weakref

import pytest
import structlog
import trio

from host.services.migrations import migrate
from host.services.postgres import Postgres
from host.services.redis import Redis
from plugins import frontrow
from plugins.frontrow.outbox.service import stream_key
from tests.waiting import eventually

LOG = structlog.get_logger("test")


async def stream_of(front_row):
    installation = await front_row.seats.inventory.installation()
    entries = await front_row.ctx.redis.xrange(stream_key(installation))
    return [json.loads(fields[b"body"]) for _, fields in entries]


async def sent(front_row):
    unsent = "SELECT count(*) FROM frontrow.outbox WHERE sent_at IS NULL"

    async def all_are():
        return await front_row.ctx.postgres.fetch_value(unsent) == 0

    await eventually(all_are)


@pytest.fixture
async def outbox(postgres_url, redis_url):
    """An outbox that no plugin relays: the database, Redis, and how to write events into it."""
    async with Postgres(postgres_url, name="test") as postgres, trio.open_nursery() as nursery:
        redis = Redis(redis_url, name="test")
        await nursery.start(redis.run)
        await migrate(postgres, "frontrow", frontrow.quartet_info().migrations)
        yield postgres, redis
        nursery.cancel_scope.cancel("the test is over")


WRITE = """
INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
SELECT gen_random_uuid(), (SELECT min(id) FROM frontrow.events), 'test.' || n, '{}' FROM generate_series(1, 20) AS n
"""


def living_producers(monkeypatch):
    """The Kafka producers made from now on, until they are freed with their threads."""
    kafka, living = pytest.importorskip("confluent_kafka"), weakref.WeakSet()

    class Counted(kafka.Producer):
        def __init__(self, options):
            super().__init__(options)
            living.add(self)

    monkeypatch.setattr(kafka, "Producer", Counted)
    return living
