"""What ASGI and RFC 6455 ask of an engine, on real sockets, the same for every engine."""

import contextlib
import struct

import pytest
import trio
import trio.testing

from host.api import WebSocket, WebSocketFrame, WebSocketPolicy
from host.descriptors import Receive, Scope, Send
from host.http.server.limits import MIB, Limits
from tests.host.http.server.kit import connected, frame, websocket_echo
from tests.host.http.serving import OVER_TLS, UPGRADE, close_code, every_engine_and_tls, serving

# For peers that do not consent to a close: what comes of it is the same sooner.
SOON_CLOSED = Limits(websocket_close_s=0.2)


@every_engine_and_tls
async def test_messages_come_back(engine_name: str) -> None:
    async with serving(websocket_echo, engine_name=engine_name) as server, connected(server) as peer:
        await peer.send(frame(b"one") + frame(b"two", 0x81))
        await peer.until(b"\x82\x03one")
        await peer.until(b"\x81\x03two")
        await peer.send(frame(b"a", 0x02) + frame(b"b", 0x00) + frame(b"c", 0x80))
        await peer.until(b"\x82\x03abc")


@every_engine_and_tls
async def test_a_ping_is_answered_while_the_app_sleeps(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with WebSocket(scope, receive, send):
            await trio.sleep_forever()

    async with serving(app, engine_name=engine_name) as server, connected(server) as peer:
        await peer.send(frame(b"mark", 0x89))
        await peer.until(b"\x8a\x04mark")


@every_engine_and_tls
async def test_a_peer_that_answers_no_ping_is_cut(engine_name: str) -> None:
    ended = trio.Event()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with WebSocket(scope, receive, send) as socket:
            async for _ in socket:
                pass
        ended.set()

    limits = Limits(websocket_ping_s=0.05, websocket_pong_s=0.1)
    async with serving(app, limits, engine_name=engine_name) as server, connected(server) as peer:
        await peer.until(b"\x89\x00")
        await peer.to_end()
        with trio.fail_after(30):
            await ended.wait()
        assert server.engine.statistics().silent_connections_total == 1


@every_engine_and_tls
async def test_a_peer_that_answers_pings_is_not_cut(engine_name: str) -> None:
    limits = Limits(websocket_ping_s=0.05, websocket_pong_s=60)
    async with serving(websocket_echo, limits, engine_name=engine_name) as server, connected(server) as peer:
        for _ in range(4):
            peer.received = b""
            await peer.until(b"\x89\x00")
            await peer.send(frame(b"", 0x8A))
        await peer.send(frame(b"one"))
        await peer.until(b"\x82\x03one")
        assert server.engine.statistics().open_connections == 1


@every_engine_and_tls
async def test_the_close_handshake_from_either_side(engine_name: str) -> None:
    codes: list[int | None] = []

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with WebSocket(scope, receive, send) as socket:
            async for _ in socket:
                await socket.close(4001, "enough")
        codes.append(socket.close_code)

    async with serving(app, engine_name=engine_name) as server:
        async with connected(server) as peer:
            await peer.send(frame(struct.pack("!H", 3000), 0x88))
            assert close_code(await peer.to_end()) == 3000
        async with connected(server) as peer:
            await peer.send(frame(b"close"))
            await peer.until(b"enough")
            await peer.send(frame(struct.pack("!H", 4001), 0x88))
            assert close_code(await peer.to_end()) == 4001
        await server.until(lambda counts: counts.open_connections == 0)
    assert codes == [3000, 4001]


@every_engine_and_tls
async def test_a_handshake_may_be_refused_with_an_answer(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["path"] == "/close":
            await send({"type": "websocket.close"})
            return
        start = {"type": "websocket.http.response.start", "status": 401, "headers": [(b"content-length", b"4")]}
        await send(start)
        await send({"type": "websocket.http.response.body", "body": b"nope"})

    async with serving(app, engine_name=engine_name) as server:
        for path, status in ((b"close", b" 403 "), (b"answer", b" 401 ")):
            async with await server.connect() as peer:
                await peer.send(UPGRADE % (path, b""))
                answer = await peer.to_end()
                assert status in answer
                assert b"connection: close\r\n" in answer.lower()


@every_engine_and_tls
async def test_subprotocols_are_offered_and_chosen(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        assert scope["subprotocols"] == ["a", "b"]
        assert scope["scheme"] == ("wss" if engine_name == OVER_TLS else "ws")
        async with WebSocket(scope, receive, send, subprotocol="b", headers=[(b"x-test", b"v")]):
            pass

    async with serving(app, SOON_CLOSED, engine_name=engine_name) as server, await server.connect() as peer:
        await peer.send(UPGRADE % (b"", b"Sec-WebSocket-Protocol: a, b\r\n"))
        received = (await peer.to_end()).lower()
        assert b"sec-websocket-protocol: b\r\n" in received
        assert b"x-test: v\r\n" in received


@every_engine_and_tls
async def test_a_crash_closes_with_1011(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with WebSocket(scope, receive, send) as socket:
            await socket.receive()
            raise KeyError("x")

    async with serving(app, SOON_CLOSED, engine_name=engine_name) as server, connected(server) as peer:
        await peer.send(frame(b"go"))
        assert close_code(await peer.to_end()) == 1011


@every_engine_and_tls
async def test_a_broadcast_reaches_all_in_order(engine_name: str) -> None:
    sockets: set[WebSocket] = set()

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        async with WebSocket(scope, receive, send) as socket:
            sockets.add(socket)
            async for message in socket:
                built = WebSocketFrame.binary(bytes(message))  # type: ignore[arg-type]
                for other in sockets:
                    assert other.send_nowait(built)

    async with serving(app, engine_name=engine_name) as server, contextlib.AsyncExitStack() as stack:
        peers = [await stack.enter_async_context(connected(server)) for _ in range(5)]
        sent = [b"%04d" % number for number in range(200)]
        for payload in sent:
            await peers[0].send(frame(payload))
        for peer in peers:
            received = (await peer.until(b"\x82\x040199")).partition(b"\r\n\r\n")[2]
            assert received.replace(b"\x89\x00", b"") == b"".join(b"\x82\x04" + payload for payload in sent)
        sockets.clear()


@every_engine_and_tls
async def test_all_tasks_that_wait_for_a_full_socket_go_on_when_it_ends(engine_name: str) -> None:
    is_full, returned = trio.Event(), []

    async def wait(socket: WebSocket) -> None:
        await socket.send(WebSocketFrame.binary(bytes(MIB)))
        returned.append(socket)

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        with trio.CancelScope() as leaving:
            async with WebSocket(scope, receive, send) as socket:
                for _ in range(30):
                    nursery.start_soon(wait, socket)
                await trio.testing.wait_all_tasks_blocked()
                assert len(returned) < 29
                is_full.set()
                leaving.cancel()
                await trio.lowlevel.checkpoint()

    with trio.fail_after(20):
        async with (
            trio.open_nursery() as nursery,
            serving(app, SOON_CLOSED, engine_name=engine_name) as server,
            connected(server),
        ):
            await is_full.wait()


class Flood:
    """Sends to a peer that does not read, until the policy says something."""

    def __init__(self, policy: WebSocketPolicy) -> None:
        self.policy = policy
        self.outcome = ""
        self.ended = trio.Event()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        # The dispatcher's part.
        scope["quartet.websocket"] = self.policy
        async with WebSocket(scope, receive, send) as socket:
            self.outcome = await self._flood(socket)
            self.ended.set()
            async for _ in socket:
                pass

    async def _flood(self, socket: WebSocket) -> str:
        for number in range(20_000):
            kind = "cursor" if number >= 2000 else ""
            try:
                if not socket.send_nowait(WebSocketFrame.binary(b"%06d" % number + bytes(994), kind)):
                    return "closed"
            except trio.WouldBlock:
                return "would block"
            if number % 100 == 0:
                await trio.lowlevel.checkpoint()
        return "all sent"


@every_engine_and_tls
@pytest.mark.parametrize(
    ("policy", "outcome"),
    [
        (WebSocketPolicy(when_full="wait", high_water_bytes=MIB), "would block"),
        (WebSocketPolicy(when_full="close", high_water_bytes=MIB, close_code=4008), "closed"),
        (
            WebSocketPolicy(when_full="drop_oldest", high_water_bytes=4 * MIB, droppable=frozenset({"cursor"})),
            "all sent",
        ),
        (WebSocketPolicy(when_full="drop_oldest", high_water_bytes=MIB), "closed"),
    ],
)
async def test_full_means_what_the_mount_says(engine_name: str, policy: WebSocketPolicy, outcome: str) -> None:
    app = Flood(policy)
    async with serving(app, engine_name=engine_name) as server, connected(server) as peer:
        with trio.fail_after(20):
            await app.ended.wait()
        assert app.outcome == outcome
        if outcome == "all sent":
            received = await peer.until(b"019999" + bytes(994))
            frames = received.partition(b"\r\n\r\n")[2].replace(b"\x89\x00", b"")
            numbers = [int(frames[start + 4 : start + 10]) for start in range(0, len(frames), 1004)]
            assert numbers == sorted(numbers)
            assert numbers[:2000] == list(range(2000)), "what may not be dropped is there"
            assert len(numbers) < 20_000
        elif outcome == "closed":
            received = await peer.until(bytes((0x88, 10)) + struct.pack("!H", policy.close_code) + b"too slow")
            await peer.send(frame(struct.pack("!H", policy.close_code), 0x88))
            await peer.to_end()
