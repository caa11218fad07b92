"""Requests of Chat Completions: read from clients, and written for providers."""

from itertools import takewhile
from typing import Any, Final, Literal

from pydantic_core import to_json

from plugins.gateway.core.accepted import traits_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.families.gpt import CACHE_MARKS
from plugins.gateway.core.translation.chat_order import in_order, order_in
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
    arguments_of,
    media_at,
    schema_of,
    text_in,
    unsupported_part,
    url_of,
)
from plugins.gateway.core.translation.own_parts import CHAT_MAKER
from plugins.gateway.core.translation.settings import put_settings
from plugins.gateway.core.translation.signatures import extra_content_of, thoughts_in
from plugins.gateway.core.translation.unwritten import lost_cache_markers, lost_parts
from plugins.gateway.core.translation.web_search import search_options

_STRUCTURED: Final = frozenset(
    (
        *("model", "messages", "tools", "tool_choice", "parallel_tool_calls", "response_format", "reasoning_effort"),
        *("stream", "stream_options", "max_tokens", "max_completion_tokens", "web_search_options"),
    )
)
_SEARCHES: Final = "search"
"""Models of Chat Completions that can look into the web say so in their names."""
ROLES: Final[dict[str, Role]] = {"system": "system", "developer": "system", "assistant": "assistant"}


def read_chat(body: dict[str, Any]) -> Conversation:
    """The request of a client. Raises `ApiError` 400, or an error of the shape."""
    made = Conversation([_turn(message) for message in body.get("messages") or ()])
    made.settings = {name: value for name, value in body.items() if name not in _STRUCTURED}
    tokens = body.get("max_completion_tokens") or body.get("max_tokens")
    if tokens is not None:
        made.settings["max_tokens"] = tokens
        made.names["max_tokens"] = "max_completion_tokens" if body.get("max_completion_tokens") else "max_tokens"
    if tools := body.get("tools"):
        made.tools = [_tool(tool) for tool in tools]
    if body.get("web_search_options") is not None:
        made.tools.append(Tool("web_search", kind="web_search", options=body["web_search_options"]))
    if (choice := body.get("tool_choice")) is not None:
        made.tool_choice = _tool_choice(choice)
        made.left_out += ["tool_choice"] if isinstance(choice, str) and choice != made.tool_choice.mode else []
    made.is_parallel = body.get("parallel_tool_calls")
    if form := body.get("response_format"):
        made.format = _format(form)
        made.left_out += ["response_format"] if made.format is None and form.get("type") != "text" else []
    if effort := body.get("reasoning_effort"):
        made.reasoning = Reasoning(str(effort))
    return made


def _turn(message: dict[str, Any]) -> Turn:
    role, content = message.get("role"), message.get("content")
    parts: list[Part] = [*_parts(content)]
    if role == "tool":
        cache = next((part.cache for part in parts if isinstance(part, Text | Media) and part.cache is not None), None)
        result = Result(str(message.get("tool_call_id")), _parts(content), cache=cache)
        return Turn("user", [result])
    if role == "assistant":
        if message.get("refusal"):
            parts.append(Text(message["refusal"], is_refusal=True))
        calls = message.get("tool_calls") or ()
        if message.get("reasoning_content") and calls:
            parts.insert(0, Thought(message["reasoning_content"]))
        if order := order_in(message):
            parts = in_order(order, parts, [_call(call) for call in calls])
            return Turn("assistant", parts, str(message.get("name") or ""))
        for index, call in enumerate(calls):
            # What was thought before the first call was thought before the words, too.
            at = len(parts) if index else 0
            parts[at:at] = thoughts_in(call.get("extra_content"))
            parts.append(_call(call))
    return Turn(ROLES.get(str(role), "user"), parts, str(message.get("name") or ""))


def _parts(content: Any) -> list[Text | Media]:
    if isinstance(content, str):
        return [Text(content)] if content else []
    return [_part(part) for part in content or ()]


def _part(part: dict[str, Any]) -> Text | Media:
    kind, cache = part.get("type"), cache_of(part)
    if kind in ("text", "refusal"):
        return Text(part.get("text") or part.get("refusal") or "", cache, is_refusal=kind == "refusal")
    if kind == "image_url":
        image = part["image_url"]
        return media_at("image", str(image["url"]), detail=image.get("detail") or "", cache=cache)
    if kind == "input_audio":
        audio = part["input_audio"]
        return Media("audio", f"audio/{audio.get('format', 'wav')}", audio["data"], cache=cache)
    file = part.get("file") or {}
    if kind == "file" and (file.get("file_data") or file.get("file_id")):
        name = str(file.get("filename") or "")
        return media_at("file", file.get("file_data") or "", name=name, file_id=file.get("file_id") or "", cache=cache)
    raise ApiError(400, "unsupported_content", f"a part of type {kind!r} cannot be translated", param="messages")


def cache_of(holder: dict[str, Any]) -> dict[str, Any] | None:
    """The prompt cache marker of a part or tool, given in Anthropic's or OpenAI's format."""
    given = holder.get("cache_control") or holder.get("prompt_cache_breakpoint")
    return {"ttl": given["ttl"]} if isinstance(given, dict) and given.get("ttl") else {} if given else None


def _call(call: dict[str, Any]) -> Call:
    if call.get("type") == "custom":
        custom = call["custom"]
        return Call(str(call.get("id")), str(custom["name"]), custom.get("input") or "", is_custom=True)
    function = call.get("function") or {}
    return Call(str(call.get("id")), str(function.get("name")), function.get("arguments") or "{}")


def _tool(tool: dict[str, Any]) -> Tool:
    kind, cache = tool.get("type", "function"), cache_of(tool)
    if kind == "custom":
        custom = tool["custom"]
        form = custom.get("format") or {}
        options = {"type": form.get("type", "text"), **(form.get("grammar") or {})}
        return Tool(custom["name"], custom.get("description") or "", kind="custom", options=options, cache=cache)
    function = tool.get("function")
    if not isinstance(function, dict):
        raise ApiError(400, "unsupported_parameter", f"a tool of type {kind!r} cannot be translated", param="tools")
    return Tool(
        function["name"],
        function.get("description") or "",
        function.get("parameters"),
        function.get("strict"),
        cache=cache,
    )


def _tool_choice(choice: Any) -> ToolChoice:
    if isinstance(choice, str):
        modes: dict[str, Literal["required", "none"]] = {"required": "required", "none": "none"}
        return ToolChoice(modes.get(choice, "auto"))
    if choice.get("type") == "allowed_tools":
        allowed = choice["allowed_tools"]
        names = [(tool.get("function") or tool.get("custom") or tool)["name"] for tool in allowed["tools"]]
        return allowed_tools(allowed.get("mode"), tuple(names))
    named = choice.get("function") or choice.get("custom") or choice
    return ToolChoice("required", (named["name"],))


def _format(given: dict[str, Any]) -> Format | None:
    if given.get("type") == "json_object":
        return Format()
    if given.get("type") != "json_schema":
        return None
    schema = given.get("json_schema") or {}
    return Format(
        schema.get("schema") or {}, schema.get("name") or "", schema.get("description") or "", schema.get("strict")
    )


def write_chat(conversation: Conversation, model: str, *, stream: bool) -> dict[str, Any]:
    """The request for a provider that speaks Chat Completions. Raises `ApiError` 400."""
    marks = CACHE_MARKS.match(model) is not None
    left_out = conversation.left_out
    request: dict[str, Any] = {
        "model": model,
        "messages": [message for turn in conversation.turns for message in _messages(turn, marks, left_out)],
    }
    if "one_system_message" in traits_of(model):
        request["messages"] = _with_one_system_message(request["messages"], left_out)
    if not marks:
        conversation.leave_out_cache()
    else:
        left_out += lost_cache_markers(conversation)
    put_settings(conversation, request, "chat")
    functions = [tool for tool in conversation.tools if tool.kind != "web_search"]
    if functions:
        request["tools"] = [_written_tool(tool) for tool in functions]
        if (choice := conversation.tool_choice) is not None:
            request["tool_choice"] = _written_choice(choice)
        if conversation.is_parallel is not None:
            request["parallel_tool_calls"] = conversation.is_parallel
    if len(functions) < len(conversation.tools):
        if _SEARCHES in model:
            request["web_search_options"] = search_options(conversation, "chat")
        else:
            conversation.leave_out_search("chat")
    if (form := conversation.format) is not None:
        request["response_format"] = _written_format(form)
    if conversation.reasoning is not None and conversation.reasoning.effort:
        request["reasoning_effort"] = conversation.reasoning.effort
    if stream:
        request |= {"stream": True, "stream_options": {"include_usage": True}}
    return request


def _with_one_system_message(messages: list[dict[str, Any]], left_out: list[str]) -> list[dict[str, Any]]:
    """Join the system messages at the start. Later ones stay in their places, as the user's."""
    first = list(takewhile(lambda message: message["role"] == "system", messages))
    rest = [each | {"role": "user"} if each["role"] == "system" else each for each in messages[len(first) :]]
    left_out += ["messages.role" for each in messages[len(first) :] if each["role"] == "system"]
    texts = [part.text for message in first for part in _parts(message["content"]) if isinstance(part, Text)]
    return [{"role": "system", "content": "\n\n".join(texts)}, *rest] if first else rest


def _messages(turn: Turn, marks: bool, left_out: list[str]) -> list[dict[str, Any]]:
    if turn.role == "assistant":
        return [_assistant(turn, left_out)]
    messages: list[dict[str, Any]] = []
    # Pictures that a tool gave: results are text alone there, and the user's next words can hold them.
    parts: list[dict[str, Any]] = []
    for part in turn.parts:
        if isinstance(part, Result):
            text = f"Error: {text_in(part.parts)}" if part.is_error else text_in(part.parts)
            messages.append({"role": "tool", "tool_call_id": part.call_id, "content": text})
            parts += [_written_part(each, marks) for each in part.parts if isinstance(each, Media)]
        elif isinstance(part, Text | Media):
            parts.append(_written_part(part, marks))
    if parts:
        is_plain = len(parts) == 1 and parts[0].keys() == {"type", "text"}
        message = {"role": turn.role, "content": parts[0]["text"] if is_plain else parts}
        messages.append(message | ({"name": turn.name} if turn.name else {}))
    return messages


def _assistant(turn: Turn, left_out: list[str]) -> dict[str, Any]:
    message: dict[str, Any] = {"role": "assistant", "content": None}
    said = "".join(part.text for part in turn.parts if isinstance(part, Text) and not part.is_refusal)
    refused = "".join(part.text for part in turn.parts if isinstance(part, Text) and part.is_refusal)
    calls: list[dict[str, Any]] = []
    pending: list[Thought] = []
    for part in turn.parts:
        if isinstance(part, Thought) and part.own is not None and part.maker == CHAT_MAKER:
            _add_own_members(message, part.own)
        elif isinstance(part, Thought):
            pending.append(part)
        elif isinstance(part, Call):
            # Its own thoughts, as the model gave them; those of others mean nothing to it.
            thoughts = "".join(thought.text for thought in pending if not thought.signature)
            if thoughts:
                message["reasoning_content"] = message.get("reasoning_content", "") + thoughts
            calls.append(
                _written_call(part) | extra_content_of(thought for thought in pending if thought.maker == "google")
            )
            for thought in pending:
                if thought.signature and (thought.maker != "google" or thought.text or thought.own is not None):
                    left_out.append("messages.extra_content")
            pending = []
    if pending:
        left_out += lost_parts([*pending], [])
    if said or not (calls or refused):
        message["content"] = said
    if refused:
        message["refusal"] = refused
    if calls:
        message["tool_calls"] = calls
    return message


def _add_own_members(message: dict[str, Any], members: dict[str, Any]) -> None:
    for name, value in members.items():
        if isinstance(value, list):
            message.setdefault(name, []).extend(value)
        else:
            message[name] = value


def _written_call(call: Call) -> dict[str, Any]:
    arguments = to_json(arguments_of(call)).decode() if call.is_custom else call.arguments
    return {"id": call.id, "type": "function", "function": {"name": call.name, "arguments": arguments}}


def _written_part(part: Text | Media, marks: bool) -> dict[str, Any]:
    made = _part_alone(part)
    return made | {"prompt_cache_breakpoint": {"mode": "explicit"}} if marks and part.cache is not None else made


def _part_alone(part: Text | Media) -> dict[str, Any]:
    if isinstance(part, Text):
        return {"type": "text", "text": part.text}
    if part.kind == "audio":
        form = part.media_type.removeprefix("audio/")
        return {"type": "input_audio", "input_audio": {"data": part.data, "format": form}}
    if part.kind == "image" and not part.file_id:
        return {
            "type": "image_url",
            "image_url": {"url": url_of(part)} | ({"detail": part.detail} if part.detail else {}),
        }
    if part.file_id:
        if part.kind == "image":
            raise unsupported_part("an uploaded image", "chat")
        return {"type": "file", "file": {"file_id": part.file_id}}
    return {"type": "file", "file": {"filename": part.name or "document", "file_data": url_of(part)}}


def _written_tool(tool: Tool) -> dict[str, Any]:
    function: dict[str, Any] = {"name": tool.name, "parameters": schema_of(tool)}
    if tool.description:
        function["description"] = tool.description
    if tool.is_strict is not None:
        function["strict"] = tool.is_strict
    return {"type": "function", "function": function}


def _written_choice(choice: ToolChoice) -> Any:
    if not choice.names:
        return choice.mode
    if len(choice.names) == 1 and choice.mode == "required":
        return {"type": "function", "function": {"name": choice.names[0]}}
    tools = [{"type": "function", "function": {"name": name}} for name in choice.names]
    return {"type": "allowed_tools", "allowed_tools": {"mode": choice.mode, "tools": tools}}


def _written_format(form: Format) -> dict[str, Any]:
    if form.schema is None:
        return {"type": "json_object"}
    schema: dict[str, Any] = {"name": form.name or "answer", "schema": form.schema}
    if form.description:
        schema["description"] = form.description
    if form.is_strict is not None:
        schema["strict"] = form.is_strict
    return {"type": "json_schema", "json_schema": schema}
