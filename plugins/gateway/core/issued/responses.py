"""The places of issued values in Responses."""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from plugins.gateway.core.compaction import is_summary
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.issued.values import Carried, Removal, objects_in, text_at, unreadable_compaction, without
from plugins.gateway.core.response_items import REFERENCE, repeated

_OF_GATEWAY: Final = re.compile(r"[a-z]+_[0-9a-f]{24}_\d+")
"""The id that the gateway gives an item of a translated answer."""
_OF_CLIENT: Final = re.compile(r"[a-z]+_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
"""The id that Codex gives each item that it writes itself."""
_ENCRYPTED_ARGUMENT: Final = re.compile(r"gAAAA[\w=-]+")
"""A model's message to a subagent. It comes back as a part of an `agent_message`."""
_ENDS: Final = (b"event: response.completed", b"event: response.incomplete")


def may_issue(data: bytes, request: Mapping[str, Any]) -> bool:
    """Whether an answer or an event is worth parsing. Each event may encrypt the same thought in another way."""
    return not data.startswith(b"event:") or data.startswith(_ENDS) or b'"encrypted_content"' in data


def issued_in(document: dict[str, Any], request: Mapping[str, Any]) -> Iterator[str]:
    """The values in an answer, or in one event of it. Some are empty."""
    items = objects_in([document.get("item")])
    for response in objects_in([document.get("response", document)]):
        items += objects_in(response.get("output"))
        if request.get("store") is not False:
            yield text_at(response, "id")
    for item in items:
        value = _value_of(item)
        if not _OF_GATEWAY.fullmatch(value):
            yield value
        yield text_at(item, "container_id")
        yield from _ENCRYPTED_ARGUMENT.findall(text_at(item, "arguments"))


def carried_by(body: Mapping[str, Any]) -> Carried:
    """The values in a request."""
    carried = Carried()
    for item in objects_in(body.get("input")):
        kind = item.get("type")
        if kind == "reasoning":
            carried.members.add("reasoning_content")
        value = _value_of(item)
        if value and _OF_GATEWAY.fullmatch(value):
            carried.of_gateway.append(value)
        else:
            carried.add(value, is_vital=kind in ("compaction", "agent_message"))
    carried.add(text_at(body, "previous_response_id"))
    for tool in objects_in(body.get("tools")):
        if "container" in tool:
            carried.add(text_at(tool, "container"), is_vital=True)
    return carried


def remove(body: dict[str, Any], removal: Removal) -> dict[str, Any]:
    """A copy of the request without the values. Raises `ApiError` 400 for a subagent's task or a compaction item."""
    made = dict(body)
    if isinstance(body.get("input"), list):
        made["input"] = [own for item in body["input"] for own in _rest_of(item, removal)]
    if body.get("tools"):
        made["tools"] = [_with_new_container(tool, removal) for tool in body["tools"]]
    return made


def _value_of(item: dict[str, Any]) -> str:
    """The value that ties an item to its issuer, or ""."""
    if "encrypted_content" in item and (encrypted := text_at(item, "encrypted_content")):
        return "" if is_summary(item) else encrypted
    if item.get("type") == "agent_message":
        parts = [text_at(part, "encrypted_content") for part in objects_in(item.get("content"))]
        return next(filter(None, parts), "")
    item_id = text_at(item, "id")
    is_input = "output" in item or item.get("role") in ("user", "system", "developer")
    if is_input and _OF_CLIENT.fullmatch(item_id):
        item_id = ""
    return item_id or text_at(item, "approval_request_id")


def _rest_of(item: dict[str, Any], removal: Removal) -> list[dict[str, Any]]:
    """What any provider can read of an item."""
    kind = item.get("type") or ("message" if "role" in item else REFERENCE)
    if kind == REFERENCE or _value_of(item) not in removal.values:
        return [item]
    if kind == "agent_message":
        complaint = "Only the account that encrypted a subagent's task can read it."
        raise ApiError(400, "unsupported_content", complaint, param="input")
    if kind == "compaction":
        raise unreadable_compaction("input")
    if kind == "message" or item.get("call_id"):
        if removal.is_translated:
            return [item]
        removal.left_out.append("input.id")
        return [_without_id(item)]
    # Open models read a thought that is not encrypted, and the codecs keep it from all others.
    if kind == "reasoning" and not item.get("encrypted_content") and (readable := repeated([item])):
        return readable
    removal.left_out.append(f"input.{kind}")
    # An encrypted thought, or the record of a tool that the provider ran. Its findings are in the words that follow.
    return []


def _without_id(item: dict[str, Any]) -> dict[str, Any]:
    made = without(item, "id", "status")
    if item.get("role") == "assistant" and isinstance(item.get("content"), list):
        # As parts, the assistant's words need an id, and their annotations name the issuer's files.
        texts = [text_at(part, "text") or text_at(part, "refusal") for part in item["content"]]
        made["content"] = "".join(texts)
    return made


def _with_new_container(tool: dict[str, Any], removal: Removal) -> dict[str, Any]:
    if text_at(tool, "container") not in removal.values:
        return tool
    removal.left_out.append("tools.container")
    return tool | {"container": {"type": "auto"}}
