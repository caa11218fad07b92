"""Nodes that each lack one rule of Raft; `rules` says which, and who had that bug in public.

The rules are taken out by overriding methods in subclasses, here: the node that ships has no switch that could be left
on. `rules.node_class` puts such a class in front of the shipped node, or of the released node that a link names.
"""

from quartet_raft.core.configuration import Configuration
from quartet_raft.core.effects import Persist
from quartet_raft.core.inputs import Read
from quartet_raft.core.messages import AppendEntries, AppendResponse, Entry, RequestVote, VoteResponse
from quartet_raft.core.node import CANDIDATE, LEADER, Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.progress import Progress
from quartet_raft.core.rounds import Waiting
from quartet_raft.core.settings import Settings


class CommitsOldTerms(Node):
    """Commits entries of earlier terms by counting replicas."""

    __slots__ = ()

    def _may_commit(self, index: int) -> bool:
        return True


class ForgetsVote(Node):
    """Does not write down whom it voted for."""

    __slots__ = ()

    def _make_persist(self) -> Persist:
        return super()._make_persist()._replace(vote=0)


class ForgetsTermAndVote(Node):
    """Writes down neither term nor vote: both start at 0 again."""

    __slots__ = ()

    def _make_persist(self) -> Persist:
        return super()._make_persist()._replace(term=0, vote=0)


class RepliesBeforeFsync(Node):
    """Sends votes and acknowledgements at once."""

    __slots__ = ()

    def _gather_held(self) -> None:
        self._sends.extend(self._held)
        self._held = []


class CountsItselfEarly(Node):
    """A leader counts itself before its own fsync."""

    __slots__ = ()

    def _match_of(self, node: int) -> int:
        return self.log.last_index if node == self.id else super()._match_of(node)


class VotesForAnyLog(Node):
    """Gives its vote to candidates whose log lacks entries."""

    __slots__ = ()

    def _is_up_to_date(self, last_index: int, last_term: int) -> bool:
        return True


class CountsVotesTwice(Node):
    """Counts votes without looking whose they are."""

    __slots__ = ()

    def _count_vote(self, voter: int, *, granted: bool) -> None:
        voters = self.configuration.all_voters
        if voter in self.votes:
            voter = next((other for other in voters if other not in self.votes), voter)
        super()._count_vote(voter, granted=granted)


class VotesTwice(Node):
    """Grants every vote request from any candidate."""

    __slots__ = ()

    def _grants(self, message: RequestVote) -> bool:
        return self._is_up_to_date(message.last_index, message.last_term)


class TruncatesAlways(Node):
    """Removes what follows the entries of a message, conflict or not."""

    __slots__ = ()

    def _take(self, entries: tuple[Entry, ...]) -> None:
        first = entries[0].index
        if first <= self.log.last_index:
            self.log.truncate(first)
            self._configurations_truncated(first)
        super()._take(entries)


class CommitsBeyondMatch(Node):
    """Takes the leader's commit index as its own, however far its log is known to match."""

    __slots__ = ()

    def _on_append_entries(self, message: AppendEntries) -> None:
        super()._on_append_entries(message)
        if message.term == self.term and self.role is not LEADER:
            self.commit_index = max(self.commit_index, min(message.commit, self.log.last_index))


class SkipsConsistencyCheck(Node):
    """Treats a heartbeat response as a log match up to the last pipelined entry."""

    __slots__ = ()

    def _matched(self, peer: Progress, index: int) -> None:
        super()._matched(peer, max(index, peer.next - 1))


class CountsOldAnswers(Node):
    """Counts answers that were given to it in an earlier term."""

    __slots__ = ()

    def _on_append_response(self, message: AppendResponse) -> None:
        if message.term < self.term:
            message = message._replace(term=self.term)
        super()._on_append_response(message)


class CountsOldVotes(Node):
    """Counts votes that were given to it in an earlier term."""

    __slots__ = ()

    def _on_vote_response(self, message: VoteResponse) -> None:
        if message.term < self.term and not message.pre and self.role is CANDIDATE:
            message = message._replace(term=self.term)
        super()._on_vote_response(message)


class ReadsBeforeOwnCommit(Node):
    """Serves reads before it committed an entry of its own term."""

    __slots__ = ()

    def _has_committed_in_term(self) -> bool:
        return True

    def _has_barrier(self) -> bool:
        return super()._has_committed_in_term()


class ReadsWithoutRound(Node):
    """Serves reads because it believes to lead."""

    __slots__ = ()

    def _gather_read(self, read: Waiting) -> None:
        if self._has_committed_in_term():
            self._answer_reads([read], self.commit_index)
        else:
            super()._gather_read(read)


class ReusesReadRound(Node):
    """Does not begin a new round for a read: an answer that was under way confirms it."""

    __slots__ = ()

    def _begin_round(self) -> None:
        super()._begin_round()
        self.reads.group_round -= 1
        self.reads.number -= 1


class FollowersReadAlone(Node):
    """A follower serves reads from its local state."""

    __slots__ = ()

    def _on_read(self, event: Read) -> None:
        if self.role is LEADER:
            super()._on_read(event)
        else:
            self._own_ready.append((self.commit_index, (event.request_id,)))


class LeaseWithoutPromise(Node):
    """Serves lease reads although no node promised to withhold its vote."""

    __slots__ = ()

    @property
    def _is_promised(self) -> bool:
        return False


class LeaseSurvivesRestart(Node):
    """Forgets at a restart that it promised its leader not to vote."""

    __slots__ = ()

    def __init__(self, node: int, settings: Settings, durable: Durable, prng: Prng, now_us: int) -> None:
        super().__init__(node, settings, durable, prng, now_us)
        self.heard_us = now_us - settings.election_timeout_us


class LeaseDuringTransfer(Node):
    """Keeps serving lease reads after asking another node to start an election."""

    __slots__ = ()

    def _hand_over(self, peer: Progress) -> None:
        super()._hand_over(peer)
        self.transfer.is_handed_over = False


class ChangesWithoutBarrier(Node):
    """Changes the members before it committed an entry of its own term."""

    __slots__ = ()

    def _has_barrier(self) -> bool:
        return True


class ChangesTwiceAtOnce(Node):
    """Begins a change of members while another is under way."""

    __slots__ = ()

    def _is_change_pending(self) -> bool:
        return False


class SnapshotKeepsConflict(Node):
    """Keeps the entry at a snapshot's last index, whatever its term."""

    __slots__ = ()

    def _log_holds(self, index: int, term: int) -> bool:
        return index <= self.log.last_index


class LeavesOwnJointOnly(Node):
    """A leader leaves a joint configuration only when it sees itself that it is committed."""

    __slots__ = ()

    def _settles_configuration(self, before: int, index: int) -> bool:
        return before < self.configuration_index <= index


class LeadsAsLearner(Node):
    """Goes on leading after it was made a learner."""

    __slots__ = ()

    def _may_lead(self, configuration: Configuration) -> bool:
        return self.id in configuration.members


class LeadsWithStalledDisk(Node):
    """Goes on leading although its disk writes nothing."""

    __slots__ = ()

    def _is_disk_stalled(self) -> bool:
        return False


class NoSessions(Node):
    """The node is sound, but the state machine applies each copy of a command."""

    __slots__ = ()


class SameAfterLostDisk(Node):
    """The node is sound, but one that lost its disk comes back as the same member."""

    __slots__ = ()
