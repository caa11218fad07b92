"""A token bucket, which limits the rate and the bursts of one client or one resource."""

from typing import Final

# A shorter wait is an error of rounding, as after 49 seconds at 1/49 tokens per second.
_ROUNDING_S: Final = 1e-9


class TokenBucket:
    """Limits the rate of one thing, such as the messages of a WebSocket. Since plugin API 1.3.

    The bucket starts full, holds up to `burst` tokens, and gains `per_s` tokens per second. Pass the time of one
    monotonic clock to every call, such as `trio.current_time()`.
    """

    __slots__ = ("_at", "_tokens", "burst", "per_s")

    def __init__(self, per_s: float, burst: float, now: float) -> None:
        self.per_s = per_s
        self.burst = burst
        self._tokens = burst
        self._at = now

    def level(self, now: float) -> float:
        """The tokens in the bucket. A debt makes the level negative."""
        level = self._tokens + (now - self._at) * self.per_s
        return level if level < self.burst else self.burst

    def wait_s(self, tokens: float, now: float) -> float:
        """The seconds until the bucket has so many tokens, or 0 if it has them. Takes none."""
        wait_s = (tokens - self.level(now)) / self.per_s
        return wait_s if wait_s > _ROUNDING_S else 0.0

    def take(self, tokens: float, now: float) -> float:
        """Take tokens, on credit if necessary. Returns the seconds until the debt is paid, or 0 if there is none."""
        self._tokens = left = self.level(now) - tokens
        self._at = now
        return 0.0 if left >= 0 else -left / self.per_s

    def take_or_wait_s(self, tokens: float, now: float) -> float:
        """Take tokens and return 0 if the bucket has them. Otherwise take none, and return the seconds to wait."""
        wait_s = self.wait_s(tokens, now)
        if not wait_s:
            self.take(tokens, now)
        return wait_s

    def try_take(self, tokens: float, now: float) -> bool:
        """Take tokens only if the bucket has them, and return whether it did."""
        return not self.take_or_wait_s(tokens, now)
