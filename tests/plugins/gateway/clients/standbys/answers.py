"""The stand-ins' answers in each maker's wire format: a signed thought, and then parallel calls or a text."""

import json
from base64 import b64encode
from typing import Any, NamedTuple

from plugins.gateway.simulated.eventstream import encode_event
from tests.plugins.gateway.sdk_types.request_types import signature_of

Json = dict[str, Any]
Forms = tuple[Json, list[Json]]
"""An answer as a whole, and as events."""
USAGE = {"input_tokens": 9, "output_tokens": 3, "total_tokens": 12}


class Use(NamedTuple):
    id: str
    tool: Json
    arguments: Json


class Said(NamedTuple):
    id: str
    thought: str
    text: str
    uses: list[Use]


def chat(said: Said) -> Forms:
    calls = [
        {
            "id": use.id,
            "type": "function",
            "function": {"name": use.tool["name"], "arguments": json.dumps(use.arguments)},
        }
        for use in said.uses
    ]
    usage = {"prompt_tokens": 9, "completion_tokens": 3, "total_tokens": 12}
    head, end = {"id": said.id, "created": 1, "model": "m"}, "tool_calls" if calls else "stop"
    message = {"role": "assistant", "content": said.text or None} | (
        {"reasoning": said.thought} if said.thought else {}
    )
    deltas = [message, *({"tool_calls": [call | {"index": at}]} for at, call in enumerate(calls)), {}]
    choices = [{"index": 0, "delta": delta, "finish_reason": None if delta else end} for delta in deltas]
    events = [head | {"object": "chat.completion.chunk", "choices": [choice]} for choice in choices]
    events[-1]["usage"] = usage
    choice = {"index": 0, "message": message | ({"tool_calls": calls} if calls else {}), "finish_reason": end}
    return head | {"object": "chat.completion", "choices": [choice], "usage": usage}, events


def responses(said: Said) -> Forms:
    items = [{"type": "reasoning", "id": f"rs_{said.id}", "summary": [], "encrypted_content": signature_of("openai")}]
    items += map(_item, said.uses)
    if said.text:
        content = [{"type": "output_text", "text": said.text, "annotations": []}]
        items += [
            {"type": "message", "id": f"msg_{said.id}", "role": "assistant", "status": "completed", "content": content}
        ]
    head = {"id": f"resp_{said.id}", "object": "response", "created_at": 1, "model": "m", "output": []}
    events = [{"type": "response.created", "response": head | {"status": "in_progress"}}]
    for at, item in enumerate(items):
        place = {"output_index": at, "item_id": item["id"], "content_index": 0}
        empty = {"function_call": {"arguments": ""}, "message": {"content": []}}.get(item["type"], {})
        events.append({"type": "response.output_item.added", "output_index": at, "item": item | empty})
        if item["type"] == "function_call":
            events.append({"type": "response.function_call_arguments.delta", **place, "delta": item["arguments"]})
        elif item["type"] == "message":
            events.append({"type": "response.output_text.delta", **place, "delta": said.text})
        events.append({"type": "response.output_item.done", "output_index": at, "item": item})
    whole = head | {"status": "completed", "output": items, "usage": USAGE}
    return whole, [*events, {"type": "response.completed", "response": whole}]


def _item(use: Use) -> Json:
    item = {"call_id": use.id, "status": "completed"}
    if use.tool["type"] == "tool_search":
        return item | {
            "type": "tool_search_call",
            "id": f"tsc_{use.id}",
            "execution": "client",
            "arguments": use.arguments,
        }
    item |= {name: use.tool[name] for name in ("name", "namespace") if name in use.tool}
    if use.tool["type"] == "custom":
        return item | {"type": "custom_tool_call", "id": f"ctc_{use.id}", "input": use.arguments["input"]}
    return item | {"type": "function_call", "id": f"fc_{use.id}", "arguments": json.dumps(use.arguments)}


def messages(said: Said) -> Forms:
    blocks = [{"type": "thinking", "thinking": said.thought, "signature": signature_of("anthropic")}]
    blocks += [
        {"type": "tool_use", "id": use.id, "name": use.tool["name"], "input": use.arguments} for use in said.uses
    ]
    blocks += [{"type": "text", "text": said.text}] if said.text else []
    usage = {"input_tokens": 9, "output_tokens": 3}
    head = {"id": f"msg_{said.id}", "type": "message", "role": "assistant", "model": "m", "content": [], "usage": usage}
    events = [{"type": "message_start", "message": head}]
    for at, block in enumerate(blocks):
        texts = [name for name in ("thinking", "signature", "text") if name in block]
        start = block | (dict.fromkeys(texts, "") or {"input": {}})
        deltas = [{"type": f"{name}_delta", name: block[name]} for name in texts]
        events.append({"type": "content_block_start", "index": at, "content_block": start})
        for delta in deltas or [{"type": "input_json_delta", "partial_json": json.dumps(block["input"])}]:
            events.append({"type": "content_block_delta", "index": at, "delta": delta})
        events.append({"type": "content_block_stop", "index": at})
    end = {"stop_reason": "tool_use" if said.uses else "end_turn", "stop_sequence": None}
    events += [{"type": "message_delta", "delta": end, "usage": usage}, {"type": "message_stop"}]
    return head | end | {"content": blocks}, events


def gemini(said: Said) -> Forms:
    parts = [{"functionCall": {"name": use.tool["name"], "args": use.arguments}} for use in said.uses]
    for part, use in zip(parts, said.uses, strict=True):
        if use.id:
            part["functionCall"]["id"] = use.id
    parts = parts or [{"text": said.text}]
    parts[0]["thoughtSignature"] = signature_of("google")
    candidate = {"content": {"role": "model", "parts": parts}, "finishReason": "STOP"}
    usage = {"promptTokenCount": 9, "candidatesTokenCount": 3}
    whole = {"candidates": [candidate], "usageMetadata": usage, "responseId": said.id}
    return whole, [whole]


def converse(said: Said) -> Forms:
    blocks, events = [], [{"messageStart": {"role": "assistant"}}]

    def add(block: Json, *deltas: Json, start: Json | None = None) -> None:
        place = {"contentBlockIndex": len(blocks)}
        blocks.append(block)
        events.extend([{"contentBlockStart": place | {"start": start}}] if start else [])
        events.extend(
            [*({"contentBlockDelta": place | {"delta": each}} for each in deltas), {"contentBlockStop": place}]
        )

    if said.thought:
        thought = {"text": said.thought, "signature": signature_of("amazon")}
        add({"reasoningContent": {"reasoningText": thought}}, *({"reasoningContent": {n: thought[n]}} for n in thought))
    for use in said.uses:
        head, delta = {"toolUseId": use.id, "name": use.tool["name"]}, {"input": json.dumps(use.arguments)}
        add({"toolUse": head | {"input": use.arguments}}, {"toolUse": delta}, start={"toolUse": head})
    if said.text:
        add({"text": said.text}, {"text": said.text})
    end, usage = (
        {"stopReason": "tool_use" if said.uses else "end_turn"},
        {"usage": {"inputTokens": 9, "outputTokens": 3}},
    )
    whole = {"output": {"message": {"role": "assistant", "content": blocks}}, **end, **usage}
    return whole, [*events, {"messageStop": end}, {"metadata": usage}]


def written(said: Said, path: str, body: Json) -> tuple[str, bytes]:
    """The content type and the bytes of the answer to a request."""
    forms = {"completions": chat, "responses": responses, "Content": gemini, "converse": converse, "": messages}
    form = next(form for word, form in forms.items() if word in path)
    whole, events = form(said)
    if "stream" not in path and not body.get("stream"):
        return "application/json", json.dumps(whole).encode()
    if "/invoke" in path:
        events = [{"chunk": {"bytes": b64encode(json.dumps(event).encode()).decode()}} for event in events]
    if path.startswith("/model/"):
        return "application/vnd.amazon.eventstream", b"".join(encode_event(*event.popitem()) for event in events)
    lines = [
        (f"event: {each['type']}\n" if "type" in each else "") + f"data: {json.dumps(each)}\n\n" for each in events
    ]
    return "text/event-stream", ("".join(lines) + ("data: [DONE]\n\n" if form is chat else "")).encode()
