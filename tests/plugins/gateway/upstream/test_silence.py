"""A silent stream ends within a bounded time, and a client's own timeout works as it does without the gateway."""

import math
from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.gateway.api.parsed_request import client_timeout_of
from plugins.gateway.config.settings import ClockSettings, Settings
from plugins.gateway.core.breaker import Breaker
from plugins.gateway.core.callers import Caller
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.calls import Attempt, Call
from plugins.gateway.upstream.overdue import due_at
from plugins.gateway.upstream.silence import silences_of
from tests.plugins.gateway.scripted import HELLO, PATIENCE_S, Asked, open_scripted
from tests.waiting import eventually

CHAT = "/v1/chat/completions"
STREAM = {"model": "a/m", "messages": HELLO, "stream": True}
THINKER = "groq/openai/gpt-oss-120b"


def call_of(model: str, body: dict[str, Any], timeout_s: float) -> Call:
    providers = {"ollama": {}, "groq": {"base_url": "http://127.0.0.1"}}
    settings = Settings.model_validate({"providers": providers, "providers_from_environment": False})
    route = Targets(settings, ()).resolve(model)
    return Call("r", "chat", route, body, b"", bool(body.get("stream")), "", 600, client_timeout_s=timeout_s)


async def hang_after_the_head(asked: Asked) -> None:
    await asked.send(b": ping\n\n")
    await asked.hang()


@pytest.mark.parametrize(("model", "names"), [("a/m", "a"), ("b/m", "b"), ("ab", "ab")])
async def test_a_stream_of_silent_targets_ends_after_one_round_and_counts(
    tmp_path: Path, model: str, names: str
) -> None:
    async with open_scripted(tmp_path, clocks={"first_token": 0.03, "keepalive": 0}) as (house, providers):
        providers.scripts = {"a": Asked.hang, "b": hang_after_the_head}
        with trio.fail_after(PATIENCE_S):
            answer = await house.chat("hello", model, stream=True)
        assert answer.json()["error"]["code"] == "first_token_timeout"
        assert {house.gateway.current.targets.target(f"{name}/m").breaker.failures for name in names} == {1}


async def test_a_stream_that_hangs_once_is_retried_after_the_clients_timeout(tmp_path: Path) -> None:
    async def hang_once(asked: Asked) -> None:
        await (asked.hang() if len(providers.asked) == 1 else asked.answer())

    clocks = {"first_token": 600, "keepalive": 0.01}
    async with open_scripted(tmp_path, clocks=clocks) as (house, providers):
        providers.scripts["a"] = hang_once
        # The SDK's own retry gets further rounds too, because it has status 200 by then.
        headers = {"x-stainless-read-timeout": "1.5", "x-stainless-retry-count": "1"}
        with trio.fail_after(PATIENCE_S):
            answer = await house.http.post(CHAT, json=STREAM, headers=headers)
        assert answer.text.endswith("data: [DONE]\n\n")


async def test_the_clients_timeout_ends_a_stream_that_stalls(tmp_path: Path) -> None:
    async def stall(asked: Asked) -> None:
        await asked.chunk("first")
        await asked.hang()

    async with open_scripted(tmp_path, clocks={"between_chunks": 600}) as (house, providers):
        providers.scripts["a"] = stall
        with trio.fail_after(PATIENCE_S), pytest.raises(Exception, match=r"incomplete|closed|peer"):
            await house.http.post(CHAT, json=STREAM, headers={"x-stainless-timeout": "1"})
        await eventually(lambda: "idle_timeout" in {record.error for record in house.gateway.telemetry.latest})


@pytest.mark.parametrize(("first_token", "failures"), [(0.02, 1), (600, 0)])
async def test_leaving_counts_only_after_a_long_silence(tmp_path: Path, first_token: float, failures: int) -> None:
    async with open_scripted(tmp_path, clocks={"first_token": first_token}, breaker={"failures": 1}) as opened:
        house, providers = opened
        providers.scripts["a"] = Asked.hang
        async with trio.open_nursery() as nursery:
            nursery.start_soon(house.chat, "hello", "a/m")
            await eventually(lambda: providers.asked)
            await trio.sleep(0.02)
            nursery.cancel_scope.cancel()
        target = house.gateway.current.targets.target("a/m")
        await eventually(lambda: not target.in_flight)
        assert target.breaker.failures == failures
        providers.scripts.clear()
        assert (await house.chat("hello", "a/m")).status_code == 200


async def test_a_client_that_gave_up_on_a_hung_target_gets_the_next_one_with_its_retry(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, clocks={"first_token": 600}) as (house, providers):
        providers.scripts["a"] = Asked.hang

        async def ask(retries: int) -> Any:
            headers = {"x-stainless-timeout": "0.1", "x-stainless-retry-count": str(retries)}
            return await house.http.post(CHAT, json={"model": "ab", "messages": HELLO}, headers=headers)

        async with trio.open_nursery() as nursery:
            nursery.start_soon(ask, 0)
            await eventually(lambda: providers.asked)
            await trio.sleep(0.3)
            nursery.cancel_scope.cancel()
        await eventually(lambda: not house.gateway.current.targets.target("a/m").in_flight)
        assert len(providers.asked) == 1
        assert (await ask(1)).status_code == 200
        assert len(providers.asked) == 2


def test_impatient_clients_only_send_their_own_kind_to_the_next_target() -> None:
    breaker = Breaker(failures_max=2)
    for kind, tenant in enumerate("aaabc"):
        for request in range(2):
            permit = breaker.admit(0, caller := Caller(tenant, kind, 10 * kind + request, 1))
            assert permit is not None
            breaker.failed(permit, 0, caller, is_certain=False, is_impatient=True)
    assert breaker.wait_ms(0, Caller("a", 0, 99, 1))
    assert not breaker.wait_ms(0, Caller("a", 0, 0, 1), is_last=True)
    assert not breaker.wait_ms(0, Caller("a", 9, 99, 1))
    assert not breaker.wait_ms(0, Caller("d", 9, 99, 1))


@pytest.mark.parametrize(
    ("model", "body", "clocks", "timeout_s", "silences"),
    [
        ("ollama/m", {}, {}, math.inf, (360, 60)),
        ("ollama/m", {"reasoning_effort": "low"}, {}, math.inf, (360, 300)),
        ("ollama/m", {"thinking": {"type": "adaptive"}}, {"first_token": 2}, math.inf, (300, 300)),
        ("ollama/m", {"thinking": {"type": "disabled"}}, {"first_token": 2}, math.inf, (12, 60)),
        ("ollama/m", {"reasoning": {"effort": "none"}}, {}, math.inf, (360, 60)),
        (THINKER, {}, {}, math.inf, (360, 300)),
        (THINKER, {}, {}, 20, (20, 20)),
    ],
)
def test_the_longest_silences(
    model: str, body: dict[str, Any], clocks: dict[str, float], timeout_s: float, silences: tuple[float, float]
) -> None:
    call = call_of(model, body, timeout_s)
    assert silences_of(call, call.route.members[0].target, ClockSettings(**clocks)) == silences


@pytest.mark.parametrize(
    ("body", "clocks", "timeout_s", "began_s", "due_s"),
    [
        ({"max_tokens": 1000}, {}, 60, 1, 91),
        ({}, {"first_token": 200}, 60, 1, 201),
        ({"stream": True}, {}, 60, 31, 91),
        ({"stream": True}, {}, 60, 580, 590),
        ({"reasoning_effort": "none"}, {}, math.inf, 1, 61),
        ({"max_tokens": 32_000}, {"first_token": 2}, math.inf, 1, 11),
        ({"reasoning_effort": "high"}, {"first_token": 2, "thinking": 300}, math.inf, 1, 11),
        ({"reasoning_effort": "high"}, {"first_token": 2, "thinking": 200}, math.inf, 1, 201),
    ],
)
def test_only_the_operators_clocks_make_an_attempt_overdue(
    body: dict[str, Any], clocks: dict[str, float], timeout_s: float, began_s: float, due_s: float
) -> None:
    call = call_of("ollama/m", body, timeout_s)
    assert due_at(Attempt(call.route.members[0].target, began_s, began_s), call, ClockSettings(**clocks)) == due_s


@pytest.mark.parametrize("value", [b"", b"0", b"-1", b"nan", b"NOT_GIVEN", b"1.2.3", b".", b"9" * 400])
def test_an_unusable_timeout_is_ignored(value: bytes) -> None:
    assert client_timeout_of({b"x-stainless-timeout": value}) == math.inf
