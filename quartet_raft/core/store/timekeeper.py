"""The leader's side of the lease clock: it measures time and decides when to advance the clock."""

from typing import Final

from quartet_raft.core.store.commands import Advance, encode_command
from quartet_raft.core.store.keyspace import Keyspace
from quartet_raft.core.store.leases import ADVANCE_MS

TICK_US: Final = 100_000
"""How often a leader confirms that it leads, while there are timers."""
DRIFT_PERCENT: Final = 1
"""The leader's monotonic clock may run this much too fast, and still no lease ends early."""


class Timekeeper:
    """Counts only the time between two close confirmations of one leader in one term."""

    __slots__ = ("_confirmed_us", "_elapsed_us", "_gap_us_max", "_store", "_term")

    def __init__(self, store: Keyspace, election_timeout_us: int) -> None:
        self._store = store
        self._gap_us_max = election_timeout_us + TICK_US
        self._term = 0
        self._confirmed_us = 0
        self._elapsed_us = 0
        """The time that was counted since the last advance was handed out."""

    def confirmed(self, term: int, now_us: int) -> bytes | None:
        """A linearizable read has just shown that this node leads `term`. Returns the command to propose, if any."""
        gap_us, self._confirmed_us = now_us - self._confirmed_us, now_us
        if term != self._term:
            self._term, self._elapsed_us = term, 0
        else:
            # A long gap was an outage, in which no holder could renew. One tick counts, so that leases still end.
            self._elapsed_us += gap_us if gap_us <= self._gap_us_max else TICK_US
        timers = self._store.timers
        elapsed_ms = self._elapsed_us // (10 * (100 + DRIFT_PERCENT))
        deadline_ms = timers.next_deadline_ms
        is_due = deadline_ms is not None and deadline_ms <= timers.clock_ms + elapsed_ms
        if not (is_due or timers.has_waiting or elapsed_ms >= ADVANCE_MS - TICK_US // 1000):
            return None
        # If the command is lost, its time is lost with it. That lengthens leases, which is safe.
        self._elapsed_us = 0
        return encode_command(Advance(timers.advances, elapsed_ms, timers.renewals))
