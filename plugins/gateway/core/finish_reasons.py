"""Says why a provider ended an answer, and makes the errors for answers that cannot go to the client."""

import re
from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.reading import Malformed, UpstreamError
from plugins.gateway.core.usage import Usage

MODEL_ERROR: Final = "model_error"
"""The type of an error that a prompt can cause. It says nothing about the provider's health."""
NAME_LENGTH_MAX: Final = 100
"""Of a provider's word in an error message."""
_REASONS: Final[Mapping[str, str]] = {
    **dict.fromkeys(("stop", "eos", "eos_token", "end", "end_turn", "stop_sequence", "complete", "completed"), "stop"),
    **dict.fromkeys(("normal", "stop_token", "stop_word", "end_of_turn", "end_of_text", "eot", "finished"), "stop"),
    **dict.fromkeys(("length", "max_tokens", "max_output_tokens", "model_length", "max_length"), "length"),
    **dict.fromkeys(("max_new_tokens", "token_limit", "context_length", "model_context_window_exceeded"), "length"),
    **dict.fromkeys(("tool_calls", "tool_call", "tool_use"), "tool_calls"),
    "function_call": "function_call",
    **dict.fromkeys(("content_filter", "safety", "sensitive", "refusal", "recitation"), "content_filter"),
}
"""The finish reasons of OpenAI-compatible servers, and OpenAI's word for each."""
_OF_PROVIDER: Final[Mapping[str, int]] = {
    "error": 502,
    "abort": 502,
    "failed": 502,
    "cancelled": 502,
    "network_error": 502,
    "insufficient_system_resource": 503,
    "over_capacity": 503,
}
"""Reasons that are the provider's own failure, with the status of each."""
_FAILURE: Final = re.compile(r"error|abort|fail|cancel|time(d_)?out|^malformed_")
CACHED_REASONS: Final = frozenset({"stop", "length", "tool_calls", "function_call"})
"""The finish reasons of answers that may be cached."""
_WEIGHTS: Final = {None: -2, "": -2, "stop": -1, "end": -1, "tool_calls": -1, "content_filter": 1, "filter": 1}


class MalformedOutput(UpstreamError, Malformed):
    """The provider says that its model's output is unusable."""


def finish_reason_of(given: Any) -> str | None:
    """OpenAI's word for a finish reason, or an unknown reason unchanged. None if the provider broke the answer off."""
    name = str(given).lower()
    if name in _REASONS:
        return _REASONS[name]
    return None if name in _OF_PROVIDER or _FAILURE.search(name) else str(given)


def overrules(later: str, earlier: str | None) -> bool:
    """Whether a second reason replaces the first. An answer that was blocked or cut short stays so."""
    return _WEIGHTS.get(later, 0) > _WEIGHTS.get(earlier, 0)


def broken_off(reason: Any, usage: Usage | None = None) -> UpstreamError:
    """The error for an answer that ended for this reason before it was complete."""
    name = str(reason)[:NAME_LENGTH_MAX]
    status = _OF_PROVIDER.get(name)
    message = f"the provider broke off its answer: {name}"
    if name.lower().startswith("malformed_"):
        return MalformedOutput(message, code="upstream_malformed", type=MODEL_ERROR, usage=usage)
    kind = MODEL_ERROR if status is None else ""
    return UpstreamError(message, code="upstream_incomplete", type=kind, status=status or 502, usage=usage)


def untranslatable(kind: Any) -> UpstreamError:
    """The error for a part of an answer that the client's API cannot carry."""
    message = f"the answer has a part of type {str(kind)[:NAME_LENGTH_MAX]!r}, which cannot be translated"
    return UpstreamError(message, code="unsupported_content", type=MODEL_ERROR)
