"""One HTTP/2 stream from its request to its end: an app's answer, or a WebSocket (RFC 8441)."""

import math
import os
from collections.abc import Iterable, Sequence
from functools import lru_cache

import trio
from pydantic_core import to_json

from host.base.errors import HttpProblem
from host.descriptors import ASGIApp, Message, Scope
from host.http.server.limits import KIB
from host.http.server.native.connection import LEAVE_S, LINGER_S
from host.http.server.native.cycle import RequestResponseCycle
from host.http.server.native.http2_request import CONNECTION_HEADERS, Fields
from host.http.server.native.http2_stream import StreamWire
from host.http.server.native.request import Refusal, Request
from host.http.server.native.server_state import ServerState, run_guarded
from host.http.server.native.websocket import WebSocket
from host.http.server.native.wire import ignore_loss

# A file is read so much at a time.
_FILE_PART_BYTES = 256 * KIB


def _checked(headers: Iterable[tuple[bytes, bytes]]) -> Fields:
    fields = [(name.lower(), value) for name, value in headers]
    text = b"".join([part for field in fields for part in field])
    if len(text) != len(text.translate(None, b"\r\n\0")):
        raise ValueError("a header holds a line break or NUL, which would forge another header")
    # White space around a value would make the answer malformed (RFC 9113 §8.2.1).
    return [(name, bytes(value.strip(b" \t"))) for name, value in fields if name not in CONNECTION_HEADERS]


def _head(status: int, headers: Iterable[tuple[bytes, bytes]], date: bytes) -> Fields:
    fields = _checked(headers)
    if not any(name == b"date" for name, _ in fields):
        fields.append((b"date", date))
    return [(b":status", b"%d" % status), *fields]


# Nearly all of gRPC's answers have the same headers and trailers.
_repeated_head, _repeated_trailers = lru_cache(16)(_head), lru_cache(16)(_checked)


class Http2Exchange:
    """A stream as what carries an answer or a WebSocket. `run` is its task."""

    def __init__(self, server_state: ServerState, wire: StreamWire, *, is_head: bool = False) -> None:
        self.server_state = server_state
        self.wire = wire
        self.scope = trio.CancelScope()
        self.deadline = math.inf
        self._is_head = is_head
        self._cycle: Http2Cycle | None = None
        self.websocket: WebSocket | None = None
        wire.on_lost = self._lost

    async def run(self, request: Request, scope: Scope, app: ASGIApp | None = None) -> None:
        """Have the app answer, unless the client has reset the stream at once."""
        if self.wire.is_lost:
            return
        with self.scope:
            if request.has_upgrade:
                self.websocket = WebSocket(self, scope, request, b"")
                await self.websocket.run()
                return
            cycle = self._cycle = Http2Cycle(self, request)
            await run_guarded(app or self.server_state.app, scope, cycle.receive, cycle.send)
            if not cycle.has_begun:
                await self.refuse(Refusal(500, "the app gave no answer"))
            elif self.wire.unsent:
                await self.wire.flush()

    def close(self) -> None:
        """Close the stream, and drop what refers back to the exchange."""
        self.wire.close()
        self.wire.on_lost = ignore_loss
        self._cycle = self.websocket = None

    def peer_left(self) -> None:
        """Handle the client closing the connection. Earlier WebSocket data may still reach the app."""
        if self.websocket is not None:
            self.wire.take_end()
            self.websocket.peer_left()
        else:
            self.wire.lose()

    def tick(self, now_s: float) -> None:
        """The engine's clock."""
        if self.websocket is not None:
            if now_s > self.deadline:
                self.deadline = math.inf
                self.websocket.expire()
            self.websocket.tick(now_s)

    # What a WebSocket asks of its carrier, and an answer too.

    def handshake_refusal(self, request: Request) -> Refusal | None:
        if request.values(b"sec-websocket-version") != [b"13"]:
            return Refusal(400, "only version 13 of WebSocket is spoken")
        return None

    def accept_websocket(self, request: Request, headers: Iterable[tuple[bytes, bytes]]) -> None:
        self.wire.send_headers(self.checked_headers(200, headers))
        self.wire.send_now(b"")

    def deny_websocket(self, request: Request) -> RequestResponseCycle:
        return Http2Cycle(self, request)

    async def refuse(self, refusal: Refusal) -> None:
        """Answer in the app's place."""
        body = to_json(HttpProblem(refusal.status, refusal.detail).body())
        headers = [(b"content-type", b"application/problem+json"), (b"content-length", b"%d" % len(body))]
        self.wire.send_headers(self.checked_headers(refusal.status, headers))
        self.wire.send_last(b"" if self._is_head else body)
        await self.wire.flush()

    def set_deadline(self, after_s: float) -> None:
        self.deadline = trio.current_time() + after_s

    async def linger(self) -> None:
        with trio.move_on_after(LINGER_S):
            while await self.wire.receive():
                pass

    def checked_headers(self, status: int, headers: Iterable[tuple[bytes, bytes]]) -> Sequence[tuple[bytes, bytes]]:
        """The headers as HTTP/2 has them. Raises ValueError."""
        return _head(status, headers, self.server_state.date)

    def _lost(self) -> None:
        if self._cycle is not None:
            self._cycle.client_left()
            self.scope.deadline = trio.current_time() + LEAVE_S


class Http2Cycle(RequestResponseCycle):
    """An HTTP/2 exchange: headers, then data frames, with the last one marked as final."""

    _has_continued = _has_no_body = False
    # What the headers have promised and is still to come.
    _left_bytes: float = math.inf

    def __init__(self, exchange: Http2Exchange, request: Request) -> None:
        super().__init__(request)
        self._exchange = exchange
        self._wire = exchange.wire
        # The end of the body, while it waits for the trailers. Both then go out in one write.
        self._last_part: bytes | None = None

    async def _read(self) -> bool:
        request, wire = self.request, self._wire
        if request.expects_continue and not self._has_continued and not self.has_begun:
            self._has_continued = True
            wire.send_headers([(b":status", b"100")])
            wire.send_now(b"")
        data = await wire.receive()
        if data:
            request.parts.append(data)
        request.is_complete = wire.has_ended
        return bool(data) or request.is_complete

    def _write_body(self, body: bytes, more: bool) -> bool:
        assert self._start is not None
        if not more and self._start.get("trailers") and self._exchange.server_state.serves_grpc:
            self._last_part = bytes(body)
            return True
        headers = None if self.has_begun else self._begin(None if more else len(body))
        self._left_bytes -= len(body)
        if self._left_bytes < 0 or (not more and self._left_bytes not in (0, math.inf)):
            raise RuntimeError("the body has another length than its Content-Length says")
        if self._has_no_body:
            body = b""
        self.has_begun = True
        self.is_complete = not more
        wire = self._wire
        if headers is not None:
            wire.send_headers(headers, is_end=not (more or body))
        if more:
            wire.send_now(bytes(body))
        else:
            wire.send_last(bytes(body))
        return not wire.unsent

    def _write_trailers(self, message: Message) -> bool:
        start, body = self._start, self._last_part
        if start is None or body is None or self.is_complete or message.get("more_trailers"):
            return False
        trailers = _repeated_trailers(tuple(map(tuple, message["headers"])))
        if not self.has_begun:
            headers = tuple(map(tuple, start.get("headers", ())))
            self._wire.send_headers(_repeated_head(start["status"], headers, self._exchange.server_state.date))
        self.has_begun = self.is_complete = True
        self._wire.send_last(b"" if self.request.method == "HEAD" else body, trailers)
        return True

    async def _flush(self) -> None:
        await self._wire.flush()

    async def _send_file(self, path: str) -> None:
        # Opening what was just looked at costs less than a thread.
        with open(path, "rb", buffering=0) as file:  # noqa: ASYNC230
            size = os.fstat(file.fileno()).st_size
            if not self.has_begun:
                self._wire.send_headers(self._begin(size))
                self.has_begun = True
            left_bytes = 0 if self._has_no_body else int(min(self._left_bytes, size))
            while left_bytes and not self._wire.is_lost:
                part = file.read(min(left_bytes, _FILE_PART_BYTES))
                if not part:
                    raise RuntimeError("the file is shorter than its Content-Length")
                left_bytes -= len(part)
                self._wire.send_now(part)
                await self._wire.flush()
        self._wire.send_eof()
        self.is_complete = True
        self._tell()

    def _begin(self, body_bytes: int | None) -> Sequence[tuple[bytes, bytes]]:
        """The headers of the answer. `body_bytes` None: more is to come than is known."""
        start = self._start
        assert start is not None
        status: int = start["status"]
        headers = list(start.get("headers", ()))
        lengths = [value for name, value in headers if name.lower() == b"content-length"]
        if len(lengths) > 1 or not all(value.isdigit() for value in lengths):
            raise ValueError("an answer has at most one Content-Length, which is a number")
        is_head = self.request.method == "HEAD"
        self._has_no_body = is_head or status in (204, 304)
        if status == 204:
            # RFC 9110 §8.6 forbids it there.
            headers = [(name, value) for name, value in headers if name.lower() != b"content-length"]
        elif not lengths and body_bytes is not None and status != 304 and (body_bytes or not is_head):
            headers.append((b"content-length", b"%d" % body_bytes))
            lengths = [headers[-1][1]]
        if lengths and not self._has_no_body:
            self._left_bytes = int(lengths[0])
        return self._exchange.checked_headers(status, headers)
