"""Linearizable reads that write nothing: ReadIndex, leases, and reads that a follower serves (thesis §6.4).

A read may be served once the state machine has all that was committed when the read came in. The leader knows what was
committed, if it has committed an entry of its own term, and if it still is the leader: it begins a round, and a quorum
that answers that round shows that nobody else led when it began. Rounds are counted by the leader, never by clients:
an answer to an earlier round can prove nothing about a later read (etcd-io/raft #397).
"""

from quartet_raft.core.base import LEADER
from quartet_raft.core.inputs import Read
from quartet_raft.core.messages import ReadIndex, ReadIndexResponse
from quartet_raft.core.quorum import joint_index
from quartet_raft.core.replication import Replication
from quartet_raft.core.rounds import Waiting as Waiting


class Reads(Replication):
    """A leader's side of reads, and its heartbeats, which are the rounds."""

    __slots__ = ()

    def _on_read(self, event: Read) -> None:
        if self.role is not LEADER:
            self._forward_read(event)
        elif event.lease and self._may_read_by_lease():
            self._answer_reads([(0, event.request_id)], self.commit_index)
        else:
            self._gather_read((0, event.request_id))

    def _on_read_index(self, message: ReadIndex) -> None:
        """Handle a follower's read. Reject it immediately unless this node leads the follower's term."""
        if self.role is LEADER and message.term == self.term:
            self._gather_read((message.sender, message.nonce))
        else:
            self._sends.append(ReadIndexResponse(self.term, self.id, message.sender, message.nonce, -1))

    def _may_read_by_lease(self) -> bool:
        """Whether no other leader can exist: a quorum still withholds votes, and no transfer overrides that."""
        return (
            self.settings.lease_reads
            and self._has_committed_in_term()
            and not self.transfer.is_handed_over
            and self.now_us < self.lease_until_us
        )

    def _gather_read(self, read: Waiting) -> None:
        reads = self.reads
        if len(reads.gathering) >= self.settings.reads_max:
            if read[0] == 0:
                self._refuse("overloaded", (read[1],))
            else:
                self._sends.append(ReadIndexResponse(self.term, self.id, read[0], read[1], -1))
            return
        reads.gathering.append(read)
        if not reads.group and self._has_committed_in_term():
            self._heartbeat()

    def _reads_may_start(self, commit_before: int) -> None:
        """The first entry of the term was committed: reads that came earlier waited for that."""
        if commit_before < self._term_start and self.reads.gathering and self._has_committed_in_term():
            self._heartbeat()

    def _heartbeat(self) -> None:
        """Start a heartbeat round and broadcast it."""
        self._begin_round()
        self._heartbeat_deadline_us = self.now_us + self.settings.heartbeat_us
        for peer in self.progress.values():
            self._send_append(peer, is_heartbeat=True)
        self._round_answered()
        self._set_deadline()

    def _begin_round(self) -> None:
        self.reads.begin(self.now_us, self.commit_index, may_read=self._has_committed_in_term())

    def _round_of(self, node: int) -> int:
        if node == self.id:
            return self.reads.number
        peer = self.progress.get(node)
        return peer.acked_round if peer is not None else 0

    def _round_answered(self) -> None:
        """After a response to a round, check which rounds a quorum has acknowledged."""
        reads = self.reads
        if not reads.group and not self.settings.lease_reads:
            reads.forget_times()
            return
        configuration = self.configuration
        answered = joint_index(configuration.voters, configuration.outgoing, self._round_of)
        began_us = reads.latest_began_us(answered)
        if began_us >= 0:
            self.lease_until_us = began_us + self.settings.lease_us
        if group := reads.confirmed(answered):
            self._answer_reads(group, reads.group_index)
            if reads.gathering:
                self._heartbeat()

    def _answer_reads(self, group: list[Waiting], index: int) -> None:
        own = []
        for node, request in group:
            if node == 0:
                own.append(request)
            else:
                self._sends.append(ReadIndexResponse(self.term, self.id, node, request, index))
        if own:
            self._own_ready.append((index, tuple(own)))
