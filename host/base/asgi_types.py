"""ASGI 3 types, and the WebSocket policy for slow clients."""

from collections.abc import Awaitable, Callable, MutableMapping
from dataclasses import dataclass
from typing import Any, Literal

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
ASGIApp = Callable[[Scope, Receive, Send], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class WebSocketPolicy:
    """How a mount's WebSockets handle slow clients, and whether they use compression.

    More than `high_water_bytes` waiting to be sent (None: the host's `websocket_queue_bytes_max`) is "full":

    - "wait": `send` waits until half of it is gone, `send_nowait` raises `trio.WouldBlock`;
    - "drop_oldest": the oldest waiting frames whose kind is in `droppable` are dropped, down to half; when that is not
      enough, the socket is closed;
    - "close": the socket is closed with `close_code` (1013, "try again later").

    `deflate` agrees on permessage-deflate (RFC 7692) with clients that offer it. It costs some 20 KiB and a good part
    of the speed for each socket; frames built once for many are sent uncompressed all the same.
    """

    when_full: Literal["wait", "drop_oldest", "close"] = "wait"
    high_water_bytes: int | None = None
    droppable: frozenset[str] = frozenset()
    close_code: int = 1013
    deflate: bool = False
