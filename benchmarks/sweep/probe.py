"""Runs a Trio program, and notes the longest stall of its event loop in a file: `probe.py FILE MODULE ARGUMENTS...`

A task wakes every few milliseconds, and a stall is the time by which it is late. The time that the loop's thread has
waited for a core does not count, so other programs on the machine disturb the figure little.
"""

import gc
import mmap
import os
import runpy
import struct
import sys
import time
from pathlib import Path
from typing import Any, Final
from unittest.mock import patch

import trio

STALL: Final = struct.Struct("d?")
"""The file's content: the longest stall in seconds, and whether it was a full garbage collection."""
NO_STALL: Final = STALL.pack(0, False)
"""The reader writes this to begin again."""
TICK_S: Final = 0.005


def _time_without_waits_s(schedstat: int) -> float:
    waited_ns = int(os.pread(schedstat, 100, 0).split()[1])
    return time.monotonic() - waited_ns / 1e9


def _full_collections() -> int:
    return int(gc.get_stats()[-1]["collections"])


async def _watch(path: Path) -> None:
    shared = mmap.mmap(os.open(path, os.O_RDWR), STALL.size)
    schedstat = os.open("/proc/thread-self/schedstat", os.O_RDONLY)
    while True:
        collections = _full_collections()
        before_s = _time_without_waits_s(schedstat)
        await trio.sleep(TICK_S)
        late_s = _time_without_waits_s(schedstat) - before_s - TICK_S
        longest_s, _ = STALL.unpack_from(shared)
        if late_s > longest_s:
            STALL.pack_into(shared, 0, late_s, _full_collections() > collections)


def main() -> None:
    _, path, module, *arguments = sys.argv
    run = trio.run

    async def watched(function: Any, *values: Any) -> Any:
        trio.lowlevel.spawn_system_task(_watch, Path(path))
        return await function(*values)

    def run_watched(*call: Any, **options: Any) -> Any:
        return run(watched, *call, **options)

    sys.argv = [module, *arguments]
    with patch.object(trio, "run", run_watched):
        runpy.run_module(module, run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    main()
