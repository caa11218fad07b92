"""Snapshots: taking them, and installing those that a leader sends in chunks (paper §7).

Where the bytes of a snapshot stand is the shell's matter (`messages.Data`). One snapshot is received at a time; chunks
come in order, and the answer to each names the byte wanted next, so that a lost or doubled chunk costs a heartbeat and
nothing else.
"""

from typing import Final

from quartet_raft.core.configuration import decode_configuration, encode_configuration
from quartet_raft.core.follower import Follower
from quartet_raft.core.inputs import SnapshotTaken
from quartet_raft.core.messages import AppendResponse, InstallSnapshot, Snapshot, SnapshotResponse
from quartet_raft.core.progress import SNAPSHOT

REFILL_PATIENCE: Final = 10
"""Election time-outs without an answer after which a peer that is sent a snapshot no longer keeps the log."""

COMPACTED_MAX: Final = 4096
"""Entries that are forgotten in one step."""


class Snapshots(Follower):
    """Taking snapshots of one's own, and installing a leader's."""

    __slots__ = ()

    def _on_snapshot_taken(self, event: SnapshotTaken) -> None:
        """Keep the state machine's snapshot and forget the log below it, but for some entries that peers may want."""
        assert event.index <= self.last_applied, "a snapshot of what was not applied yet"
        if event.index <= self.snapshot.index:
            return
        configuration = encode_configuration(self.configuration_at(event.index))
        # What the label says is what was applied: the log's own term, not the newest one (d-engine #118).
        self.snapshot = Snapshot(event.index, self.log.term_at(event.index), configuration, event.data)
        self._snapshot_dirty = True
        self._forget_configurations(event.index)
        self._compact_to = self._compaction_limit(event.index)
        self._compact()

    def _compaction_limit(self, index: int) -> int:
        """Up to where the log may be forgotten after a snapshot at `index`."""
        return min(index - self.settings.snapshot_trailing_entries, self._wanted_by_peers())

    def _compact(self) -> None:
        """Discard part of the log covered by a snapshot; the rest follows with later disk writes.

        To free a hundred thousand entries at once takes as long as a heartbeat may be late.
        """
        self.log.compact(min(self._compact_to, self.log.start_index + COMPACTED_MAX))

    def _wanted_by_peers(self) -> int:
        """The compaction limit: responsive peers that are receiving a snapshot need the log after this index.

        Without this, a peer that takes longer to refill than the leader to its next snapshot is never up to date
        (hashicorp/raft #212).
        """
        since = self.now_us - REFILL_PATIENCE * self.settings.election_timeout_us
        peers = [peer for peer in self.progress.values() if peer.state == SNAPSHOT and peer.heard_us > since]
        return min((peer.snapshot.index for peer in peers if peer.snapshot is not None), default=self.log.last_index)

    def _forget_configurations(self, index: int) -> None:
        """Keep the configuration in force at `index` and those after it."""
        kept = self._configurations
        while len(kept) > 1 and kept[1][0] <= index:
            kept.pop(0)

    # --- Installing

    def _on_install_snapshot(self, message: InstallSnapshot) -> None:
        if not self._hear(message.term, message.sender):
            if message.term < self.term:
                self._sends.append(AppendResponse(self.term, self.id, message.sender, False, 0, 0, 0, 0))
            return
        if message.index <= self.commit_index:
            self._incoming = None
            self._answer_installed(message, self.commit_index)
            return
        data = self._receive_chunk(message)
        if data is not None:
            self._install_snapshot(message, data)

    def _receive_chunk(self, message: InstallSnapshot) -> bytes | None:
        """Put a chunk to those that came before; the whole once it is there, else None."""
        incoming = self._incoming
        if incoming is None or incoming[:3] != (message.sender, message.index, message.snapshot_term):
            incoming = self._incoming = (message.sender, message.index, message.snapshot_term, bytearray())
        buffer = incoming[3]
        if message.offset == len(buffer):
            buffer += message.data
            if message.done:
                self._incoming = None
                return bytes(buffer)
        self._sends.append(SnapshotResponse(self.term, self.id, message.sender, message.index, len(buffer)))
        return None

    def _install_snapshot(self, message: InstallSnapshot, data: bytes) -> None:
        index, term = message.index, message.snapshot_term
        if self._log_holds(index, term):
            # "If existing log entry has same index and term as snapshot's last included entry, retain log entries
            # following it" (Fig. 13): all of it is here, and is now known to be committed.
            self.commit_index = index
        else:
            self._discard_log(Snapshot(index, term, message.configuration, data))
        self._answer_installed(message, index)

    def _log_holds(self, index: int, term: int) -> bool:
        return index <= self.log.last_index and self.log.term_at(index) == term

    def _discard_log(self, snapshot: Snapshot) -> None:
        """ "Discard the entire log" and begin after the snapshot: what conflicts goes with it (hashicorp/raft #697)."""
        self.snapshot = snapshot
        self.log.reset(snapshot.index, snapshot.term)
        self.commit_index = snapshot.index
        self._configurations = [(snapshot.index, decode_configuration(snapshot.configuration))]
        self.configuration_index, self.configuration = self._configurations[-1]
        self._members_changed()
        self._compact_to = 0
        self._snapshot_dirty = self._reset = True

    def _answer_installed(self, message: InstallSnapshot, index: int) -> None:
        """Say, once it is durable, that the log is equal up to there; an append's answer says just that."""
        self._send_when_durable(AppendResponse(self.term, self.id, message.sender, True, index, 0, 0, 0))
