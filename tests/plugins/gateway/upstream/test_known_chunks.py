"""Chunks that are known by their bytes go out as they came, wherever reads are cut, and only when they came alone."""

import math
import random
from typing import Any, cast

import pytest

from host.api import Clocks, Timer
from plugins.gateway.core.chat_stream import ChatReader
from plugins.gateway.core.reading import Seed
from plugins.gateway.core.sse import EventDecoder
from plugins.gateway.providers.provider import Provider
from plugins.gateway.upstream.calls import StreamInterrupted
from plugins.gateway.upstream.response import UpstreamResponse
from tests.plugins.gateway.upstream.kit import event

SEED = Seed("chatcmpl-seed", 1, "seeded")


STREAM = [
    event({"role": "assistant", "content": ""}),
    *(event({"content": text}) for text in ("eins", " zwei", " drei", " –", " vier")),
    b": a comment\n\n",
    event({"content": " named"}),
    b"event: named\n" + event({"content": " also"}),
    *(event({"content": text}) for text in (" fünf", 'a "quote"', " sechs", " sieben")),
    event({}, "stop"),
    event({"content": " acht"}),
    b"data: [DONE]\n\n",
    event({"content": " too late"}),
]


class Reply:
    """A body in parts, as far as an answer that is being read looks at it."""

    def __init__(self, parts: list[bytes]) -> None:
        self._parts = iter(parts)
        self.timer = Timer(Clocks(), math.inf)

    def decoded(self) -> "Reply":
        return self

    def __aiter__(self) -> "Reply":
        return self

    async def __anext__(self) -> bytes:
        for part in self._parts:
            return part
        raise StopAsyncIteration


class Anyone:
    """A target with a name."""

    provider = Provider("anyone", "openai", "")
    wire_format = "openai"


async def open_response(parts: list[bytes], reader: ChatReader) -> UpstreamResponse:
    """A stream that has been read up to its first token."""
    opened = UpstreamResponse(cast(Any, Anyone()), cast(Any, Reply(parts)), 0, reader=reader)
    await opened.open_stream(10_000, math.inf, math.inf)
    return opened


async def relayed(parts: list[bytes]) -> tuple[bytes, int]:
    """What goes out of a stream that comes in these parts, and how much was said in it."""
    reader = ChatReader(SEED)
    opened = await open_response(parts, reader)
    sent = b"".join(opened.frames)
    while frames := await opened.more():
        sent += b"".join(frames)
    assert reader.is_done
    return sent, reader.output_bytes


async def test_a_stream_is_relayed_the_same_wherever_it_is_cut() -> None:
    wire = b"".join(STREAM)
    whole = await relayed([wire])
    assert whole[0].index(b"acht") < whole[0].index(b"stop")
    assert b"too late" not in whole[0]
    assert await relayed(STREAM) == whole
    for at in range(len(wire)):
        assert await relayed([part for part in (wire[:at], wire[at:]) if part]) == whole
    chance = random.Random(7)
    for _ in range(100):
        cuts = sorted(chance.sample(range(1, len(wire)), 12))
        assert await relayed([wire[a:b] for a, b in zip([0, *cuts], [*cuts, len(wire)], strict=True)]) == whole


async def test_a_known_chunk_that_came_alone_is_not_taken_apart(monkeypatch: pytest.MonkeyPatch) -> None:
    parts = [event({"role": "assistant", "content": ""}), *(event({"content": f" {number}"}) for number in range(5))]
    opened = await open_response(parts, ChatReader(SEED))
    assert opened.frames == parts[:2]
    monkeypatch.setattr(EventDecoder, "feed", None)
    for part in parts[2:]:
        assert await opened.more() == [part]


async def test_a_known_chunk_behind_the_beginning_of_an_event_is_a_part_of_that() -> None:
    said = [event({"role": "assistant", "content": ""}), event({"content": "one"})]
    # One event of two lines of data, which is no JSON.
    parts = [*said, b"data: [\n", event({"content": " two"})]
    opened = await open_response(parts, ChatReader(SEED))
    assert opened.frames == said
    with pytest.raises(StreamInterrupted):
        await opened.more()
