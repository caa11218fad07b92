"""A client of the gateway's own `/v1` app that needs no socket. Batches, proofs and the provider test use it."""

from typing import Any, Final

import trio
from pydantic_core import to_json

from host.api import ASGIApp, Message
from plugins.gateway.core.labels import NO_LABELS, Labels, headers_of
from plugins.gateway.core.reading import object_in
from plugins.gateway.keys.admission import TENANT, WAIT_S

CHAT: Final = "/v1/chat/completions"


class InnerClient:
    """Sends one request. `tenant` names its key, and "" is the administrator."""

    def __init__(
        self,
        body: dict[str, Any] | bytes,
        request_id: str,
        tenant: str | None = None,
        path: str = CHAT,
        *,
        uses_cache: bool = False,
        wait_s: float | None = None,
        labels: Labels = NO_LABELS,
    ) -> None:
        self.status = 0
        self.headers: dict[bytes, bytes] = {}
        self.is_complete = False
        self._scope: dict[str, Any] = {
            "type": "http",
            "method": "POST",
            "path": path,
            "headers": [(b"content-type", b"application/json"), *headers_of(labels)],
            "http_version": "1.1",
            "quartet.request_id": request_id,
            WAIT_S: wait_s,
        }
        if not uses_cache:
            self._scope["headers"].append((b"cache-control", b"no-store"))
        if tenant is not None:
            self._scope[TENANT] = tenant
        self._is_stream = isinstance(body, dict) and body.get("stream") is True
        self._request: bytes | None = body if isinstance(body, bytes) else to_json(body)
        self._parts: list[bytes] = []

    async def ask(self, app: ASGIApp) -> None:
        """Send the request and wait for the end of its answer."""
        await app(self._scope, self._receive, self._send)

    @property
    def answer(self) -> bytes:
        """The body so far."""
        return b"".join(self._parts)

    @property
    def is_answered(self) -> bool:
        """Whether a whole chat completion has arrived."""
        if self.status != 200 or not self.is_complete:
            return False
        return b"[DONE]" in self.answer if self._is_stream else bool(self.last_document().get("choices"))

    def last_document(self) -> dict[str, Any]:
        """The JSON object of the body, or of a stream's last event. Empty if there is none."""
        text = self.answer.rpartition(b"data: ")[2] if self._is_stream else self.answer
        return object_in(text)

    async def _receive(self) -> Message:
        if self._request is None:
            await trio.sleep_forever()
        body, self._request = self._request, None
        return {"type": "http.request", "body": body, "more_body": False}

    async def _send(self, message: Message) -> None:
        if message["type"] == "http.response.start":
            self.status = message["status"]
            self.headers = dict(message["headers"])
        else:
            self._parts.append(message.get("body", b""))
            self.is_complete = not message.get("more_body", False)
