"""Sends requests to the gateway's own `/v1` app on behalf of a key, without a socket."""

from dataclasses import dataclass, field
from typing import Any

import trio

from host.api import ASGIApp, Message
from plugins.gateway.keys.admission import TENANT


@dataclass(slots=True)
class Answer:
    """The response to an internal request. `status` is 0 if there was none."""

    status: int = 0
    headers: dict[bytes, bytes] = field(default_factory=dict)
    body: bytes = b""


async def ask(app: ASGIApp, path: str, body: bytes, *, tenant: str, request_id: str) -> Answer:
    """POST a JSON body as this key, with all of its limits. A cancellation ends the request like a client's leaving."""
    scope: dict[str, Any] = {
        "type": "http",
        "method": "POST",
        "path": path,
        "headers": [(b"content-type", b"application/json")],
        "http_version": "1.1",
        "quartet.request_id": request_id,
        TENANT: tenant,
    }
    answer, parts = Answer(), list[bytes]()
    is_sent = False

    async def receive() -> Message:
        nonlocal is_sent
        if is_sent:
            await trio.sleep_forever()
        is_sent = True
        return {"type": "http.request", "body": body, "more_body": False}

    async def send(message: Message) -> None:
        if message["type"] == "http.response.start":
            answer.status, answer.headers = message["status"], dict(message["headers"])
        else:
            parts.append(message.get("body", b""))

    await app(scope, receive, send)
    answer.body = b"".join(parts)
    return answer
