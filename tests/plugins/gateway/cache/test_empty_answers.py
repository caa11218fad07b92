"""An answer that says nothing is not cached, in any API and form."""

from pathlib import Path

import pytest
from pydantic_core import to_json

from tests.plugins.gateway.scripted import HELLO, Asked, open_scripted

CALL = {"index": 0, "id": "c", "type": "function", "function": {"name": "look", "arguments": "{}"}}
ANSWERS = (
    ({"content": ""}, "miss"),
    ({"content": "\n\n"}, "miss"),
    ({"content": None, "reasoning_content": "hm"}, "miss"),
    ({"content": "fine"}, "hit"),
    ({"content": None, "tool_calls": [CALL]}, "hit"),
)


@pytest.mark.parametrize("stream", [False, True])
async def test_only_an_answer_with_text_or_a_call_is_cached(tmp_path: Path, stream: bool) -> None:
    async def answer(asked: Asked) -> None:
        said = {"role": "assistant", **ANSWERS[asked.body["max_tokens"] - 100][0]}
        choice = {"index": 0, "delta" if stream else "message": said, "finish_reason": "stop"}
        document = {"id": "c", "created": 1, "model": "m", "choices": [choice]}
        if stream:
            await asked.send(b"data: %s\n\ndata: [DONE]\n\n" % to_json(document))
        else:
            await asked.whole(200, document)

    async with open_scripted(tmp_path) as (house, scripted):
        scripted.scripts["a"] = answer
        for path in ("chat/completions", "messages", "responses"):
            for number, (said, expected) in enumerate(ANSWERS, 100):
                body = {"messages": HELLO, "max_tokens": number}
                if path == "responses":
                    body = {"input": "hello", "max_output_tokens": number, "store": False}
                body |= {"model": "a/m", "temperature": 0, "stream": stream}
                tries = [await house.http.post(f"/v1/{path}", json=body) for _ in range(2)]
                assert [each.headers["x-quartet-cache"] for each in tries] == ["miss", expected], (path, said)
