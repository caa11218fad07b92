"""Decides when an attempt is overdue, and checks all open calls for that with one task.

An overdue attempt goes on, because a slow model and a hung provider look the same. The next target is asked beside it.
"""

from collections.abc import Callable
from typing import Final

import trio

from plugins.gateway.config.settings import THINKING_S, ClockSettings
from plugins.gateway.core.callers import output_limit_of
from plugins.gateway.upstream.calls import Attempt, Call
from plugins.gateway.upstream.silence import attempt_timeout_s, works_silently

CHECK_INTERVAL_S: Final = 0.1
TOKENS_PER_CLOCK: Final = 2000
"""An answer that is not streamed gets `clocks.first_token` once more for so many tokens of its output limit."""
THINKING_CLOCKS: Final = 5
"""While `clocks.thinking` is at its default, every silent attempt is overdue after so many `clocks.first_token`."""


def due_at(attempt: Attempt, call: Call, clocks: ClockSettings) -> float:
    """When an attempt is overdue, on Trio's clock. The next target always gets half of the remaining time.

    The client's timeout has no part in this: it is often an SDK's default, and a second attempt costs money.
    """
    if attempt_timeout_s(call, attempt.target, clocks):
        return call.deadline_s
    silence_s = max(clocks.first_token, clocks.thinking)
    if clocks.thinking == THINKING_S:
        silence_s = min(silence_s, clocks.first_token * THINKING_CLOCKS)
    if not works_silently(call, attempt.target):
        unseen_tokens = 0 if call.stream else output_limit_of(call.body)
        silence_s = min(silence_s, clocks.first_token * (1 + unseen_tokens / TOKENS_PER_CLOCK))
    return min(attempt.heard_s + silence_s, (attempt.began_s + call.deadline_s) / 2)


class OverdueChecks:
    """Calls each check every `CHECK_INTERVAL_S`. Its task runs only while there are checks."""

    def __init__(self) -> None:
        self._checks: dict[object, Callable[[], None]] = {}
        self._is_running = False

    def add(self, owner: object, check: Callable[[], None], nursery: trio.Nursery) -> None:
        """Call `check` until `owner` is removed."""
        if not self._is_running:
            nursery.start_soon(self._run)
            self._is_running = True
        self._checks[owner] = check

    def remove(self, owner: object) -> None:
        """Stop calling the owner's check."""
        del self._checks[owner]

    async def _run(self) -> None:
        try:
            while self._checks:
                await trio.sleep(CHECK_INTERVAL_S)
                for check in self._checks.values():
                    check()
        finally:
            self._is_running = False
