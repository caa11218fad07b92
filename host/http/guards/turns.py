"""Shares slow work, such as a proof, between the visitors of a site.

Visitors wait in line, and each has a limited number of places in it. So a newcomer waits for one press of an eager
visitor, however often that one presses. The time that the work takes is charged to the visitor who asked for it.

All plugins of a worker share one event loop. So a visitor has one share of time for all their lines together, and works
in one of them at a time. Otherwise ten small shares would add up to the whole processor.
"""

from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Final
from weakref import WeakValueDictionary

import trio

from host.base.errors import HttpProblem
from host.descriptors import RateLimit, Scope
from host.http.guards.client_limiter import ClientLimiter, client_in
from host.http.guards.rate_limits import SECOND_NS

SHARE_MS: Final = RateLimit(per_s=200, burst=60_000)
"""A visitor's running time in milliseconds: a minute at once, and then a fifth of the time."""
CHARGE_MAX_MS: Final = 5_000
"""The most that one request is charged. One that takes longer met a busy machine, which is not this visitor's fault."""
WAITING_MAX: Final = 64
WAIT_MAX_S: Final = 30.0
_SOON: Final = {"Retry-After": "5"}


class _Shares:
    """Each visitor's running time, and how many of the visitor's requests may run at once."""

    def __init__(self, share_ms: RateLimit, what: str, at_once: int) -> None:
        self.used_ms = ClientLimiter(share_ms, what, lambda: round(trio.current_time() * SECOND_NS))
        self._at_once = at_once
        self._free: WeakValueDictionary[str, trio.Semaphore] = WeakValueDictionary()

    def free_for(self, visitor: str) -> trio.Semaphore:
        return self._free.setdefault(visitor, trio.Semaphore(self._at_once))


_COMMON: Final = trio.lowlevel.RunVar[_Shares]("common shares")


def _common_shares() -> _Shares:
    try:
        return _COMMON.get()
    except LookupError:
        _COMMON.set(_Shares(SHARE_MS, "slow requests", at_once=1))
        return _COMMON.get()


class Turns:
    """Makes visitors take turns at slow work, so that one visitor cannot occupy it. Since plugin API 1.3.

    Create `turns = Turns("reports", ctx.is_admin)` once, and do the work inside
    `async with turns.take(request.scope):`. `at_once` requests work at a time in each worker. The others wait in a
    queue for up to 30 seconds, so keep each request short. A visitor may have `places` requests running or waiting.

    The time that a visitor spends in all `Turns` of one worker counts towards [that visitor's share of the
    processor](docs/operating/visitor-limits.md). One request is charged five seconds at most. For work that mostly
    waits or runs in another process, pass a `share_ms` of its own: a `RateLimit` in milliseconds. Administrators wait
    in the queue too, but the other limits do not apply to them.
    """

    def __init__(
        self,
        what: str,
        is_admin: Callable[[Scope], bool],
        at_once: int = 1,
        *,
        places: int = 1,
        share_ms: RateLimit | None = None,
    ) -> None:
        self._what = what
        self._is_admin = is_admin
        self._places = places
        self._free = trio.Semaphore(at_once)
        self._present: Counter[str] = Counter()
        self._own_shares = None if share_ms is None else _Shares(share_ms, what, min(places, at_once))

    @asynccontextmanager
    async def take(self, scope: Scope) -> AsyncIterator[None]:
        """Wait for this request's turn, and keep it for the block. Do not take another turn within the block.

        Raises:
            HttpProblem: 429 with Retry-After, if the visitor has no place or time left, or the queue is too long.
        """
        deadline = trio.current_time() + WAIT_MAX_S
        if self._is_admin(scope):
            async with self._turn(self._free, deadline):
                yield
            return
        visitor, shares = client_in(scope), self._own_shares or _common_shares()
        shares.used_ms.check(scope)
        with self._place(visitor):
            async with self._turn(shares.free_for(visitor), deadline):
                # The visitor's earlier requests were charged while this one waited for them.
                shares.used_ms.check(scope)
                async with self._turn(self._free, deadline):
                    began_s = trio.current_time()
                    try:
                        yield
                    finally:
                        shares.used_ms.charge(scope, min((trio.current_time() - began_s) * 1000, CHARGE_MAX_MS))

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
    async def _turn(self, free: trio.Semaphore, deadline: float) -> AsyncIterator[None]:
        with trio.move_on_at(deadline) as waiting:
            await free.acquire()
        if waiting.cancelled_caught:
            raise self._busy()
        try:
            yield
        finally:
            free.release()

    def _busy(self) -> HttpProblem:
        return HttpProblem(429, f"too many {self._what} are waiting for their turn; try again in 5 s", headers=_SOON)
