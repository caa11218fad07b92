"""At Vertex AI, a bill is estimated where it would be at the model's maker."""

import json

import httpx
import pytest

from tests.plugins.gateway.vertex.kit import CLAUDE, GEMINI, ask


async def test_a_search_and_a_cut_stream_are_estimated(house, vertex, monkeypatch):
    usages = []
    monkeypatch.setattr(house.gateway.telemetry, "billed", lambda tenant, target, usage, *_: usages.append(usage))

    async def break_off(asked):
        start = {"type": "message_start", "message": {"usage": {"input_tokens": 5, "output_tokens": 1}}}
        delta = {"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": "word " * 400}}
        for event in (start, delta):
            await asked.send(f"data: {json.dumps(event)}\n\n".encode())

    await house.chat("hello", GEMINI, web_search_options={})
    vertex.answer = break_off
    with pytest.raises(httpx.RemoteProtocolError):
        await ask(house, "messages", CLAUDE, stream=True)
    await house.settled()
    assert [usage.is_estimated for usage in usages] == [True, True]
    assert usages[1].output_tokens > 100
