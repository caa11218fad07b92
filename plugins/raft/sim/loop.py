"""The simulation's time: a heap of events, and the hash of what the nodes were fed.

Order is by (time, sequence): two events at one time happen in the order in which they were put into the heap.
"""

import hashlib
import struct
from collections.abc import Callable
from heapq import heappop, heappush
from typing import Any, Final

from quartet_raft.core.codec import encode
from quartet_raft.core.inputs import Input

Handler = Callable[[int, Any], None]
"""Takes an event's target and payload."""

_STAMP: Final = struct.Struct("<qB")


class Loop:
    """Events in the order of true time, up to `end_us`."""

    def __init__(self, end_us: int) -> None:
        self.now = 0
        self.events = 0
        self.end_us = end_us
        self._heap: list[tuple[int, int, Handler, int, Any]] = []
        self._sequence = 0
        self._hash = hashlib.sha256()

    def put(self, at: int, handler: Handler, target: int, payload: Any = None) -> None:
        """Call `handler(target, payload)` at the true time `at`."""
        self._sequence += 1
        heappush(self._heap, (at, self._sequence, handler, target, payload))

    def step(self) -> bool:
        """Take the next event; False when the run is at its end. Raises Violation."""
        heap = self._heap
        if not heap or heap[0][0] > self.end_us:
            return False
        self.now, _, handler, target, payload = heappop(heap)
        self.events += 1
        handler(target, payload)
        return True

    def _add_to_trace(self, number: int, event: Input) -> None:
        self._hash.update(_STAMP.pack(self.now, number) + encode(event))
