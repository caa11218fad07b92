"""The apps of one connection under hypercorn's protocols: how they are run, what they receive, how they send.

In place of hypercorn's `TaskGroup`, whose apps wait for ever for room in their own queue.
"""

import contextlib
import math
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Protocol

import structlog
import trio
from hypercorn.config import Config
from hypercorn.protocol.ws_stream import AppState, WSStream
from hypercorn.utils import ClientDisconnectedError
from wsproto.events import Ping

from host.asgi import ClientDisconnected
from host.base.redaction import redact_path
from host.descriptors import ASGIApp, Message, Scope
from host.http.server.engine import AnswerAborted
from host.http.server.limits import KIB, Limits

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

AppSend = Callable[[Any], Awaitable[None]]

# The write deadline is renewed after each part that was taken.
SEND_PART_BYTES = 64 * KIB
_BODY_WAIT_S = 0.5  # An early answer waits so long for the end of its request, to keep the connection.


class AppsConnection(Protocol):
    """The interface that apps need from their connection."""

    limits: Limits
    is_broken: bool

    def count_stall(self) -> None: ...

    def expect_pong(self) -> None: ...


class Apps:
    """The tasks of one connection, in place of hypercorn's `TaskGroup`: no error of an app reaches the nursery."""

    def __init__(self, connection: AppsConnection, nursery: trio.Nursery) -> None:
        # `SingleTask` of hypercorn reaches for it by this name.
        self._nursery = nursery
        self._connection = connection
        self._shields: set[trio.CancelScope] = set()
        self._ended = trio.Event()
        self.running = 0
        self.has_websocket = False

    def spawn(self, run: Callable[..., Awaitable[None]], *arguments: Any) -> None:
        """Start a task of the connection; hypercorn's protocols and our own code do."""
        self._nursery.start_soon(run, *arguments)

    async def spawn_app(self, app: Any, config: Config, scope: Any, send: AppSend) -> Callable[[Any], Awaitable[None]]:
        """Run the app on one request. Returns what puts messages into its `receive`."""
        inbox = _Inbox(self._connection.limits.receive_queue_messages, scope["type"])
        if scope["type"] == "websocket":
            self.has_websocket = True
            stream = send.__self__  # type: ignore[attr-defined]
            stream._send_pings = partial(self._run_pings, stream)
        if not self.running:
            self._ended = trio.Event()
        self.running += 1
        self._nursery.start_soon(self._run_app, app, scope, inbox, send)
        return inbox.put

    def cancel(self, reason: str) -> None:
        """Cancel everything that runs for this connection."""
        self._nursery.cancel_scope.cancel(reason=reason)
        for shield in self._shields:
            shield.cancel(reason=reason)

    async def wait_ended(self) -> None:
        """Wait until no app runs."""
        if self.running:
            await self._ended.wait()

    async def _run_pings(self, stream: WSStream) -> None:
        """In place of hypercorn's loop, which never looks for an answer."""
        ping_s = self._connection.limits.websocket_ping_s
        assert ping_s is not None
        while not stream.closed:
            await trio.sleep(ping_s)
            await stream._send_wsproto_event(Ping())
            self._connection.expect_pong()

    async def _run_app(self, app: ASGIApp, scope: Scope, inbox: "_Inbox", send: AppSend) -> None:
        connection = self._connection
        guarded_send = self._guarded(send, inbox, is_http2=scope["http_version"] == "2")
        try:
            await app(scope, inbox.receive, guarded_send)
        except* AnswerAborted, ClientDisconnected:
            pass
        except* Exception:
            log.exception("an error left the app", path=redact_path(scope["path"]))
        finally:
            inbox.close()
            self.running -= 1
            if not self.running:
                self._ended.set()
            if not connection.is_broken:
                # Hypercorn now closes whatever the app has left open.
                await send(None)

    def _guarded(self, send: AppSend, inbox: "_Inbox", *, is_http2: bool) -> AppSend:
        """Build the `send` callable passed to an app.

        Shielded: hypercorn's protocols do several steps for one message, and a cancellation between two of them (an app
        with a deadline of its own) would leave a connection that neither ends nor goes on. It is bounded all the same:
        every write has its deadline, and HTTP/2, whose flow control can stall one stream while the connection
        moves, gets one here, renewed for each part.
        """
        connection = self._connection
        stall_s = connection.limits.write_stall_s if is_http2 else math.inf

        async def guarded_send(message: Message) -> None:
            if connection.is_broken or _is_closed_websocket(send):
                await trio.lowlevel.checkpoint()
                return
            if message["type"] == "http.response.start" and not is_http2 and not inbox.body_ended.is_set():
                with trio.move_on_after(_BODY_WAIT_S, shield=True):
                    await inbox.body_ended.wait()
            if message["type"].endswith("http.response.start") and not is_http2 and not inbox.body_ended.is_set():
                # The connection closes after an early answer or a refused WebSocket. A client must not send more here.
                message = {**message, "headers": [*message.get("headers", ()), (b"connection", b"close")]}
            for part in _parts(message) if is_http2 else (message,):
                with trio.CancelScope(shield=True, deadline=trio.current_time() + stall_s) as shield:
                    self._shields.add(shield)
                    try:
                        await send(part)
                    except ClientDisconnectedError:
                        await trio.lowlevel.checkpoint()
                    finally:
                        self._shields.discard(shield)
                if shield.cancelled_caught and trio.current_time() >= shield.deadline:
                    connection.count_stall()
                    raise AnswerAborted("the client stopped reading this stream")

        return guarded_send


class _Inbox:
    """An app's bounded receive queue. Adding a part waits for the app; a disconnect never blocks."""

    def __init__(self, messages_max: int, kind: str) -> None:
        self._put, self._receive = trio.open_memory_channel[Message](messages_max)
        self._disconnect: Message = {"type": f"{kind}.disconnect"}
        self._is_disconnected = False
        self.body_ended = trio.Event()

    async def put(self, message: Message) -> None:
        """Queue a message for the app; drop it if the app has finished or the client has disconnected."""
        if message["type"] == self._disconnect["type"]:
            # It may be the app's own task that ends its answer: were it to wait for room, it would wait for itself.
            if not self._is_disconnected:
                self._is_disconnected, self._disconnect = True, message
            self._put.close()
            return
        with contextlib.suppress(trio.BrokenResourceError, trio.ClosedResourceError):
            await self._put.send(message)
        if message.get("more_body") is False:
            self.body_ended.set()

    async def receive(self) -> Message:
        """The app's `receive`. After a disconnect, every call returns the disconnect message."""
        try:
            return await self._receive.receive()
        except trio.EndOfChannel:
            return self._disconnect

    def close(self) -> None:
        """Mark the app as finished and wake any task blocked in `put`."""
        self._receive.close()


def _parts(message: Message) -> list[Message]:
    """Split a long body, so that a deadline for each part means progress, not size."""
    body = message.get("body", b"")
    if message["type"] != "http.response.body" or len(body) <= SEND_PART_BYTES:
        return [message]
    starts = range(0, len(body), SEND_PART_BYTES)
    parts: list[Message] = [
        {"type": "http.response.body", "body": body[start : start + SEND_PART_BYTES], "more_body": True}
        for start in starts
    ]
    parts[-1]["more_body"] = message.get("more_body", False)
    return parts


def _is_closed_websocket(send: AppSend) -> bool:
    """Whether the engine closed this WebSocket already, which its app may not know yet."""
    stream = getattr(send, "__self__", None)
    return isinstance(stream, WSStream) and stream.app_state is AppState.CLOSED
