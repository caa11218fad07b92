"""Lets a request wait while its process asks the store about an unknown secret. Another host may just have made it.

All waiting requests share one query, and the queries keep a distance. So strangers cannot keep Postgres busy.
"""

from collections.abc import Awaitable, Callable, Collection
from typing import Final

import trio

DISTANCE_S: Final = 0.1
WAIT_S_MAX: Final = 2.0


class Lookups:
    """`look_up` gets the digests of the secrets, and loads what it finds. `run` must run."""

    def __init__(self, look_up: Callable[[Collection[bytes]], Awaitable[None]]) -> None:
        self._look_up = look_up
        self._digests: set[bytes] = set()
        self._asked = trio.Event()
        self._answered = trio.Event()

    def wake(self) -> None:
        """Start a lookup, and do not wait for it."""
        self._asked.set()

    async def ask(self, digest: bytes) -> None:
        """Wait for a lookup that begins after this call."""
        digests = self._digests
        digests.add(digest)
        self.wake()
        with trio.move_on_after(WAIT_S_MAX) as waiting:
            await self._answered.wait()
        if waiting.cancelled_caught:
            digests.discard(digest)

    async def run(self) -> None:
        """Serve lookups until cancelled."""
        while True:
            await self._asked.wait()
            digests = self._digests
            answered = self._answered
            self._digests = set()
            self._asked = trio.Event()
            self._answered = trio.Event()
            await self._look_up(digests)
            answered.set()
            await trio.sleep(DISTANCE_S)
