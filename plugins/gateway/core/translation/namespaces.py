"""Makes one flat list of a Responses request's tools. Codex has them in namespaces and in input items."""

import re
from collections.abc import Iterator, Mapping
from hashlib import sha256
from typing import Any, Final

NAME_LENGTH_MAX: Final = 64
"""The longest tool name that all providers accept."""
_DIGEST_LENGTH: Final = 8
_NOT_OF_NAMES: Final = re.compile(r"^[^a-zA-Z_]|[^a-zA-Z0-9_-]")
TOOL_SEARCH: Final = "tool_search"
ITEMS_WITH_TOOLS: Final = ("additional_tools", "tool_search_output")


def flat_name(named: Mapping[str, Any]) -> str:
    """The name by which a provider knows a tool. Takes the tool, a call of it, or a tool choice."""
    # A call may omit the default namespace.
    if named.get("namespace") in (None, "", "functions"):
        return str(named["name"])
    return portable_name(f"{named['namespace']}__{named['name']}")


def portable_name(name: str) -> str:
    """The name itself if all providers accept it, else a similar one."""
    plain = _NOT_OF_NAMES.sub("_", name)
    if plain == name and len(name) <= NAME_LENGTH_MAX:
        return name
    return plain[: NAME_LENGTH_MAX - _DIGEST_LENGTH] + sha256(name.encode()).hexdigest()[:_DIGEST_LENGTH]


def items_with_tools(body: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The input items that add tools to a request."""
    items = body["input"] if isinstance(body.get("input"), list) else ()
    return [item for item in items if isinstance(item, dict) and item.get("type") in ITEMS_WITH_TOOLS]


def all_tools(body: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The tools of a request of any API, with those of its input items. It passes over malformed ones."""
    if "input" in body:
        lists = [holder.get("tools") for holder in (body, *items_with_tools(body))]
    elif "tools" in body:
        lists = [body["tools"]]
    else:
        return []
    return [tool for tools in lists if isinstance(tools, list) for tool in tools if isinstance(tool, dict)]


def flat_tools(body: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """The tools of a request. Each tool of a namespace gets that namespace's name and description."""
    for tool in (tool for holder in (body, *items_with_tools(body)) for tool in holder.get("tools") or ()):
        if tool.get("type") != "namespace":
            is_search_of_client = tool.get("type") == TOOL_SEARCH and tool.get("execution") == "client"
            yield tool | {"name": TOOL_SEARCH} if is_search_of_client else tool
            continue
        for member in tool["tools"]:
            description = "\n\n".join(filter(None, (tool.get("description"), member.get("description"))))
            yield member | {"namespace": tool["name"], "description": description}


def tools_by_flat_name(body: Mapping[str, Any] | None) -> dict[str, dict[str, Any]]:
    """Maps the names in a provider's calls back to the client's tools."""
    return {flat_name(tool): tool for tool in flat_tools(body or {}) if "name" in tool}
