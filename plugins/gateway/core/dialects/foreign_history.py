"""Removes other providers' reasoning from a conversation that otherwise passes unchanged.

After a fallback, a client sends back reasoning that the gateway translated from another provider. Anthropic and OpenAI
verify reasoning, and refuse the whole request if it is not their own.
"""

import re
from typing import Any, Final

from plugins.gateway.core.translation.conversation import unpack_signature

_NOT_OF_IDS: Final = re.compile(r"[^a-zA-Z0-9_-]")
_OUR_ITEM: Final = re.compile(r"rs_[0-9a-f]{24}_\d+")
"""The id that the gateway gives a translated reasoning item."""
_IDS: Final = {"tool_use": "id", "tool_result": "tool_use_id"}


def tool_id(given: str) -> str:
    """The id of a call, which may be another provider's, in the letters that Anthropic allows."""
    return _NOT_OF_IDS.sub("_", given)


def for_claude(body: dict[str, Any]) -> dict[str, Any]:
    """A Messages request without what Claude refuses of other models' turns. The same object if there is nothing."""
    messages = body.get("messages") or ()
    if not any(_own_block(block) is not block for message in messages for block in blocks_of(message)):
        return body
    kept = []
    for message in messages:
        blocks = [own for block in blocks_of(message) if (own := _own_block(block)) is not None]
        if blocks or not blocks_of(message):
            kept.append(message | {"content": blocks} if blocks else message)
    made = body | {"messages": kept}
    last = next((blocks_of(message) for message in reversed(kept) if message.get("role") == "assistant"), [])
    kinds = {block.get("type") for block in last}
    is_budgeted = (body.get("thinking") or {}).get("type") == "enabled"
    if is_budgeted and "tool_use" in kinds and not kinds & {"thinking", "redacted_thinking"}:
        # With a budget, Claude refuses a call without the thoughts before it. Clearing thoughts needs `thinking`.
        del made["thinking"]
        made.pop("context_management", None)
    return made


def for_responses(body: dict[str, Any]) -> dict[str, Any]:
    """A Responses request without the reasoning items that the gateway made. The same object if there is none."""
    items = body.get("input")
    if not isinstance(items, list) or not any(map(_is_foreign_item, items)):
        return body
    return body | {"input": [item for item in items if not _is_foreign_item(item)]}


def blocks_of(message: dict[str, Any]) -> list[dict[str, Any]]:
    """The blocks of a message or of a tool's result. A plain text has none."""
    content = message.get("content")
    return content if isinstance(content, list) else []


def _own_block(block: dict[str, Any]) -> dict[str, Any] | None:
    """The block as Claude takes it, or None if it has to go."""
    kind = block.get("type")
    if kind in ("thinking", "redacted_thinking"):
        thought = unpack_signature(block.get("signature") or block.get("data") or "", "", "anthropic")
        return block if thought.signature and thought.maker == "anthropic" and thought.own is None else None
    if kind == "text":
        if not block.get("text", "").strip():
            return None
        if any(citation.get("encrypted_index") == "" for citation in block.get("citations") or ()):
            return {name: value for name, value in block.items() if name != "citations"}
    elif kind in _IDS and _NOT_OF_IDS.search(block[_IDS[kind]]):
        return block | {_IDS[kind]: tool_id(block[_IDS[kind]])}
    return block


def _is_foreign_item(item: Any) -> bool:
    if not isinstance(item, dict) or item.get("type") != "reasoning":
        return False
    if encrypted := item.get("encrypted_content"):
        thought = unpack_signature(encrypted, "", "openai")
        return thought.maker != "openai" or thought.own is not None
    # Codex removes the ids.
    return _OUR_ITEM.fullmatch(item["id"]) is not None if item.get("id") else not item.get("content")
