"""Servers that stall in each phase of a request, and requests that are cancelled there."""

import contextlib
import socket
from collections.abc import AsyncIterator, Callable

import httpx
import trio
import trio.testing

from host.http.client.transport import PoolLimits, TrioTransport
from tests.host.http.client.peers import Listening, read_request

AT_ONCE = 250


async def never_answers(stream: Listening, number: int) -> None:
    while await stream.receive_some(65536):
        pass


async def never_reads(stream: Listening, number: int) -> None:
    stream.inner.setsockopt(trio.socket.SOL_SOCKET, trio.socket.SO_RCVBUF, 4096)
    await trio.sleep_forever()


async def stops_within_the_body(stream: Listening, number: int) -> None:
    await read_request(stream)
    await stream.send_all(b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\npart")
    await stream.receive_some(1)


class NoAnswer(trio.abc.HostnameResolver):
    """A name server that never replies."""

    async def getaddrinfo(self, *args: object, **more: object) -> list:
        await trio.sleep_forever()
        raise AssertionError

    async def getnameinfo(self, *args: object) -> tuple[str, str]:
        raise AssertionError


@contextlib.asynccontextmanager
async def full_backlog() -> AsyncIterator[str]:
    """A server whose queue is full: a connection to it is never established."""
    with socket.socket() as listener, contextlib.ExitStack() as stack:
        listener.bind(("127.0.0.1", 0))
        listener.listen(0)
        port = listener.getsockname()[1]
        for _ in range(4):
            filler = stack.enter_context(socket.socket())
            filler.setblocking(False)
            filler.connect_ex(("127.0.0.1", port))
        yield f"http://127.0.0.1:{port}"


async def cancel_many(transport: TrioTransport, make: Callable[[], httpx.Request], count: int) -> None:
    """Let `count` requests come to rest wherever the server holds them, and cancel them all."""

    async def attempt() -> None:
        response = await transport.handle_async_request(make())
        try:
            async for _ in response.stream:
                pass
        finally:
            await response.aclose()
        raise AssertionError("this server does not let a request end")

    async with trio.open_nursery() as nursery:
        for _ in range(count):
            nursery.start_soon(attempt)
        await trio.testing.wait_all_tasks_blocked()
        assert transport.statistics().active + transport.statistics().waiting == count
        nursery.cancel_scope.cancel()


async def cancel_in_phase(url: str, count: int, limits: PoolLimits, *, watch: bool = False, **more: object) -> None:
    transport = TrioTransport(limits=limits, verify=False, socket_options=[(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)])
    async with transport, trio.open_nursery() as nursery:
        if watch:
            nursery.start_soon(transport.run_watch)
            await trio.testing.wait_all_tasks_blocked()
        for _ in range(0, count, AT_ONCE):
            await cancel_many(transport, lambda: httpx.Request("POST", url, **more), AT_ONCE)  # type: ignore[arg-type]
            left = transport.statistics()
            assert (left.open, left.active, left.idle, left.waiting, left.origins) == (0, 0, 0, 0, 0)
        assert transport.statistics().requests_total == count
        nursery.cancel_scope.cancel()


PHASES = {
    "queued": (never_answers, "http", PoolLimits(connections_max=2)),
    "handshaking": (never_answers, "https", PoolLimits(connections_max=AT_ONCE, connections_per_origin_max=AT_ONCE)),
    "writing": (never_reads, "http", PoolLimits(connections_max=AT_ONCE, connections_per_origin_max=AT_ONCE)),
    "waiting": (never_answers, "http", PoolLimits(connections_max=AT_ONCE, connections_per_origin_max=AT_ONCE)),
    "mid-body": (
        stops_within_the_body,
        "http",
        PoolLimits(connections_max=AT_ONCE, connections_per_origin_max=AT_ONCE),
    ),
}
