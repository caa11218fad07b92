"""The event loop's own work for a request does not grow with its conversation, or with its answer."""

import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from pydantic_core import from_json, to_json

from plugins.gateway.core import vectors
from plugins.gateway.core.reading import parse_object
from plugins.gateway.core.windows import WINDOW_BYTES, contains, has_match
from plugins.gateway.large_work import LARGE_OBJECTS
from tests.plugins.gateway.extension.kit import BOB, open_extended
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.scripted import open_scripted

COUNT = 2 * LARGE_OBJECTS + 1
TURNS = [{"role": ("user", "assistant")[number % 2], "content": f"turn {number}"} for number in range(COUNT)]
REQUESTS = {
    "chat/completions": {"messages": TURNS, "temperature": 0},
    "messages": {"messages": TURNS, "max_tokens": 9},
    "messages/count_tokens": {"messages": TURNS},
    "responses": {"input": TURNS},
}
GEMINI = {"candidates": [{"content": {"parts": [{"text": "b"}]}, "finishReason": "STOP"}], "totalTokens": 1}


@contextmanager
def few_calls_on_the_loop() -> Iterator[None]:
    """Counts the calls of the gateway's functions in this thread."""
    calls = []

    def note(frame: Any, event: str, _: object) -> None:
        if event == "call" and frame.f_globals.get("__name__", "").startswith("plugins.gateway."):
            calls.append(frame.f_code.co_name)

    sys.setprofile(note)
    try:
        yield
    finally:
        sys.setprofile(None)
    assert len(calls) < COUNT, max(set(calls), key=calls.count)


async def test_a_long_conversation_is_read_and_translated_beside_the_loop(tmp_path):
    async def answer_as_gemini(asked):
        await asked.whole(200, GEMINI)

    prices = {"m": {"input": 1, "output": 1}}
    async with open_scripted(tmp_path, {"b": {"kind": "gemini"}}, prices=prices) as (house, scripted):
        scripted.scripts["b"] = answer_as_gemini
        headers = {"x-api-key": await make(house, "agent", budget_usd=100)}
        for path, body in REQUESTS.items():
            for model in ("ab", "b/m"):
                with few_calls_on_the_loop():
                    answer = await house.http.post(f"/v1/{path}", json={"model": model, **body}, headers=headers)
                    await house.settled()
                assert answer.status_code == 200, answer.text
        assert len(scripted.asked[-1].body["contents"]) == COUNT


async def test_the_texts_for_a_filter_are_found_beside_the_loop(tmp_path):
    async with open_extended(tmp_path, filters={"personal_data": {"keys": ["ann"]}, "probe": {}}) as (house, _, probe):
        seen = []

        async def request(asked):
            seen.append(len(asked.texts))

        probe.request = request
        body = {"model": "a/m", "messages": TURNS}
        with few_calls_on_the_loop():
            answer = await house.http.post(
                "/v1/chat/completions", json=body, headers={"authorization": f"Bearer {BOB}"}
            )
    assert (answer.status_code, seen) == (200, [COUNT])


def test_a_long_answer_is_parsed_and_written_one_vector_at_a_time(monkeypatch):
    vector = [number / 7 for number in range(-500, 500)]
    data = [{"index": index, "embedding": vector, "note": f'"embedding": {vector[:50]}'} for index in range(40)]
    document = {"object": "list", "data": data, "usage": {"prompt_tokens": 1}}
    content = to_json(document, indent=2)
    sizes = []
    monkeypatch.setattr(vectors, "from_json", lambda text: sizes.append(len(text)) or from_json(text))
    assert parse_object(content) == document
    assert max(sizes) < len(content) / 10
    assert from_json(vectors.embeddings_json(document)) == document


@pytest.mark.parametrize("start", [0, WINDOW_BYTES - 3, WINDOW_BYTES, 3 * WINDOW_BYTES])
def test_a_search_in_parts_finds_a_text_at_any_place(start):
    text = (b" " * start + b"needle").ljust(3 * WINDOW_BYTES)
    assert (contains(text, b"needle"), has_match(text, re.compile(b"needle"))) == (True, True)
    assert (contains(text, b"needles"), has_match(text, re.compile(b"needles"))) == (False, False)
