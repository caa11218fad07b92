"""Removes other providers' reasoning from a conversation that otherwise passes unchanged.

After a fallback, a client sends back reasoning that the gateway translated from another provider. Anthropic and OpenAI
verify reasoning, and refuse the whole request if it is not their own.
"""

import re
from typing import Any, Final

from plugins.gateway.core.plain_chat import has_only_usual_members
from plugins.gateway.core.tables import without_member
from plugins.gateway.core.translation.chat_order import MEMBER
from plugins.gateway.core.translation.conversation import is_bare_signature, unpack_signature
from plugins.gateway.core.usage import nested

_NOT_OF_IDS: Final = re.compile(r"[^a-zA-Z0-9_-]")
_ID: Final = re.compile(r"[a-zA-Z0-9_-]*")
_OUR_ITEM: Final = re.compile(r"rs_[0-9a-f]{24}_\d+")
"""The id that the gateway gives a translated reasoning item."""
_ORDER: Final = ("extra_content", MEMBER)
_IDS: Final = {"tool_use": "id", "tool_result": "tool_use_id"}


def tool_id(given: str) -> str:
    """The id of a call, which may be another provider's, in the letters that Anthropic allows."""
    return _NOT_OF_IDS.sub("_", given)


def for_claude(body: dict[str, Any], left_out: list[str] | None = None) -> dict[str, Any]:
    """A Messages request without what Claude refuses of other models' turns. The same object if there is nothing.

    The names of the changes are added to `left_out`.
    """
    messages = body.get("messages") or ()
    lists = [blocks for message in messages if type(blocks := message.get("content")) is list]
    changed = [block for blocks in lists for block in blocks if _own_block(block) is not block]
    if not changed:
        return body
    if left_out is not None:
        left_out += map(_name_of_change, changed)
    kept = []
    for message in messages:
        blocks = [own for block in blocks_of(message) if (own := _own_block(block)) is not None]
        if blocks or not blocks_of(message):
            kept.append(message | {"content": blocks} if blocks else message)
    return body | {"messages": kept}


def for_chat(body: dict[str, Any]) -> dict[str, Any]:
    """A Chat Completions request without the member in which the gateway keeps a turn. The same object without one."""
    messages = body.get("messages")
    if not isinstance(messages, list) or has_only_usual_members(messages) or not any(map(_has_order, messages)):
        return body
    return body | {"messages": [_without_order(message) for message in messages]}


def _has_order(holder: Any) -> bool:
    """Whether a message, a call, or a call of the message has that member."""
    if type(holder) is not dict:
        return False
    if "extra_content" in holder and nested(holder, *_ORDER):
        return True
    calls = holder.get("tool_calls")
    return type(calls) is list and any(map(_has_order, calls))


def _without_order(holder: Any) -> Any:
    if not _has_order(holder):
        return holder
    made = without_member(holder, _ORDER)
    if type(made.get("tool_calls")) is list:
        return made | {"tool_calls": [_without_order(call) for call in made["tool_calls"]]}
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
        signature = block.get("signature") or block.get("data") or ""
        if is_bare_signature(signature):
            return block
        thought = unpack_signature(signature, "", "anthropic")
        return block if thought.signature and thought.maker == "anthropic" and thought.own is None else None
    if kind == "text":
        if not block.get("text", "").strip():
            return None
        if any(citation.get("encrypted_index") == "" for citation in block.get("citations") or ()):
            return {name: value for name, value in block.items() if name != "citations"}
    elif kind in _IDS and not _ID.fullmatch(block[_IDS[kind]]):
        return block | {_IDS[kind]: tool_id(block[_IDS[kind]])}
    return block


def _name_of_change(block: dict[str, Any]) -> str:
    if block["type"] == "text":
        return "messages.text" if _own_block(block) is None else "messages.citations"
    return "messages.tool_use_id" if block["type"] in _IDS else "messages.thinking"


def _is_foreign_item(item: Any) -> bool:
    if not isinstance(item, dict) or item.get("type") != "reasoning":
        return False
    if encrypted := item.get("encrypted_content"):
        thought = unpack_signature(encrypted, "", "openai")
        return thought.maker != "openai" or thought.own is not None
    # Codex removes the ids.
    return _OUR_ITEM.fullmatch(item["id"]) is not None if item.get("id") else not item.get("content")
