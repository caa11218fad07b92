"""Parses and writes answers with many embeddings one vector at a time. A single call would stall the event loop."""

import re
from typing import Any, Final

from pydantic_core import from_json, to_json

LONG_BYTES: Final = 256 * 1024
_VECTOR: Final = re.compile(rb'("(?:embedding|values)"\s*:\s*)(\[[-+.,\deE\s]{256,}+\])')
"""No text can match, because its quotes would be escaped."""
_NUMBER: Final = "\0vector"


def parse_with_vectors(data: bytes) -> Any:
    """Like `from_json`."""
    vectors: list[Any] = []

    def set_aside(found: re.Match[bytes]) -> bytes:
        vectors.append(from_json(found[2]))
        return found[1] + to_json({_NUMBER: len(vectors) - 1})

    document = from_json(_VECTOR.sub(set_aside, data))
    return _restored(document, vectors) if vectors else document


def _restored(value: Any, vectors: list[Any]) -> Any:
    if isinstance(value, list):
        return [_restored(item, vectors) for item in value]
    if not isinstance(value, dict):
        return value
    if _NUMBER in value:
        return vectors[value[_NUMBER]]
    return {name: _restored(member, vectors) for name, member in value.items()}


def embeddings_json(document: dict[str, Any]) -> bytes:
    """An answer in OpenAI's form as JSON."""
    head = to_json({name: member for name, member in document.items() if name != "data"} | {"data": []})
    parts = [head.removesuffix(b"]}")]
    for item in document["data"]:
        parts += (to_json(item), b",")
    if document["data"]:
        parts.pop()
    return b"".join([*parts, b"]}"])
