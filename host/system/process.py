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

GC_THRESHOLD_OBJECTS = 10_000
"""New container objects before the youngest are looked through (CPython's default: 700 to 2,000)."""
GC_YOUNG_PASSES = 0
"""Every second pass includes the survivors of the one before. More survivors would make a longer pause."""
GC_MIDDLE_PASSES = 150
"""Passes over the survivors before a full one, unless `FullPasses` asks for it earlier."""
GC_GROWTH = 1.25
GC_GROWTH_S = 60.0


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


class FullPasses:
    """A callback of the collector. It asks for a full pass when the heap stays `GC_GROWTH` times as large as it was.

    A full pass stops the event loop for as long as the heap is large. So the growth must last for `GC_GROWTH_S`: a
    large request frees its objects before that, and garbage in reference cycles stays.
    """

    def __init__(self) -> None:
        self._least_blocks = sys.getallocatedblocks()
        self._grown_at_s: float | None = None

    def __call__(self, phase: str, info: dict[str, int]) -> None:
        if phase != "stop" or not info["generation"]:
            return
        blocks = sys.getallocatedblocks()
        if info["generation"] == 2 or blocks < self._least_blocks:
            self._least_blocks = blocks
        if blocks <= self._least_blocks * GC_GROWTH:
            self._grown_at_s = None
        elif self._grown_at_s is None:
            self._grown_at_s = time.monotonic()
        is_due = self._grown_at_s is not None and time.monotonic() - self._grown_at_s >= GC_GROWTH_S
        gc.set_threshold(*gc.get_threshold()[:2], 0 if is_due else GC_MIDDLE_PASSES)


def spare_the_collector() -> None:
    """Take what start-up built, which stays, out of the garbage collector's sight, and let it run more rarely.

    A full pass over it would stop the loop for milliseconds, as long as a whole stampede; and a thousand tasks are far
    more objects than the default threshold of the youngest generation.
    """
    gc.collect()
    gc.freeze()
    gc.set_threshold(GC_THRESHOLD_OBJECTS, GC_YOUNG_PASSES, GC_MIDDLE_PASSES)
    if not any(isinstance(each, FullPasses) for each in gc.callbacks):
        gc.callbacks.append(FullPasses())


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
