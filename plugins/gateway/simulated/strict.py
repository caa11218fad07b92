"""Makes the simulated providers reject the requests that the real ones are documented to reject.

The parameter rules come from `core.accepted`. The other rules check the structure of a request.
"""

import re
from collections.abc import Iterator
from typing import Any, Final
from urllib.parse import unquote

from plugins.gateway.core.accepted import accepted_by
from plugins.gateway.core.usage import estimate_tokens
from plugins.gateway.providers.published_prices import published_window

SMALL_BYTES: Final = 16 * 1024
"""A request up to this size fits into every model."""
BATCH_MAX: Final = 100
"""Texts that Gemini embeds in one request."""
_MISTRAL: Final = re.compile(
    "model|messages|temperature|top_p|max_tokens|min_tokens|stream|stop|random_seed|metadata|response_format|tools"
    "|tool_choice|presence_penalty|frequency_penalty|n|prediction|parallel_tool_calls|prompt_mode|reasoning_effort"
    "|safe_prompt|guardrails|prompt_cache_key|input|output_dtype|output_dimension|encoding_format|prompt|suffix"
)
"""All members that Mistral's API has for Chat Completions, Completions and Embeddings."""
_OF_MESSAGES: Final = frozenset(("role", "content", "tool_calls", "tool_call_id", "name", "prefix"))


class Refused(Exception):
    """The provider takes no such request: its status, and the body of its answer."""

    def __init__(self, status: int, document: dict[str, Any]) -> None:
        super().__init__(status)
        self.status = status
        self.document = document


def check(like: str, path: str, body: dict[str, Any], size: int = 0) -> None:
    """Raise `Refused` for a request that the provider of this name would not take. `size` is in bytes."""
    if "form" in body:
        return
    if size > SMALL_BYTES:
        _check_length(like, str(body.get("model")), estimate_tokens(size))
    if like == "mistral":
        _check_mistral(body)
    elif like == "gemini":
        _check_gemini(path, body)
    else:
        model = unquote(path.split("/")[2]) if like == "bedrock" else str(body.get("model"))
        for name in _refused(like, model, body):
            raise Refused(400, _error(like, name))


def _check_length(like: str, model: str, tokens: int) -> None:
    window = published_window(like, model)
    if window is not None and tokens > window:
        message = f"prompt is too long: {tokens} tokens > {window} maximum"
        error = {"type": "invalid_request_error", "message": message}
        if like != "anthropic":
            message = f"This model's maximum context length is {window} tokens. Your messages resulted in {tokens}."
            error |= {"message": message, "code": "context_length_exceeded"}
        raise Refused(400, {"type": "error", "error": error})


def _refused(like: str, model: str, body: dict[str, Any]) -> Iterator[str]:
    """The parameters of a request that its model does not take."""
    row = accepted_by(like, model)
    if row is None:
        return
    thinks = body.get("reasoning_effort") not in (None, "none")
    names = (*row.renamed, *row.dropped, *(row.dropped_thinking if thinks else ()))
    yield from (name for name in names if name in body or name in (body.get("inferenceConfig") or {}))
    yield from (name for name, most in row.limited.items() if (body.get(name) or 0) > most)
    if row.one_of is not None and all(name in body for name in row.one_of):
        yield row.one_of[1]


def _error(like: str, name: str) -> dict[str, Any]:
    if like == "bedrock":
        return {"message": f"The model returned the following errors: `{name}` is deprecated for this model."}
    if like == "anthropic":
        error = {"type": "invalid_request_error", "message": f"`{name}` is deprecated for this model."}
        return {"type": "error", "error": error}
    message = f"Unsupported parameter: '{name}' is not supported with this model."
    return {
        "error": {"message": message, "type": "invalid_request_error", "param": name, "code": "unsupported_parameter"}
    }


def _check_mistral(body: dict[str, Any]) -> None:
    unknown: list[list[Any]] = [["body", name] for name in body if _MISTRAL.fullmatch(name) is None]
    for index, message in enumerate(body.get("messages") or ()):
        unknown += [["body", "messages", index, name] for name in message if name not in _OF_MESSAGES]
    for name in _refused("mistral", str(body.get("model")), body):
        unknown.append(["body", name])
    if unknown:
        detail = [{"type": "extra_forbidden", "loc": at, "msg": "Extra inputs are not permitted"} for at in unknown]
        document = {"object": "error", "message": {"detail": detail}, "type": "invalid_request_error"}
        raise Refused(422, document | {"param": None, "code": None})


def _check_gemini(path: str, body: dict[str, Any]) -> None:
    model = path.rpartition("/")[2]
    if len(body.get("requests") or ()) > BATCH_MAX:
        raise _invalid(f"BatchEmbedContentsRequest.requests: at most {BATCH_MAX} requests can be in one batch")
    for turn in body.get("contents") or () if re.match(r"gemini-([3-9]|\d\d)", model) else ():
        calls = [part for part in turn.get("parts") or () if "functionCall" in part]
        if calls and "thoughtSignature" not in calls[0]:
            raise _invalid("Function call is missing a thought_signature in functionCall parts.")


def _invalid(message: str) -> Refused:
    return Refused(400, {"error": {"code": 400, "message": message, "status": "INVALID_ARGUMENT"}})
