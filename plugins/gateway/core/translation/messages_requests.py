"""Requests of Anthropic's Messages: read from clients, and written for providers."""

from base64 import b64decode
from hashlib import sha256
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.dialects.foreign_history import tool_id
from plugins.gateway.core.dialects.plain_messages import plain_messages
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import members_besides
from plugins.gateway.core.text_files import text_of_file
from plugins.gateway.core.translation.claude_rules import settle_conversation
from plugins.gateway.core.translation.conversation import (
    Call,
    Conversation,
    Format,
    Media,
    Part,
    Result,
    Text,
    Thought,
    Tool,
    ToolChoice,
    Turn,
    arguments_of,
    media_at,
    schema_of,
    unpack_signature,
    unsupported,
    unsupported_part,
)
from plugins.gateway.core.translation.efforts import reasoning_of
from plugins.gateway.core.translation.settings import put_settings
from plugins.gateway.core.translation.signatures import thinking_block
from plugins.gateway.core.translation.turns import split_system
from plugins.gateway.core.translation.unwritten import changed_ids
from plugins.gateway.core.translation.web_search import search_options

USER_LENGTH_MAX: Final = 64
"""Claude Code sends a user id of about 150 characters, which several providers refuse."""
WEB_SEARCH: Final = "web_search_20250305"
_STRUCTURED: Final = frozenset(
    ("model", "messages", "system", "tools", "tool_choice", "thinking", "output_config", "metadata", "stream")
)
_NAMES: Final = {
    "stop": "stop_sequences",
    "user": "metadata",
    "reasoning_effort": "thinking",
    "parallel_tool_calls": "tool_choice.disable_parallel_tool_use",
    "messages.reasoning_content": "messages.thinking",
    "messages.extra_content": "messages.thinking",
    "messages.tool_calls": "messages.tool_use",
    "messages.tool_call_id": "messages.tool_use_id",
    "messages.filename": "messages.title",
    "tools.parameters": "tools.input_schema",
}
_MODES: Final = {"any": "required", "tool": "required", "none": "none"}
_CHOICES: Final = {"auto": "auto", "required": "any", "none": "none"}
_MEDIA_TYPES: Final = ("image/jpeg", "image/png", "image/gif", "image/webp", "application/pdf")


def read_messages(body: dict[str, Any]) -> Conversation:
    """The request of a client. Raises `ApiError` 400, or an error of the shape."""
    system = body.get("system")
    made = Conversation([Turn("system", _parts(system))] if system else [], has_schemas_of_claude=True)
    body = plain_messages(body, made.left_out)
    for message in body.get("messages") or ():
        role = message.get("role")
        made.turns.append(Turn(role if role in ("assistant", "system") else "user", _parts(message.get("content"))))
    made.settings = {name: value for name, value in body.items() if name not in _STRUCTURED}
    if stop := made.settings.pop("stop_sequences", None):
        made.settings["stop"] = stop
    if made.settings.get("service_tier") == "standard_only":
        made.settings["service_tier"] = "default"
    made.names = dict(_NAMES)
    if user := (body.get("metadata") or {}).get("user_id"):
        made.settings["user"] = user if len(user) <= USER_LENGTH_MAX else sha256(user.encode()).hexdigest()
        made.left_out += ["user"] if len(user) > USER_LENGTH_MAX else []
    made.tools = [_tool(tool) for tool in body.get("tools") or ()]
    if choice := body.get("tool_choice"):
        names = (choice["name"],) if choice.get("type") == "tool" else ()
        made.choose(ToolChoice(_MODES.get(choice.get("type"), "auto"), names))  # type: ignore[arg-type]
        made.is_parallel = False if choice.get("disable_parallel_tool_use") else None
    output = body.get("output_config") or {}
    if output:
        made.left_out += members_besides(output, ("format", "effort"), "output_config.")
    if (form := made.settings.pop("output_format", None) or output.get("format")) is not None:
        made.names["response_format"] = "output_format" if body.get("output_format") else "output_config"
        # An override may give a format the members that it has in Responses.
        schema = None if form.get("type") == "json_object" else form["schema"]
        made.format = Format(schema, form.get("name") or "", form.get("description") or "", form.get("strict"))
    _read_reasoning(made, body.get("thinking") or {}, output.get("effort"))
    return made


def _read_reasoning(made: Conversation, thinking: dict[str, Any], effort: Any) -> None:
    made.reasoning = reasoning_of(thinking, effort)
    if made.reasoning is None:
        return
    if thinking:
        made.names["thinking"] = "thinking"
        made.left_out += members_besides(thinking, ("type", "budget_tokens", "display"), "thinking.")
    if thinking.get("display"):
        made.names["summary"] = "thinking.display"
    if effort == made.reasoning.effort:
        made.names["reasoning_effort"] = "output_config.effort"
    elif effort:
        made.left_out.append("output_config.effort")


def _parts(content: Any) -> list[Part]:
    if isinstance(content, str):
        return [Text(content)] if content else []
    return [part for block in content or () for part in _part(block)]


def _part(block: dict[str, Any]) -> list[Part]:
    kind, cache = block.get("type"), cache_in(block)
    if kind == "text":
        return [Text(block.get("text") or "", cache)]
    if kind == "document" and block["source"]["type"] == "content":
        inner = [part for part in _parts(block["source"]["content"]) if isinstance(part, Text | Media)]
        if inner and cache is not None:
            inner[-1].cache = cache
        return [*_about(block, "title", "context"), *inner]
    if kind in ("image", "document"):
        return [*_about(block, "context"), _media(block, cache)]
    if kind == "thinking":
        return [unpack_signature(block.get("signature") or "", block.get("thinking") or "", "anthropic")]
    if kind == "redacted_thinking":
        thought = unpack_signature(block["data"], "", "")
        return [thought if thought.own else Thought("", thought.signature, "anthropic", is_redacted=True)]
    if kind == "tool_use":
        return [Call(block["id"], block["name"], to_json(block.get("input") or {}).decode(), cache=cache)]
    if kind == "tool_result":
        parts = [part for part in _parts(block.get("content")) if isinstance(part, Text | Media)]
        is_error = bool(block.get("is_error") or block.get("status") == "failed")
        return [Result(block["tool_use_id"], parts, is_error, cache)]
    if kind == "search_result":
        text = "".join(part.text for part in _parts(block["content"]) if isinstance(part, Text))
        return [Text(f"{block.get('title') or ''}\n{block.get('source') or ''}\n{text}", cache)]
    raise ApiError(400, "unsupported_content", f"a block of type {kind!r} cannot be translated", param="messages")


def _about(document: dict[str, Any], *members: str) -> list[Part]:
    """What these members tell the model about a document, as a text that goes before it."""
    lines = [document[name] for name in members if document.get(name)]
    return [Text("\n".join(lines) + "\n")] if lines else []


def cache_in(holder: dict[str, Any]) -> dict[str, Any] | None:
    """The prompt cache marker of a block or tool."""
    control = holder.get("cache_control")
    return None if control is None else {"ttl": control["ttl"]} if control.get("ttl") else {}


def _media(block: dict[str, Any], cache: dict[str, Any] | None) -> Part:
    source, name = block["source"], str(block.get("title") or "")
    is_cited = bool((block.get("citations") or {}).get("enabled"))
    if source["type"] == "text":
        return Text(f"{name}\n{source['data']}" if name else source["data"], cache)
    kind: Any = "image" if block["type"] == "image" else "file"
    more: dict[str, Any] = {"name": name, "is_cited": is_cited, "cache": cache}
    if source["type"] == "base64":
        return Media(kind, source["media_type"], source["data"], **more)
    if source["type"] == "file":
        return Media(kind, file_id=source["file_id"], **more)
    return media_at(kind, source["url"], **more)


def _tool(tool: dict[str, Any]) -> Tool:
    if (kind := str(tool.get("type"))).startswith("web_search_"):
        return Tool("web_search", kind="web_search", options=tool, cache=cache_in(tool))
    if "input_schema" not in tool:
        raise ApiError(400, "unsupported_parameter", f"a tool of type {kind!r} cannot be translated", param="tools")
    return Tool(
        tool["name"], tool.get("description") or "", tool["input_schema"], tool.get("strict"), cache=cache_in(tool)
    )


def write_messages(conversation: Conversation, model: str, *, stream: bool) -> dict[str, Any]:
    """The request for a provider that speaks Messages. Raises `ApiError` 400."""
    system, turns = split_system(conversation.turns, "anthropic", model, conversation.left_out)
    claude = settle_conversation(conversation, model, turns)
    request: dict[str, Any] = {
        "model": model,
        "messages": [{"role": turn.role, "content": [_block(part) for part in turn.parts]} for turn in turns],
    }
    conversation.left_out += changed_ids(turns, tool_id)
    if system:
        is_plain = all(part.cache is None for part in system)
        request["system"] = "\n\n".join(part.text for part in system) if is_plain else [_block(part) for part in system]
    put_settings(conversation, request, "messages")
    conversation.keep_allowed_tools()
    if conversation.tools:
        request["tools"] = [_written_tool(tool, conversation) for tool in conversation.tools]
        if choice := _written_choice(conversation):
            request["tool_choice"] = choice
    if (form := conversation.format) is not None:
        if form.schema is None:
            raise unsupported(conversation.name_of("response_format"), "messages")
        request["output_config"] = {"format": {"type": "json_schema", "schema": form.schema}}
    if claude.thinking:
        request["thinking"] = claude.thinking
    if claude.effort:
        request.setdefault("output_config", {})["effort"] = claude.effort
    if stream:
        request["stream"] = True
    return request


def _block(part: Part) -> dict[str, Any]:
    return _block_alone(part) | _cache_control(part)


def _cache_control(holder: Part | Tool) -> dict[str, Any]:
    if isinstance(holder, Thought) or holder.cache is None:
        return {}
    ttl = holder.cache.get("ttl")
    return {"cache_control": {"type": "ephemeral"} | ({"ttl": ttl} if ttl in ("5m", "1h") else {})}


def _block_alone(part: Part) -> dict[str, Any]:
    if isinstance(part, Text):
        return {"type": "text", "text": part.text}
    if isinstance(part, Thought):
        return thinking_block(part)
    if isinstance(part, Call):
        return {"type": "tool_use", "id": tool_id(part.id), "name": part.name, "input": arguments_of(part)}
    if isinstance(part, Result):
        content = [_block_alone(each) for each in part.parts if not isinstance(each, Text) or each.text.strip()]
        result = {"type": "tool_result", "tool_use_id": tool_id(part.call_id), "content": content}
        return result | ({"is_error": True} if part.is_error else {})
    if part.kind == "audio":
        raise unsupported_part("sound", "messages")
    made: dict[str, Any] = {"type": "image" if part.kind == "image" else "document", "source": _source(part)}
    if part.kind == "file":
        made |= {"title": part.name} if part.name else {}
        made |= {"citations": {"enabled": True}} if part.is_cited else {}
    return made


def _source(media: Media) -> dict[str, Any]:
    if media.file_id:
        return {"type": "file", "file_id": media.file_id}
    if media.url:
        return {"type": "url", "url": media.url}
    if media.media_type.startswith("text/"):
        # Only PDF documents may be base64.
        return {"type": "text", "media_type": "text/plain", "data": text_of_file(b64decode(media.data), media.name)}
    media_type = media.media_type.replace("image/jpg", "image/jpeg")
    if media_type not in _MEDIA_TYPES:
        raise unsupported_part(f"content of type {media_type[:100]!r}", "messages")
    return {"type": "base64", "media_type": media_type, "data": media.data}


def _written_tool(tool: Tool, conversation: Conversation) -> dict[str, Any]:
    if tool.kind == "web_search":
        return {"type": WEB_SEARCH, "name": "web_search", **search_options(conversation, "messages")}
    made: dict[str, Any] = {"name": tool.name, "input_schema": schema_of(tool)}
    if tool.description:
        made["description"] = tool.description
    if tool.is_strict:
        made["strict"] = True
    return made | _cache_control(tool)


def _written_choice(conversation: Conversation) -> dict[str, Any]:
    choice = conversation.tool_choice
    made: dict[str, Any] = {}
    if choice is not None:
        made = {"type": "tool", "name": choice.names[0]} if choice.names else {"type": _CHOICES[choice.mode]}
    if conversation.is_parallel is False and made.get("type") != "none":
        made = (made or {"type": "auto"}) | {"disable_parallel_tool_use": True}
    return made
