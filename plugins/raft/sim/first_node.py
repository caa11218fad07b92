"""The node of version 1, on which its recordings and links replay message for message.

Each override takes back one later improvement of `Node`. No real group runs this class.
"""

from quartet_raft.core.inputs import Propose, Read
from quartet_raft.core.messages import AppendEntries, AppendResponse, Message
from quartet_raft.core.node import Node
from quartet_raft.core.progress import REPLICATE, Progress


class FirstNode(Node):
    """One that comes from a recording lacks the later slots of `Node`, and has a `Log` that counts no bytes."""

    __slots__ = ()

    def recall_commit(self, index: int, term: int) -> None:
        """After a restart, only the leader says what is committed."""

    def _gather_held(self) -> None:
        """Answers that wait for the same write are not merged."""
        waiting = self._pending[-1][1] if self._pending else self._sends
        waiting.extend(self._held)
        self._held = []

    def _on_append_entries(self, message: AppendEntries) -> None:
        """Each message gets one answer, which waits for the disk."""
        self._append_and_answer(message)

    def _finds_contradiction(self, message: Message, places: list[tuple[int, int]]) -> bool:
        """Committed entries are never compared with the leader's."""
        return False

    def _within_limits(self, event: Propose) -> Propose | None:
        """One oversized command fails its whole batch. During a transfer, the transfer is the reason."""
        has_oversized = any(len(data) > self.settings.entry_bytes_max for _, data in event.items)
        if has_oversized and not self.transfer.target:
            self._refuse("too-large", tuple([request for request, _ in event.items]))
            return None
        return event

    def _has_room(self, peer: Progress) -> bool:
        """Only the number of messages in flight is limited."""
        return not peer.inflight or len(peer.inflight) < self.settings.inflight_max

    def _send_commit(self) -> None:
        """Each new commit index is sent at once."""
        for peer in self.progress.values():
            if peer.state == REPLICATE:
                self._send_append(peer, is_heartbeat=True)

    def _matched(self, peer: Progress, index: int) -> None:
        """Every acknowledgement counts."""
        self._advance_peer(peer, index)

    def _mismatched(self, peer: Progress, message: AppendResponse) -> None:
        """A peer's loss of acknowledged entries goes unnoticed."""
        self._rewind_peer(peer, message)

    def _on_read(self, event: Read) -> None:
        """Any number of confirmed reads may wait for the disk."""
        self._begin_read(event)

    def _compaction_limit(self, index: int) -> int:
        """The log that stays after a snapshot has no limit in bytes."""
        return min(index - self.settings.snapshot_trailing_entries, self._wanted_by_peers())
