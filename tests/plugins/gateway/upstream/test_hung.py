"""A hung provider is left, and a slow one is not cut."""

from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.gateway.config.settings import ClockSettings, Settings
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream import silence
from plugins.gateway.upstream.calls import Attempt, Call
from plugins.gateway.upstream.overdue import due_at
from tests.plugins.gateway.scripted import HELLO, Asked, open_scripted
from tests.waiting import eventually

SHORT = {"first_token": 0.05, "thinking": 0.05, "between_chunks": 30}
REQUESTS: list[tuple[str, dict[str, Any]]] = [
    ("chat/completions", {"messages": HELLO}),
    ("chat/completions", {"messages": HELLO, "stream": True}),
    ("chat/completions", {"messages": HELLO, "temperature": 0}),
    ("messages", {"messages": HELLO, "max_tokens": 9}),
    ("responses", {"input": "hello"}),
    ("embeddings", {"input": "hello"}),
    ("images/generations", {"prompt": "hello"}),
]


@pytest.fixture(autouse=True)
def _streams_wait_until_the_total(monkeypatch: pytest.MonkeyPatch) -> None:
    """Six short clocks would cut a good stream on a slow machine. `test_silence` covers that limit."""
    monkeypatch.setattr(silence, "FIRST_TOKEN_CLOCKS", 10**6)


async def test_a_hung_target_is_left_at_every_endpoint_and_opens_its_breaker(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, clocks=SHORT, breaker={"failures": len(REQUESTS), "pause": 600}) as opened:
        house, providers = opened
        providers.scripts["a"] = Asked.hang
        for path, body in REQUESTS:
            answer = await house.http.post(f"/v1/{path}", json={"model": "ab", **body})
            assert (answer.status_code, answer.headers["x-quartet-provider"]) == (200, "b"), path
        await eventually(lambda: not any(asked.is_open for asked in providers.asked))
        assert house.gateway.current.targets.target("a/m").breaker.state == "open"
        providers.asked.clear()
        await house.http.post("/v1/chat/completions", json={"model": "ab", "messages": HELLO})
        assert providers.names == ["b"]


@pytest.mark.parametrize("stream", [False, True])
async def test_a_slow_target_goes_on_after_it_is_overdue(tmp_path: Path, stream: bool) -> None:
    async def slow(asked: Asked) -> None:
        if stream:
            await asked.send(b"")
        await trio.sleep(0.3)
        if stream:
            # In one piece, so that no pause follows the first token.
            await asked.send(
                b'data: {"choices":[{"delta":{"content":"a"},"finish_reason":"stop"}]}\n\ndata: [DONE]\n\n'
            )
        else:
            await asked.answer()

    async def failing(asked: Asked) -> None:
        await asked.error(500, "broken")

    async with open_scripted(tmp_path, clocks=SHORT | {"between_chunks": 0.05}) as (house, providers):
        for model, backup in (("a/m", failing), ("ab", failing), ("ab", Asked.hang)):
            providers.asked.clear()
            providers.scripts = {"a": slow, "b": backup}
            answer = await house.chat("hello", model, stream=stream)
            assert (answer.status_code, answer.headers["x-quartet-provider"]) == (200, "a")
            assert providers.names.count("a") == 1
        assert house.gateway.current.targets.target("a/m").failures == 0


async def test_two_hung_targets_make_room_for_the_third(tmp_path: Path) -> None:
    async def third(asked: Asked) -> None:
        await eventually(lambda: not any(each.is_open for each in providers.asked if each.name == "b"))
        await asked.answer()

    async with open_scripted(tmp_path, clocks=SHORT) as (house, providers):
        providers.scripts = {"a": Asked.hang, "b": Asked.hang, "c": third}
        answer = await house.chat("hello", "abc")
        assert answer.headers["x-quartet-provider"] == "c"
        assert [house.gateway.current.targets.target(f"{name}/m").breaker.failures for name in "abc"] == [1, 1, 0]


async def test_a_client_that_leaves_ends_both_attempts(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, clocks=SHORT) as (house, providers):
        providers.scripts = {"a": Asked.hang, "b": Asked.hang}
        async with trio.open_nursery() as nursery:
            nursery.start_soon(house.chat, "hello", "ab")
            await eventually(lambda: len(providers.asked) == 2)
            nursery.cancel_scope.cancel()
        await eventually(lambda: not any(asked.is_open for asked in providers.asked))


async def test_the_only_target_is_left_at_the_total_and_that_counts(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, clocks={"total": 0.5}) as (house, providers):
        providers.scripts["a"] = Asked.hang
        answer = await house.chat("hello", "a/m")
        assert (answer.status_code, answer.json()["error"]["code"]) == (504, "total_timeout")
        assert house.gateway.current.targets.target("a/m").breaker.failures == 1


@pytest.mark.parametrize(
    ("endpoint", "body", "heard_s", "due_s"),
    [
        ("chat", {}, 0, 60),
        ("chat", {"max_tokens": 4000}, 0, 180),
        ("chat", {"max_tokens": 2**63}, 0, 300),
        ("chat", {"max_tokens": 4000, "stream": True}, 0, 60),
        ("chat", {"stream": True}, 100, 160),
        ("chat", {"stream": True}, 299, 300),
        ("chat", {"reasoning_effort": "high"}, 0, 300),
        ("images/generations", {}, 0, 300),
    ],
)
def test_an_attempt_is_overdue_by_what_it_was_asked(
    endpoint: str, body: dict[str, Any], heard_s: float, due_s: float
) -> None:
    settings = Settings.model_validate({"providers": {"ollama": {}}, "providers_from_environment": False})
    route = Targets(settings, ()).resolve("ollama/m")
    call = Call("r", endpoint, route, body, b"", bool(body.get("stream")), "", deadline_s=600)
    assert due_at(Attempt(route.members[0].target, 0, heard_s), call, ClockSettings()) == due_s


async def test_tokens_are_estimated_when_their_provider_hangs(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, {"a": {"kind": "anthropic"}}, clocks=SHORT) as (house, providers):
        providers.scripts["a"] = Asked.hang
        answer = await house.http.post("/v1/messages/count_tokens", json={"model": "a/m", "messages": HELLO})
        assert answer.headers["x-quartet-estimated"] == "true"
