"""Names the nested members of a client's request that its reader passes over, for `Outgoing.left_out`.

The tables list what the readers take, and the ids and states with which an API keeps its own books.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final

from plugins.gateway.core.reading import has_content

_Object = dict[str, Any]


def _members(names: str) -> frozenset[str]:
    return frozenset(names.split())


_MARKERS: Final = "cache_control prompt_cache_breakpoint"
_MARKER: Final = _members("type ttl mode")

_CHAT_MESSAGE: Final = _members("role content tool_call_id tool_calls refusal reasoning_content extra_content parsed")
_CHAT_PART: Final = _members(f"type text refusal image_url input_audio file {_MARKERS}")
_CHAT_MEDIA: Final = _members("url detail data format file_data file_id filename")
_CHAT_CALL: Final = _members("id type index function custom extra_content")
_CHAT_TOOL: Final = _members(f"type function custom {_MARKERS}")
_CHAT_FUNCTION: Final = _members("name description parameters strict format")

_BLOCKS: Final = {
    "text": _members("type text cache_control"),
    "image": _members("type source cache_control"),
    "document": _members("type source title context citations cache_control"),
    "tool_use": _members("type id name input cache_control"),
    "tool_result": _members("type tool_use_id content is_error status cache_control"),
    "search_result": _members("type title source content cache_control"),
}
_TOOL_OF_MESSAGES: Final = _members("type name description input_schema strict cache_control")
_METADATA: Final = _members("user_id")

_ITEM: Final = _members(
    "type id status role content call_id name namespace arguments input output execution tools summary"
    " encrypted_content reasoning text"
)
_PART_OF_ITEM: Final = _members(
    f"type text refusal image_url detail file_id file_url file_data filename input_audio {_MARKERS}"
)
_TOOL_OF_RESPONSES: Final = _members("type name description parameters strict format execution tools")
_THOUGHTS: Final = "reasoning.encrypted_content"


def _note(found: list[str], holder: _Object, read: frozenset[str], place: str) -> None:
    if not read.issuperset(holder):
        found += [f"{place}.{name}" for name in holder if name not in read and _says_something(holder[name])]


def _says_something(value: Any) -> bool:
    return has_content(value) if isinstance(value, dict) else bool(value)


def _note_part(found: list[str], part: _Object, read: frozenset[str], place: str) -> None:
    _note(found, part, read, place)
    if isinstance(marker := part.get("cache_control"), dict):
        _note(found, marker, _MARKER, "cache_control")


def _of_chat(body: _Object) -> list[str]:
    found: list[str] = []
    for message in body.get("messages") or ():
        content = message.get("content")
        if len(message) > 2 or content is None:
            _note_chat_message(found, message)
        for part in content if isinstance(content, list) else ():
            _note_part(found, part, _CHAT_PART, "messages")
            if isinstance(media := part.get(part["type"]), dict):
                _note(found, media, _CHAT_MEDIA, "messages")
    for tool in body.get("tools") or ():
        _note_part(found, tool, _CHAT_TOOL, "tools")
        _note(found, tool.get("function") or tool.get("custom") or {}, _CHAT_FUNCTION, "tools")
    if (limit := body.get("max_completion_tokens")) and body.get("max_tokens") not in (None, limit):
        found.append("max_tokens")
    return found


def _note_chat_message(found: list[str], message: _Object) -> None:
    _note(found, message, _CHAT_MESSAGE, "messages")
    if message.get("role") == "function":
        found.append("messages.role")
    if message.get("role") != "assistant":
        return
    calls = message.get("tool_calls") or ()
    for call in calls:
        _note(found, call, _CHAT_CALL, "messages")
    if message.get("reasoning_content") and not calls and not message.get("extra_content"):
        found.append("messages.reasoning_content")


def _of_messages(body: _Object) -> list[str]:
    found: list[str] = []
    _note_blocks(found, body.get("system"), "system")
    for message in body.get("messages") or ():
        _note_blocks(found, message.get("content"), "messages")
    for tool in body.get("tools") or ():
        if "input_schema" in tool:
            _note_part(found, tool, _TOOL_OF_MESSAGES, "tools")
    _note(found, body.get("metadata") or {}, _METADATA, "metadata")
    return found


def _note_blocks(found: list[str], content: Any, place: str) -> None:
    for block in content if isinstance(content, list) else ():
        kind = block.get("type")
        if kind in _BLOCKS:
            _note_part(found, block, _BLOCKS[kind], place)
        if kind == "tool_result":
            _note_blocks(found, block.get("content"), place)
        elif kind == "document" and block["source"]["type"] in ("text", "content"):
            # Such a document becomes a plain text.
            found += ["document.citations"] if has_content(block.get("citations")) else []


def _of_responses(body: _Object) -> list[str]:
    found: list[str] = []
    items = body.get("input")
    for item in items if isinstance(items, list) else ():
        if item.get("type") == "web_search_call":
            continue
        _note(found, item, _ITEM, "input")
        parts = item.get("content") or item.get("output")
        for part in parts if isinstance(parts, list) else ():
            _note_part(found, part, _PART_OF_ITEM, "input")
        if "tools" in item:
            _note_tools(found, item["tools"])
        elif parts and item.get("summary"):
            found.append("input.reasoning.content")
    _note_tools(found, body.get("tools"))
    if any(name != _THOUGHTS for name in body.get("include") or ()):
        found.append("include")
    return found


def _note_tools(found: list[str], tools: Any) -> None:
    for tool in tools or ():
        if tool.get("type") == "namespace":
            _note_tools(found, tool["tools"])
        elif "name" in tool:
            _note(found, tool, _TOOL_OF_RESPONSES, "tools")


UNREAD: Final[Mapping[str, Callable[[_Object], list[str]]]] = {
    "chat": _of_chat,
    "responses": _of_responses,
    "messages": _of_messages,
}
"""By endpoint. Each takes a request that its reader has accepted."""
