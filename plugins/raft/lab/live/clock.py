"""The lab's time, and the clocks of its nodes, which all stand still while the lab rests or its process stalls."""

import math
from collections.abc import Callable
from typing import Final

import trio

from quartet_raft.clock import Clock, now_us

_NEVER_US: Final = 1 << 62


class LabTime:
    """Trio's clock without the rests and stalls. `went_on` is called at the end of each rest."""

    def __init__(self, went_on: Callable[[], None] = lambda: None) -> None:
        self._went_on = went_on
        self._stopped_us: int | None = None
        self._rested_us = 0
        self._until_us = _NEVER_US
        self._running = trio.Event()

    @property
    def is_stopped(self) -> bool:
        """Whether the lab rests."""
        return self._stopped_us is not None

    def now_us(self) -> int:
        """The time in microseconds."""
        return (min(now_us(), self._until_us) if self._stopped_us is None else self._stopped_us) - self._rested_us

    async def leave_out_stalls(self, step_s: float) -> None:
        """Let at most one and a half steps pass until this task runs again.

        All nodes share one event loop. While it is blocked or gets no processor, the leader cannot send heartbeats.
        """
        while True:
            while self.is_stopped:
                await self.wait_until_running()
            self._rested_us += max(0, (at_us := now_us()) - self._until_us)
            self._until_us = at_us + round(step_s * 1_500_000)
            await trio.sleep(step_s)

    def stop(self) -> None:
        """Begin a rest, unless one is under way."""
        if self._stopped_us is None:
            self._stopped_us, self._running = min(now_us(), self._until_us), trio.Event()

    def go_on(self) -> None:
        """End the rest, if one is under way."""
        if self._stopped_us is not None:
            rest_us = now_us() - self._stopped_us
            self._rested_us += rest_us
            self._until_us += rest_us
            self._stopped_us = None
            self._running.set()
            self._went_on()

    async def wait_until_running(self) -> None:
        """Wait for the end of the rest, if one is under way."""
        if self._stopped_us is not None:
            await self._running.wait()


class LabClock(Clock):
    """A node's clock that takes the lab's time as the true one."""

    __slots__ = ("_time",)

    def __init__(self, time: LabTime) -> None:
        self._time = time
        super().__init__(true_now_us=time.now_us)

    def seconds_until(self, clock_us: int) -> float:
        """How long until it shows so much. During a rest that is for ever."""
        return math.inf if self._time.is_stopped else super().seconds_until(clock_us)
