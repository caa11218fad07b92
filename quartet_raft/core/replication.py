"""A leader's per-term state, and the sending of entries, snapshots and heartbeats to its peers."""

from quartet_raft.core.base import Base, Durable
from quartet_raft.core.messages import AppendEntries, Entry, InstallSnapshot, TimeoutNow
from quartet_raft.core.prng import Prng
from quartet_raft.core.progress import PROBE, REPLICATE, SNAPSHOT, Progress
from quartet_raft.core.rounds import ReadRounds
from quartet_raft.core.settings import NEVER_US, Settings
from quartet_raft.core.transfer import Transfer


class Replication(Base):
    """The sending side of replication. All fields below are reset for each term this node leads."""

    __slots__ = (
        "_change_request",
        "_checks_behind",
        "_committed_at_check",
        "_heartbeat_deadline_us",
        "_quorum_deadline_us",
        "_term_start",
        "lease_until_us",
        "reads",
        "transfer",
    )

    def __init__(self, node: int, settings: Settings, durable: Durable, prng: Prng, now_us: int) -> None:
        super().__init__(node, settings, durable, prng, now_us)
        self._begin_term()

    def _begin_term(self) -> None:
        """Forget what belonged to an earlier term."""
        now = self.now_us
        self.progress = {}
        self.reads = ReadRounds()
        self.transfer = Transfer()
        self.lease_until_us = 0
        self._change_request: tuple[int, int] | None = None
        """The entry of the change of members that is under way, and who asked for it."""
        self._committed_at_check = self._checks_behind = 0
        self._heartbeat_deadline_us = now
        self._quorum_deadline_us = now + self.settings.election_timeout_us
        self._leader_deadline_us = NEVER_US
        self._term_start = self.log.last_index + 1
        """The index of the first entry of the term."""

    def _has_committed_in_term(self) -> bool:
        """A new leader learns the commit index only when its own first entry commits (etcd #7331, #12762)."""
        return self.commit_index >= self._term_start

    def _set_deadline(self) -> None:
        self._leader_deadline_us = min(self._heartbeat_deadline_us, self._quorum_deadline_us, self.transfer.deadline_us)

    def _broadcast(self) -> None:
        for peer in self.progress.values():
            self._send_append(peer, is_heartbeat=False)

    def _send_append(self, peer: Progress, *, is_heartbeat: bool) -> None:
        """Send `peer` the entries it may receive now; a heartbeat is sent even without new entries."""
        log = self.log
        settings = self.settings
        state = peer.state
        if state == SNAPSHOT:
            if is_heartbeat:
                # Place 0 is equal in all logs, so this is refused by nobody and says only "I lead".
                self._sends.append(AppendEntries(self.term, self.id, peer.id, 0, 0, 0, self.reads.number, ()))
                self._send_chunk(peer)
            return
        if state == PROBE and peer.is_paused and not is_heartbeat:
            return
        while True:
            first = peer.next
            prev_term = log.term_at(first - 1)
            if prev_term < 0:
                self._begin_snapshot(peer)
                return
            entries: tuple[Entry, ...] = ()
            may_carry = not peer.is_paused if state == PROBE else self._has_room(peer)
            if may_carry and first <= log.last_index:
                entries = log.batch(first, settings.batch_entries_max, settings.batch_bytes_max)
            elif not is_heartbeat:
                return
            self._sends.append(
                AppendEntries(
                    self.term, self.id, peer.id, first - 1, prev_term, self.commit_index, self.reads.number, entries
                )
            )
            if state == PROBE:
                peer.is_paused = True
                return
            if not entries:
                return
            peer.next = first + len(entries)
            peer.inflight.append(peer.next - 1)
            if peer.next > log.last_index:
                return
            is_heartbeat = False

    def _has_room(self, peer: Progress) -> bool:
        """Whether more entries may be on their way to `peer`."""
        return len(peer.inflight) < self.settings.inflight_max

    def _send_commit(self) -> None:
        """Tell of a new commit index, with entries where there are any."""
        for peer in self.progress.values():
            if peer.state == REPLICATE:
                self._send_append(peer, is_heartbeat=True)

    def _begin_snapshot(self, peer: Progress) -> None:
        peer.install(self.snapshot)
        self._send_chunk(peer)

    def _send_chunk(self, peer: Progress) -> None:
        """Send the peer's next chunk. Each heartbeat resends it until the peer responds."""
        snapshot = peer.snapshot
        assert snapshot is not None
        start = peer.offset
        end = start + self.settings.snapshot_chunk_bytes
        self._sends.append(
            InstallSnapshot(
                self.term,
                self.id,
                peer.id,
                snapshot.index,
                snapshot.term,
                start,
                end >= len(snapshot.data),
                snapshot.configuration,
                snapshot.data[start:end],
            )
        )

    def _resign(self) -> None:
        """Step down, and ask the most up-to-date voter to start an election immediately."""
        voters = [self.progress[node] for node in self.configuration.voters if node in self.progress]
        if voters:
            successor = max(voters, key=lambda peer: peer.match)
            self._sends.append(TimeoutNow(self.term, self.id, successor.id))
        self._follow(self.term, 0)
