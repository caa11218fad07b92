"""Limits how often one client may guess a secret or start expensive work.

The same algorithm as in `rate_limits`. Each thing is counted for itself and for each client, so that nobody is kept out
of anything by what others do elsewhere.
"""

import time
from collections.abc import Callable, Hashable
from typing import Final

from cachetools import LRUCache

from host.base.errors import HttpProblem
from host.descriptors import RateLimit, Scope
from host.http.guards.rate_limits import SECOND_NS, client_of, judge

GUESSES: Final = RateLimit(per_s=1 / 30, burst=10)
"""Ten failures at once, and one more every half a minute: some 3,000 a day from one address."""
# Beyond this many clients, a limiter forgets the one that it has seen least recently.
_COUNTED_MAX: Final = 10_000


class ClientLimiter:
    """Limits how often one client may guess a secret or start expensive work. It counts in one worker's memory.

    The default allows ten attempts, and then one every 30 seconds.
    `ClientLimiter(RateLimit(per_s=1, burst=5), "reports")` sets another limit, and names the work for the error
    message. Each `thing`, such as an account, is counted separately. Random secrets of 80 bits or more need no limit.
    """

    def __init__(
        self,
        limit: RateLimit = GUESSES,
        what: str = "failed attempts",
        now_ns: Callable[[], int] = time.monotonic_ns,
    ) -> None:
        self._limit = limit
        self._what = what
        self._now_ns = now_ns
        self._paid_at_ns: LRUCache[Hashable, int] = LRUCache(_COUNTED_MAX)

    def check(self, scope: Scope, thing: Hashable = "") -> None:
        """Raise `HttpProblem` 429 with Retry-After if the request's client is above the limit."""
        self._allow((thing, client_in(scope)), 1)

    def count(self, scope: Scope, thing: Hashable = "") -> None:
        """Count one attempt of the request's client."""
        key = (thing, client_in(scope))
        self._paid_at_ns[key] = judge(self._limit, self._paid_at_ns.get(key, 0), self._now_ns()).paid_at_ns

    def take(self, scope: Scope, amount: int = 1, thing: Hashable = "") -> None:
        """Check and count `amount` at once, such as the bytes of an upload. A refusal counts nothing.

        Since plugin API 1.3.

        Raises:
            HttpProblem: 429 with Retry-After above the limit, and 403 for an amount above the burst.
        """
        if amount > self._limit.burst:
            raise HttpProblem(403, f"too many {self._what} at once; the limit is {self._limit.burst:,}")
        key = (thing, client_in(scope))
        self._paid_at_ns[key] = self._allow(key, amount)

    def charge(self, scope: Scope, amount: float, thing: Hashable = "") -> None:
        """Count an amount that is known only afterwards. It may exceed the limit; the client then waits longer."""
        key = (thing, client_in(scope))
        begins_ns = max(self._paid_at_ns.get(key, 0), self._now_ns())
        self._paid_at_ns[key] = begins_ns + round(amount * SECOND_NS / self._limit.per_s)

    def _allow(self, key: Hashable, amount: int) -> int:
        verdict = judge(self._limit, self._paid_at_ns.get(key, 0), self._now_ns(), amount)
        if verdict.wait_ns:
            wait_s = -(-verdict.wait_ns // SECOND_NS)
            detail = f"too many {self._what} from your address; try again in {wait_s} s"
            raise HttpProblem(429, detail, headers={"Retry-After": str(wait_s)})
        return verdict.paid_at_ns


def client_in(scope: Scope) -> str:
    """The name under which `ClientLimiter` and `Turns` count a request's client. Since plugin API 1.3."""
    client = scope.get("client")
    return client_of(client[0]) if client else "unix"
