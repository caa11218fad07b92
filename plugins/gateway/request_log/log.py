"""The request log, in Postgres or in memory.

Logging a request appends it to a queue. The queue is written once per second, so a kill loses at most that second.
"""

import heapq
import time
from collections import deque
from collections.abc import Iterator, Mapping
from functools import partial
from itertools import islice
from operator import attrgetter
from typing import TYPE_CHECKING, Final

import structlog
import trio
from pydantic_core import to_json

from host.api import (
    ClientLimiter,
    HttpProblem,
    Message,
    Person,
    RateLimit,
    Scope,
    Send,
    ServiceError,
    ServiceUnavailable,
    SideJob,
    next_tick,
    run_polling,
)
from plugins.gateway.config.settings import RequestLogSettings
from plugins.gateway.core.labels import NO_LABELS, Labels
from plugins.gateway.media_types import media_type_of
from plugins.gateway.request_log.entries import FailedAttempt, Logged, Noted, Search
from plugins.gateway.request_log.table import delete_old, fetch_one, fetch_some, insert_rows
from plugins.gateway.telemetry.counters import Record
from plugins.gateway.telemetry.observers import BODY_BYTES_MAX, Observers

if TYPE_CHECKING:
    from host.api import Postgres

WRITE_INTERVAL_S: Final = 1.0
SWEEP_S: Final = 60.0
UNWRITTEN_MAX: Final = 50_000
"""Requests that wait for Postgres; then the oldest are lost."""
BODIES_BYTES_MAX: Final = 32 * 2**20
"""Prompts and answers in memory; then the oldest requests go."""
STRANGERS_KEPT: Final = 500
"""Requests without a valid key wait or stay in memory apart from the others, so that they push none of those out."""
ROWS_OF_A_STRANGER: Final = RateLimit(per_s=1 / 60, burst=100)
ROWS_OF_ALL_STRANGERS: Final = RateLimit(per_s=1 / 10, burst=1000)
"""About 60,000 rows per week in Postgres, for each worker. Further requests are only counted in the metrics."""
_TEXTS: Final = ("application/json", "text/")
_NUMBER: Final = attrgetter("number")

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class Capture:
    """Sends messages on, and keeps the beginning of the body that they make, when it is text."""

    __slots__ = ("_bytes_max", "_is_text", "_parts", "_send", "_size")

    def __init__(self, send: Send, bytes_max: int) -> None:
        self._send = send
        self._bytes_max = bytes_max
        self._parts: list[bytes] = []
        self._size = 0
        self._is_text = False

    async def __call__(self, message: Message) -> None:
        """As ASGI's `send`."""
        if message["type"] == "http.response.start":
            self._is_text = _is_text(dict(message["headers"]))
        elif self._is_text and self._size < self._bytes_max:
            part = message.get("body", b"")[: self._bytes_max - self._size]
            self._parts.append(part)
            self._size += len(part)
            # With the original, the engine would give the sender a way around this capture.
            message = dict(message)
        await self._send(message)

    @property
    def body(self) -> bytes:
        """The captured body."""
        return b"".join(self._parts)


class RequestLog:
    """`run` must run when there is a Postgres."""

    def __init__(self, settings: RequestLogSettings, postgres: "Postgres | None") -> None:
        self.settings = settings
        self._postgres = postgres
        self.observers: Observers | None = None
        """They learn of each request but a stranger's, also while the log is off."""
        self._noted: deque[Noted] = deque()
        """All that are kept in memory, or those that are not in Postgres yet."""
        self._of_strangers: deque[Noted] = deque(maxlen=STRANGERS_KEPT)
        self._rows_of_one = ClientLimiter(ROWS_OF_A_STRANGER)
        self._rows_of_all = ClientLimiter(ROWS_OF_ALL_STRANGERS)
        self._writing = trio.Lock()
        self._number = 0
        self._bodies_bytes = 0
        self._dropped = 0
        """Requests that left the full queue since the last write."""

    def configure(self, settings: RequestLogSettings) -> None:
        """Go by these settings from now on."""
        self.settings = settings

    def capture(self, send: Send) -> Capture | None:
        """A wrapper for `send` that captures the response, or None if nobody reads bodies."""
        settings = self.settings
        if self.observers is not None and self.observers.want_texts():
            return Capture(send, max(BODY_BYTES_MAX, settings.body_bytes_max))
        return Capture(send, settings.body_bytes_max) if settings.enabled and settings.bodies else None

    def append(
        self,
        record: Record,
        headers: Mapping[bytes, bytes],
        raw: bytes,
        capture: Capture | None,
        failures: tuple[FailedAttempt, ...] = (),
        person: Person | None = None,
    ) -> None:
        """A request has ended."""
        if self.observers is not None and self.observers.calls.extensions.names:
            self.observers.finished(
                record, (raw if _is_text(headers) else b"", capture.body) if capture else (), person
            )
        settings = self.settings
        if not settings.enabled:
            return
        prompt = answer = None
        if capture is not None and settings.bodies:
            prompt = _text_of(raw[: settings.body_bytes_max]) if _is_text(headers) else None
            answer = _text_of(capture.body[: settings.body_bytes_max])
        self._keep(record, prompt, answer, to_json(failures).decode() if failures else None)

    def append_of_shadow(self, record: Record) -> None:
        """A shadow copy has ended. It is no client's request, so observers learn only of its charge."""
        if self.settings.enabled:
            self._keep(record, None, None, None)

    def _keep(self, record: Record, prompt: str | None, answer: str | None, failures: str | None) -> None:
        self._number += 1
        noted = Noted(self._number, record, prompt, answer, failures)
        self._noted.append(noted)
        self._bodies_bytes += noted.size_bytes if prompt or answer or failures else 0
        most = self.settings.entries_max if self._postgres is None else UNWRITTEN_MAX
        while len(self._noted) > most or self._bodies_bytes > BODIES_BYTES_MAX:
            self._bodies_bytes -= self._noted.popleft().size_bytes
            self._dropped += 1

    def append_of_stranger(self, record: Record, scope: Scope) -> None:
        """A request without a valid key has ended. Only some of these are logged, without bodies and labels."""
        if not self.settings.enabled:
            return
        if self._postgres is not None:
            try:
                self._rows_of_one.take(scope)
                self._rows_of_all.take({})
            except HttpProblem:
                return
        self._number += 1
        self._of_strangers.append(Noted(self._number, record._replace(labels=NO_LABELS), None, None))

    async def search(self, search: Search) -> list[Logged]:
        """The newest requests that fit, the newest first.

        Raises:
            ServiceUnavailable: Postgres is away.
        """
        if self._postgres is not None:
            await self._write()
            return await fetch_some(self._postgres, search)
        self._forget_old()
        found = filter(search.finds, self._newest_first())
        return [noted.logged() for noted in islice(found, search.limit)]

    async def erase_in_memory(self, erased: Labels) -> int:
        """Erase a customer or a tag from this worker's entries. Returns how many had it."""
        async with self._writing:
            before, self._noted = self._noted, deque(noted.without(erased) for noted in self._noted)
            changed = [old for old, new in zip(before, self._noted, strict=True) if old is not new]
            self._bodies_bytes -= sum(old.size_bytes for old in changed)
        return len(changed)

    async def one(self, number: int) -> Logged | None:
        """One request, with its prompt and its answer. Raises like `search`."""
        if self._postgres is not None:
            return await fetch_one(self._postgres, number)
        self._forget_old()
        return next((noted.logged() for noted in self._newest_first() if noted.number == number), None)

    async def run(self) -> None:
        """Write pending entries and delete old ones until cancelled, then flush once more."""
        postgres = self._postgres
        assert postgres is not None
        swept_at = -SWEEP_S

        async def work() -> None:
            nonlocal swept_at
            await self._write()
            if trio.current_time() - swept_at >= SWEEP_S:
                swept_at = trio.current_time()
                await delete_old(postgres, time.time() - self.settings.kept)

        tick = partial(next_tick, WRITE_INTERVAL_S)
        try:
            await tick()
            await run_polling(work, 0, SideJob(log, "the log of requests is not written now"), wait_for_work=tick)
        finally:
            with trio.move_on_after(WRITE_INTERVAL_S, shield=True):
                try:
                    await self._write()
                except ServiceError as error:
                    log.warning("the last requests are missing in the log", reason=str(error))

    async def _write(self) -> None:
        """Write pending entries so that later reads include them."""
        async with self._writing:
            await self._write_noted()

    async def _write_noted(self) -> None:
        if not (self._noted or self._of_strangers) or self._postgres is None:
            return
        taken = deque(heapq.merge(self._noted, self._of_strangers, key=_NUMBER)) if self._of_strangers else self._noted
        self._noted, self._bodies_bytes = deque(), 0
        self._of_strangers.clear()
        try:
            await insert_rows(self._postgres, map(Noted.row, taken))
        except ServiceUnavailable, trio.Cancelled:
            # Nothing was written: these come first again.
            self._noted.extendleft(reversed(taken))
            self._bodies_bytes += sum(noted.size_bytes for noted in taken)
            raise
        if self._dropped:
            log.warning("requests are missing in the log, because too many waited for Postgres", count=self._dropped)
            self._dropped = 0

    def _newest_first(self) -> Iterator[Noted]:
        return heapq.merge(reversed(self._noted), reversed(self._of_strangers), key=_NUMBER, reverse=True)

    def _forget_old(self) -> None:
        oldest = time.time() - self.settings.kept
        while self._of_strangers and self._of_strangers[0].record.at < oldest:
            self._of_strangers.popleft()
        while self._noted and self._noted[0].record.at < oldest:
            self._bodies_bytes -= self._noted.popleft().size_bytes


def _is_text(headers: Mapping[bytes, bytes]) -> bool:
    return media_type_of(headers.get(b"content-type", b"")).startswith(_TEXTS)


def _text_of(data: bytes) -> str:
    """Text that Postgres takes, too."""
    return data.decode("utf-8", "replace").replace("\0", "\ufffd")
