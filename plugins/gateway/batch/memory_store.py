"""Files and batches in memory, for a gateway without Postgres: they end with the process."""

from collections.abc import Sequence
from typing import Any

import trio

from plugins.gateway.batch.records import ACTIVE, Batch, File, Status


class MemoryBatchStore:
    """See `BatchStore`. Bounded by what its callers let in."""

    def __init__(self) -> None:
        self._files: dict[str, tuple[File, bytes]] = {}
        self._batches: dict[str, Batch] = {}
        self._results: dict[str, dict[int, tuple[bool, bytes]]] = {}
        self._held_until: dict[str, tuple[str, float]] = {}

    async def add_file(self, file: File, content: bytes) -> None:
        self._files.setdefault(file.id, (file, content))

    async def bytes_used(self) -> int:
        return sum(file.bytes for file, _ in self._files.values())

    async def file(self, tenant: str, file_id: str) -> File | None:
        file, _ = self._files.get(file_id, (None, b""))
        return file if file is not None and file.tenant == tenant else None

    async def content(self, tenant: str, file_id: str) -> bytes | None:
        return self._files[file_id][1] if await self.file(tenant, file_id) else None

    async def files(self, tenant: str, purpose: str | None) -> Sequence[File]:
        own = [file for file, _ in self._files.values() if file.tenant == tenant and purpose in (None, file.purpose)]
        return own[::-1]

    async def delete_file(self, tenant: str, file_id: str) -> bool:
        if await self.file(tenant, file_id) is None:
            return False
        del self._files[file_id]
        return True

    async def add_batch(self, batch: Batch) -> None:
        self._batches[batch.id] = batch
        self._results[batch.id] = {}

    async def batch(self, tenant: str, batch_id: str) -> Batch | None:
        batch = self._batches.get(batch_id)
        return self._counted(batch) if batch is not None and batch.tenant == tenant else None

    async def batches(self, tenant: str) -> Sequence[Batch]:
        return [self._counted(batch) for batch in self._batches.values() if batch.tenant == tenant][::-1]

    async def change(self, batch_id: str, expected: Sequence[Status], changes: dict[str, Any]) -> bool:
        batch = self._batches.get(batch_id)
        if batch is None or batch.status not in expected:
            return False
        self._batches[batch_id] = Batch.model_validate(batch.model_dump() | changes)
        if self._batches[batch_id].status not in ACTIVE:
            self._results[batch_id].clear()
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
        self._results[batch_id].setdefault(number, (succeeded, output))

    async def lines_done(self, batch_id: str) -> set[int]:
        return set(self._results[batch_id])

    async def outputs(self, batch_id: str, succeeded: bool) -> bytes:
        kept = sorted(self._results[batch_id].items())
        return b"".join(output + b"\n" for _, (is_good, output) in kept if is_good is succeeded)

    async def sweep(self, now: int, kept_s: float) -> None:
        for file, _ in list(self._files.values()):
            if file.expires_at is not None and file.expires_at <= now:
                del self._files[file.id]
        for batch in list(self._batches.values()):
            if batch.status not in ACTIVE and batch.created_at + kept_s <= now:
                del self._batches[batch.id], self._results[batch.id]
                self._held_until.pop(batch.id, None)

    def _counted(self, batch: Batch) -> Batch:
        good = sum(is_good for is_good, _ in self._results[batch.id].values())
        return batch.counted(good, len(self._results[batch.id]) - good)
