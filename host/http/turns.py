"""Shares slow work, such as a proof, between the visitors of a site.

Visitors wait in line, and each has a limited number of places in it. So a newcomer waits for one press of an eager
visitor, however often that one presses. The time that the work takes is charged to the visitor who asked for it.
"""

from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Final

import trio

from host.descriptors import RateLimit, Scope
from host.errors import HttpProblem
from host.http.client_limiter import ClientLimiter, client_in
from host.http.rate_limits import SECOND_NS

SHARE_MS: Final = RateLimit(per_s=100, burst=40_000)
"""A visitor's running time in milliseconds: 40 seconds at once, and then a tenth of the time."""
CHARGE_MAX_MS: Final = 5_000
"""The most that one request is charged. One that takes longer met a busy machine, which is not this visitor's fault."""
WAITING_MAX: Final = 64
WAIT_MAX_S: Final = 30.0
_SOON: Final = {"Retry-After": "5"}


class Turns:
    """Lets `at_once` requests work at a time, in the order of their arrival. It belongs to one worker.

    `what` names the work in the plural, such as "proofs". A visitor has `places` requests running or waiting at most,
    and `share_ms` of running time. Administrators wait in the same line, without these two limits.
    """

    def __init__(
        self,
        what: str,
        is_admin: Callable[[Scope], bool],
        at_once: int = 1,
        *,
        places: int = 1,
        share_ms: RateLimit = SHARE_MS,
    ) -> None:
        self._what = what
        self._is_admin = is_admin
        self._places = places
        self._free = trio.Semaphore(at_once)
        self._present: Counter[str] = Counter()
        self._used_ms = ClientLimiter(share_ms, what, lambda: round(trio.current_time() * SECOND_NS))

    @asynccontextmanager
    async def take(self, scope: Scope) -> AsyncIterator[None]:
        """Wait for this request's turn, and keep it for the block.

        Raises:
            HttpProblem: 429 with Retry-After, when the visitor has no place or time left or the line is too long.
        """
        if self._is_admin(scope):
            async with self._turn():
                yield
            return
        self._used_ms.check(scope)
        with self._place(client_in(scope)):
            async with self._turn():
                began_s = trio.current_time()
                try:
                    yield
                finally:
                    self._used_ms.charge(scope, min((trio.current_time() - began_s) * 1000, CHARGE_MAX_MS))

    @contextmanager
    def _place(self, visitor: str) -> Iterator[None]:
        if self._present[visitor] >= self._places:
            detail = f"too many {self._what} from your address at once; try again when yours has ended"
            raise HttpProblem(429, detail, headers=_SOON)
        if self._present.total() >= WAITING_MAX:
            raise self._busy()
        self._present[visitor] += 1
        try:
            yield
        finally:
            self._present -= Counter([visitor])

    @asynccontextmanager
    async def _turn(self) -> AsyncIterator[None]:
        with trio.move_on_after(WAIT_MAX_S) as waiting:
            await self._free.acquire()
        if waiting.cancelled_caught:
            raise self._busy()
        try:
            yield
        finally:
            self._free.release()

    def _busy(self) -> HttpProblem:
        return HttpProblem(429, f"other visitors' {self._what} are running; try again in 5 s", headers=_SOON)
