"""Each field of the SDKs' requests and usages is billed, or is listed here with the reason why it is not.

A new version of an SDK fails these tests with the names of its new fields. Find out what each costs before you list it.
"""

from collections.abc import Iterator
from typing import Any

import pytest
from anthropic import types as anthropic
from anthropic.types import beta
from google.genai import types as google
from groq.types import CompletionUsage as GroqUsage
from mistralai.client.models import UsageInfo
from openai import types as openai
from openai.types import audio, chat, images_response, realtime, responses

from plugins.gateway.batch.routes import NewBatch
from plugins.gateway.core.estimate import has_unseen_input
from plugins.gateway.core.usage import usage_of_anthropic, usage_of_converse, usage_of_gemini, usage_of_openai
from tests.plugins.gateway.sdk_types.shapes import choices, inside, is_object, members, values

USAGES: dict[str, tuple[Any, dict[str, int], list[Any]]] = {
    "openai": (
        usage_of_openai,
        {"input_tokens": 100, "output_tokens": 50},
        [
            *(openai.CompletionUsage, responses.ResponseUsage, images_response.Usage, realtime.RealtimeResponseUsage),
            *(*inside(audio.Transcription, "usage"), *inside(openai.CreateEmbeddingResponse, "usage")),
            *(GroqUsage, UsageInfo),
        ],
    ),
    "anthropic": (
        usage_of_anthropic,
        {"input_tokens": 100},
        [anthropic.Usage, anthropic.MessageDeltaUsage, beta.BetaUsage, beta.BetaMessageDeltaUsage],
    ),
    "gemini": (usage_of_gemini, {"promptTokenCount": 100}, [google.GenerateContentResponseUsageMetadata]),
    "bedrock": (usage_of_converse, {"inputTokens": 100}, []),
}
UNBILLED = {
    "a sum of billed counts": "total_tokens totalTokenCount",
    "a part of a billed count, at its price": """text_tokens accepted_prediction_tokens rejected_prediction_tokens
        ttl_30m_tokens ephemeral_5m_input_tokens toolUsePromptTokensDetails""",
    "free": "web_fetch_requests",
    "a timing": "queue_time prompt_time completion_time total_time",
    "the counts show what it says": "type fallback_credit",
}
ESTIMATED = {"ttl_12h_tokens": "the price list has no such price"}

REQUESTS = (
    *(chat.CompletionCreateParams, responses.ResponseCreateParams, responses.ResponseCompactParams),
    *(openai.CompletionCreateParams, openai.EmbeddingCreateParams, openai.ModerationCreateParams),
    *(openai.ImageGenerateParams, openai.ImageEditParams),
    *(audio.SpeechCreateParams, audio.TranscriptionCreateParams, audio.TranslationCreateParams),
    *(anthropic.MessageCreateParams, beta.MessageCreateParams, google.GenerateContentConfig),
)
FIELDS = {
    "chooses the price": "model service_tier speed inference_geo serviceTier",
    "is reserved as input": """messages input prompt instructions system suffix tools functions prediction file image
        mask markup response_format text output_config keywords known_speaker_names known_speaker_references
        systemInstruction responseJsonSchema responseSchema previous_response_id encrypted_edit_state""",
    "bounds the reserved output": "max_tokens max_completion_tokens max_output_tokens n best_of maxOutputTokens",
    "reserves the whole window": """conversation thread container mcp_servers web_search_options images
        previous_request_id resumption""",
    "reserves a second pass": "context_management",
    "makes the bill an estimate": "svg",
    "is refused to a key with a budget": "fallbacks",
    "changes only counts that the usage reports": """audio modalities reasoning reasoning_effort thinking verbosity
        cache_control prompt_cache_key prompt_cache_options prompt_cache_retention max_tool_calls truncation compaction
        fallback_credit_token quality size complexity frame_count partial_images input_fidelity chunking_strategy
        thinkingConfig candidateCount""",
    "shapes the answer at no cost": """temperature top_p frequency_penalty presence_penalty logit_bias logprobs
        top_logprobs seed stop stop_sequences echo tool_choice function_call parallel_tool_calls include dimensions
        encoding_format moderation output_compression output_format style frame_duration_ms voice language languages
        timestamp_granularities frequencyPenalty presencePenalty responseLogprobs responseMimeType stopSequences
        toolConfig topK topP safetySettings""",
    "concerns delivery or records": """stream stream_options stream_format background background_options store
        storage_routing metadata user safety_identifier access_programs betas diagnostics server_timeout_minutes""",
    "chooses who pays the provider; the key is billed in any case": "billing_policy user_profile_id workspace_id",
    "is not part of a translated request to Gemini": """audioTimestamp audioTranscriptionConfig automaticContinuation
        automaticFunctionCalling cacheControl cachedContent continuationToken enableEnhancedCivicAnswers
        generationOutputConfig httpOptions imageConfig labels mediaResolution modelArmorConfig modelSelectionConfig
        responseModalities routingConfig shouldReturnHttpResponse speechConfig""",
}
TOOLS = {
    "costs only tokens that the usage reports": """function custom namespace local_shell apply_patch bash text_editor
        computer computer_use_preview computer_toolset browser_toolset memory wait mcp mcp_toolset web_fetch tool_search
        tool_search_tool_bm25 tool_search_tool_regex programmatic_tool_calling clear_tool_uses clear_thinking
        clock video_read""",
    "has a fee that is billed": "web_search web_search_preview file_search",
    "is billed from `iterations`": "advisor compact",
    "makes the bill an estimate": "code_interpreter image_generation shell",
    "is sold by the container's hours, which no answer reports": "code_execution",
}


def listed(table: dict[str, str]) -> set[str]:
    return {name for names in table.values() for name in names.split()}


def leaves(shape: Any) -> Iterator[tuple[tuple[str, ...], Any]]:
    for name in members(shape) if is_object(shape) else ():
        for kind in inside(shape, name):
            if is_object(kind):
                yield from (((name, *path), leaf) for path, leaf in leaves(kind))
            elif kind is not type(None):
                yield (name,), kind


def holding(path: tuple[str, ...], value: Any) -> Any:
    for name in reversed(path):
        if name == "iterations":
            value = [{"type": "compaction", **value}]
        elif name.endswith("TokensDetails"):
            value = [{"modality": "AUDIO", "tokenCount": 1, **value}]
        value = {name: value}
    return value


@pytest.mark.parametrize("api", ["openai", "anthropic", "gemini"])
def test_each_field_of_a_usage_is_billed_or_listed(api: str) -> None:
    read, least, shapes = USAGES[api]
    for path, kind in {leaf for shape in shapes for leaf in leaves(shape)}:
        samples = (kind(7), kind(9)) if kind in (int, float) else ("audio", "image")
        if path == ("trafficType",):
            samples = ("ON_DEMAND_FLEX", "ON_DEMAND_PRIORITY")
        one, other = (read(least | holding(path, value)) for value in samples)
        assert bool(one.unknown) == (path[-1] in ESTIMATED), path
        assert (one != other) == listed(UNBILLED).union(ESTIMATED).isdisjoint(path), path


def test_each_kind_of_iteration_is_known() -> None:
    for kind in values(beta.BetaUsage, "iterations.type"):
        usage = usage_of_anthropic({"input_tokens": 1, "iterations": [{"type": kind, "input_tokens": 1}]})
        assert usage is not None
        assert not usage.unknown


@pytest.mark.parametrize("api", USAGES)
def test_an_unknown_count_is_found_at_any_depth(api: str) -> None:
    read, least, _ = USAGES[api]
    harmless = {"zero": 0, "none": None, "flag": True, "word": "x", "table": {"zero": 0, "wait_ms": 5}, "list": [0]}
    assert read(least | harmless) == read(least)
    name = next(iter(least))
    new = {"a": 1, "b": 0.5, "c": {name: 1}, "d": [{"e": 1}]}
    assert read(least | new).unknown == ("a", "b", f"c.{name}", "d.e")


@pytest.mark.parametrize("name", FIELDS["reserves the whole window"].split())
def test_a_field_that_names_input_elsewhere_reserves_the_whole_window(name: str) -> None:
    assert has_unseen_input({name: {"token": "x"}})
    assert not has_unseen_input({name: None})


def test_a_turn_that_only_may_be_resumed_reserves_its_own_length() -> None:
    assert not has_unseen_input({"resumption": {"type": "enabled"}})


def test_each_field_and_tool_of_a_request_is_listed() -> None:
    assert not {name for shape in REQUESTS for each in choices(shape) for name in members(each)} - listed(FIELDS)
    with_tools = (chat.CompletionCreateParams, responses.ResponseCreateParams, beta.MessageCreateParams)
    kinds = [kind for shape in with_tools for kind in values(shape, "tools.type")]
    kinds += values(beta.MessageCreateParams, "context_management.edits.type")
    assert not {kind.partition("_20")[0] for kind in kinds} - listed(TOOLS)
    with_model = [tool for shape in with_tools for tool in inside(shape, "tools") if "model" in members(tool)]
    assert {values(tool, "type")[0].partition("_20")[0] for tool in with_model} == {"advisor", "image_generation"}
    tiers = {tier for shape in with_tools for tier in values(shape, "service_tier")}
    assert tiers <= {"auto", "default", "standard_only", "flex", "scale", "priority", "fast", "ultrafast"}
    assert members(openai.BatchCreateParams).keys() <= NewBatch.model_fields.keys()
