"""Timeouts for answers and free connections, at a fraction of the cost of one `trio.CancelScope` per wait.

That is a quarter of the time that a short statement takes in this process. Nearly all answers come in time, so one task
looks after all who wait. It wakes when the earliest limit passes, finds as a rule that this answer came long ago, and
sleeps until the next; when nobody waits any more it ends.
"""

from math import inf
from typing import Final, Protocol

import trio

RETRY_S: Final = 0.05
"""Delay before waking an overdue waiter again if it is still waiting."""


class Waiter(Protocol):
    """Somebody who waits for an answer or a connection."""

    def wake_overdue(self) -> None:
        """End the wait: its limit has passed."""


class Deadlines:
    """The limits of all waits in one `trio.run`, as times of Trio's clock."""

    def __init__(self) -> None:
        self._limits: dict[Waiter, float] = {}
        self._watch: trio.CancelScope | None = None

    @classmethod
    def of_this_run(cls) -> "Deadlines":
        """Those of the current `trio.run`."""
        if (deadlines := _current.get(None)) is None:
            _current.set(deadlines := cls())
        return deadlines

    def begin(self, waiter: Waiter, timeout_s: float) -> None:
        """Wake `waiter` when the time is up, unless `end` comes first."""
        limit = self._limits[waiter] = trio.current_time() + timeout_s
        if self._watch is None:
            self._watch = trio.CancelScope(deadline=limit)
            trio.lowlevel.spawn_system_task(self._run)
        elif limit < self._watch.deadline:
            self._watch.deadline = limit

    def end(self, waiter: Waiter) -> None:
        """The answer is there, or no longer waited for."""
        self._limits.pop(waiter, None)

    def has(self, waiter: Waiter) -> bool:
        """Whether `waiter` is between `begin` and `end`."""
        return waiter in self._limits

    async def _run(self) -> None:
        try:
            while self._limits:
                assert self._watch is not None
                with self._watch:
                    await trio.sleep_forever()
                now = trio.current_time()
                for waiter in [waiter for waiter, limit in self._limits.items() if limit <= now]:
                    # It may be busy at this moment, and wait again afterwards.
                    self._limits[waiter] = now + RETRY_S
                    waiter.wake_overdue()
                self._watch = trio.CancelScope(deadline=min(self._limits.values(), default=inf))
        finally:
            self._watch = None


_current: trio.lowlevel.RunVar[Deadlines | None] = trio.lowlevel.RunVar("quartet_postgres_deadlines")
