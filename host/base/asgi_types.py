"""ASGI 3 types, and the WebSocket policy for slow clients."""

from collections.abc import Awaitable, Callable, MutableMapping
from dataclasses import dataclass
from typing import Any, Literal

Scope = MutableMapping[str, Any]
"""ASGI's description of a request or a WebSocket."""
Message = MutableMapping[str, Any]
"""One of ASGI's messages."""
Receive = Callable[[], Awaitable[Message]]
"""ASGI's function that returns the client's next message."""
Send = Callable[[Message], Awaitable[None]]
"""ASGI's function that sends a message to the client.

On the host's own HTTP server, an app that relays many small parts of a body can send them without `await`:

1. Add `"quartet.send_now": None` to an `http.response.body` message that has `more_body`, and await `send`.
2. If the server supports this, it has replaced that None by a function. Otherwise keep using `send`.
3. Call the function with each further part. It returns False if the client is slow.
4. After a False, await `send` before you call the function again. Send an empty body if you have no other part.

Middleware that reads or changes bodies must pass on a copy of the message. Otherwise the app would get the function and
bypass the middleware.
"""
ASGIApp = Callable[[Scope, Receive, Send], Awaitable[None]]
"""An ASGI 3 app."""


@dataclass(frozen=True, slots=True)
class WebSocketPolicy:
    """Says what a mount's WebSockets do when a client reads too slowly, and whether they use compression."""

    when_full: Literal["wait", "drop_oldest", "close"] = "wait"
    """What happens when a client's queue is full.

    - With "wait", `send` waits until half of the queue is gone, and `send_nowait` raises `trio.WouldBlock`.
    - With "drop_oldest", the oldest frames whose `kind` is in `droppable` are dropped, down to half of the queue. If
      that is not enough, the socket closes.
    - With "close", the socket closes with `close_code`.
    """
    high_water_bytes: int | None = None
    """The size at which the queue is full. With None, the host's `websocket_queue_bytes_max` applies."""
    droppable: frozenset[str] = frozenset()
    """The kinds of `WebSocketFrame` that "drop_oldest" may drop."""
    close_code: int = 1013
    """The code with which the socket of a slow client closes. 1013 means "try again later"."""
    deflate: bool = False
    """True enables permessage-deflate (RFC 7692) for clients that offer it. That costs about 20 KiB per socket, and a
    good part of the speed.
    """
