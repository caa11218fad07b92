"""A key with a rate limit reads its own allowance in the rate-limit headers, and never the provider's."""

import json
import time
from datetime import datetime

import pytest
import trio
from openai.types.realtime import RateLimitsUpdatedEvent
from trio_websocket import open_websocket_url

from plugins.gateway.core.allowances import Allowance, openai_headers
from tests.plugins.gateway import realtime_kit
from tests.plugins.gateway.keys import limits_kit
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.scripted import open_scripted
from tests.waiting import eventually

PROVIDERS = {
    "x_ratelimit_limit_requests": 10_000,
    "x_ratelimit_remaining_tokens": 9999,
    "anthropic_ratelimit_input_tokens_limit": 9999,
}


async def with_limits(asked):
    if asked.path != "chat/completions":
        await asked.error(404, "no such path")
        return
    if asked.body.get("stream"):
        asked.has_begun = True
        await asked._head(200, {"content_type": "text/event-stream", **PROVIDERS})
        await asked.answer()
        return
    choice = {"index": 0, "message": {"role": "assistant", "content": "hi"}, "finish_reason": "stop"}
    usage = {"prompt_tokens": 900, "completion_tokens": 1}
    await asked.whole(200, {"id": "c", "created": 1, "model": "m", "choices": [choice], "usage": usage}, **PROVIDERS)


async def ask(house, key, path="chat/completions", **more):
    body = {"model": "a/m", "max_tokens": 5, "messages": [{"role": "user", "content": "hello"}], **more}
    return await house.http.post(f"/v1/{path}", json=body, headers={"authorization": f"Bearer {key}"})


def limits_in(answer):
    """The rate-limit headers without the resets."""
    names = [name for name in answer.headers if "ratelimit-" in name and "reset" not in name]
    return {name.partition("ratelimit-")[2]: int(answer.headers[name]) for name in names}


async def test_each_kind_of_answer_counts_down_the_keys_own_requests(tmp_path):
    async def refuse(asked):
        await asked.error(429, "slow down", retry_after=100, **PROVIDERS)

    async with open_scripted(tmp_path) as (house, scripted):
        scripted.scripts |= {"a": with_limits, "b": refuse}
        key = await make(house, "app", requests_per_minute=7)
        # A slow machine must not give the bucket time to refill.
        house.gateway.admission.by_name["app"].requests.per_s = 1e-6
        authorized = {"authorization": f"Bearer {key}"}
        answers = [
            await ask(house, key, stream=True),
            await ask(house, key, temperature=0),
            await ask(house, key, temperature=0),
            await ask(house, key, model="b/m"),
            await ask(house, key, model="unknown"),
            await house.http.get("/v1/balance", headers=authorized),
            await house.http.get("/v1/files", headers=authorized),
            await ask(house, key),
        ]
        assert [each.status_code for each in answers] == [200, 200, 200, 429, 404, 200, 200, 429]
        assert answers[2].headers["x-quartet-cache"] == "hit"
        for answer, left in zip(answers, (6, 5, 4, 3, 2, 1, 0, 0), strict=True):
            assert limits_in(answer) == {"limit-requests": 7, "remaining-requests": left}
        free = await ask(house, await make(house, "free", parallel_requests_max=5))
        assert limits_in(free)["limit-requests"] == 10_000


async def test_each_reader_of_a_shared_call_gets_its_own_allowance(tmp_path):
    answers = []
    joined = trio.Event()

    async def late(asked):
        await joined.wait()
        await with_limits(asked)

    async def keep(house, key):
        answers.append(await ask(house, key, temperature=0))

    async with open_scripted(tmp_path) as (house, scripted), trio.open_nursery() as nursery:
        scripted.scripts["a"] = late
        key = await make(house, "app", requests_per_minute=2)
        nursery.start_soon(keep, house, key)
        nursery.start_soon(keep, house, key)
        await eventually(lambda: house.gateway.telemetry.in_flight == 2 and scripted.asked)
        joined.set()
        await eventually(lambda: len(answers) == 2)
    assert [limits_in(each) for each in answers] == [{"limit-requests": 2, "remaining-requests": 0}] * 2


@pytest.mark.parametrize("more", [{}, {"temperature": 0}], ids=["alone", "shared"])
async def test_the_tighter_limit_of_key_and_team_counts_in_anthropics_form(tmp_path, more):
    teams = {"t": {"requests_per_minute": 2, "tokens_per_minute": 9000}}
    async with open_scripted(tmp_path, teams=teams) as (house, scripted):
        scripted.scripts["a"] = with_limits
        key = await make(house, "app", team="t", requests_per_minute=50, tokens_per_minute=60)
        began = time.time()
        answer = await ask(house, key, "messages", **more)
        assert limits_in(answer) == {
            "requests-limit": 2,
            "requests-remaining": 1,
            "tokens-limit": 60,
            "tokens-remaining": 0,
        }
        reset_at = datetime.fromisoformat(answer.headers["anthropic-ratelimit-tokens-reset"])
        assert began + 900 <= reset_at.timestamp() <= time.time() + 902


async def test_the_count_includes_the_requests_of_other_hosts(tmp_path, redis_url):
    limits = {"requests_per_minute": 3, "tokens_per_minute": 20}
    async with (
        limits_kit.shared_host(tmp_path / "one", redis_url, **limits) as one,
        limits_kit.shared_host(tmp_path / "two", redis_url, **limits) as two,
    ):
        first = limits_in(await limits_kit.ask(one))
        await eventually(lambda: not limits_kit.shared(one).unwritten)
        second = limits_in(await limits_kit.ask(two))
        assert (first["remaining-requests"], second["remaining-requests"]) == (2, 1)
        assert second["remaining-tokens"] < first["remaining-tokens"] < 20


@pytest.mark.parametrize(
    ("limits", "expected"), [({}, ("tokens", 40_000)), ({"requests_per_minute": 3}, ("requests", 3))]
)
async def test_a_realtime_session_reports_the_keys_allowance(tmp_path, limits, expected):
    async with (
        realtime_kit.provider(realtime_kit.SimulatedRealtime()) as url,
        open_house(tmp_path, **realtime_kit.section(tmp_path, url)) as house,
    ):
        headers = [(b"authorization", f"Bearer {await make(house, 'app', **limits)}".encode())]
        address = f"{house.url.replace('http', 'ws')}/v1/realtime?model=voice"
        async with open_websocket_url(address, extra_headers=headers) as socket:
            await socket.get_message()
            await socket.send_message(json.dumps({"type": "test.limits"}))
            event = RateLimitsUpdatedEvent.model_validate_json(await socket.get_message())
    assert [(each.name, each.limit) for each in event.rate_limits] == [expected]


@pytest.mark.parametrize(
    ("reset_s", "text"),
    [(0, "0s"), (0.012, "12ms"), (1, "1s"), (59.9994, "59.999s"), (360, "6m0s"), (3602.5, "1h0m2.5s")],
)
def test_a_reset_is_a_duration_of_go(reset_s, text):
    assert dict(openai_headers([Allowance("tokens", 1, 0, reset_s)]))[b"x-ratelimit-reset-tokens"] == text.encode()
