"""Tells other plugins of finished requests and of charges. Each has its own queue and task, so no request waits."""

from contextlib import suppress
from contextvars import copy_context
from typing import Final

import trio

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.usage import NANO, Usage
from plugins.gateway.extension import Charge, FinishedCall, Observer
from plugins.gateway.extension_calls import ExtensionCalls, log
from plugins.gateway.telemetry.counters import Record

WAITING_MAX: Final = 10_000
TIMEOUT_S: Final = 10.0


class Observers:
    """The observers' tasks run in `nursery`, the plugin's."""

    def __init__(self, calls: ExtensionCalls[Observer]) -> None:
        self.calls = calls
        self.nursery: trio.Nursery | None = None
        self._context = copy_context()
        self._queues: dict[str, trio.MemorySendChannel[FinishedCall | Charge]] = {}

    def finished(self, record: Record) -> None:
        """A request has ended."""
        same = {name: getattr(record, name) for name in FinishedCall.__slots__ if name in record._fields}
        self._tell(FinishedCall(**same, duration_s=record.duration_us / 1e6, cost_usd=record.cost_nano_usd / NANO))

    def charged(self, request_id: str, key: str, team: str, target: str, usage: Usage, cost_nano_usd: int) -> None:
        """A key was billed."""
        charge = Charge(
            request_id=request_id,
            key=key,
            team=team,
            target=target,
            input_tokens=usage.input_tokens,
            output_tokens=usage.output_tokens,
            cost_usd=None if usage.is_unpriced else cost_nano_usd / NANO,
            is_estimated=usage.is_estimated,
        )
        self._tell(charge)

    def _tell(self, news: FinishedCall | Charge) -> None:
        for name in self.calls.extensions.names:
            if name not in self._queues:
                self._queues[name], waiting = trio.open_memory_channel[FinishedCall | Charge](WAITING_MAX)
                # A request can end after the nursery. The task must not inherit that request's context.
                if self.nursery is not None and self.nursery.child_tasks:
                    self._context.run(self.nursery.start_soon, self._run, name, waiting)
            try:
                self._queues[name].send_nowait(news)
            except trio.WouldBlock:
                if self.calls.failures[name] % WAITING_MAX == 0:
                    log.warning("an observer is too slow, and misses calls", extension=name)
                self.calls.failures[name] += 1

    async def _run(self, name: str, waiting: trio.MemoryReceiveChannel[FinishedCall | Charge]) -> None:
        async for first in waiting:
            # One item per turn of the loop would fall behind many parallel requests.
            more = [waiting.receive_nowait() for _ in range(min(waiting.statistics().current_buffer_used, 500))]
            for news in (first, *more):
                # `use` has logged and counted the failure.
                with suppress(ApiError), self.calls.use(name, TIMEOUT_S) as observer:
                    await (observer.charged(news) if isinstance(news, Charge) else observer.finished(news))
