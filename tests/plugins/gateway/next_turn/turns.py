"""Invented turns in the five formats of providers, each as a whole answer and as the events of a stream."""

import json
from collections.abc import Callable
from dataclasses import dataclass

QUERY = "tides in Bergen"


@dataclass(frozen=True)
class Provider:
    """`returned` finds the model's turn in a request."""

    api: str
    model: str
    whole: Callable
    events: Callable
    returned: Callable


def _gemini(parts, reason="STOP"):
    usage = {"promptTokenCount": 321, "cachedContentTokenCount": 21, "candidatesTokenCount": 5}
    return {"candidates": [{"content": {"parts": parts}, "finishReason": reason}], "usageMetadata": usage}


def _gemini_events(parts):
    for part in parts:
        if part.keys() == {"text", "thoughtSignature"}:
            yield "", _gemini([{"text": part["text"]}], None)
            yield "", _gemini([part | {"text": ""}], None)
        else:
            yield "", _gemini([part], None)
    yield "", _gemini([{"text": ""}])


def _claude(blocks):
    return {"content": blocks, "stop_reason": "tool_use" if blocks[-1]["type"] == "tool_use" else "end_turn"}


def _claude_events(blocks):
    yield "message_start", {"message": {}}
    for index, block in enumerate(blocks):
        if "input" in block:
            yield "content_block_start", {"index": index, "content_block": block | {"input": {}}}
            for letter in json.dumps(block["input"]):
                delta = {"type": "input_json_delta", "partial_json": letter}
                yield "content_block_delta", {"index": index, "delta": delta}
        else:
            yield "content_block_start", {"index": index, "content_block": block}
        yield "content_block_stop", {"index": index}
    yield "message_delta", {"delta": {"stop_reason": _claude(blocks)["stop_reason"]}}
    yield "message_stop", {}


def _response(items):
    return {"status": "completed", "output": [item | {"id": f"item_{at}"} for at, item in enumerate(items)]}


def _response_events(items):
    yield "response.created", {"response": {}}
    for index, item in enumerate(_response(items)["output"]):
        yield "response.output_item.done", {"output_index": index, "item": item}
    yield "response.completed", {"response": _response(items)}


def _converse(blocks):
    return {"output": {"message": {"content": blocks}}, "stopReason": "tool_use"}


def _converse_events(blocks):
    yield "messageStart", {}
    for index, block in enumerate(blocks):
        place = {"contentBlockIndex": index}
        [kind] = block
        start = dict(block[kind])
        if kind == "toolUse":
            deltas = [{"input": letter} for letter in json.dumps(start.pop("input"))]
        else:
            deltas = [start.pop("content")]
        yield "contentBlockStart", place | {"start": {kind: start}}
        for delta in deltas:
            yield "contentBlockDelta", place | {"delta": {kind: delta}}
        yield "contentBlockStop", place
    yield "messageStop", {"stopReason": "tool_use"}


def _completion(message):
    return {"choices": [{"index": 0, "message": message, "finish_reason": "stop"}]}


def _chunks(message):
    rest = dict(message)
    deltas = []
    for detail in rest.pop("reasoning_details", ()):
        deltas += [{"reasoning_details": [{"type": detail["type"], "text": letter}]} for letter in detail["text"]]
        deltas.append({"reasoning_details": [detail | {"text": ""}]})
    for delta in [*deltas, rest]:
        yield "", {"choices": [{"index": 0, "delta": delta}]}
    yield "", {"choices": [{"index": 0, "delta": {}, "finish_reason": "stop"}]}


def _blocks(request):
    return request["messages"][1]["content"]


GEMINI = Provider("gemini", "gemini-3.5-flash", _gemini, _gemini_events, lambda sent: sent["contents"][1]["parts"])
CLAUDE = Provider("messages", "claude-opus-5", _claude, _claude_events, _blocks)
OPENAI = Provider("responses", "gpt-5", _response, _response_events, lambda sent: sent["input"][1:-1])
BEDROCK = Provider("converse", "us.amazon.nova-2-lite-v1:0", _converse, _converse_events, _blocks)
COMPATIBLE = Provider("chat", "any", _completion, _chunks, lambda sent: sent["messages"][1])
PROVIDERS = (GEMINI, CLAUDE, OPENAI, BEDROCK, COMPATIBLE)

GEMINI_CALL = {"functionCall": {"id": "q7w8e9", "name": "look", "args": {}}, "thoughtSignature": "c2VhbDE="}
GEMINI_SECOND_CALL = {"functionCall": {"id": "r1t2z3", "name": "look", "args": {"far": True}}}
GEMINI_TEXT = {"text": "High at noon.", "thoughtSignature": "c2VhbDI="}
GEMINI_SEARCH = [
    {"toolCall": {"id": "own1", "args": {"queries": [QUERY]}}, "thoughtSignature": "c2VhbDM="},
    {"toolResponse": {"id": "own1", "response": {"found": "A table"}}, "thoughtSignature": "c2VhbDQ="},
]
CLAUDE_CALL = {"type": "tool_use", "id": "toolu_1", "name": "look", "input": {}}
CLAUDE_SEARCH = {"type": "server_tool_use", "id": "own1", "name": "web_search", "input": {"query": QUERY}}
CLAUDE_FOUND = {"type": "web_search_tool_result", "tool_use_id": "own1", "content": [{"encrypted_content": "c2VhbDU="}]}
CLAUDE_TEXT = {"type": "text", "text": "High at noon."}
_CLAUDE_RESEARCH = [
    {"type": "thinking", "thinking": "I need a table.", "signature": "c2VhbDY="},
    {"type": "text", "text": "I will search. 🌊"},
    CLAUDE_SEARCH,
    CLAUDE_FOUND,
    {"type": "redacted_thinking", "data": "c2VhbDc="},
    CLAUDE_TEXT,
]
_OPENAI_RESEARCH = [
    {"type": "reasoning", "summary": [], "encrypted_content": "c2VhbDg="},
    {"type": "web_search_call", "status": "completed", "action": {"type": "search", "query": QUERY}},
    {"type": "function_call", "call_id": "call_1", "name": "look", "arguments": "{}"},
]
_NOVA_RESEARCH = [
    {"toolUse": {"toolUseId": "own1", "name": "nova_grounding", "type": "server_tool_use", "input": {"q": QUERY}}},
    {"toolResult": {"toolUseId": "own1", "status": "success", "content": [{"text": "A table"}]}},
    {"toolUse": {"toolUseId": "tooluse_1", "name": "look", "input": {}}},
]
_CALLING = {
    "role": "assistant",
    "content": None,
    "tool_calls": [{"id": "call_1", "type": "function", "function": {"name": "look", "arguments": "{}"}}],
}
_DETAILS = {
    "reasoning_details": [{"type": "reasoning.text", "text": "Hm, tides.", "signature": "c2VhbDk="}],
}
TURNS = {
    "Gemini calls twice": (GEMINI, [GEMINI_CALL, GEMINI_SECOND_CALL]),
    "Gemini searches after a call": (GEMINI, [GEMINI_CALL, *GEMINI_SEARCH]),
    "Gemini searches between calls": (GEMINI, [GEMINI_TEXT, GEMINI_CALL, *GEMINI_SEARCH, GEMINI_SECOND_CALL]),
    "Gemini searches and answers": (GEMINI, [*GEMINI_SEARCH, GEMINI_TEXT]),
    "Gemini signs a text": (GEMINI, [GEMINI_TEXT]),
    "Claude searches and answers": (CLAUDE, _CLAUDE_RESEARCH),
    "Claude searches and calls": (CLAUDE, [*_CLAUDE_RESEARCH, CLAUDE_CALL]),
    "Claude's search waits for a call": (CLAUDE, [CLAUDE_SEARCH, CLAUDE_CALL]),
    "OpenAI searches and calls": (OPENAI, _OPENAI_RESEARCH),
    "Nova searches and calls": (BEDROCK, _NOVA_RESEARCH),
    "reasoning has signed details": (COMPATIBLE, _CALLING | _DETAILS),
    "a message has a signature": (
        COMPATIBLE,
        _CALLING | {"extra_content": {"google": {"thought_signature": "c2VhbA"}}},
    ),
}
