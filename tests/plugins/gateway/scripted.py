"""Providers whose answers a test writes as functions, behind one port. They speak OpenAI's dialect by default."""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import trio
from pydantic_core import from_json, to_json

from tests.plugins.gateway.kit import House, open_house

PATIENCE_S = 60.0
HELLO: Any = [{"role": "user", "content": "hello"}]


@dataclass(slots=True)
class Asked:
    """One request, and the means to answer it. `name` is the provider's."""

    name: str
    path: str
    headers: dict[str, str]
    body: Any
    stream: trio.SocketStream
    is_open: bool = True
    has_begun: bool = False

    async def whole(self, status: int, document: Any, **headers: object) -> None:
        content = to_json(document)
        await self._head(status, {"content_type": "application/json", "content_length": len(content), **headers})
        await self.stream.send_all(content)

    async def error(self, status: int, message: str, **headers: object) -> None:
        await self.whole(status, {"error": {"message": message}}, **headers)

    async def send(self, data: bytes) -> None:
        """Send bytes of an event stream."""
        if not self.has_begun:
            self.has_begun = True
            await self._head(200, {"content_type": "text/event-stream"})
        await self.stream.send_all(data)

    async def chunk(self, text: str, finish: str | None = None) -> None:
        choice = {"index": 0, "delta": {"content": text}, "finish_reason": finish}
        await self.send(b"data: %s\n\n" % to_json({"id": "c", "created": 1, "model": "m", "choices": [choice]}))

    async def answer(self) -> None:
        """Answer with the provider's name."""
        if self.path == "embeddings":
            await self.whole(200, {"object": "list", "data": [{"index": 0, "embedding": [0.5]}]})
        elif self.path != "chat/completions":
            await self.whole(200, {"text": self.name})
        elif self.body.get("stream"):
            await self.chunk(self.name, "stop")
            await self.send(b"data: [DONE]\n\n")
        else:
            choice = {"index": 0, "message": {"role": "assistant", "content": self.name}, "finish_reason": "stop"}
            await self.whole(200, {"id": "c", "created": 1, "model": "m", "choices": [choice]})

    async def hang(self) -> None:
        """Say nothing until the gateway hangs up."""
        await self.stream.receive_some()

    async def _head(self, status: int, headers: dict[str, object]) -> None:
        lines = "".join(f"{name.replace('_', '-')}: {value}\r\n" for name, value in headers.items())
        await self.stream.send_all(f"HTTP/1.1 {status} Scripted\r\nconnection: close\r\n{lines}\r\n".encode())


Script = Callable[[Asked], Awaitable[None]]


@dataclass(slots=True)
class Scripted:
    """A provider without an entry in `scripts` answers well."""

    scripts: dict[str, Script] = field(default_factory=dict)
    asked: list[Asked] = field(default_factory=list)

    @property
    def names(self) -> list[str]:
        """The providers that were asked, in order."""
        return [asked.name for asked in self.asked]

    async def serve(self, stream: trio.SocketStream) -> None:
        """One connection, with one request."""
        with stream.socket, suppress(trio.BrokenResourceError):
            asked = await _read_request(stream)
            if asked is None:
                return
            self.asked.append(asked)
            try:
                await self.scripts.get(asked.name, Asked.answer)(asked)
            finally:
                asked.is_open = False


@asynccontextmanager
async def open_scripted(
    data_dir: Path, providers: dict[str, Any] | None = None, **config: Any
) -> AsyncIterator[tuple[House, Scripted]]:
    """A host with the providers `a`, `b` and `c`, and the groups `ab` and `abc` of their model `m`."""
    scripted = Scripted()
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    base_url = f"http://127.0.0.1:{listener.socket.getsockname()[1]}"
    given = {
        name: {"base_url": f"{base_url}/{name}", "responses": "chat", **(providers or {}).get(name, {})}
        for name in "abc"
    }
    config["models"] = {"ab": ["a/m", "b/m"], "abc": ["a/m", "b/m", "c/m"], **config.get("models", {})}
    config["retries"] = {"backoff": 0.001, **config.get("retries", {})}
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, scripted.serve, [listener])
        async with open_house(data_dir, providers=given, **config) as house:
            yield house, scripted
            await house.settled()
        nursery.cancel_scope.cancel()


def key_files(folder: Path, *keys: str) -> list[dict[str, str]]:
    """References to these keys, for a provider's `api_keys`."""
    for key in keys:
        (folder / key).write_text(key)
    return [{"file": str(folder / key)} for key in keys]


def bedrock(folder: Path, keys: int = 1) -> dict[str, Any]:
    """The settings of a scripted provider that has Bedrock's API."""
    references = key_files(folder, *(f"bedrock-key-{number}" for number in range(keys)))
    return {"kind": "bedrock", "aws": {"region": "us-east-1"}, "api_keys": references}


async def _read_request(stream: trio.SocketStream) -> Asked | None:
    data = b""
    while more := await stream.receive_some():
        data += more
        head, blank, content = data.partition(b"\r\n\r\n")
        line, *lines = head.decode().split("\r\n")
        headers = {name.lower(): value for name, _, value in (each.partition(": ") for each in lines)}
        if blank and len(content) >= int(headers.get("content-length", "0")):
            _, name, path = line.split(" ")[1].split("/", 2)
            return Asked(name, path, headers, from_json(content) if content[:1] == b"{" else content, stream)
    return None
