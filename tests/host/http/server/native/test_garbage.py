"""Connections and requests leave no reference cycles, so they cause no pause of the garbage collector."""

from collections.abc import Awaitable, Callable

import h2.events
import pytest
import trio

from host.descriptors import Receive, Scope, Send
from tests.garbage import counted_garbage
from tests.host.http.server.http2_peer import h2_connected, status_of
from tests.host.http.server.kit import connected, frame, websocket_echo
from tests.host.http.serving import CERTIFICATE, GET, Server, hello, serving


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] == "websocket":
        await websocket_echo(scope, receive, send)
    elif scope["path"] == "/endless":
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"first", "more_body": True})
        await trio.sleep_forever()
    else:
        await hello(scope, receive, send)


async def ask(server: Server) -> None:
    assert b" 200 " in await server.ask()


async def be_refused(server: Server) -> None:
    assert b" 400 " in await server.ask(b"#fragment")


async def leave_a_stream(server: Server) -> None:
    async with await server.connect() as peer:
        await peer.send(GET % b"endless")
        await peer.until(b"first")


async def use_a_websocket(server: Server) -> None:
    async with connected(server) as peer:
        await peer.send(frame(b"echo"))
        await peer.until(b"echo")


async def use_http2(server: Server) -> None:
    async with h2_connected(server) as peer:
        assert await status_of(peer, "/") == "200"
        assert await status_of(peer, "/", method="PLAY") == "501"
        await peer.until(h2.events.DataReceived, stream=await peer.ask("/endless"))


@pytest.mark.parametrize("visit", [ask, be_refused, leave_a_stream, use_a_websocket, use_http2])
async def test_a_connection_is_freed_without_the_collector(visit: Callable[[Server], Awaitable[None]]) -> None:
    async with serving(app, engine_name="native", tls=CERTIFICATE) as server:
        with counted_garbage() as garbage:
            # The engine's loops still refer to the last connection that they saw.
            for _ in range(4):
                await visit(server)
            await server.until(lambda counts: not counts.open_connections)
    assert not garbage
