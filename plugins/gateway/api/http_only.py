"""Refuses a WebSocket at an address that has only HTTP."""

from collections.abc import Awaitable

from host.api import ASGIApp, Message, Receive, Scope, Send
from plugins.gateway.api.sending import send_error
from plugins.gateway.core.errors import ApiError


def http_only(app: ASGIApp) -> ASGIApp:
    """An app that answers a WebSocket with 426. At that status Codex changes to HTTP; after any other it retries."""

    # A plain function saves requests a coroutine.
    def serve(scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
        if scope["type"] != "websocket":
            return app(scope, receive, send)
        message = "This address takes no WebSocket. Send the request over HTTP. Only /v1/realtime takes WebSockets."
        return refuse_handshake(scope, send, ApiError(426, "websocket_not_supported", message))

    return serve


async def refuse_handshake(scope: Scope, send: Send, error: ApiError) -> None:
    """Answer a WebSocket's handshake with an error in OpenAI's format."""

    async def deny(message: Message) -> None:
        await send({**message, "type": f"websocket.{message['type']}"})

    await send_error(deny, error, "", scope.get("quartet.request_id") or "local")
