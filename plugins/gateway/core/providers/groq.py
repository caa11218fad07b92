"""Groq. It refuses every member that it does not know, and reports the usage of a stream without being asked."""

from typing import Any, Final

from plugins.gateway.core.chat_fitting import functions_in, lacking, refuse_parts
from plugins.gateway.core.descriptions import (
    ChatVariant,
    Description,
    HintWording,
    ListForm,
    Rule,
    TraitRule,
    UsageForm,
    Wording,
)
from plugins.gateway.core.model_rules import NEWER_FEATURES, NEWER_HINTS, OF_ANSWERS, REASONING, Accepted
from plugins.gateway.core.needs import Need

TOOLS_MAX: Final = 128
_CHAT_TYPE: Final = "groq.types.chat.CompletionCreateParams"
_MODELS: Final = 'Groq, "Supported Models"'
_MODELS_AND_TYPE: Final = f"{_MODELS}, and {_CHAT_TYPE}"
_ONLY_TEXT: Final[frozenset[Need]] = frozenset(("images", "structured_output"))


def _fit_chat(body: dict[str, Any], left_out: list[str]) -> None:
    refuse_parts(body, "file", "input_audio")
    if len(functions_in(body)) > TOOLS_MAX:
        raise lacking(f"a list of more than {TOOLS_MAX} tools", "unsupported_parameter", "tools")
    is_json = (body.get("response_format") or {}).get("type") in ("json_object", "json_schema")
    if is_json and functions_in(body) and body.get("tool_choice") != "none":
        raise lacking("a JSON format beside tools", "unsupported_parameter", "response_format")
    for message in body["messages"]:
        # Groq, "OpenAI Compatibility": a name gives 400, although its SDK has the member.
        if message.get("role") != "function" and message.pop("name", None):
            left_out.append("messages.name")


def _without_thinking(output_max: int, lacks: frozenset[Need] = frozenset()) -> Accepted:
    return Accepted(
        dropped=("reasoning_format", "include_reasoning"),
        dropped_of_messages=REASONING,
        output_max=output_max,
        lacks=lacks,
    )


def _qwen(output_max: int, lacks: frozenset[Need] = frozenset()) -> Accepted:
    return Accepted(
        reasoning_member="reasoning",
        # Without this, the thoughts arrive inside the text, between <think> tags.
        when_translated={"reasoning_format": "parsed"},
        thinks=True,
        output_max=output_max,
        lacks=lacks,
    )


_RULES: Final = (
    Rule(
        models=r"openai/gpt-oss",
        accepted=Accepted(
            reasoning_member="reasoning",
            without_thinking={"reasoning_effort": "low", "include_reasoning": False},
            thinks=True,
            output_max=65_536,
            lacks=frozenset(("images",)),
        ),
        source=_MODELS_AND_TYPE,
    ),
    Rule(models=r"qwen/qwen3-32b", accepted=_qwen(output_max=40_960, lacks=_ONLY_TEXT), source=_MODELS_AND_TYPE),
    Rule(models=r"qwen/qwen3\.[68]", accepted=_qwen(output_max=16_384), source=_MODELS_AND_TYPE),
    Rule(models=r"llama-3\.3-70b", accepted=_without_thinking(output_max=32_768, lacks=_ONLY_TEXT), source=_MODELS),
    Rule(models=r"llama-3\.1-8b", accepted=_without_thinking(output_max=131_072, lacks=_ONLY_TEXT), source=_MODELS),
    Rule(models=r"meta-llama/llama-4", accepted=_without_thinking(output_max=8192), source=_MODELS),
    Rule(models=r"meta-llama/llama-guard", accepted=_without_thinking(output_max=1024), source=_MODELS),
    Rule(
        models=r"meta-llama/llama-prompt-guard",
        accepted=_without_thinking(output_max=512, lacks=_ONLY_TEXT),
        source=_MODELS,
    ),
    Rule(
        models=r"moonshotai/kimi-k2-instruct",
        accepted=_without_thinking(output_max=16_384, lacks=frozenset(("images",))),
        source=_MODELS,
    ),
    Rule(
        models=r"(groq/)?compound",
        accepted=_without_thinking(output_max=8192, lacks=_ONLY_TEXT | {"tools"}),
        source=_MODELS,
    ),
    Rule(models=r"gemma2", accepted=_without_thinking(output_max=8192, lacks=_ONLY_TEXT), source=_MODELS),
    Rule(models=r"allam", accepted=_without_thinking(output_max=4096, lacks=_ONLY_TEXT), source=_MODELS),
    Rule(models="", accepted=Accepted(reasoning_member="reasoning"), source=_CHAT_TYPE),
)

DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://api.groq.com/openai/v1",
    key_variable="GROQ_API_KEY",
    position=60,
    source=_CHAT_TYPE,
    namespaced_models=("groq/compound", "groq/compound-mini"),
    accepted=Accepted(
        dropped=(*NEWER_HINTS, "metadata", "prediction", "prompt_cache_key", "include", "truncation"),
        refused=(*NEWER_FEATURES, "dimensions"),
        dropped_values={"service_tier": ("default", "scale", "priority", "fast", "ultrafast")},
        dropped_of_messages=OF_ANSWERS,
        apis=("chat",),
        lacks=frozenset(("audio", "files")),
        hosted_tools=("mcp", "browser_search", "code_interpreter"),
    ),
    rules=_RULES,
    has_own_engine=True,
    traits=(TraitRule(models="compound", trait="has_own_tools", source=f"`compound_custom` in {_CHAT_TYPE}"),),
    chat_variant=ChatVariant(fit=_fit_chat, source=f'Groq, "OpenAI Compatibility", and {_CHAT_TYPE}'),
    further_members=(),
    wordings=(
        Wording(meaning="quota", words=r"blocked_api_access|organization_restricted", source="Its 400"),
        Wording(
            meaning="generation",
            words=r"tool_use_failed|json_validate_failed|output_parse_failed",
            source="Its 400, or an event of a stream, after it has checked the model's output",
        ),
        Wording(
            meaning="context_length",
            words=r"reduce the length of the (messages|input|prompt)|request too large for model",
            source="Its 400 and 413",
        ),
        Wording(meaning="not_found", words=r"decommissioned", source="Its 400 model_decommissioned"),
        Wording(meaning="unsupported", words=r"property '[^']*' is unsupported", source="Its 400"),
    ),
    hint_wordings=(
        HintWording(words=r"{hint} (must be one of|is not supported|is unsupported)", source="Its 400: pluely#242"),
        HintWording(words=r"{hint} : (value|number)", source="Its 400 for a value that its schema lacks"),
    ),
    model_list=ListForm(window="context_window", output_max="max_completion_tokens", source='Groq, "Models"'),
    # The flex tier is full, and the request was cancelled.
    transient_statuses=(498, 499),
    capacity_statuses=(498,),
    usage=UsageForm(
        free=("queue_time", "prompt_time", "completion_time", "total_time"),
        chunk_member="x_groq",
        source="groq.types.CompletionUsage and groq.types.chat.ChatCompletionChunk",
    ),
    # groq.types.chat.ChatCompletionAssistantMessageParam. `reasoning_member` renames the second.
    message_members=("reasoning", "reasoning_content"),
)
