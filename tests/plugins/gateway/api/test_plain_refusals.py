"""Requests that the gateway cannot serve get a refusal in the client's words."""

import re

from tests.plugins.gateway.scripted import HELLO, open_scripted

HANDSHAKE = {
    "connection": "upgrade",
    "upgrade": "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "A" * 22 + "==",
}
EXCEPTION = re.compile(r"[A-Z][a-z]+(Error|Exception)|NoneType")


async def test_a_websocket_at_an_address_of_http_gets_426(tmp_path):
    paths = ("/v1/responses", "/responses", "/openai/v1/responses", "/v1/models", "/v1/files", "/batches", "/v2/rerank")
    async with open_scripted(tmp_path) as (house, _):
        for path in paths:
            answer = await house.http.get(path, headers=HANDSHAKE)
            assert answer.status_code == 426, path
            assert "over HTTP" in answer.json()["error"]["message"]


async def test_no_error_names_an_exception(tmp_path):
    async def answer_badly(asked):
        if asked.body.get("stream"):
            await asked.send(b'data: {"choices": [{"index": 0, "delta": {"annotations": [5]}}]}\n\n')
        else:
            await asked.whole(200, {"choices": [{"message": 5}]})

    async with open_scripted(tmp_path) as (house, scripted):
        scripted.scripts["a"] = answer_badly
        body = {"model": "a/m", "max_tokens": 9, "messages": HELLO}
        without_source = [{"role": "user", "content": [{"type": "image"}]}]
        for change, words in (
            ({"messages": without_source}, "the field 'source' is missing"),
            ({"tool_choice": 5}, "type"),
            ({"stream": True}, "malformed event"),
            ({}, "malformed body"),
        ):
            answer = await house.http.post("/v1/messages", json=body | change)
            assert words in answer.text
            assert not EXCEPTION.search(answer.text)
