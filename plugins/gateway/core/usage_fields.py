"""Finds the counts in a provider's usage that the gateway does not know, and so cannot bill.

Each set has the members that `usage` reads, then those that cost nothing more: totals, their parts, and timings.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from plugins.gateway.core.providers import descriptions

OPENAI: Final = frozenset(
    {"prompt_tokens", "completion_tokens", "input_tokens", "output_tokens", "reasoning_tokens", "cache_write_tokens"}
    | {"prompt_tokens_details", "completion_tokens_details", "input_tokens_details", "output_tokens_details"}
    | {"input_token_details", "output_token_details", "cached_tokens_details", "cache_write_tokens_details"}
    | {"cached_tokens", "audio_tokens", "image_tokens", "video_tokens", "seconds"}
    | {"total_tokens", "text_tokens", "accepted_prediction_tokens", "rejected_prediction_tokens", "ttl_30m_tokens"}
)
ANTHROPIC: Final = frozenset(
    {"input_tokens", "output_tokens", "cache_read_input_tokens", "cache_creation_input_tokens", "iterations"}
    | {"cache_creation", "ephemeral_1h_input_tokens", "server_tool_use", "web_search_requests"}
    | {"output_tokens_details", "thinking_tokens"}
    | {"ephemeral_5m_input_tokens", "web_fetch_requests", "tool_search_requests", "total_tokens"}
)
GEMINI: Final = frozenset(
    {"promptTokenCount", "candidatesTokenCount", "thoughtsTokenCount", "cachedContentTokenCount", "tokenCount"}
    | {"toolUsePromptTokenCount", "promptTokensDetails", "candidatesTokensDetails", "cacheTokensDetails"}
    | {"totalTokenCount", "toolUsePromptTokensDetails"}
)
CONVERSE: Final = frozenset(
    {"inputTokens", "outputTokens", "cacheReadInputTokens", "cacheWriteInputTokens", "cacheDetails"}
    | {"totalTokens", "cacheReadInputTokenCount", "cacheWriteInputTokenCount"}
)
_NO_COUNTS: Final = ("cost", "_ms", "_time", "_duration", "latency", "_per_sec", "_per_second")
"""The endings of members that hold money or a speed."""


@dataclass(frozen=True, slots=True)
class OpenAiMembers:
    """The members of OpenAI's `usage` with those that any provider adds. `UsageForm` explains the fields."""

    known: frozenset[str]
    cached: tuple[str, ...]
    seconds: tuple[str, ...]
    costs: Mapping[str, Callable[[dict[str, Any]], int | None]]
    chunk_members: tuple[str, ...]


@cache
def openai_members() -> OpenAiMembers:
    forms = [each.usage for each in descriptions().values() if each.usage is not None]
    cached = [name for form in forms for name in form.cached]
    seconds = [name for form in forms for name in form.seconds]
    free = [name for form in forms for name in form.free]
    costs = {name: read for form in forms for name, read in form.costs.items()}
    return OpenAiMembers(
        known=OPENAI.union(cached, seconds, free, costs),
        cached=("cached_tokens", *cached),
        seconds=("seconds", *seconds),
        costs=costs,
        chunk_members=tuple(form.chunk_member for form in forms if form.chunk_member),
    )


def unknown_counts(usage: dict[str, Any], known: frozenset[str]) -> tuple[str, ...]:
    """The dotted paths of the unknown numbers other than zero. Inside an unknown member, every number is unknown."""
    found: tuple[str, ...] = ()
    for name, value in usage.items():
        if not value or (type(value) is int and name in known):
            continue
        for each in value if type(value) is list else (value,):
            if type(each) is dict:
                for path in unknown_counts(each, known if name in known else frozenset()):
                    found += (f"{name}.{path}",)
            elif type(each) in (int, float) and each and name not in known and not name.endswith(_NO_COUNTS):
                found += (name,)
    return found
