"""Tells visitors from administrators, and limits the sockets and the work that one address may ask of a worker."""

from collections import Counter
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from typing import Final
from weakref import WeakValueDictionary

import trio

from host.api import ClientLimiter, HttpProblem, RateLimit, Scope, client_in

NEW_ROOMS: Final = RateLimit(per_s=1 / 60, burst=300)
"""Enough for a school on one address, but too low to use up all rooms within minutes."""
CLAIMS: Final = RateLimit(per_s=5, burst=10_000)
"""Each page that connects claims a site, which is a row in the database."""
READ_OPERATIONS: Final = RateLimit(per_s=5000, burst=2_000_000)
"""Operations loaded from the database or written into certificates: ten full boards at once."""
HASHES: Final = RateLimit(per_s=1, burst=600)
"""Passwords hashed, at 30 ms each. A right password is hashed only once."""


class Share:
    """How often a visitor may do one thing. Administrators have no limit."""

    def __init__(self, limit: RateLimit, what: str, is_admin: Callable[[Scope], bool]) -> None:
        self._limiter = ClientLimiter(limit, what)
        self._burst = limit.burst
        self._is_admin = is_admin

    def take(self, scope: Scope, amount: int = 1) -> None:
        """Raises `HttpProblem` 429. An amount above the burst takes all of it, so that a very large board opens."""
        if amount and not self._is_admin(scope):
            self._limiter.take(scope, min(amount, self._burst))


class Visitors:
    """The shares of one worker."""

    def __init__(self, is_admin: Callable[[Scope], bool]) -> None:
        self.is_admin = is_admin
        self.new_rooms = Share(NEW_ROOMS, "new boards", is_admin)
        self.claims = Share(CLAIMS, "connections to boards", is_admin)
        self.reads = Share(READ_OPERATIONS, "large boards read", is_admin)
        self.hashes = Share(HASHES, "passwords", is_admin)
        self._present: Counter[tuple[str, Hashable]] = Counter()
        self._lines: WeakValueDictionary[tuple[str, str], trio.Semaphore] = WeakValueDictionary()

    def name(self, scope: Scope) -> str:
        """The address under which a visitor is counted; empty for an administrator."""
        return "" if self.is_admin(scope) else client_in(scope)

    def line(self, scope: Scope, work: str, at_once: int = 1) -> trio.Semaphore:
        """Lets a visitor do `at_once` pieces of this work at a time; the others wait."""
        visitor, line = self.name(scope), trio.Semaphore(at_once)
        return self._lines.setdefault((visitor, work), line) if visitor else line

    @contextmanager
    def place(self, visitor: str, where: Hashable, places: int) -> Iterator[None]:
        """Take one of a visitor's places for the block. Raises `HttpProblem` 429 when all are taken."""
        key = (visitor, where)
        if visitor and self._present[key] >= places:
            raise HttpProblem(429, "your address has too many connections to boards", headers={"Retry-After": "5"})
        self._present[key] += 1
        try:
            yield
        finally:
            self._present[key] -= 1
            if not self._present[key]:
                del self._present[key]
