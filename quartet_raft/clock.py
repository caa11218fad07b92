"""The clock of a node: integer microseconds, never going back, and as fast or slow as a laboratory wants."""

from collections.abc import Callable

import trio


def now_us() -> int:
    """Trio's clock in microseconds."""
    return int(trio.current_time() * 1_000_000)


class Clock:
    """Trio's clock, running at `permille` of its speed. Changing that makes no jump."""

    __slots__ = ("_base_us", "_set_us", "_true_now_us", "permille")

    def __init__(self, permille: int = 1000, true_now_us: Callable[[], int] = now_us) -> None:
        """`true_now_us` takes the place of Trio's clock."""
        self._true_now_us = true_now_us
        self._set_us = self._true_now_us()
        self._base_us = self._set_us
        self.permille = permille

    def read(self) -> int:
        """The clock's current reading."""
        now = self._true_now_us()
        if self.permille == 1000:
            return self._base_us + now - self._set_us
        return self._base_us + (now - self._set_us) * self.permille // 1000

    def true_us(self, clock_us: int) -> int:
        """When, on Trio's clock, it shows at least so much; going on as it does now."""
        return self._set_us + -((self._base_us - clock_us) * 1000 // self.permille)

    def seconds_until(self, clock_us: int) -> float:
        """How long until it shows so much; 0 when it does already."""
        return max(0, self.true_us(clock_us) - self._true_now_us()) / 1_000_000

    def steady_us(self) -> int:
        """For how long it has run at the true speed; 0 when it does not."""
        return self._true_now_us() - self._set_us if self.permille == 1000 else 0

    def skew(self, permille: int) -> None:
        """Run at another speed from now on."""
        self._base_us, self._set_us = self.read(), self._true_now_us()
        self.permille = permille
