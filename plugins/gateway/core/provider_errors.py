"""Classifies provider errors when the status alone is not enough.

An error that is not listed here goes to the next target too. The list decides the rest: whether the target is asked
again, whether the error counts for its breaker, and which error the client gets. The words are those of the providers'
documentation and of their answers.
"""

import re
from typing import Final, Literal

Meaning = Literal[
    "too_large", "quota", "auth", "context_length", "not_found", "unsupported", "refused", "generation", "invalid"
]

_TOO_LARGE: Final = r"request too large for .{0,200}per (min|day)|or fewer max_tokens"
_MEANINGS: Final[tuple[tuple[Meaning, str], ...]] = (
    # The request is larger than the account's whole limit: OpenAI (429), Groq (413), OpenRouter (402).
    ("too_large", _TOO_LARGE),
    # Anthropic (400, 402 billing_error), DeepSeek, OpenRouter, Mistral (402), xAI (403, 429), OpenAI's codes.
    (
        "quota",
        r"credit balance is too low|billing_error|insufficient[ _](balance|credits|funds|quota)"
        r"|credit_balance_exhausted|used all available credits|monthly spending limit|billing_hard_limit"
        r"|blocked_api_access|organization_restricted|specified (workspace )?api usage limits",
    ),
    # Gemini and xAI say it with 400.
    ("auth", r"api[ _]key not valid|api_key_invalid|incorrect api key|invalid[ _]api[ _]key|api key expired"),
    # Groq checks the model's output: 400, or an event of a stream. llama.cpp says it with 500.
    ("generation", r"tool_use_failed|json_validate_failed|output_parse_failed|failed to parse (input|tool call)"),
    # OpenRouter says 403 of a prompt that its moderation refuses, xAI 403 of an answer. Azure and OpenAI say 400.
    # Gemini says 403 of a file that it does not have, and Vertex AI of one in a bucket that it may not read.
    (
        "refused",
        r"requires moderation|was flagged|violates usage guidelines|content_filter|content_policy_violation"
        r"|permission to access the file|storage\.objects\.get",
    ),
    # OpenAI, Azure, DeepSeek, Mistral, vLLM; Anthropic; Gemini; xAI; Groq; Together (403); llama.cpp (400, 500).
    (
        "context_length",
        r"context_length_exceeded|string_above_max_length|maximum context length|prompt is too long"
        r"|exceeds the maximum number of tokens|maximum prompt length|reduce the length of the (messages|input|prompt)"
        r"|`inputs` tokens|exceeds the available context|exceed_context_size|request too large for model"
        r"|too large to process|must be less than the context length|exceeds the context length",
    ),
    # Groq (400 model_decommissioned), Mistral (400 invalid_model), DeepSeek (400), OpenRouter (400), xAI (400).
    (
        "not_found",
        r"model_not_found|decommissioned|invalid[_ ]model|model not exist|not a valid model"
        r"|model\b.{0,120}\b(does not exist|not found|has been (deprecated|retired|removed))|no endpoints found",
    ),
    # OpenAI (400 unsupported_parameter, unsupported_value); Mistral (422 extra_forbidden); Anthropic; Gemini; xAI;
    # Groq; Ollama and llama.cpp, of tools and images (400, 500, 501).
    (
        "unsupported",
        r"unsupported[_ ](parameter|value|content)|unknown_parameter|unrecognized request argument"
        r"|extra_forbidden|extra inputs are not permitted|unknown name \"|argument not supported|does not support"
        r"|\b(not supported|unsupported|deprecated|not enabled) (for|with|by|on|in) |property '[^']*' is unsupported"
        r"|input is not supported|not_supported_error|requires --\w|missing data required for image"
        r"|failed to (load|decode) image|jinja exception|failed to parse (grammar|messages|tools)",
    ),
    # No model answers a conversation without messages.
    ("invalid", r"'messages': empty array|messages: at least one message is required"),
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
    """Classify an error by code, type and message, in this order. None means that nothing more is known."""
    if status == 429 and not re.search(_TOO_LARGE, said[-1] or "", re.IGNORECASE):
        # Google's words for a limit per minute are those of others for an empty account: only codes tell them apart.
        said = said[:-1]
    text = " ".join(filter(None, said))
    found = next((meaning for meaning, words in _RULES if words.search(text)), None)
    if status in (401, 403) and found not in ("quota", "refused", "context_length"):
        return "auth"
    return found or _BY_STATUS.get(status)


def without_list(content: bytes) -> bytes:
    """The body of an error. Google's streaming methods put it into a list of one."""
    bare = content.strip()
    return bare[1:-1] if bare.startswith(b"[") and bare.endswith(b"]") else content


def retry_delay_s(content: bytes) -> float | None:
    """When to come back by the body of an error, where Google says it (google.rpc.RetryInfo)."""
    found = _RETRY_DELAY.search(content)
    return float(found[1]) if found else None
