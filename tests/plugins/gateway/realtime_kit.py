"""A simulated provider of Realtime sessions."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import trio
from trio_websocket import ConnectionClosed, WebSocketConnection, WebSocketRequest, serve_websocket


class SimulatedRealtime:
    """Speaks the part of OpenAI's Realtime API that a text conversation needs: it is a simulation of that service."""

    def __init__(self, *, refuses: int = 0) -> None:
        self.refuses = refuses
        self.requests: list[tuple[str, dict[bytes, bytes]]] = []
        self.ended: list[int] = []

    async def serve(self, request: WebSocketRequest) -> None:
        self.requests.append((request.path, dict(request.headers)))
        if self.refuses:
            await request.reject(self.refuses, body=b'{"error": {"message": "not today", "type": "server_error"}}')
            return
        chosen = "realtime" if "realtime" in request.proposed_subprotocols else None
        socket = await request.accept(subprotocol=chosen)
        await self._send(socket, "session.created", session={"type": "realtime", "model": "m"})
        try:
            while True:
                event = json.loads(await socket.get_message())
                if event["type"] == "session.update":
                    await self._send(socket, "session.updated", session=event["session"])
                elif event["type"] == "input_audio_buffer.commit":
                    await self._send(socket, "response.created")
                elif event["type"] == "test.fail":
                    await self._send(socket, "error", error={"message": "Incorrect API key provided: sk-provider"})
                    await socket.aclose(3000, "sk-provider is wrong")
                elif event["type"] in ("response.create", "response.cancel"):
                    await self._send(socket, "response.output_text.delta", delta="Hello")
                    usage = {
                        "total_tokens": 30,
                        "input_tokens": 20,
                        "output_tokens": 10,
                        "input_token_details": {"text_tokens": 20, "audio_tokens": 0, "cached_tokens": 0},
                        "output_token_details": {"text_tokens": 10, "audio_tokens": 0},
                    }
                    await self._send(socket, "response.done", response={"status": "completed", "usage": usage})
                elif event["type"] == "test.limits":
                    limit = {"name": "tokens", "limit": 40_000, "remaining": 39_000, "reset_seconds": 1.5}
                    await self._send(socket, "rate_limits.updated", rate_limits=[limit])
                elif event["type"] == "test.close":
                    await socket.aclose(4000, "session_expired")
        except ConnectionClosed as closed:
            self.ended.append(closed.reason.code if closed.reason else 0)

    async def _send(self, socket: WebSocketConnection, kind: str, **more: Any) -> None:
        await socket.send_message(json.dumps({"type": kind, "event_id": "event_1", **more}))


@asynccontextmanager
async def provider(simulated: SimulatedRealtime) -> AsyncIterator[str]:
    """Its address up to /v1."""
    async with trio.open_nursery() as nursery:
        server = await nursery.start(serve_websocket, simulated.serve, "127.0.0.1", 0, None)
        yield f"http://127.0.0.1:{server.port}/v1"
        nursery.cancel_scope.cancel()


def section(folder: Path, *urls: str) -> dict[str, Any]:
    """The gateway with these providers behind the name `voice`."""
    (folder / "key").write_text("sk-provider")
    names = [f"p{number}" for number in range(len(urls))]
    given = {
        name: {"base_url": url, "api_key": {"file": str(folder / "key")}} for name, url in zip(names, urls, strict=True)
    }
    prices = {"m": {"input": 4, "output": 16}}
    return {"providers": given, "models": {"voice": [f"{name}/m" for name in names]}, "prices": prices}
