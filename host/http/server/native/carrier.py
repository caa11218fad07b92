"""WebSocket transports: an HTTP/1.1 connection (RFC 6455) or an HTTP/2 stream (RFC 8441)."""

from collections import deque
from collections.abc import Callable, Sequence
from typing import Protocol

import trio

from host.http.server.native.cycle import RequestResponseCycle
from host.http.server.native.request import Refusal, Request
from host.http.server.native.server_state import ServerState


class ByteStream(Protocol):
    """Bytes both ways, in order. `host.http.server.native.wire.Wire` says what each of these does."""

    on_lost: Callable[[], None]
    is_lost: bool
    unsent: deque[bytes | memoryview]

    @property
    def holds_bytes(self) -> bool: ...
    async def receive(self) -> bytes: ...
    async def pass_on(self, take: Callable[[bytes], bool]) -> bool: ...
    def send_now(self, data: bytes) -> None: ...
    async def flush(self) -> None: ...
    def send_eof(self) -> None: ...
    def abort(self) -> None: ...


class Carrier(Protocol):
    """How a WebSocket begins and ends differs between the versions of HTTP; what happens in between does not."""

    scope: trio.CancelScope

    @property
    def server_state(self) -> ServerState: ...
    @property
    def wire(self) -> ByteStream: ...

    def handshake_refusal(self, request: Request) -> Refusal | None:
        """Why the request cannot begin a WebSocket; None when it can."""

    def accept_websocket(self, request: Request, headers: Sequence[tuple[bytes, bytes]]) -> None:
        """Answer that the WebSocket is open. Raises ValueError, and sends nothing, for a header that cannot be sent."""

    def deny_websocket(self, request: Request) -> RequestResponseCycle:
        """The exchange in which an app answers with something else than a WebSocket."""

    async def refuse(self, refusal: Refusal) -> None:
        """Answer in the app's place, and end."""

    def set_deadline(self, after_s: float) -> None:
        """Have `WebSocket.expire` called after so long."""

    async def linger(self) -> None:
        """Give the peer a limited time to read the last data sent."""
