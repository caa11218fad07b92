"""Sends the same messages to many WebSockets, with one queue entry per socket and batch."""

from itertools import groupby
from typing import Final, NoReturn

import trio

from host.asgi.websocket import JoinedFrames, WebSocket, WebSocketFrame

BATCH_BYTES: Final = 64 * 1024
"""A batch with this many bytes is full, and senders wait for the next one."""
GATHER_S: Final = 0.005
"""How long a batch may wait while messages keep coming."""
# A socket's reader and its app take turns, in random order. A busy sender can be silent for two whole turns.
_SILENT_TURNS: Final = 3
_SOCKETS_PER_TURN: Final = 64


class Broadcast:
    """Sends messages in order to all that are in `sockets` when their batch leaves. `run` is its task.

    Each socket keeps its mount's policy. With "wait", one full socket makes all later batches wait.
    """

    def __init__(self) -> None:
        self.sockets: set[WebSocket] = set()
        self._batch: list[tuple[WebSocketFrame, WebSocket | None]] = []
        self._bytes = 0
        self._begun = trio.Event()
        self._taken = trio.Event()

    async def send(self, frame: WebSocketFrame, *, but: WebSocket | None = None) -> None:
        """Add a message for all sockets except `but`. Waits only for a full batch; cancelled there, it adds nothing."""
        while self._bytes >= BATCH_BYTES:
            await self._taken.wait()
        self._batch.append((frame, but))
        self._bytes += len(frame.encoded)
        self._begun.set()

    async def run(self) -> NoReturn:
        """Send batches until cancelled. Messages that are in no socket's queue by then are not sent."""
        while True:
            await self._begun.wait()
            await self._gather()
            batch, self._batch, self._bytes = self._batch, [], 0
            self._taken.set()
            self._begun, self._taken = trio.Event(), trio.Event()
            await self._deliver(batch)

    async def _gather(self) -> None:
        until, size = trio.current_time() + GATHER_S, 0
        while size < self._bytes < BATCH_BYTES and trio.current_time() < until:
            size = self._bytes
            for _ in range(_SILENT_TURNS):
                await trio.lowlevel.checkpoint()

    async def _deliver(self, batch: list[tuple[WebSocketFrame, WebSocket | None]]) -> None:
        for_all = _joined([frame for frame, _ in batch])
        left_out = {but for _, but in batch}
        blocked: list[tuple[WebSocket, WebSocketFrame]] = []
        for count, socket in enumerate(list(self.sockets), 1):
            if not count % _SOCKETS_PER_TURN:
                # The engine writes to these sockets meanwhile, and the next batch fills.
                await trio.lowlevel.checkpoint()
            parts = _joined([frame for frame, but in batch if but is not socket]) if socket in left_out else for_all
            for at, part in enumerate(parts):
                try:
                    socket.send_nowait(part)
                except trio.WouldBlock:
                    blocked += [(socket, rest) for rest in parts[at:]]
                    break
        for socket, part in blocked:
            await socket.send(part)


def _joined(frames: list[WebSocketFrame]) -> list[WebSocketFrame]:
    """Join only neighbours of one kind, because a policy drops whole queue entries by their kind."""
    return [JoinedFrames.of(tuple(run)) for _, run in groupby(frames, lambda frame: frame.kind)]
