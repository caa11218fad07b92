"""Maps single-value parameters between the APIs, using the names of Chat Completions.

A parameter without an equivalent is refused if it would change the answer. Otherwise it is left out, and a response
header names it.
"""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.translation.conversation import Api, Conversation, unsupported

_OF_BOTH: Final = (
    *("temperature", "top_p", "user", "metadata", "service_tier", "safety_identifier", "store", "moderation"),
    *("prompt_cache_key", "prompt_cache_retention", "prompt_cache_options"),
)
"""Settings with the same name in Chat Completions and Responses."""
PLACES: Final[Mapping[Api, Mapping[str, str]]] = {
    "chat": {name: name for name in (*_OF_BOTH, "max_tokens", "stop", "verbosity")},
    "responses": {
        "max_tokens": "max_output_tokens",
        "verbosity": "text.verbosity",
        **{name: name for name in _OF_BOTH},
    },
    "messages": {
        "max_tokens": "max_tokens",
        "temperature": "temperature",
        "top_p": "top_p",
        "top_k": "top_k",
        "stop": "stop_sequences",
        "user": "metadata.user_id",
        "safety_identifier": "metadata.user_id",
        "cache_control": "cache_control",
    },
    "gemini": {
        "max_tokens": "generationConfig.maxOutputTokens",
        "temperature": "generationConfig.temperature",
        "top_p": "generationConfig.topP",
        "top_k": "generationConfig.topK",
        "stop": "generationConfig.stopSequences",
        "seed": "generationConfig.seed",
        "presence_penalty": "generationConfig.presencePenalty",
        "frequency_penalty": "generationConfig.frequencyPenalty",
    },
    "converse": {
        "max_tokens": "inferenceConfig.maxTokens",
        "temperature": "inferenceConfig.temperature",
        "top_p": "inferenceConfig.topP",
        "stop": "inferenceConfig.stopSequences",
    },
}
"""The member of a request that a setting is, a dot for each level."""
_TIERS: Final[Mapping[tuple[Api, str], Mapping[str, Any]]] = {
    ("messages", "auto"): {"service_tier": "auto"},
    ("messages", "default"): {"service_tier": "standard_only"},
    ("gemini", "default"): {"serviceTier": "standard"},
    **{("gemini", tier): {"serviceTier": tier} for tier in ("flex", "priority")},
    **{("converse", tier): {"serviceTier": {"type": tier}} for tier in ("default", "flex", "priority", "reserved")},
}
CHANGES_ANSWER: Final = frozenset(
    (
        # Of Chat Completions.
        *("logprobs", "top_logprobs", "logit_bias", "n", "stop", "audio", "modalities", "prediction", "functions"),
        *("function_call", "moderation"),
        # Of Responses.
        *("background", "conversation", "previous_response_id", "prompt"),
        # Of Messages.
        *("container", "mcp_servers", "inference_geo", "thread"),
    )
)
_NOTHING: Final[Mapping[str, Any]] = {
    "n": 1,
    "modalities": ["text"],
    "function_call": "none",
    "thread": {"type": "create"},
}
"""Values that only request the default behaviour."""
RESPONSES_TOKENS_MIN: Final = 16
"""Responses refuse a lower limit. Claude Code tests a model with a limit of 1."""
_UP_TO_1: Final = ("temperature", "top_p")


def put_settings(conversation: Conversation, request: dict[str, Any], api: Api) -> None:
    """Write the settings into a request.

    Raises:
        ApiError: 400, one of them has no place there and would change the answer.
    """
    taken: dict[str, str] = {}
    for name, value in conversation.settings.items():
        if value is None:
            continue
        if name == "service_tier" and (tier := _TIERS.get((api, str(value)))):
            request.update(tier)
            continue
        place = PLACES[api].get(name)
        if place is None:
            _leave_out(conversation, name, value, api)
            continue
        if name == "stop" and isinstance(value, str):
            value = [value]
        elif name in _UP_TO_1 and api in ("messages", "converse") and value > 1:
            value = 1.0
            conversation.left_out.append(conversation.name_of(name))
        elif name == "max_tokens" and api == "responses" and value < RESPONSES_TOKENS_MIN:
            value = RESPONSES_TOKENS_MIN
            conversation.left_out.append(conversation.name_of(name))
        if place in taken and conversation.settings[taken[place]] != value:
            conversation.left_out.append(conversation.name_of(taken[place]))
        taken[place] = name
        holder, _, member = place.rpartition(".")
        (request.setdefault(holder, {}) if holder else request)[member] = value


def asks_for_something(name: str, value: Any) -> bool:
    """Whether a setting asks for more than the default behaviour."""
    return bool(value) and value != _NOTHING.get(name)


def _leave_out(conversation: Conversation, name: str, value: Any, api: Api) -> None:
    if not asks_for_something(name, value) and name != "seed":
        return
    if name in CHANGES_ANSWER:
        raise unsupported(conversation.name_of(name), api)
    conversation.left_out.append(conversation.name_of(name))
