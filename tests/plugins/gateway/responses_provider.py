"""A provider for tests of stored state. Like real ones, it gives whatever it stores to whoever knows the id."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any

import httpx
import trio
from pydantic_core import from_json, to_json

from plugins.gateway.core.sse import frame
from plugins.gateway.simulated import wire
from plugins.gateway.simulated.answers import reply_to
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import House, events_of

USAGE = {"input_tokens": 7, "output_tokens": 3, "total_tokens": 10}


@dataclass
class Provider:
    """Repeats its input. `refusals` are the answers to paths, `documents` whole answers in place of its own.

    `number` fixes the number in all ids. `asked` has the path and the body of each request, `raw` the last bytes.
    """

    url: str = ""
    number: int | None = None
    refusals: dict[str, tuple[int, Any]] = field(default_factory=dict)
    documents: dict[str, Any] = field(default_factory=dict)
    has_forgotten: bool = False
    asked: list[tuple[str, Any]] = field(default_factory=list)
    raw: bytes = b""

    def section(self, name: str = "openai", **more: Any) -> dict[str, Any]:
        """The settings of a gateway that has this provider, with the model `m`."""
        return {"providers": {name: {"base_url": self.url, "models": ["m"], **more}}, "prices": {"m": {"input": 1}}}

    async def serve(self, stream: trio.SocketStream) -> None:
        """Answer one request, and close."""
        data = b""
        async with stream:
            while more := await stream.receive_some():
                data += more
                head, _, self.raw = data.partition(b"\r\n\r\n")
                if self.raw and b"content-length: %d\r" % len(self.raw) in head.lower() + b"\r":
                    self.asked.append((head.split(b" ")[1].decode(), from_json(self.raw)))
                    status, answer = self._answer(*self.asked[-1])
                    kind = b"text/event-stream" if answer.startswith((b"event:", b"data:")) else b"application/json"
                    start = b"HTTP/1.1 %d X\r\ncontent-type: %b\r\ncontent-length: %d" % (status, kind, len(answer))
                    await stream.send_all(start + b"\r\nconnection: close\r\n\r\n" + answer)
                    return

    def _answer(self, path: str, body: dict[str, Any]) -> tuple[int, bytes]:
        if path in self.refusals:
            return self.refusals[path][0], to_json(self.refusals[path][1])
        if self.has_forgotten and body.get("previous_response_id"):
            return 400, to_json({"error": {"message": "Not found.", "param": "previous_response_id"}})
        if path in self.documents:
            document = self.documents[path]
            if isinstance(document, list):
                return 200, b"".join(frame(to_json(event), event["type"].encode()) for event in document)
            return 200, to_json(document)
        is_chat = path.endswith("/chat/completions")
        prompt = wire.prompt_of_openai(body, "chat" if is_chat else "responses")
        made = prompt, reply_to(prompt), f"x-{len(self.asked) if self.number is None else self.number}", 1
        if not body.get("stream"):
            return 200, wire.chat_whole(*made) if is_chat else wire.response_whole(*made)
        events = wire.chat_events(*made, include_usage=True) if is_chat else wire.response_events(*made)
        return 200, b"".join(data for data, _ in events)


@asynccontextmanager
async def open_provider() -> AsyncIterator[Provider]:
    """Serve on a port of loopback for the block."""
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    provider = Provider(f"http://127.0.0.1:{listener.socket.getsockname()[1]}")
    async with trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, provider.serve, [listener])
        yield provider
        nursery.cancel_scope.cancel()


@dataclass
class Caller:
    """A client of the gateway. Without a key, it is the administrator."""

    house: House
    key: str = ""

    @classmethod
    async def named(cls, house: House, name: str, **limits: Any) -> "Caller":
        """A caller with a new key."""
        return cls(house, await make(house, name, **limits))

    async def send(self, method: str, path: str, body: Any = None) -> httpx.Response:
        return await self.house.http.request(
            method, path, json=body, headers={"x-api-key": self.key} if self.key else {}
        )

    async def ask(self, given: Any = "?", path: str = "/v1/responses", **more: Any) -> httpx.Response:
        return await self.send("POST", path, {"model": "m", "input": given, **more})

    async def respond(self, given: Any = "?", **more: Any) -> Any:
        """The response to a request that must succeed."""
        answer = await self.ask(given, **more)
        assert answer.status_code == 200, answer.text
        return events_of(answer.text)[-1]["response"] if more.get("stream") else answer.json()
