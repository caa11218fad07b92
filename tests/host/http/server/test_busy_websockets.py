"""Handlers, the tick and joined frames, on both engines and every carrier."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import h2.events
import pytest
import trio
import trio.testing

from host.api import WebSocket, WebSocketClosed, WebSocketFrame
from host.descriptors import Message, Receive, Scope, Send
from host.http import watched_socket
from host.http.server.limits import MIB
from tests.host.http.server.http2_peer import h2_connected, status_of
from tests.host.http.server.kit import connected, frame
from tests.host.http.serving import OVER_TLS, every_engine_and_tls, frames_in, hello, serving

HTTP2 = "native over HTTP/2"
NATIVE = ["native", OVER_TLS, HTTP2]


class Board:
    """An app that handles moves in place and other messages in its task, and the client of it."""

    def __init__(self) -> None:
        self.is_busy = True
        self.offered: list[str | bytes] = []
        self.done: list[str | bytes | int] = []
        self.reader = ""
        self.changed = trio.lowlevel.ParkingLot()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http":
            await hello(scope, receive, send)
            return

        async def through_middleware() -> Message:
            message = await receive()
            await trio.lowlevel.checkpoint()
            await trio.lowlevel.checkpoint()
            return message

        async with WebSocket(scope, through_middleware, send) as socket:
            socket.read_on_tick(lambda: self.is_busy)
            while socket.close_code is None:
                try:
                    message = await socket.receive_unhandled(self.handle)
                    await trio.lowlevel.checkpoint()
                    self.note(message)
                except KeyError:
                    self.note(b"raise")
                except WebSocketClosed as closed:
                    self.note(closed.code)

    def handle(self, message: str | bytes) -> bool:
        self.offered.append(message)
        self.reader = trio.lowlevel.current_task().name
        if message == b"raise":
            raise KeyError
        if is_move := message[:4] == b"move":
            self.note(message)
        return is_move

    def note(self, done: str | bytes | int) -> None:
        self.done.append(done)
        self.changed.unpark_all()

    async def until(self, count: int) -> None:
        with trio.fail_after(20):
            while len(self.done) < count:
                await self.changed.park()

    async def move(self) -> None:
        """Send enough single moves for the engine to change its way of reading."""
        for count in range(1, 5):
            await self.send(frame(b"move"))
            await self.until(count)
            await trio.testing.wait_all_tasks_blocked()
        self.offered, self.done = [], []

    async def send(self, data: bytes) -> None:
        await (self.peer.send(self.stream, data) if self.stream else self.peer.send(data))

    @asynccontextmanager
    async def joined(self, carrier: str) -> AsyncIterator[None]:
        is_http2 = carrier == HTTP2
        async with (
            serving(self, engine_name=OVER_TLS if is_http2 else carrier) as server,
            (h2_connected if is_http2 else connected)(server) as self.peer,
        ):
            self.stream = 0
            if is_http2:
                await self.peer.until(h2.events.RemoteSettingsChanged)
                headers = (":protocol", "websocket"), ("sec-websocket-version", "13")
                self.stream = await self.peer.ask("/", *headers, method="CONNECT", is_end=False)
            await self.move()
            yield


@pytest.fixture
def board(monkeypatch: pytest.MonkeyPatch) -> Board:
    """The engine counts as loaded."""
    always = property(lambda _: True, lambda *_: None)
    monkeypatch.setattr(watched_socket.SocketWatch, "is_pacing", always, raising=False)
    return Board()


@pytest.mark.parametrize("carrier", [*NATIVE, "hypercorn"])
async def test_a_handler_gets_each_message_once_and_in_order(board: Board, carrier: str) -> None:
    moves = [b"move %d" % number for number in range(70)]
    sent = [*moves, b"stroke", *moves, b"raise", b"move", *[bytes(1000)] * 40, *moves]
    data = b"".join(map(frame, sent))
    async with board.joined(carrier):
        for at in range(0, len(data), 9001):
            await board.send(data[at : at + 9001])
        await board.until(len(sent))
        assert board.offered == board.done == sent


@pytest.mark.skipif(not hasattr(watched_socket.select, "epoll"), reason="the tick needs epoll")
@pytest.mark.parametrize("carrier", NATIVE)
async def test_a_socket_waits_for_the_tick_only_while_its_app_allows_it(board: Board, carrier: str) -> None:
    async with board.joined(carrier):
        for board.is_busy in (True, False, True):
            await board.move()
            assert ("tick" in board.reader) == board.is_busy
            if carrier == HTTP2:
                assert await status_of(board.peer, "/") == "200"


@pytest.mark.parametrize("carrier", NATIVE)
@pytest.mark.parametrize(
    ("last", "code"), [(frame(b"\x03\xe8", 0x88), 1000), (frame(b"\xff", 0x81), 1007), (b"", 1006)]
)
async def test_a_socket_on_the_tick_ends_like_any_other(board: Board, carrier: str, last: bytes, code: int) -> None:
    async with board.joined(carrier):
        await board.send(frame(b"move") + last)
        await board.until(1)
        if not last:
            await board.peer.stream.aclose()
        await board.until(2)
        assert board.done == [b"move", code]


@every_engine_and_tls
async def test_joined_frames_keep_their_place_and_never_wait_for_a_slow_reader(engine_name: str) -> None:
    pair = WebSocketFrame.joined([WebSocketFrame.text("b"), WebSocketFrame.binary(b"c")])
    large = WebSocketFrame.joined([WebSocketFrame.binary(bytes(MIB // 8))] * 2, at_once=True)
    is_full, count = trio.Event(), 0

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        nonlocal count
        async with WebSocket(scope, receive, send) as socket:
            socket.send_nowait(b"a")
            socket.send_nowait(WebSocketFrame.joined([pair, pair], at_once=True))
            await trio.testing.wait_all_tasks_blocked()
            try:
                while count < 200 and socket.send_nowait(large):
                    count += 2
            except trio.WouldBlock:
                is_full.set()
            await socket.send(b"the end")
            await trio.sleep_forever()

    async with serving(app, engine_name=engine_name) as server, connected(server) as peer:
        with trio.fail_after(20):
            await is_full.wait()
        found = frames_in((await peer.until(b"the end")).partition(b"\r\n\r\n")[2])
        messages = [each for each in found if each[0] < 8]
        assert messages[:5] == [(2, b"a"), (1, b"b"), (2, b"c"), (1, b"b"), (2, b"c")]
        assert [len(payload) for _, payload in messages[5:-1]] == [MIB // 8] * count


def test_joined_frames_may_be_dropped_only_if_each_may() -> None:
    cursor, stroke = WebSocketFrame.text("a", "cursor"), WebSocketFrame.text("b")
    assert [WebSocketFrame.joined([cursor, last]).kind for last in (cursor, stroke)] == ["cursor", ""]
    with pytest.raises(ValueError, match="no frames"):
        WebSocketFrame.joined([])
