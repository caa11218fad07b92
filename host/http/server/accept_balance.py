"""Spreads connections over the processes that accept from the same listening sockets.

The kernel gives all waiting connections to the process that asks first. A proxy that opens its pool at once would then
keep one worker busy and the others idle. So the processes publish their open connections in shared memory, and one that
has clearly more than another lets the other accept first.
"""

import mmap
import os
from pathlib import Path
from typing import Final

import trio

PAUSE_S: Final = 0.001
PAUSES_MAX: Final = 10
"""After this many pauses with no accept, a process counts as busy or stuck and others stop waiting."""
_COUNT_BYTES: Final = 8


class AcceptBalance:
    """The view of process `number`, from 1 to `processes_max`. All processes name the same file."""

    def __init__(self, path: Path, number: int, processes_max: int) -> None:
        with path.open("a+b") as file:
            os.ftruncate(file.fileno(), 2 * processes_max * _COUNT_BYTES)
            counts = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        # One more than the open connections, so that 0 means a process that accepts none.
        self._open = counts[:processes_max]
        self._accepted = counts[processes_max:]
        self._index = number - 1

    def join(self) -> None:
        """This process accepts connections from now on."""
        self._open[self._index] = 1

    def leave(self) -> None:
        """This process accepts no more connections."""
        self._open[self._index] = 0

    def opened(self) -> None:
        """Count a connection that this process has accepted."""
        self._open[self._index] += 1
        self._accepted[self._index] += 1

    def closed(self) -> None:
        """Count the end of a connection."""
        if self._open[self._index]:
            self._open[self._index] -= 1

    @property
    def is_ahead(self) -> bool:
        """Whether another process has clearly fewer connections."""
        fewest = min(filter(None, self._open), default=0)
        return self._open[self._index] > fewest + 1 + fewest // 4

    async def let_others_accept(self) -> bool:
        """Wait a moment. Returns whether another process has accepted a connection meanwhile."""
        before = sum(self._accepted)
        for _ in range(PAUSES_MAX):
            await trio.sleep(PAUSE_S)
            if sum(self._accepted) != before:
                return True
        return False
