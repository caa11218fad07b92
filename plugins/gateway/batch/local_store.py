"""Files and batches of a gateway without Postgres. Contents and results are on disk, and all end with the run."""

import shutil
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import structlog
import trio

from host.api import SideJob
from plugins.gateway.api.paging import Paging, page_of
from plugins.gateway.batch.records import ACTIVE, Batch, File, Status
from plugins.gateway.batch.spool import PIECE_BYTES, Spool

_RETRY_S: Final = 1.0

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class _Results:
    """The results of one batch. `places` has the start and the size of each line, by whether it succeeded."""

    def __init__(self, folder: Path) -> None:
        self.spool = Spool(folder)
        self.places: dict[bool, dict[int, tuple[int, int]]] = {True: {}, False: {}}
        self._writing = trio.Lock()

    async def add(self, succeeded: bool, outputs: Mapping[int, bytes]) -> None:
        async with self._writing:
            start = self.spool.size_bytes
            await self.spool.append(b"\n".join([*outputs.values(), b""]))
            for number, output in outputs.items():
                self.places[succeeded].setdefault(number, (start, len(output) + 1))
                start += len(output) + 1


class LocalBatchStore:
    """See `BatchStore`. Bounded by what its callers let in. It owns `folder`, and `close` deletes it."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._files: dict[str, File] = {}
        self._batches: dict[str, Batch] = {}
        self._results: dict[str, _Results] = {}
        self._held_until: dict[str, tuple[str, float]] = {}

    def close(self) -> None:
        for results in self._results.values():
            results.spool.close()
        shutil.rmtree(self._folder, ignore_errors=True)

    async def add_file(self, file: File, content: Spool | None = None) -> None:
        if content is not None:
            await trio.to_thread.run_sync(self._write, file.id, content.pieces_blocking())
        self._files.setdefault(file.id, file)

    async def bytes_used(self) -> int:
        return sum(file.bytes for file in self._files.values())

    async def file(self, tenant: str, file_id: str) -> File | None:
        file = self._files.get(file_id)
        return file if file is not None and file.tenant == tenant else None

    async def piece(self, file: File, start: int) -> bytes:
        return await trio.to_thread.run_sync(self._read, file.id, start)

    async def files(self, tenant: str, purpose: str | None, paging: Paging) -> Sequence[File]:
        own = [file for file in self._files.values() if file.tenant == tenant and purpose in (None, file.purpose)]
        return _page(own, paging)

    async def delete_file(self, tenant: str, file_id: str) -> bool:
        if await self.file(tenant, file_id) is None:
            return False
        del self._files[file_id]
        await trio.Path(self._folder / file_id).unlink(missing_ok=True)
        return True

    async def add_batch(self, batch: Batch) -> None:
        self._batches[batch.id] = batch

    async def batch(self, tenant: str, batch_id: str) -> Batch | None:
        batch = self._batches.get(batch_id)
        return self._counted(batch) if batch is not None and batch.tenant == tenant else None

    async def batches(self, tenant: str, paging: Paging) -> Sequence[Batch]:
        own = [batch for batch in self._batches.values() if batch.tenant == tenant]
        return [self._counted(batch) for batch in _page(own, paging)]

    async def change(self, batch_id: str, expected: Sequence[Status], changes: dict[str, Any]) -> bool:
        batch = self._batches.get(batch_id)
        if batch is None or batch.status not in expected:
            return False
        self._batches[batch_id] = Batch.model_validate(batch.model_dump() | changes)
        if self._batches[batch_id].status not in ACTIVE and batch_id in self._results:
            self._results.pop(batch_id).spool.close()
        return True

    async def claim(self, holder: str, lease_s: float, paused_ids: list[str]) -> Batch | None:
        now = trio.current_time()
        for batch in self._batches.values():
            is_free = self._held_until.get(batch.id, ("", 0.0))[1] <= now
            if batch.status in ACTIVE and is_free and batch.tenant not in paused_ids:
                self._held_until[batch.id] = holder, now + lease_s
                return batch
        return None

    async def renew(self, batch_id: str, holder: str, lease_s: float) -> Status | None:
        if self._held_until.get(batch_id, ("", 0.0))[0] != holder:
            return None
        self._held_until[batch_id] = holder, trio.current_time() + lease_s
        return self._batches[batch_id].status

    async def release(self, batch_id: str, holder: str) -> None:
        if self._held_until.get(batch_id, ("", 0.0))[0] == holder:
            del self._held_until[batch_id]

    async def keep_result(self, batch_id: str, number: int, succeeded: bool, output: bytes) -> None:
        # The result is paid for, so it waits until a full disk has room again.
        job = SideJob(log, "a result of a batch cannot be written")
        while True:
            with job:
                await self._results_of(batch_id).add(succeeded, {number: output})
                return
            await trio.sleep(_RETRY_S)

    async def keep_failures(self, batch_id: str, outputs: Mapping[int, bytes]) -> None:
        await self._results_of(batch_id).add(False, outputs)

    async def lines_done(self, batch_id: str) -> set[int]:
        places = self._results_of(batch_id).places
        return {*places[True], *places[False]}

    async def write_output(self, batch_id: str, succeeded: bool, file_id: str) -> int:
        results = self._results_of(batch_id)
        places = results.places[succeeded]
        if not places:
            return 0
        lines = (results.spool.read_blocking(*places[number]) for number in sorted(places))
        return await trio.to_thread.run_sync(self._write, file_id, lines)

    async def sweep(self, now: int, kept_s: float) -> None:
        for file in list(self._files.values()):
            if file.expires_at is not None and file.expires_at <= now:
                await self.delete_file(file.tenant, file.id)
        for batch in list(self._batches.values()):
            if batch.status not in ACTIVE and batch.created_at + kept_s <= now:
                del self._batches[batch.id]
                self._held_until.pop(batch.id, None)

    def _results_of(self, batch_id: str) -> _Results:
        if batch_id not in self._results:
            self._results[batch_id] = _Results(self._folder.parent)
        return self._results[batch_id]

    def _counted(self, batch: Batch) -> Batch:
        results = self._results.get(batch.id)
        return batch if results is None else batch.counted(len(results.places[True]), len(results.places[False]))

    def _write(self, file_id: str, pieces: Iterable[bytes]) -> int:
        self._folder.mkdir(mode=0o700, exist_ok=True)
        path = self._folder / file_id
        try:
            with path.open("wb") as stream:
                stream.writelines(pieces)
                return stream.tell()
        except OSError:
            path.unlink(missing_ok=True)
            raise

    def _read(self, file_id: str, start: int) -> bytes:
        try:
            with (self._folder / file_id).open("rb") as stream:
                stream.seek(start)
                return stream.read(PIECE_BYTES)
        except FileNotFoundError:
            return b""


def _page[Item: (File, Batch)](oldest_first: list[Item], paging: Paging) -> list[Item]:
    items = oldest_first[::-1]
    page = page_of([item.id for item in items], paging)
    return [items[place] for place in page.places]
