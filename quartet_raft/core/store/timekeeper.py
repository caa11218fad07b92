"""The leader's side of the lease clock: it measures time and decides when to advance the clock."""

from typing import Final

from quartet_raft.core.node import LEADER, Node
from quartet_raft.core.quorum import joint_index
from quartet_raft.core.store.commands import Advance, encode_command
from quartet_raft.core.store.keyspace import Keyspace
from quartet_raft.core.store.leases import ADVANCE_MS

TICK_US: Final = 100_000
"""How often a leader confirms that it leads, while there are timers."""
DRIFT_PERCENT: Final = 1
"""The leader's monotonic clock may run this much too fast, and still no lease ends early."""
COMMIT_US_MAX: Final = 5_000_000
"""Clients give up after this time, so a longer wait for a commit is an outage, however slow commits usually are."""
PACE_MEMORY: Final = 16
"""A slow commit is forgotten within this many times its duration."""


class Timekeeper:
    """Counts only the time between two close confirmations of one leader in one term.

    A confirmation waits for no disk and no round trip. Slow commits therefore delay an advance, but lose no time.
    """

    def __init__(self, store: Keyspace, election_timeout_us: int) -> None:
        self._store = store
        self._gap_us_max = election_timeout_us + TICK_US
        self._term = 0
        self._confirmed_us = 0
        self._elapsed_us = 0
        """The time that was counted since the last advance was handed out."""
        self._looked_us = 0
        self._applied = self._applied_us = 0
        """The last applied entry, and the last look that found a new one or none that waited."""
        self._pace_us = 0
        """The longest recent wait for a commit. A wait of more than twice that is an outage."""
        self._command = b""
        self._number = self._made_us = self._sent_us = 0
        """The advance that is under way: its number, when it was made, and when it was last handed out."""
        self.commit_us = 0
        """How long the last advance took to be applied, rounded down to whole ticks."""

    def look(self, node: Node, now_us: int) -> bytes | None:
        """Call this once per tick with the node's clock. Returns the command to propose, if any."""
        timers, before_us, self._looked_us = self._store.timers, self._looked_us, now_us
        if self._command and (timers.advances != self._number or node.term != self._term):
            self._command, self.commit_us = b"", before_us - self._made_us if node.term == self._term else 0
        if node.last_applied != self._applied or node.last_applied == node.log.last_index:
            waited_us = before_us - self._applied_us
            fading_us = self._pace_us - (now_us - self._applied_us) // PACE_MEMORY
            self._pace_us = max(fading_us, waited_us if waited_us <= COMMIT_US_MAX else 0)
            self._applied, self._applied_us = node.last_applied, now_us
        if not (self._store.revision and len(timers) and self._is_serving(node, before_us, now_us)):
            return None
        if not self._command:
            self._command = self.confirmed(node.term, now_us) or b""
            self._number, self._made_us, self._sent_us = timers.advances, now_us, now_us
            return self._command or None
        self._count(node.term, now_us)
        if now_us - self._sent_us < ADVANCE_MS * 1000 + self.commit_us:
            return None
        # The node may have refused it. If not, the second copy does nothing.
        self._sent_us = now_us
        return self._command

    def _is_serving(self, node: Node, before_us: int, now_us: int) -> bool:
        """Whether holders can renew: the node leads, a majority answers, and commits come at their usual pace."""
        if node.role is not LEADER or node.log.term_at(node.last_applied) != node.term:
            return False
        settings, group = node.settings, node.configuration
        heard_us = joint_index(
            group.voters, group.outgoing, lambda voter: now_us if voter == node.id else node.progress[voter].heard_us
        )
        patience_us = settings.election_timeout_us + min(2 * self._pace_us, COMMIT_US_MAX)
        return heard_us + settings.heartbeat_us >= before_us and now_us - self._applied_us <= patience_us

    def _count(self, term: int, now_us: int) -> None:
        gap_us, self._confirmed_us = now_us - self._confirmed_us, now_us
        if term != self._term:
            self._term, self._elapsed_us = term, 0
        else:
            # A long gap was an outage, in which no holder could renew. One tick counts, so that leases still end.
            self._elapsed_us += gap_us if gap_us <= self._gap_us_max else TICK_US

    def confirmed(self, term: int, now_us: int) -> bytes | None:
        """This node leads `term` now, and no advance is under way. Returns the command to propose, if any."""
        self._count(term, now_us)
        timers = self._store.timers
        elapsed_ms = self._elapsed_us // (10 * (100 + DRIFT_PERCENT))
        deadline_ms = timers.next_deadline_ms
        is_due = deadline_ms is not None and deadline_ms <= timers.clock_ms + elapsed_ms
        if not (is_due or timers.has_waiting or elapsed_ms >= ADVANCE_MS - TICK_US // 1000):
            return None
        # If the command is lost, its time is lost with it. That lengthens leases, which is safe.
        self._elapsed_us = 0
        return encode_command(Advance(timers.advances, elapsed_ms, timers.renewals))
