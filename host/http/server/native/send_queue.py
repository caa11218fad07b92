"""The send queue of one WebSocket. It has one writer, so frames stay in order.

`write_out` hands over to the kernel as much as goes in one call. The engine's flusher calls it for all sockets that
were sent something since its last turn; only while a peer is slow does a socket have a task that waits for it.
"""

from collections.abc import Callable, Iterator

import trio

from host.asgi.frame_line import FrameLine
from host.descriptors import WebSocketPolicy
from host.http.server.limits import KIB
from host.http.server.native.carrier import ByteStream
from host.http.server.native.server_state import ServerState

# What is handed to the kernel at a time; what stays in line may still be dropped by the policy.
WRITE_BYTES_MAX = 128 * KIB
# Sends that went at once before others get their turn.
_SENDS_PER_TURN = 32


class SendQueue(FrameLine):
    """A WebSocket's send queue. `overflow` closes the socket when the mount's policy requires it."""

    def __init__(self, server_state: ServerState, wire: ByteStream, overflow: Callable[[], None]) -> None:
        super().__init__(WebSocketPolicy(), server_state.limits.websocket_queue_bytes_max)
        self.is_open = False
        self.has_ended = False
        self._server_state = server_state
        self._wire = wire
        self._close_full = overflow
        self._nursery: trio.Nursery
        self._is_scheduled = False
        self._has_writer = False
        self._has_room: trio.Event | None = None
        self._sends = 0

    def open(self, policy: WebSocketPolicy, nursery: trio.Nursery) -> None:
        """Let frames in. A task that waits for a slow peer runs in the nursery."""
        self.is_open = True
        self._policy = policy
        self._nursery = nursery
        self._high_water_bytes = policy.high_water_bytes or self._high_water_bytes

    def close(self) -> None:
        """Close the queue to all but `send_control`, and wake tasks waiting for room."""
        self.is_open = False
        # A closed queue cannot overflow, and the callback would keep the WebSocket in a reference cycle.
        self._close_full = lambda: None
        if self._has_room is not None:
            self._has_room.set()

    def end(self) -> None:
        """Say that nothing more comes once the line is empty."""
        self.has_ended = True
        self._schedule_write()

    def send_control(self, frame: bytes) -> None:
        """Put a control frame in line, however full it is: there are few of them, and they are small."""
        self._frames.append((frame, ""))
        self._bytes += len(frame)
        self._schedule_write()

    def send_nowait(self, frame: bytes, kind: str = "", at_once: bool = False) -> bool:
        """Put a frame in line; whether it was. What happens when the line is full is the mount's policy.

        `at_once` writes it now if nothing waits before it.

        Raises:
            trio.WouldBlock: the line is full, and the policy is to wait.
        """
        if at_once and self.is_open and not self._frames and not self._wire.unsent:
            self._wire.send_now(frame)
            if self._wire.unsent:
                self._start_writer()
            return True
        size = len(frame)
        # This runs once per message and client, so the usual case calls no other method.
        if not self.is_open or (
            self._bytes + size > self._high_water_bytes and self._frames and not self._make_room(size)
        ):
            return False
        self._frames.append((frame, kind))
        self._bytes += size
        if not self._is_scheduled:
            self._is_scheduled = True
            self._server_state.flush_soon(self.write_out)
        return True

    async def send(self, frame: bytes, kind: str = "") -> None:
        """Send a frame after all that was sent before; waits while the line is full, if that is the policy.

        A cancellation leaves the frame in line when it was put there, and otherwise unsent: never a part of it.
        """
        while self.is_open and self._is_full(len(frame)) and self._policy.when_full == "wait":
            if self._has_room is None or self._has_room.is_set():
                self._has_room = trio.Event()
            await self._has_room.wait()
        self.send_nowait(frame, kind, at_once=True)
        self._sends += 1
        if not self.is_open or self._wire.unsent or self._sends % _SENDS_PER_TURN == 0:
            await trio.lowlevel.checkpoint()

    def write_out(self) -> None:
        """Write as much as the kernel accepts."""
        self._is_scheduled = False
        wire, line = self._wire, self._frames
        while line and not wire.unsent:
            data = line.popleft()[0] if len(line) == 1 else b"".join(self._next_frames())
            self._bytes -= len(data)
            wire.send_now(data)
        if self._has_room is not None and self._bytes <= self._high_water_bytes // 2:
            self._has_room.set()
        if wire.unsent:
            self._start_writer()
        elif self.has_ended and not line:
            wire.send_eof()

    async def flush(self) -> None:
        """Wait until the kernel has all of the line, or the peer is lost."""
        while (self._frames or self._wire.unsent) and not self._wire.is_lost:
            self.write_out()
            await self._wire.flush()

    def _count_dropped(self) -> None:
        self._server_state.counts["dropped_frames_total"] += 1

    def _overflow(self) -> None:
        self._close_full()

    def _next_frames(self) -> Iterator[bytes]:
        size = 0
        while self._frames and size < WRITE_BYTES_MAX:
            frame = self._frames.popleft()[0]
            size += len(frame)
            yield frame

    def _schedule_write(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            self._server_state.flush_soon(self.write_out)

    def _start_writer(self) -> None:
        """Have a task wait for a peer that did not take everything."""
        if self._wire.unsent and not self._has_writer and not self.has_ended:
            self._has_writer = True
            self._nursery.start_soon(self._write_when_possible)

    async def _write_when_possible(self) -> None:
        try:
            while self._wire.unsent:
                await self._wire.flush()
                self.write_out()
        finally:
            self._has_writer = False
