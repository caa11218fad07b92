"""The core as a replica runs it, where the state machine takes time and a snapshot's file can go bad."""

from collections.abc import Callable
from contextlib import suppress
from typing import Final

from quartet_raft.core.effects import Answer
from quartet_raft.core.messages import AppendEntries, Entry, Message, SnapshotResponse
from quartet_raft.core.node import LEADER, Node
from quartet_raft.core.progress import SNAPSHOT, Progress
from quartet_raft.core.sessions import SessionsLoader
from quartet_raft.storage import StorageDamaged
from quartet_raft.storage.parts import Parts
from quartet_raft.storage.snapshot_files import damage_of

ENTRIES_MAX: Final = 1024


class PacedNode(Node):
    """Its effects have no entries to apply. The shell takes them from `next_entries` when it has time."""

    __slots__ = ("open_loader",)
    hands_out_entries = False
    open_loader: Callable[[], SessionsLoader | None]
    """The shell sets it. A loader reads a snapshot as it arrives, so that the restore at its end is short."""

    @property
    def backlog(self) -> int:
        """The number of entries that may be applied now."""
        if self._install or self.commit_index <= self.last_applied:
            return 0
        return max(0, min(self.commit_index, self.log.durable) - self.last_applied)

    def next_entries(self) -> tuple[Entry, ...]:
        """The first entries of a backlog."""
        return self.log.between(self.last_applied + 1, self.last_applied + min(self.backlog, ENTRIES_MAX))

    def note_applied(self, index: int) -> list[Answer]:
        """The shell has applied the log up to `index`. Returns the reads that waited for this."""
        self.last_applied = index
        self._serve_reads()
        answers, self._answers = self._answers, []
        return answers

    def excuse_silence(self, blocked_us: int) -> None:
        """This node could not listen for a while, so that time does not count against the others."""
        self.election_deadline_us += blocked_us
        self._quorum_deadline_us += blocked_us

    def signs_of_life(self) -> list[Message]:
        """Messages that put off the others' time-outs. They confirm no read and acknowledge no entry."""
        if self.role is not LEADER:
            # No snapshot has the index 0, so the leader only notes that this node answers.
            return [SnapshotResponse(self.term, self.id, self.leader, 0, 0)] if self.leader else []
        signs: list[Message] = []
        for peer in self.progress.values():
            term = self.log.term_at(peer.next - 1)
            previous = (0, 0) if term < 0 or peer.state == SNAPSHOT else (peer.next - 1, term)
            signs.append(AppendEntries(self.term, self.id, peer.id, *previous, self.commit_index, 0, ()))
        return signs

    def _open_buffer(self) -> Parts:
        return Parts(loader=self.open_loader())

    def _data_in(self, buffer: Parts) -> Parts:
        return buffer

    def _send_chunk(self, peer: Progress) -> None:
        """A damaged snapshot remembers its damage. The peer waits until the `Snapshotter` has replaced it."""
        if peer.snapshot is not None and damage_of(peer.snapshot):
            if damage_of(self.snapshot):
                return
            peer.install(self.snapshot)
        with suppress(StorageDamaged):
            super()._send_chunk(peer)
