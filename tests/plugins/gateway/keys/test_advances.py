"""A busy key is charged in advance, and still gets no more than its limits. The test sets the hosts' time."""

import time
from contextlib import asynccontextmanager

import pytest

from plugins.gateway.config.settings import LimitsSettings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.usage import Usage
from plugins.gateway.keys.admission import Key
from plugins.gateway.keys.key import bucket_of
from plugins.gateway.keys.limits import ADVANCE_MS, SharedLimits
from tests.plugins.gateway.keys.limits_kit import shared_host
from tests.servers.redis_counts import calls_of


@asynccontextmanager
async def two_hosts(folder, redis_url):
    async with shared_host(folder, redis_url) as house:
        redis = house.gateway.redis
        yield tuple(SharedLimits(redis, LimitsSettings(redis_timeout=10.0)) for _ in range(2))


def key_of(requests=10**6):
    return Key("busy", requests=bucket_of(requests), tokens=bucket_of(1000))


async def passed(limits, key, count, now_ms=0):
    for number in range(count):
        try:
            await limits.charge(key, now_ms)
        except ApiError:
            return number
    return count


async def test_busy_key_needs_few_calls(tmp_path, redis_url):
    async with two_hosts(tmp_path, redis_url) as (one, _):
        await passed(one, key_of(), 1)
        before = calls_of(redis_url, "time")
        assert await passed(one, key_of(), 500) == 500
        assert calls_of(redis_url, "time") - before < 20


async def test_two_busy_hosts_share_the_limit(tmp_path, redis_url):
    async with two_hosts(tmp_path, redis_url) as (one, two):
        first, began_s = key_of(1200), time.monotonic()
        count = await passed(one, first, 100) + await passed(two, key_of(1200), 3000) + await passed(one, first, 3000)
        assert 1200 <= count <= 1201 + 20 * (time.monotonic() - began_s)


@pytest.mark.parametrize("reason", ["time", "own tokens", "new limits"])
async def test_advance_ends(tmp_path, redis_url, reason):
    async with two_hosts(tmp_path, redis_url) as (one, two):
        key, other = key_of(), key_of()
        assert await passed(one, key, 50) == 50
        two.bill(other, Usage(10**6), 0, 0)
        assert await passed(two, other, 1) == 0
        assert await passed(one, key, 1) == 1
        if reason == "own tokens":
            one.bill(key, Usage(600), 0, 0)
        key = key_of() if reason == "new limits" else key
        assert await passed(one, key, 1, ADVANCE_MS if reason == "time" else 0) == 0


async def test_key_near_its_limit_gets_no_advance(tmp_path, redis_url):
    async with two_hosts(tmp_path, redis_url) as (one, _):
        key = key_of(600)
        assert await passed(one, key, 570) == 570
        before = calls_of(redis_url, "time")
        assert await passed(one, key, 20) == 20
        assert calls_of(redis_url, "time") - before >= 20


async def test_key_with_few_tokens_left_gets_no_advance(tmp_path, redis_url):
    async with two_hosts(tmp_path, redis_url) as (one, two):
        key, other = key_of(), key_of()
        two.bill(other, Usage(950), 0, 0)
        assert await passed(two, other, 1) == 1
        assert await passed(one, key, 50) == 50
        before = calls_of(redis_url, "time")
        assert await passed(one, key, 20) == 20
        assert calls_of(redis_url, "time") - before >= 20
