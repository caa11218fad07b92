"""Runs one batch. Each line is an ordinary request of its key. Its result is saved with its bill.

A kill therefore loses only the lines in progress. A graceful stop starts no new lines and waits for the running
ones.
"""

import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any, Final

import structlog
import trio

from host.api import backoff_s
from plugins.gateway.batch.internal_requests import Answer
from plugins.gateway.batch.lines import Input, Line, answered, check_input, lines_in, unanswered
from plugins.gateway.batch.records import ACTIVE, Batch, Counts, File, Status
from plugins.gateway.batch.spool import Spool
from plugins.gateway.batch.store import BatchStore, copy_content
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
    """A batch in the hands of this host. `turns` are shared by all of them. Its input is copied into `folder`."""

    def __init__(
        self, batch: Batch, store: BatchStore, ask: Ask, turns: trio.Semaphore, settings: BatchSettings, folder: Path
    ) -> None:
        self.batch = batch
        self._store = store
        self._ask = ask
        self._turns = turns
        self._settings = settings
        self._folder = folder
        self._is_expired = False
        self._is_left = False
        self._stopped = trio.Event()
        self.update_status(batch.status)

    def update_status(self, status: Status | None) -> None:
        """Apply the batch's status from the store. None means that another host holds the batch."""
        if status is None:
            self.leave()
        elif status == "cancelling":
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
        batch = await self._stored()
        faults: list[dict[str, Any]] = []
        if batch.status == "validating" or (batch.status != "cancelling" and _lines_left(batch)):
            # With a copy, the batch goes on if its owner deletes the file.
            with Spool(self._folder) as spool:
                faults = await self._check(spool)
                if not faults:
                    await self._work_off(spool)
        batch = await self._stored()
        if faults or batch.status == "cancelling" or not _lines_left(batch):
            await self._finish(faults)

    async def _check(self, spool: Spool) -> list[dict[str, Any]]:
        """Copy the input into the spool, and return its faults."""
        batch = self.batch
        file = await self._store.file(batch.tenant, batch.input_file_id)
        if file is None or not await copy_content(self._store, file, spool.append):
            spool.clear()
        count, faults = await check_input(spool, batch.endpoint, self._settings.requests_max)
        if not faults:
            total = Counts(total=count).model_dump()
            await self._change(("validating",), status="in_progress", in_progress_at=_now(), request_counts=total)
        return faults

    async def _work_off(self, spool: Spool) -> None:
        """Run the lines that have no result, with limited concurrency."""
        batch = await self._stored()
        self.update_status(batch.status)
        if _now() >= batch.expires_at:
            self._expire()
        offer, waiting = trio.open_memory_channel[Line](0)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._watch_clock)
            nursery.start_soon(self._offer_lines, spool, offer)
            async with trio.open_nursery() as workers:
                for _ in range(min(self._settings.concurrency, _lines_left(batch))):
                    workers.start_soon(self._ask_some, waiting)
            nursery.cancel_scope.cancel("no line is left")
        if self._is_expired and not self._is_left:
            await self._give_up(spool)

    async def _offer_lines(self, spool: Spool, offer: trio.MemorySendChannel[Line]) -> None:
        done = await self._store.lines_done(self.batch.id)
        reader = Input(spool)
        while (texts := await reader.next_texts()) is not None:
            for line in lines_in(texts, self.batch.endpoint, done):
                await offer.send(line)
        offer.close()

    async def _watch_clock(self) -> None:
        await trio.sleep(max(0, self.batch.expires_at - _now()))
        self._expire()

    def _expire(self) -> None:
        self._is_expired = True
        self._stopped.set()

    async def _ask_some(self, waiting: trio.MemoryReceiveChannel[Line]) -> None:
        async for line in waiting:
            if not await self._ask_one(line):
                return

    async def _ask_one(self, line: Line) -> bool:
        """Send a line and save its result. False: no more lines are to be sent."""
        answer = await self._answer_to(line)
        if answer is None:
            return False
        has_succeeded = answer.status == 200
        output = answered(line, self._request_id(line), answer.status, answer.body)
        del answer
        await self._store.keep_result(self.batch.id, line.number, has_succeeded, output)
        return True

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
            if answer.status == 200:
                return answer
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

    async def _give_up(self, spool: Spool) -> None:
        """Give each line that has no result the error of an expired batch."""
        batch = await self._stored()
        if not _lines_left(batch) or not await self._change(("in_progress", "finalizing"), expired_at=_now()):
            return
        message = "This request could not be executed before the completion window expired."
        done = await self._store.lines_done(batch.id)
        reader = Input(spool)
        while (texts := await reader.next_texts()) is not None:
            lines = lines_in(texts, batch.endpoint, done)
            if outputs := {line.number: unanswered(line, "batch_expired", message) for line in lines}:
                await self._store.keep_failures(batch.id, outputs)

    async def _finish(self, faults: list[dict[str, Any]]) -> None:
        """Put the results into files. After an interruption, the batch's next holder goes on with it."""
        if not faults:
            await self._change(("in_progress",), status="finalizing", finalizing_at=_now())
        batch = await self._stored()
        if batch.status not in ACTIVE:
            return
        status = "failed" if faults else _end_of(batch)
        ended: dict[str, Any] = {
            "status": status,
            "faults": faults,
            "request_counts": batch.request_counts.model_dump(),
            "output_file_id": await self._file("output"),
            "error_file_id": await self._file("error"),
            "labels": NO_LABELS,
        }
        ended[f"{status}_at"] = _now()
        await self._change(ACTIVE, **ended)

    async def _file(self, kind: str) -> str | None:
        name = f"{self.batch.id}_{kind}.jsonl"
        file_id = f"file-{self.batch.id.removeprefix('batch_')}-{kind}"
        size_bytes = await self._store.write_output(self.batch.id, kind == "output", file_id)
        if not size_bytes:
            return None
        now, kept_s, wanted = _now(), int(self._settings.kept), self.batch.output_expires_after
        file = File(
            id=file_id,
            tenant=self.batch.tenant,
            filename=name,
            purpose="batch_output",
            bytes=size_bytes,
            created_at=now,
            expires_at=now + (min(wanted.seconds, kept_s) if wanted else kept_s),
        )
        await self._store.add_file(file)
        return file_id

    async def _change(self, expected: tuple[Status, ...], **changes: Any) -> bool:
        return await self._store.change(self.batch.id, expected, changes)

    async def _stored(self) -> Batch:
        """The batch as it is now."""
        batch = await self._store.batch(self.batch.tenant, self.batch.id)
        if batch is None:
            raise LookupError("the batch was deleted")
        return batch

    def _request_id(self, line: Line) -> str:
        return f"{self.batch.id.removeprefix('batch_')}-{line.number}"


def _lines_left(batch: Batch) -> int:
    counts = batch.request_counts
    return counts.total - counts.completed - counts.failed


def _end_of(batch: Batch) -> Status:
    if batch.status == "cancelling":
        return "cancelled"
    return "completed" if batch.expired_at is None else "expired"


def _now() -> int:
    return int(time.time())
