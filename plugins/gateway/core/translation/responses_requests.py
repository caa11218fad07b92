"""Requests of Responses: read from clients, and written for providers."""

from collections.abc import Iterable
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.families.gpt import CACHE_MARKS
from plugins.gateway.core.reading import members_besides
from plugins.gateway.core.translation.chat_requests import ROLES, cache_of
from plugins.gateway.core.translation.conversation import (
    Call,
    Conversation,
    Format,
    Media,
    Part,
    Reasoning,
    Result,
    Role,
    Text,
    Thought,
    Tool,
    ToolChoice,
    Turn,
    allowed_tools,
    media_at,
    schema_of,
    unpack_signature,
    unsupported_part,
    url_of,
)
from plugins.gateway.core.translation.namespaces import (
    ITEMS_WITH_TOOLS,
    TOOL_SEARCH,
    flat_name,
    flat_tools,
    tools_by_flat_name,
)
from plugins.gateway.core.translation.settings import put_settings
from plugins.gateway.core.translation.unwritten import lost_cache_markers, lost_parts
from plugins.gateway.core.translation.web_search import search_options

_STRUCTURED: Final = frozenset(
    (
        *("model", "input", "instructions", "tools", "tool_choice", "parallel_tool_calls", "text", "reasoning"),
        *("stream", "stream_options", "include", "max_output_tokens", "store", "metadata", "top_logprobs"),
    )
)
_NAMES: Final = {
    "max_tokens": "max_output_tokens",
    "response_format": "text",
    "verbosity": "text",
    "reasoning_effort": "reasoning",
    "summary": "reasoning.summary",
    "messages": "input",
    "messages.reasoning_content": "input.reasoning",
    "messages.extra_content": "input.reasoning",
    "messages.tool_calls": "input.function_call",
    "messages.tool_call_id": "input.call_id",
}
_SEARCHES: Final = ("web_search", "web_search_preview")


def read_responses(body: dict[str, Any]) -> Conversation:
    """The request of a client. Raises `ApiError` 400, or an error of the shape."""
    made = Conversation([Turn("system", [Text(body["instructions"])])] if body.get("instructions") else [])
    given = body.get("input") or ()
    if isinstance(given, str):
        made.turns.append(Turn("user", [Text(given)]))
    else:
        _read_items(given, made)
        for update in (item for item in given if item.get("type") == "configuration_update"):
            body = body | {name: (body.get(name) or {}) | (update.get(name) or {}) for name in ("reasoning", "text")}
    made.settings = {name: value for name, value in body.items() if name not in _STRUCTURED}
    made.names = dict(_NAMES)
    if (tokens := body.get("max_output_tokens")) is not None:
        made.settings["max_tokens"] = tokens
    if body.get("top_logprobs"):
        made.settings |= {"top_logprobs": body["top_logprobs"]}
    for tool in flat_tools(body):
        if tool.get("type") == TOOL_SEARCH and "name" not in tool:
            # Without OpenAI's own search, the model gets all of the request's tools at once.
            made.left_out.append("tools.tool_search")
        else:
            made.tools.append(_tool(tool))
    # Two searches may load the same tool.
    made.tools = list({(tool.name, tool.kind): tool for tool in made.tools}.values())
    if (choice := body.get("tool_choice")) is not None:
        made.choose(_tool_choice(choice))
    made.is_parallel = body.get("parallel_tool_calls")
    text = body.get("text") or {}
    made.settings["verbosity"] = text.get("verbosity")
    form = text.get("format") or {}
    if form.get("type") == "json_object":
        made.format = Format()
    elif form.get("type") == "json_schema":
        made.format = Format(form["schema"], form.get("name") or "", form.get("description") or "", form.get("strict"))
    elif form.get("type") not in (None, "text"):
        made.left_out.append("text.format")
    reasoning = body.get("reasoning") or {}
    if text:
        made.left_out += members_besides(text, ("format", "verbosity"), "text.")
    if reasoning:
        made.left_out += members_besides(reasoning, ("effort", "summary"), "reasoning.")
    if reasoning.get("summary") not in (None, "auto"):
        # The other APIs have one kind of summary.
        made.left_out.append("reasoning.summary")
    if reasoning.get("effort") or reasoning.get("summary"):
        made.reasoning = Reasoning(reasoning.get("effort") or "", is_shown=bool(reasoning.get("summary")) or None)
    return made


def _read_items(items: Iterable[dict[str, Any]], made: Conversation) -> None:
    """Items as turns: what one side has said in several of them is one turn."""
    for item in items:
        kind = item.get("type") or "message"
        if kind in ITEMS_WITH_TOOLS:
            # An empty system turn marks the place where the tools changed.
            made.turns.append(Turn("system", []))
        if kind in ("additional_tools", "configuration_update"):
            continue
        is_hosted = kind.startswith(TOOL_SEARCH) and (item.get("execution") == "server" or not item.get("call_id"))
        if is_hosted or kind in ("web_search_call", "compaction_trigger"):
            # Its provider has done that, and what it found is in the words that follow.
            made.left_out.append(f"input.{kind}")
            continue
        role, parts = _read_item(kind, item)
        last = made.turns[-1] if made.turns else None
        if last is not None and last.role == role == "assistant":
            last.parts += parts
        else:
            made.turns.append(Turn(role, parts))


def _read_item(kind: str, item: dict[str, Any]) -> tuple[Role, list[Part]]:
    if kind in ("message", "agent_message"):
        return ROLES.get(str(item.get("role")), "user"), [*_parts(item.get("content"))]
    if kind == "function_call":
        return "assistant", [Call(item["call_id"], flat_name(item), item.get("arguments") or "{}")]
    if kind == "custom_tool_call":
        return "assistant", [Call(item["call_id"], flat_name(item), item.get("input") or "", is_custom=True)]
    if kind in ("function_call_output", "custom_tool_call_output"):
        output = _parts(item.get("output"))
        return "user", [Result(item["call_id"], output)] if item.get("call_id") else [*output]
    if kind == "tool_search_call":
        return "assistant", [Call(item["call_id"], TOOL_SEARCH, to_json(item.get("arguments") or {}).decode())]
    if kind == "tool_search_output":
        return "user", [Result(item["call_id"], [Text(f"Loaded tools: {list(tools_by_flat_name(item))}")])]
    if kind == "reasoning":
        said = item.get("summary") or item.get("content") or ()
        text = "\n\n".join(each.get("text") or "" for each in said)
        return "assistant", [unpack_signature(item.get("encrypted_content") or "", text, "openai")]
    raise ApiError(400, "unsupported_content", f"an item of type {kind!r} cannot be translated", param="input")


def _parts(content: Any) -> list[Text | Media]:
    if isinstance(content, str):
        return [Text(content)] if content else []
    return [_part(part) for part in content or ()]


def _part(part: dict[str, Any]) -> Text | Media:
    kind, cache = part.get("type"), cache_of(part)
    if kind in ("input_text", "output_text", "text"):
        return Text(part.get("text") or "", cache)
    if kind == "refusal":
        return Text(part.get("refusal") or "", cache, is_refusal=True)
    file_id, name = part.get("file_id") or "", part.get("filename") or ""
    if kind == "input_image":
        detail = part.get("detail") or ""
        return media_at("image", part.get("image_url") or "", detail=detail, file_id=file_id, cache=cache)
    if kind == "input_file":
        url = part.get("file_url") or part.get("file_data") or ""
        return media_at("file", url, name=name, file_id=file_id, cache=cache)
    if kind == "input_audio":
        audio = part["input_audio"]
        return Media("audio", f"audio/{audio.get('format', 'wav')}", audio["data"], cache=cache)
    raise ApiError(400, "unsupported_content", f"a part of type {kind!r} cannot be translated", param="input")


def _tool(tool: dict[str, Any]) -> Tool:
    kind = str(tool.get("type"))
    if kind in ("function", TOOL_SEARCH):
        return Tool(flat_name(tool), tool.get("description") or "", tool.get("parameters"), tool.get("strict"))
    if kind == "custom":
        return Tool(flat_name(tool), tool.get("description") or "", kind="custom", options=tool.get("format") or {})
    if kind.startswith(_SEARCHES):
        return Tool("web_search", kind="web_search", options=tool)
    raise ApiError(400, "unsupported_parameter", f"a tool of type {kind!r} cannot be translated", param="tools")


def _tool_choice(choice: Any) -> ToolChoice:
    if isinstance(choice, str):
        return ToolChoice(choice if choice in ("required", "none") else "auto")  # type: ignore[arg-type]
    if choice.get("type") == "allowed_tools":
        names = (flat_name(tool) if tool.get("name") else _hosted_name(tool["type"]) for tool in choice["tools"])
        return allowed_tools(choice.get("mode"), tuple(names))
    return ToolChoice("required", (flat_name(choice) if choice.get("name") else "web_search",))


def _hosted_name(kind: str) -> str:
    return "web_search" if kind.startswith(_SEARCHES) else kind


def write_responses(conversation: Conversation, model: str, *, stream: bool) -> dict[str, Any]:
    """The request for a provider that speaks Responses. Raises `ApiError` 400.

    Nothing is stored there unless the client wants it, so what was thought comes back to us, encrypted.
    """
    marks = CACHE_MARKS.match(model) is not None
    request: dict[str, Any] = {
        "model": model,
        "input": [item for turn in conversation.turns for item in _items(turn, marks, conversation.left_out)],
        "store": False,
        "include": ["reasoning.encrypted_content"],
    }
    custom_calls = {item["call_id"] for item in request["input"] if item["type"] == "custom_tool_call"}
    for item in request["input"]:
        if item["type"] == "function_call_output" and item["call_id"] in custom_calls:
            item["type"] = "custom_tool_call_output"
    if not marks:
        conversation.leave_out_cache()
    else:
        conversation.left_out += lost_cache_markers(conversation)
    put_settings(conversation, request, "responses")
    if conversation.tools:
        request["tools"] = [_written_tool(tool, conversation) for tool in conversation.tools]
        if (choice := conversation.tool_choice) is not None:
            request["tool_choice"] = _written_choice(choice, conversation.tools)
        if conversation.is_parallel is not None:
            request["parallel_tool_calls"] = conversation.is_parallel
    if (form := conversation.format) is not None:
        request.setdefault("text", {})["format"] = _written_format(form)
    if (reasoning := conversation.reasoning) is not None:
        told = {"effort": reasoning.effort} if reasoning.effort else {}
        request["reasoning"] = told | ({"summary": "auto"} if reasoning.is_shown else {})
    if stream:
        request["stream"] = True
    return request


def _items(turn: Turn, marks: bool, left_out: list[str]) -> list[dict[str, Any]]:
    items: list[dict[str, Any]] = []
    said: list[dict[str, Any]] = []
    lost: list[Part] = []

    def end_message() -> None:
        if said:
            # As parts, the assistant's words would need the id of the item that had them.
            is_text = turn.role == "assistant" and all(part["type"] in ("output_text", "refusal") for part in said)
            content = (
                "".join(part.get("text") or part.get("refusal") or "" for part in said) if is_text else said.copy()
            )
            items.append({"type": "message", "role": turn.role, "content": content})
            said.clear()

    for part in turn.parts:
        if isinstance(part, Text | Media):
            said.append(_written_part(part, turn.role, marks))
            continue
        end_message()
        if isinstance(part, Call) and part.is_custom:
            items.append({"type": "custom_tool_call", "call_id": part.id, "name": part.name, "input": part.arguments})
        elif isinstance(part, Call):
            call = {"type": "function_call", "call_id": part.id, "name": part.name, "arguments": part.arguments}
            items.append(call)
        elif isinstance(part, Result):
            items.append(_written_result(part, marks))
        elif part.maker == "openai" and part.own is not None:
            items.append(part.own)
        elif part.maker == "openai" and part.signature:
            summary = [{"type": "summary_text", "text": part.text}] if part.text else []
            items.append({"type": "reasoning", "summary": summary, "encrypted_content": part.signature})
        else:
            lost.append(part)
    end_message()
    if lost:
        thoughts = [part for part in turn.parts if isinstance(part, Thought)]
        left_out += lost_parts(lost, [each for each in thoughts if each.maker == "openai" and each.signature])
    return items


def _written_result(result: Result, marks: bool) -> dict[str, Any]:
    parts = [_written_part(part, "user", marks) for part in result.parts]
    is_plain = all(part.keys() == {"type", "text"} for part in parts)
    output: Any = "".join(part["text"] for part in parts) if is_plain else parts
    if result.is_error:
        output = f"Error: {output}" if is_plain else [{"type": "input_text", "text": "Error:"}, *parts]
    return {"type": "function_call_output", "call_id": result.call_id, "output": output}


def _written_part(part: Text | Media, role: Role, marks: bool) -> dict[str, Any]:
    made = _part_alone(part, role)
    return made | {"prompt_cache_breakpoint": {"mode": "explicit"}} if marks and part.cache is not None else made


def _part_alone(part: Text | Media, role: Role) -> dict[str, Any]:
    if isinstance(part, Text):
        if part.is_refusal:
            return {"type": "refusal", "refusal": part.text}
        return {"type": "output_text" if role == "assistant" else "input_text", "text": part.text}
    if part.kind == "audio":
        raise unsupported_part("sound", "responses")
    if part.kind == "image":
        place = {"file_id": part.file_id} if part.file_id else {"image_url": url_of(part)}
        return {"type": "input_image", "detail": part.detail or "auto", **place}
    if part.file_id:
        return {"type": "input_file", "file_id": part.file_id}
    if part.url:
        return {"type": "input_file", "file_url": part.url}
    return {"type": "input_file", "filename": part.name or "document", "file_data": url_of(part)}


def _written_tool(tool: Tool, conversation: Conversation) -> dict[str, Any]:
    if tool.kind == "web_search":
        return {"type": "web_search", **search_options(conversation, "responses")}
    made: dict[str, Any] = {"type": "function", "name": tool.name, "parameters": schema_of(tool)}
    if tool.kind == "custom":
        made = {"type": "custom", "name": tool.name} | ({"format": dict(tool.options)} if tool.options else {})
    else:
        made["strict"] = bool(tool.is_strict)
    return made | ({"description": tool.description} if tool.description else {})


def _written_choice(choice: ToolChoice, tools: list[Tool]) -> Any:
    if not choice.names:
        return choice.mode
    custom = {tool.name for tool in tools if tool.kind == "custom"}
    named = [{"type": "custom" if name in custom else "function", "name": name} for name in choice.names]
    if len(named) == 1 and choice.mode == "required":
        return named[0]
    return {"type": "allowed_tools", "mode": choice.mode, "tools": named}


def _written_format(form: Format) -> dict[str, Any]:
    if form.schema is None:
        return {"type": "json_object"}
    made = {"type": "json_schema", "name": form.name or "answer", "schema": form.schema, "strict": bool(form.is_strict)}
    return made | ({"description": form.description} if form.description else {})
