"""A provider's 429 and 5xx reach the SDKs so that they retry as they would without the gateway."""

from pathlib import Path

import anthropic
import openai
import pytest
import trio

from tests.admin import TOKEN
from tests.plugins.gateway.scripted import HELLO, Asked, open_scripted


@pytest.mark.parametrize("status", [429, 529])
async def test_the_sdks_wait_and_succeed(tmp_path: Path, status: int) -> None:
    async def limited_once(asked: Asked) -> None:
        is_first = len(providers.asked) % 2
        await (asked.error(status, "later", retry_after_ms=200) if is_first else asked.answer())

    def ask() -> None:
        with openai.OpenAI(base_url=f"{house.url}/v1", api_key=TOKEN) as client:
            assert client.chat.completions.create(model="a/m", messages=HELLO).choices[0].message.content == "a"
        with anthropic.Anthropic(base_url=house.url, auth_token=TOKEN) as other:
            assert other.messages.create(model="a/m", max_tokens=9, messages=HELLO).stop_reason == "end_turn"

    async with open_scripted(tmp_path, retries={"patience": 0}) as (house, providers):
        providers.scripts["a"] = limited_once
        await trio.to_thread.run_sync(ask)
        assert len(providers.asked) == 4


async def test_the_next_caller_gets_the_remaining_wait_and_nothing_of_the_first_request(tmp_path: Path) -> None:
    async def limited(asked: Asked) -> None:
        error = {"message": "later", "code": "rate_limit_exceeded", "failed_generation": "private"}
        await asked.whole(429, {"error": error}, retry_after=100, x_ratelimit_remaining_tokens=0)

    async def broken(asked: Asked) -> None:
        await asked.error(500, "broken")

    async with open_scripted(tmp_path) as (house, providers):
        providers.scripts = {"a": limited, "b": broken}
        answers = [await house.chat("hello", model) for model in ("a/m", "a/m", "ab")]
        for answer in answers:
            assert (answer.status_code, answer.json()["error"]["code"]) == (429, "rate_limit_exceeded")
            assert 40 < int(answer.headers["retry-after"]) <= 100
            assert answer.headers["x-ratelimit-remaining-tokens"] == "0"
            assert "x-should-retry" not in answer.headers
        assert ["private" in answer.text for answer in answers] == [True, False, False]
        assert providers.names.count("a") == 1


async def test_an_sdks_own_retry_gets_one_round(tmp_path: Path) -> None:
    async def broken_at_first(asked: Asked) -> None:
        await (asked.error(500, "broken") if len(providers.asked) <= 4 else asked.answer())

    def ask() -> str:
        with openai.OpenAI(base_url=f"{house.url}/v1", api_key=TOKEN) as client:
            answer = client.chat.completions.with_raw_response.create(model="a/m", messages=HELLO)
            return f"{answer.retries_taken} retries, {answer.headers['x-quartet-attempts']} attempt"

    async with open_scripted(tmp_path) as (house, providers):
        providers.scripts["a"] = broken_at_first
        assert await trio.to_thread.run_sync(ask) == "2 retries, 1 attempt"


@pytest.mark.parametrize(("status", "is_shared"), [(500, False), (502, False), (503, True), (529, True)])
async def test_only_an_overloads_wait_holds_for_other_requests(tmp_path: Path, status: int, is_shared: bool) -> None:
    async def fail_once(asked: Asked) -> None:
        await (asked.error(status, "later", retry_after=50) if len(providers.asked) == 1 else asked.answer())

    async with open_scripted(tmp_path) as (house, providers):
        providers.scripts["a"] = fail_once
        assert (await house.chat("bad", "a/m")).headers["retry-after"] == "50"
        assert (await house.chat("good", "a/m")).status_code == (503 if is_shared else 200)
