"""Measures what a model has written in a whole answer, for a provider that reports no output tokens."""

from typing import Any, Final

from pydantic_core import from_json, to_json

_HOLDERS: Final = frozenset(
    {"choices", "message", "output", "content", "summary", "tool_calls", "function", "function_call", "custom"}
    | {"text", "refusal", "thinking", "reasoning", "reasoning_content", "arguments", "input"}
)
"""The members on the way to the generated text, in the answers of all APIs."""


def generated_bytes(answer: bytes) -> int:
    """The size of the answer's text, reasoning and tool arguments in UTF-8."""
    try:
        document = from_json(answer)
    except ValueError:
        return 0
    if not isinstance(document, dict):
        return 0
    return sum(_size(document.get(name)) for name in ("choices", "output", "content"))


def _size(value: Any) -> int:
    if isinstance(value, str):
        return len(value.encode())
    if isinstance(value, list):
        return sum(map(_size, value))
    if not isinstance(value, dict):
        return 0
    if value.get("type") == "tool_use":
        return len(to_json(value.get("input")))
    return sum(_size(member) for name, member in value.items() if name in _HOLDERS)
