"""Carries a model's signed reasoning through a tool call, because the model needs it back unchanged.

Chat Completions has no field for it. It travels in the call's `extra_content` under the maker's name, as in Google's
OpenAI-compatible API.
"""

from collections.abc import Iterable
from typing import Any

from plugins.gateway.core.translation.conversation import Thought


def extra_content_of(thoughts: Iterable[Thought]) -> dict[str, Any]:
    """The member of a call that carries these. What has no signature is not asked for again."""
    made: dict[str, Any] = {}
    for thought in thoughts:
        if not thought.signature or thought.own is not None:
            continue
        if thought.maker == "google":
            made["google"] = {"thought_signature": thought.signature}
        elif thought.maker == "amazon":
            made.setdefault("amazon", {"reasoning": []})["reasoning"].append(converse_block(thought))
        elif thought.maker == "anthropic":
            made.setdefault("anthropic", {"thinking": []})["thinking"].append(thinking_block(thought))
        elif thought.maker == "openai":
            item = {"summary": thought.text, "encrypted_content": thought.signature}
            made.setdefault("openai", {"reasoning": []})["reasoning"].append(item)
    return {"extra_content": made} if made else {}


def thoughts_in(extra_content: Any) -> list[Thought]:
    """The inverse of `extra_content_of`."""
    if not isinstance(extra_content, dict):
        return []
    found = []
    if signature := (extra_content.get("google") or {}).get("thought_signature"):
        found.append(Thought("", signature, "google"))
    found += [thought_of_converse(block) for block in (extra_content.get("amazon") or {}).get("reasoning") or ()]
    found += [thought_of_block(block) for block in (extra_content.get("anthropic") or {}).get("thinking") or ()]
    for item in (extra_content.get("openai") or {}).get("reasoning") or ():
        found.append(Thought(item.get("summary") or "", item["encrypted_content"], "openai"))
    return found


def converse_block(thought: Thought) -> dict[str, Any]:
    """As Converse has it, inside `reasoningContent`."""
    if thought.is_redacted:
        return {"redactedContent": thought.signature}
    return {"reasoningText": {"text": thought.text} | ({"signature": thought.signature} if thought.signature else {})}


def thought_of_converse(block: dict[str, Any]) -> Thought:
    """The inverse of `converse_block`."""
    if "redactedContent" in block:
        return Thought("", block["redactedContent"], "amazon", is_redacted=True)
    said = block["reasoningText"]
    return Thought(said.get("text") or "", said.get("signature") or "", "amazon")


def thinking_block(thought: Thought) -> dict[str, Any]:
    """As Messages have it."""
    if thought.own is not None:
        return thought.own
    if thought.is_redacted:
        return {"type": "redacted_thinking", "data": thought.signature}
    return {"type": "thinking", "thinking": thought.text, "signature": thought.signature}


def thought_of_block(block: dict[str, Any]) -> Thought:
    """The inverse of `thinking_block`."""
    if block.get("type") == "redacted_thinking":
        return Thought("", block["data"], "anthropic", is_redacted=True)
    return Thought(block.get("thinking") or "", block.get("signature") or "", "anthropic")
