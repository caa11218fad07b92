"""Runs the gateway's translation without a network: a client's request in, a provider's answer back."""

import json
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from plugins.gateway.core.accepted import BOTH, accepted_by
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.dialects.table import codec_of
from plugins.gateway.core.fitting import fit
from plugins.gateway.core.reading import (
    Codec,
    Malformed,
    Outgoing,
    Seed,
    UpstreamError,
    make_request,
    read_end,
    read_event,
    read_whole,
)
from plugins.gateway.core.usage import Usage

CLIENTS = ("chat", "messages", "responses")
Events = list[tuple[str, Any]]
"""A provider's stream: the name and the data of each event."""


class Target(NamedTuple):
    provider: str
    model: str

    def __str__(self) -> str:
        return f"{self.provider}/{self.model}"

    def codec(self, endpoint: str) -> Codec | None:
        row = accepted_by(*self)
        dialect = KNOWN[self.provider].dialect if self.provider in KNOWN else self.provider
        return codec_of(dialect, endpoint, row.apis if row else BOTH)


@dataclass
class Received:
    """What a client got: one document or the events of a stream, and the error that ended it, if any."""

    documents: list[Any] = field(default_factory=list)
    error: Exception | None = None
    usage: Usage | None = None
    is_cached: bool = False

    @property
    def text(self) -> str:
        return json.dumps(self.documents)


def sent(target: Target, endpoint: str, body: dict[str, Any], *, stream: bool = False) -> Outgoing:
    """The request that the provider gets. Raises `ApiError`."""
    codec = target.codec(endpoint)
    assert codec is not None
    raw = json.dumps(body | {"model": "any"} | ({"stream": True} if stream else {})).encode()
    outgoing = make_request(codec, json.loads(raw), raw, target.model, stream=stream)
    if row := accepted_by(*target):
        fit(outgoing, row)
    return outgoing


def received(target: Target, endpoint: str, answer: dict[str, Any] | Events, body: Any = None) -> Received:
    """What a client gets for a provider's whole answer or stream."""
    codec, made = target.codec(endpoint), Received()
    assert codec is not None
    seed = Seed(f"chatcmpl-{'0' * 48}", 1, target.model, body=body or {})
    if isinstance(answer, dict):
        try:
            whole = read_whole(codec, json.dumps(answer).encode(), seed)
        except (Malformed, UpstreamError) as error:
            return Received([], error, getattr(error, "usage", None))
        return Received([json.loads(whole.body)], None, whole.usage, whole.is_final)
    reader, frames = codec.reader(seed), []
    try:
        for name, data in answer:
            frames += read_event(reader, name, (data if isinstance(data, str) else json.dumps(data)).encode())
        frames += [*read_end(reader), reader.usage_frame]
        made.is_cached = reader.is_final
    except (Malformed, UpstreamError) as error:
        made.error = error
    made.documents = [json.loads(line[6:]) for line in b"".join(frames).splitlines() if line.startswith(b"data: ")]
    made.usage = reader.usage
    return made
