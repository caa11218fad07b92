"""Work that outlives its client is bounded, logged, and kept away from the connection."""

import ssl

import httpx
import pytest
import structlog
import trio
from structlog.testing import capture_logs

from host.api import Mount
from host.http.dispatcher import Dispatcher
from tests.host.http.memory import exchange
from tests.host.http.server.kit import connected, frame
from tests.host.http.serving import CERTIFICATE, GET, every_engine, hello, serving


@pytest.fixture(autouse=True)
def fresh_loggers(monkeypatch):
    """`capture_logs` misses a logger that an earlier test has cached."""
    monkeypatch.setattr("host.http.detached.log", structlog.get_logger())


def mounted(nursery, app):
    dispatcher = Dispatcher(nursery=nursery)
    dispatcher.mount("club", [Mount("/club", app, request_timeout_s=30, detached=True, content_types=())])
    return dispatcher


async def ask(dispatcher):
    """A client that leaves after a second."""
    made = exchange("GET", "/club")
    with trio.move_on_after(1):
        await dispatcher(made.scope, made.receive, made.send)


async def test_background_work_is_limited_in_number_and_ends_with_its_plugin(nursery, autojump_clock, monkeypatch):
    async def app(scope, receive, send):
        await hello(scope, receive, send)
        await trio.sleep_forever()

    monkeypatch.setattr("host.http.dispatcher.BACKGROUND_MAX", 2)
    dispatcher = mounted(nursery, app)
    for _ in range(3):
        await ask(dispatcher)
    await trio.sleep(1000)
    counts = dispatcher.statistics()["club"]
    assert (counts.in_flight, counts.statuses["5xx"]) == (2, 1)
    dispatcher.unmount("club")
    with capture_logs() as logs:
        await dispatcher.drain("club", 5)
    assert [(line["plugin"], line["reason"]) for line in logs] == [("club", "the plugin stops")] * 2


async def test_a_stream_that_ignores_the_disconnect_is_cancelled(nursery, autojump_clock, monkeypatch):
    ended = []

    async def app(scope, receive, send):
        await send({"type": "http.response.start", "status": 200})
        try:
            await trio.sleep_forever()
        finally:
            ended.append(trio.current_time())

    monkeypatch.setattr("host.http.detached.ABANDONED_MAX", 1)
    dispatcher = mounted(nursery, app)
    await ask(dispatcher)
    await ask(dispatcher)
    await dispatcher.await_background_work(100)
    assert ended == [2, 31]


async def test_a_crash_after_the_answer_is_the_plugins(nursery, autojump_clock):
    async def app(scope, receive, send):
        await hello(scope, receive, send)
        await trio.sleep(5)
        raise SystemExit

    dispatcher = mounted(nursery, app)
    await ask(dispatcher)
    await dispatcher.await_background_work(100)
    assert dispatcher.statistics()["club"].crashes == 1


@every_engine
async def test_a_broken_answer_ends_its_connection(engine_name, nursery):
    async def app(scope, receive, send):
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body", "body": b"half", "more_body": True})
        raise RuntimeError("no ink")

    async with serving(mounted(nursery, app), engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(GET % b"club")
        assert (await peer.to_end()).endswith(b"half\r\n")


async def test_an_app_that_still_reads_cannot_take_the_next_request(nursery):
    async def app(scope, receive, send):
        async with trio.open_nursery() as tasks:
            tasks.start_soon(receive)
            await trio.lowlevel.checkpoint()
            await hello(scope, receive, send)
        await peer.send(b"{}" + GET % b"next")

    async with serving(mounted(nursery, app), engine_name="native") as server, await server.connect() as peer:
        await peer.send(b"POST /club HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n")
        await peer.until(b"nothing at /next")


@every_engine
async def test_a_websockets_handler_reads_its_last_messages_after_the_connection(engine_name, nursery):
    gone, seen = trio.Event(), []

    async def app(scope, receive, send):
        await receive()
        await send({"type": "websocket.accept"})
        await gone.wait()
        with pytest.raises(OSError, match="closed"):
            await send({"type": "websocket.send", "text": "late"})
        seen.extend([(await receive())["bytes"], (await receive())["code"]])

    dispatcher = mounted(nursery, app)
    async with serving(dispatcher, engine_name=engine_name) as server, connected(server, b"club") as peer:
        await peer.send(frame(b"bye") + frame((4000).to_bytes(2), 0x88))
        await peer.until(b"\x88")
    gone.set()
    await dispatcher.drain("club", 60)
    assert seen == [b"bye", 4000]


@every_engine
async def test_background_work_outlives_an_http2_connection(engine_name, nursery):
    gone, done = trio.Event(), []

    async def app(scope, receive, send):
        await hello(scope, receive, send)
        await gone.wait()
        done.append(scope["http_version"])

    dispatcher, trust = mounted(nursery, app), ssl.create_default_context(cafile=CERTIFICATE.certfile)
    async with (
        serving(dispatcher, engine_name=engine_name, tls=CERTIFICATE) as server,
        httpx.AsyncClient(http2=True, verify=trust, trust_env=False, timeout=60) as client,
    ):
        assert (await client.get(f"https://localhost:{server.port}/club")).text == "hello"
    gone.set()
    await dispatcher.drain("club", 60)
    assert done == ["2"]
