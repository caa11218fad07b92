"""Waiting for one connection's socket on Trio, and the lock that keeps one task at a time on it."""

import select
import selectors
from typing import Final

import trio

BUSY_MAX_S: Final = 0.005
"""How long a task that never has to wait may keep the event loop to itself."""


class ConnectionLock:
    """Keeps one task at a time on a connection. Uncontended it costs no checkpoint, so clean-up under a cancelled
    scope always gets through; waiting for it is a checkpoint, in FIFO order.

    Attributes:
        is_held_briefly: the holder is no user of the connection and lets go soon, so waiting cannot be cancelled.
    """

    __slots__ = ("_locked", "_waiting", "is_held_briefly")

    def __init__(self) -> None:
        self._locked = False
        self.is_held_briefly = False
        self._waiting = trio.lowlevel.ParkingLot()

    def locked(self) -> bool:
        """Whether a task holds it."""
        return self._locked

    async def __aenter__(self) -> None:
        if self._locked:
            with trio.CancelScope(shield=self.is_held_briefly and not self._waiting):
                await self._waiting.park()
        else:
            self._locked = True

    async def __aexit__(self, *exc_info: object) -> None:
        if self._waiting:
            self._waiting.unpark()
        else:
            self._locked = False


class SocketWaiter:
    """Waits for the readiness of one connection's socket. After `wake` the waits raise `trio.ClosedResourceError`."""

    __slots__ = ("_both", "_news", "_poll", "_yield_at_s", "fd")

    def __init__(self, fd: int) -> None:
        self.fd = fd
        self._both: int | None = None
        self._yield_at_s = 0.0
        self._poll = select.poll()
        self._poll.register(fd, select.POLLIN | select.POLLOUT)
        self._news = select.poll()
        self._news.register(fd, select.POLLIN)

    async def writable(self) -> None:
        """Wait until the socket takes more."""
        # It nearly always does: COPY would pay a turn of the event loop for each message.
        await self.take_turns()
        if not self._ready_now() & ~select.POLLIN:
            await trio.lowlevel.wait_writable(self.fd)

    async def readable_or_writable(self) -> bool:
        """Wait until the socket has news or takes more; returns whether it has news."""
        await self.take_turns()
        if not self._ready_now():
            # A selector is readable when what it watches is ready: one task can wait for both, without a nursery.
            with selectors.DefaultSelector() as both:
                both.register(self.fd, selectors.EVENT_READ | selectors.EVENT_WRITE)
                self._both = both.fileno()
                try:
                    await trio.lowlevel.wait_readable(both.fileno())
                finally:
                    self._both = None
        return self.is_readable()

    def is_readable(self) -> bool:
        """Whether something can be read at this moment; a goodbye or a broken link is something."""
        return bool(self._news.poll(0))

    async def take_turns(self) -> None:
        """Let other tasks run when this one has kept the event loop for `BUSY_MAX_S`; a checkpoint only then."""
        if trio.current_time() >= self._yield_at_s:
            await trio.lowlevel.checkpoint()
            self._yield_at_s = trio.current_time() + BUSY_MAX_S

    def wake(self) -> None:
        """End all waits; must come just before the descriptor is closed, which may then be given away."""
        trio.lowlevel.notify_closing(self.fd)
        if self._both is not None:
            trio.lowlevel.notify_closing(self._both)

    def _ready_now(self) -> int:
        for _, events in self._poll.poll(0):
            return events
        return 0
