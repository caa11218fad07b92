"""Time-outs and limits of a node, with their reasons."""

from functools import wraps
from typing import TYPE_CHECKING, Final, NamedTuple

NEVER_US: Final = 1 << 62
"""A deadline that does not come."""
SNAPSHOT_EVERY: Final = 50_000
SECRET_BYTES_MIN: Final = 16


class _Fields(NamedTuple):
    """Cluster-wide settings. `problems()` reports inconsistencies.

    Times in microseconds. The paper recommends 150–300 ms time-outs for elections (§5.6, §9.3), drawn anew in each
    term from [election_timeout_us, 2 * election_timeout_us).
    """

    election_timeout_us: int = 150_000
    heartbeat_us: int = 50_000
    pre_vote: bool = True
    check_quorum: bool = True
    """A leader steps down after an election timeout without responses from a quorum, and a node in contact with its
    leader denies others its vote. With only this or only pre-vote, partially connected networks end up leaderless."""
    lease_reads: bool = False
    """Let leaders answer `Read(lease=True)` from their lease. Right only while clocks drift less than stated below."""
    clock_drift_permille: int = 100
    """How much faster one clock may run than another; the lease is shorter by so much."""
    batch_entries_max: int = 256
    batch_bytes_max: int = 256 * 1024
    """The size limit of one `AppendEntries`: small enough not to delay heartbeats queued behind it."""
    inflight_max: int = 64
    """Messages with entries that a peer has not answered yet; then the leader waits."""
    entry_bytes_max: int = 1024 * 1024
    uncommitted_bytes_max: int = 64 * 1024 * 1024
    """Proposals that wait for a quorum; more are refused as "overloaded"."""
    snapshot_chunk_bytes: int = 64 * 1024
    snapshot_trailing_entries: int = 64
    """Entries kept below a snapshot, so that a peer that is a little late needs no snapshot."""
    reads_max: int = 4096
    """Reads that wait for a quorum; more are refused as "overloaded"."""

    @property
    def lease_us(self) -> int:
        """How long a leader may count on its followers' promise, after it began the round that they answered."""
        return self.election_timeout_us * (1000 - self.clock_drift_permille) // 1000

    def problems(self) -> list[str]:
        """Describe the errors in these settings; empty if they are valid."""
        found = [
            f"{name} must be at least 1, not {value}"
            for name, value in zip(self._fields, self, strict=True)
            if not isinstance(value, bool)
            and value < 1
            and name not in ("snapshot_trailing_entries", "clock_drift_permille")
        ]
        if self.snapshot_trailing_entries < 0:
            found.append("snapshot_trailing_entries must not be negative")
        if not 0 <= self.clock_drift_permille < 1000:
            found.append("clock_drift_permille must be from 0 to 999")
        if self.heartbeat_us >= self.election_timeout_us:
            found.append("heartbeat_us must be less than election_timeout_us, or followers start needless elections")
        if self.lease_reads and not self.check_quorum:
            found.append("lease_reads need check_quorum: without its promise a lease means nothing")
        return found


class Settings(_Fields):
    """The settings of a group; times are in microseconds. They remember which fields the caller named.

    The defaults are those of the core alone. A replica takes only the named fields, and keeps its own defaults.
    """

    _named = frozenset(_Fields._fields)

    if not TYPE_CHECKING:  # Type checkers keep the signatures of the named tuple.

        @wraps(_Fields.__new__)
        def __init__(self, *values: int, **named: int) -> None:
            self._named = frozenset((*self._fields[: len(values)], *named))

        def _replace(self, **changes: int) -> "Settings":
            return type(self)(**{name: getattr(self, name) for name in self._named} | changes)

        __replace__ = _replace

    def over(self, defaults: "Settings") -> "Settings":
        """These settings, with `defaults` for each field that the caller did not name."""
        return defaults._replace(**{name: getattr(self, name) for name in self._named})
