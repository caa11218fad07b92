"""What the gateway makes of the errors that providers document or are reported to send. Messages are shortened."""

import pytest
from pydantic_core import to_json

from plugins.gateway.core.dialects.bedrock_errors import EXCEPTION, raise_if_exception
from plugins.gateway.core.errors import failure_of_status
from plugins.gateway.core.reading import UpstreamError
from plugins.gateway.providers.provider import Provider
from plugins.gateway.upstream.response import failure_of

REFUSED = ("fallback", False)
"""The next target is asked. This one is not asked again, and stays healthy."""
BROKEN = ("retry", True)
BUSY = ("retry", False)
NO_ACCESS = ("fallback", True)
TOO_LARGE = "Request too large for model `m` in organization `o` on tokens per minute (TPM): Limit 6000, Requested 9000"

ERRORS: list[tuple[str, int, str | None, str, tuple[str, bool], str, int]] = [
    # Provider, status, code, message, consequence, cause, the client's status.
    ("groq", 400, "tool_use_failed", "Failed to call a function.", REFUSED, "generation", 400),
    ("groq", 400, "json_validate_failed", "Failed to generate JSON.", REFUSED, "generation", 400),
    ("groq", 502, "tool_use_failed", "tool call validation failed", REFUSED, "generation", 400),
    ("groq", 400, None, "`max_tokens` must be less than or equal to `8192`", REFUSED, "client_error", 400),
    ("groq", 400, None, "'messages.0' : property 'timestamp' is unsupported", REFUSED, "unsupported", 400),
    ("groq", 400, "blocked_api_access", "The spend limit is reached.", REFUSED, "quota", 429),
    ("groq", 401, "invalid_api_key", "Invalid API Key", NO_ACCESS, "auth", 502),
    ("groq", 403, "model_permission_blocked_org", "The model is blocked.", NO_ACCESS, "auth", 502),
    ("groq", 404, "model_not_found", "The model `m` does not exist", REFUSED, "not_found", 404),
    ("groq", 413, "rate_limit_exceeded", TOO_LARGE, REFUSED, "too_large", 413),
    ("groq", 413, "request_too_large", "Request Entity Too Large", REFUSED, "context_length", 413),
    ("groq", 422, None, "Unprocessable Entity", REFUSED, "unsupported", 422),
    ("groq", 424, None, "Failed Dependency", REFUSED, "client_error", 424),
    ("groq", 429, "rate_limit_exceeded", "Rate limit reached on tokens per minute (TPM)", BUSY, "rate_limit", 429),
    ("groq", 429, "rate_limit_exceeded", "Rate limit reached on tokens per day (TPD)", BUSY, "rate_limit", 429),
    ("groq", 498, "capacity_exceeded", "`flex` tier capacity exceeded", BUSY, "capacity", 503),
    ("groq", 499, None, "Request Cancelled", BROKEN, "server_error", 502),
    ("groq", 503, None, "Service Unavailable", BROKEN, "overloaded", 503),
    ("openai", 429, "rate_limit_exceeded", "Request too large for m on tokens per min", REFUSED, "too_large", 429),
    ("openai", 429, "insufficient_quota", "You exceeded your current quota", REFUSED, "quota", 429),
    ("openai", 400, "empty_array", "Invalid 'messages': empty array.", ("final", False), "invalid", 400),
    ("openai", 500, None, "The server had an error while processing your request.", BROKEN, "server_error", 500),
    ("azure", 400, "content_filter", "The response was filtered", REFUSED, "refused", 400),
    ("azure", 404, "DeploymentNotFound", "The API deployment does not exist.", REFUSED, "not_found", 404),
    ("anthropic", 400, None, "max_tokens: 99999 > 64000, which is the maximum", REFUSED, "client_error", 400),
    ("anthropic", 400, None, "You have reached your specified API usage limits.", REFUSED, "quota", 429),
    ("anthropic", 529, None, "Overloaded", BROKEN, "overloaded", 503),
    ("gemini", 400, None, "Gemini API free tier is not available in your country.", REFUSED, "client_error", 400),
    ("gemini", 403, None, "You do not have permission to access the File f", REFUSED, "refused", 403),
    ("gemini", 429, None, "You exceeded your current quota", BUSY, "rate_limit", 429),
    ("gemini", 504, None, "Deadline exceeded", BROKEN, "server_error", 504),
    ("mistral", 400, None, "Expected last role User or Tool but got assistant", REFUSED, "client_error", 400),
    ("mistral", 429, "3505", "Service tier capacity exceeded for this model.", BUSY, "rate_limit", 429),
    ("together", 403, None, "max_tokens must be less than the context length", REFUSED, "context_length", 403),
    ("together", 524, None, "Timeout", BROKEN, "server_error", 502),
    ("deepseek", 402, None, "Insufficient Balance", REFUSED, "quota", 429),
    ("deepseek", 400, None, "unknown variant `image_url`, expected `text`", REFUSED, "client_error", 400),
    ("xai", 403, None, "Content violates usage guidelines.", REFUSED, "refused", 403),
    ("openrouter", 402, None, "This request requires more credits, or fewer max_tokens.", REFUSED, "too_large", 402),
    ("openrouter", 403, None, "m requires moderation and your input was flagged", REFUSED, "refused", 403),
    ("openrouter", 408, None, "Your request timed out", BROKEN, "server_error", 502),
    ("openrouter", 503, None, "No provider meets your routing requirements", BUSY, "capacity", 503),
    ("llamacpp", 500, None, "image input is not supported - hint: provide the mmproj", REFUSED, "unsupported", 400),
    ("llamacpp", 500, None, "input (2001 tokens) is too large to process.", REFUSED, "context_length", 400),
    ("llamacpp", 500, None, "tools param requires --jinja flag", REFUSED, "unsupported", 400),
    ("llamacpp", 501, None, "This server does not support embeddings.", REFUSED, "unsupported", 400),
    ("llamacpp", 503, None, "Loading model", BROKEN, "overloaded", 503),
    ("vllm", 400, None, "m is not a multimodal model", REFUSED, "client_error", 400),
    ("ollama", 500, None, "this model is missing data required for image input", REFUSED, "unsupported", 400),
    ("a proxy", 500, None, "The model backend was not found, retry", BROKEN, "server_error", 500),
    ("a proxy", 307, None, "Temporary Redirect", REFUSED, "client_error", 502),
]


@pytest.mark.parametrize(("provider", "status", "code", "message", "consequence", "cause", "told"), ERRORS)
def test_each_error_has_its_consequence(
    provider: str, status: int, code: str | None, message: str, consequence: tuple[str, bool], cause: str, told: int
) -> None:
    failure = failure_of_status(provider, status, code=code, message=message, kind="", param=None, retry_after_s=None)
    assert ((failure.verdict, failure.counts), failure.cause, failure.error.status) == (consequence, cause, told)


TOO_LONG = [
    "Input is too long for requested model.",
    "The model returned the following errors: prompt is too long: 903884 tokens > 200000 maximum",
    "input length and `max_tokens` exceed context limit: 196395 + 64000 > 204698",
    "too many total text bytes: 17929476 > 16000000",
    "Input Tokens Exceeded: Number of input tokens exceeds maximum length.",
    "Too many input tokens. Max input tokens: 8192, request input token count: 9279",
    "Malformed input request: expected maxLength: 50000, actual: 52611",
    "Malformed input request: #/texts/41: expected maxLength: 2048, actual: 2500",
    "This model's maximum context length is 8192 tokens.",
    "prompt too long; exceeded max context length by 100918 tokens",
    "input length exceeds maximum context length",
    "the input length exceeds the context length",
    "the prompt is longer than the context length currently available to the model",
    "too many tokens: total number of tokens in the prompt cannot exceed 4081",
    "too many tokens: size limit exceeded by 11326 tokens.",
    "The decoder prompt (length 5951) is longer than the maximum model length of 4096.",
    "You passed 131073 input tokens. However, the model's context length is only 131072 tokens",
    "The input (516368 tokens) is longer than the model's context length (262144 tokens).",
    "Input id 0 has 9000 tokens, exceeding max 8192 tokens.",
    "Unable to submit request because the input token count is 3000 but the model supports up to 2048.",
    "Input length 131393 exceeds the maximum allowed input length of 131040 tokens.",
    "Your input exceeds the context window of this model.",
    "string_above_max_length Invalid 'messages[0].content': string too long.",
]
ORDINARY = [
    "The maximum tokens you requested exceeds the model limit of 4096.",
    "Malformed input request: #/tools/0/name: expected maxLength: 64, actual: 70",
    "Malformed input request: #/texts: expected maximum item count: 96, found: 100",
    "too many tokens: max tokens must be less than or equal to 4096",
    "string_above_max_length Invalid 'input[3].call_id': string too long.",
    "string_above_max_length Invalid 'user': string too long.",
]


@pytest.mark.parametrize("message", [*TOO_LONG, *ORDINARY])
def test_only_a_prompt_that_does_not_fit_is_a_context_error(message: str) -> None:
    failure = failure_of_status("a", 400, code=None, message=message, kind="", param=None, retry_after_s=None)
    assert (failure.error.code == "context_length_exceeded") == (message in TOO_LONG)
    assert (failure.verdict, failure.counts) == REFUSED


@pytest.mark.parametrize(
    ("name", "document", "code"),
    [
        ("validationException", {"message": TOO_LONG[2]}, "context_length_exceeded"),
        (
            "modelStreamErrorException",
            {"message": "Failed.", "originalMessage": TOO_LONG[4]},
            "context_length_exceeded",
        ),
        ("throttlingException", {"message": "Too many input tokens, please wait."}, "rate_limit_exceeded"),
    ],
)
def test_a_context_error_in_bedrocks_stream_has_the_same_code(name: str, document: dict[str, str], code: str) -> None:
    with pytest.raises(UpstreamError) as raised:
        raise_if_exception(EXCEPTION + name, to_json(document))
    assert failure_of(Provider("a", "bedrock", ""), raised.value).error.code == code
