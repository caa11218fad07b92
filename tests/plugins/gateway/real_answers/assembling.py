"""Joins the events of a stream into the whole answer of the same API, as a client would."""

import json
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from botocore.eventstream import EventStreamBuffer

Json = dict[str, Any]
_LABELS = ("role", "type", "id", "channel")
"""Providers repeat these members, where they continue others."""


def assembled(api: str, content: bytes) -> Json:
    """The whole answer, or the error that ended its stream."""
    if content.lstrip().startswith(b"{"):
        return json.loads(content)
    if api == "converse":
        return _converse(content)
    events = documents_in(content)
    for event in events:
        if event.get("error") or event.get("type") == "error":
            return {"error": event.get("error") or event}
    return {"chat": _chat, "responses": _responses, "messages": _messages, "gemini": _gemini}[api](events)


def documents_in(content: bytes) -> list[Json]:
    """A whole answer, or the events of a stream."""
    if content.lstrip().startswith(b"{"):
        return [json.loads(content)]
    lines = [line.removeprefix(b"data:").strip() for line in content.splitlines()]
    return [json.loads(line) for line in lines if line.startswith(b"{")]


def members(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Each text, number and truth value, with its dotted path."""
    if isinstance(value, dict):
        for name in sorted(value):
            yield from members(value[name], f"{path}.{name}")
    elif isinstance(value, list):
        for item in value:
            yield from members(item, path)
    elif value is not None:
        yield path, value


def leaves(value: Any) -> Iterator[tuple[str, Any]]:
    """The members that are not empty."""
    return ((path, leaf) for path, leaf in members(value) if leaf)


def _extend(whole: Json, delta: Json) -> None:
    for name, value in _filled(delta).items():
        if isinstance(value, dict):
            _extend(whole.setdefault(name, {}), value)
        elif isinstance(value, str | list) and type(whole.get(name)) is type(value) and name not in _LABELS:
            whole[name] += value
        else:
            whole[name] = value


def _filled(holder: Json) -> Json:
    return {name: value for name, value in holder.items() if value}


def _chat(events: list[Json]) -> Json:
    whole = {}
    choice = {}
    message = {}
    calls = defaultdict(dict)
    for event in events:
        whole |= _filled(event)
        for part in event.get("choices") or ():
            delta = part.pop("delta", {})
            choice |= _filled(part)
            for call in delta.pop("tool_calls", None) or ():
                _extend(calls[call.get("index")], call)
            if isinstance(delta.get("content"), list):
                delta["parts"] = delta.pop("content")
            _extend(message, delta)
    message["tool_calls"] = list(calls.values())
    whole.setdefault("usage", whole.get("x_groq", {}).get("usage"))
    return whole | {"choices": [choice | {"message": message}]}


def _responses(events: list[Json]) -> Json:
    """The last event repeats the answer. Its text must be that of the deltas."""
    whole = [event["response"] for event in events if "response" in event][-1]
    shown = "".join(event["delta"] for event in events if event["type"] == "response.output_text.delta")
    messages = [item for item in whole["output"] if item["type"] == "message"]
    repeated = "".join(text for path, text in leaves(messages) if path == ".content.text")
    return whole if shown == repeated else whole | {"differing_deltas": shown}


def _messages(events: list[Json]) -> Json:
    whole = {}
    blocks = {}
    for event in events:
        if event["type"] == "message_start":
            whole = event["message"]
        elif event["type"] == "content_block_start":
            blocks[event["index"]] = event["content_block"]
        elif event["type"] == "content_block_delta":
            delta = event["delta"]
            if delta.pop("type") == "citations_delta":
                delta = {"citations": [delta["citation"]]}
            _extend(blocks[event["index"]], delta)
        elif event["type"] == "message_delta":
            whole |= event["delta"]
            whole["usage"] |= {name: count for name, count in event["usage"].items() if count is not None}
    for block in blocks.values():
        if "partial_json" in block:
            block["input"] = json.loads(block.pop("partial_json"))
    return whole | {"content": list(blocks.values())}


def _gemini(events: list[Json]) -> Json:
    whole = {}
    candidate = {}
    parts = []
    for event in events:
        whole |= event
        for each in event.get("candidates", ()):
            candidate |= _filled(each)
            parts += each.get("content", {}).get("parts", ())
    return whole | {"candidates": [candidate | {"content": {"parts": parts}}]}


def _converse(content: bytes) -> Json:
    whole = {}
    blocks = defaultdict(dict)
    frames = EventStreamBuffer()
    frames.add_data(content)
    for frame in frames:
        event = json.loads(frame.payload)
        if "contentBlockIndex" in event:
            _extend(blocks[event["contentBlockIndex"]], event.get("start") or event.get("delta") or {})
        else:
            whole |= event
    return whole | {"output": {"message": {"content": list(blocks.values())}}}
