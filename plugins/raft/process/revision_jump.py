"""Chooses how far revisions and log indexes jump after a restore, a recovery or an import.

They jump to the clock, counted in microseconds. No store makes a revision per microsecond, so each later jump lands
above all revisions that clients have seen, whichever backup it starts from. The count starts in 2026, which keeps
revisions exact in JavaScript for two centuries.
"""

from datetime import UTC, datetime, timedelta
from typing import Final

from quartet_raft.storage import StorageError

_EPOCH: Final = datetime(2026, 1, 1, tzinfo=UTC)


def jump_to_clock(revision: int) -> int:
    """What to add to a store's revision. Raises `StorageError` if the clock is certainly wrong."""
    now = datetime.now(UTC)
    clock = (now - _EPOCH) // timedelta(microseconds=1)
    if clock <= 0:
        raise StorageError(f"this machine's clock says {now:%Y-%m-%d}: set it, or give --bump-revision")
    # An earlier --bump-revision has put this store ahead of the clock. A later jump is still a longer one.
    return clock - revision if revision < clock else clock


def time_of_jump_ms(jump: int) -> int | None:
    """When `jump_to_clock(0)` gave this jump, in Unix milliseconds. None for a jump that is too short to be one."""
    since = timedelta(microseconds=jump)
    return round((_EPOCH + since).timestamp() * 1000) if since > timedelta(days=365) else None
