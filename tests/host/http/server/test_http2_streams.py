"""What apps and clients see of HTTP/2, WebSockets over it included (RFC 8441), on both engines."""

import h2.errors
import h2.events
import trio

from host.api import WebSocket
from host.descriptors import Receive, Scope, Send
from tests.host.http.server.http2_peer import H2Peer, h2_connected, status_of
from tests.host.http.serving import CERTIFICATE, every_engine, frames_in, hello, serving

MASKED = bytes(4)


async def open_websocket(peer: H2Peer, *headers: tuple[str, str]) -> int:
    await peer.until(h2.events.RemoteSettingsChanged)
    return await peer.ask(
        "/", (":protocol", "websocket"), ("sec-websocket-version", "13"), *headers, method="CONNECT", is_end=False
    )


async def echo(scope: Scope, receive: Receive, send: Send) -> None:
    subprotocol = "b" if "b" in scope["subprotocols"] else None
    async with WebSocket(scope, receive, send, subprotocol=subprotocol) as socket:
        async for text in socket:
            await socket.send(text)


@every_engine
async def test_an_app_sees_the_request_as_over_http_1(engine_name: str) -> None:
    seen: list[Scope] = []

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        seen.append(scope)
        await hello(scope, receive, send)

    async with serving(app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        assert await status_of(peer, "/a%20b?c=d", ("cookie", "one=1"), ("cookie", "two=2")) == "200"
        [scope] = seen
        assert (scope["http_version"], scope["scheme"], scope["method"]) == ("2", "https", "GET")
        assert (scope["path"], scope["raw_path"], scope["query_string"]) == ("/a b", b"/a%20b", b"c=d")
        assert scope["headers"] == [(b"host", b"localhost"), (b"cookie", b"one=1; two=2")]


@every_engine
async def test_a_websocket_shares_the_connection_with_requests(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await (echo if scope["type"] == "websocket" else hello)(scope, receive, send)

    async with serving(app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        number = await open_websocket(peer, ("sec-websocket-protocol", "a, b"))
        await peer.until(h2.events.ResponseReceived, stream=number)
        assert (peer.headers[":status"], peer.headers["sec-websocket-protocol"]) == ("200", "b")
        await peer.send(number, b"\x81\x82" + MASKED + b"hi")
        await peer.until(h2.events.DataReceived, stream=number)
        assert frames_in(peer.body) == [(1, b"hi")]
        assert await status_of(peer, "/") == "200"
        peer.body = b""
        await peer.send(number, b"\x88\x82" + MASKED + b"\x03\xe8", is_end=True)
        await peer.until(h2.events.DataReceived, stream=number)
        assert frames_in(peer.body) == [(8, b"\x03\xe8")]


@every_engine
async def test_a_large_message_passes_the_windows_both_ways(engine_name: str) -> None:
    async with serving(echo, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        number = await open_websocket(peer)
        size = 500_000
        left = b"\x82\xff" + size.to_bytes(8) + MASKED + bytes(size)
        while left:
            room = min(peer.connection.local_flow_control_window(number), peer.connection.max_outbound_frame_size)
            if not room:
                await peer.until(h2.events.WindowUpdated)
                continue
            await peer.send(number, left[:room])
            left = left[room:]
        while len(peer.body) < size + 10:
            await peer.until(h2.events.DataReceived)
        assert frames_in(peer.body) == [(2, bytes(size))]


@every_engine
async def test_a_websocket_refused_by_its_app_is_an_answer(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "websocket.close"})

    async with serving(app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        number = await open_websocket(peer)
        await peer.until(h2.events.StreamEnded, stream=number)
        assert peer.headers[":status"] == "403"


@every_engine
async def test_a_reset_websocket_is_read_as_a_disconnect(engine_name: str) -> None:
    codes: list[int] = []

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await receive()
        await send({"type": "websocket.accept"})
        codes.append((await receive())["code"])

    async with serving(app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        number = await open_websocket(peer)
        await peer.until(h2.events.ResponseReceived, stream=number)
        peer.connection.reset_stream(number)
        await peer.flush()
        await peer.stream.aclose()
        await server.until(lambda counts: counts.open_connections == 0)
        assert codes == [1006]


@every_engine
async def test_the_drain_closes_websockets(engine_name: str) -> None:
    async with serving(echo, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        number = await open_websocket(peer)
        await peer.until(h2.events.ResponseReceived, stream=number)
        server.drain.set()
        received = b""
        with trio.fail_after(60):
            while data := await peer.stream.receive_some():
                received += data
            await server.drained.wait()
        assert b"\x03\xf4restarting" in received
