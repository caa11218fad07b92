"""Each finish reason, part and count in a provider's SDK reaches the client, or is refused by name.

The tables here say what each value means, according to the SDK's text. A value that an SDK gains fails the tests until
it has an entry.
"""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from anthropic import types as anthropic
from botocore.validate import ParamValidator
from google.genai import types as google
from groq.types import chat as groq
from mistralai.client import models as mistral
from openai.types import chat as openai
from openai.types import responses
from together.types import chat as together

from plugins.gateway.core.usage import Usage
from tests.plugins.gateway.sdk_types.answers import Answer, api_of, built
from tests.plugins.gateway.sdk_types.conversations import SPEAKERS
from tests.plugins.gateway.sdk_types.gateway import CLIENTS, Received, Target, received
from tests.plugins.gateway.sdk_types.request_types import bedrock
from tests.plugins.gateway.sdk_types.shapes import inside, members, numbers, problems, sample, values

OPENAI, ANTHROPIC, GEMINI, BEDROCK, GROQ, MISTRAL, TOGETHER = SPEAKERS
OF_CLIENTS = {
    "chat": (openai.ChatCompletion, openai.ChatCompletionChunk),
    "messages": (anthropic.Message, anthropic.RawMessageStreamEvent),
    "responses": (responses.Response, responses.ResponseStreamEvent),
}
"""The types of a whole answer and of an event."""
SOURCES: dict[str, tuple[Target, str, Any]] = {
    "openai chat": (Target("azure", "gpt-4o"), "completions", OF_CLIENTS["chat"]),
    "openai responses": (Target("openai", "gpt-5-pro"), "responses", OF_CLIENTS["responses"]),
    "anthropic": (ANTHROPIC, "messages", OF_CLIENTS["messages"]),
    "gemini": (GEMINI, "generateContent", (google.GenerateContentResponse,) * 2),
    "bedrock": (BEDROCK, "converse", None),
    "groq": (GROQ, "completions", (groq.ChatCompletion, groq.ChatCompletionChunk)),
    "mistral": (MISTRAL, "completions", (mistral.ChatCompletionResponse, mistral.CompletionChunk)),
    "together": (TOGETHER, "completions", (together.ChatCompletion, together.ChatCompletionChunk)),
}
MEANINGS = {
    "whole": "stop eos tool_calls function_call end_turn stop_sequence tool_use STOP completed",
    "limit": "length model_length max_tokens model_context_window_exceeded MAX_TOKENS incomplete:max_output_tokens",
    "unfinished": """content_filter refusal pause_turn guardrail_intervened content_filtered incomplete
        incomplete:content_filter incomplete:max_messages incomplete:steered SAFETY RECITATION LANGUAGE BLOCKLIST
        PROHIBITED_CONTENT SPII IMAGE_SAFETY IMAGE_PROHIBITED_CONTENT IMAGE_RECITATION ESCALATION MODEL_ARMOR
        CONTINUATION incomplete:reasoning_deadline_exceeded""",
    "broken": """error failed cancelled malformed_model_output malformed_tool_use OTHER IMAGE_OTHER NO_IMAGE
        MALFORMED_FUNCTION_CALL UNEXPECTED_TOOL_CALL TOO_MANY_TOOL_CALLS MISSING_THOUGHT_SIGNATURE MALFORMED_RESPONSE
        PUP_LIMITED_DISABLED abort insufficient_system_resource schema_enforcement_failed a_reason_of_tomorrow""",
    "none yet": "queued in_progress FINISH_REASON_UNSPECIFIED",
}
"""Only "whole" may look whole, and only "whole" and "limit" may be cached."""
MARK = "marked"
RECORDS = {"server_tool_use", "web_search_tool_result", "web_search_call", "toolCall", "toolResponse", "toolResult"}
"""Parts that record a search which the provider ran itself. Its findings arrive in the text."""
ATTRIBUTES = {
    *("thought", "thoughtSignature", "mediaResolution", "mediaProcessing", "videoMetadata", "partMetadata"),
    *("speechMetadata", "documentMetadata", "spreadsheetMetadata", "audioMetadata", "imageMetadata"),
}
"""Members of Gemini's parts that only describe another member."""
COUNTS = {
    "input": "prompt_tokens input_tokens promptTokenCount toolUsePromptTokenCount inputTokens",
    "output": "completion_tokens output_tokens candidatesTokenCount outputTokens",
    "input cached": "cache_read_input_tokens cacheReadInputTokens",
    "input written": "cache_creation_input_tokens cacheWriteInputTokens",
    "output reasoning": "thoughtsTokenCount",
    "cached": "cached_tokens cachedContentTokenCount prompt_cache_hit_tokens",
    "written": "cache_write_tokens",
    "reasoning": "reasoning_tokens thinking_tokens",
    "": """total_tokens totalTokens totalTokenCount tokenCount text_tokens audio_tokens image_tokens
        accepted_prediction_tokens rejected_prediction_tokens ttl_12h_tokens ttl_30m_tokens ephemeral_1h_input_tokens
        ephemeral_5m_input_tokens web_fetch_requests web_search_requests cacheDetails prompt_audio_seconds""",
}
"""The sums that each count adds to. The last ones are totals and breakdowns of others, or count no tokens."""


def meaning_of(word: str, table: dict[str, str]) -> str:
    found = [meaning for meaning, words in table.items() if word in words.split()]
    assert found, f"{word} is new: enter what it means"
    return found[0]


def deliveries(source: str, answer: Answer) -> Iterator[tuple[str, bool, Received]]:
    """The answer at each client, whole and streamed. What arrives has the types of the client's SDK."""
    target, api, _ = SOURCES[source]
    for client in CLIENTS:
        if api_of(target, client) == api:
            for stream in (False, True):
                yield client, stream, received(target, client, built(target, client, answer, stream=stream))


def check_types(client: str, stream: bool, got: Received) -> None:
    assert not [line for each in got.documents for line in problems(each, OF_CLIENTS[client][stream], allows_more=True)]


def looks_whole(got: Received) -> bool:
    """Whether the client's answer ends as a complete one does."""
    last = got.documents[-1] if got.documents else {}
    ends = ('"finish_reason": "stop"', '"finish_reason": "tool_calls"', '"finish_reason": "function_call"')
    ends += ('"stop_reason": "end_turn"', '"stop_reason": "tool_use"', '"stop_reason": "stop_sequence"')
    return any(end in got.text for end in ends) or last.get("response", last).get("status") == "completed"


def reasons_of(source: str) -> list[str]:
    _, api, shapes = SOURCES[source]
    if api == "completions":
        listed = [reason for shape in shapes for reason in values(shape, "choices.finish_reason")]
        # Those of vLLM and DeepSeek, which have no SDK.
        return [*dict.fromkeys(listed), "abort", "insufficient_system_resource", "a_reason_of_tomorrow"]
    if api == "responses":
        details = values(shapes[0], "incomplete_details.reason")
        return [*values(shapes[0], "status"), *(f"incomplete:{detail}" for detail in details)]
    if api == "converse":
        return [*bedrock().shape_for("StopReason").enum, "a_reason_of_tomorrow"]
    return [
        *values(shapes[0], "stop_reason" if api == "messages" else "candidates.finishReason"),
        "a_reason_of_tomorrow",
    ]


@pytest.mark.parametrize("source", SOURCES)
def test_an_agents_turn_arrives_in_the_types_of_the_clients_sdk(source: str) -> None:
    target, _, shapes = SOURCES[source]
    answer = Answer("Let me look.", "I need to look.", ("call_1", "call_2"))
    whole, events = (built(target, "messages", answer, stream=stream) for stream in (False, True))
    if shapes is None:
        checked = [(whole, "ConverseResponse"), *(({name: data}, "ConverseStreamOutput") for name, data in events)]
        assert not any(
            ParamValidator().validate(each, bedrock().shape_for(name)).has_errors() for each, name in checked
        )
    else:
        checked = [(whole, shapes[0]), *((data, shapes[1]) for _, data in events if data != "[DONE]")]
        assert not [line for each, shape in checked for line in problems(each, shape, allows_more=True)]
    for client, stream, got in deliveries(source, answer):
        check_types(client, stream, got)
        assert looks_whole(got), (client, stream)
        assert all(text in got.text for text in ("Let me look.", "sky")), (client, stream)
        assert "I need to look." in got.text or source.startswith("openai"), (client, stream)


@pytest.mark.parametrize("source", SOURCES)
def test_only_a_whole_answer_looks_whole(source: str) -> None:
    wrong = []
    for reason in reasons_of(source):
        meaning = meaning_of(reason, MEANINGS)
        for client, stream, got in deliveries(source, Answer(reason=reason)):
            is_passed_on = (client, SOURCES[source][1], reason) == ("chat", "completions", "a_reason_of_tomorrow")
            is_unchanged = client == SOURCES[source][1] or is_passed_on
            if not is_unchanged:
                check_types(client, stream, got)
            is_told = reason in got.text if got.error is None else reason in str(got.error).replace("failed", reason)
            checks = {
                "looks whole": looks_whole(got) == (meaning == "whole") or (meaning == "none yet" and not stream),
                "cached": got.is_cached == (meaning == "whole") or meaning == "limit",
                "error": meaning == "none yet" or (got.error is not None) == (meaning == "broken") or is_unchanged,
                "named": meaning != "broken" or is_told,
                "billed": meaning == "none yet" or (got.usage or Usage())[:2] == (100, 20),
            }
            wrong += [f"{reason} to {client}, {stream=}: {name}" for name, is_right in checks.items() if not is_right]
    assert not wrong


def parts_of(source: str) -> dict[str, Any]:
    """A sample of each kind of part, by its name."""
    _, api, shapes = SOURCES[source]
    if api == "converse":
        kinds = {*bedrock().shape_for("ContentBlock").members, *bedrock().shape_for("ContentBlockDelta").members}
        return {
            kind: {kind: {"name": MARK}}
            for kind in kinds - {"text", "toolUse", "reasoningContent", "citationsContent", "citation"}
        }
    if api == "generateContent":
        kinds = members(google.Part).keys() - ATTRIBUTES
        return {kind: {kind: MARK if kind == "text" else {"name": MARK}} for kind in kinds}
    path = {"completions": "choices.message.content", "messages": "content", "responses": "output"}[api]
    samples = [sample(shape, MARK) for shape in inside(shapes[0], path) if shape not in (str, type(None))]
    # The test of an agent's turn has these, with the deltas that carry them.
    return {
        each["type"]: each
        for each in samples
        if each["type"] not in ("reasoning", "tool_use") and each.get("signature") is None
    }


@pytest.mark.parametrize("source", ["openai responses", "anthropic", "gemini", "bedrock", "mistral"])
def test_every_kind_of_part_arrives_or_is_refused_by_name(source: str) -> None:
    lost = []
    for kind, part in parts_of(source).items():
        part = json.loads(json.dumps(part).replace('"reference_ids": [0]', f'"reference_ids": ["{MARK}"]'))
        part |= {"arguments": "{}"} if "arguments" in part else {}
        for client, stream, got in deliveries(source, Answer(parts=[part], calls=["call_1"])):
            if client != SOURCES[source][1]:
                check_types(client, stream, got)
            is_fine = MARK in got.text or kind in RECORDS if got.error is None else repr(kind) in str(got.error)
            lost += [] if is_fine else [f"{kind} to {client}, {stream=}: {got.error}"]
    assert not lost


def counts_of(source: str) -> list[str]:
    _, api, shapes = SOURCES[source]
    if api == "converse":
        return list(bedrock().shape_for("TokenUsage").members)
    [usage, *_] = inside(shapes[0], "usageMetadata" if api == "generateContent" else "usage")
    # Together's and DeepSeek's documentation has these.
    return [
        *numbers(usage),
        *(("cached_tokens", "reasoning_tokens", "prompt_cache_hit_tokens") if source == "together" else ()),
    ]


@pytest.mark.parametrize("source", SOURCES)
def test_every_count_reaches_the_bill_and_the_client(source: str) -> None:
    whole = built(SOURCES[source][0], "messages", Answer(), stream=False)
    wrong = []
    for path in counts_of(source):
        *holders, name = path.split(".")
        sums = meaning_of(name, COUNTS).split()
        if not sums:
            continue
        usage = holder = json.loads(json.dumps(whole.get("usage") or whole["usageMetadata"]))
        for each in holders:
            holder = holder.setdefault(each, {})
        holder[name] = holder.get(name, 0) + 11
        more = {each: 11 * (each in sums) for each in ("input", "output", "cached", "written", "reasoning")}
        billed = Usage(
            100 + more["input"], 20 + more["output"], more["cached"], False, more["written"], more["reasoning"]
        )
        for client, stream, got in deliveries(source, Answer(usage=usage)):
            is_shown = any(f": {number}" in got.text for number in (11, 111, 31))
            wrong += [] if got.usage == billed and is_shown else [f"{path} to {client}, {stream=}: {got.usage}"]
    assert not wrong
