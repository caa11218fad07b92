"""The storage interface for files and batches.

One host at a time holds a lease on a batch and renews it. When that host dies, the lease expires, and another host
resumes from the saved results.
"""

from collections.abc import Sequence
from typing import Any, Protocol

from plugins.gateway.batch.records import Batch, File, Status


class BatchStore(Protocol):
    """Batch storage. Every lookup that takes a `tenant` returns only that tenant's data.

    Raises:
        ServiceUnavailable, OutcomeUnknown: of any method, when Postgres does not serve.
    """

    async def add_file(self, file: File, content: bytes) -> None:
        """Keep a file. One that is there already stays as it is."""

    async def bytes_used(self) -> int:
        """The size of all files."""

    async def file(self, tenant: str, file_id: str) -> File | None:
        """One file."""

    async def content(self, tenant: str, file_id: str) -> bytes | None:
        """The content of a file."""

    async def files(self, tenant: str, purpose: str | None) -> Sequence[File]:
        """All files, the newest first."""

    async def delete_file(self, tenant: str, file_id: str) -> bool:
        """Delete a file. False: there is none."""

    async def add_batch(self, batch: Batch) -> None:
        """Keep a new batch, to be worked on."""

    async def batch(self, tenant: str, batch_id: str) -> Batch | None:
        """One batch, with the counts of now."""

    async def batches(self, tenant: str) -> Sequence[Batch]:
        """All batches, the newest first."""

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

    async def lines_done(self, batch_id: str) -> set[int]:
        """The lines that have results."""

    async def outputs(self, batch_id: str, succeeded: bool) -> bytes:
        """All results of one kind as a file, in the order of their lines."""

    async def sweep(self, now: int, kept_s: float) -> None:
        """Delete files that have expired, and batches that ended long ago."""
