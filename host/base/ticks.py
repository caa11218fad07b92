"""Lets periodic tasks wake together. On an idle host, waking the loop costs more than most of these tasks do."""

from typing import Final

import trio

_ROUNDING_S: Final = 1e-6
"""A task that wakes exactly at a tick must find the next one, although floats round."""


async def next_tick(interval_s: float) -> float:
    """Sleep until Trio's clock shows the next multiple of `interval_s`, and return that multiple. Since plugin API 1.3.

    Periodic tasks that use it wake together, so an idle host uses less processor time. The host's own tasks wake at
    multiples of 0.2 s.
    """
    due_s = ((trio.current_time() + _ROUNDING_S) // interval_s + 1) * interval_s
    await trio.sleep_until(due_s)
    return due_s
