"""Periodic tasks wake together, and never later than their interval."""

import pytest
import trio
import trio.testing

from host.api import next_tick


@pytest.mark.parametrize("interval_s", [0.05, 0.1, 0.2, 1.0])
async def test_next_tick_comes_once_per_interval(interval_s: float, autojump_clock: trio.testing.MockClock) -> None:
    await trio.sleep(interval_s / 3)
    for count in range(1, 200):
        await next_tick(interval_s)
        assert trio.current_time() == pytest.approx(count * interval_s)
