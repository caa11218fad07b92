"""The gateway estimates the input or the output for which a provider reports no tokens."""

import json

import pytest

from tests.plugins.gateway.scripted import HELLO, open_scripted

TEXT = "x" * 6000
CALL = {"id": "c1", "type": "function", "function": {"name": "f", "arguments": json.dumps({"a": "x" * 5991})}}


async def billed(folder, path, message, usage, *, stream=False):
    async def answer(asked):
        choice = {"index": 0, "delta" if stream else "message": message, "finish_reason": "stop"}
        document = {"id": "c", "created": 1, "model": "m", "choices": [choice], "usage": usage}
        if stream:
            await asked.send(f"data: {json.dumps(document)}\n\ndata: [DONE]\n\n".encode())
        else:
            await asked.whole(200, document)

    async with open_scripted(folder, prices={"m": {"input": 1, "output": 1}}) as (house, providers):
        providers.scripts["a"] = answer
        body = {"input": "hello"} if path == "responses" else {"messages": HELLO, "max_tokens": 9999}
        assert (await house.http.post(f"/v1/{path}", json=body | {"model": "a/m", "stream": stream})).is_success
        await house.settled()
        return (await house.http.get("/api/gateway/spend")).json()["total"]


@pytest.mark.parametrize("path", ["chat/completions", "messages", "responses"])
@pytest.mark.parametrize(
    ("message", "stream"), [({"content": TEXT}, False), ({"content": TEXT}, True), ({"tool_calls": [CALL]}, False)]
)
async def test_output_without_a_count_is_estimated(tmp_path, path, message, stream):
    total = await billed(tmp_path, path, {"role": "assistant", **message}, {"prompt_tokens": 1000}, stream=stream)
    assert (total["input_tokens"], total["output_tokens"], total["estimated_requests"]) == (1000, 1500, 1)


async def test_input_without_a_count_is_estimated(tmp_path):
    total = await billed(tmp_path, "chat/completions", {"content": "hi"}, {"prompt_tokens": 0, "completion_tokens": 7})
    assert total["input_tokens"] > 0
    assert (total["output_tokens"], total["estimated_requests"]) == (7, 1)


async def test_an_empty_answer_has_no_output(tmp_path):
    total = await billed(tmp_path, "chat/completions", {"content": ""}, {"prompt_tokens": 9, "completion_tokens": 0})
    assert (total["output_tokens"], total["estimated_requests"]) == (0, 0)
