"""Event streams over WebSockets: the same answers as over HTTP, and the same rules."""

import json
import re
from typing import Any

import pytest
import trio

from host.asgi import EventStream, Request, Router, json_response
from host.base.errors import HttpProblem
from host.descriptors import Mount
from host.http.dispatcher import Dispatcher
from host.http.event_sockets import event_sockets
from tests.host.http.memory import ask, exchange
from tests.host.http.serving import UPGRADE, every_engine, frames_in, serving

FOREIGN = (b"origin", b"https://evil.example")


def site(draining: trio.Event) -> Dispatcher:
    router = Router()

    @router.get("/api/shop/{name}/events")
    async def events(request: Request) -> None:
        async with EventStream(request.scope, request.receive, request.send, draining) as stream:
            wish = [request.params["name"], request.query.get("a"), stream.last_event_id]
            await stream.send([*wish, request.headers.get("origin")])
            await trio.sleep_forever()

    @router.get("/api/shop/none")
    async def none(request: Request) -> None:
        raise HttpProblem(404, "there is no such event")

    @router.get("/api/shop/data")
    async def data(request: Request) -> Any:
        return json_response("secret")

    made = Dispatcher()
    made.mount("shop", [Mount("/api/shop", router)])
    made.mount("host", [event_sockets(made)])
    return made


@every_engine
async def test_an_event_stream_comes_over_a_websocket_until_its_client_leaves(engine_name: str) -> None:
    # The Origin stays, for `require_admin` looks at it.
    made = site(trio.Event())
    async with serving(made, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(
            UPGRADE % (b"-/live/api/shop/a%20b/events?a=1%262&last-event-id=7", b"Origin: http://localhost\r\n")
        )
        _, _, received = (await peer.until(b'["a b","1&2","7","http://localhost"]\n\n')).partition(b"\r\n\r\n")
        (_, head), *pieces = frames_in(received)
        assert (json.loads(head)["status"], json.loads(head)["headers"]["content-type"]) == (200, "text/event-stream")
        assert (
            b"".join(piece for _, piece in pieces) == b'retry: 1000\n\ndata: ["a b","1&2","7","http://localhost"]\n\n'
        )
        assert made.statistics()["shop"].in_flight == 1
        await peer.stream.aclose()
        await server.until(lambda _: made.statistics()["shop"].in_flight == 0)
        assert made.statistics()["host"].crashes == 0


@every_engine
async def test_the_end_of_an_event_stream_closes_the_websocket(engine_name: str) -> None:
    draining = trio.Event()
    async with serving(site(draining), engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(UPGRADE % (b"-/live/api/shop/a/events", b""))
        await peer.until(b"data: ")
        draining.set()
        await peer.until(b"event: bye")
        await peer.until(b"\x88\x02\x03\xe8")


async def test_a_problem_is_told_with_its_status_and_body() -> None:
    asked = await ask(site(trio.Event()), "WEBSOCKET", "/-/live/api/shop/none")
    accept, head, body, close = asked.messages
    assert accept["type"] == "websocket.accept"
    assert json.loads(head["text"])["status"] == 404
    assert json.loads(body["bytes"])["detail"] == "there is no such event"
    assert close["code"] == 1000


async def test_what_is_no_event_stream_is_not_told() -> None:
    asked = await ask(site(trio.Event()), "WEBSOCKET", "/-/live/api/shop/data")
    _, head, close = asked.messages
    assert json.loads(head["text"])["status"] == 406
    assert close["type"] == "websocket.close"


async def test_pages_of_other_sites_hear_nothing() -> None:
    asked = exchange("WEBSOCKET", "/-/live/api/shop/a/events", FOREIGN)
    await site(trio.Event())(asked.scope, asked.receive, asked.send)
    assert asked.status == 403


@every_engine
@pytest.mark.parametrize(
    "asking",
    [UPGRADE % (b"-/live/api/feed", b""), b"GET /api/feed HTTP/1.1\r\nHost: localhost\r\n\r\n"],
    ids=["ws", "http"],
)
async def test_events_sent_without_waiting_reach_a_slow_client_once_and_in_order(
    engine_name: str, asking: bytes
) -> None:
    router, made, is_full = Router(), Dispatcher(), trio.Event()
    sent = 0

    @router.get("/api/feed")
    async def feed(request: Request) -> None:
        nonlocal sent
        async with EventStream(request.scope, request.receive, request.send, trio.Event()) as stream:
            while stream.send_encoded_nowait(b"data: <%d>%b\n\n" % (sent, b"x" * 50_000)):
                sent += 1
            is_full.set()
            await stream.send_encoded(b"")
            await stream.send("the end")

    made.mount("feed", [Mount("/api/feed", router)])
    made.mount("host", [event_sockets(made)])
    async with serving(made, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(asking)
        await is_full.wait()
        numbers = re.findall(rb"<(\d+)>", await peer.until(b"the end"))
    assert list(map(int, numbers)) == list(range(sent + 1))
    assert sent or engine_name == "hypercorn"
