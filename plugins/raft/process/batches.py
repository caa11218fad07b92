"""Gathers requests, so that they share one task, one round of messages and one write to each disk."""

from collections.abc import Awaitable, Callable
from typing import Final, Generic, TypeVar

import trio

from quartet_raft.requests import NotTaken

WAITING_MAX: Final = 16_384
"""Requests of one kind that have no answer yet; more are refused."""
_ITEMS_MAX: Final = 256
_BYTES_MAX: Final = 512 * 1024
"""A batch is full with so many requests or bytes. With the largest request added, it still fits into a peer's frame."""
_GATHER_S: Final = 0.05
"""The longest wait for earlier batches. The requests of a batch therefore have nearly the same deadline."""

_Item = TypeVar("_Item")


class Batches(Generic[_Item]):
    """Calls `serve` once for each batch, also when cancelled. A batch keeps growing while another runs."""

    def __init__(self, nursery: trio.Nursery, serve: Callable[[list[_Item]], Awaitable[None]]) -> None:
        self._nursery = nursery
        self._serve = serve
        self._was_alone = True
        self._open: list[_Item] = []
        self._gathering = trio.lowlevel.ParkingLot()
        self._open_bytes = self._running = self._waiting = 0

    def add(self, item: _Item, size_bytes: int) -> None:
        """Raises NotTaken."""
        if self._waiting >= WAITING_MAX:
            raise NotTaken("overloaded", 0)
        if not self._open:
            self._nursery.start_soon(self._run, self._open)
        self._open.append(item)
        self._waiting += 1
        self._open_bytes += size_bytes
        if len(self._open) >= _ITEMS_MAX or self._open_bytes >= _BYTES_MAX:
            self._open, self._open_bytes = [], 0
            self._gathering.unpark()

    async def add_or_serve(self, item: _Item, size_bytes: int) -> None:
        """Like `add`, but the calling task serves a lone request itself. That saves two turns of the loop."""
        if self._waiting or not self._was_alone:
            self.add(item, size_bytes)
        else:
            self._waiting = 1
            await self._run([item])

    async def _run(self, batch: list[_Item]) -> None:
        if batch is self._open and self._running:
            with trio.move_on_after(_GATHER_S, shield=True):
                await self._gathering.park()
        if batch is self._open:
            self._open, self._open_bytes = [], 0
        self._running, self._was_alone = self._running + 1, len(batch) == 1
        try:
            await self._serve(batch)
        finally:
            self._running -= 1
            self._waiting -= len(batch)
            self._gathering.unpark()
