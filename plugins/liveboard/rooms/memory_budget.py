"""The memory budget of all open boards. It applies when a board opens and while it grows.

The boards that one visitor is connected to may take half of it. Idle boards count for nobody, since they can be closed.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from host.api import HttpProblem
from plugins.liveboard.core.frames import ByeReason
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.storage.board_log import memory_bytes
from plugins.liveboard.storage.store import RoomRow

COUNTED_BYTES: Final = 2**20
"""Boards are counted again when they have grown by so much: the bound is exceeded by no more."""


class Memory:
    """The boards' memory budget within `bytes_max`. Closes unviewed boards for space, longest idle first."""

    def __init__(self, rooms: Mapping[str, Room], bytes_max: int, logger: Any) -> None:
        self._rooms = rooms
        self._bytes_max = bytes_max
        self._logger = logger
        # By room that is being opened: the memory that it will take.
        self._reserved: dict[str, int] = {}
        # By so much boards may grow before they are counted again.
        self._uncounted = 0
        self._is_full = False
        # By visitor: the connections to each room.
        self._held: dict[str, Counter[Room]] = {}

    @contextmanager
    def hold(self, room: Room, visitor: str) -> Iterator[None]:
        """Count a board for a visitor during the block. The first board may have any size.

        Raises:
            HttpProblem: 429, the visitor's boards would take more than the share.
        """
        if not visitor:
            yield
            return
        held = self._held.setdefault(visitor, Counter())
        if held and room not in held and not self._fits_share(visitor, room.memory_bytes):
            text = "the boards that your address has open take its share of the memory; close one"
            raise HttpProblem(429, text, headers={"Retry-After": "10"})
        held[room] += 1
        try:
            yield
        finally:
            held[room] -= 1
            if not held[room]:
                del held[room]
            if not held:
                del self._held[visitor]

    def reserve(self, row: RoomRow) -> None:
        """Take the memory of one more board, until `release`. Raises `HttpProblem` 503 when there is too little."""
        needed = memory_bytes(row.rev, row.bytes)
        if self._make_space(needed) < needed:
            text = "The open boards take all the memory they may have. Try again when one of them is closed."
            raise HttpProblem(503, text, headers={"Retry-After": "10"})
        self._reserved[row.id] = needed

    def release(self, room: str) -> None:
        """The board is open, and counted as it is; or it did not open."""
        del self._reserved[room]

    def grow(self, operations: int, operation_bytes: int, visitor: str = "") -> bool:
        """Whether boards may grow by these operations now."""
        needed = memory_bytes(operations, operation_bytes)
        if visitor and not self._fits_share(visitor, needed):
            return False
        if needed > self._uncounted:
            free = self._make_space(needed)
            if free < needed:
                if not self._is_full:
                    self._logger.warning("open boards take all their memory, and cannot grow", limit=self._bytes_max)
                self._is_full = True
                return False
            self._uncounted = max(min(free, COUNTED_BYTES), needed)
        self._is_full = False
        self._uncounted -= needed
        return True

    def fits(self) -> bool:
        """Whether the open boards are within the budget, if need be after closing idle ones."""
        return self._make_space(0) >= 0

    def _fits_share(self, visitor: str, needed: int) -> bool:
        return needed + sum(room.memory_bytes for room in self._held.get(visitor, ())) <= self._bytes_max // 2

    def _make_space(self, needed: int) -> int:
        """Return the free space, after closing idle boards if that would free enough."""
        rooms = [room for room in self._rooms.values() if not room.is_closed]
        free = self._bytes_max - sum(self._reserved.values()) - sum(room.memory_bytes for room in rooms)
        idle = sorted((room for room in rooms if room.is_idle), key=lambda room: room.idle_since or 0)
        if free + sum(room.memory_bytes for room in idle) < needed:
            return free
        for room in idle:
            if free >= needed:
                break
            free += room.memory_bytes
            room.close(ByeReason.RESTART, "the board has just closed", retry_ms=100)
        return free
