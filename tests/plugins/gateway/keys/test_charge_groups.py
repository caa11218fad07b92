"""Requests of one key that arrive together share one call to Redis, and each still gets its own verdict."""

from collections import Counter
from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.gateway.clock import now_ms
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.usage import Usage
from tests.plugins.gateway.keys.limits_kit import NOBODY, shared, shared_host
from tests.plugins.gateway.kit import House


async def charge(house: House, outcomes: Counter[int], scope: trio.CancelScope | None = None) -> None:
    with scope or trio.CancelScope():
        try:
            await shared(house).charge(house.gateway.admission.by_name["alice"], now_ms())
            outcomes[200] += 1
        except ApiError as error:
            outcomes[error.status] += 1


async def charge_at_once(house: House, count: int) -> Counter[int]:
    outcomes: Counter[int] = Counter()
    async with trio.open_nursery() as nursery:
        for _ in range(count):
            nursery.start_soon(charge, house, outcomes)
    return outcomes


async def test_one_call_lets_in_exactly_as_many_requests_as_fit(
    tmp_path: Path, redis_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with shared_host(tmp_path, redis_url, requests_per_minute=3) as house:
        script, calls = shared(house)._script, []

        async def counted(*arguments: Any) -> Any:
            calls.append(arguments)
            return await script(*arguments)

        monkeypatch.setattr(shared(house), "_script", counted)
        assert await charge_at_once(house, 2) == {200: 2}
        assert await charge_at_once(house, 20) == {200: 1, 429: 19}
        assert len(calls) == 2


async def test_the_others_get_their_verdict_when_the_first_request_is_cancelled(tmp_path: Path, redis_url: str) -> None:
    async with shared_host(tmp_path, redis_url, requests_per_minute=3) as house:
        outcomes: Counter[int] = Counter()
        async with trio.open_nursery() as nursery:

            async def first_or_other(scope: trio.CancelScope) -> None:
                if not shared(house)._gathering:
                    scope.cancel()
                await charge(house, outcomes, scope)

            for _ in range(5):
                nursery.start_soon(first_or_other, trio.CancelScope())
        assert outcomes == {200: 3, 429: 2}
        assert shared(house).unavailable_count == 0


async def test_a_hosts_unwritten_tokens_count_before_its_next_request(tmp_path: Path, redis_url: str) -> None:
    async with shared_host(tmp_path, redis_url, tokens_per_minute=10) as house:
        for tokens, status in ((1, 200), (1000, 429)):
            shared(house).bill(house.gateway.admission.by_name["alice"], Usage(tokens, 0), 0, now_ms())
            assert await charge_at_once(house, 1) == {status: 1}


@pytest.mark.parametrize(("without_redis", "outcomes"), [("open", {200: 3, 429: 2}), ("closed", {503: 5})])
async def test_without_redis_the_setting_decides_for_each_request_of_a_group(
    tmp_path: Path, without_redis: str, outcomes: dict[int, int]
) -> None:
    async with shared_host(tmp_path, NOBODY, limits={"without_redis": without_redis}, requests_per_minute=3) as house:
        assert await charge_at_once(house, 5) == outcomes
