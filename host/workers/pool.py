"""Keeps the workers up, chooses their leader, and replaces them one by one.

The leader also runs the plugins that run in one worker only. Another worker becomes the leader only after the old one
has ended or has stopped those plugins, so they never run twice.
"""

import itertools
import signal
import socket
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from random import random
from typing import Any, Final

import structlog
import trio

from host.base.restart_policy import backoff_s
from host.system.process import EXIT_FAILURE, EXIT_OK
from host.workers.link import Assignment, Start
from host.workers.process import WorkerProcess

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.workers")

STABLE_S: Final = 30.0
"""A worker that has run for so long is restarted without a pause."""
TRIAL_S: Final = 120.0
"""How long a new worker may take to become ready. After that the old workers stay."""
RELOAD_S: Final = 300.0
"""How long a worker may take to finish its requests and restart its plugins. After that the reload has failed."""


@dataclass(slots=True, eq=False)
class _Slot:
    """The place of one worker. A new process fills it when the worker ends, if it `restarts`."""

    worker: WorkerProcess
    restarts: bool


class WorkerPool:
    """The workers of one host. Sets `stop` if the host cannot continue; restarts nothing after `stop`.

    `assign` makes the assignment of a new worker. `shared_state` is the manager's part of what all workers are told.
    """

    def __init__(
        self,
        sockets: Sequence[socket.socket],
        stop: trio.Event,
        assign: Callable[[int, Start], Assignment],
        shared_state: Callable[[], dict[str, Any]],
    ) -> None:
        self.workers: dict[int, WorkerProcess] = {}
        self.exit_code = EXIT_OK
        self.refused_reload: list[str] = []
        """Why the host refused its last reload, for the workers' health and metrics."""
        self._sockets = sockets
        self._stop = stop
        self._assign = assign
        self._shared_state = shared_state
        self._slots: list[_Slot] = []
        self._leader: WorkerProcess | None = None
        self._next_leader: WorkerProcess | None = None
        self._restarts = 0
        self._has_started = False
        self._changed = trio.Event()

    async def start(self, nursery: trio.Nursery, count: int) -> None:
        """Start the workers. Returns when all of them serve, or when the host stops."""
        if self._stop.is_set():
            return
        self._slots = [_Slot(self._new_worker("late" if index else "first"), restarts=True) for index in range(count)]
        for slot in self._slots:
            nursery.start_soon(self._keep_filled, slot)
        await self.until(lambda: self._stop.is_set() or all(slot.worker.is_settled for slot in self._slots))
        self._has_started = True

    async def replace_all(self, nursery: trio.Nursery) -> bool:
        """Replace the workers one by one. Returns False if a new worker failed; the remaining old ones then stay."""
        # The leader goes first: its successor tries all plugins, and they move only once.
        for old in sorted(self._slots, key=lambda slot: slot.worker is not self._leader):
            if self._stop.is_set() or not await self._replace(old, nursery):
                return False
        log.info("all workers are replaced")
        return True

    async def reload_all(self, restore: Callable[[], None]) -> list[str]:
        """Have the workers reload, one after the other. Returns the problems, which are empty after a good reload.

        If one fails, `restore` puts the old configuration back, and the workers that have the new one reload again.
        """
        # The leader goes first, because it runs all plugins.
        remaining = sorted(self.workers.values(), key=lambda worker: worker is not self._leader)
        while remaining:
            worker = remaining[0]
            if not worker.has_ended and not await self._reload(worker):
                break
            del remaining[0]
        else:
            log.info("all workers use the new configuration")
            return []
        problems = [f"the reload failed in worker {worker.number}; the log says why"]
        if self._stop.is_set():
            return problems
        restore()
        if not worker.has_reloaded:
            # It may still succeed.
            remaining.remove(worker)
        for other in [other for other in self.workers.values() if other not in remaining]:
            await self._reload(other, takes_back=True)
        log.error("the reload failed in a worker, so the old configuration stays", worker=worker.number)
        return problems

    def signal_all(self, number: signal.Signals) -> None:
        """Send a signal to every worker."""
        for worker in self.workers.values():
            worker.signal(number)

    def notify(self) -> None:
        """Tell the workers the current state."""
        self._choose_leader()
        self._changed.set()
        self._changed = trio.Event()

    async def until(self, holds: Callable[[], bool]) -> None:
        """Return when `holds()` is true. It is asked again after every change."""
        while not holds():
            await self._changed.wait()

    def _new_worker(self, start: Start) -> WorkerProcess:
        number = next(number for number in itertools.count(1) if number not in self.workers)
        worker = self.workers[number] = WorkerProcess(self._assign(number, start), self._sockets)
        self.notify()
        return worker

    async def _reload(self, worker: WorkerProcess, *, takes_back: bool = False) -> bool:
        """Have one worker read the configuration again. Returns whether it uses it."""
        worker.reloads += 1
        worker.takes_back = takes_back
        self.notify()
        with trio.move_on_after(RELOAD_S):
            await self.until(lambda: worker.has_reloaded or worker.has_ended)
        return worker.has_reloaded and not worker.reload_failed

    async def _keep_filled(self, slot: _Slot) -> None:
        failures = 0
        while True:
            worker, began_s = slot.worker, trio.current_time()
            await worker.run(self.notify, partial(self._state, worker), lambda: self._changed)
            del self.workers[worker.number]
            self.notify()
            if not self._needs_worker(slot):
                return
            if worker.failure or not self._has_started:
                log.error("a worker has failed, and the host stops", worker=worker.number, exit_code=worker.exit_code)
                self.exit_code = max(worker.exit_code or 0, EXIT_FAILURE)
                self._stop.set()
                return
            log.error("a worker has ended and is replaced", worker=worker.number, exit_code=worker.exit_code)
            self._restarts += 1
            failures = 1 if trio.current_time() - began_s > STABLE_S else failures + 1
            with trio.move_on_after(backoff_s(failures, random()) if failures > 1 else 0):
                await self._stop.wait()
            if not self._needs_worker(slot):
                return
            slot.worker = self._new_worker("late")

    def _needs_worker(self, slot: _Slot) -> bool:
        return slot.restarts and not self._stop.is_set()

    async def _replace(self, old: _Slot, nursery: trio.Nursery) -> bool:
        new = _Slot(self._new_worker("trial"), restarts=False)
        nursery.start_soon(self._keep_filled, new)
        has_passed = await self._passes_trial(new.worker, old)
        if has_passed:
            old.restarts, new.restarts = False, True
            self._slots[self._slots.index(old)] = new
        leaving = old.worker if has_passed else new.worker
        leaving.is_retired = True
        self.notify()
        await self.until(lambda: not leaving.has_single)
        leaving.terminate()
        await self.until(lambda: leaving not in self.workers.values())
        if not has_passed and not self._stop.is_set():
            log.error("a new worker did not become ready, so the old ones stay", worker=new.worker.number)
        return has_passed

    async def _passes_trial(self, new: WorkerProcess, old: _Slot) -> bool:
        """Whether all required plugins come up in the new worker, including those that it takes over."""
        with trio.move_on_after(TRIAL_S):
            await self.until(lambda: new.has_failed or (new.is_settled and new.is_ready))
            if old.worker is self._leader and not new.has_failed:
                self._next_leader = new
                self.notify()
                await self.until(lambda: new.has_failed or (new.leads and new.is_ready))
            return not new.has_failed
        return False

    def _choose_leader(self) -> None:
        candidates = [worker for worker in self.workers.values() if not worker.is_retired]
        if self._next_leader in candidates:
            candidates = [self._next_leader]
        leader = self._leader
        # A leader that has not confirmed its role yet may be about to start the plugins.
        if leader in candidates or (leader is not None and not leader.has_ended and not leader.leads):
            return
        self._leader = None
        if not self._stop.is_set() and not any(worker.has_single for worker in self.workers.values()):
            self._leader = min(candidates, key=lambda worker: not worker.is_settled, default=None)

    def _state(self, receiver: WorkerProcess) -> dict[str, Any]:
        """The fields of a worker's `HostState`."""
        return {
            "leader": None if self._leader is None else self._leader.number,
            "workers": {
                number: {"plugins": worker.plugins, "is_settled": worker.is_settled}
                for number, worker in self.workers.items()
                if worker.has_reported and not worker.is_retired
            },
            "reloads": receiver.reloads,
            "takes_back": receiver.takes_back,
            "restarts": self._restarts,
            "refused_reload": self.refused_reload,
            **self._shared_state(),
        }
