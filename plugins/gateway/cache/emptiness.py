"""Recognises answers that say nothing. Agents ask again after one, so the cache must not repeat it."""

from typing import Any, Final

from pydantic_core import from_json

from plugins.gateway.cache.entries import Entry
from plugins.gateway.core.reading import has_content

_HOLDERS: Final = frozenset(
    ("choices", "message", "delta", "content", "content_block", "response", "output", "item", "text", "refusal")
)
"""The members on the way to the text, in the answers and the events of all APIs."""
_PAYLOADS: Final = ("tool_calls", "function_call", "audio", "images")
_OF_NUMBERS: Final = ("data", "results")
"""Embeddings, moderations and rankings, in which a zero says something."""
_WITHOUT_VECTOR_BYTES_MAX: Final = 4096
_ITEMS: Final = ("_call", "tool_use", "_request", "compaction")
"""The ends of the types of blocks and items that ask the client to act."""


def is_empty(entry: Entry) -> bool:
    """Whether the answer has nothing but white space and reasoning. A stream is read up to its first word."""
    if entry.body is not None:
        if entry.endpoint == "embeddings" and len(entry.body) > _WITHOUT_VECTOR_BYTES_MAX:
            return False
        return not _says_something(from_json(entry.body))
    lines = (line for frame in entry.frames or () for line in frame.split(b"\n") if line.startswith(b"data: {"))
    return not any(_says_something(from_json(line.removeprefix(b"data: "))) for line in lines)


def _says_something(value: Any) -> bool:
    if isinstance(value, str):
        return bool(value.strip())
    if isinstance(value, list):
        return any(map(_says_something, value))
    if not isinstance(value, dict):
        return False
    kind = str(value.get("type"))
    if "reasoning" in kind or "thinking" in kind:
        return False
    if kind.endswith(_ITEMS) or any(has_content(value.get(name)) for name in _PAYLOADS):
        return True
    if any(map(value.get, _OF_NUMBERS)):
        return True
    return any(_says_something(member) for name, member in value.items() if name in _HOLDERS)
