"""Splits a large embedding request into batches, keeps the finished ones across attempts, and joins them."""

import math
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

import trio
from pydantic_core import to_json

from plugins.gateway.core.reading import Whole, parse_object
from plugins.gateway.core.usage import Usage, estimate_tokens
from plugins.gateway.core.vectors import embeddings_json
from plugins.gateway.large_work import LARGE_BYTES, computed
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import Attempt, AttemptFailed, Call, Unused
from plugins.gateway.upstream.response import UpstreamResponse

_Ask = Callable[[Call, Target, Attempt], Awaitable[UpstreamResponse]]


def batches_for(call: Call, target: Target) -> list[Call]:
    """`batches_of` with the target's limits."""
    accepted = target.accepted
    if accepted is None or accepted.batch_max is None:
        return []
    return batches_of(call, accepted.batch_max, accepted.batch_bytes_max)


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
    return [_batch(call, part) for part in parts]


def _batch(call: Call, texts: list[Any]) -> Call:
    """A batch has its own `shortened`, or the size of the last batch would limit the whole call's estimate."""
    tokens = estimate_tokens(len(to_json(texts)))
    return replace(call, body=call.body | {"input": texts}, raw=b"", prompt_tokens=tokens, shortened={})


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
    """Ask for each batch that the target has not answered yet. The last response gets all embeddings.

    After a failure or a cancellation, the finished batches wait in `call.unused`. The next attempt at the same target
    takes them from there. If there is none, they are billed when the call ends.
    """
    target = attempt.target
    wholes = _take_finished(call, target)
    finished_before = len(wholes)
    try:
        for batch in batches[finished_before:]:
            opened = await ask(batch, target, attempt)
            assert opened.whole is not None, "embeddings are no stream"
            attempt.heard_s = trio.current_time()
            wholes.append(opened.whole)
            await opened.aclose()
    except BaseException as error:
        if wholes:
            tokens = sum(batch.prompt_tokens for batch in batches[: len(wholes)])
            call.unused.append(Unused(target, _usage_of_all(wholes), prompt_tokens=tokens, batches=tuple(wholes)))
        attempt.has_progressed |= len(wholes) > finished_before
        if attempt.has_progressed and isinstance(error, AttemptFailed):
            # A target that has just answered is not down.
            error.failure = replace(error.failure, counts=False)
        raise
    # A cancellation here would lose batches that are paid for.
    with trio.CancelScope(shield=True):
        opened.whole = await computed(sum(len(each.body) for each in wholes) > LARGE_BYTES, joined_embeddings, wholes)
    return opened


def _take_finished(call: Call, target: Target) -> list[Whole]:
    """Only the same target's batches: the vectors of another model do not compare with its own."""
    for index, unused in enumerate(call.unused):
        if unused.batches and unused.target is target:
            del call.unused[index]
            return list(unused.batches)
    return []


def joined_embeddings(wholes: list[Whole]) -> Whole:
    """One answer out of those to the batches, in their order."""
    documents = [parse_object(whole.body) for whole in wholes]
    data = [item for document in documents for item in sorted(document["data"], key=_index_of)]
    for index, item in enumerate(data):
        item["index"] = index
    usage = _usage_of_all(wholes)
    told = {"prompt_tokens": usage.input_tokens if usage else 0, "total_tokens": usage.input_tokens if usage else 0}
    return replace(wholes[0], body=embeddings_json(documents[0] | {"data": data, "usage": told}), usage=usage)


def _index_of(item: dict[str, Any]) -> int:
    index = item.get("index")
    return index if isinstance(index, int) else 0


def _usage_of_all(wholes: list[Whole]) -> Usage | None:
    counted = [whole.usage for whole in wholes if whole.usage is not None]
    return Usage(sum(each.input_tokens for each in counted), unknown=counted[0].unknown) if counted else None
