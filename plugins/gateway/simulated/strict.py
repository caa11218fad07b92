"""Makes the simulated providers reject the requests that the real ones are documented to reject.

The rules are a sample from the providers' documentation, and share nothing with the gateway's own table. The full check
is in the tests, which compare requests with the types of the providers' SDKs.
"""

import re
from collections.abc import Iterator
from typing import Any, Final
from urllib.parse import unquote

from plugins.gateway.core.usage import estimate_tokens
from plugins.gateway.providers.published_prices import published_window
from plugins.gateway.simulated import deepseek, mistral
from plugins.gateway.simulated.content_rules import objections
from plugins.gateway.simulated.gemini_reading import SIGNS_CALLS, canonical

SMALL_BYTES: Final = 16 * 1024
"""A request up to this size fits into every model."""
BATCH_MAX: Final = 100
"""Texts that Gemini embeds in one request."""
_WITHOUT_PREFILL: Final = re.compile(r"gemini-(3\.5-flash-lite|3\.[6-9]|[4-9]|\d\d)")
_SAMPLING: Final = ("temperature", "top_p", "top_k", "topP", "presence_penalty", "frequency_penalty")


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
        if document := mistral.refusal(body):
            raise Refused(422, document)
    elif like == "gemini":
        _check_gemini(path, canonical(body))
    else:
        model = unquote(path.split("/")[2]) if like == "bedrock" else str(body.get("model"))
        for name in _refused(like, model, body):
            raise Refused(400, _error(like, name))
        own = deepseek.objections(body) if like == "deepseek" else ()
        for message in (*objections(like, model, body), *own):
            error = {"type": "error", "error": {"type": "invalid_request_error", "message": message}}
            raise Refused(400, {"message": message} if like == "bedrock" else error)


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
    given = {*body, *(body.get("inferenceConfig") or ())}
    sampling = [name for name in _SAMPLING if name in given]
    if like in ("openai", "azure") and re.match(r"o\d|gpt-[5-9]", model) and "chat" not in model:
        yield from given & {"max_tokens"}
        if not re.match(r"gpt-(5\.|[6-9])", model) or body.get("reasoning_effort") not in (None, "none"):
            yield from sampling
    elif like in ("openai", "azure") and model.startswith(("gpt-3", "gpt-4")):
        yield from given & {"reasoning_effort"}
    elif like in ("anthropic", "bedrock") and re.search(r"claude-[a-z]+-(4-[7-9]|[5-9])\b", model):
        yield from sampling
    elif like == "anthropic" and re.search(r"claude-[a-z]+-4-[156]\b", model):
        yield from given & {"top_p"} if "temperature" in given else ()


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


def _check_gemini(path: str, body: dict[str, Any]) -> None:
    model = path.rpartition("/")[2]
    if len(body.get("requests") or ()) > BATCH_MAX:
        raise _invalid(f"BatchEmbedContentsRequest.requests: at most {BATCH_MAX} requests can be in one batch")
    turns = body.get("contents") or ()
    if turns and turns[-1].get("role") == "model" and _WITHOUT_PREFILL.match(model):
        raise _invalid("Requests ending with a model turn are not supported.")
    for turn in turns if SIGNS_CALLS.match(model) else ():
        calls = [part for part in turn.get("parts") or () if "functionCall" in part]
        if calls and "thoughtSignature" not in calls[0]:
            raise _invalid("Function call is missing a thought_signature in functionCall parts.")


def _invalid(message: str) -> Refused:
    return Refused(400, {"error": {"code": 400, "message": message, "status": "INVALID_ARGUMENT"}})
