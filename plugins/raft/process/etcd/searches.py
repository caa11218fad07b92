"""Does the long searches of watches in the background, so that they delay neither their stream nor the node."""

from collections import OrderedDict
from collections.abc import Callable, Generator
from typing import Any, Final, Generic, TypeVar

import trio

TURN_S: Final = 0.001
"""All searches together work for so long between two looks at the node's sockets, and finish the step that began."""

Found = TypeVar("Found")


class Search(Generic[Found]):
    """A generator that yields after each short step. `found` is its result, and None until `on_end` is called."""

    def __init__(self, steps: Generator[None, None, Found], on_end: Callable[[], None]) -> None:
        self.found: Found | None = None
        self._steps = steps
        self._on_end = on_end

    def step(self) -> bool:
        """Take one step, and say whether more are needed."""
        try:
            next(self._steps)
        except StopIteration as end:
            self.found = end.value
            self._on_end()
            return False
        return True


class Searches:
    """The searches of one node take steps in turn, so a long one holds up no short one. `run` first."""

    def __init__(self) -> None:
        self._queue: OrderedDict[Search[Any], None] = OrderedDict()
        self._runner = trio.lowlevel.ParkingLot()

    def add(self, search: Search[Any]) -> None:
        """Begin a search."""
        self._queue[search] = None
        self._runner.unpark()

    def cancel(self, search: Search[Any]) -> None:
        """Take no more steps of a search, which may have ended."""
        self._queue.pop(search, None)

    async def run(self) -> None:
        """Take steps until cancelled."""
        while True:
            if self._queue:
                await trio.lowlevel.checkpoint()
            else:
                await self._runner.park()
            turn_ends_at = trio.current_time() + TURN_S
            while self._queue:
                search, _ = self._queue.popitem(last=False)
                if search.step():
                    self._queue[search] = None
                if trio.current_time() >= turn_ends_at:
                    break
