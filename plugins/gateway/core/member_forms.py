"""Where each client API has a parameter, and in which form. Parameters have the names of Chat Completions."""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.tables import Path, without_names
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
"""By endpoint. Tools come before the parameters that need them. `reasoning_overrides` has the effort and `thinking`."""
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
