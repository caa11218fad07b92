"""The leader: counts acknowledgements, commits entries and steps down (paper §5.3, §5.4.2)."""

from typing import Final

from quartet_raft.core.base import CANDIDATE, LEADER
from quartet_raft.core.effects import Accepted, Changed, Reason
from quartet_raft.core.inputs import Propose, TransferLeadership, Unreachable
from quartet_raft.core.membership import Membership
from quartet_raft.core.messages import (
    COMMAND,
    NOOP,
    AppendResponse,
    Entry,
    SnapshotResponse,
    TimeoutNow,
)
from quartet_raft.core.progress import PROBE, REPLICATE, SNAPSHOT, Progress
from quartet_raft.core.quorum import joint_index
from quartet_raft.core.reads import Reads

DISK_PATIENCE: Final = 3
"""Election time-outs in a row after which a leader goes whose disk is behind: a busy disk may be, for a moment."""


class Leader(Reads, Membership):
    """Leading a term, from the election to the end of it."""

    __slots__ = ()

    def _lead(self) -> None:
        """The election is won: start the term with an entry of its own, which lets everything before it commit."""
        assert self.role is CANDIDATE
        self.role = LEADER
        self.leader = self.id
        self.votes = {}
        self._begin_term()
        self._uncommitted_bytes = 0
        self._members_changed()
        for peer in self.progress.values():
            peer.is_active = False
        self.log.append(Entry(self._term_start, self.term, NOOP, b""))
        self._heartbeat()

    def _step_down(self) -> None:
        """Leave the role; requests that wait learn that their outcome is open."""
        if self.role is not LEADER:
            self.votes = {}
            return
        waiting = self.reads.own_requests()
        if self._change_request is not None:
            waiting = (*waiting, self._change_request[1])
        if self.transfer.target:
            self._transferred = (self.transfer.target, self.transfer.request_id)
        self._begin_term()
        self.leader = 0
        self._refuse("stepped-down", waiting)

    def _members_changed(self) -> None:
        """Keep a `Progress` for each member but oneself, in the order of their ids."""
        if self.role is not LEADER:
            return
        members = self.configuration.members
        known = self.progress
        self.progress = {
            node: known.get(node) or Progress(node, self.log.last_index + 1) for node in members if node != self.id
        }
        for node, peer in self.progress.items():
            if node not in known:
                peer.is_active = True  # a newcomer gets one time-out before it counts as silent
        if self.transfer.target and self.transfer.target not in members:
            self._end_transfer("invalid-target")
        self._set_deadline()

    # --- Time

    def _leader_ticked(self) -> None:
        now = self.now_us
        if now >= self.transfer.deadline_us:
            self._end_transfer("stepped-down")
        if now >= self._quorum_deadline_us:
            self._quorum_deadline_us = now + self.settings.election_timeout_us
            if self.settings.check_quorum and not self._has_active_quorum():
                self._follow(self.term, 0)
                return
            if self._is_disk_stalled():
                self._resign()
                return
        if now >= self._heartbeat_deadline_us:
            self._heartbeat()
        self._set_deadline()

    def _has_active_quorum(self) -> bool:
        """Whether a quorum answered since the last time this was asked."""
        progress = self.progress

        def was_active(node: int) -> int:
            return int(node == self.id or (node in progress and progress[node].is_active))

        configuration = self.configuration
        is_there = joint_index(configuration.voters, configuration.outgoing, was_active) >= 1
        for peer in progress.values():
            peer.is_active = False
        return is_there

    def _is_disk_stalled(self) -> bool:
        """Whether this node's disk has not written for several election time-outs what others have committed.

        Clients of this leader wait for its disk, and those of another would not: with a disk that hangs, for ever.
        """
        if self.log.durable >= self._committed_at_check:
            self._committed_at_check, self._checks_behind = self.commit_index, 0
        else:
            self._checks_behind += 1
        return self._checks_behind >= DISK_PATIENCE

    # --- Answers

    def _answered_by(self, message: AppendResponse | SnapshotResponse) -> Progress | None:
        """The peer whose answer this leader was waiting for; of a newer term, it follows that term instead."""
        if message.term > self.term:
            self._follow(message.term, 0)
            return None
        if message.term < self.term or self.role is not LEADER:
            return None
        peer = self.progress.get(message.sender)
        if peer is not None:
            peer.is_active = True
            peer.heard_us = self.now_us
        return peer

    def _on_append_response(self, message: AppendResponse) -> None:
        peer = self._answered_by(message)
        if peer is None:
            return
        if message.round > peer.acked_round:
            peer.acked_round = message.round
            self._round_answered()
        if message.success:
            self._matched(peer, message.index)
        else:
            self._mismatched(peer, message)

    def _matched(self, peer: Progress, index: int) -> None:
        """`peer` is known to be equal up to `index`."""
        is_news = peer.acknowledged(index)
        is_told = True
        if peer.state == PROBE:
            # Also without news: a peer that is up to date must leave the probe (etcd-io/raft, heartbeat_resp_recovers).
            if is_news or index == peer.match:
                peer.replicate()
                is_told = False
        elif (
            peer.state == SNAPSHOT
            and is_news
            and (self.log.term_at(index) >= 0 or peer.snapshot is None or index >= peer.snapshot.index)
        ):
            peer.replicate()
        if is_news:
            if index == self._transfer_match:
                self._hand_over(peer)
            if index > self.commit_index and self._advance_commit():
                return
        if peer.next <= self.log.last_index or not is_told:
            # A peer that just left the probe may not have heard how far is committed.
            self._send_append(peer, is_heartbeat=not is_told)

    def _mismatched(self, peer: Progress, message: AppendResponse) -> None:
        """The probe failed: go back by whole terms, on the peer's word and on one's own log (paper §5.3, end)."""
        rejected = message.index
        if peer.state == REPLICATE:
            if rejected <= peer.match:
                return  # an old refusal
            peer.probe()
        elif peer.state == PROBE:
            if rejected != peer.next - 1:
                return  # an old refusal
            hint, _ = self.log.find_conflict(message.hint_index, message.hint_term)
            peer.next = max(min(rejected, hint + 1), peer.match + 1)
            peer.is_paused = False
        else:
            return
        self._send_append(peer, is_heartbeat=False)

    def _on_snapshot_response(self, message: SnapshotResponse) -> None:
        peer = self._answered_by(message)
        if peer is None:
            return
        snapshot = peer.snapshot
        if peer.state != SNAPSHOT or snapshot is None or snapshot.index != message.index:
            return
        if message.offset != peer.offset and 0 <= message.offset < max(1, len(snapshot.data)):
            peer.offset = message.offset
            self._send_chunk(peer)

    def _on_unreachable(self, event: Unreachable) -> None:
        """Handle lost messages to `peer`: pipelined entries must be resent."""
        if self.role is LEADER and (peer := self.progress.get(event.peer)) is not None and peer.state == REPLICATE:
            peer.probe()

    # --- Committing

    def _match_of(self, node: int) -> int:
        if node == self.id:
            return self.log.durable
        peer = self.progress.get(node)
        return peer.match if peer is not None else 0

    def _may_commit(self, index: int) -> bool:
        """ "Only log entries from the leader's current term are committed by counting replicas" (paper §5.4.2)."""
        return self.log.term_at(index) == self.term

    def _advance_commit(self) -> bool:
        """Commit the entries stored on a quorum. Return whether the commit index advanced."""
        configuration = self.configuration
        index = joint_index(configuration.voters, configuration.outgoing, self._match_of)
        if index <= self.commit_index or not self._may_commit(index):
            return False
        before, self.commit_index = self.commit_index, index
        if self._uncommitted_bytes:
            self._uncommitted_bytes -= sum(len(e.data) for e in self.log.between(before + 1, index))
            self._uncommitted_bytes = max(0, self._uncommitted_bytes)
        self._reads_may_start(before)
        self._send_commit()
        if self._settles_configuration(before, index):
            self._configuration_committed()
        return True

    def _settles_configuration(self, before: int, index: int) -> bool:
        """Whether this is the first commit that covers both the newest configuration and an entry of this term.

        A leader may inherit a joint configuration that its predecessor committed but did not leave: it settles it, too.
        """
        return before < max(self.configuration_index, self._term_start) <= index

    # --- Proposals

    def _on_propose(self, event: Propose) -> None:
        ids = tuple([item[0] for item in event.items])
        if self.role is not LEADER:
            self._refuse("not-leader" if self.leader else "no-leader", ids)
            return
        if self.transfer.target:
            self._refuse("transferring", ids)
            return
        settings = self.settings
        size = 0
        for _, data in event.items:
            size += len(data)
            if len(data) > settings.entry_bytes_max:
                self._refuse("too-large", ids)
                return
        if self._uncommitted_bytes and self._uncommitted_bytes + size > settings.uncommitted_bytes_max:
            self._refuse("overloaded", ids)
            return
        self._uncommitted_bytes += size
        first, term = self.log.last_index + 1, self.term
        new = tuple.__new__  # It skips the Python function that `Entry(…)` calls.
        self.log.extend([new(Entry, (at, term, COMMAND, item[1])) for at, item in enumerate(event.items, first)])
        self._answers.append(Accepted(first, term, ids))
        self._broadcast()

    # --- Leadership transfer (thesis §3.10)

    @property
    def _transfer_match(self) -> int:
        """The index the transfer target must reach before it may campaign; -1 if there is no target."""
        return self.log.last_index if self.transfer.target else -1

    def _on_transfer(self, event: TransferLeadership) -> None:
        ids = (event.request_id,)
        if self.role is not LEADER:
            self._refuse("not-leader" if self.leader else "no-leader", ids)
        elif self.transfer.target:
            self._refuse("transferring", ids)
        elif event.target == self.id:
            self._answers.append(Changed(event.request_id))
        elif event.target not in self.configuration.voters:
            self._refuse("invalid-target", ids)
        else:
            self.transfer.begin(event.target, event.request_id, self.now_us + self.settings.election_timeout_us)
            self._set_deadline()
            peer = self.progress[event.target]
            if peer.match == self.log.last_index:
                self._hand_over(peer)
            else:
                self._send_append(peer, is_heartbeat=False)

    def _hand_over(self, peer: Progress) -> None:
        """Ask the target, now up to date, to start an election."""
        if peer.id == self.transfer.target:
            self.transfer.is_handed_over = True
            self._sends.append(TimeoutNow(self.term, self.id, peer.id))

    def _end_transfer(self, reason: Reason) -> None:
        """Give up, so that proposals are taken again (hashicorp/raft #696 is what happens otherwise)."""
        self._refuse(reason, (self.transfer.end(),))
        self._set_deadline()
