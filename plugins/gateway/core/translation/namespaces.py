"""Flattens the tool namespaces of Responses, which no other API has. Codex uses them for MCP servers and subagents."""

from collections.abc import Iterator, Mapping
from hashlib import sha256
from typing import Any, Final

NAME_LENGTH_MAX: Final = 64
"""The longest tool name that all providers accept."""
_DIGEST_LENGTH: Final = 8


def flat_name(named: Mapping[str, Any]) -> str:
    """The name by which a provider knows a tool. Takes the tool, a call of it, or a tool choice."""
    if not named.get("namespace"):
        return str(named["name"])
    name = f"{named['namespace']}__{named['name']}"
    if len(name) <= NAME_LENGTH_MAX:
        return name
    return name[: NAME_LENGTH_MAX - _DIGEST_LENGTH] + sha256(name.encode()).hexdigest()[:_DIGEST_LENGTH]


def flat_tools(body: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """The tools of a request. Each tool of a namespace gets that namespace's name and description."""
    for tool in body.get("tools") or ():
        if tool.get("type") != "namespace":
            yield tool
            continue
        for member in tool["tools"]:
            description = "\n\n".join(filter(None, (tool.get("description"), member.get("description"))))
            yield member | {"namespace": tool["name"], "description": description}


def tools_by_flat_name(body: Mapping[str, Any] | None) -> dict[str, dict[str, Any]]:
    """Maps the names in a provider's calls back to the client's tools."""
    return {flat_name(tool): tool for tool in flat_tools(body or {}) if "name" in tool}
