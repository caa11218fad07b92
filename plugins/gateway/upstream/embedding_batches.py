"""Splits a large embedding request into batches, and joins their results."""

import math
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

import trio
from pydantic_core import from_json, to_json

from plugins.gateway.core.dialects.vertex_embeddings import batch_limit_of
from plugins.gateway.core.reading import Whole
from plugins.gateway.core.usage import Usage, estimate_tokens
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import Attempt, Call, Unused
from plugins.gateway.upstream.response import UpstreamResponse

_Ask = Callable[[Call, Target, Attempt], Awaitable[UpstreamResponse]]


def batches_for(call: Call, target: Target) -> list[Call]:
    """`batches_of` with the target's limits."""
    if target.provider.vertex is not None:
        limit = batch_limit_of(target.published[1])
        return batches_of(call, limit.texts_max, limit.bytes_max)
    return [] if target.accepted is None else batches_of(call, target.accepted.batch_max)


def batches_of(call: Call, batch_max: int | None, bytes_max: float = math.inf) -> list[Call]:
    """Split an embeddings call into batches. Empty if the call needs no splitting."""
    texts = call.body.get("input")
    if call.endpoint != "embeddings" or batch_max is None or not isinstance(texts, list) or not texts:
        return []
    if isinstance(texts[0], int):
        # One text, as its tokens.
        return []
    parts = _split(texts, batch_max, bytes_max)
    if len(parts) == 1:
        return []
    return [
        replace(call, body=call.body | {"input": part}, raw=b"", prompt_tokens=estimate_tokens(len(to_json(part))))
        for part in parts
    ]


def _split(texts: list[Any], texts_max: int, bytes_max: float) -> list[list[Any]]:
    """A text above `bytes_max` gets a batch of its own."""
    parts: list[list[Any]] = []
    room = 0.0
    for text in texts:
        size = len(to_json(text)) if bytes_max < math.inf else 0
        if not parts or len(parts[-1]) >= texts_max or size > room:
            parts.append([])
            room = bytes_max
        parts[-1].append(text)
        room -= size
    return parts


async def embed_in_batches(call: Call, batches: list[Call], attempt: Attempt, ask: _Ask) -> UpstreamResponse:
    """Ask for one batch after the other. The answer is that of the last, with all embeddings in it."""
    target = attempt.target
    wholes: list[Whole] = []
    for batch in batches:
        try:
            opened = await ask(batch, target, attempt)
        except BaseException:
            for done, whole in zip(batches, wholes, strict=False):
                call.unused.append(Unused(target, whole.usage, prompt_tokens=done.prompt_tokens))
            raise
        assert opened.whole is not None, "embeddings are no stream"
        wholes.append(opened.whole)
        attempt.heard_s = trio.current_time()
        await opened.aclose()
    opened.whole = joined_embeddings(wholes)
    return opened


def joined_embeddings(wholes: list[Whole]) -> Whole:
    """One answer out of those to the batches, in their order."""
    documents = [from_json(whole.body) for whole in wholes]
    data = [item for document in documents for item in document["data"]]
    for index, item in enumerate(data):
        item["index"] = index
    counted = [whole.usage for whole in wholes if whole.usage is not None]
    usage = Usage(sum(each.input_tokens for each in counted), unknown=counted[0].unknown) if counted else None
    told = {"prompt_tokens": usage.input_tokens if usage else 0, "total_tokens": usage.input_tokens if usage else 0}
    return replace(wholes[0], body=to_json(documents[0] | {"data": data, "usage": told}), usage=usage)
