"""Requests of Amazon Bedrock's Converse, whatever the model behind it.

Shapes: the service's own model, API version 2023-09-30; what they hold as bytes is base64 in JSON, as in data URLs.
Converse's own members (guardrails, fields of single models) pass as they are when a client gives them.
"""

import re
from dataclasses import replace
from typing import Any, Final
from urllib.parse import quote

from pydantic_core import to_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.providers.bedrock import WITH_RESULT_STATUS, WITHOUT_CACHE, effort_fields
from plugins.gateway.core.providers.bedrock import WITHOUT_STRICT as WITHOUT_STRICT
from plugins.gateway.core.providers.bedrock import is_claude as is_claude
from plugins.gateway.core.translation.claude_rules import MODEL_FIELDS, settle_conversation, with_model_fields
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
    Turn,
    arguments_of,
    schema_of,
    unsupported,
)
from plugins.gateway.core.translation.converse_media import MediaBlocks, with_s3_documents_last
from plugins.gateway.core.translation.settings import put_settings
from plugins.gateway.core.translation.signatures import converse_block
from plugins.gateway.core.translation.turns import split_system
from plugins.gateway.core.translation.unwritten import changed_ids, changed_reasoning

_MODEL: Final = re.compile(r"[a-zA-Z0-9][a-zA-Z0-9._:/-]{0,2047}")
"""Ids of models and inference profiles, and ARNs."""
_NOT_OF_IDS: Final = re.compile(r"[^a-zA-Z0-9_.:-]")
TOOL_ID_LENGTH_MAX: Final = 64
_OWN: Final = ("guardrailConfig", "performanceConfig", "promptVariables", "requestMetadata", "serviceTier")
CLAUDE_FIELDS: Final = ("anthropic_beta", "top_k")
"""Settings for Claude that Converse has no member for."""
_METADATA: Final = re.compile(r"[a-zA-Z0-9\s:_@$#=/+,.-]{1,256}", re.ASCII)
METADATA_PAIRS_MAX: Final = 16


def path_of(model: str, operation: str) -> str:
    """The path of an operation on a model. Raises `ApiError` 404 for what can be no model's id."""
    if _MODEL.fullmatch(model) is None:
        raise ApiError(404, "model_not_found", f"{model[:200]!r} is not the id or ARN of a model", param="model")
    return f"/model/{quote(model, safe='')}/{operation}"


def write_converse(conversation: Conversation, model: str) -> dict[str, Any]:
    """The request of Converse. Raises `ApiError` 400."""
    if WITHOUT_CACHE.search(model):
        conversation.leave_out_cache()
    system, turns = split_system(conversation.turns, "amazon", model, conversation.left_out)
    tools = _tools(conversation, model)
    if not tools:
        turns = [_without_tools(turn, conversation.left_out) for turn in turns]
    elif not is_claude(model) and WITH_RESULT_STATUS not in model:
        for result in (part for turn in turns for part in turn.parts if isinstance(part, Result) and part.is_error):
            result.parts, result.is_error = [Text("Error:"), *result.parts], False
    settings = conversation.settings
    media = MediaBlocks()
    request: dict[str, Any] = {
        "messages": [
            {"role": turn.role, "content": _blocks(with_s3_documents_last(turn.parts), media)} for turn in turns
        ]
    }
    if system:
        request["system"] = _blocks(system, media)
    conversation.left_out += changed_ids(turns, _tool_id) + media.left_out
    request |= {name: value for name in _OWN if (value := settings.pop(name, None))}
    if "requestMetadata" not in request and is_metadata(settings.get("metadata")):
        request["requestMetadata"] = settings.pop("metadata")
    output = {} if conversation.format is None else _text_format(conversation.format, conversation)
    if is_claude(model):
        fields = _claude_fields(conversation, model, turns, output)
    else:
        fields = _reasoning_fields(conversation, model)
    more = conversation.settings.pop(MODEL_FIELDS, None) or {}
    put_settings(conversation, request, "converse")
    if conversation.is_parallel is False and tools and is_claude(model):
        fields["tool_choice"] = _one_call_at_a_time(tools.pop("toolChoice", {"auto": {}}))
    elif conversation.is_parallel is False and tools:
        conversation.left_out.append("parallel_tool_calls")
    if tools:
        request["toolConfig"] = tools
    if output:
        request["outputConfig"] = output
    if fields := fields | more:
        request[MODEL_FIELDS] = fields
    return request


def is_metadata(given: Any) -> bool:
    """Whether Converse takes this as `requestMetadata`."""
    if not isinstance(given, dict) or not 0 < len(given) <= METADATA_PAIRS_MAX:
        return False
    return all(isinstance(text, str) and _METADATA.fullmatch(text) for text in (*given, *given.values()))


def _without_tools(turn: Turn, left_out: list[str]) -> Turn:
    """The turn with its calls and results as text.

    Converse takes their blocks only beside tools that the model may call, and cannot forbid further calls.
    """
    if not any(isinstance(part, Call | Result) for part in turn.parts):
        return turn
    left_out.append("messages.tool_calls")
    parts: list[Part] = []
    for part in turn.parts:
        if isinstance(part, Call):
            parts.append(Text(f"[Tool call {part.id}: {part.name}({part.arguments})]", cache=part.cache))
        elif isinstance(part, Result):
            head = Text(f"[{'Error' if part.is_error else 'Result'} of tool call {part.call_id}]")
            said: list[Text | Media] = [head]
            said += [each for each in part.parts if not isinstance(each, Text) or each.text.strip()]
            if part.cache is not None:
                said[-1] = replace(said[-1], cache=part.cache)
            parts += said
        elif isinstance(part, Thought):
            # A thought is signed for the call that followed it.
            left_out.append("messages.extra_content")
        else:
            parts.append(part)
    return Turn(turn.role, parts)


def _text_format(form: Format, conversation: Conversation) -> dict[str, Any]:
    if form.schema is None:
        raise unsupported(conversation.name_of("response_format"), "converse")
    # The one schema that travels as text.
    schema = {"schema": to_json(form.schema).decode()}
    schema |= {name: value for name, value in (("name", form.name), ("description", form.description)) if value}
    return {"textFormat": {"type": "json_schema", "structure": {"jsonSchema": schema}}}


def _claude_fields(conversation: Conversation, model: str, turns: list[Turn], output: dict[str, Any]) -> dict[str, Any]:
    """Claude's own parameters. Its effort goes into `output`."""
    conversation.settings = with_model_fields(conversation.settings)
    claude = settle_conversation(conversation, model, turns)
    if claude.effort:
        output["effort"] = claude.effort
    fields = {name: conversation.settings.pop(name, None) for name in CLAUDE_FIELDS}
    fields["thinking"] = claude.thinking
    return {name: value for name, value in fields.items() if value not in (None, [])}


def _reasoning_fields(conversation: Conversation, model: str) -> dict[str, Any]:
    """How much to think, in the words of another family than Claude."""
    reasoning = conversation.reasoning
    if reasoning is None:
        return {}
    fields, effort = effort_fields(model, reasoning.effort)
    conversation.left_out += changed_reasoning(reasoning, effort)
    if "summary" in conversation.names and reasoning.is_shown:
        conversation.left_out.append("summary")
    return fields


def _blocks(parts: list[Part] | list[Text], media: MediaBlocks) -> list[dict[str, Any]]:
    blocks: list[dict[str, Any]] = []
    for part in parts:
        blocks.append(_block(part, media))
        if not isinstance(part, Thought):
            blocks += _cache_point(part)
    return blocks


def _block(part: Part, media: MediaBlocks) -> dict[str, Any]:
    if isinstance(part, Text):
        return {"text": part.text}
    if isinstance(part, Thought):
        return part.own or {"reasoningContent": converse_block(part)}
    if isinstance(part, Call):
        return {"toolUse": {"toolUseId": _tool_id(part.id), "name": part.name, "input": arguments_of(part)}}
    if isinstance(part, Result):
        inside = [_block(each, media) for each in part.parts if not isinstance(each, Text) or each.text.strip()]
        result = {"toolUseId": _tool_id(part.call_id), "content": inside}
        return {"toolResult": result | ({"status": "error"} if part.is_error else {})}
    return media.block(part)


def _cache_point(holder: Any) -> list[dict[str, Any]]:
    """Where the prompt's cache ends: a block of its own."""
    if holder.cache is None:
        return []
    ttl = holder.cache.get("ttl")
    return [{"cachePoint": {"type": "default"} | ({"ttl": ttl} if ttl in ("5m", "1h") else {})}]


def _tool_id(given: str) -> str:
    """The id of a call, which may be another provider's, in the letters that are allowed here."""
    return _NOT_OF_IDS.sub("_", given)[:TOOL_ID_LENGTH_MAX]


def _tools(conversation: Conversation, model: str) -> dict[str, Any]:
    conversation.keep_allowed_tools()
    choice = conversation.tool_choice
    if choice is not None and choice.mode == "none":
        conversation.keep_tools([])
    if not conversation.tools:
        return {}
    tools: list[dict[str, Any]] = []
    for tool in conversation.tools:
        if tool.kind == "web_search":
            conversation.leave_out_search("converse")
        else:
            tools += [_tool_spec(tool, can_be_strict=not WITHOUT_STRICT.search(model)), *_cache_point(tool)]
    made: dict[str, Any] = {"tools": tools}
    if choice is not None and choice.mode == "required":
        made["toolChoice"] = {"tool": {"name": choice.names[0]}} if choice.names else {"any": {}}
    return made if tools else {}


def _tool_spec(tool: Tool, *, can_be_strict: bool) -> dict[str, Any]:
    made: dict[str, Any] = {"name": tool.name, "inputSchema": {"json": schema_of(tool)}}
    if tool.is_strict and can_be_strict:
        made["strict"] = True
    return {"toolSpec": made | ({"description": tool.description} if tool.description else {})}


def _one_call_at_a_time(choice: dict[str, Any]) -> dict[str, Any]:
    """Disable parallel tool calls. Only Claude supports this, as part of its native tool choice."""
    [(kind, named)] = choice.items()
    return {"type": kind, "disable_parallel_tool_use": True, **named}
