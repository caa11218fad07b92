"""The storage interface for files and batches.

One host at a time holds a lease on a batch and renews it. When that host dies, the lease expires, and another host
resumes from the saved results.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, Protocol

from plugins.gateway.api.paging import Paging
from plugins.gateway.batch.records import Batch, File, Status
from plugins.gateway.batch.spool import Spool


class BatchStore(Protocol):
    """Batch storage. Every lookup that takes a `tenant` returns only that tenant's data.

    Raises:
        ServiceUnavailable, OutcomeUnknown: of any method, when Postgres does not serve.
    """

    async def add_file(self, file: File, content: Spool | None = None) -> None:
        """Keep a file. Without `content` it has what `write_output` wrote, and may be added twice."""

    async def bytes_used(self) -> int:
        """The size of all files."""

    async def file(self, tenant: str, file_id: str) -> File | None:
        """One file."""

    async def piece(self, file: File, start: int) -> bytes:
        """Up to `PIECE_BYTES` of a file from this byte on. Nothing if the file has been deleted."""

    async def files(self, tenant: str, purpose: str | None, paging: Paging) -> Sequence[File]:
        """One page of the files. An unknown `after` gives the first page."""

    async def delete_file(self, tenant: str, file_id: str) -> bool:
        """Delete a file. False: there is none."""

    async def add_batch(self, batch: Batch) -> None:
        """Keep a new batch, to be worked on."""

    async def batch(self, tenant: str, batch_id: str) -> Batch | None:
        """One batch, with the counts of now."""

    async def batches(self, tenant: str, paging: Paging) -> Sequence[Batch]:
        """One page of the batches. An unknown `after` gives the first page."""

    async def change(self, batch_id: str, expected: Sequence[Status], changes: dict[str, Any]) -> bool:
        """Change a batch, if it still has one of these states."""

    async def claim(self, holder: str, lease_s: float, paused_ids: list[str]) -> Batch | None:
        """Lease and return an active batch that has no holder, and whose key is not paused."""

    async def renew(self, batch_id: str, holder: str, lease_s: float) -> Status | None:
        """Hold a batch for longer. Its state now, None when somebody else has it."""

    async def release(self, batch_id: str, holder: str) -> None:
        """Hold a batch no longer."""

    async def keep_result(self, batch_id: str, number: int, succeeded: bool, output: bytes) -> None:
        """Keep what became of a line, however long Postgres is away. The first result of a line stays."""

    async def keep_failures(self, batch_id: str, outputs: Mapping[int, bytes]) -> None:
        """Keep the results of lines that were never sent, by their numbers."""

    async def lines_done(self, batch_id: str) -> set[int]:
        """The lines that have results."""

    async def write_output(self, batch_id: str, succeeded: bool, file_id: str) -> int:
        """Write all results of one kind as the content of a file, in the order of their lines. Returns its size.

        A second call goes on where the first one stopped.
        """

    async def sweep(self, now: int, kept_s: float) -> None:
        """Delete files that have expired, the results of batches that have ended, and batches that ended long ago."""


async def copy_content(store: BatchStore, file: File, take: Callable[[bytes], Awaitable[object]]) -> bool:
    """Hand a file's content to `take`, piece by piece. False: the file was deleted meanwhile."""
    start = 0
    while start < file.bytes:
        piece = await store.piece(file, start)
        if not piece:
            return False
        await take(piece)
        start += len(piece)
    return True
