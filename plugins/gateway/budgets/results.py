"""The results of a batch's requests, which the book saves in the same write as their bills."""

from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple

import trio

BYTES_PER_WRITE: Final = 64 * 2**20
"""Further results wait for the next write. They are then saved after their bills, and never before."""
_PAIRING_S: Final = 0.2
"""How long a write waits for the result of a billed request. Only a filter or a further attempt takes that long."""


class Result(NamedTuple):
    """What became of a line of a batch."""

    batch: str
    line: int
    succeeded: bool
    output: bytes


class Results:
    """The results that wait for a write."""

    def __init__(self) -> None:
        self._expected: set[str] = set()
        self._billed: set[str] = set()
        self._paired = trio.Event()
        self._waiting: deque[tuple[Result, trio.Event]] = deque()
        self._taken: list[trio.Event] = []

    def __bool__(self) -> bool:
        return bool(self._waiting)

    @contextmanager
    def expecting(self, request_id: str) -> Iterator[None]:
        """Send the request inside this block, and `add` its result before the next checkpoint."""
        self._expected.add(request_id)
        try:
            yield
        finally:
            self._expected.discard(request_id)
            self._billed.discard(request_id)
            if not self._billed:
                self._paired.set()

    def note_bill(self, request_id: str) -> None:
        """A request was billed, whether it has a result or not."""
        if request_id in self._expected:
            self._billed.add(request_id)

    def add(self, result: Result) -> trio.Event:
        """Returns the event that is set when the result is saved."""
        saved = trio.Event()
        self._waiting.append((result, saved))
        return saved

    async def wait_for_pairs(self) -> None:
        """Return when each bill has its result."""
        if not self._billed:
            return
        with trio.move_on_after(_PAIRING_S):
            while self._billed:
                self._paired = trio.Event()
                await self._paired.wait()
        self._billed.clear()

    def take(self) -> list[Result]:
        """The results for the next write."""
        results = []
        size_bytes = 0
        while self._waiting and size_bytes < BYTES_PER_WRITE:
            result, saved = self._waiting.popleft()
            results.append(result)
            self._taken.append(saved)
            size_bytes += len(result.output)
        return results

    def confirm(self) -> None:
        """The book has saved the results that were taken."""
        for saved in self._taken:
            saved.set()
        self._taken.clear()
