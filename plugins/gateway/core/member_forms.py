"""Where each client API has a parameter, and in which form. Parameters have the names of Chat Completions."""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.callers import OUTPUT_LIMITS
from plugins.gateway.core.dialects.claude_messages import with_thinking
from plugins.gateway.core.tables import Path, with_member, without_member, without_names
from plugins.gateway.core.translation import schemas
from plugins.gateway.core.translation.conversation import Reasoning
from plugins.gateway.core.translation.efforts import budget_of
from plugins.gateway.core.usage import nested


def _at_top(*names: str) -> dict[str, Path]:
    return {name: (name,) for name in names}


_EVERYWHERE: Final = _at_top("temperature", "top_p", "service_tier", "tools", "tool_choice")
PATHS: Final[Mapping[str, Mapping[str, Path]]] = {
    "chat": {
        **_EVERYWHERE,
        **_at_top("max_tokens", "n", "seed", "stop", "user", "parallel_tool_calls", "response_format", "verbosity"),
    },
    "responses": {
        **_EVERYWHERE,
        **_at_top("user", "parallel_tool_calls"),
        "max_tokens": ("max_output_tokens",),
        "response_format": ("text", "format"),
        "verbosity": ("text", "verbosity"),
    },
    "messages": {
        **_EVERYWHERE,
        "max_tokens": ("max_tokens",),
        "stop": ("stop_sequences",),
        "user": ("metadata", "user_id"),
        "parallel_tool_calls": ("tool_choice", "disable_parallel_tool_use"),
        "response_format": ("output_config", "format"),
    },
    "completions": _at_top("temperature", "top_p", "max_tokens", "n", "seed"),
    "embeddings": _at_top("dimensions"),
}
"""By endpoint. Tools come before the parameters that need them."""
EFFORT: Final = "reasoning_effort"
EFFORT_PATHS: Final[Mapping[str, Path]] = {
    "chat": (EFFORT,),
    "responses": ("reasoning", "effort"),
    "messages": ("output_config", "effort"),
}
INSTRUCTIONS: Final = {"responses": "instructions", "messages": "system"}
"""Chat Completions has them as messages."""
_SYSTEM_ROLES: Final = ("system", "developer")
_COMMON_NAMES: Final = {
    **dict.fromkeys(OUTPUT_LIMITS, "max_tokens"),
    "stop_sequences": "stop",
}
WITH_TOOLS: Final = ("tool_choice", "parallel_tool_calls")
"""Providers refuse these in a request without tools."""
SECOND_NAMES: Final[Mapping[str, Mapping[str, str]]] = {
    "chat": {"max_tokens": "max_completion_tokens"},
    "messages": {"response_format": "output_format"},
}
NESTED_NAMES: Final[Mapping[Path, str]] = {
    ("text", "format"): "response_format",
    ("text", "verbosity"): "verbosity",
    ("output_config", "format"): "response_format",
    ("output_config", "effort"): "reasoning_effort",
    ("reasoning", "effort"): "reasoning_effort",
}
"""The parameters that Responses and Messages keep in tables."""
_ACCOUNTING: Final = (
    *("service_tier", "safety_identifier"),
    *("prompt_cache_key", "prompt_cache_options", "prompt_cache_retention"),
)
_OF_OPENAI: Final = (*_ACCOUNTING, "metadata", "moderation", "store", "stream_options", "top_logprobs", "user")
_TOOLS: Final = ("tools", "tool_choice")
_MEMBERS: Final[Mapping[str, tuple[str, ...]]] = {
    "chat": (
        *(*_OF_OPENAI, *_TOOLS, "audio", "frequency_penalty", "function_call", "functions", "logit_bias", "logprobs"),
        *("modalities", "parallel_tool_calls", "prediction", "presence_penalty", "response_format", "seed", "stop"),
        *("verbosity", "web_search_options"),
    ),
    "responses": (
        *(*_OF_OPENAI, *_TOOLS, "access_programs", "background_options", "context_management", "image", "include"),
        *("instructions", "max_tool_calls", "parallel_tool_calls", "reasoning", "storage_routing", "text"),
        *("truncation", "conversation", "previous_response_id"),
    ),
    "messages": (
        *(*_TOOLS, "anthropic_beta", "cache_control", "container", "context_management", "diagnostics"),
        *("inference_geo", "mcp_servers", "output_config", "service_tier", "speed", "system", "thinking", "top_k"),
        *("user_profile_id", "workspace_id"),
    ),
    "responses/compact": (*_ACCOUNTING, "instructions"),
    "embeddings": ("dimensions", "encoding_format", "user"),
}
"""The top-level members of each API, from the types of its SDK."""
_CHOICES_OF_MESSAGES: Final = {"auto": "auto", "any": "required", "none": "none"}


def common_name(name: str) -> str:
    """The name of a top-level parameter in Chat Completions, such as `max_tokens` for each name of the limit."""
    return _COMMON_NAMES.get(name, name)


def paths_of(endpoint: str, name: str) -> list[Path]:
    """The places that an endpoint has for a parameter, the usual one first."""
    second = SECOND_NAMES.get(endpoint, {}).get(name)
    return [PATHS[endpoint][name], (second,)] if second else [PATHS[endpoint][name]]


def paths_in(endpoint: str, body: dict[str, Any], name: str) -> list[Path]:
    """The places at which a request has a parameter."""
    return [path for path in paths_of(endpoint, name) if nested(body, *path) is not None]


def with_parameter(endpoint: str, body: dict[str, Any], name: str, value: Any) -> dict[str, Any]:
    """A copy of a request with this value, which may have the form of any client API."""
    value = in_form_of(endpoint, name, value)
    if endpoint == "messages" and name in WITH_TOOLS:
        return body | {"tool_choice": _choice_of_messages(body.get("tool_choice"), name, value)}
    is_plain = endpoint == "messages" and value == {"type": "text"}
    for path in paths_in(endpoint, body, name) or paths_of(endpoint, name)[:1]:
        body = without_member(body, path) if is_plain else with_member(body, path, value)
    return body


def _choice_of_messages(given: Any, name: str, value: Any) -> dict[str, Any]:
    """The `tool_choice` of Messages holds two parameters. This changes one and keeps the other."""
    serial = "disable_parallel_tool_use"
    choice = given if isinstance(given, dict) else {"type": "auto"}
    if name == "parallel_tool_calls":
        choice = choice | {serial: value}
    else:
        choice = value | {serial: choice[serial]} if serial in choice else value
    return {"type": "none"} if choice.get("type") == "none" else choice


def with_effort(endpoint: str, body: dict[str, Any], effort: Any, mode: Any, *, is_for_claude: bool) -> dict[str, Any]:
    """A copy of a request with this effort. `mode` is the type of its `thinking`, if that has to agree."""
    path = EFFORT_PATHS[endpoint]
    is_messages = endpoint == "messages"
    if effort == "none" and is_messages:
        return with_thinking(without_member(body, path), {"type": "disabled"})
    body = with_member(body, path, effort)
    if is_messages and is_for_claude:
        # Claude's rules turn this into a budget for the models that need one.
        display = nested(body, "thinking", "display")
        adaptive = {"type": "adaptive"} | ({"display": display} if display else {})
        return body if mode == "adaptive" else with_thinking(body, adaptive)
    if mode == "disabled" or (mode and effort == "none"):
        return with_thinking(body, None)
    if mode != "enabled":
        return body
    if not is_messages:
        return with_thinking(body, without_names(body["thinking"], ("budget_tokens",)))
    limit = body.get("max_tokens")
    budget = budget_of(Reasoning(str(effort)), limit if isinstance(limit, int) else None)
    return with_thinking(body, body["thinking"] | {"budget_tokens": budget} if budget else None)


def turns_thinking_off(value: Any) -> bool:
    """Whether a provider's own `thinking` or `reasoning` says so."""
    return nested(value, "type") == "disabled" or nested(value, "enabled") is False or nested(value, "effort") == "none"


def has_instructions(endpoint: str, body: dict[str, Any]) -> bool:
    if endpoint in INSTRUCTIONS:
        return bool(body.get(INSTRUCTIONS[endpoint]))
    return any(message.get("role") in _SYSTEM_ROLES for message in body["messages"])


def with_instructions(endpoint: str, body: dict[str, Any], text: str) -> dict[str, Any]:
    """A copy of a request in which this text replaces the system prompt."""
    if endpoint in INSTRUCTIONS:
        return body | {INSTRUCTIONS[endpoint]: text}
    others = [message for message in body["messages"] if message.get("role") not in _SYSTEM_ROLES]
    return body | {"messages": [{"role": "system", "content": text}, *others]}


def format_for_claude(form: dict[str, Any]) -> dict[str, Any] | None:
    """A format that may have the members of Responses, as Messages take it. None if Claude cannot enforce it."""
    if form.keys() == {"type", "schema"}:
        return form
    if form.get("schema") is None:
        return None
    try:
        return {"type": "json_schema", "schema": schemas.for_claude(form["schema"])}
    except schemas.Unenforceable:
        return None


def apis_with(name: str, value: Any) -> set[str]:
    """The client APIs that take this member as it is written. Empty if it is a provider's own."""
    if name in ("tools", "system") and isinstance(value, list) and value:
        if not any(nested(each, "type") or nested(each, "input_schema") for each in value):
            # Gemini's tools and Converse's instructions have no types.
            return set()
        if name == "tools":
            return {"messages"} if any(map(_is_tool_of_messages, value)) else {"chat", "responses"}
    if name == "context_management":
        return {"responses" if isinstance(value, list) else "messages"}
    if name == "metadata" and isinstance(value, dict) and value.keys() == {"user_id"}:
        return {"chat", "responses", "messages"}
    return {api for api, members in _MEMBERS.items() if name in members}


def _is_tool_of_messages(tool: Any) -> bool:
    """The types of Anthropic's own tools end with a date."""
    return bool(nested(tool, "input_schema")) or str(nested(tool, "type"))[-8:].isdecimal()


def in_form_of(endpoint: str, name: str, value: Any) -> Any:
    """A value in the form of any client API, as this endpoint has it. None if its form is unknown."""
    if name == "response_format":
        return _format(endpoint, value)
    if name == "tool_choice":
        return _tool_choice(endpoint, value)
    if name == "tools":
        tools = [_function(endpoint, each) for each in value] if isinstance(value, list) else [None]
        return None if None in tools else tools
    if name == "service_tier" and value in ("default", "standard_only"):
        return "standard_only" if endpoint == "messages" else "default"
    if endpoint == "messages" and name == "stop" and isinstance(value, str):
        return [value]
    if endpoint == "messages" and name == "parallel_tool_calls":
        return not value
    return value


def _format(endpoint: str, given: Any) -> Any:
    """Messages get the form of Responses, which includes their own. So a translation loses nothing."""
    if given in ({"type": "text"}, {"type": "json_object"}):
        return given
    if nested(given, "type") != "json_schema":
        return None
    described = given.get("json_schema") or without_names(given, ("type",))
    if not isinstance(nested(described, "schema"), dict):
        return None
    if endpoint != "messages":
        described = {"name": "answer", **described}
    return {"type": "json_schema"} | ({"json_schema": described} if endpoint == "chat" else described)


def _tool_choice(endpoint: str, given: Any) -> Any:
    kind = nested(given, "type")
    for of_messages, of_openai in _CHOICES_OF_MESSAGES.items():
        if kind == of_messages or given == of_openai:
            return {"type": of_messages} if endpoint == "messages" else of_openai
    name = nested(given, "function", "name") or nested(given, "name")
    if kind not in ("function", "tool") or not name:
        return None
    if endpoint == "chat":
        return {"type": "function", "function": {"name": name}}
    return {"type": "tool" if endpoint == "messages" else "function", "name": name}


def _function(endpoint: str, tool: Any) -> Any:
    if nested(tool, "input_schema"):
        if endpoint == "messages":
            return tool
        function = {name: tool[name] for name in ("name", "description", "strict") if name in tool}
        function["parameters"] = tool["input_schema"]
    elif nested(tool, "type") == "function":
        function = tool["function"] if isinstance(tool.get("function"), dict) else without_names(tool, ("type",))
    else:
        return None
    if endpoint == "chat":
        return {"type": "function", "function": function}
    schema = function.get("parameters") or {"type": "object", "properties": {}}
    if endpoint == "messages":
        return without_names(function, ("parameters",)) | {"input_schema": schema}
    # Only in Responses is a tool strict unless it says otherwise.
    is_of_responses = "function" not in tool and "input_schema" not in tool
    return tool if is_of_responses else {"type": "function", "strict": False, **function, "parameters": schema}
