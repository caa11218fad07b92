"""gRPC calls that a callback answers. The libraries h2 and hpack, and the way through an app, are the judges."""

import random
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

import h2.connection
import h2.events
import hpack
import pytest
import trio

from host.api import UnaryCall, serve
from host.http.server.native.http2_hpack import CallHeaders
from tests.host.http.server import http2_raw as raw
from tests.waiting import eventually


def framed(message: bytes) -> bytes:
    return len(message).to_bytes(5) + message


async def echo(scope: Any, receive: Any, send: Any) -> None:
    body, more = b"", True
    while more:
        if (message := await receive())["type"] == "http.disconnect":
            return
        body, more = body + message["body"], message["more_body"]
    if scope["path"] == "/hold":
        await trio.sleep_forever()
    await send({"type": "http.response.start", "status": 200, "headers": [], "trailers": True})
    await send({"type": "http.response.body", "body": body})
    await send({"type": "http.response.trailers", "headers": [(b"grpc-status", b"0")]})


class Echo:
    """Answers as `echo` does."""

    def __init__(self) -> None:
        self.held: list[UnaryCall] = []
        self.answered = self.port = 0
        self.drain = trio.Event()

    def route(self, scope: Any) -> Any:
        return {"/echo": self.take, "/hold": lambda call, _: self.held.append(call)}.get(scope["path"])

    def take(self, call: UnaryCall, message: bytes) -> None:
        if call.answer(message):
            self.answered += 1
        else:
            call.hand_to()

    @asynccontextmanager
    async def connected(self) -> AsyncIterator[raw.RawClient]:
        async with await trio.open_tcp_stream("127.0.0.1", self.port) as stream:
            client = raw.RawClient(stream, raw.Site())
            await client.send(raw.PREFACE, raw.frame(raw.SETTINGS, 0, 0))
            await client.ping()
            yield client


async def started(nursery: trio.Nursery, app: Any = echo, *, has_callbacks: bool = True) -> Echo:
    site, sock = Echo(), socket.create_server(("127.0.0.1", 0))
    sock.setblocking(False)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    site.port, route = sock.getsockname()[1], site.route if has_callbacks else None
    await nursery.start(partial(serve, app, [sock], grpc=True, unary=route, drain=site.drain))
    return site


def test_headers_without_a_table_are_those_that_hpack_decodes() -> None:
    chance, encoder, ours = random.Random(1), hpack.Encoder(), hpack.Decoder()
    encoder.header_table_size = ours.header_table_size = 0
    headers, decoded = CallHeaders(ours), 0
    for _ in range(2000):
        fields: list[Any] = raw.head(chance.choice(("/a", "/b")))
        timeout = ("grpc-timeout", f"{chance.randrange(10 ** chance.randrange(1, 11))}u", chance.random() < 0.5)
        disguised = ("x-bin", b"a\0\x0cgrpc-timeout\x021S" + chance.choice((b"", b"\x83")))
        for more in chance.sample((timeout, timeout, disguised, ("token", "t" * chance.randrange(200))), 2):
            fields.insert(chance.randrange(len(fields) + 1), more)
        block = bytearray(encoder.encode(fields, huffman=chance.random() < 0.5))
        for _ in range(chance.choice((0, 0, 1, 3))):
            at = chance.randrange(len(block))
            block[at : at + chance.randrange(3)] = chance.randbytes(chance.randrange(3))
        if (found := headers.decode(bytes(block))) is None:
            continue
        judge = hpack.Decoder()
        judge.header_table_size = 0
        try:
            expected = judge.decode(bytes(block), raw=True)
        except hpack.HPACKError as error:
            # Nobody reads the value of a timeout, so its Huffman code goes unchecked.
            assert "uffman" in str(error)  # noqa: PT017
            continue
        assert [one for one in found if one[0] != b"grpc-timeout"] == [o for o in expected if o[0] != b"grpc-timeout"]
        assert ours.header_table_size == judge.header_table_size == 0
        decoded += 1
    assert decoded > 700


@pytest.mark.parametrize("window_bytes", [3000, 65535])
async def test_h2_gets_each_answer_however_its_calls_are_cut(nursery: trio.Nursery, window_bytes: int) -> None:
    site, chance, peer = await started(nursery), random.Random(window_bytes), h2.connection.H2Connection()
    peer.initiate_connection()
    peer.update_settings({4: window_bytes})
    async with await trio.open_tcp_stream("127.0.0.1", site.port) as stream:
        for count in (1, *[12] * 15):
            expected, unsent, got = {}, {}, {}
            for _ in range(count):
                number, size = peer.get_next_available_stream_id(), chance.choice((0, 9, 300, 16379, 16380, 20000))
                body = chance.choice((b"", b"", b"", b"\1", framed(b""))) + framed(chance.randbytes(size))
                expected[number], unsent[number], got[number] = body, body, b""
                peer.send_headers(number, raw.head("/echo", ("grpc-timeout", f"{chance.randrange(10**8)}u")))
            while unsent:
                number, size = chance.choice(list(unsent)), chance.choice((0, 3, 16000, 16000))
                body = unsent.pop(number)
                if len(body) > size:
                    unsent[number] = body[size:]
                peer.send_data(number, body[:size], number not in unsent, chance.choice((*[None] * 9, 7)))
            while expected:
                await stream.send_all(peer.data_to_send())
                data = await stream.receive_some()
                assert data
                for event in peer.receive_data(data):
                    assert not isinstance(event, h2.events.StreamReset | h2.events.ConnectionTerminated)
                    if isinstance(event, h2.events.DataReceived):
                        got[event.stream_id] += event.data
                        peer.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                    elif isinstance(event, h2.events.TrailersReceived):
                        assert got[event.stream_id] == expected.pop(event.stream_id)
    assert site.answered > 20


async def outcome_of_wrong_frames(site: Echo, seed: int) -> Any:
    chance = random.Random(seed)
    async with site.connected() as client:
        client.encoder.header_table_size = chance.choice((0, 4096))
        frames = []
        for _ in range(4):
            more = chance.choice(((), (), (), (("te", "gzip"),), (("content-length", "6"),)))
            frames.append(client.headers(number := client.next_number(), raw.head("/hold", *more)))
            for kind in chance.choices(range(7), (5, 1, 1, 1, 1, 0.2, 1), k=3):
                flags = chance.choice((0, raw.END_STREAM))
                others = (
                    raw.frame(raw.DATA, flags, number, framed(b"a")),
                    raw.frame(raw.DATA, flags, number, bytes(chance.choice((0, 4, raw.FRAME_BYTES + 1)))),
                    raw.word(raw.RST_STREAM, number, raw.CANCEL),
                    raw.word(raw.WINDOW_UPDATE, number, chance.choice((0, 1, raw.WINDOW_MAX - 65535))),
                    raw.frame(raw.PRIORITY, 0, number, number.to_bytes(4) + b"\0"),
                    raw.frame(raw.DATA, raw.END_STREAM, chance.choice((0, 2, 99))),
                )
                frames.append(client.headers(number, [("x", "y")], flags) if kind == 6 else others[kind])
        last = client.next_number()
        await client.send(*frames, client.headers(last, raw.head("/echo")), client.data(last, framed(b"z"), 1))
        await client.until(lambda: client.goaways or client.answers[last].has_ended)
        return client.goaways, [(one.resets, one.body) for one in client.answers.values()]


async def test_wrong_frames_have_the_same_outcome_as_with_an_app(nursery: trio.Nursery) -> None:
    site, judge = await started(nursery), await started(nursery, has_callbacks=False)
    for seed in range(60):
        assert await outcome_of_wrong_frames(site, seed) == await outcome_of_wrong_frames(judge, seed), seed
    assert len(site.held) > 20


async def test_drain_waits_for_a_taken_call_and_many_cancelled_ones_keep_the_connection(nursery: trio.Nursery) -> None:
    site = await started(nursery)
    async with site.connected() as client:
        numbers, window_bytes = [client.next_number() for _ in range(1100)], client.send_window
        await client.send(
            *(client.headers(n, raw.head("/hold")) + client.data(n, framed(bytes(500)), 1) for n in numbers)
        )
        await client.send(*(raw.word(raw.RST_STREAM, number, raw.CANCEL) for number in numbers[1:]))
        await client.ping()
        assert [call.is_over for call in site.held] == [False] + [True] * 1099
        assert client.send_window > window_bytes - 200_000
        site.drain.set()
        await client.until(lambda: client.goaways)
        await client.ping()
        for call in site.held:
            call.answer(b"late")
        await client.to_end()
        assert [one.body for one in client.answers.values() if one.body] == [framed(b"late")]


async def test_a_ping_is_answered_while_a_call_waits(nursery: trio.Nursery) -> None:
    site = await started(nursery)
    async with site.connected() as client:
        number = client.next_number()
        await client.send(client.headers(number, raw.head("/hold")), client.data(number, framed(b"a"), 1))
        await eventually(lambda: site.held)
        with trio.fail_after(20):
            await client.ping()
        site.held[0].answer(b"late")
        assert (await client.result(number)).body == framed(b"late")


@pytest.mark.parametrize("resets", [False, True])
async def test_apps_of_a_crowded_connection_end_in_several_turns(nursery: trio.Nursery, resets: bool) -> None:
    running = most = 0

    async def wait(scope: Any, receive: Any, send: Any) -> None:
        nonlocal running
        running += 1
        try:
            await receive()
        finally:
            running -= 1

    site = await started(nursery, wait)
    async with site.connected() as client:
        numbers = [client.next_number() for _ in range(1200)]
        await client.send(*(client.headers(number, raw.head("/wait")) for number in numbers))
        await eventually(lambda: running == len(numbers))
        if resets:
            await client.send(*(raw.word(raw.RST_STREAM, number, raw.CANCEL) for number in numbers))
    assert running
    while before := running:
        await trio.lowlevel.checkpoint()
        most = max(most, before - running)
    assert most < 900


async def test_short_answers_wait_for_the_window_without_tasks(nursery: trio.Nursery) -> None:
    site, body = await started(nursery), framed(bytes(400))
    async with site.connected() as client:
        client.is_granting, tasks = False, trio.lowlevel.current_statistics().tasks_living
        numbers = [client.next_number() for _ in range(400)]
        await client.send(*(client.headers(n, raw.head("/echo")) + client.data(n, body, 1) for n in numbers))
        await client.send(raw.word(raw.RST_STREAM, numbers.pop(), raw.CANCEL))
        await client.ping()
        assert (client.receive_window, trio.lowlevel.current_statistics().tasks_living - tasks) == (0, 1)
        client.is_granting = True
        await client.send(client.grant(0, 10_000))
        for number in numbers:
            found = await client.result(number)
            assert (found.body, found.headers, found.resets) == (body, {"grpc-status": "0"}, [])
