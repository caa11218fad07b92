"""Event streams over WebSockets, for pages: `/-/live/api/tide/events` carries the answer to `GET /api/tide/events`.

A browser opens at most six HTTP/1.1 connections to a host, for all its tabs together, and each event stream keeps one
of them. WebSockets do not count, so any number of pages can stay live.

The first message is text: a JSON object with the `status` and `headers` of the answer. Binary messages with its body
follow, and the end of the answer closes the WebSocket. A page that comes back puts `last-event-id` into the query,
because browsers let it set no headers here.
"""

import json
from functools import lru_cache
from urllib.parse import parse_qsl, urlencode

import trio

from host.asgi import Request, Router
from host.asgi.event_stream import SEND_NOW
from host.asgi.websocket import WebSocket, WebSocketClosed, WebSocketFrame
from host.descriptors import ASGIApp, Message, Mount, Scope

PATH = "/-/live"
_LAST_EVENT_ID = "last-event-id"
_EVENT_STREAM = "text/event-stream"
# Headers of the handshake that are no part of the request for the event stream.
_HANDSHAKE = (b"accept", b"connection", b"sec-websocket-", b"upgrade")


def event_sockets(app: ASGIApp) -> Mount:
    """The mount that carries every event stream of `app`. A path that is not an event stream is answered 406."""
    router = Router()

    @router.websocket(PATH + "/{path:path}")
    async def live(request: Request) -> None:
        async with WebSocket(request.scope, request.receive, request.send) as socket:
            answer = _Answer(socket)
            await app(_as_get(request.scope), answer.receive, answer.send)

    return Mount(PATH, router)


class _Answer:
    """One HTTP answer on its way into a WebSocket."""

    def __init__(self, socket: WebSocket) -> None:
        self._socket = socket
        self._has_asked = False
        self._is_relayed = True
        self._unsent = b""

    async def receive(self) -> Message:
        if not self._has_asked:
            self._has_asked = True
            return {"type": "http.request", "body": b"", "more_body": False}
        try:
            while True:
                await self._socket.receive()
        except WebSocketClosed:
            return {"type": "http.disconnect"}

    async def send(self, message: Message) -> None:
        if message["type"] == "http.response.start":
            status = message["status"]
            headers = {name.decode("latin-1"): value.decode("latin-1") for name, value in message["headers"]}
            self._is_relayed = status >= 400 or headers.get("content-type", "").startswith(_EVENT_STREAM)
            await self._socket.send(json.dumps({"status": status if self._is_relayed else 406, "headers": headers}))
        elif self._is_relayed:
            body, self._unsent = self._unsent + message.get("body", b""), b""
            if body:
                await self._socket.send(body)
            if SEND_NOW in message:
                message[SEND_NOW] = self._send_now

    def _send_now(self, body: bytes) -> bool:
        try:
            return self._socket.send_nowait(_frame_of(body))
        except trio.WouldBlock:
            self._unsent += body
            return False


@lru_cache(maxsize=1)
def _frame_of(body: bytes) -> WebSocketFrame:
    """A broadcast sends the same events to one socket after another. They leave at once, as over HTTP."""
    return WebSocketFrame.joined([WebSocketFrame.binary(body)], at_once=True)


def _as_get(scope: Scope) -> Scope:
    """The request for the event stream that a handshake asks for."""
    query = parse_qsl(scope["query_string"].decode("latin-1"), keep_blank_values=True)
    headers = [(name, value) for name, value in scope["headers"] if not name.startswith(_HANDSHAKE)]
    headers.append((b"accept", _EVENT_STREAM.encode()))
    headers += [(name.encode(), value.encode()) for name, value in query if name == _LAST_EVENT_ID]
    return {
        **scope,
        "type": "http",
        "method": "GET",
        "scheme": scope["scheme"].replace("ws", "http", 1),
        "path": scope["path"].removeprefix(PATH),
        "raw_path": scope["raw_path"].removeprefix(PATH.encode()),
        "query_string": urlencode([field for field in query if field[0] != _LAST_EVENT_ID]).encode(),
        "headers": headers,
        "extensions": {},
    }
