"""Translates a provider's turn for a client, and builds the client's next request from what its SDK has read."""

import json

import anthropic
import httpx2
import openai

from plugins.gateway.core.reading import Seed
from plugins.gateway.core.translation.codec import TranslatingCodec

ASK = {"role": "user", "content": "When is high tide?"}
THANKS = {"role": "user", "content": "Thank you."}
_SCHEMA = {"type": "object", "properties": {}}
FIRST = {
    "chat": {"messages": [ASK], "tools": [{"type": "function", "function": {"name": "look", "strict": True}}]},
    "responses": {
        "input": [ASK],
        "tools": [{"type": "function", "name": "look", "parameters": _SCHEMA}],
        "include": ["reasoning.encrypted_content"],
    },
    "messages": {
        "messages": [ASK],
        "tools": [{"name": "look", "input_schema": _SCHEMA}],
        "max_tokens": 4000,
        "thinking": {"type": "adaptive"},
    },
}
ESTIMATE = 77


def translated(endpoint, provider, turn, *, stream, body=None):
    """The bytes that the client gets."""
    codec = TranslatingCodec(endpoint, provider.api)
    seed = Seed("chatcmpl-" + "a" * 24, 1, "m", body=body or FIRST[endpoint], prompt_tokens=ESTIMATE)
    if not stream:
        return codec.whole(json.dumps(provider.whole(turn)).encode(), seed).body
    reader = codec.reader(seed)
    frames = []
    for name, event in provider.events(turn):
        frames += reader.feed(name, json.dumps(event).encode())
    return b"".join([*frames, *reader.end(), reader.trailer])


def assembled(endpoint, content):
    """The answer as JSON. The client's SDK assembles a stream."""
    if content.startswith(b"{"):
        return json.loads(content)
    response = httpx2.Response(200, content=content, headers={"content-type": "text/event-stream"})
    http = httpx2.Client(transport=httpx2.MockTransport(lambda _: response))
    sdk = anthropic.Anthropic if endpoint == "messages" else openai.OpenAI
    with sdk(api_key="none", base_url="http://stand-in.invalid", http_client=http) as client:
        if endpoint == "messages":
            with client.messages.stream(model="m", **FIRST[endpoint]) as stream:
                answer = stream.get_final_message()
        elif endpoint == "responses":
            with client.responses.stream(model="m", **FIRST[endpoint]) as stream:
                answer = stream.get_final_response()
        else:
            with client.chat.completions.stream(model="m", **FIRST[endpoint]) as stream:
                answer = stream.get_final_completion()
    return answer.to_dict(warnings=False)


def next_request(endpoint, content):
    """The request that answers each call, or thanks for a text."""
    answer = assembled(endpoint, content)
    if endpoint == "responses":
        ids = [item["call_id"] for item in answer["output"] if "call_id" in item]
        results = [{"type": "function_call_output", "call_id": each, "output": "Noon"} for each in ids]
        return FIRST[endpoint] | {"input": [ASK, *answer["output"], *(results or [THANKS])]}
    if endpoint == "chat":
        said = answer["choices"][0]["message"]
        results = [
            {"role": "tool", "tool_call_id": each["id"], "content": "Noon"} for each in said.get("tool_calls") or ()
        ]
    else:
        said = {"role": "assistant", "content": answer["content"]}
        ids = [block["id"] for block in answer["content"] if block["type"] == "tool_use"]
        results = [{"role": "user", "content": [{"type": "tool_result", "tool_use_id": each}]} for each in ids]
    return FIRST[endpoint] | {"messages": [ASK, said, *(results or [THANKS])]}
