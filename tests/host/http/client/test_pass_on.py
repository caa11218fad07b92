"""`Reply.pass_on` hands parts of a body to a function while its task sleeps, with and without TLS."""

import contextlib
import socket
import struct
from collections.abc import AsyncIterator, Callable

import httpx
import pytest
import trio
import trio.testing

from host.http.client.body import Reply
from host.http.client.clocks import Clocks, Timer, clock_of
from host.http.client.plain_wire import READ_BYTES
from host.http.client.request import RequestTemplate
from host.http.client.transport import TrioTransport
from tests.host.http.client.kit import server_context, trusting, watched
from tests.host.http.client.peers import Listening, read_request, serving

CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
UNTIL_CLOSE = b"HTTP/1.1 200 OK\r\n\r\n"
END = b"0\r\n\r\n"


def chunk(data: bytes) -> bytes:
    return b"%x\r\n%b\r\n" % (len(data), data)


class Relay:
    """A reply that is read like the gateway's. `passed` has the parts of `pass_on`, and `read` the others."""

    def __init__(self, transport: TrioTransport, reply: Reply, server: Listening, nursery: trio.Nursery) -> None:
        self.transport, self.reply, self.server = transport, reply, server
        self.passed: list[bytes] = []
        self.read: list[bytes] = []
        self.body = b""
        self.wakes = 0
        self.wants_more: Callable[[bytes], bool] = lambda _: True
        self.error: Exception | None = None
        self.scope, self.is_over = trio.CancelScope(), False
        nursery.start_soon(self._run)

    async def say(self, data: bytes) -> None:
        """Send one chunk, and wait until it has arrived."""
        size = len(self.body) + len(data)
        await self.server.send_all(chunk(data))
        await self.until(lambda: len(self.body) == size or self.is_over)

    async def until(self, condition: Callable[[], bool]) -> None:
        while not condition():  # noqa: ASYNC110
            await trio.sleep(0.001)
        await trio.testing.wait_all_tasks_blocked()

    async def ended(self) -> Exception | None:
        await self.until(lambda: self.is_over)
        assert self.transport.statistics().active == 0
        return self.error

    def _take(self, data: bytes) -> bool:
        self.passed.append(data)
        self.body += data
        return self.wants_more(data)

    async def _run(self) -> None:
        with self.scope:
            try:
                while True:
                    await self.reply.pass_on(self._take)
                    self.wakes += 1
                    self.read.append(await anext(self.reply))
                    self.body += self.read[-1]
            except StopAsyncIteration:
                pass
            except Exception as error:
                self.error = error
        self.is_over = True


@pytest.fixture(params=[False, True], ids=["plain", "tls"])
def is_tls(request: pytest.FixtureRequest) -> bool:
    return request.param


@contextlib.asynccontextmanager
async def relaying(is_tls: bool, head: bytes = CHUNKED) -> AsyncIterator[Relay]:
    streams: list[Listening] = []

    async def begin(stream: Listening, number: int) -> None:
        await read_request(stream)
        streams.append(stream)
        await stream.send_all(head)
        await trio.sleep_forever()

    transport = TrioTransport(verify=trusting())
    with trio.fail_after(60):
        async with serving(begin, server_context() if is_tls else None) as peer, watched(transport) as nursery:
            reply = await transport.call(RequestTemplate("POST", httpx.URL(peer.url), ()), b"", Timer(Clocks()))
            relay = Relay(transport, reply, streams[0], nursery)
            await trio.testing.wait_all_tasks_blocked()
            yield relay


def socket_of(server: Listening) -> trio.socket.SocketType:
    return getattr(server.inner, "transport_stream", server.inner).socket


async def test_parts_are_passed_on_without_a_wake_and_the_connection_is_kept(is_tls: bool) -> None:
    async with relaying(is_tls) as relay:
        for part in (b"one", b"two", b"three"):
            await relay.say(part)
        assert (relay.passed, relay.wakes) == ([b"one", b"two", b"three"], 0)
        await relay.server.send_all(chunk(b"last") + END)
        assert await relay.ended() is None
        assert relay.read == [b"last"]
        assert relay.transport.statistics().idle == 1


async def test_a_function_that_wants_no_more_leaves_the_next_part_to_the_task(is_tls: bool) -> None:
    async with relaying(is_tls) as relay:
        relay.wants_more = lambda data: data != b"two"
        for part in (b"one", b"two", b"three", b"four"):
            await relay.say(part)
        assert (relay.passed, relay.read) == ([b"one", b"two", b"four"], [b"three"])


async def test_more_than_one_read_arrives_whole_and_in_order(is_tls: bool) -> None:
    async with relaying(is_tls) as relay:
        body = bytes(range(251)) * (READ_BYTES // 40)
        await relay.say(body)
        await relay.say(b"after")
        assert relay.body == body + b"after"


async def test_an_error_of_the_function_reaches_its_own_task_and_closes_the_connection(is_tls: bool) -> None:
    async with relaying(is_tls) as relay:
        relay.wants_more = lambda data: bool(int(data))
        await relay.say(b"no number")
        assert isinstance(await relay.ended(), ValueError)
        assert relay.transport.statistics().open == 0
        with pytest.raises(httpx.ReadError):
            await anext(relay.reply)


async def test_broken_framing_is_an_error_after_the_bytes_before_it(is_tls: bool) -> None:
    async with relaying(is_tls) as relay:
        await relay.server.send_all(chunk(b"good") + b"no size\r\n")
        assert isinstance(await relay.ended(), httpx.RemoteProtocolError)
        assert relay.body == b"good"


async def test_a_reset_is_no_end_of_a_body_without_a_length(is_tls: bool) -> None:
    async with relaying(is_tls, UNTIL_CLOSE) as relay:
        sock = socket_of(relay.server)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        sock.close()
        assert isinstance(await relay.ended(), httpx.ReadError)


async def test_a_close_ends_a_body_without_a_length_unless_tls_lacks_close_notify(is_tls: bool) -> None:
    async with relaying(is_tls, UNTIL_CLOSE) as relay:
        await relay.server.send_all(b"all")
        socket_of(relay.server).close()
        error = await relay.ended()
        assert relay.body == b"all"
        assert "close_notify" in str(error) if is_tls else error is None


async def test_close_notify_on_an_open_socket_ends_a_body_without_a_length() -> None:
    async with relaying(True, UNTIL_CLOSE) as relay, trio.open_nursery() as nursery:
        await relay.server.send_all(b"all")

        async def unwrap() -> None:
            with contextlib.suppress(trio.BrokenResourceError):
                await relay.server.inner.unwrap()

        nursery.start_soon(unwrap)
        assert (await relay.ended(), relay.body) == (None, b"all")


async def test_a_damaged_tls_record_is_a_read_error() -> None:
    async with relaying(True) as relay:
        await socket_of(relay.server).send(b"\x17\x03\x03\x00\x20" + bytes(32))
        assert isinstance(await relay.ended(), httpx.ReadError)


async def test_a_cancellation_closes_the_connection(is_tls: bool) -> None:
    async with relaying(is_tls) as relay:
        await relay.say(b"one")
        relay.scope.cancel()
        assert await relay.ended() is None
        assert relay.transport.statistics().open == 0


async def test_closing_the_transport_fails_the_reader(is_tls: bool) -> None:
    async with relaying(is_tls) as relay:
        await relay.transport.aclose()
        await relay.until(lambda: relay.is_over)
        assert isinstance(relay.error, httpx.ReadError)


@pytest.mark.parametrize(
    ("clocks", "clock", "parts"),
    [(Clocks(between_chunks_s=10), "between_chunks", 5), (Clocks(between_chunks_s=10, total_s=20), "total", 3)],
)
async def test_each_part_restarts_the_clock_of_silence_but_not_the_total(
    mock_clock: trio.testing.MockClock, clocks: Clocks, clock: str, parts: int
) -> None:
    # The test moves the clock in steps of 6 s. Sleeping needs it to run a little by itself.
    mock_clock.rate = 0.1
    async with relaying(False) as relay:
        relay.reply.timer = Timer(clocks)
        relay.wants_more = lambda data: data != b"again"
        await relay.say(b"again")
        await relay.say(b"with the new timer")
        for _ in range(parts):
            mock_clock.jump(6)
            await relay.say(b"part")
        assert (relay.is_over, relay.wakes) == (False, 1)
        mock_clock.jump(3 if clock == "total" else 11)
        error = await relay.ended()
        assert isinstance(error, httpx.ReadTimeout)
        assert clock_of(error) == clock
