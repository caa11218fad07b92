"""Decides when one replica hashes its state, and what the others' hashes mean. It has no I/O and reads no clock.

A `COMPARE` entry in the log names the position. Each replica hashes its state there, fetches the others' digests, and
comes to its own verdict. `comparer` does the waiting and the fetching.
"""

from collections import deque
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Final
from zlib import crc32

from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.quorum import joint_vote
from quartet_raft.digests import Digest, Relation, hash_in_steps, relate
from quartet_raft.machine import CheckedSessions

COMPARE: Final = b"compare"
"""Too short for a session's command, so it is applied without effect."""
PAUSE_S: Final = 2.0
IDLE_PAUSE_S: Final = 60.0
PAUSE_FACTOR: Final = 200
"""A node asks for the next comparison after this many times the work of its last hash."""
REST_FACTOR: Final = 70
"""Until this many times have passed, it also leaves out the comparisons that others ask for."""
DIGESTS_KEPT: Final = 16


class Comparison:
    """One member's view of the group. It leaves out the comparisons up to `start_index`, which it only replays."""

    def __init__(self, member: int, machine: CheckedSessions, start_index: int = 0, outvoted_at: int = 0) -> None:
        self._member = member
        self._machine = machine
        self._start_index = start_index
        self._results: int | None = 0
        self._hashed_at_s = self._cost_s = 0.0
        self._wants_another = False
        self._agreed: dict[int, int] = {}
        """By member, the last index at which it agreed with this one."""
        self._differing: dict[int, int] = {}
        """By member, the first index at which it differed from this one."""
        self._refuted: set[int] = set()
        """Those of them that differed at an index at which a majority backed this member."""
        self.steps: Iterator[Digest | None] | None = None
        """The hash under way. The caller runs it, and gives its digest to `finish`."""
        self.digests: deque[Digest] = deque(maxlen=DIGESTS_KEPT)
        # Without a canonical state, a stored finding may be a guess of 0.1.4 that no agreement would ever clear.
        self.outvoted_at = outvoted_at if machine.is_canonical else 0
        """The index at which a majority had another state; 0 once a majority agrees again."""
        self.is_in_doubt = bool(self.outvoted_at)
        """Whether there is a difference, and no majority shares this member's state."""
        self.is_incomparable = False
        """Whether a peer's last snapshot had other bytes, which proves nothing without `canonical_state`."""
        self.agreed_index = 0
        """The last index at which a majority shared this member's state."""
        self.cost_total_s = 0.0

    @property
    def is_proven_wrong(self) -> bool:
        """Whether a majority has another state. Only canonical states prove that beyond doubt."""
        return bool(self.outvoted_at) and self._machine.is_canonical

    # --- Hashing

    def is_due(self, now_s: float, *, is_leader: bool) -> bool:
        """Whether to propose `COMPARE`. A follower waits longer, so it asks only if its leader does not."""
        if self.steps is not None or not self._machine.is_comparable:
            return False
        if not self.digests:
            return True
        is_idle = self._machine.applied_index == self.digests[-1].index and not self._wants_another
        pause_s = max(IDLE_PAUSE_S if is_idle else PAUSE_S, self._cost_s * PAUSE_FACTOR)
        return now_s >= self._hashed_at_s + pause_s * (1 if is_leader else 2)

    def note_results(self, results: list[bytes]) -> None:
        """Take the results of the next entries."""
        if self._results is not None:
            self._results = crc32(b"\0".join([*results, b""]), self._results)

    def note_restore(self) -> None:
        """A snapshot has replaced the state."""
        self._results = None

    def begin(self, now_s: float) -> None:
        """The machine has just applied `COMPARE`: freeze its state, if time allows. Raises MachineError."""
        machine, results, self._results = self._machine, self._results, 0
        is_rested = not self.digests or now_s >= self._hashed_at_s + self._cost_s * REST_FACTOR
        may_hash = machine.is_comparable and not machine.is_frozen and machine.applied_index > self._start_index
        if self.steps is None and is_rested and may_hash:
            head = Digest(machine.applied_index, machine.version, machine.is_canonical, results)
            self.steps = hash_in_steps(head, machine.freeze_state())
            self._hashed_at_s, self._cost_s = now_s, 0.0

    def charge(self, cost_s: float) -> None:
        """Count time that the hash under way took."""
        self._cost_s += cost_s
        self.cost_total_s += cost_s

    def finish(self, digest: Digest) -> None:
        """Take the result of `steps`."""
        self.steps = None
        self.digests.append(digest)

    # --- Judging

    def judge(self, reports: Mapping[int, Iterable[Digest]], group: Configuration) -> bool:
        """Compare the newest digest with those that other members report. Returns whether each had one to compare."""
        own = self.digests[-1]
        asked = [member for member in group.members if member in reports]
        theirs = {member: one for member in asked for one in reports[member] if one.index == own.index}
        relations = {member: relate(own, one) for member, one in theirs.items()}
        self._note(own.index, relations, group)
        is_complete = len(theirs) == len(asked)
        self.is_incomparable = not own.is_canonical and Relation.INCOMPARABLE in relations.values()
        self._wants_another = not is_complete

        opposed = {member: one for member, one in theirs.items() if member in self._differing}
        for digest in opposed.values():
            if _is_majority([member for member, one in opposed.items() if one.state == digest.state], group):
                self.outvoted_at = self.outvoted_at or own.index
        if self._is_backed(own.index, group):
            self.agreed_index, self.outvoted_at = own.index, 0
            # Any other difference may have been this member's own, which a snapshot has replaced since.
            self._refuted.update(opposed)
            self._differing = {member: found for member, found in self._differing.items() if member in self._refuted}
        found_at = max(self._differing.values(), default=0)
        # A member that still hashes may yet back this one, so it gets until the next comparison.
        is_decided = is_complete or found_at < own.index or self.is_in_doubt
        self.is_in_doubt = bool(self.outvoted_at or (found_at and is_decided and not self._is_backed(found_at, group)))
        return is_complete

    def _note(self, index: int, relations: Mapping[int, Relation], group: Configuration) -> None:
        for member, relation in relations.items():
            if relation in (Relation.OTHER_STATE, Relation.OTHER_RESULTS):
                self._differing.setdefault(member, index)
                self._agreed.pop(member, None)
            elif relation is Relation.EQUAL:
                self._differing.pop(member, None)
                self._agreed[member] = index
        self._differing = {member: found for member, found in self._differing.items() if member in group.members}
        self._refuted &= self._differing.keys()

    def _is_backed(self, since: int, group: Configuration) -> bool:
        return _is_majority([self._member, *(member for member, at in self._agreed.items() if at >= since)], group)

    def differences(self) -> dict[int, int]:
        """The members whose state is wrong or in doubt, each with the index at which that was found."""
        if self.outvoted_at:
            return {self._member: self.outvoted_at}
        found = self._differing
        if self.is_in_doubt:
            return found | {self._member: min(found.values())}
        return {member: index for member, index in found.items() if member in self._refuted}

    def describe(self) -> str:
        """The differences with their position and remedy; "" if there are none."""
        if not (found := self.differences()):
            return ""
        who, index = " and ".join(f"node {number}" for number in sorted(map(number_of, found))), min(found.values())
        if not self._machine.is_canonical:
            text = f"the results of apply() on {who} differ from another node's, up to entry {index}. Keep every "
            text += "folder, and look for the cause with quartet_raft.testing.check_machine"
        elif self.is_in_doubt and not self.outvoted_at:
            text = f"the states of {who} differ at entry {index}, and no majority agrees. Copy every folder, then "
            text += "choose the node to keep, and refill the others from it"
        else:
            text = f"the state of {who} differs from the majority's at entry {index}. A majority can be wrong, so "
            text += "keep a copy of every folder before you refill a node"
        return f"{text} (see /-/manual/raft/differences#repair-a-node-that-differs)"


def _is_majority(members: Container[int], group: Configuration) -> bool:
    votes = {voter: voter in members for voter in group.all_voters}
    return bool(votes) and joint_vote(group.voters, group.outgoing, votes) == "won"
