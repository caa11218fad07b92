"""Both engines with clients that leave, come in too large a number, or send too much."""

import contextlib
import socket
import struct

import pytest
import trio
import trio.testing
from structlog.testing import capture_logs

from host.asgi import ClientDisconnected
from host.descriptors import Receive, Scope, Send
from host.http.server.limits import MIB, Limits
from tests.host.http.server.kit import Left
from tests.host.http.serving import GET, UPGRADE, answer, close_code, every_engine, every_engine_and_tls, hello, serving

BIG = bytes(8 * MIB)


@every_engine
@pytest.mark.parametrize("is_begun", [True, False], ids=["meanwhile", "at once"])
@pytest.mark.parametrize(
    "request_bytes",
    [
        GET % b"stream",
        GET % b"wait",
        GET % b"disconnect",
        b"POST /read HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000\r\n\r\npart",
    ],
    ids=["streams", "works", "waits for it", "reads"],
)
async def test_a_client_that_leaves_cancels_its_handler(
    engine_name: str, request_bytes: bytes, *, is_begun: bool
) -> None:
    app = Left()
    async with serving(app, engine_name=engine_name) as server:
        # The server has no turn before the close, unless it is given one.
        with socket.create_connection(("127.0.0.1", server.port)) as peer:
            peer.sendall(request_bytes)
            if is_begun:
                with trio.fail_after(60):
                    await app.began.wait()
        await server.until(lambda counts: counts.accepted_connections_total == 1 and not counts.open_connections)
        assert app.cancelled.is_set() or not app.began.is_set()


@every_engine_and_tls
async def test_a_websocket_that_leaves_is_read_as_a_disconnect(engine_name: str) -> None:
    codes: list[int] = []
    ended = trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await receive()
        await send({"type": "websocket.accept"})
        codes.append((await receive())["code"])
        await trio.sleep(0.05)
        ended.set()

    async with serving(app, engine_name=engine_name) as server:
        async with await server.connect() as peer:
            await peer.send(UPGRADE % (b"", b""))
            await peer.until(b"\r\n\r\n")
        with trio.fail_after(2):
            await ended.wait()
        assert codes == [1006]


@every_engine_and_tls
async def test_an_early_answer_to_a_long_upload_arrives_and_frees_the_connection(engine_name: str) -> None:
    """The app never reads; the client sends on. Plain hypercorn keeps the task, and may reset the answer away."""

    began, finish = trio.Event(), trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        began.set()
        await finish.wait()
        await answer(send, b"too large", 413)

    limits = Limits(receive_queue_messages=1)
    async with serving(app, limits, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n" % len(BIG))
        await began.wait()
        async with trio.open_nursery() as nursery:
            # More than the app's queue or the kernel takes: somebody is waiting when the answer comes.
            nursery.start_soon(peer.send, bytes(512 * 1024))
            await trio.testing.wait_all_tasks_blocked(0.01)
            finish.set()
            await peer.until(b"too large")
        # A reset would come with the next bytes; it could destroy an answer that is still on its way.
        for _ in range(4):
            await peer.send(bytes(64 * 1024))
        await peer.to_end()
        assert not peer.was_reset
        await server.until(lambda counts: counts.open_connections == 0)


@every_engine
async def test_one_connection_too_many_is_503(engine_name: str) -> None:
    async with serving(hello, Limits(connections_max=1), engine_name=engine_name) as server:
        async with await server.connect() as first:
            await first.send(GET % b"")
            await first.until(b"hello")
            async with await server.connect() as second:
                received = await second.to_end()
            assert received.startswith(b"HTTP/1.1 503 ")
            head, _, body = received.partition(b"\r\n\r\n")
            assert b"content-length: %d\r\n" % len(body) in head
        await server.until(lambda counts: counts.open_connections == 0)
        assert b" 200 " in await server.ask()
        assert server.engine.statistics().refused_connections_total == 1


@every_engine_and_tls
@pytest.mark.parametrize("sent", [b"", b"GET / HTTP/1.1\r\nHost: loc"])
async def test_a_request_that_never_comes_ends_its_connection(engine_name: str, sent: bytes) -> None:
    async with serving(hello, Limits(header_read_s=0.1), engine_name=engine_name) as server:
        async with await server.connect() as peer:
            await peer.send(sent)
            await peer.to_end()
        counts = await server.until(lambda counts: counts.open_connections == 0)
        assert counts.expired_connections_total == 1


@every_engine_and_tls
async def test_an_idle_connection_ends_after_keep_alive(engine_name: str) -> None:
    limits = Limits(keep_alive_s=0.1)
    async with serving(hello, limits, engine_name=engine_name) as server, await server.connect() as peer:
        for count in (1, 2):
            await peer.send(GET % b"")
            while peer.received.count(b"hello") < count:
                peer.received += bytes(await peer.stream.receive_some())
        await peer.to_end()


@every_engine_and_tls
async def test_headers_beyond_their_limit_are_431(engine_name: str) -> None:
    limits = Limits(header_bytes_max=4096)
    async with serving(hello, limits, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(b"GET / HTTP/1.1\r\nHost: localhost\r\nX: " + b"x" * 5000)
        assert b" 431 " in (await peer.to_end()).split(b"\r\n")[0]


@every_engine_and_tls
async def test_a_websocket_message_beyond_its_limit_is_1009_and_the_end(engine_name: str) -> None:
    async with serving(accepting, Limits(websocket_message_bytes_max=1000), engine_name=engine_name) as server:
        async with await server.connect() as peer:
            await peer.send(UPGRADE % (b"", b"Sec-WebSocket-Extensions: permessage-deflate\r\n"))
            assert b"permessage-deflate" not in await peer.until(b"\r\n\r\n")
            # The first fragment of a message that never ends.
            with contextlib.suppress(trio.BrokenResourceError):
                for opcode in (0x02, *[0x00] * 50):
                    await peer.send(bytes([opcode, 0x80 | 126]) + struct.pack(">H", 600) + bytes(4) + bytes(600))
            assert close_code(await peer.to_end()) == 1009
        await server.until(lambda counts: counts.open_connections == 0)


async def accepting(scope: Scope, receive: Receive, send: Send) -> None:
    await send({"type": "websocket.accept"})
    while (await receive())["type"] != "websocket.disconnect":
        pass


@every_engine
async def test_a_client_that_leaves_is_not_logged_as_an_error(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        raise ClientDisconnected("the client left before its request was complete")

    with capture_logs() as logs:
        async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
            await peer.send(GET % b"")
            await peer.to_end()
    assert not [line for line in logs if line["log_level"] == "error"]
