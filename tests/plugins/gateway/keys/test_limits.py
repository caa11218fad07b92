"""The limits of keys, shared by hosts over a real Redis, and what holds when it is gone."""

from collections import Counter
from contextlib import ExitStack
from pathlib import Path

import httpx
import pytest
import trio

from host.testing_servers import embedded_servers
from tests.plugins.gateway.keys.limits_kit import NOBODY, ask, outcome, shared, shared_host
from tests.waiting import eventually


async def test_two_hosts_on_one_redis_share_one_limit_of_requests(tmp_path: Path, redis_url: str) -> None:
    async with (
        shared_host(tmp_path / "one", redis_url, requests_per_minute=1) as one,
        shared_host(tmp_path / "two", redis_url, requests_per_minute=1) as two,
    ):
        answers: list[httpx.Response] = []

        async def ask_one_of_them(number: int) -> None:
            answers.append(await ask((one, two)[number % 2]))

        async with trio.open_nursery() as nursery:
            for number in range(20):
                nursery.start_soon(ask_one_of_them, number)
        assert Counter(map(outcome, answers)) == {"answered": 1, "rate_limit_exceeded": 19}
        assert all(0 < int(each.headers["retry-after-ms"]) <= 60_000 for each in answers if each.status_code == 429)
        assert shared(one).unavailable_count == shared(two).unavailable_count == 0


async def test_what_one_host_has_used_is_used_up_at_the_other(tmp_path: Path, redis_url: str) -> None:
    async with (
        shared_host(tmp_path / "one", redis_url, tokens_per_minute=1) as one,
        shared_host(tmp_path / "two", redis_url, tokens_per_minute=1) as two,
    ):
        assert outcome(await ask(one)) == "answered"
        await eventually(lambda: shared(one).unwritten == 0)
        with trio.fail_after(30):
            # The bill is on its way: popped, and perhaps not yet there.
            while outcome(answer := await ask(two)) == "answered":
                pass
        assert outcome(answer) == "rate_limit_exceeded"
        assert outcome(await ask(one)) == "rate_limit_exceeded"


async def test_budgets_do_not_need_redis(tmp_path: Path) -> None:
    async with shared_host(tmp_path, NOBODY, limits={"without_redis": "closed"}, budget_usd=1e-9) as house:
        assert [outcome(await ask(house)) for _ in range(2)] == ["answered", "insufficient_quota"]


@pytest.mark.parametrize(
    ("without_redis", "outcomes"),
    [("open", ["answered", "rate_limit_exceeded"]), ("closed", ["limits_unavailable", "limits_unavailable"])],
)
async def test_without_redis_the_setting_decides_and_a_metric_counts(
    tmp_path: Path, without_redis: str, outcomes: list[str]
) -> None:
    limits = {"without_redis": without_redis}
    async with shared_host(tmp_path, NOBODY, limits=limits, requests_per_minute=1) as house:
        assert [outcome(await ask(house)) for _ in range(2)] == outcomes
        assert shared(house).unavailable_count == 2
        with trio.fail_after(30):
            while "gateway_limits_unavailable_total 2.0" not in (await house.http.get("/metrics")).text:  # noqa: ASYNC110
                await trio.sleep(0.05)


async def test_a_redis_that_dies_midway_leaves_each_host_its_own_counts(tmp_path: Path) -> None:
    """What was used while Redis was there counts on: an outage is no new minute."""
    with ExitStack() as server:
        url = server.enter_context(embedded_servers("--redis"))["redis_url"]
        async with shared_host(tmp_path, url, requests_per_minute=2) as house:
            assert outcome(await ask(house)) == "answered"
            assert shared(house).unavailable_count == 0
            await trio.to_thread.run_sync(server.close)
            assert [outcome(await ask(house)) for _ in range(2)] == ["answered", "rate_limit_exceeded"]
            assert shared(house).unavailable_count == 2


async def test_a_key_without_limits_asks_nobody(tmp_path: Path) -> None:
    async with shared_host(tmp_path, NOBODY, limits={"without_redis": "closed"}) as house:
        assert outcome(await ask(house)) == "answered"
        assert shared(house).unavailable_count == 0
