"""Leases batches, runs them, and releases them when the gateway stops."""

import secrets
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

import structlog
import trio

from host.api import ServiceError, SideJob
from plugins.gateway.batch.batch_run import Ask, BatchRun
from plugins.gateway.batch.records import Batch
from plugins.gateway.batch.store import BatchStore
from plugins.gateway.config.settings import BatchSettings

LEASE_S: Final = 15.0
"""How long an unresponsive host keeps its lease on a batch."""
POLL_S: Final = 2.0
"""How often hosts look for batches that others have taken in, or left behind."""
BATCHES_MAX: Final = 16
"""Maximum concurrent batches per host."""
SWEEP_S: Final = 60.0

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class Runner:
    """Works on batches until `draining` is set. `run` must run.

    It takes no batch until `has_keys()`, because the lines of a key that is not loaded would fail for good. The batches
    of the keys in `paused_ids()` wait without a holder, so they keep no other batch from running.
    """

    def __init__(
        self,
        store: BatchStore,
        ask: Ask,
        settings: BatchSettings,
        folder: Path,
        draining: trio.Event,
        has_keys: Callable[[], bool] = lambda: True,
        paused_ids: Callable[[], list[str]] = list,
    ) -> None:
        self._paused_ids = paused_ids
        self._has_keys = has_keys
        self._store = store
        self._ask = ask
        self._settings = settings
        self._folder = folder
        self._draining = draining
        self._holder = secrets.token_hex(8)
        self._turns = trio.Semaphore(settings.concurrency)
        self._running = 0
        self._news = trio.Event()

    def wake(self) -> None:
        """There is something to do."""
        self._news.set()

    async def run(self) -> None:
        """Take batches as they come. Returns when the gateway stops and no line is under way any more."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._wake_at_end)
            swept_at, job = -SWEEP_S, SideJob(log, "batches wait")
            while not self._draining.is_set():
                self._news = trio.Event()
                with job:
                    if trio.current_time() - swept_at >= SWEEP_S:
                        swept_at = trio.current_time()
                        await self._store.sweep(int(time.time()), self._settings.kept)
                    while self._has_room() and (batch := await self._claim()):
                        self._running += 1
                        nursery.start_soon(self._work_on, batch)
                with trio.move_on_after(POLL_S):
                    await self._news.wait()

    async def _claim(self) -> Batch | None:
        return await self._store.claim(self._holder, LEASE_S, self._paused_ids())

    def _has_room(self) -> bool:
        return self._has_keys() and self._running < BATCHES_MAX

    async def _wake_at_end(self) -> None:
        await self._draining.wait()
        self._news.set()

    async def _work_on(self, batch: Batch) -> None:
        """Process one batch. After a failure, the next host to claim it retries."""
        with SideJob(log.bind(batch=batch.id), "a batch was left for later"):
            run = BatchRun(batch, self._store, self._ask, self._turns, self._settings, self._folder)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._hold, run)
                nursery.start_soon(self._stop_at_end, run)
                await run.run()
                nursery.cancel_scope.cancel("there is nothing left to do")
            await self._store.release(batch.id, self._holder)
        self._running -= 1
        self._news.set()

    async def _hold(self, run: BatchRun) -> None:
        """Renew the batch's lease and watch for its end. No host can claim it while Postgres is unavailable."""
        while True:
            with trio.move_on_after(POLL_S):
                await self._news.wait()
            try:
                run.update_status(await self._store.renew(run.batch.id, self._holder, LEASE_S))
            except ServiceError:
                continue

    async def _stop_at_end(self, run: BatchRun) -> None:
        await self._draining.wait()
        run.leave()
