"""The places of issued values in Chat Completions: further members of the assistant's messages and of their calls."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from plugins.gateway.core.issued.members import is_further
from plugins.gateway.core.issued.values import NOTHING, Carried, Removal, objects_in, text_at, without
from plugins.gateway.core.plain_chat import OF_CALLS, OF_MESSAGES, has_only_usual_members
from plugins.gateway.core.translation.gemini_contents import NO_SIGNATURE

_MARKS: Final = (b"signature", b"encrypted", b"redacted", b'"audio"')
_SEALS: Final = ("signature", "thought_signature", "encrypted_content", "redactedContent", "data")
_DEPTH_MAX: Final = 6
"""Levels of a member that are searched. The deepest known signature is at the fifth."""


def may_issue(data: bytes, request: Mapping[str, Any]) -> bool:
    """Whether an answer or a chunk is worth parsing."""
    return any(map(data.__contains__, _MARKS))


def issued_in(document: dict[str, Any], request: Mapping[str, Any]) -> Iterator[str]:
    """The values in an answer, or in one chunk of it. Some are empty."""
    for choice in objects_in(document.get("choices")):
        for message in objects_in([choice.get("message") or choice.get("delta")]):
            for holder in (message, *objects_in(message.get("tool_calls"))):
                for name in holder.keys() - OF_MESSAGES - OF_CALLS:
                    yield from _values_of(name, holder[name])


def carried_by(body: Mapping[str, Any]) -> Carried:
    """The values and the further members in a request."""
    if has_only_usual_members(body["messages"]):
        return NOTHING
    carried = Carried()
    for message in objects_in(body["messages"]):
        if message.get("role") != "assistant":
            continue
        if not OF_MESSAGES.issuperset(message):
            _add(carried, message, OF_MESSAGES)
        for call in objects_in(message.get("tool_calls")):
            if not OF_CALLS.issuperset(call):
                _add(carried, call, OF_CALLS)
    return carried


def remove(body: dict[str, Any], removal: Removal) -> dict[str, Any]:
    """A copy of the request without the members that hold the values."""
    messages = []
    for message in body["messages"]:
        if message.get("role") != "assistant":
            messages.append(message)
            continue
        made = _rest_of(message, OF_MESSAGES, removal)
        if message.get("tool_calls"):
            made["tool_calls"] = [_rest_of(call, OF_CALLS, removal) for call in message["tool_calls"]]
        if message.get("audio") and "audio" not in made:
            made["content"] = made.get("content") or text_at(message["audio"], "transcript")
        messages.append(made)
    return body | {"messages": messages}


def _add(carried: Carried, holder: dict[str, Any], usual: frozenset[str]) -> None:
    for name in holder.keys() - usual:
        value = _value_of(name, holder[name])
        carried.add(value)
        if not value and is_further(name, holder[name]):
            carried.members.add(name)


def _rest_of(holder: dict[str, Any], usual: frozenset[str], removal: Removal) -> dict[str, Any]:
    lost = [name for name in holder if name not in usual and _value_of(name, holder[name]) in removal.values]
    removal.left_out += [f"messages.{name}" for name in lost]
    return without(holder, *lost)


def _value_of(name: str, member: Any) -> str:
    """The value that ties a member to its issuer, or "". One answer has issued all values in it."""
    if not member or (type(member) is str and name not in _SEALS):
        return ""
    return next(_values_of(name, member), "")


def _values_of(name: str, member: Any, depth: int = 0) -> Iterator[str]:
    if name == "audio" and depth == 0:
        yield text_at(member, "id")
    elif type(member) is str:
        if member and name in _SEALS and member != NO_SIGNATURE:
            yield member
    elif type(member) is list and depth < _DEPTH_MAX:
        for each in member:
            yield from _values_of(name, each, depth + 1)
    elif type(member) is dict and depth < _DEPTH_MAX:
        for inner, each in member.items():
            yield from _values_of(inner, each, depth + 1)
