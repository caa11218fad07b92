"""Tells other plugins of finished requests and of charges. Each has its own queue and task, so no request waits."""

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context
from dataclasses import replace
from typing import Final

import trio

from host.api import OutcomeUnknown, Person, ServiceUnavailable
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.key_ids import name_of
from plugins.gateway.core.usage import NANO
from plugins.gateway.extension import Charge, FinishedCall, Observer, Role, Text
from plugins.gateway.extension_calls import ExtensionCalls, log
from plugins.gateway.telemetry.counters import Record

WAITING_MAX: Final = 10_000
TIMEOUT_S: Final = 10.0
_RECORDS_PER_TURN: Final = 100
BODY_BYTES_MAX: Final = 8 * 2**20
_WAITING_BYTES_MAX: Final = 128 * 2**20
"""Beyond either limit, a record lacks its texts."""
_INLINE_BYTES_MAX: Final = 256 * 1024
"""Longer bodies are read in a thread."""

_Queue = deque[tuple[FinishedCall | Charge, tuple[bytes, ...]]]
_ReadTexts = Callable[[bytes, Role], tuple[Text, ...] | None]


class Observers:
    """An observer has a task in `nursery` while records wait for it."""

    def __init__(self, calls: ExtensionCalls[Observer], read_texts: _ReadTexts = lambda body, role: None) -> None:
        self.calls = calls
        self.nursery: trio.Nursery | None = None
        self.ended = trio.Event()
        self.owner_of: Callable[[str], tuple[str, str]] = lambda key: ("", "")
        self._read_texts = read_texts
        self._context = copy_context()
        self._queues: dict[str, _Queue] = {}
        self._waiting_bytes = 0

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Deliver records until `ended` is set and none waits."""
        async with trio.open_nursery() as self.nursery:
            try:
                task_status.started()
                await self.ended.wait()
            finally:
                self.nursery = None

    def want_texts(self) -> bool:
        """Whether an observer asks for prompts and answers."""
        names = self.calls.extensions.names
        return bool(names) and any(self.calls.declares(name, "wants_texts") for name in names)

    def finished(self, record: Record, bodies: tuple[bytes, ...] = (), person: Person | None = None) -> None:
        """A request has ended. `bodies` are its own and its answer's, if they were kept."""
        same = {name: getattr(record, name) for name in FinishedCall.__slots__ if name in record._fields}
        same |= {"person": person, "customer": record.labels.customer, "tags": record.labels.tags}
        call = FinishedCall(**same, duration_s=record.duration_us / 1e6, cost_usd=record.cost_nano_usd / NANO)
        self._tell(call, tuple(body if len(body) < BODY_BYTES_MAX else b"" for body in bodies))

    def charged(self, bill: Bill) -> None:
        """A key was billed."""
        usage = bill.usage
        charge = Charge(
            request_id=bill.request_id,
            key=name_of(bill.tenant),
            team=bill.team or "",
            target=bill.model,
            input_tokens=usage.input_tokens,
            output_tokens=usage.output_tokens,
            cost_usd=None if usage.is_unpriced else bill.nano_usd / NANO,
            is_estimated=usage.is_estimated,
            customer=bill.labels.customer,
            tags=bill.labels.tags,
            group=bill.group,
            tier=bill.tier,
            cache_write_tokens=usage.written_tokens,
        )
        self._tell(charge)

    def _tell(self, news: FinishedCall | Charge, bodies: tuple[bytes, ...] = ()) -> None:
        if news.person is None and any(owner := self.owner_of(news.key)):
            news = replace(news, person=Person(*owner))
        for name in self.calls.extensions.names:
            waiting = self._queues.setdefault(name, deque())
            if self.nursery is None or len(waiting) >= WAITING_MAX:
                if self.calls.failures[name] % WAITING_MAX == 0:
                    log.warning("an observer is too slow, and misses calls", extension=name)
                self.calls.failures[name] += 1
                continue
            if not waiting:
                # The task must not inherit this request's context.
                self._context.run(self.nursery.start_soon, self._deliver, name, waiting)
            kept = bodies if self._waiting_bytes < _WAITING_BYTES_MAX else ()
            waiting.append((news, kept))
            self._waiting_bytes += sum(map(len, kept))

    async def _deliver(self, name: str, waiting: _Queue) -> None:
        try:
            with suppress(ServiceUnavailable):
                while waiting:
                    await self.calls.extensions.wait(name)
                    # One block for all records, because a plugin's stop waits for its end.
                    with suppress(OutcomeUnknown), self.calls.extensions.use(name) as observer:
                        while waiting:
                            # One record per turn of the loop would fall behind many parallel requests.
                            if len(waiting) % _RECORDS_PER_TURN == 0:
                                await trio.lowlevel.checkpoint()
                            await self._hand_over(name, observer, *waiting[0])
                            self._waiting_bytes -= sum(map(len, waiting.popleft()[1]))
        finally:
            if waiting:
                log.warning("an observer has stopped, and misses calls", extension=name, count=len(waiting))
                self.calls.failures[name] += len(waiting)
                self._waiting_bytes -= sum(len(body) for _, bodies in waiting for body in bodies)
                waiting.clear()

    async def _hand_over(
        self, name: str, observer: Observer, news: FinishedCall | Charge, bodies: tuple[bytes, ...]
    ) -> None:
        # `use` logs and counts a failure.
        with suppress(ApiError), self.calls.use(name, TIMEOUT_S, observer):
            if isinstance(news, FinishedCall) and bodies and observer.wants_texts:
                prompt, answer = await self._texts(bodies[0], "user"), await self._texts(bodies[1], "assistant")
                news = replace(news, prompt=prompt, answer=answer)
            await (observer.charged(news) if isinstance(news, Charge) else observer.finished(news))

    async def _texts(self, body: bytes, role: Role) -> tuple[Text, ...] | None:
        if len(body) > _INLINE_BYTES_MAX:
            return await trio.to_thread.run_sync(self._read_texts, body, role)
        return self._read_texts(body, role)
