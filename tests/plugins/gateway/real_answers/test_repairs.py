"""The faults that recordings have shown in the readers of an answer, with invented answers."""

import json

import pytest
import trio

from plugins.gateway.core.usage import usage_of_gemini
from tests.plugins.gateway.extension.kit import BOB, MAIL, open_extended
from tests.plugins.gateway.real_answers.assembling import assembled
from tests.plugins.gateway.real_answers.meaning import ToolCall, meaning_of
from tests.plugins.gateway.scripted import HELLO, open_scripted
from tests.waiting import eventually

CHAT = "/v1/chat/completions"
QUESTION = {"model": "a/m", "messages": HELLO}
CALL = {"id": "call_1", "type": "function", "function": {"name": "look", "arguments": '{"up": 1}'}}
EMPTY = {
    "audio": {"data": "", "expires_at": 0},
    "function_call": {"name": "", "arguments": ""},
    "images": [{"image_url": {"url": ""}}],
    "tool_calls": [{"id": "", "function": {"name": ""}}],
}
NO_ERROR = {"error": {"message": "", "code": 0}}


def saying(message, in_choice=None, **members):
    async def script(asked):
        choice = {"index": 0, "finish_reason": "stop", **(in_choice or {})}
        if asked.body.get("stream"):
            chunk = json.dumps(members | {"choices": [choice | {"delta": message}]})
            await asked.send(f"data: {chunk}\n\ndata: [DONE]\n\n".encode())
        else:
            await asked.whole(200, members | {"choices": [choice | {"message": message}]})

    return script


async def said(house, **more):
    reply = await house.http.post(CHAT, json=QUESTION | more)
    return meaning_of("chat", assembled("chat", reply.content))


@pytest.mark.parametrize("stream", [False, True])
async def test_empty_members_mean_nothing_to_filters_the_cache_and_calls(tmp_path, stream):
    async with open_extended(tmp_path) as (house, providers, _):
        providers.scripts["a"] = saying(EMPTY | {"content": f"Write to {MAIL}"}, NO_ERROR, **NO_ERROR)
        reply = await house.http.post(CHAT, json=QUESTION | {"stream": stream})
        assert "Write to" in reply.text
        assert MAIL not in reply.text

        providers.scripts["a"] = saying(EMPTY | {"content": ""})
        assert not (await said(house, stream=stream, temperature=0)).calls
        providers.scripts["a"] = saying({"tool_calls": [CALL | {"custom": {"name": "", "input": ""}}]})
        assert (await said(house, stream=stream, temperature=0)).calls == [ToolCall("look", {"up": 1}, "call_1")]


@pytest.mark.parametrize(("allowed", "status"), [("tokens", 200), ("media", 403)])
async def test_logprobs_count_as_tokens_for_a_filter(tmp_path, allowed, status):
    filters = {name: {"allow": [allowed]} for name in ("personal_data", "probe")}
    logprobs = [{"token": "hi", "logprob": 0.0, "bytes": [104, 105]}]
    async with open_extended(tmp_path, filters=filters) as (house, providers, _):
        earlier = {"role": "assistant", "content": [{"type": "output_text", "text": "hi", "logprobs": logprobs}]}
        reply = await house.http.post("/v1/responses", json={"model": "a/m", "input": [earlier, *HELLO]})
        assert reply.status_code == status
        providers.scripts["a"] = saying({"content": "hi"}, {"logprobs": {"content": logprobs}})
        assert (await house.http.post(CHAT, json=QUESTION)).status_code == status


@pytest.mark.parametrize(("api", "first_streams"), [("messages", True), ("messages", False), ("responses", False)])
async def test_a_request_joins_no_call_whose_form_it_cannot_get(tmp_path, api, first_streams):
    body = QUESTION | {"max_tokens": 9} if api == "messages" else {"model": "a/m", "input": "hello"}
    async with open_scripted(tmp_path) as (house, providers), trio.open_nursery() as nursery:

        async def wait_for_both(asked):
            await eventually(lambda: len(providers.asked) == 2)
            await asked.answer()

        async def ask(stream):
            reply = await house.http.post(f"/v1/{api}", json=body | {"stream": stream, "temperature": 0})
            assert meaning_of(api, assembled(api, reply.content)).text == "a"

        providers.scripts["a"] = wait_for_both
        nursery.start_soon(ask, first_streams)
        await eventually(lambda: providers.asked)
        await ask(not first_streams)


async def test_a_usage_of_zeros_is_billed_by_an_estimate_unless_it_names_a_cost(tmp_path):
    zeros = {"prompt_tokens": 0, "completion_tokens": 0, "total_tokens": 0}
    async with open_extended(tmp_path, prices={"a/m": {"input": 1, "output": 1}}) as (house, providers, probe):
        house.http.headers["authorization"] = f"Bearer {BOB}"
        for usage in (zeros, zeros | {"cost": 0}):
            providers.scripts["a"] = saying({"content": "hi"}, usage=usage)
            await said(house)
            await said(house, stream=True)
        await eventually(lambda: len(probe.charges) == 4)
    assert [charge.is_estimated for charge in probe.charges] == [True, True, False, False]
    assert [charge.cost_usd > 0 for charge in probe.charges] == [True, True, False, False]


@pytest.mark.parametrize(("traffic", "tier"), [("ON_DEMAND", "standard"), ("ON_DEMAND_FLEX", "flex")])
def test_vertex_names_the_tier_that_served(traffic, tier):
    assert usage_of_gemini({"promptTokenCount": 1, "trafficType": traffic}).tier == (("service_tier", tier),)


async def test_a_stored_response_gives_unsigned_thoughts_back_only_to_providers_that_take_them(tmp_path):
    thought = {"id": "t1", "type": "reasoning", "summary": [], "content": [{"type": "reasoning_text", "text": "Hmm."}]}
    call = {"type": "function_call", "call_id": "call_1", **CALL["function"]}
    result = {"type": "function_call_output", "call_id": "call_1", "output": "found"}

    async def think(asked):
        await asked.whole(200, {"id": "resp_1", "status": "completed", "output": [thought, call]})

    settings = {"b": {"responses": "stateless"}, "c": {"responses": "stateful"}}
    async with open_scripted(tmp_path, settings) as (house, providers):
        providers.scripts = {"a": saying({"reasoning_content": "Hmm.", "tool_calls": [CALL]}), "b": think, "c": think}

        async def next_turn(previous, model, path="/v1/responses"):
            body = {"model": model, "input": [result], "previous_response_id": previous.json()["id"]}
            (await house.http.post(path, json=body)).raise_for_status()
            return providers.asked[-1].body

        native = await house.http.post("/v1/responses", json={"model": "b/m", "input": "hello"})
        translated = await house.http.post("/v1/responses", json={"model": "a/m", "input": "hello"})
        assert thought in (await next_turn(native, "b/m"))["input"]
        for first in (native, translated):
            assert (await next_turn(first, "a/m"))["messages"][1]["reasoning_content"] == "Hmm."
            assert "reasoning" not in str(await next_turn(first, "c/m"))
            assert "reasoning" not in str(await next_turn(first, "c/m", "/v1/responses/compact"))
