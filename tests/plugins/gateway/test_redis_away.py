"""A Redis that does not serve, whatever its reason: the gateway goes on alone, says so, and comes back by itself."""

from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
import trio

from tests.host.services.redis_kit import OwnRedis, own_redis
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.keys.limits_kit import outcome, shared_host
from tests.plugins.gateway.kit import House
from tests.plugins.gateway.outages_kit import OUTAGES, says


@pytest.fixture
def server() -> Iterator[OwnRedis]:
    with own_redis("--maxmemory-policy", "noeviction") as server:
        yield server


async def ask(house: House, key: str) -> httpx.Response:
    body = {"model": "simulated/echo", "temperature": 0, "messages": [{"role": "user", "content": "the same"}]}
    headers = {"authorization": f"Bearer {key}"}
    return await house.http.post("/v1/chat/completions", json=body, headers=headers)


@pytest.mark.parametrize("outage", OUTAGES)
@pytest.mark.slow
async def test_cache_and_limits_go_on_and_redis_is_used_again(tmp_path: Path, server: OwnRedis, outage: str) -> None:
    begin, end = OUTAGES[outage]
    async with shared_host(tmp_path, server.url, requests_per_minute=1) as house:
        free = await make(house, "free")
        assert outcome(await ask(house, "a-key")) == "answered"
        await trio.to_thread.run_sync(begin, server)
        await says(house, "/readyz?verbose", "the cache and the limits are this host's own")
        await says(house, "/metrics", "gateway_redis_away 1.0")
        assert outcome(await ask(house, "a-key")) == "rate_limit_exceeded"
        assert [(await ask(house, free)).headers["x-quartet-cache"] for _ in range(2)] == ["miss", "hit"]
        await trio.to_thread.run_sync(end, server)
        await says(house, "/metrics", "gateway_redis_away 0.0")
        # The gateway uses Redis again after the check's first answer, and the check has passed after its last.
        await says(house, "/readyz?verbose", "plugin gateway: ready")
        assert "this host's own" not in (await house.http.get("/readyz?verbose")).text
        plugins = (await house.http.get("/-/plugins.json")).json()["host"]["plugins"]
        assert [(each["state"], each["restarts"]) for each in plugins if each["name"] == "gateway"] == [("ready", 0)]
