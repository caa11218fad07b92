"""Decides which requests have parts that a filter cannot read, or ask for an answer with such parts."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.provider_state import STATE_MEMBERS
from plugins.gateway.core.translation.namespaces import all_tools

UNSEEN: Final = {
    "media": "pictures, sound or files",
    "provider_state": "a conversation, prompt, container or file store that only the provider has",
    "tokens": "token numbers or logprobs",
    "media_endpoints": "the requests of this endpoint",
    "endpoint": "a form",
    "mcp": "MCP calls",
    "realtime": "Realtime sessions",
}
WITHOUT_TEXT: Final = frozenset({"embeddings", "moderations", *COUNTED})
"""The endpoints whose answers are only numbers."""
_MAKE_MEDIA: Final = frozenset({"audio/speech", "images/generations"})
READABLE: Final = frozenset(
    {"chat", "completions", "responses", "responses/compact", "messages", "rerank", *WITHOUT_TEXT, *_MAKE_MEDIA}
)


def unseen_in(endpoint: str, body: Mapping[str, Any], *, reads_answers: bool) -> Iterator[str]:
    """Keys of `UNSEEN`. `texts.Found` finds the media of the request itself."""
    tools = all_tools(body)
    has_store = any(tool.get("vector_store_ids") or isinstance(tool.get("container"), str) for tool in tools)
    if has_store or any(map(body.get, (*STATE_MEMBERS, "cached_content"))) or isinstance(body.get("prompt"), dict):
        yield "provider_state"
    if _has_numbers(body.get("input")) or _has_numbers(body.get("prompt")):
        yield "tokens"
    if not reads_answers:
        return
    # Completions sends the tokens for `logprobs: 0`, too.
    has_logprobs = body.get("logprobs") is not None and body["logprobs"] is not False
    if has_logprobs or body.get("top_logprobs") or "logprobs" in str(body.get("include")):
        yield "tokens"
    paints = any(tool.get("type") == "image_generation" for tool in tools)
    if paints or endpoint in _MAKE_MEDIA or (body.get("modalities") or ["text"]) != ["text"]:
        yield "media"


def _has_numbers(value: Any) -> bool:
    return any(map(_has_numbers, value)) if isinstance(value, list) else isinstance(value, int | float)
