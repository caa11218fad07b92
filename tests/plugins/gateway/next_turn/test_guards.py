"""A provider's own parts travel inside signatures. They pass the same guards as the rest of a conversation."""

import json
import re
from base64 import b64decode, b64encode

import pytest

from plugins.gateway.core.errors import ApiError
from tests.plugins.gateway.core.kit import sent
from tests.plugins.gateway.extension.kit import BOB, MAIL, open_extended
from tests.plugins.gateway.next_turn.kit import ASK, FIRST, next_request
from tests.plugins.gateway.next_turn.turns import GEMINI, GEMINI_CALL

PATHS = {"chat": "/v1/chat/completions", "responses": "/v1/responses", "messages": "/v1/messages"}
LIKE_A_CARD = "x/4242424242424242/x"
SEARCH = {"toolCall": {"id": "own1", "args": {"queries": [f"who is {MAIL}"]}}, "thoughtSignature": LIKE_A_CARD}


async def search_for_a_person(asked):
    if "stream" not in asked.path:
        await asked.whole(200, GEMINI.whole([GEMINI_CALL, SEARCH]))
        return
    for _, event in GEMINI.events([GEMINI_CALL, SEARCH]):
        await asked.send(f"data: {json.dumps(event)}\n\n".encode())


async def test_filters_read_own_parts_in_both_directions_and_leave_their_signatures(tmp_path):
    providers = {"a": {"kind": "gemini", "responses": None}}
    async with open_extended(tmp_path, providers=providers) as (house, scripted, _):
        scripted.scripts["a"] = search_for_a_person
        for endpoint, path in PATHS.items():
            for stream in (False, True):
                more = {"model": f"a/{GEMINI.model}", "stream": stream}
                filtered = await house.http.post(path, json=FIRST[endpoint] | more)
                inside = b"".join(map(b64decode, re.findall(r'quartet-part:([^"]+)', filtered.text))).decode()
                assert "who is" in inside
                assert MAIL not in inside

                unguarded = {"authorization": f"Bearer {BOB}"}
                plain = await house.http.post(path, json=FIRST[endpoint] | more, headers=unguarded)
                for answer in (filtered, plain):
                    reply = await house.http.post(path, json=next_request(endpoint, answer.content) | more)
                    assert reply.status_code == 200
                    _, search = GEMINI.returned(scripted.asked[-1].body)
                    assert search["thoughtSignature"] == LIKE_A_CARD
                    assert MAIL not in json.dumps(search)


@pytest.mark.parametrize(
    "inside",
    [
        {"google": {"fileData": {"fileUri": "gs://films/long.mp4"}}},
        {"anthropic": {"type": "document", "source": {"type": "file", "file_id": "of-another-key"}}},
        {"anthropic": {"type": "web_search_tool_result", "content": [{"file_id": "of-another-key"}]}},
        {"openai": {"type": "web_search_call", "id": "ws_of_another_key"}},
        {"amazon": {"toolResult": {"content": [{"image": {}}]}}},
        {"chat": {"audio": {"id": "of-another-key"}}},
        {"nobody": {"a": 1}},
        {"google": "text"},
        [],
    ],
)
def test_a_signature_carries_no_media_and_no_stored_state(inside):
    signature = "quartet-part:" + b64encode(json.dumps(inside).encode()).decode()
    with pytest.raises(ApiError, match="is damaged"):
        sent("responses", "gemini", {"input": [ASK, {"type": "reasoning", "encrypted_content": signature}]})
