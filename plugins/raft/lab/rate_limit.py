"""One rate limit for all callers together, for programs that import it. The lab's own are in `visitors.limits`."""

import time

from host.api import HttpProblem, TokenBucket


class Bucket:
    """A rate limit: `per_s` on average, `burst` at once."""

    def __init__(self, per_s: float, burst: int) -> None:
        self._burst = burst
        self._tokens = TokenBucket(per_s, burst, time.monotonic())

    def take(self, count: int = 1) -> None:
        """Take `count` tokens, but at most `burst`. Raises HttpProblem 429."""
        if wait_s := self._tokens.take_or_wait_s(min(count, self._burst), time.monotonic()):
            headers = {"Retry-After": str(max(1, round(wait_s)))}
            raise HttpProblem(429, "the lab is shared, and too much is asked of it", headers=headers)
