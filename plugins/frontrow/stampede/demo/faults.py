"""Aims a fault of `chaos/faults.py` at the `Stand` of one run, so that anybody may strike it."""

import time
from contextlib import suppress
from typing import Final

from host.api import ServiceError
from plugins.frontrow.seats.wall_clock import WallClock
from plugins.frontrow.stampede.chaos.faults import Fault, Record, Targets
from plugins.frontrow.stampede.demo.stand import Stand
from plugins.frontrow.stampede.runs import LiveRun

PAUSE_S: Final = 1.0


async def strike_stand(fault: Fault, stand: Stand, live: LiveRun, record: Record) -> None:
    """Strike, and note in the record what was done. A Redis that is gone already is left alone."""
    pid = stand.redis_pid() or 0
    if pid or not fault.has_own_redis:
        targets = Targets(stand.postgres, stand.redis, WallClock(), stand.redis_link, stand.nursery, PAUSE_S)
        with suppress(ServiceError, ProcessLookupError):
            await fault.strike(targets, live, pid, record)


def note_fault(live: LiveRun, name: str, sentence: str) -> Record:
    """Add a record of a fault to the run."""
    at_ms = round((time.perf_counter_ns() - live.stampede.history.gun_ns) / 1e6, 3)
    record = {"name": name, "at_ms": at_ms, "in_time": True, "sentence": sentence}
    live.faults.append(record)
    return record
