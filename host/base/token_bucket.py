"""A token bucket, which limits the rate and the bursts of one client or one resource."""


class TokenBucket:
    """Limits the rate of one thing, such as the messages of a WebSocket. Since plugin API 1.3.

    The bucket starts full, holds up to `burst` tokens, and gains `per_s` tokens per second. Pass the time of one
    monotonic clock to every call, such as `trio.current_time()`.
    """

    __slots__ = ("_at", "_burst", "_per_s", "_tokens")

    def __init__(self, per_s: float, burst: float, now: float) -> None:
        self._per_s = per_s
        self._burst = self._tokens = burst
        self._at = now

    def take(self, tokens: float, now: float) -> float:
        """Take tokens, on credit if necessary. Returns the seconds until the debt is paid, or 0 if there is none."""
        self._tokens = min(self._burst, self._tokens + (now - self._at) * self._per_s) - tokens
        self._at = now
        return max(0.0, -self._tokens / self._per_s)

    def take_or_wait_s(self, tokens: float, now: float) -> float:
        """Take tokens and return 0 if the bucket has them. Otherwise take none, and return the seconds to wait."""
        wait_s = self.take(tokens, now)
        if wait_s:
            self._tokens += tokens
        return wait_s

    def try_take(self, tokens: float, now: float) -> bool:
        """Take tokens only if the bucket has them, and return whether it did."""
        return not self.take_or_wait_s(tokens, now)
