"""The input and output items of Responses, and which of them go back to the model in the next turn."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from pydantic_core import from_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.usage import nested

REFERENCE: Final = "item_reference"
_NAMED_BY_PROVIDER: Final = frozenset(("message", "function_call", "custom_tool_call", "reasoning"))
"""Items whose ids are known to the provider alone that made them. All are complete without."""


def input_items(given: Any) -> list[dict[str, Any]]:
    """The `input` of a request as items, also where it is text. Raises `ApiError` 400 when it is neither."""
    if isinstance(given, str):
        return [{"type": "message", "role": "user", "content": [{"type": "input_text", "text": given}]}]
    if given is None:
        return []
    if not isinstance(given, list) or not all(isinstance(item, dict) for item in given):
        message = "Invalid type for 'input': expected a string or an array of objects."
        raise ApiError(400, "invalid_type", message, param="input")
    return given


def references_in(items: Iterable[Mapping[str, Any]]) -> list[str]:
    """The ids of earlier items that a request names without repeating them."""
    return [str(item.get("id")) for item in items if _is_reference(item)]


def resolved(items: Iterable[dict[str, Any]], known: Mapping[str, dict[str, Any]]) -> list[dict[str, Any]]:
    """The items with those that they refer to in place of the references, as far as these are known."""
    return [known.get(str(item.get("id")), item) if _is_reference(item) else item for item in items]


def repeated(output: Iterable[dict[str, Any]], *, is_for_maker: bool = False) -> list[dict[str, Any]]:
    """The output of an answer as input for any provider, or for the provider that made it."""
    made = []
    for item in output:
        kind = item.get("type")
        if kind == "reasoning" and not item.get("encrypted_content"):
            made += [item] if is_for_maker and item.get("content") else _as_summary(item)
            continue
        dropped = ("id", "status") if kind in _NAMED_BY_PROVIDER else ()
        made.append({name: value for name, value in item.items() if name not in dropped})
    return made


def _as_summary(thought: dict[str, Any]) -> list[dict[str, Any]]:
    """Open models need their unsigned thoughts back. In this form, they reach no provider that verifies thoughts."""
    parts = thought.get("summary") or thought.get("content")
    texts = [nested(part, "text") for part in parts] if isinstance(parts, list) else []
    summary = [{"type": "summary_text", "text": text} for text in texts if text]
    return [{"type": "reasoning", "summary": summary}] if summary else []


def response_in(frame: bytes) -> Any:
    """The response in the last event of a frame."""
    return from_json(frame.rpartition(b"\ndata: ")[2].partition(b"\n")[0]).get("response")


def _is_reference(item: Mapping[str, Any]) -> bool:
    # The type may be left out, or null.
    return item.get("type") == REFERENCE or (item.get("type") is None and "id" in item and "role" not in item)
