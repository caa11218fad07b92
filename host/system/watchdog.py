"""A thread that logs which plugin blocks the event loop, and handles stop signals while the loop is blocked.

All plugins share one loop. Code that computes or waits without `await` stops it for everybody. Nobody hears a signal
then, either, because the loop would have to hear it.
"""

import faulthandler
import os
import select
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from types import FrameType
from typing import Final

import structlog
import trio

from host.base.running_plugin import RUNNING_PLUGIN
from host.base.ticks import next_tick
from host.system.process import EXIT_FORCED

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

CHECK_S: Final = 0.25
BEAT_S: Final = 0.2
BLOCKED_S: Final = 1.0
"""A loop that has not run for so long is reported."""
_STARTING_S: Final = 10.0
"""The same until the host is ready. A slow machine needs seconds to import libraries and to compile templates."""
SIGNAL_S: Final = 3.0
"""How long after a signal a loop that is still blocked ends with the process."""
_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM)


class LoopWatchdog:
    """Watches the loop that `run` runs in. `blocked` counts how often each plugin has blocked it.

    `modules` gives the name of each plugin's module, by the name of the plugin.
    """

    def __init__(self, modules: Callable[[], Mapping[str, str]]) -> None:
        self.blocked: dict[str, int] = {}
        self.is_starting = False
        self._modules = modules
        self._loop_thread = threading.get_ident()
        self._last_beat_s = time.monotonic()
        self._stopped = False
        self._root_task: trio.lowlevel.Task | None = None

    async def run(self) -> None:
        """Watch until cancelled. Trio must already be receiving the signals."""
        self._root_task = trio.lowlevel.current_root_task()
        with self._thread():
            while True:
                self._last_beat_s = time.monotonic()
                await next_tick(BEAT_S)

    def end_start(self) -> None:
        """Report blocks of `BLOCKED_S` from now on."""
        self._last_beat_s, self.is_starting = time.monotonic(), False

    @contextmanager
    def _thread(self) -> Iterator[None]:
        # The interpreter runs signal handlers between two steps of Python code, so long work in C delays them. This
        # handler is in C itself: it writes to the pipe at once, and then calls the one that was there.
        heard, tell = os.pipe()
        for number in _SIGNALS:
            faulthandler.register(number, file=tell, all_threads=False, chain=True)
        thread = threading.Thread(target=self._watch, args=(heard,), name="loop watchdog", daemon=True)
        self._last_beat_s = time.monotonic()
        thread.start()
        try:
            yield
        finally:
            self._stopped = True
            os.write(tell, b"\n")
            thread.join()
            for number in _SIGNALS:
                faulthandler.unregister(number)
            os.close(heard)
            os.close(tell)

    def _watch(self, heard: int) -> None:
        signalled_s: float | None = None
        is_reported = False
        while not self._stopped:
            if select.select([heard], [], [], CHECK_S)[0]:
                os.read(heard, 65536)
                signalled_s = signalled_s or time.monotonic()
            now_s = time.monotonic()
            blocked_s = now_s - self._last_beat_s
            if signalled_s is not None and self._last_beat_s > signalled_s:
                signalled_s = None
            if blocked_s < BLOCKED_S:
                if is_reported:
                    log.warning("the event loop runs again")
                is_reported = False
                continue
            if not is_reported and (blocked_s >= _STARTING_S or not self.is_starting):
                is_reported = True
                plugin, place = self._blocker()
                self.blocked[plugin] = self.blocked.get(plugin, 0) + 1
                log.error("the event loop is blocked: nobody is served", plugin=plugin, at=place)
            if signalled_s is not None and now_s - signalled_s > SIGNAL_S:
                plugin, place = self._blocker()
                text = "told to stop, but the event loop is blocked: the process ends at once"
                log.critical(text, plugin=plugin, at=place)
                os._exit(EXIT_FORCED)

    def _blocker(self) -> tuple[str, str]:
        """The plugin whose code or task runs now ("host" when it is none's), and its line."""
        innermost = frame = sys._current_frames().get(self._loop_thread)
        modules = self._modules()
        while frame is not None:
            name = frame.f_globals.get("__name__", "")
            for plugin, module in modules.items():
                if name == module or name.startswith(f"{module}."):
                    return plugin, _line(frame)
            frame = frame.f_back
        while innermost and innermost.f_back and _is_standard_library(innermost):
            innermost = innermost.f_back
        return self._plugin_of_task(), _line(innermost) if innermost else ""

    def _plugin_of_task(self) -> str:
        """The plugin that the running task works for. Trio names that task only to its own thread, so search it."""
        tasks = [self._root_task] if self._root_task else []
        for task in tasks:
            if getattr(task.coro, "cr_running", False):
                return task.context.get(RUNNING_PLUGIN, "host")
            tasks += [child for nursery in task.child_nurseries for child in nursery.child_tasks]
        return "host"


def _is_standard_library(frame: FrameType) -> bool:
    return frame.f_globals.get("__name__", "").partition(".")[0] in sys.stdlib_module_names


def _line(frame: FrameType) -> str:
    return f"{frame.f_code.co_filename}:{frame.f_lineno}"
