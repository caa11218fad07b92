"""A token bucket, kept for programs that import it. The lab itself counts per visitor, in `shares`."""

import time

from host.api import HttpProblem


class Bucket:
    """A rate limit: `per_s` on average, `burst` at once."""

    def __init__(self, per_s: float, burst: int) -> None:
        self._per_s = per_s
        self._burst = burst
        self._level = float(burst)
        self._at = time.monotonic()

    def take(self, count: int = 1) -> None:
        """Take one, or as many as something costs; at most `burst`. Raises HttpProblem 429."""
        now = time.monotonic()
        self._level = min(self._burst, self._level + (now - self._at) * self._per_s)
        self._at = now
        count = min(count, self._burst)
        if self._level < count:
            wait = str(max(1, round((count - self._level) / self._per_s)))
            raise HttpProblem(429, "the lab is shared, and too much is asked of it", headers={"Retry-After": wait})
        self._level -= count
