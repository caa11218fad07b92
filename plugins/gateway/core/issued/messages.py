"""The places of issued values in Messages."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.issued.values import Carried, Removal, objects_in, text_at, unreadable_compaction, without
from plugins.gateway.core.usage import nested

_MARKS: Final = (b'"signature"', b'"encrypted_', b'"server_tool_use"', b'"redacted_thinking"', b'"container"')
_TOOL_SEARCH: Final = "tool_search_"
"""The blocks of this tool load other tools, and hold nothing that belongs to an account."""


def may_issue(data: bytes, request: Mapping[str, Any]) -> bool:
    """Whether an answer or an event is worth parsing."""
    if "resumption" in request and b'"resumption"' in data:
        return True
    return any(map(data.__contains__, _MARKS)) or ("thread" in request and b'"id"' in data)


def issued_in(document: dict[str, Any], request: Mapping[str, Any]) -> Iterator[str]:
    """The values in an answer, or in one event of it. Some are empty."""
    for message in objects_in([document.get("message", document)]):
        yield from map(_value_of, objects_in(message.get("content")))
        yield text_at(message.get("container"), "id")
        yield text_at(nested(message, "stop_details", "resumption"), "token")
        if "thread" in request:
            yield text_at(message, "id")
    yield from map(_value_of, objects_in([document.get("content_block")]))
    for delta in objects_in([document.get("delta")]):
        yield text_at(delta, "signature") or text_at(delta, "encrypted_content")
        yield text_at(delta.get("citation"), "encrypted_index")
        yield text_at(delta.get("container"), "id")
        yield text_at(nested(delta, "stop_details", "resumption"), "token")


def carried_by(body: Mapping[str, Any]) -> Carried:
    """The values in a request."""
    carried = Carried()
    for message in objects_in(body.get("messages")):
        blocks = message.get("content")
        if type(blocks) is not list or message.get("role") != "assistant":
            continue
        for block in blocks:
            if type(block) is not dict or block.get("type") == "tool_use":
                continue
            if value := _value_of(block):
                carried.add(value, is_vital=_is_sealed_compaction(block))
            if "thinking" in block:
                carried.members.add("reasoning_content")
    if "container" in body or "thread" in body:
        carried.add(_container_of(body), is_vital=True)
        carried.add(text_at(body.get("thread"), "previous_message_id"), is_vital=True)
    if "resumption" in body:
        carried.add(text_at(body["resumption"], "token"), is_vital=True)
    return carried


def remove(body: dict[str, Any], removal: Removal) -> dict[str, Any]:
    """A copy of the request without the values. Raises `ApiError` 400 for those that have no other form."""
    if text_at(body.get("thread"), "previous_message_id") in removal.values:
        complaint = "Another account stores this thread. Send the whole conversation."
        raise ApiError(400, "unsupported_parameter", complaint, param="thread")
    if text_at(body.get("resumption"), "token") in removal.values:
        complaint = "Only the account that issued this token can resume the turn. Send the request without the token."
        raise ApiError(400, "unsupported_parameter", complaint, param="resumption")
    messages = []
    for message in body["messages"]:
        blocks = message.get("content")
        if message.get("role") != "assistant" or not isinstance(blocks, list) or not blocks:
            messages.append(message)
            continue
        kept = [own for block in blocks if (own := _rest_of(block, removal)) is not None]
        if kept:
            messages.append(message | {"content": kept})
    made = body | {"messages": messages}
    if _container_of(body) in removal.values:
        removal.left_out.append("container")
        container = made.pop("container")
        # Its skills go into a new container.
        if isinstance(container, dict) and len(container) > 1:
            made["container"] = without(container, "id")
    return made


def _container_of(body: Mapping[str, Any]) -> str:
    return text_at(body, "container") or text_at(body.get("container"), "id")


def _value_of(block: dict[str, Any]) -> str:
    """The value that ties a block to its issuer, or "". A call of the provider's tool and its result share one."""
    kind = block.get("type")
    if kind == "text":
        return _first_index(block["citations"]) if "citations" in block else ""
    if kind == "thinking":
        return text_at(block, "signature")
    if type(kind) is not str:
        return ""
    if kind == "redacted_thinking":
        return text_at(block, "data")
    if kind == "compaction":
        return text_at(block, "encrypted_content")
    if kind == "server_tool_use" and not text_at(block, "name").startswith(_TOOL_SEARCH):
        return text_at(block, "id")
    if kind.endswith("_tool_result") and not kind.startswith((_TOOL_SEARCH, "mcp_")):
        return text_at(block, "tool_use_id")
    return ""


def _is_sealed_compaction(block: dict[str, Any]) -> bool:
    """Whether a block holds a summary only in encrypted form."""
    return block.get("type") == "compaction" and not block.get("content")


def _first_index(citations: Any) -> str:
    indexes = (text_at(citation, "encrypted_index") for citation in objects_in(citations))
    return next(filter(None, indexes), "")


def _rest_of(block: dict[str, Any], removal: Removal) -> dict[str, Any] | None:
    """What any provider can read of a block. None if that is nothing."""
    if _value_of(block) not in removal.values:
        return block
    kind = block["type"]
    if kind == "text":
        removal.left_out.append("messages.citations")
        return without(block, "citations")
    if _is_sealed_compaction(block):
        raise unreadable_compaction("messages")
    removal.left_out.append("messages.thinking" if kind == "redacted_thinking" else f"messages.{kind}")
    if kind == "compaction":
        return without(block, "encrypted_content")
    return None
