"""Seeded sequences of frames beside an open event stream, judged by a model of RFC 9113 §5.1 and §6.

The model says which streams the server must reset, with which code, and which frame ends the connection. Until then
the event stream must deliver and every good request must get its own answer. `HTTP2_SEEDS=2000` runs more seeds.
"""

import os
import random
from collections import defaultdict
from dataclasses import dataclass

import pytest

from host.http.server.limits import Limits
from tests.examples import seeds
from tests.host.http.server import http2_raw as raw
from tests.host.http.server.http2_cases import CONNECTION_ERRORS, MALFORMED, stream_in
from tests.host.http.server.http2_raw import END_STREAM, RawClient, frame, head, raw_served, word

SEEDS = int(os.environ.get("HTTP2_SEEDS", "40"))
ROUNDS, STEPS_MAX, STREAMS_MAX = 8, 25, 12


@dataclass
class Stream:
    """A stream whose app never answers, so that only the client's frames change its state."""

    state: str
    missing_bytes: int | None = None
    window_bytes: int = 65535


class Model:
    """Makes frames, and notes what they must cause."""

    def __init__(self, chance: random.Random, client: RawClient) -> None:
        self.chance, self.client = chance, client
        self.streams: dict[int, Stream] = {}
        self.resets: defaultdict[int, list[int]] = defaultdict(list)
        # The token and the body that each good request of this round must get back.
        self.echoes: dict[int, tuple[str, bytes]] = {}

    def step(self) -> bytes:
        if not self.streams or self.chance.random() < 0.3:
            return self._open()
        number = self.chance.choice(list(self.streams)[-8:])
        act = self.chance.choice((self._data, self._data, self._trailers, self._window, self._priority, self._other))
        return act(number, self.streams[number])

    def live(self) -> list[int]:
        return [number for number, stream in self.streams.items() if stream.state in ("open", "half-closed")]

    def _fail(self, number: int, code: int) -> None:
        self.streams[number].state = "reset"
        self.resets[number].append(code)

    def _headers(self, number: int, fields: raw.Fields, flags: int) -> bytes:
        return self.client.headers(number, fields, flags, self.chance.choice((60, 200, raw.FRAME_BYTES)))

    def _token(self) -> tuple[str, str]:
        """A header that often repeats, and is long enough to push others out of HPACK's table."""
        return "x-token", str(self.chance.randrange(30)) * 150

    def _open(self) -> bytes:
        chance, number = self.chance, self.client.next_number()
        # The event stream is one of them. A good request may have its answer already, or not.
        open_min = 1 + len(self.live())
        open_max = open_min + len(self.echoes)
        if open_min < STREAMS_MAX <= open_max:
            return b""
        is_full, kind, token = open_min >= STREAMS_MAX, chance.random(), self._token()
        if kind < 0.3 and not is_full:
            body = chance.randbytes(chance.choice((0, 10, 16000)))
            self.echoes[number] = (token[1], body)
            return self._headers(number, head("/echo", token), 0) + self.client.data(number, body, END_STREAM)
        is_end, length = chance.random() < 0.3, chance.choice((None, None, 0, 10))
        fields = head("/listen", token, *[("content-length", str(length))] * (length is not None))
        self.streams[number] = Stream("half-closed" if is_end else "open", length)
        if kind > 0.8:
            fields = [*chance.choice(list(MALFORMED.values())), token]
        if is_full:
            self._fail(number, raw.REFUSED_STREAM)
        elif kind > 0.8 or (is_end and length):
            self._fail(number, raw.PROTOCOL_ERROR)
        return self._headers(number, fields, END_STREAM * is_end)

    def _body(self, number: int, stream: Stream, size: int, is_end: bool) -> None:
        if stream.state in ("half-closed", "cancelled"):
            self._fail(number, raw.STREAM_CLOSED)
        elif stream.state == "open":
            stream.state = "half-closed" if is_end else "open"
            if stream.missing_bytes is not None:
                stream.missing_bytes -= size
                if stream.missing_bytes < 0 or (is_end and stream.missing_bytes):
                    self._fail(number, raw.PROTOCOL_ERROR)

    def _data(self, number: int, stream: Stream) -> bytes:
        size, is_end = self.chance.choice((0, 5, 5, 10, 9000, 20000)), self.chance.random() < 0.2
        if size > raw.FRAME_BYTES and stream.state in ("open", "half-closed"):
            self._fail(number, raw.FRAME_SIZE_ERROR)
        self._body(number, stream, size, is_end)
        if self.chance.random() < 0.3:
            return self.client.data(number, b"\7" + bytes(size + 7), END_STREAM * is_end | raw.PADDED)
        return self.client.data(number, bytes(size), END_STREAM * is_end)

    def _trailers(self, number: int, stream: Stream) -> bytes:
        fault = self.chance.choice(([], [], [(":path", "/")], [("Upper", "a")], [("x-name", "a\n")]))
        is_end = self.chance.random() < 0.8
        if stream.state == "open" and (fault or not is_end):
            self._fail(number, raw.PROTOCOL_ERROR)
        self._body(number, stream, 0, is_end)
        return self._headers(number, [*fault, self._token()], END_STREAM * is_end)

    def _window(self, number: int, stream: Stream) -> bytes:
        increment = self.chance.choice((0, 1, 1000, 2**30, 2**30, raw.WINDOW_MAX - 65535))
        stream.window_bytes += increment
        if number in self.live() and (not increment or stream.window_bytes > raw.WINDOW_MAX):
            self._fail(number, raw.FLOW_CONTROL_ERROR if increment else raw.PROTOCOL_ERROR)
        return word(raw.WINDOW_UPDATE, number, increment)

    def _priority(self, number: int, stream: Stream) -> bytes:
        parent, size = self.chance.choice((0, 1, number + 2, number)), self.chance.choice((5, 5, 5, 0, 6))
        if number in self.live() and (size != 5 or parent == number):
            self._fail(number, raw.PROTOCOL_ERROR if size == 5 else raw.FRAME_SIZE_ERROR)
        return frame(raw.PRIORITY, 0, number, (parent.to_bytes(4) + bytes(2))[:size])

    def _other(self, number: int, stream: Stream) -> bytes:
        if self.chance.random() < 0.5:
            return self.cancel(number)
        unknown = frame(self.chance.randrange(10, 256), self.chance.randrange(256), number, self.chance.randbytes(3))
        return self.chance.choice((unknown, raw.setting(3, 0), raw.setting(1, 200))) + self.client.grant(0, 1)

    def cancel(self, number: int) -> bytes:
        if number in self.live():
            self.streams[number].state = "cancelled"
        return word(raw.RST_STREAM, number, self.chance.randrange(20))


async def play_round(model: Model) -> None:
    chance, client = model.chance, model.client
    data = b"".join(model.step() for _ in range(chance.randrange(1, STEPS_MAX)))
    cuts = sorted(chance.randrange(len(data) + 1) for _ in range(chance.choice((0, 3, 10))))
    for start, end in zip([0, *cuts], [*cuts, len(data)], strict=True):
        await client.send(data[start:end])
    await client.ping()
    assert {number: found.resets for number, found in client.answers.items() if found.resets} == model.resets
    for number, echo in model.echoes.items():
        found = await client.result(number)
        assert (found.headers["x-token"], found.body) == echo
    model.echoes.clear()
    await client.check_events()
    assert not client.goaways


@pytest.mark.parametrize("seed", seeds(SEEDS))
async def test_only_a_connection_error_ends_the_event_stream(seed: int) -> None:
    chance = random.Random(seed)
    async with raw_served(Limits(http2_streams_max=STREAMS_MAX)) as (server, client):
        model = Model(chance, client)
        ending = chance.choice(("error", "goaway", "drain"))
        goaway_round = chance.randrange(ROUNDS) if ending == "goaway" else None
        for at in range(ROUNDS):
            if at == goaway_round:
                await client.send(raw.goaway())
            await play_round(model)
        await client.send(*map(model.cancel, model.live()))
        if ending == "error":
            case = chance.choice(CONNECTION_ERRORS)
            await client.send(case.frames(client, await stream_in(client, case.state)))
        else:
            if ending == "drain":
                server.drain.set()
                await client.until(lambda: client.goaways)
            await client.check_events()
            await client.check_events(b"")
        await client.to_end()
        assert [code for _, code in client.goaways] == [case.code if ending == "error" else raw.NO_ERROR]
