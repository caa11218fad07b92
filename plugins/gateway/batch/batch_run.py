"""Runs one batch. Each line is an ordinary request of its key. Its result is saved with its bill.

A kill therefore loses only the lines in progress. A graceful stop starts no new lines and waits for the running
ones.
"""

import time
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, Final, Literal

import structlog
import trio

from host.api import backoff_s
from plugins.gateway.batch.internal_requests import Answer
from plugins.gateway.batch.lines import Line, answered, read_lines, unanswered
from plugins.gateway.batch.records import ACTIVE, Batch, Counts, File, Status
from plugins.gateway.batch.store import BatchStore
from plugins.gateway.config.settings import BatchSettings
from plugins.gateway.core.labels import NO_LABELS, Labels
from plugins.gateway.core.reading import object_in
from plugins.gateway.core.usage import nested

ATTEMPTS_MAX: Final = 5
"""At a line whose upstreams fail. Limits that refill are waited for until the batch expires."""
WAIT_S: Final = 1.0
WAIT_S_MAX: Final = 60.0
_PASSING: Final = frozenset({429, 500, 502, 503, 504})

Ask = Callable[[str, bytes, str, str, Labels], Awaitable[Answer]]
"""Asks an endpoint with a body as a key, under the id and the labels of the request."""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class BatchRun:
    """A batch in the hands of this host. `turns` are shared by all of them."""

    def __init__(
        self, batch: Batch, store: BatchStore, ask: Ask, turns: trio.Semaphore, settings: BatchSettings
    ) -> None:
        self.batch = batch
        self._store = store
        self._ask = ask
        self._turns = turns
        self._settings = settings
        self._ends_as: Literal["completed", "expired", "cancelled"] = "completed"
        self._is_left = False
        self._stopped = trio.Event()
        self.update_status(batch.status)

    def update_status(self, status: Status | None) -> None:
        """Apply the batch's status from the store. None means that another host holds the batch."""
        if status is None:
            self.leave()
        elif status == "cancelling":
            self._ends_as = "cancelled"
            self._stopped.set()

    def leave(self) -> None:
        """Stop starting lines and leave the rest to the batch's next holder."""
        self._is_left = True
        self._stopped.set()

    async def run(self) -> None:
        """Work it off. Returns when it has ended, or when it was left and no line is under way.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the store is unavailable; nothing is lost.
        """
        batch = self.batch
        content = await self._store.content(batch.tenant, batch.input_file_id) or b""
        lines, faults = await trio.to_thread.run_sync(read_lines, content, batch.endpoint, self._settings.requests_max)
        if faults:
            await self._change(ACTIVE, status="failed", failed_at=_now(), faults=faults, labels=NO_LABELS)
            return
        total = Counts(total=len(lines)).model_dump()
        await self._change(("validating",), status="in_progress", in_progress_at=_now(), request_counts=total)
        known = await self._store.batch(batch.tenant, batch.id)
        if known is None:
            return
        self.update_status(known.status)
        done = await self._store.lines_done(batch.id)
        left = {line.number: line for line in lines if line.number not in done}
        await self._ask_all(left)
        if not self._is_left or not left:
            await self._finish(left)

    async def _ask_all(self, left: dict[int, Line]) -> None:
        """Run these lines with limited concurrency. Lines that get a result are removed from `left`."""
        waiting = iter(list(left.values()))
        if _now() >= self.batch.expires_at:
            self._expire()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._watch_clock)
            async with trio.open_nursery() as workers:
                for _ in range(min(self._settings.concurrency, len(left))):
                    workers.start_soon(self._ask_some, waiting, left)
            nursery.cancel_scope.cancel("no line is left")

    async def _watch_clock(self) -> None:
        await trio.sleep(max(0, self.batch.expires_at - _now()))
        self._expire()

    def _expire(self) -> None:
        self._ends_as = "expired"
        self._stopped.set()

    async def _ask_some(self, waiting: Iterator[Line], left: dict[int, Line]) -> None:
        for line in waiting:
            answer = await self._answer_to(line)
            if answer is None:
                return
            output = answered(line, self._request_id(line), answer.status, answer.body)
            await self._store.keep_result(self.batch.id, line.number, answer.status == 200, output)
            del left[line.number]

    async def _answer_to(self, line: Line) -> Answer | None:
        """The answer to a line, None when none was asked for any more."""
        batch = self.batch
        failed = 0
        attempt = 1
        while True:
            async with self._turns:
                if self._stopped.is_set():
                    return None
                try:
                    answer = await self._ask(
                        batch.endpoint, line.body, batch.tenant, self._request_id(line), batch.labels
                    )
                except Exception:
                    log.exception("a request of a batch failed", batch=self.batch.id, line=line.number)
                    answer = Answer(500, {}, b'{"error": {"message": "the gateway failed at this request"}}')
            failed += answer.status != 429
            code = nested(object_in(answer.body), "error", "code")
            if code == "key_paused":
                self.leave()
                return None
            is_final = answer.headers.get(b"x-should-retry") == b"false" or code == "insufficient_quota"
            if answer.status not in _PASSING or failed == ATTEMPTS_MAX or is_final:
                return answer
            told_s = float(answer.headers.get(b"retry-after-ms", b"0")) / 1000
            wait_s = backoff_s(attempt, first_s=WAIT_S, max_s=WAIT_S_MAX)
            with trio.move_on_after(max(wait_s, told_s)):
                await self._stopped.wait()
            if code != "budget_reserved":
                attempt += 1

    async def _finish(self, left: dict[int, Line]) -> None:
        """Put the results into files. Done twice, it is the same as once."""
        batch = self.batch
        await self._change(("in_progress",), status="finalizing", finalizing_at=_now())
        known = await self._store.batch(batch.tenant, batch.id)
        if known is None:
            return
        counts = known.request_counts
        good, bad = await self._store.outputs(batch.id, True), await self._store.outputs(batch.id, False)
        if self._ends_as == "expired":
            message = "This request could not be executed before the completion window expired."
            bad += b"".join(unanswered(line, "batch_expired", message) + b"\n" for line in left.values())
            counts = counts.model_copy(update={"failed": counts.failed + len(left)})
        ended: dict[str, Any] = {
            "status": self._ends_as,
            f"{self._ends_as}_at": _now(),
            "request_counts": counts.model_dump(),
            "output_file_id": await self._file("output", good),
            "error_file_id": await self._file("error", bad),
            "labels": NO_LABELS,
        }
        await self._change(("finalizing", "cancelling"), **ended)

    async def _file(self, kind: str, content: bytes) -> str | None:
        if not content:
            return None
        name = f"{self.batch.id}_{kind}.jsonl"
        file_id = f"file-{self.batch.id.removeprefix('batch_')}-{kind}"
        now, kept_s, wanted = _now(), int(self._settings.kept), self.batch.output_expires_after
        file = File(
            id=file_id,
            tenant=self.batch.tenant,
            filename=name,
            purpose="batch_output",
            bytes=len(content),
            created_at=now,
            expires_at=now + (min(wanted.seconds, kept_s) if wanted else kept_s),
        )
        await self._store.add_file(file, content)
        return file_id

    async def _change(self, expected: tuple[Status, ...], **changes: Any) -> None:
        await self._store.change(self.batch.id, expected, changes)

    def _request_id(self, line: Line) -> str:
        return f"{self.batch.id.removeprefix('batch_')}-{line.number}"


def _now() -> int:
    return int(time.time())
