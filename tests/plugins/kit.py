"""Waiting for a host's Redis and for other conditions."""

from contextlib import asynccontextmanager
from functools import partial

import trio

from host.services.redis import Redis
from tests.waiting import eventually


@asynccontextmanager
async def connected(url):
    async with trio.open_nursery() as nursery:
        redis = Redis(url, name="test")
        await nursery.start(redis.run)
        yield redis, nursery
        nursery.cancel_scope.cancel()


async def until(is_true):
    await eventually(partial(trio.to_thread.run_sync, is_true), 40)
