"""What ASGI and HTTP ask of an engine, on real sockets, the same for every engine."""

import contextlib
from typing import Any

import pytest
import trio
import trio.testing

from host.asgi import EventStream
from host.descriptors import Receive, Scope, Send
from host.http.server.limits import MIB, Limits
from tests.host.http.serving import GET, answer, every_engine, every_engine_and_tls, serving

HEAD = b"POST / HTTP/1.1\r\nHost: localhost\r\n"


async def echo(scope: Scope, receive: Receive, send: Send) -> None:
    """Sends each part of the body back as it comes."""
    await send({"type": "http.response.start", "status": 200, "headers": []})
    more = True
    while more:
        message = await receive()
        assert message["type"] == "http.request"
        more = message["more_body"]
        await send({"type": "http.response.body", "body": message["body"], "more_body": more})


# Bodies


@every_engine_and_tls
async def test_a_body_streams_both_ways_at_once(engine_name: str) -> None:
    async with serving(echo, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(HEAD + b"Transfer-Encoding: chunked\r\n\r\n")
        for part in (b"one", b"two", b"three"):
            await peer.send(b"%x\r\n%b\r\n" % (len(part), part))
            await peer.until(b"%x\r\n%b\r\n" % (len(part), part))
        await peer.send(b"0\r\n\r\n")
        assert (await peer.until(b"0\r\n\r\n")).endswith(b"\r\n0\r\n\r\n")


@every_engine_and_tls
async def test_a_large_body_comes_whole(engine_name: str) -> None:
    size = 3 * MIB

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        total, more = 0, True
        while more:
            message = await receive()
            total += len(message["body"])
            assert len(message["body"]) <= 128 * 1024
            more = message["more_body"]
        await answer(send, b"%d bytes" % total)

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        for _ in range(2):
            peer.received = b""
            await peer.send(HEAD + b"Content-Length: %d\r\n\r\n" % size)
            await peer.send(bytes(size))
            await peer.until(b"%d bytes" % size)


@every_engine_and_tls
async def test_a_client_waits_while_the_app_does_not_read(engine_name: str) -> None:
    read_on, sent = trio.Event(), 0

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await read_on.wait()
        while (await receive())["more_body"]:
            pass
        await answer(send, b"at last")

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(HEAD + b"Content-Length: %d\r\n\r\n" % (32 * MIB))

        async def upload() -> None:
            nonlocal sent
            for _ in range(512):
                await peer.send(bytes(64 * 1024))
                sent += 64 * 1024

        async with trio.open_nursery() as nursery:
            nursery.start_soon(upload)
            before = -1
            while before != sent:
                before = sent
                await trio.sleep(0.05)
            assert sent < 16 * MIB
            read_on.set()
        await peer.until(b"at last")


@every_engine_and_tls
async def test_continue_comes_once_the_app_wants_the_body(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["path"] == "/refuse":
            await answer(send, b"no", 403)
            return
        await answer(send, b"got " + (await receive())["body"])

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(HEAD + b"Content-Length: 3\r\nExpect: 100-continue\r\n\r\n")
        assert (await peer.until(b"\r\n\r\n")).startswith(b"HTTP/1.1 100 ")
        await peer.send(b"abc")
        await peer.until(b"got abc")


@every_engine_and_tls
async def test_receive_says_disconnect_after_the_answer(engine_name: str) -> None:
    after: list[str] = []
    done = trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await receive()
        await answer(send, b"hello")
        with trio.move_on_after(5):
            after.append((await receive())["type"])
        done.set()

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        await peer.until(b"hello")
        await peer.send_eof()
        with trio.fail_after(5):
            await done.wait()
    assert after in (["http.disconnect"], [])


@every_engine_and_tls
async def test_disconnect_may_be_waited_for_again_after_a_wait_that_was_cancelled(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await receive()
        for _ in range(2):
            with trio.move_on_after(0.01):
                await receive()
        await answer(send, b"still here")

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        await peer.until(b"still here")


# Answers


@every_engine_and_tls
async def test_events_leave_at_once(engine_name: str) -> None:
    go_on = trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with EventStream(scope, receive, send, trio.Event()) as stream:
            await stream.send("first")
            await go_on.wait()
            await stream.send("second")

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        await peer.until(b"data: first\n\n")
        go_on.set()
        await peer.until(b"data: second\n\n")
        await peer.until(b"0\r\n\r\n")


@every_engine_and_tls
@pytest.mark.parametrize(
    "headers",
    [[(b"x-test", b"a\r\nx-evil: b")], [(b"x-test", b"a\nb")], [(b"x\r\n", b"a")], [(b"content-length", b"abc")]],
)
async def test_a_header_that_would_forge_another_is_never_sent(engine_name: str, headers: Any) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": headers})
        await send({"type": "http.response.body", "body": b"hello"})

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        with trio.move_on_after(2):
            await peer.to_end()
        assert b"evil" not in peer.received
        assert engine_name != "native" or b" 500 " in peer.received


@every_engine_and_tls
@pytest.mark.parametrize("length", [3, 30])
async def test_a_body_of_another_length_than_promised_is_never_taken_for_whole(engine_name: str, length: int) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        headers = [(b"content-length", b"%d" % length)]
        await send({"type": "http.response.start", "status": 200, "headers": headers})
        await send({"type": "http.response.body", "body": b"hello", "more_body": True})
        await send({"type": "http.response.body", "body": b""})

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        received = await peer.to_end()
        assert len(received.partition(b"\r\n\r\n")[2]) != length or b" 500 " in received


@every_engine_and_tls
async def test_head_is_answered_without_the_body(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await answer(send, b"hello")

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(b"HEAD / HTTP/1.1\r\nHost: a\r\n\r\n" + GET % b"")
        received = await peer.until(b"hello")
        assert received.count(b"content-length: 5\r\n") == 2
        assert received.count(b"hello") == 1


@every_engine_and_tls
async def test_a_client_that_leaves_a_stream_is_noticed(engine_name: str) -> None:
    ended = trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})
        try:
            while True:
                await send({"type": "http.response.body", "body": bytes(10), "more_body": True})
                await trio.sleep(10)
        finally:
            ended.set()

    async with serving(app, engine_name=engine_name) as server:
        async with await server.connect() as peer:
            await peer.send(GET % b"")
            await peer.until(bytes(10))
        with trio.fail_after(2):
            await ended.wait()


@every_engine
async def test_connections_of_one_peer_are_limited(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await answer(send, b"hello")

    limits = Limits(connections_per_peer_max=2)
    async with serving(app, limits, engine_name=engine_name) as server, contextlib.AsyncExitStack() as stack:
        for _ in range(2):
            peer = await stack.enter_async_context(await server.connect())
            await peer.send(GET % b"")
            await peer.until(b"hello")
        third = await stack.enter_async_context(await server.connect())
        assert b" 503 " in await third.to_end()


# WebSockets


@every_engine
@pytest.mark.parametrize(
    ("framing", "closes"),
    [(b"Content-Length: 3000000", True), (b"Transfer-Encoding: chunked", True), (b"Content-Length: 0", False)],
)
async def test_an_answer_before_a_long_upload_announces_the_close(engine_name, framing, closes):
    async def app(scope, receive, send):
        await answer(send, b"refused", 403)

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(HEAD + framing + b"\r\n\r\n")
        assert (b"connection: close" in (await peer.until(b"refused")).lower()) == closes
