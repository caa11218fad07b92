"""Applies Claude's rules to a Messages request that is not translated."""

from typing import Any, Final

from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.families.claude import claude_of
from plugins.gateway.core.tables import with_member, without_member
from plugins.gateway.core.translation.claude_rules import asked_in, continues_without_thoughts, settled
from plugins.gateway.core.translation.conversation import Result, Thought, Turn
from plugins.gateway.core.usage import nested

_EFFORT: Final = ("output_config", "effort")
_EDITS: Final = ("context_management", "edits")


def settled_messages(
    body: dict[str, Any], model: str, left_out: list[str], *, is_at_bedrock: bool = False
) -> dict[str, Any]:
    """The request with parameters that this Claude accepts. It is the same object if nothing has to change."""
    claude = claude_of(model)
    if claude is None:
        return body
    asked = asked_in(body)
    asked.effort = nested(body, *_EFFORT)
    is_forced = nested(body, "tool_choice", "type") in ("any", "tool")
    allows_adaptive = claude.thinks_when_forced or not (is_forced and is_at_bedrock)
    made = settled(asked, claude, allows_budget=not is_forced, allows_adaptive=allows_adaptive)
    # Only a budget makes it necessary to read the conversation.
    if made.mode == "enabled" and continues_without_thoughts(_outline(body.get("messages") or [])):
        made = settled(asked, claude, allows_budget=False)
    if made == asked:
        return body
    left_out += [".".join(_EFFORT) if name == "effort" else name for name in made.left_out]
    body = body | {"max_tokens": made.max_tokens}
    body = with_member(body, _EFFORT, made.effort) if made.effort else without_member(body, _EFFORT)
    if made.thinking == asked.thinking:
        return body
    changed = with_thinking(body, made.thinking)
    if (nested(changed, *_EDITS) or []) != (nested(body, *_EDITS) or []):
        left_out.append(".".join(_EDITS))
    return changed


def with_thinking(body: dict[str, Any], thinking: dict[str, Any] | None) -> dict[str, Any]:
    """A copy with this `thinking`, or with none. Claude refuses to clear thoughts while it does not think."""
    made = body | {"thinking": thinking} if thinking else without_member(body, ("thinking",))
    edits = nested(made, *_EDITS)
    if not isinstance(edits, list) or nested(thinking, "type") not in (None, "disabled"):
        return made
    kept = [edit for edit in edits if not str(nested(edit, "type")).startswith("clear_thinking")]
    return with_member(made, _EDITS, kept) if kept else without_member(made, _EDITS)


def _outline(messages: list[dict[str, Any]]) -> list[Turn]:
    """The turns with only a mark for each thought and result. Claude joins neighbours of one role."""
    turns: list[Turn] = []
    for message in messages:
        if not turns or turns[-1].role != message["role"]:
            turns.append(Turn(message["role"], []))
        for block in blocks_of(message):
            if block.get("type") in ("thinking", "redacted_thinking"):
                turns[-1].parts.append(Thought())
            elif block.get("type") == "tool_result":
                turns[-1].parts.append(Result("", []))
    return turns
