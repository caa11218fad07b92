"""Classifies provider errors when the status alone is not enough.

Each provider has its own words for an empty account, a wrong key, a prompt that is too long, a model that is gone, and
a parameter that it does not have. All of these mean that this target cannot answer, and another one may. The words are
those of the providers' documentation and of their answers.
"""

import re
from typing import Final, Literal

Meaning = Literal["quota", "auth", "context_length", "not_found", "unsupported", "refused"]

_MEANINGS: Final[tuple[tuple[Meaning, str], ...]] = (
    # Anthropic (400, 402 billing_error), DeepSeek, OpenRouter, Mistral (402), xAI (403, 429), OpenAI's codes.
    (
        "quota",
        r"credit balance is too low|billing_error|insufficient[ _](balance|credits|funds|quota)"
        r"|credit_balance_exhausted|used all available credits|monthly spending limit|billing_hard_limit",
    ),
    # Gemini and xAI say it with 400.
    ("auth", r"api[ _]key not valid|api_key_invalid|incorrect api key|invalid api key|api key expired"),
    # OpenRouter says 403 of a prompt that its moderation refuses, xAI 403 of an answer.
    ("refused", r"requires moderation|was flagged|violates usage guidelines"),
    # OpenAI, Azure, DeepSeek, Mistral, vLLM; Anthropic; Gemini; xAI; Groq; Together; llama.cpp.
    (
        "context_length",
        r"context_length_exceeded|string_above_max_length|maximum context length|prompt is too long"
        r"|exceeds the maximum number of tokens|maximum prompt length|reduce the length of the (messages|input|prompt)"
        r"|`inputs` tokens|exceeds the available context|exceed_context_size|request too large for model",
    ),
    # Groq (400 model_decommissioned), Mistral (400 invalid_model), DeepSeek (400), OpenRouter (400), xAI (400).
    (
        "not_found",
        r"model_not_found|decommissioned|invalid[_ ]model|model not exist|not a valid model"
        r"|model\b.{0,120}\b(does not exist|not found|has been (deprecated|retired|removed))|no endpoints found",
    ),
    # OpenAI (400 unsupported_parameter, unsupported_value); Mistral (422 extra_forbidden); Anthropic; Gemini; xAI;
    # Groq; Ollama, of tools and images.
    (
        "unsupported",
        r"unsupported[_ ](parameter|value|content)|unknown_parameter|unrecognized request argument"
        r"|extra_forbidden|extra inputs are not permitted|unknown name \"|argument not supported|does not support"
        r"|\b(not supported|unsupported|deprecated|not enabled) (for|with|by|on|in) |property '[^']*' is unsupported",
    ),
)
_RULES: Final = tuple((meaning, re.compile(words, re.IGNORECASE)) for meaning, words in _MEANINGS)
_BY_STATUS: Final[dict[int, Meaning]] = {
    401: "auth",
    402: "quota",
    403: "auth",
    404: "not_found",
    410: "not_found",
    413: "context_length",
    422: "unsupported",
}
_RETRY_DELAY: Final = re.compile(rb'"retryDelay"\s*:\s*"(\d{1,6}(?:\.\d{1,9})?)s"')


def meaning_of(status: int, *said: str | None) -> Meaning | None:
    """Classify a 400 to 422 error by code, type and message. None means the request itself is invalid."""
    if status == 429:
        # Google's words for a limit a minute are those of others for an empty account: only codes tell them apart.
        said = said[:-1]
    text = " ".join(filter(None, said))
    found = next((meaning for meaning, words in _RULES if words.search(text)), None)
    if status in (401, 403) and found not in ("quota", "refused"):
        return "auth"
    return found or _BY_STATUS.get(status)


def retry_delay_s(content: bytes) -> float | None:
    """When to come back by the body of an error, where Google says it (google.rpc.RetryInfo)."""
    found = _RETRY_DELAY.search(content)
    return float(found[1]) if found else None
