"""Tells whether a node can commit, and logs when that or the leader changes."""

from collections.abc import Callable
from typing import Final

import trio

from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Role, Status
from quartet_raft.runner import NodeRunner

POLL_S: Final = 0.2
PATIENCE_S: Final = 3.0
PATIENCE_TIMEOUTS: Final = 4
"""Work is stalled after this many seconds and election timeouts without any progress. Slow progress is no stall."""


class _Stall:
    """Counts the polls in a row that found work and no progress. A blocked loop therefore adds only one."""

    __slots__ = ("_mark", "polls")

    def __init__(self) -> None:
        self._mark: object = None
        self.polls = 0

    def poll(self, has_work: bool, mark: object) -> None:
        self.polls = self.polls + 1 if has_work and mark == self._mark else 0
        self._mark = mark


class Health:
    """Watches one running node. `run` first."""

    def __init__(
        self,
        runner: NodeRunner,
        log: Callable[[str], None],
        refusals: Callable[[], dict[int, str]] = dict,
        note: Callable[[], str] = str,
    ) -> None:
        """`refusals` gives the reasons for which peers refuse this node, by their numbers."""
        self._runner = runner
        self._log = log
        self._refusals = refusals
        self._note = note
        self._name = f"node {number_of(runner.id)}"
        timeout_s = runner.node.settings.election_timeout_us / 1_000_000
        self._patience_polls = max(PATIENCE_S, PATIENCE_TIMEOUTS * timeout_s) / POLL_S
        self._disk, self._leaderless, self._commit, self._behind = _Stall(), _Stall(), _Stall(), _Stall()
        self._peers: dict[int, _Stall] = {}
        self._stalled_peers: set[int] = set()
        self._leader = self._last_leader = (0, 0)
        self.problem = ""
        """Why this node cannot commit or catch up, or how its state differs; "" when nothing is known to be wrong."""
        self.difference = ""
        """Which members' states differ, with the position and the remedy; "" when none is known to."""
        self.stall = ""
        """`problem` without the differences."""
        self._has_said_incomparable = False
        self._damages_logged = 0
        self.leader_changes = 0
        self.lease_commit_s = 0.0
        """On the leader of a store, how long the last advance of the lease clock took."""
        runner.on_status.append(self._note_leader)

    @property
    def note(self) -> str:
        """Where the node's `peers` contradict the group's list; "" if they do not. The node works all the same."""
        return self._note()

    @property
    def disk_wait_s(self) -> float:
        """For about how long the disk has had work and finished none."""
        return self._disk.polls * POLL_S

    def differences(self) -> dict[int, int]:
        """The members whose state is wrong or in doubt, each with the index at which that was found."""
        return self._runner.comparison.differences() if self._runner.comparison is not None else {}

    async def run(self) -> None:
        """Watch until cancelled."""
        while True:
            await trio.sleep(POLL_S)
            self.poll()

    def poll(self) -> None:
        """Look at the node once, and log what has changed."""
        runner = self._runner
        node, inbox = runner.node, runner.inbox
        self._disk.poll(runner.persisted < node.token, runner.persisted)
        self._leaderless.poll(not node.leader, None)
        self._commit.poll(node.commit_index < node.log.last_index, (node.commit_index, inbox.snapshot_received))
        is_behind = node.role is Role.FOLLOWER and node.last_applied < inbox.leader_commit
        self._behind.poll(is_behind, (node.last_applied, node.log.durable, inbox.snapshot_received))
        self._poll_peers()
        problem = self._find_problem()
        if problem != self.stall:
            self.stall = problem
            self._log(f"{self._name} cannot commit: {problem}" if problem else f"{self._name} can commit again")
        self._poll_state()
        self.problem = self.difference if runner.id in self.differences() else problem

    def _poll_state(self) -> None:
        for damage in self._runner.snapshots.damages[self._damages_logged :]:
            self._damages_logged += 1
            self._log(f"{damage}. A new snapshot from memory replaces it; check the disk of {self._name}")
        if (comparison := self._runner.comparison) is None:
            return
        if (difference := comparison.describe()) != self.difference:
            self.difference = difference
            self._log(difference or f"the states agree again at entry {comparison.agreed_index}")
        if comparison.is_incomparable and not difference and not self._has_said_incomparable:
            self._has_said_incomparable = True
            self._log(
                f"the states cannot be compared: the snapshots at entry {comparison.digests[-1].index} have other "
                "bytes, which may be a mistake or only a set's order. Add canonical_state() to the state machine"
            )

    def _find_problem(self) -> str:
        node = self._runner.node
        if self._is_stalled(self._disk):
            if self._runner.snapshots.is_overdue:
                return "its log waits for a snapshot that is too slow"
            return "its disk does not finish a write"
        if self._is_stalled(self._leaderless):
            refusals = "".join(f"; node {number}: {text}" for number, text in sorted(self._refusals().items()))
            if node.id not in node.configuration.members:
                return f"it waits for a leader to add it to the group{refusals}"
            return f"no leader is known, because no majority answers or can write its votes{refusals}"
        if self._is_stalled(self._behind) and node.leader:
            return f"it is behind its leader, node {number_of(node.leader)}, and does not catch up"
        if self._is_stalled(self._commit):
            # This also covers leaders that come and go, each too briefly for the other checks.
            return "no majority acknowledges new entries; check the disks and the network of the other nodes"
        return ""

    def _is_stalled(self, stall: _Stall) -> bool:
        return stall.polls >= self._patience_polls

    def _poll_peers(self) -> None:
        """On a leader, log the followers that fall behind. That is no problem as long as a majority keeps up."""
        node = self._runner.node
        while node.losses:
            member, loss = node.losses.popitem()
            self._log(
                f"node {number_of(member)} had acknowledged entry {loss.acknowledged}, and now has at most entry "
                f"{loss.kept}: its folder is an older copy, or its disk lost writes. It gets the entries again"
            )
        self._peers = {member: self._peers.get(member) or _Stall() for member in node.progress}
        self._stalled_peers &= self._peers.keys()
        for member, stall in self._peers.items():
            peer = node.progress[member]
            stall.poll(peer.match < node.log.last_index, (peer.match, peer.offset))
            if self._is_stalled(stall) and member not in self._stalled_peers:
                self._stalled_peers.add(member)
                is_heard = node.now_us - peer.heard_us < node.settings.election_timeout_us
                why = "answers, but stores no new entries; check its disk" if is_heard else "does not answer"
                self._log(f"node {number_of(member)} {why}")
            elif not stall.polls and member in self._stalled_peers:
                self._stalled_peers.remove(member)
                self._log(f"node {number_of(member)} stores entries again")

    def _note_leader(self, status: Status) -> None:
        before, self._leader = self._leader, (status.leader, status.term)
        if status.leader and self._leader != before:
            self.leader_changes += self._leader != self._last_leader
            self._last_leader = self._leader
            self._log(f"node {number_of(status.leader)} is the leader in term {status.term}")
        elif before[0] and not status.leader:
            self._log(f"{self._name} no longer has node {number_of(before[0])} as its leader")
