"""Apps and raw WebSocket clients for the tests of the engines."""

import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import trio
import trio.testing

from host.api import WebSocket
from host.descriptors import Receive, Scope, Send
from tests.host.http.serving import UPGRADE, Peer, Server


class Left:
    """Handlers that never end by themselves, whatever they do meanwhile: stream, wait, or read a body."""

    def __init__(self) -> None:
        self.began, self.cancelled = trio.Event(), trio.Event()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        try:
            if scope["path"] == "/stream":
                await send({"type": "http.response.start", "status": 200, "headers": []})
                while True:
                    await send({"type": "http.response.body", "body": bytes(64 * 1024), "more_body": True})
                    self.began.set()
            self.began.set()
            while scope["path"] != "/wait" and (await receive())["type"] != "http.disconnect":
                pass
            await trio.sleep_forever()
        finally:
            self.cancelled.set()


def frame(payload: bytes, opcode: int = 0x82) -> bytes:
    """A client's frame with a mask of zeros."""
    if len(payload) < 126:
        return bytes((opcode, 0x80 | len(payload))) + bytes(4) + payload
    return bytes((opcode, 0xFE)) + struct.pack("!H", len(payload)) + bytes(4) + payload


@asynccontextmanager
async def connected(server: Server, path: bytes = b"", headers: bytes = b"") -> AsyncIterator[Peer]:
    async with await server.connect() as peer:
        await peer.send(UPGRADE % (path, headers))
        assert b" 101 " in await peer.until(b"\r\n\r\n")
        yield peer


async def websocket_echo(scope: Scope, receive: Receive, send: Send) -> None:
    async with WebSocket(scope, receive, send) as socket:
        async for message in socket:
            await socket.send(message)
