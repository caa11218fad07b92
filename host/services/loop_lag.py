"""Measures the lag of the event loop, which every request has to wait in addition."""

from collections.abc import Callable

import trio
from prometheus_client import CollectorRegistry, Histogram

from host.base.ticks import next_tick

INTERVAL_S = 0.2

BUCKETS_S = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5)


async def run_loop_lag(registry: CollectorRegistry, on_lag: Callable[[float], None]) -> None:
    """Wake every `INTERVAL_S`, and note by how many seconds each sleep was too long."""
    histogram = Histogram(
        "quartet_event_loop_lag_seconds", "How late the event loop wakes.", registry=registry, buckets=BUCKETS_S
    )
    while True:
        due_s = await next_tick(INTERVAL_S)
        lag_s = max(0.0, trio.current_time() - due_s)
        histogram.observe(lag_s)
        on_lag(lag_s)
