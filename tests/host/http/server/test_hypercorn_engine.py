"""The engine on real sockets. Where hypercorn itself has a fault, a test shows it there first."""

import contextlib
import logging
import math
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import h2.config
import h2.connection
import h2.events
import hypercorn.trio
import pytest
import trio
import trio.testing
from hypercorn.config import Config

from host.asgi import EventStream
from host.descriptors import Receive, Scope, Send
from host.http.server.engine import AnswerAborted
from host.http.server.limits import MIB, Limits
from tests.host.http.serving import GET, UPGRADE, Peer, answer, close_code, every_engine_and_tls, hello, serving

BIG = bytes(8 * MIB)


@asynccontextmanager
async def plain_hypercorn(
    app: Any, stop: trio.Event | None = None, returned: trio.Event | None = None
) -> AsyncIterator[int]:
    """Hypercorn as it comes."""
    config = Config()
    config.bind = ["127.0.0.1:0"]
    config.errorlog = logging.getLogger("hypercorn.plain")
    config.graceful_timeout = 0.1

    async def run(*, task_status: trio.TaskStatus[list[str]]) -> None:
        trigger = stop.wait if stop is not None else trio.sleep_forever
        await hypercorn.trio.serve(app, config, shutdown_trigger=trigger, task_status=task_status)
        if returned is not None:
            returned.set()

    async with trio.open_nursery() as nursery:
        binds = await nursery.start(run)
        yield int(binds[0].rpartition(":")[2])
        nursery.cancel_scope.cancel()


# Nobody can crash the server


def h2_request(*headers: tuple[str, str]) -> bytes:
    """A connection preface and one request, whatever its headers."""
    client = h2.connection.H2Connection(
        h2.config.H2Configuration(validate_outbound_headers=False, normalize_outbound_headers=False)
    )
    client.initiate_connection()
    client.send_headers(1, list(headers), end_stream=True)
    return client.data_to_send()


CRASHING_REQUESTS = {
    # UnicodeDecodeError in the WebSocket handshake.
    "client over HTTP/1.1": UPGRADE % (b"", b"Sec-WebSocket-Protocol: \xff\r\n"),
    # UnboundLocalError for a CONNECT, which has no path.
    "client over HTTP/2": h2_request((":method", "CONNECT"), (":authority", "localhost")),
    # LocalProtocolError out of h11, which refuses to go on after the app's answer.
    "app": GET % b"invalid-answer",
}


async def crashing_app(scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] == "lifespan":
        raise NotImplementedError
    await answer(send, b"hello", 101 if scope["path"] == "/invalid-answer" else 200)


@every_engine_and_tls
@pytest.mark.parametrize("request_bytes", CRASHING_REQUESTS.values(), ids=CRASHING_REQUESTS)
async def test_no_connection_and_no_app_can_end_the_server(engine_name: str, request_bytes: bytes) -> None:
    async with serving(crashing_app, engine_name=engine_name) as server:
        async with await server.connect() as peer:
            await peer.send(request_bytes)
            await peer.to_end()
        await server.until(lambda counts: counts.open_connections == 0)
        assert b" 200 " in await server.ask()


@every_engine_and_tls
@pytest.mark.parametrize(
    "error",
    [
        KeyError("x"),
        ExceptionGroup("", [ValueError("a"), OSError("b")]),
        trio.BrokenResourceError("the app's own stream"),
        OSError("the app's own file"),
    ],
)
async def test_an_apps_exception_is_500_and_leaves_the_connection_usable_or_closed(
    engine_name: str, error: Exception
) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["path"] == "/crash":
            raise error
        await hello(scope, receive, send)

    async with serving(app, engine_name=engine_name) as server:
        assert b" 500 " in await server.ask(b"crash")
        assert b" 200 " in await server.ask()
        assert server.engine.statistics().crashed_connections_total == 0


@every_engine_and_tls
async def test_an_aborted_answer_is_seen_to_be_incomplete(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"half", "more_body": True})
        raise AnswerAborted("told elsewhere")

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        received = await peer.to_end()
        assert b"half" in received
        assert not received.endswith(b"0\r\n\r\n")


@every_engine_and_tls
async def test_an_upgrade_to_http2_is_answered_in_http1(engine_name: str) -> None:
    """After a 101, a proxy would pass all further requests on without its checks."""
    upgrade = b"Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n"
    async with serving(hello, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(b"GET / HTTP/1.1\r\nHost: localhost\r\n%b\r\n" % upgrade)
        assert (await peer.until(b"\r\n\r\n")).startswith(b"HTTP/1.1 200 ")


@every_engine_and_tls
async def test_http2_is_not_served_without_alpn(engine_name: str) -> None:
    request = h2_request((":method", "GET"), (":scheme", "http"), (":authority", "localhost"), (":path", "/"))
    async with serving(hello, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(request)
        assert (await peer.to_end()).startswith(b"HTTP/1.1 ")


# No reader can hold a task or the shutdown


class StallingApp:
    """Sends more than any buffer takes; `ended` is set when its send has come back, however."""

    def __init__(self, patience_s: float = math.inf) -> None:
        self.began = trio.Event()
        self.ended = trio.Event()
        self._patience_s = patience_s

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            raise NotImplementedError
        if scope["path"] != "/big":
            await hello(scope, receive, send)
            return
        self.began.set()
        try:
            with trio.move_on_after(self._patience_s):
                await answer(send, BIG)
        finally:
            self.ended.set()


async def test_plain_hypercorn_is_held_by_a_reader_that_stalls(idle_clock) -> None:
    """The app's own time-out does not fire, and the shutdown waits for the peer."""
    app, stop, returned = StallingApp(patience_s=0.1), trio.Event(), trio.Event()
    async with plain_hypercorn(app, stop, returned) as port:
        stream = await trio.open_tcp_stream("127.0.0.1", port)
        async with Peer(stream) as peer:
            await peer.send(GET % b"big")
            await app.began.wait()
            stop.set()
            with trio.move_on_after(1) as waiting:
                await returned.wait()
            assert waiting.cancelled_caught
            assert not app.ended.is_set()
        with trio.fail_after(10):
            await returned.wait()


@every_engine_and_tls
async def test_a_reader_that_stalls_is_cut(engine_name: str) -> None:
    app = StallingApp()
    async with serving(app, Limits(write_stall_s=0.2), engine_name=engine_name) as server:
        async with await server.connect() as peer:
            await peer.send(GET % b"big")
            with trio.fail_after(60):
                await app.ended.wait()
            counts = await server.until(lambda counts: counts.open_connections == 0)
            assert counts.stalled_connections_total == 1
            await peer.to_end()
            assert len(peer.received) < len(BIG)
        assert b" 200 " in await server.ask()


@every_engine_and_tls
async def test_an_app_that_gives_up_on_a_send_leaves_no_half_of_it(engine_name: str) -> None:
    gave_up = trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        headers = [(b"content-length", b"%d" % (len(BIG) + 3))]
        await send({"type": "http.response.start", "status": 200, "headers": headers})
        with trio.move_on_after(0.05):
            gave_up.set()
            await send({"type": "http.response.body", "body": BIG, "more_body": True})
        await send({"type": "http.response.body", "body": b"end"})

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        await gave_up.wait()
        await trio.sleep(0.2)
        body = (await peer.until(b"\0end")).partition(b"\r\n\r\n")[2]
        assert len(body) == len(BIG) + 3


@every_engine_and_tls
async def test_a_reader_that_is_slow_but_reads_is_not_cut(engine_name: str) -> None:
    """The clocks are asked at times far ahead; between them the peer reads a little, and at last nothing."""
    patience_s, app = 1000.0, StallingApp()
    async with serving(app, Limits(write_stall_s=patience_s), engine_name=engine_name) as server:
        async with await server.connect(receive_buffer_bytes=16 * 1024) as peer:
            await peer.send(GET % b"big")
            await app.began.wait()
            engine: Any = server.engine
            is_native = engine_name != "hypercorn"
            [connection] = engine._connections.values() if is_native else engine._server_state.connections
            with trio.fail_after(60):
                now_s = trio.current_time() + patience_s
                for _ in range(4):
                    connection.tick(now_s)
                    for _ in range(32):
                        assert await peer.stream.receive_some(4096), "cut"
                        await trio.sleep(0.001)
                    now_s += 0.9 * patience_s
                connection.tick(now_s)
                assert server.engine.statistics().stalled_connections_total == 0
                await trio.testing.wait_all_tasks_blocked(0.05)
                connection.tick(now_s + 0.5 * patience_s)
                connection.tick(now_s + 2 * patience_s)
                await server.until(lambda counts: counts.open_connections == 0)
        assert server.engine.statistics().stalled_connections_total == 1


@every_engine_and_tls
async def test_the_drain_is_over_in_time_whatever_stalls(engine_name: str) -> None:
    """A stalled reader, an event stream that ignores the drain, a WebSocket that never answers its close."""
    app = StallingApp()

    async def stubborn(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            await send({"type": "websocket.accept"})
            await trio.sleep_forever()
        elif scope["path"] == "/stream":
            await send({"type": "http.response.start", "status": 200, "headers": []})
            await send({"type": "http.response.body", "body": b"first", "more_body": True})
            await trio.sleep_forever()
        await app(scope, receive, send)

    limits = Limits(grace_s=0.5, write_stall_s=60)
    async with serving(stubborn, limits, engine_name=engine_name) as server, contextlib.AsyncExitStack() as stack:
        peers = [await stack.enter_async_context(await server.connect()) for _ in range(3)]
        await peers[0].send(GET % b"big")
        await peers[1].send(GET % b"stream")
        await peers[2].send(UPGRADE % (b"socket", b""))
        await app.began.wait()
        await peers[1].until(b"first")
        await peers[2].until(b"\r\n\r\n")
        server.drain.set()
        with trio.fail_after(2):
            await server.drained.wait()
        counts = server.engine.statistics()
        assert counts.open_connections == 0
        assert counts.cut_connections_total >= 2


@every_engine_and_tls
async def test_cancelling_serve_cuts_even_a_stalled_send(engine_name: str) -> None:
    app = StallingApp()
    limits = Limits(write_stall_s=60)
    async with serving(app, limits, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"big")
        await app.began.wait()
        server.scope.cancel()
        with trio.fail_after(2):
            await server.drained.wait()
        assert app.ended.is_set()


# The drain


@every_engine_and_tls
async def test_the_drain_closes_idle_connections_and_refuses_new_ones(engine_name: str) -> None:
    async with serving(hello, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        await peer.until(b"hello")
        server.drain.set()
        assert (await peer.to_end()).endswith(b"hello")
        with trio.fail_after(3):
            await server.drained.wait()
        with pytest.raises(OSError, match=r"refused|reset"):
            await server.connect()


@every_engine_and_tls
async def test_the_drain_lets_an_answer_finish_and_says_that_it_is_the_last(engine_name: str) -> None:
    began, finish = trio.Event(), trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        began.set()
        await finish.wait()
        await answer(send, b"at last")

    async with serving(app, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"")
        await began.wait()
        server.drain.set()
        await trio.testing.wait_all_tasks_blocked(0.01)
        finish.set()
        received = await peer.to_end()
        assert received.endswith(b"at last")
        assert b"\r\nconnection: close\r\n" in received.lower()
        with trio.fail_after(3):
            await server.drained.wait()


@every_engine_and_tls
async def test_the_drain_tells_event_streams_and_websockets(engine_name: str) -> None:
    draining = trio.Event()
    disconnects: list[int] = []

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            await receive()
            await send({"type": "websocket.accept"})
            disconnects.append((await receive())["code"])
            return
        async with EventStream(scope, receive, send, draining) as stream:
            await stream.send("first")
            await trio.sleep_forever()

    async with serving(app, engine_name=engine_name) as server:
        async with await server.connect() as stream_peer, await server.connect() as socket_peer:
            await stream_peer.send(GET % b"")
            await stream_peer.until(b"data: first")
            await socket_peer.send(UPGRADE % (b"", b""))
            await socket_peer.until(b"\r\n\r\n")
            draining.set()
            server.drain.set()
            assert b"event: bye\nretry: " in await stream_peer.to_end()
            assert close_code(await socket_peer.to_end()) == 1012
            with trio.fail_after(5):
                await server.drained.wait()
        assert disconnects == [1012]
        assert server.engine.statistics().cut_connections_total == 0
