"""The simulated providers refuse what the real ones document that they refuse, and the gateway never sends it."""

import json
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from plugins.gateway.core.needs import needs_of
from plugins.gateway.providers.targets import plan
from plugins.gateway.simulated.server import SimulatedProvider
from tests.plugins.gateway.kit import House, events_of, open_house, text_of

TOOLS = [
    {"type": "function", "function": {"name": name, "parameters": {"type": "object", "properties": {}}}}
    for name in ("look_up", "final_answer", "other")
]
MODELS = [f"{provider}/echo" for provider in ("simulated", "simulated-b", "simulated-c", "simulated-d")]


@pytest.fixture
async def mistral() -> AsyncIterator[SimulatedProvider]:
    provider = SimulatedProvider("mistral", "openai", now_unix_s=time.time, like="mistral")
    async with trio.open_nursery() as nursery:
        await nursery.start(provider.run)
        yield provider
        nursery.cancel_scope.cancel()


@pytest.fixture
async def house(tmp_path: Path, mistral: SimulatedProvider) -> AsyncIterator[House]:
    async with open_house(tmp_path, providers={"mistral": {"base_url": mistral.base_url}}) as opened:
        yield opened


SENT: dict[str, dict[str, Any]] = {
    "mistral/mistral-large": {"max_completion_tokens": 9, "seed": 1, "user": "me", "store": False, "temperature": 2},
    "simulated/gpt-5-mini": {"max_tokens": 9, "temperature": 0.2, "top_p": 0.5},
    "simulated/gpt-5.2": {"max_tokens": 9, "temperature": 0.2, "reasoning_effort": "high"},
    "simulated-b/claude-opus-4-7": {"temperature": 0.2, "top_p": 0.5},
    "simulated-b/claude-sonnet-4-5-20250929": {"temperature": 0.2, "top_p": 0.5},
    "simulated-d/eu.anthropic.claude-sonnet-5-v1:0": {"temperature": 0.2, "top_p": 0.5},
}


@pytest.mark.parametrize("model", SENT)
async def test_requests_suit_the_model_that_gets_them(house: House, model: str) -> None:
    history = [
        {"role": "user", "content": "hello"},
        # As openai-python's users send an answer back.
        {"role": "assistant", "content": "hello", "refusal": None, "annotations": [], "reasoning_content": "hm"},
        {"role": "user", "content": "one two three"},
    ]
    for stream in (False, True):
        answer = await house.chat("", model, stream=stream, **SENT[model] | {"messages": history})
        assert answer.status_code == 200, answer.text
        events = events_of(answer.text) if stream else []
        said = text_of(events) if stream else answer.json()["choices"][0]["message"]["content"]
        assert said == "one two three"


LONG = {"role": "user", "content": "many words " * 6000}


async def test_the_target_that_is_known_to_be_able_is_asked_first(tmp_path: Path, mistral: SimulatedProvider) -> None:
    """By published windows and by what models lack; nobody is left out for it."""
    providers = {name: {"base_url": mistral.base_url} for name in ("openai", "deepseek")}
    models = {"any": ["deepseek/deepseek-chat", "openai/gpt-4", "openai/gpt-4o"]}
    image = {"role": "user", "content": [{"type": "image_url", "image_url": {"url": "https://a.example/b.png"}}]}
    async with open_house(tmp_path, providers=providers, models=models) as house:
        members = house.gateway.current.targets.resolve("any")

        def names(tokens: int, body: dict[str, Any]) -> list[str]:
            planned = plan(members, "chat", 0, randoms=(), sticky=0, prompt_tokens=tokens, needs=needs_of(body))
            return [target.model for target in planned]

        assert names(10, {}) == ["deepseek-chat", "gpt-4", "gpt-4o"]
        assert names(10, {"messages": [image]}) == ["gpt-4", "gpt-4o", "deepseek-chat"]
        assert names(30_000, {}) == ["deepseek-chat", "gpt-4o", "gpt-4"]


async def test_what_may_be_set_is_passed_on(house: House) -> None:
    """Each of these would be refused if it were renamed or left out for the wrong model."""
    for model, more in (
        ("simulated/gpt-4o", {"max_tokens": 1}),
        ("simulated/gpt-5-mini", {"max_tokens": 1}),
        ("mistral/mistral-large", {"max_completion_tokens": 1}),
        ("simulated-b/claude-opus-4-1", {"max_tokens": 1}),
    ):
        answer = await house.chat("one two", model, **more)
        assert answer.json()["choices"][0]["finish_reason"] == "length", model


async def test_the_providers_themselves_refuse_these_requests(house: House, mistral: SimulatedProvider) -> None:
    providers = house.gateway.simulated
    messages = [{"role": "user", "content": "hi"}]
    call = {"role": "model", "parts": [{"functionCall": {"name": "look_up", "args": {}}}]}
    claude = {"model": "claude-opus-4-7", "max_tokens": 9, "messages": messages}
    refused: list[tuple[SimulatedProvider, str, dict[str, Any], int]] = [
        (mistral, "/chat/completions", {"messages": messages, "stream_options": {}}, 422),
        (mistral, "/chat/completions", {"messages": [messages[0] | {"refusal": None}]}, 422),
        (mistral, "/chat/completions", {"messages": messages, "temperature": 2}, 422),
        (providers["simulated"], "/chat/completions", {"model": "gpt-4", "messages": [LONG]}, 400),
        (providers["simulated"], "/chat/completions", {"model": "o3", "max_tokens": 9, "messages": messages}, 400),
        (providers["simulated-b"], "/messages", claude | {"temperature": 0}, 400),
        (providers["simulated-c"], "/models/gemini-3.8-flash:generateContent", {"contents": [call]}, 400),
        (providers["simulated-c"], "/models/e:batchEmbedContents", {"requests": [{}] * 101}, 400),
    ]
    async with httpx.AsyncClient() as client:
        for provider, path, body, status in refused:
            answer = await client.post(provider.base_url + path, json=body)
            assert answer.status_code == status, (path, answer.text)


async def test_a_call_of_gemini_3_comes_back_signed_when_its_client_lost_the_signature(house: House) -> None:
    messages: list[dict[str, Any]] = [{"role": "user", "content": "Paris"}]
    first = await house.chat("", "simulated-c/gemini-3.8-flash", messages=messages, tools=TOOLS)
    call = first.json()["choices"][0]["message"]["tool_calls"][0]
    call.pop("extra_content", None)
    messages += [
        {"role": "assistant", "content": None, "tool_calls": [call]},
        {"role": "tool", "tool_call_id": call["id"], "content": "sunny"},
    ]
    second = await house.chat("", "simulated-c/gemini-3.8-flash", messages=messages, tools=TOOLS)
    assert second.json()["choices"][0]["message"]["content"] == "sunny"


@pytest.mark.parametrize("model", MODELS)
async def test_a_simulated_model_obeys_the_choice_of_tools_and_comes_to_an_end(house: House, model: str) -> None:
    async def called(messages: list[dict[str, Any]], choice: Any) -> str:
        answer = await house.chat("", model, messages=messages, tools=TOOLS, tool_choice=choice)
        assert answer.status_code == 200, answer.text
        message = answer.json()["choices"][0]["message"]
        messages.append(message)
        return str(message["tool_calls"][0]["function"]["name"]) if message.get("tool_calls") else ""

    def question() -> list[dict[str, Any]]:
        return [{"role": "user", "content": "hi"}]

    assert await called(question(), {"type": "function", "function": {"name": "other"}}) == "other"
    if model != "simulated-d/echo":
        assert await called(question(), "none") == ""
    work, names = question(), []
    for _ in range(2):
        names.append(await called(work, "required"))
        work += [{"role": "tool", "tool_call_id": work[-1]["tool_calls"][0]["id"], "content": "done"}]
        work += [{"role": "user", "content": "go on"}]
    assert names == ["look_up", "final_answer"]
    assert await called(work, "auto") == ""


async def test_tokens_are_estimated_where_nobody_counts_them(house: House) -> None:
    """Mistral has no endpoint for that."""
    image = {"type": "image", "source": {"type": "url", "url": "https://a.example/b.png"}}
    body = {"model": "mistral/x", "messages": [{"role": "user", "content": [{"type": "text", "text": "x" * 400}]}]}
    answer = await house.http.post("/v1/messages/count_tokens", json=body)
    assert answer.json() == {"input_tokens": 100}
    assert answer.headers["x-quartet-estimated"] == "true"
    body["messages"] = [{"role": "user", "content": [image]}]
    assert (await house.http.post("/v1/messages/count_tokens", json=body)).json()["input_tokens"] > 1000


@pytest.mark.parametrize("model", ["simulated/echo", "simulated-c/echo"])
async def test_a_simulated_model_answers_in_json_when_that_is_asked_for(house: House, model: str) -> None:
    answer = await house.chat("hello", model, response_format={"type": "json_object"})
    assert json.loads(answer.json()["choices"][0]["message"]["content"]) == {"answer": "hello"}


async def test_comments_of_a_model_that_thinks_are_a_sign_of_life(tmp_path: Path) -> None:
    """It thinks for longer than the clock of the first token, as DeepSeek's and OpenRouter's do."""
    connections = 0

    async def think(stream: trio.SocketStream) -> None:
        nonlocal connections
        connections += 1
        async with stream:
            await stream.receive_some()
            await stream.send_all(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\nconnection: close\r\n\r\n")
            for _ in range(10):
                await trio.sleep(0.3)
                await stream.send_all(b": keep-alive\n\n")
            await stream.send_all(
                b'data: {"choices":[{"index":0,"delta":{"content":"42"},"finish_reason":"stop"}]}\n\n'
            )

    async with trio.open_nursery() as nursery:
        [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
        nursery.start_soon(trio.serve_listeners, think, [listener])
        providers = {"thinker": {"base_url": f"http://127.0.0.1:{listener.socket.getsockname()[1]}"}}
        async with open_house(tmp_path, providers=providers, clocks={"first_token": 2.0}) as house:
            answer = await house.chat("why?", "thinker/x", stream=True)
        assert text_of(events_of(answer.text)) == "42"
        assert connections == 1
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("model", ["simulated-c/embed", "simulated-d/amazon.titan-embed-text-v2:0"])
async def test_more_texts_than_a_batch_takes_are_embedded_in_their_order(house: House, model: str) -> None:
    """Gemini takes 100 in a request, Titan one."""
    texts = [f"text {number}" for number in range(103 if model == "simulated-c/embed" else 3)]
    answer = await house.http.post("/v1/embeddings", json={"model": model, "input": texts})
    data = answer.json()["data"]
    assert [item["index"] for item in data] == list(range(len(texts)))
    alone = await house.http.post("/v1/embeddings", json={"model": model, "input": texts[-1]})
    assert data[-1]["embedding"] == alone.json()["data"][0]["embedding"]
    assert answer.json()["usage"]["prompt_tokens"] == (0 if model == "simulated-c/embed" else 6)
