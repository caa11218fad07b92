"""Adapts the messages and tools of a Chat Completions request to a provider's variant of that API.

This module does what all variants share. Each provider's module has the rest, as its `chat_variant`.
"""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.model_rules import REASONING, Accepted

_OF_TEXTS: Final = ("type", "text", "refusal")
_BOOKKEEPING: Final = ("index", "parsed", "parsed_arguments")
"""Members that the SDKs add to an answer. They tell the model nothing."""


def fit_chat(body: dict[str, Any], accepted: Accepted, left_out: list[str]) -> None:
    """Adapt a request in place, and add the names of its changes to `left_out`. Raises `ApiError` 400."""
    variant = accepted.chat_variant
    for message in body["messages"]:
        if accepted.reasoning_member:
            thoughts = [message.pop(name, None) for name in REASONING]
            if (thought := thoughts[0] or thoughts[1]) is not None:
                message[accepted.reasoning_member] = thought
            if thoughts[1] and thoughts[1] != thought:
                left_out.append(f"messages.{REASONING[1]}")
        if variant is not None:
            _simplify(message, left_out)
        for holder in _holders(message):
            for name in accepted.dropped_of_messages:
                if holder.pop(name, None) and name not in _BOOKKEEPING:
                    left_out.append(f"messages.{name}")
    if variant is not None:
        for name in [name for name, value in body.items() if value is None]:
            del body[name]
        _fit_tools(body, left_out)
        variant.fit(body, left_out)


def may_change_chat(messages: list[Any], accepted: Accepted) -> bool:
    """Whether `fit_chat` may have work to do on a request with these messages."""
    if accepted.variant is not None:
        return True
    names = {*accepted.dropped_of_messages, *(REASONING if accepted.reasoning_member else ())}
    if not names:
        return False
    try:
        return not all(names.isdisjoint(holder.keys()) for message in messages for holder in _holders(message))
    except AttributeError, TypeError:
        return True


def lacking(what: str, code: str, param: str) -> ApiError:
    """The error for a feature that this target lacks."""
    return ApiError(400, code, f"{what} is not supported by this model's provider", param=param)


def _holders(message: dict[str, Any]) -> list[dict[str, Any]]:
    """A message, its parts, its calls and their functions."""
    holders = [message, *blocks_of(message)]
    for call in calls_in(message):
        holders += call, call.get("function") or {}
    return holders


def calls_in(message: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The tool calls of a message."""
    return message.get("tool_calls") or []


def _simplify(message: dict[str, Any], left_out: list[str]) -> None:
    """Bring a message into the older form that all variants share. Their text models take no list of parts."""
    for name in [name for name, value in message.items() if name != "content" and value in (None, [])]:
        del message[name]
    if message.get("role") == "developer":
        message["role"] = "system"
    parts = blocks_of(message)
    if isinstance(message.get("content"), list) and all(part.get("type") in ("text", "refusal") for part in parts):
        left_out += [f"messages.{name}" for part in parts for name in part if name not in _OF_TEXTS and part[name]]
        message["content"] = "\n\n".join(part.get("text") or part.get("refusal") or "" for part in parts)
    if message.get("refusal") and not message.get("content"):
        message["content"] = message.pop("refusal")
    for part in blocks_of(message):
        if isinstance(image := part.get("image_url"), dict) and image.get("detail") == "original":
            image["detail"] = "high"
            left_out.append("messages.detail")
    if any(call.get("type") == "custom" for call in calls_in(message)):
        raise lacking("a call of a custom tool", "unsupported_content", "messages")


def _fit_tools(body: dict[str, Any], left_out: list[str]) -> None:
    choice = body.get("tool_choice")
    if isinstance(choice, dict) and choice.get("type") == "allowed_tools":
        # Offering only the allowed tools has the same effect.
        allowed = {_name_of(tool) for tool in choice["allowed_tools"]["tools"]}
        tools = body.get("tools") or ()
        body["tools"] = [tool for tool in tools if _name_of(tool) in allowed]
        left_out += ["tools"] if len(body["tools"]) < len(tools) else []
        body["tool_choice"] = choice["allowed_tools"]["mode"]
    for tool in body.get("tools") or ():
        if tool.get("type") == "custom":
            raise lacking("a custom tool", "unsupported_parameter", "tools")
        if tool.pop("cache_control", None):
            left_out.append("tools.cache_control")
        if (function := tool.get("function") or {}).get("strict") is None:
            function.pop("strict", None)


def _name_of(tool: Mapping[str, Any]) -> Any:
    return (tool.get("function") or tool.get("custom") or tool).get("name")


def functions_in(body: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The functions among the tools of a request."""
    return [tool["function"] for tool in body.get("tools") or () if "function" in tool]


def refuse_parts(body: Mapping[str, Any], *kinds: str) -> None:
    """Raise `ApiError` 400 if a message has a part of one of these types."""
    for message in body["messages"]:
        for part in blocks_of(message):
            if part.get("type") in kinds:
                raise lacking(f"a part of type {part['type']!r}", "unsupported_content", "messages")
