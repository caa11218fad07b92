"""Recognises answers with a tool call that cannot run. Agents ask again after one, so the cache must not repeat it."""

from collections.abc import Iterator
from typing import Any, Final

from pydantic_core import from_json

from plugins.gateway.cache.entries import Entry
from plugins.gateway.core.reading import is_json
from plugins.gateway.core.usage import nested

_MARKS: Final = {"chat": b'"arguments"', "responses": b'"arguments"', "messages": b'"partial_json"'}
"""By endpoint: bytes that an answer or an event contains if it has arguments as text."""


def has_broken_call(entry: Entry) -> bool:
    """Whether the arguments of a function call are not complete JSON. Only the parts with arguments are parsed."""
    mark = _MARKS.get(entry.endpoint)
    if mark is None:
        return False
    texts: dict[str, list[str]] = {}
    for document in _documents_with(mark, entry):
        for call, piece in _arguments_in(document):
            if isinstance(piece, str):
                texts.setdefault(call, []).append(piece)
    whole = ("".join(pieces).strip() for pieces in texts.values())
    return any(text and not is_json(text) for text in whole)


def _documents_with(mark: bytes, entry: Entry) -> list[Any]:
    if entry.body is not None:
        return [from_json(entry.body)] if mark in entry.body else []
    frames = entry.frames or []
    # The last event of a response repeats all of its output.
    stream = b"".join(frames[-1:] if entry.endpoint == "responses" else frames)
    if mark not in stream:
        return []
    lines = [line for line in stream.split(b"\n") if line.startswith(b"data: {") and mark in line]
    return [from_json(line.removeprefix(b"data: ")) for line in lines]


def _arguments_in(document: dict[str, Any]) -> Iterator[tuple[str, Any]]:
    """The pieces of arguments in an answer or an event of any API, each with a name for its call."""
    yield f"block {document.get('index')}", nested(document, "delta", "partial_json")
    for place, item in enumerate(_objects(document.get("output") or nested(document, "response", "output"))):
        if item.get("type") == "function_call":
            yield f"item {place}", item.get("arguments")
    for choice in _objects(document.get("choices")):
        is_whole = "delta" not in choice or "message" in choice
        said = choice.get("message") or choice.get("delta")
        for place, call in enumerate(_objects(nested(said, "tool_calls"))):
            number = place if is_whole else call.get("index")
            yield f"choice {choice.get('index')}, call {number}", nested(call, "function", "arguments")


def _objects(value: Any) -> list[dict[str, Any]]:
    return [each for each in value if isinstance(each, dict)] if isinstance(value, list) else []
