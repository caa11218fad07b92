"""Tokens that only a usage's total contains are billed as output, and no token is billed twice."""

import json

import pytest

from plugins.gateway.core.usage import reported_in
from tests.plugins.gateway.extension.kit import BOB, open_extended
from tests.plugins.gateway.scripted import HELLO
from tests.waiting import eventually


def chat(**more):
    return {"usage": {"prompt_tokens": 50, "completion_tokens": 10, "total_tokens": 160} | more}


def gemini(**more):
    return {"usageMetadata": {"promptTokenCount": 50, "candidatesTokenCount": 10, "totalTokenCount": 160} | more}


def converse(**more):
    return {"usage": {"inputTokens": 50, "outputTokens": 10, "totalTokens": 160} | more}


def typed(kind, **more):
    return {"type": kind, "usage": {"input_tokens": 50, "output_tokens": 10, "total_tokens": 160} | more}


@pytest.mark.parametrize(
    ("answer", "input_tokens", "output_tokens"),
    [
        (chat(), 50, 110),
        (chat(completion_tokens=None), 50, 110),
        (chat(prompt_tokens_details={"cached_tokens": 40}), 50, 110),
        (chat(completion_tokens_details={"reasoning_tokens": 100}), 50, 110),
        (chat(completion_tokens_details={"reasoning_tokens": 4}), 50, 110),
        (chat(prompt_tokens_details={"cached_tokens": 100}), 150, 10),
        (chat(prompt_tokens_details={"cached_tokens": 70}), 120, 40),
        (chat(prompt_tokens_details={"audio_tokens": 100}), 150, 10),
        (chat(prompt_audio_seconds=8), 50, 10),
        (chat(cache_read_input_tokens=100), 50, 10),
        (chat(total_tokens=0), 50, 10),
        (chat(total_tokens="many"), 50, 10),
        (typed("response"), 50, 110),
        (typed("message"), 50, 110),
        (typed("message", cache_read_input_tokens=100), 150, 10),
        (gemini(), 50, 110),
        (gemini(thoughtsTokenCount=100), 50, 110),
        (gemini(toolUsePromptTokenCount=100), 150, 10),
        (converse(), 50, 110),
        (converse(cacheReadInputTokens=100), 150, 10),
        (converse(cacheWriteInputTokenCount=100), 150, 10),
    ],
)
def test_the_rest_of_a_total_is_output_unless_a_count_explains_it(answer, input_tokens, output_tokens):
    usage = reported_in(answer)
    assert (usage.input_tokens, usage.output_tokens) == (input_tokens, output_tokens)


async def think(asked):
    choice = {"index": 0, "text": "word", "message": {"content": "word"}, "finish_reason": "stop"}
    if not asked.body.get("stream"):
        await asked.whole(200, chat() | {"choices": [choice], "data": [{"index": 0, "embedding": [0.5]}]})
        return
    # Each chunk has the total so far, and looks like the one before it.
    for total in range(151, 161):
        piece = {"index": 0, "text": "word", "delta": {"content": "word"}}
        await asked.send(f"data: {json.dumps(chat(total_tokens=total) | {'choices': [piece]})}\n\n".encode())
    await asked.chunk("", "stop")
    await asked.send(b"data: [DONE]\n\n")


async def test_each_api_bills_hidden_thoughts_and_embeddings_have_none(tmp_path):
    bodies = {
        "chat/completions": {"messages": HELLO},
        "completions": {"prompt": "hello"},
        "responses": {"input": "hello"},
        "messages": {"messages": HELLO, "max_tokens": 999},
    }
    async with open_extended(tmp_path, prices={"a/m": {"input": 0, "output": 1000}}) as (house, providers, probe):
        house.http.headers["authorization"] = f"Bearer {BOB}"
        providers.scripts["a"] = think
        for path, body in bodies.items():
            for stream in (False, True):
                await house.http.post(f"/v1/{path}", json=body | {"model": "a/m", "stream": stream})
        await house.http.post("/v1/embeddings", json={"model": "a/m", "input": "hello"})
        await eventually(lambda: len(probe.charges) == 9)
    assert sorted(charge.cost_usd for charge in probe.charges) == [0, *[0.11] * 8]
    assert not any(charge.is_estimated for charge in probe.charges)
