"""Rewrites a finished request of Anthropic's API for Claude at Vertex AI. The answers of both have one form."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from pydantic_core import from_json

from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.dialects.plain_messages import plain_messages
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.core.usage import nested
from plugins.gateway.core.vertex import Place

BETA_HEADER: Final = b"anthropic-beta"
_VERSION: Final = "vertex-2023-10-16"
"""Vertex AI's name for the version of Messages that the codecs write and read."""
_UNEXPECTED_BETAS: Final = re.compile(r"Unexpected value\(s\) (.+) for the `anthropic-beta` header")
_CHANGING_TURNS: Final = ("advanced-tool-use", "tool-search", "inline-tools", "mid-conversation", "per-turn-control")
"""The betas whose features `plain_messages` writes in an older form."""


@dataclass(frozen=True, slots=True)
class Betas:
    """The betas that Vertex AI gets, and those of the client that it has refused before."""

    sent: tuple[str, ...] = ()
    refused: tuple[str, ...] = ()

    def lacks(self, *prefixes: str) -> bool:
        return any(beta.startswith(prefixes) for beta in self.refused)


def betas_refused_in(message: str) -> list[str]:
    """The betas that an error of Vertex AI names as unknown."""
    found = _UNEXPECTED_BETAS.match(message)
    return re.findall(r"`([^`]+)`", found[1]) if found else []


def claude_at_vertex(outgoing: Outgoing, betas: Betas, model: str, place: Place) -> Outgoing:
    """Raises `ApiError` 400."""
    request = from_json(outgoing.content)
    _check(request)
    left_out = [*outgoing.left_out, *(f"anthropic-beta.{beta}" for beta in betas.refused)]
    for name in ("service_tier", "thread", "inference_geo"):
        if request.pop(name, None):
            left_out.append(name)
    request = _without_refused_features(request, betas, model, left_out)
    request["anthropic_version"] = _VERSION
    if outgoing.path.endswith("/count_tokens"):
        path = place.path_to_anthropic("count-tokens", "rawPredict")
    else:
        del request["model"]
        path = place.path_to_anthropic(model, "streamRawPredict" if request.get("stream") else "rawPredict")
    headers = ((BETA_HEADER, ",".join(betas.sent).encode()),) if betas.sent else ()
    named = tuple(dict.fromkeys(left_out))
    return Outgoing(path, normal_form(request), headers, named, outgoing.names, outgoing.aliases)


def _check(request: dict[str, Any]) -> None:
    if nested(request, "thread", "previous_message_id"):
        message = "Vertex AI keeps no thread. Send the whole conversation."
        raise ApiError(400, "unsupported_parameter", message, param="thread")
    if request.get("inference_geo") not in (None, "global"):
        message = "Vertex AI has no inference_geo. Use a provider with that google.location instead."
        raise ApiError(400, "unsupported_parameter", message, param="inference_geo")
    for block in _blocks(request):
        if nested(block, "source", "type") in ("url", "file"):
            message = "Claude at Vertex AI reads no URLs and no uploaded files. Send images and documents as base64."
            raise ApiError(400, "unsupported_content", message, param="messages")


def _without_refused_features(request: dict[str, Any], betas: Betas, model: str, left_out: list[str]) -> dict[str, Any]:
    """Vertex AI refuses the members of a beta that the request does not name."""
    if betas.lacks(*_CHANGING_TURNS):
        request = plain_messages(request, left_out, model)
    if betas.lacks("context-management") and request.pop("context_management", None):
        left_out.append("context_management")
    if betas.lacks("prompt-caching-scope"):
        for holder in (request, *(request.get("tools") or ()), *_blocks(request)):
            if nested(holder, "cache_control", "scope"):
                del holder["cache_control"]["scope"]
                left_out.append("cache_control.scope")
    return request


def _blocks(request: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """The blocks of the instructions, of the messages and of their tool results."""
    for message in ({"content": request.get("system")}, *(request.get("messages") or ())):
        for block in blocks_of(message):
            yield block
            yield from blocks_of(block)
