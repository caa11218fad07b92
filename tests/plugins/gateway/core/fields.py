"""What becomes of each field of a request that is translated, found out by translating it."""

import json
from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import make_request
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.core.translation.conversation import Api

APIS: Final[Mapping[Api, tuple[str, str]]] = {
    "chat": ("Chat Completions", "gpt-4o-search-preview"),
    "responses": ("Responses", "gpt-5.6"),
    "messages": ("Messages", "claude-opus-4-5"),
    "gemini": ("Gemini", "gemini-2.5-flash"),
    "converse": ("Bedrock", "eu.anthropic.claude-opus-4-5-v1:0"),
}
"""The APIs of providers, each with a model that takes much."""
OURS: Final = frozenset(
    (
        *("model", "stream_options", "store", "background", "previous_response_id"),
        # Of Responses: the answer repeats them.
        *("metadata", "include"),
    )
)
"""What is asked of the gateway itself."""
PNG: Final = "data:image/png;base64,AAAA"
PDF: Final = "data:application/pdf;base64,AAAA"
SCHEMA: Final = {"type": "object", "properties": {}}
FUNCTION: Final = {"type": "function", "function": {"name": "look", "parameters": SCHEMA}}
TOOL: Final = {"type": "function", "name": "look", "parameters": SCHEMA}
CACHED: Final = {"type": "ephemeral"}


def _said(**message: Any) -> dict[str, Any]:
    return {"messages": [{"role": "user", "content": "hi"}, message]}


def _chat(part: dict[str, Any]) -> dict[str, Any]:
    return _said(role="user", content=[part])


def _item(**item: Any) -> dict[str, Any]:
    return {"input": [{"role": "user", "content": "hi"}, item]}


FIELDS: Final[Mapping[str, Mapping[str, Mapping[str, Any]]]] = {
    "chat": {
        "audio": {"audio": {"voice": "ash", "format": "wav"}},
        "frequency_penalty": {"frequency_penalty": 1},
        "function_call": {"function_call": "auto"},
        "functions": {"functions": [{"name": "look"}]},
        "logit_bias": {"logit_bias": {"1": 1}},
        "logprobs": {"logprobs": True},
        "max_completion_tokens": {"max_completion_tokens": 9},
        "max_tokens": {"max_tokens": 9},
        "messages: text": _said(role="user", content="you"),
        "messages: image_url": _chat({"type": "image_url", "image_url": {"url": PNG}}),
        "messages: file": _chat({"type": "file", "file": {"filename": "a.pdf", "file_data": PDF}}),
        "messages: input_audio": _chat({"type": "input_audio", "input_audio": {"data": "AAAA", "format": "wav"}}),
        "messages: cache_control": _chat({"type": "text", "text": "hi", "cache_control": CACHED}),
        "metadata": {"metadata": {"a": "b"}},
        "modalities": {"modalities": ["text", "audio"]},
        "moderation": {"moderation": {"model": "omni-moderation-latest"}},
        "n": {"n": 2},
        "parallel_tool_calls": {"tools": [FUNCTION], "parallel_tool_calls": False},
        "prediction": {"prediction": {"type": "content", "content": "x"}},
        "presence_penalty": {"presence_penalty": 1},
        "prompt_cache_key": {"prompt_cache_key": "x"},
        "prompt_cache_options": {"prompt_cache_options": {"mode": "explicit"}},
        "prompt_cache_retention": {"prompt_cache_retention": "24h"},
        "reasoning_effort": {"reasoning_effort": "high"},
        "response_format: json_object": {"response_format": {"type": "json_object"}},
        "response_format: json_schema": {
            "response_format": {"type": "json_schema", "json_schema": {"name": "a", "schema": SCHEMA}}
        },
        "safety_identifier": {"safety_identifier": "x"},
        "seed": {"seed": 1},
        "service_tier": {"service_tier": "default"},
        "stop": {"stop": "x"},
        "temperature": {"temperature": 0.5},
        "tool_choice": {"tools": [FUNCTION], "tool_choice": "required"},
        "tools: function": {"tools": [FUNCTION]},
        "tools: custom": {"tools": [{"type": "custom", "custom": {"name": "patch"}}]},
        "top_logprobs": {"top_logprobs": 2},
        "top_p": {"top_p": 0.5},
        "user": {"user": "x"},
        "verbosity": {"verbosity": "low"},
        "web_search_options": {"web_search_options": {}},
    },
    "responses": {
        "access_programs": {"access_programs": ["x"]},
        "background_options": {"background_options": {"x": 1}},
        "context_management": {"context_management": [{"type": "compaction"}]},
        "conversation": {"conversation": "conv_1"},
        "image": {"image": {"x": 1}},
        "input: text": _item(role="user", content="you"),
        "input: input_image": _item(role="user", content=[{"type": "input_image", "image_url": PNG}]),
        "input: input_file": _item(
            role="user", content=[{"type": "input_file", "filename": "a.pdf", "file_data": PDF}]
        ),
        "instructions": {"instructions": "Be brief."},
        "max_output_tokens": {"max_output_tokens": 9},
        "max_tool_calls": {"max_tool_calls": 3},
        "moderation": {"moderation": {"model": "omni-moderation-latest"}},
        "parallel_tool_calls": {"tools": [TOOL], "parallel_tool_calls": False},
        "prompt": {"prompt": {"id": "pmpt_1"}},
        "prompt_cache_key": {"prompt_cache_key": "x"},
        "prompt_cache_options": {"prompt_cache_options": {"mode": "explicit"}},
        "prompt_cache_retention": {"prompt_cache_retention": "24h"},
        "reasoning": {"reasoning": {"effort": "high"}},
        "safety_identifier": {"safety_identifier": "x"},
        "service_tier": {"service_tier": "default"},
        "storage_routing": {"storage_routing": "x"},
        "temperature": {"temperature": 0.5},
        "text.format: json_object": {"text": {"format": {"type": "json_object"}}},
        "text.format: json_schema": {"text": {"format": {"type": "json_schema", "name": "a", "schema": SCHEMA}}},
        "text.verbosity": {"text": {"verbosity": "low"}},
        "tool_choice": {"tools": [TOOL], "tool_choice": "required"},
        "tools: function": {"tools": [TOOL]},
        "tools: custom": {"tools": [{"type": "custom", "name": "patch"}]},
        "tools: namespace": {"tools": [{"type": "namespace", "name": "maps", "tools": [TOOL]}]},
        "tools: web_search": {"tools": [{"type": "web_search"}]},
        "tools: others": {"tools": [{"type": "file_search", "vector_store_ids": ["x"]}]},
        "top_logprobs": {"top_logprobs": 2},
        "top_p": {"top_p": 0.5},
        "truncation": {"truncation": "auto"},
        "user": {"user": "x"},
    },
    "messages": {
        "cache_control": {"cache_control": CACHED},
        "container": {"container": "x"},
        "diagnostics": {"diagnostics": {"x": 1}},
        "inference_geo": {"inference_geo": "us"},
        "max_tokens": {"max_tokens": 10},
        "messages: text": _said(role="user", content="you"),
        "messages: image": _chat(
            {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": "A"}}
        ),
        "messages: document": _chat(
            {"type": "document", "source": {"type": "base64", "media_type": "application/pdf", "data": "A"}}
        ),
        "messages: cache_control": _chat({"type": "text", "text": "hi", "cache_control": CACHED}),
        "metadata.user_id": {"metadata": {"user_id": "x"}},
        "output_config.effort": {"output_config": {"effort": "high"}},
        "output_config.format": {"output_config": {"format": {"type": "json_schema", "schema": SCHEMA}}},
        "service_tier": {"service_tier": "standard_only"},
        "speed": {"speed": "fast"},
        "stop_sequences": {"stop_sequences": ["x"]},
        "system": {"system": "Be brief."},
        "temperature": {"temperature": 0.5},
        "thinking": {"thinking": {"type": "enabled", "budget_tokens": 2000}},
        "tool_choice": {"tools": [{"name": "look", "input_schema": SCHEMA}], "tool_choice": {"type": "any"}},
        "tools: functions": {"tools": [{"name": "look", "input_schema": SCHEMA}]},
        "tools: web_search": {"tools": [{"type": "web_search_20250305", "name": "web_search"}]},
        "tools: others": {"tools": [{"type": "bash_20250124", "name": "bash"}]},
        "top_k": {"top_k": 5},
        "top_p": {"top_p": 0.5},
        "user_profile_id": {"user_profile_id": "x"},
        "workspace_id": {"workspace_id": "x"},
    },
}
"""Requests of each client API that have one field more than the least, by that field."""
_LEAST: Final[Mapping[str, dict[str, Any]]] = {
    "chat": {"messages": [{"role": "user", "content": "hi"}]},
    "responses": {"input": "hi"},
    "messages": {"messages": [{"role": "user", "content": "hi"}], "max_tokens": 9000},
}


def fate_of(endpoint: str, field: str, api: Api) -> str:
    """ "yes": it arrives; "left out": the answer's header names it; "refused": by its name. "lost" must never be."""
    body, model = _LEAST[endpoint], APIS[api][1]
    given = FIELDS[endpoint][field]
    # What a field needs beside it is no news.
    around: dict[str, Any] = {"tools": given["tools"]} if "tools" in given and not field.startswith("tools") else {}
    if field == "messages: cache_control":
        around = json.loads(json.dumps(given), object_hook=_without_marks)
    codec = TranslatingCodec(endpoint, api)
    before = make_request(codec, body | around, b"", model, stream=False)
    try:
        after = make_request(codec, body | given, b"", model, stream=False)
    except ApiError as error:
        name = field.partition(":")[0].partition(".")[0]
        return "refused" if error.code and error.param in (name, "messages", "input") else f"lost: {error}"
    if json.loads(after.content) != json.loads(before.content):
        return "yes"
    return "left out" if after.left_out else "lost"


def _without_marks(value: dict[str, Any]) -> dict[str, Any]:
    return {name: each for name, each in value.items() if name != "cache_control"}
