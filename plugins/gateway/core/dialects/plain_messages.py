"""Rewrites a Messages request without the features that only the newest models at Anthropic's own API have.

Claude Code loads tools in the middle of a conversation. Elsewhere, every tool that is known so far goes into `tools`.
"""

from typing import Any, Final

from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.families.claude import BINDS_THOUGHTS, WITHOUT_SYSTEM_TURNS
from plugins.gateway.core.reading import members_besides
from plugins.gateway.core.tables import without_names

_THOUGHTS: Final = ("thinking", "redacted_thinking")
_PLAIN: Final = ("text", "tool_use", *_THOUGHTS)
"""The usual blocks, which every model takes as they are."""
_DONE_BY_PROVIDER: Final = (
    *("server_tool_use", "web_search_tool_result", "web_fetch_tool_result", "tool_search_tool_result"),
    *("advisor_tool_result", "fallback"),
)
"""Records of what Anthropic did by itself. The findings are in the text that follows."""


def plain_messages(body: dict[str, Any], left_out: list[str], model: str = "") -> dict[str, Any]:
    """A copy of the request. The names of what it lacks are added to `left_out`."""
    tools = {tool.get("name"): tool for tool in body.get("tools") or ()}
    removed: set[str] = set()
    given, messages = body.get("messages") or [], []
    last_of_user = max((at for at, message in enumerate(given) if message.get("role") == "user"), default=0)
    changed_at = 0
    for at, message in enumerate(given):
        made = {"role": message.get("role"), "content": message.get("content")}
        if len(message) > len(made):
            left_out += members_besides(message, made, "messages.")
        if not made["content"] and "output_config" not in message:
            left_out.append("messages.text")
        for block in blocks_of(message):
            if block.get("type") in _PLAIN:
                continue
            if any(each.get("type") == "tool_reference" for each in blocks_of(block)):
                changed_at = at
            for change in block.get("tool_changes") or [block]:
                if change.get("type") in ("tool_addition", "tool_removal"):
                    _change_tools(change, tools, removed)
                    changed_at = at
        if message.get("clear_at") == "next_user_message" and at < last_of_user:
            made["content"], changed_at = [], at + 2
            left_out.append("messages.content")
        messages.append(made)
    changed_at = changed_at if changed_at and BINDS_THOUGHTS.search(model) else 0
    for at, message in enumerate(messages):
        if blocks := blocks_of(message):
            kept = blocks if at >= changed_at else [block for block in blocks if block.get("type") not in _THOUGHTS]
            left_out += ["messages.thinking"] if len(kept) < len(blocks) else []
            message["content"] = _plain_blocks(kept, left_out)
    plain = body | {"messages": [message for message in messages if message["content"]]}
    if tools:
        searches = {name for name, tool in tools.items() if str(tool.get("type")).startswith("tool_search_tool_")}
        left_out += ["tools.tool_search"] if searches else []
        left_out += ["tools"] if removed else []
        offered = [tools[name] for name in tools if name not in removed and name not in searches]
        left_out += ["tools.defer_loading" for tool in offered if tool.get("defer_loading")]
        plain["tools"] = [
            without_names(tool, ("defer_loading",)) if "defer_loading" in tool else tool for tool in offered
        ]
    return plain


def _change_tools(change: dict[str, Any], tools: dict[str, Any], removed: set[str]) -> None:
    tool = change["tool"].get("definition") or change["tool"]
    if "definition" in change["tool"]:
        tools[tool.get("name")] = tool
    (removed.add if change["type"] == "tool_removal" else removed.discard)(tool.get("name"))


def _plain_blocks(blocks: list[dict[str, Any]], left_out: list[str]) -> list[dict[str, Any]]:
    made = [block if block.get("type") in _PLAIN else _plain(block, left_out) for block in blocks]
    return [block for block in made if block]


def _plain(block: dict[str, Any], left_out: list[str]) -> dict[str, Any] | None:
    kind = block.get("type")
    text = {"type": "text"} | ({"cache_control": block["cache_control"]} if "cache_control" in block else {})
    if kind in _DONE_BY_PROVIDER:
        left_out.append(f"messages.{kind}")
        return None
    if kind in ("tool_reference", "tool_addition", "tool_removal"):
        left_out.append(f"messages.{kind}")
        name = block.get("tool_name") or block["tool"].get("definition", block["tool"]).get("name")
        return text | {"text": f"The tool {name} is {'no longer' if kind == 'tool_removal' else 'now'} available."}
    if kind == "compaction" and block.get("content"):
        left_out.append("messages.compaction")
        return text | {"text": block["content"]}
    if kind == "tool_result" and blocks_of(block):
        return block | {"content": _plain_blocks(block["content"], left_out)}
    return block


def for_older_claude(body: dict[str, Any], model: str, left_out: list[str]) -> dict[str, Any]:
    """A request that was written for a newer Claude, as this one takes it. Any other request is returned itself."""
    if WITHOUT_SYSTEM_TURNS.search(model) and any(
        message.get("role") == "system" for message in body.get("messages") or ()
    ):
        body = plain_messages(body, left_out)
        left_out += ["messages.role" for each in body["messages"] if each["role"] == "system"]
        body["messages"] = [each | {"role": "user"} if each["role"] == "system" else each for each in body["messages"]]
    return body
