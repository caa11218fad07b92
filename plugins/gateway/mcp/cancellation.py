"""Applies `notifications/cancelled`, which clients of the revisions up to 2025-11-25 post beside the running request.

Every client counts its requests from the same number. So each gets a session id when it initializes. The id only tells
the clients of one key apart: the gateway stores nothing under it, and it stays valid after a restart.
"""

import secrets
from collections.abc import Awaitable, Callable
from typing import Final

import trio

from host.api import Message, Receive, Request, Scope, Send
from plugins.gateway.core.reading import object_in

_SESSION: Final = b"mcp-session-id"
_EMPTY_STREAM: Final = {
    "type": "http.response.start",
    "status": 200,
    "headers": [(b"content-type", b"text/event-stream")],
}


class Cancellable:
    """Wraps an MCP app without sessions."""

    def __init__(self, app: Callable[[Scope, Receive, Send], Awaitable[None]]) -> None:
        self._app = app
        self._running: dict[tuple[str, bytes, str], list[trio.CancelScope]] = {}

    async def serve(self, request: Request, scope: Scope, tenant: str) -> None:
        """Serve a request of this key. A cancelled call's stream ends without an answer."""
        body = await request.body()
        message = object_in(body)
        method, params = message.get("method"), message.get("params")
        session = dict(scope["headers"]).get(_SESSION, b"")
        if method == "notifications/cancelled" and isinstance(params, dict):
            meant = self._running.get((tenant, session, repr(params.get("requestId"))), [])
            # Several calls match only if their clients send no session id. One of them is somebody else's.
            if len(meant) == 1:
                meant[0].cancel("its client has cancelled it")
        unread: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]
        has_begun = has_ended = False

        async def receive() -> Message:
            return unread.pop() if unread else await request.receive()

        async def send(event: Message) -> None:
            nonlocal has_begun, has_ended
            if event["type"] != "http.response.start":
                has_ended = not event.get("more_body")
            elif method == "initialize":
                event = {**event, "headers": [*event["headers"], (_SESSION, secrets.token_hex(16).encode())]}
            has_begun = True
            await request.send(event)

        if method != "tools/call":
            await self._app(scope, receive, send)
            return
        name, running = (tenant, session, repr(message.get("id"))), trio.CancelScope()
        self._running.setdefault(name, []).append(running)
        try:
            with running:
                await self._app(scope, receive, send)
        finally:
            self._running[name].remove(running)
            if not self._running[name]:
                del self._running[name]
        if running.cancelled_caught and not has_ended:
            if not has_begun:
                await request.send(dict(_EMPTY_STREAM))
            await request.send({"type": "http.response.body", "body": b""})
