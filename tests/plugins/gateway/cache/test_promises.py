"""What the cache promises beyond a hit: own ids, no provider on request, no stale server and no broken answer."""

from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
from pydantic_core import to_json

from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from tests.plugins.gateway.kit import House, events_of, open_house
from tests.plugins.gateway.scripted import HELLO, Asked, Script, open_scripted
from tests.waiting import eventually

CHAT = "/v1/chat/completions"
ONLY_IF_CACHED = {"cache-control": "only-if-cached"}


def calling(*pieces: str, reason: str = "tool_calls") -> Script:
    """A provider that calls a tool with these pieces of arguments."""

    async def answer(asked: Asked) -> None:
        call = {"index": 0, "id": "call_1", "type": "function"}
        if not asked.body.get("stream"):
            message = {
                "role": "assistant",
                "tool_calls": [call | {"function": {"name": "f", "arguments": "".join(pieces)}}],
            }
            await asked.whole(200, {"id": "c", "choices": [{"index": 0, "message": message, "finish_reason": reason}]})
            return
        calls = [
            call | {"function": {"name": "f"}},
            *({"index": 0, "function": {"arguments": each}} for each in pieces),
        ]
        for each in calls:
            await asked.send(b"data: %b\n\n" % to_json({"choices": [{"index": 0, "delta": {"tool_calls": [each]}}]}))
        await asked.chunk("", reason)
        await asked.send(b"data: [DONE]\n\n")

    return answer


def id_of(answer: httpx.Response) -> str:
    """The one id that a response has, whole or in all events of its stream."""
    if answer.headers["content-type"] == "application/json":
        return str(answer.json()["id"])
    [only] = {event["response"]["id"] for event in events_of(answer.text) if "response" in event}
    return str(only)


async def status_of(house: House, response: str) -> int:
    return (await house.http.get(f"/v1/responses/{response}")).status_code


async def test_only_if_cached_asks_no_provider_for_a_request_that_bypasses_the_cache(tmp_path: Path) -> None:
    models = {"fresh": {"targets": ["a/m"], "cache": False}, "watched": {"targets": ["a/m"], "shadow": "b/m"}}
    async with open_scripted(tmp_path, models=models, cache={"temperature_max": 1}) as (house, scripted):
        chat = {"model": "a/m", "messages": HELLO}
        for path, body, control in (
            (CHAT, chat | {"model": "fresh"}, "only-if-cached"),
            (CHAT, chat | {"model": "watched"}, "only-if-cached"),
            (CHAT, chat | {"temperature": 1.5}, "only-if-cached"),
            (CHAT, chat, "only-if-cached, no-store"),
            ("/v1/responses", {"model": "a/m", "input": "x", "background": True}, "only-if-cached"),
            ("/v1/messages/count_tokens", chat, "only-if-cached"),
            ("/v1/images/generations", {"model": "a/m", "prompt": "x"}, "only-if-cached"),
        ):
            answer = await house.http.post(path, json=body, headers={"cache-control": control})
            assert (answer.status_code, "cache" in answer.json()["error"]["message"]) == (504, True), body
        assert (await house.http.post(CHAT, json=chat | {"temperature": 0})).status_code == 200
        assert (await house.http.post(CHAT, json=chat | {"temperature": 0}, headers=ONLY_IF_CACHED)).status_code == 200
        assert scripted.names == ["a"]


@pytest.mark.parametrize("use_postgres", [False, True])
@pytest.mark.parametrize("stream", [False, True])
async def test_a_cached_response_has_an_id_of_its_own(
    tmp_path: Path, postgres_url: str, stream: bool, use_postgres: bool
) -> None:
    body = {"model": "simulated/echo", "input": "one two", "temperature": 0, "stream": stream}
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        first = id_of(await house.http.post("/v1/responses", json=body))
        await house.http.delete(f"/v1/responses/{first}")
        hits = [await house.http.post("/v1/responses", json=body) for _ in range(2)]
        assert [hit.headers["x-quartet-cache"] for hit in hits] == ["hit", "hit"]
        second, third = map(id_of, hits)
        await house.http.delete(f"/v1/responses/{third}")
        assert [await status_of(house, each) for each in (first, second, third)] == [404, 200, 404]
        item = (await house.http.get(f"/v1/responses/{second}")).json()["output"][0]
        referring = [{"type": "item_reference", "id": item["id"]}, {"role": "user", "content": "on"}]
        for more in ({"input": "on", "previous_response_id": second}, {"input": referring}):
            answer = await house.http.post("/v1/responses", json={"model": "simulated-b/echo", **more})
            assert answer.status_code == 200, answer.text


@pytest.mark.parametrize("stream", [False, True])
async def test_responses_that_share_a_call_have_ids_of_their_own(tmp_path: Path, stream: bool) -> None:
    both_wait = trio.Event()
    answers: list[httpx.Response] = []

    async def late(asked: Asked) -> None:
        await both_wait.wait()
        await asked.answer()

    async def create() -> None:
        body = {"model": "a/m", "input": "x", "temperature": 0, "stream": stream}
        answers.append(await house.http.post("/v1/responses", json=body))

    async with open_scripted(tmp_path) as (house, scripted):
        scripted.scripts["a"] = late
        flights = house.gateway.current.api.delivery.flights
        async with trio.open_nursery() as nursery:
            nursery.start_soon(create)
            nursery.start_soon(create)
            await eventually(lambda: any(len(flight.subscribers) == 2 for flight in flights.values()))
            both_wait.set()
        one, other = map(id_of, answers)
        assert (await house.http.delete(f"/v1/responses/{one}")).status_code == 200
        assert await status_of(house, other) == 200
        assert scripted.names == ["a"]


@pytest.mark.parametrize("stream", [False, True])
async def test_a_call_with_broken_arguments_is_not_cached(tmp_path: Path, stream: bool) -> None:
    bodies: dict[str, dict[str, Any]] = {
        CHAT: {"messages": HELLO},
        "/v1/responses": {"input": "x"},
        **({"/v1/messages": {"messages": HELLO, "max_tokens": 9}} if stream else {}),
    }
    async with open_scripted(tmp_path) as (house, scripted):
        scripted.scripts = {"a": calling('{"a":', "1}"), "b": calling('{"a":', '"cu', reason="length"), "c": calling()}
        for path, body in bodies.items():
            for model, expected in (("a/m", "hit"), ("b/m", "miss"), ("c/m", "hit")):
                asked = body | {"model": model, "temperature": 0, "stream": stream}
                await house.http.post(path, json=asked)
                assert (await house.http.post(path, json=asked)).headers["x-quartet-cache"] == expected, (path, model)


async def test_a_hit_names_what_the_provider_did_not_get(tmp_path: Path) -> None:
    body = {"model": "simulated-b/echo", "messages": HELLO, "seed": 1, "two\nlines": 1}
    async with open_house(tmp_path) as house:
        await house.http.post(CHAT, json=body)
        hit = await house.http.post(CHAT, json=body)
        assert (hit.headers["x-quartet-cache"], hit.headers["x-quartet-left-out"]) == ("hit", r"seed, two\nlines")


@pytest.mark.parametrize(
    "change", [{"base_url": "http://127.0.0.1:2/v1"}, {"kind": "anthropic"}, {"deployments": {"m": "gpt-4o"}}]
)
def test_another_server_or_model_under_the_same_name_has_other_answers(change: dict[str, Any]) -> None:
    def meaning(**more: Any) -> str:
        provider = {"base_url": "http://127.0.0.1:1/v1", **more}
        settings = Settings.model_validate({"providers_from_environment": False, "providers": {"a": provider}})
        return Targets(settings, ()).resolve("a/m").meaning

    assert meaning() == meaning(models=["m"])
    assert meaning() != meaning(**change)
