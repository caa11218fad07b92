"""Files and batches as they are kept, and as OpenAI's clients read them (API reference, "Files" and "Batch")."""

import secrets
from typing import Any, Final, Literal

from pydantic import BaseModel, ConfigDict, Field

from plugins.gateway.core.labels import NO_LABELS, Labels

Status = Literal["validating", "in_progress", "finalizing", "completed", "failed", "expired", "cancelling", "cancelled"]
ACTIVE: Final[tuple[Status, ...]] = ("validating", "in_progress", "finalizing", "cancelling")
"""The statuses of batches that still need processing."""


class File(BaseModel):
    """A file without its content. `tenant` is the key that it belongs to; times are Unix seconds."""

    model_config = ConfigDict(frozen=True)

    id: str
    tenant: str
    filename: str
    purpose: str
    bytes: int
    created_at: int
    expires_at: int | None = None

    def document(self) -> dict[str, Any]:
        """As clients read it."""
        return {"object": "file", "status": "processed", "status_details": None} | self.model_dump(exclude={"tenant"})


class Counts(BaseModel):
    """How many requests a batch has, and how many have ended."""

    model_config = ConfigDict(frozen=True)

    total: int = 0
    completed: int = 0
    failed: int = 0


class Expiry(BaseModel):
    """How long a file stays after it was made."""

    anchor: Literal["created_at"]
    seconds: int = Field(ge=3600, le=30 * 86_400)


class Batch(BaseModel):
    """A batch. The moments of its life are None until they come; `faults` is why its input was refused."""

    model_config = ConfigDict(frozen=True)

    id: str
    tenant: str
    endpoint: str
    input_file_id: str
    completion_window: str
    created_at: int
    expires_at: int
    status: Status = "validating"
    output_file_id: str | None = None
    error_file_id: str | None = None
    in_progress_at: int | None = None
    finalizing_at: int | None = None
    completed_at: int | None = None
    failed_at: int | None = None
    expired_at: int | None = None
    cancelling_at: int | None = None
    cancelled_at: int | None = None
    request_counts: Counts = Counts()
    metadata: dict[str, str] | None = None
    output_expires_after: Expiry | None = None
    faults: list[dict[str, Any]] = Field(default_factory=list)
    labels: Labels = NO_LABELS
    """Those in the headers of the request that created it. It keeps them only until its end, so none needs erasing."""

    def document(self) -> dict[str, Any]:
        """As clients read it."""
        errors = {"object": "list", "data": self.faults} if self.faults else None
        shown = self.model_dump(exclude={"tenant", "faults", "output_expires_after", "labels"})
        return {"object": "batch", "errors": errors} | shown

    def counted(self, completed: int, failed: int) -> "Batch":
        """The batch with these counts of its results while it is active. Afterwards its stored counts apply."""
        counts = Counts(total=self.request_counts.total, completed=completed, failed=failed)
        return self.model_copy(update={"request_counts": counts}) if self.status in ACTIVE else self


def new_id(kind: str) -> str:
    """An unguessable id: `file-…` or `batch_…`."""
    return kind + secrets.token_hex(12)
