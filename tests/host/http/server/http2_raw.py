"""An HTTP/2 client of raw frames, written from RFC 9113 without the server's code, and the app that it talks to.

The client sends anything, and fails the test when the server breaks a rule of streams or windows.
"""

import struct
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import hpack
import trio

from host.descriptors import Receive, Scope, Send
from host.http.server.limits import Limits
from tests.host.http.server.http2_peer import h2_connected
from tests.host.http.serving import CERTIFICATE, Server, answer, serving

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PUSH_PROMISE, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = range(10)
END_STREAM, ACK, END_HEADERS, PADDED, WITH_PRIORITY = 1, 1, 4, 8, 32
NO_ERROR, PROTOCOL_ERROR, INTERNAL_ERROR, FLOW_CONTROL_ERROR = range(4)
STREAM_CLOSED, FRAME_SIZE_ERROR, REFUSED_STREAM, CANCEL, COMPRESSION_ERROR = range(5, 10)
ENHANCE_YOUR_CALM = 11
FRAME_BYTES = 16384
WINDOW_MAX = 2**31 - 1
BIG = bytes(range(256)) * 800

Fields = Sequence[tuple[str, str]]


def frame(kind: int, flags: int, number: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + bytes((kind, flags)) + number.to_bytes(4) + payload


def word(kind: int, number: int, value: int) -> bytes:
    """RST_STREAM or WINDOW_UPDATE."""
    return frame(kind, 0, number, value.to_bytes(4))


def setting(key: int, value: int) -> bytes:
    return frame(SETTINGS, 0, 0, struct.pack("!HI", key, value))


def goaway(code: int = NO_ERROR) -> bytes:
    return frame(GOAWAY, 0, 0, struct.pack("!II", 0, code))


def head(path: str, *more: tuple[str, str], method: str = "POST") -> list[tuple[str, str]]:
    return [(":method", method), (":scheme", "https"), (":authority", "localhost"), (":path", path), *more]


class Site:
    """The app. `bodies` has the uploads that reached it as complete."""

    def __init__(self) -> None:
        self.bodies: list[bytes] = []
        self.events: dict[bytes, trio.MemorySendChannel[bytes]] = {}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        path = scope["path"]
        if path == "/events":
            self.events[scope["query_string"]], events = trio.open_memory_channel[bytes](1)
            await send({"type": "http.response.start", "status": 200, "headers": []})
            event = b"hello\n"
            while event:
                await send({"type": "http.response.body", "body": event, "more_body": True})
                event = await events.receive()
            await send({"type": "http.response.body", "body": b"bye\n"})
        elif path == "/echo":
            body, more = b"", True
            while more:
                message = await receive()
                if message["type"] == "http.disconnect":
                    return
                body, more = body + message["body"], message["more_body"]
            self.bodies.append(body)
            headers = [header for header in scope["headers"] if header[0] in (b"x-token", b"cookie")]
            await send({"type": "http.response.start", "status": 200, "headers": headers})
            await send({"type": "http.response.body", "body": body})
        elif path == "/listen":
            while (await receive())["type"] != "http.disconnect":
                pass
        elif path == "/linger":
            await answer(send, b"ok")
            await trio.sleep_forever()
        elif path == "/hold":
            await trio.sleep_forever()
        else:
            await answer(send, BIG if path == "/big" else b"ok")


@dataclass
class Answer:
    """What came on one stream, and the windows of both sides."""

    receive_window: int
    granted_bytes: int = 0
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""
    has_ended: bool = False
    resets: list[int] = field(default_factory=list)


class RawClient:
    """One connection. It gives windows back as it reads, unless `is_granting` is off."""

    def __init__(self, stream: trio.abc.Stream, site: Site) -> None:
        self.stream, self.site = stream, site
        self.encoder, self.decoder = hpack.Encoder(), hpack.Decoder(2**20)
        self.answers: dict[int, Answer] = {}
        self.settings: dict[int, int] = {}
        # The last stream and the code of each GOAWAY.
        self.goaways: list[tuple[int, int]] = []
        self.is_closed = False
        self.is_granting = True
        self.first_window = self.receive_window = self.send_window = 65535
        self.highest = -1
        self.watched = 0
        self._pongs: list[bytes] = []
        self._unread = self._block = b""
        self._name = b""

    def next_number(self) -> int:
        self.highest += 2
        self.answers[self.highest] = Answer(self.first_window)
        return self.highest

    def headers(self, number: int, fields: Fields, flags: int = 0, part_bytes: int = FRAME_BYTES) -> bytes:
        """The frames of a header block. They must be sent in the order of these calls, for HPACK's sake."""
        block = self.encoder.encode(fields, huffman=sum(len(value) for _, value in fields) < 1000)
        parts = [block[start : start + part_bytes] for start in range(0, len(block) or 1, part_bytes)]
        return b"".join(
            frame(CONTINUATION if at else HEADERS, (0 if at else flags) | END_HEADERS * is_last, number, part)
            for at, part in enumerate(parts)
            for is_last in [at == len(parts) - 1]
        )

    def data(self, number: int, payload: bytes, flags: int = 0) -> bytes:
        self.send_window -= len(payload)
        return frame(DATA, flags, number, payload)

    async def send(self, *frames: bytes) -> None:
        await self.stream.send_all(b"".join(frames))

    async def ask(self, fields: Fields, flags: int = END_STREAM) -> int:
        number = self.next_number()
        await self.send(self.headers(number, fields, flags))
        return number

    async def result(self, number: int) -> Answer:
        found = self.answers[number]
        await self.until(lambda: found.has_ended or found.resets)
        return found

    async def watch(self) -> None:
        """Open the event stream."""
        self._name = b"%d" % id(self)
        self.watched = await self.ask(head(f"/events?{self._name.decode()}", method="GET"))
        await self.until(lambda: self.answers[self.watched].body)

    async def check_events(self, event: bytes = b"event\n") -> None:
        """The event stream delivers. An empty event ends it."""
        events = self.answers[self.watched]
        expected = events.body + (event or b"bye\n")
        self.site.events[self._name].send_nowait(event)
        await self.until(lambda: events.body == expected or events.resets)
        assert not events.resets

    async def check_health(self) -> None:
        """The event stream delivers, and a request with entries of HPACK's table is answered."""
        await self.check_events()
        found = await self.result(await self.ask(head("/echo", ("x-token", "known"))))
        assert (found.headers.get(":status"), found.headers.get("x-token"), found.resets) == ("200", "known", [])

    async def ping(self) -> None:
        """Wait until the server has read all that was sent."""
        payload = len(self._pongs).to_bytes(8)
        await self.send(frame(PING, 0, 0, payload))
        await self.until(lambda: payload in self._pongs)

    async def until(self, condition: Callable[[], object]) -> None:
        with trio.fail_after(60):
            while not condition():
                assert not self.is_closed, f"the server closed the connection after GOAWAY {self.goaways}"
                await self._read()

    async def to_end(self) -> None:
        await self.until(lambda: self.is_closed)

    def grant(self, number: int, size: int) -> bytes:
        if number:
            self.answers[number].receive_window += size
        else:
            self.receive_window += size
        return word(WINDOW_UPDATE, number, size)

    async def _read(self) -> None:
        data = await self.stream.receive_some()
        self.is_closed = not data
        self._unread += data
        replies = b""
        while len(self._unread) >= (end := 9 + int.from_bytes(self._unread[:3])):
            one, self._unread = self._unread[:end], self._unread[end:]
            assert end - 9 <= FRAME_BYTES
            assert not any(code for _, code in self.goaways), "a frame follows the connection's error"
            number = int.from_bytes(one[5:9])
            take = self._take_for_stream if number else self._take_for_connection
            replies += take(one[3], one[4], number, one[9:])
        if replies:
            await self.send(replies)

    def _take_for_connection(self, kind: int, flags: int, number: int, payload: bytes) -> bytes:
        if kind == SETTINGS and not flags & ACK:
            self.settings.update(struct.iter_unpack("!HI", payload))
            return frame(SETTINGS, ACK, 0)
        if kind == PING:
            assert flags & ACK
            self._pongs.append(payload)
        elif kind == WINDOW_UPDATE:
            self.send_window += int.from_bytes(payload)
        elif kind == GOAWAY:
            last, code = struct.unpack_from("!II", payload)
            assert all(last <= earlier for earlier, _ in self.goaways), "§6.8: the last stream must not rise"
            self.goaways.append((last, code))
        return b""

    def _take_for_stream(self, kind: int, flags: int, number: int, payload: bytes) -> bytes:
        assert number in self.answers, "§5.1: a frame is on an idle stream"
        found = self.answers[number]
        if kind == RST_STREAM:
            found.resets.append(int.from_bytes(payload))
            return b""
        assert not found.resets, "§5.4.2: a frame follows RST_STREAM"
        if kind == WINDOW_UPDATE:
            found.granted_bytes += int.from_bytes(payload)
            return b""
        assert kind == CONTINUATION or not found.has_ended, "§5.1: a frame follows END_STREAM"
        found.has_ended |= bool(flags & END_STREAM)
        if kind != DATA:
            self._block += payload
            if flags & END_HEADERS:
                found.headers, self._block = dict(self.decoder.decode(self._block)), b""
            return b""
        found.body += payload
        found.receive_window -= len(payload)
        self.receive_window -= len(payload)
        if not payload:
            return b""
        assert min(found.receive_window, self.receive_window) >= 0, "§6.9: DATA exceeds a window"
        return self.grant(0, len(payload)) + self.grant(number, len(payload)) if self.is_granting else b""


@asynccontextmanager
async def raw_connected(server: Server, site: Site, preface: bytes | None = None) -> AsyncIterator[RawClient]:
    """A client with an open event stream, or one that has sent only the given preface."""
    async with h2_connected(server) as peer:
        client = RawClient(peer.stream, site)
        await client.send(PREFACE + frame(SETTINGS, 0, 0) if preface is None else preface)
        if preface is None:
            await client.watch()
        yield client


@asynccontextmanager
async def raw_served(
    limits: Limits | None = None, preface: bytes | None = None
) -> AsyncIterator[tuple[Server, RawClient]]:
    """The native engine with one client. The engine must not crash."""
    site = Site()
    async with serving(site, limits, engine_name="native", tls=CERTIFICATE) as server:
        async with raw_connected(server, site, preface) as client:
            yield server, client
        assert server.engine.statistics().crashed_connections_total == 0
