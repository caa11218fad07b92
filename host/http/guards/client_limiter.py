"""Limits how often one client may guess a secret or start expensive work.

Each thing has a token bucket for each client, so that nobody is kept out of anything by what others do elsewhere.
"""

import time
from collections.abc import Callable, Hashable
from typing import Final

from cachetools import LRUCache

from host.base.errors import HttpProblem
from host.base.token_bucket import TokenBucket
from host.descriptors import RateLimit, Scope
from host.http.guards.rate_limits import SECOND_NS, client_of, whole_seconds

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
        self._buckets: LRUCache[Hashable, TokenBucket] = LRUCache(_COUNTED_MAX)

    def check(self, scope: Scope, thing: Hashable = "") -> None:
        """Raise `HttpProblem` 429 with Retry-After if the request's client is above the limit."""
        if bucket := self._buckets.get((thing, client_in(scope))):
            self._refuse_for(bucket.wait_s(1, self._now()))

    def count(self, scope: Scope, thing: Hashable = "") -> None:
        """Count one attempt of the request's client."""
        self._bucket(scope, thing).try_take(1, self._now())

    def take(self, scope: Scope, amount: int = 1, thing: Hashable = "") -> None:
        """Check and count `amount` at once, such as the bytes of an upload. A refusal counts nothing.

        Since plugin API 1.3.

        Raises:
            HttpProblem: 429 with Retry-After above the limit, and 403 for an amount above the burst.
        """
        if amount > self._limit.burst:
            raise HttpProblem(403, f"too many {self._what} at once; the limit is {self._limit.burst:,}")
        self._refuse_for(self._bucket(scope, thing).take_or_wait_s(amount, self._now()))

    def charge(self, scope: Scope, amount: float, thing: Hashable = "") -> None:
        """Count an amount that is known only afterwards. It may exceed the limit; the client then waits longer."""
        self._bucket(scope, thing).take(amount, self._now())

    def _now(self) -> float:
        return self._now_ns() / SECOND_NS

    def _bucket(self, scope: Scope, thing: Hashable) -> TokenBucket:
        key = (thing, client_in(scope))
        if key not in self._buckets:
            self._buckets[key] = TokenBucket(self._limit.per_s, self._limit.burst, self._now())
        return self._buckets[key]

    def _refuse_for(self, exact_wait_s: float) -> None:
        if exact_wait_s:
            wait_s = whole_seconds(exact_wait_s)
            detail = f"too many {self._what} from your address; try again in {wait_s} s"
            raise HttpProblem(429, detail, headers={"Retry-After": str(wait_s)})


def client_in(scope: Scope) -> str:
    """The name under which `ClientLimiter` and `Turns` count a request's client. Since plugin API 1.3."""
    client = scope.get("client")
    return client_of(client[0]) if client else "unix"
