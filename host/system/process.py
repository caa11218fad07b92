"""Handles the host process's signals, tunes its garbage collector, and ends it when a stop hangs."""

import ctypes
import gc
import os
import signal
import sys
import threading
import time
from collections.abc import Callable

import structlog
import trio

from host.base.hangup import HANGUP
from host.services.crash_log import reopen_files

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

EXIT_OK = 0
EXIT_FAILURE = 1
EXIT_FORCED = 130

HARMLESS = (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2)
"""The signals that a running host handles without exiting."""

HARD_STOP_S = 20.0
"""How long after the first signal, beyond the connections' grace period, the process is ended, whatever still runs."""

GC_THRESHOLD_OBJECTS = 24_000
"""New container objects before the youngest are looked through (CPython's default: 700 to 2,000)."""
GC_YOUNG_PASSES = -1
"""With -1, survivors go straight to the oldest generation, so none pile up for a long pass (CPython's default: 10)."""
GC_MIDDLE_PASSES = 150
"""Passes over the youngest before a full pass, unless `collect_after_growth` comes first."""
GC_GROWTH = 1.25
GC_GROWTH_S = 30.0
"""A full pass runs when the number of allocated blocks has grown by this factor, and is still as high so much later."""
GC_QUIET_SHARE = 0.1
GC_PATIENCE_S = 120
"""That pass waits at most this long for a second in which the process uses less than this share of a core."""


async def handle_signals(
    *,
    stop: Callable[[], None],
    abort: Callable[[str], None],
    reload: Callable[[], None],
    replace: Callable[[], None] | None = None,
    reopen: Callable[[], None] = lambda: None,
    task_status: trio.TaskStatus[None],
) -> None:
    """Hear SIGINT and SIGTERM (the first stops, the second aborts, the third ends the process), SIGHUP (reloads),
    SIGUSR1 (opens the log files again, and calls `reopen`) and SIGUSR2 (replaces the workers, where there are several).

    The SIGHUP of a closed terminal stops. It may come several times, and never counts as a second signal.
    """
    for harmless in HARMLESS:
        # What the receiver leaves behind: the last moments of the process are no time to die of a reload.
        signal.signal(harmless, lambda *_: None)
    with trio.open_signal_receiver(signal.SIGINT, signal.SIGTERM, *HARMLESS) as received:
        if signal.SIGHUP in signal.sigpending():
            HANGUP.explains_signal(was_held_back=True)
        # `host.cli` has held them back until now.
        signal.pthread_sigmask(signal.SIG_UNBLOCK, HARMLESS)
        task_status.started()
        asked = 0
        async for number in received:
            if number == signal.SIGHUP:
                if HANGUP.explains_signal():
                    log.info("draining", reason="the terminal was closed")
                    stop()
                else:
                    reload()
                continue
            if number == signal.SIGUSR1:
                reopen_files()
                reopen()
                log.info("log files opened again")
                continue
            if number == signal.SIGUSR2:
                if replace is None:
                    log.warning("there are no workers to replace: restart the host", signal="SIGUSR2")
                else:
                    replace()
                continue
            asked += 1
            name = signal.Signals(number).name
            if asked == 1:
                log.info("draining", signal=name, next="a second signal cancels, a third exits")
                stop()
            elif asked == 2:
                log.warning("cancelling everything", signal=name)
                abort(f"second signal ({name})")
            else:
                os._exit(EXIT_FORCED)


def freeze_imports() -> None:
    """Turn on the garbage collector, and let it skip what the imports built. Scanning that is a tenth of a start."""
    gc.freeze()
    gc.enable()


def spare_the_collector() -> None:
    """Take what start-up built, which stays, out of the garbage collector's sight, and let it run more rarely.

    A full pass over it would stop the loop for milliseconds, as long as a whole stampede. The price is that each
    plugin's first run stays in memory after the plugin restarts.
    """
    gc.collect()
    gc.freeze()
    gc.set_threshold(GC_THRESHOLD_OBJECTS, GC_YOUNG_PASSES, GC_MIDDLE_PASSES)


async def collect_after_growth() -> None:
    """Free old objects in reference cycles, until cancelled.

    That takes a full pass, which stops the loop. Memory that is level, or that one large request needs for a moment,
    gives no reason for it.
    """
    level = earlier = sys.getallocatedblocks()
    while True:
        await trio.sleep(GC_GROWTH_S)
        blocks = sys.getallocatedblocks()
        if min(earlier, blocks) > level * GC_GROWTH:
            await _wait_for_quiet()
            gc.collect()
            level = blocks = sys.getallocatedblocks()
        level, earlier = min(level, blocks), blocks


async def _wait_for_quiet() -> None:
    for _ in range(GC_PATIENCE_S):
        before_s = time.process_time()
        await trio.sleep(1)
        if time.process_time() - before_s < GC_QUIET_SHARE:
            return


def collect_a_run() -> None:
    """Collect a plugin run's garbage now: nurseries, tasks and tracebacks form reference cycles.

    It is old enough by then that the collector alone would come to it only much later. What the allocator of C keeps
    of it goes back to the system, where that is glibc.
    """
    gc.collect()
    if (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)) is not None:
        trim(0)


def end_if_it_hangs(after_s: float) -> None:
    """End the process if it still runs `after_s` from now; by a thread, since what hangs may be the loop itself."""
    timer = threading.Timer(after_s, _end, [after_s])
    timer.daemon = True
    timer.start()


def _end(after_s: float) -> None:
    log.critical("still running long after the signal: the process is ended", after_s=after_s)
    os._exit(EXIT_FAILURE)
