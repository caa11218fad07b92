"""Says why a real provider would refuse the contents of a request. Pure.

The rules come from the errors of real providers, and share nothing with the gateway's own tables.
"""

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Any, Final

CONVERSE_CLAUDE_TOKENS: Final = 4096
"""Where Converse stops Claude if the request has no `maxTokens`."""
_SOUND_FILE: Final = re.compile(r"data:audio/|https?://.*\.(mp3|wav)$")
_BEFORE_XHIGH: Final = re.compile(r"claude-(3|[a-z]+-4-[0-6]\b)")


def objections(like: str, model: str, body: dict[str, Any]) -> Iterator[str]:
    """The messages with which the provider of this name would refuse the request."""
    if like in ("openai", "azure") and re.match(r"o\d|gpt-\d", model):
        yield from _of_openai(model, body)
        yield from _of_openai_items(objects_in(body.get("input")))
    if like in ("anthropic", "bedrock") and "claude" in model:
        yield from _of_claude(model, body)
    if like == "bedrock":
        yield from _of_converse_media(model, _parts(objects_in(body.get("messages"))))


def _of_openai(model: str, body: dict[str, Any]) -> Iterator[str]:
    messages = objects_in(body.get("messages"))
    if (body.get("temperature") or 0) < 0:
        yield "The temperature must be at least 0."
    if body.get("web_search_options") is not None and "search" not in model:
        yield "web_search_options is not supported with this model."
    if model.startswith("o1-mini") and any(each.get("role") in ("system", "developer") for each in messages):
        yield "This model does not support the roles system and developer."
    if "audio" not in model and any(part.get("type") == "input_audio" for part in _parts(messages)):
        yield "This model reads no sound."


def _of_openai_items(items: list[dict[str, Any]]) -> Iterator[str]:
    for part in _parts(items):
        if _SOUND_FILE.match(part.get("file_data") or part.get("file_url") or ""):
            yield "An input file cannot be sound."
    for item, following in pairwise(items):
        is_named_thought = item.get("type") == "reasoning" and item.get("id")
        if is_named_thought and following.get("role") == "assistant" and not following.get("id"):
            yield "A reasoning item with an id needs the item that followed it, with its id."


def _of_claude(model: str, body: dict[str, Any]) -> Iterator[str]:
    fields = body | (body.get("additionalModelRequestFields") or {})
    if (fields.get("output_config") or {}).get("effort") == "xhigh" and _BEFORE_XHIGH.search(model):
        yield "This model does not support the effort xhigh."
    budget = (fields.get("thinking") or {}).get("budget_tokens")
    limit = fields.get("max_tokens") or (body.get("inferenceConfig") or {}).get("maxTokens")
    # Without a limit, Sonnet 4.5 has accepted a budget of 10,000 tokens.
    if limit is None and "additionalModelRequestFields" in body and "sonnet-4-5" not in model:
        limit = CONVERSE_CLAUDE_TOKENS
    if budget and limit and budget >= limit:
        yield "The thinking budget must be below the token limit."


def _of_converse_media(model: str, blocks: list[dict[str, Any]]) -> Iterator[str]:
    in_results = _parts([block["toolResult"] for block in blocks if "toolResult" in block])
    if "claude" in model:
        if any("video" in block for block in blocks + in_results):
            yield "This model reads no video."
        if _has_s3(blocks + in_results, "image") or _has_s3(blocks, "document"):
            yield "This model reads no files from S3."
    if "nova" in model and (_has_s3(in_results, "document") or _has_s3(in_results, "video")):
        yield "A tool's result cannot have a document or a video from S3."


def _has_s3(blocks: list[dict[str, Any]], kind: str) -> bool:
    return any("s3Location" in block[kind]["source"] for block in blocks if kind in block)


def _parts(holders: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [part for holder in holders for part in objects_in(holder.get("content") or holder.get("output"))]


def objects_in(value: Any) -> list[dict[str, Any]]:
    """The objects in a value that should be a list of them."""
    return [item for item in value if isinstance(item, dict)] if isinstance(value, list) else []
