"""Checks Raft's invariants incrementally after every step, in the simulation and in the lab.

| name | statement | source |
| --- | --- | --- |
| ElectionSafety | at most one leader in a term | paper Fig. 3; TLA+ ElectionSafetyInv, MoreThanOneLeaderInv |
| VoteOnce | a node votes for one candidate in a term, restarts included | paper §5.2 |
| LeaderAppendOnly | a leader replaces or removes no entry of its log | paper Fig. 3 |
| LogMatching | an index and a term name one entry, and one entry before it | paper Fig. 3; TLA+ LogMatchingInv |
| LeaderCompleteness | what was committed in a term is in the logs of the leaders of all later terms | paper Fig. 3 |
| CommitDurable | what a leader commits is on the disks of a quorum | TLA+ QuorumLogInv, CommittedIsDurableInv |
| CommitStable | an index is committed with one term for ever | TLA+ LogInv; Vanlightly's NoLogDivergence |
| StateMachineSafety | all nodes apply the same entries, with the same results | paper Fig. 3 |
| Order | snapshot ≤ commit ≤ last; term and commit never go back; each index is applied once | openraft |
| SnapshotIntegrity | a snapshot is the state that its label says (in `oracle`) | d-engine #118 |
| StalledLeader | a leader goes when its disk does not write what others have committed | |
| StaleRead | a read sees all that anybody saw before it was asked (in `clients`) | thesis §6.4 |

"Every leader has every committed entry" is not among them: a leader that was cut off has not heard of what later
terms committed. Only leaders of later terms must have it. "TLA+" are the invariants that etcd-io/raft checks in `tla/`.

Log Matching is checked in constant time: a map from (index, term) to the entry and the term before it. That every
pair of logs then agrees up to any common entry follows by induction, which is the proof in the paper.
"""

from collections import OrderedDict, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final, Protocol, TypeVar
from zlib import crc32

from plugins.raft.sim.violation import Violation
from quartet_raft.core.effects import Effects, Persist, Role
from quartet_raft.core.messages import Entry, Message, RequestVote, VoteResponse
from quartet_raft.core.node import Node

LEADER: Final = Role.LEADER
STALLED_TICKS_MAX: Final = 20
"""A leader ticks with each heartbeat, so this is some six election time-outs."""

Key = TypeVar("Key")
Value = TypeVar("Value")


class Observed(Protocol):
    """One node as it was after its previous step. Its owner resets the fields at a start; the checks update them."""

    node: Node | None
    term: int
    commit: int
    last: int
    applied: int
    led_term: int
    awaited: int
    awaited_ticks: int


class DurableLog(Protocol):
    """The part of a node's log that survives a crash."""

    def holds(self, index: int, term: int) -> bool: ...


class DurableVote(Protocol):
    """The term and vote that survive a crash."""

    term: int
    vote: int


class _Window(OrderedDict[Key, Value]):
    """A dictionary whose `setdefault` drops the oldest item beyond `size` items."""

    def __init__(self, size: int = 0) -> None:
        """`deepcopy` passes no size, and sets it afterwards."""
        super().__init__()
        self._size = size

    def setdefault(self, key: Key, value: Value, /) -> Value:
        known = super().setdefault(key, value)
        if len(self) > self._size:
            self.popitem(last=False)
        return known


def _raise(name: str, detail: str) -> None:
    raise Violation(name, detail)


class Invariants:
    """The observations of all nodes so far. `checked` counts the checks by the invariant's name."""

    def __init__(
        self,
        disks: Sequence[DurableLog] | Mapping[int, DurableLog],
        nodes: Iterable[Observed],
        *,
        window: int = 0,
        report: Callable[[str, str], None] = _raise,
    ) -> None:
        """`disks` is indexed by a node's id. The caller keeps it and `nodes` up to date.

        With a `window`, only that many of the latest entries, terms and votes are remembered. `report` gets the name
        and the detail of each violation, and by default raises Violation.
        """
        self.checked: dict[str, int] = defaultdict(int)
        self.newest_commit = 0
        """The highest index that any node knew to be committed."""
        self._disks = disks
        self._nodes = nodes
        self._report = report
        self._leaders: dict[int, int] = _Window(window) if window else {}
        self._votes: dict[tuple[int, int], int] = _Window(window) if window else {}
        self._entries: dict[tuple[int, int], tuple[int, int]] = _Window(window) if window else {}
        """By index and term, the checksum of the entry and the term before it."""
        self._committed: dict[int, tuple[int, int]] = _Window(window) if window else {}
        """By index, the term of the committed entry and the term of the node that first knew it committed."""
        self._applied: dict[int, tuple[int, int, int]] = _Window(window) if window else {}
        """By index, the entry's term and the checksums of the entry and its result."""

    def check(self, machine: Observed, node: Node, effects: Effects) -> None:
        """Check a step that `node` has just taken."""
        if effects.persist is not None:
            self._check_persist(machine, node, effects.persist)
        if effects.status is not None:
            self._check_status(machine, node)
        if node.commit_index != machine.commit:
            self._check_commit(machine, node)
        if effects.apply:
            self.checked["Order"] += 1
            if effects.apply[0].index != machine.applied + 1 or node.last_applied > node.commit_index:
                self._report("Order", f"node {node.id} applied {effects.apply[0].index} after {machine.applied}")
            machine.applied = node.last_applied

    def check_tick(self, machine: Observed, node: Node) -> None:
        """Check after a tick that a leader has not waited too long for its disk."""
        if node.role is not LEADER or node.log.durable >= machine.awaited:
            machine.awaited, machine.awaited_ticks = node.commit_index, 0
            return
        machine.awaited_ticks += 1
        if machine.awaited_ticks > STALLED_TICKS_MAX:
            self._report("StalledLeader", f"leader {node.id} still has not written entry {machine.awaited}")

    def check_disk(self, node: int, disk: DurableVote) -> None:
        """Check a vote that has become durable. A crash may lose a vote before that, because it was not yet sent."""
        if disk.vote:
            self._check_vote(node, disk.term, disk.vote)

    def check_sent(self, node: int, messages: Iterable[Message]) -> None:
        """Check the votes that a node sends. This replaces `check_disk` where the disk cannot be seen."""
        for message in messages:
            if type(message) is VoteResponse and message.granted and not message.pre:
                self._check_vote(node, message.term, message.to)
            elif type(message) is RequestVote and not message.pre:
                self._check_vote(node, message.term, node)

    def check_applied(self, node: int, entries: Sequence[Entry], results: Sequence[bytes]) -> None:
        """Check that a node's state machine got the same entries as all others, and gave the same results."""
        self.checked["StateMachineSafety"] += len(entries)
        for entry, result in zip(entries, results, strict=True):
            mine = (entry.term, crc32(entry.data, entry.kind), crc32(result))
            if self._applied.setdefault(entry.index, mine) != mine:
                self._report("StateMachineSafety", f"node {node} has another entry or result at {entry.index}")

    def disk_replaced(self, node: int) -> None:
        """Forget the votes of a node whose disk was lost or restored from an older copy."""
        for key in [key for key in self._votes if key[0] == node]:
            del self._votes[key]

    def _check_vote(self, node: int, term: int, candidate: int) -> None:
        self.checked["VoteOnce"] += 1
        known = self._votes.setdefault((node, term), candidate)
        if known != candidate:
            self._report("VoteOnce", f"node {node} voted for {known} and for {candidate} in term {term}")

    def _check_persist(self, machine: Observed, node: Node, persist: Persist) -> None:
        entries, last = persist.entries, machine.last
        machine.last = node.log.last_index
        if not entries:
            return
        first = entries[0].index
        self.checked["LeaderAppendOnly"] += 1
        if node.role is LEADER and machine.led_term == node.term and first <= last:
            self._report("LeaderAppendOnly", f"leader {node.id} replaced its entry {first}")
        self.checked["LogMatching"] += len(entries)
        before = node.log.term_at(first - 1)
        for entry in entries:
            mine = (crc32(entry.data, entry.kind), before)
            if self._entries.setdefault((entry.index, entry.term), mine) != mine:
                self._report("LogMatching", f"node {node.id} has another entry {entry.index} of term {entry.term}")
            before = entry.term

    def _check_status(self, machine: Observed, node: Node) -> None:
        term = node.term
        self.checked["Order"] += 1
        if term < machine.term:
            self._report("Order", f"node {node.id} went from term {machine.term} back to {term}")
        machine.term = term
        if node.role is not LEADER:
            machine.led_term = 0
            return
        if machine.led_term == term:
            return
        machine.led_term = term
        machine.last = node.log.last_index
        self.checked["ElectionSafety"] += 1
        known = self._leaders.setdefault(term, node.id)
        if known != node.id:
            self._report("ElectionSafety", f"nodes {known} and {node.id} both lead term {term}")
        index = self.newest_commit
        while index in self._committed and self._committed[index][1] >= term:
            index -= 1
        self._must_have(node, index)

    def _must_have(self, node: Node, index: int) -> None:
        """Check that a leader has a committed entry. By Log Matching it then has all earlier ones."""
        self.checked["LeaderCompleteness"] += 1
        known = self._committed.get(index)
        if known is not None and index > node.log.start_index and node.log.term_at(index) != known[0]:
            detail = f"leader {node.id} of term {node.term} lacks entry {index} of term {known[0]}"
            self._report("LeaderCompleteness", detail)

    def _check_commit(self, machine: Observed, node: Node) -> None:
        commit, log = node.commit_index, node.log
        self.checked["Order"] += 1
        if commit < machine.commit:
            self._report("Order", f"node {node.id} went from commit {machine.commit} back to {commit}")
        if not node.snapshot.index <= commit <= log.last_index:
            self._report("Order", f"node {node.id} counts {commit} as committed, its log ends at {log.last_index}")
        indexes = range(max(machine.commit, log.start_index) + 1, min(commit, log.last_index) + 1)
        machine.commit = commit
        self.checked["CommitStable"] += len(indexes)
        for index in indexes:
            term = log.term_at(index)
            known = self._committed.setdefault(index, (term, node.term))[0]
            if known != term:
                detail = f"node {node.id} commits term {term} at {index}, where term {known} was committed"
                self._report("CommitStable", detail)
        if commit > self.newest_commit:
            self.newest_commit = commit
            self._newly_committed(node, commit, log.term_at(commit))

    def _newly_committed(self, node: Node, index: int, term: int) -> None:
        """Check an entry that no node knew to be committed before."""
        for other in self._nodes:
            if other.led_term > node.term and other.node is not None:
                self._must_have(other.node, index)
        if node.role is LEADER:
            self.checked["CommitDurable"] += 1
            if not any(self._has_quorum(node, index, term, at) for at in (node.configuration_index, index)):
                self._report("CommitDurable", f"leader {node.id} commits {index}, which no quorum has on its disks")

    def _has_quorum(self, node: Node, index: int, term: int, at: int) -> bool:
        """Whether a majority of each voting group of the configuration in force at `at` holds the entry durably."""
        configuration = node.configuration_at(at)
        for group in (configuration.voters, configuration.outgoing):
            holding = sum(1 for voter in group if self._disks[voter].holds(index, term))
            if group and holding * 2 <= len(group):
                return False
        return True
