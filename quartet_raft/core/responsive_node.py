"""The node that ships: the lab, the simulation, the library and `quartet raft node` run it.

`Node` stays as it was released, because recordings and shared links replay on it message for message. Every later
change of behaviour is here:

- A follower answers heartbeats while its disk is busy.
- A leader notices a follower that has lost acknowledged entries, and sends them again.
- A node whose committed entries contradict its leader's takes no further part.
- The limits in bytes hold, and an oversized command is refused alone.
- A new commit index travels with other messages where it can, and needs no answer.
"""

from typing import ClassVar, NamedTuple

from quartet_raft.core.effects import Effects
from quartet_raft.core.inputs import ChangeMembership, Input, LeaveJoint, Propose, Read, TransferLeadership
from quartet_raft.core.messages import AppendEntries, AppendResponse, InstallSnapshot, Message
from quartet_raft.core.node import LEADER, Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.progress import REPLICATE, SNAPSHOT, Progress
from quartet_raft.core.settings import NEVER_US, Settings
from quartet_raft.core.sized_log import SizedLog


class Loss(NamedTuple):
    """A peer had acknowledged the log up to `acknowledged`, and now has it up to `kept` at most."""

    acknowledged: int
    kept: int


class Contradiction(NamedTuple):
    """The entry at `index` is committed here, and `leader` has another one there."""

    index: int  # type: ignore[assignment]
    leader: int


class ResponsiveNode(Node):
    """A `Node` with the changes that the module lists. Frequent methods name their base, because `super()` is slow."""

    __slots__ = ("_answered", "_last_answer", "_match_rounds", "contradiction", "losses")

    log: SizedLog

    inflight_bytes_max: ClassVar[int] = 8 * 1024 * 1024
    """Bytes of entries that a peer has not acknowledged yet; then the leader waits."""
    trailing_bytes_max: ClassVar[int] = 4 * 1024 * 1024
    """The most bytes in the `snapshot_trailing_entries`."""
    refill_bytes_max: ClassVar[int] = 128 * 1024 * 1024
    """The most log that a leader keeps for a peer that receives a snapshot. A larger snapshot raises it to its size."""

    def __init__(self, node: int, settings: Settings, durable: Durable, prng: Prng, now_us: int) -> None:
        super().__init__(node, settings, durable, prng, now_us)
        log = self.log
        self.log = SizedLog(log.start_index, log.start_term, log.between(log.start_index + 1, log.last_index))
        self.losses: dict[int, Loss] = {}
        """By peer, the latest loss that this node saw as a leader. The shell may take them out to report them."""
        self.contradiction: Contradiction | None = None
        """Once set, the node sends, writes and applies nothing, and refuses all requests. The shell should stop it."""
        self._answered = (0, 0)
        """The term and round of the last early answer."""
        self._last_answer: Message | None = None
        self._match_rounds: dict[int, int] = {}
        """By peer, the round in which its `match` last rose."""

    def recall_commit(self, index: int, term: int) -> None:
        """Before the first input: this entry was committed before the node stopped. Ignored if the log lacks it."""
        if index > self.commit_index and self.log.term_at(index) == term:
            self.commit_index = index

    def handle(self, now_us: int, event: Input) -> Effects:
        """Process one input at `now_us` and return the effects to execute. Raises as `Node.handle` does."""
        if self.contradiction is None:
            return Node.handle(self, now_us, event)
        if isinstance(event, Propose):
            self._refuse("no-leader", tuple([request for request, _ in event.items]))
        elif isinstance(event, Read | ChangeMembership | LeaveJoint | TransferLeadership):
            self._refuse("no-leader", (event.request_id,))
        return self._gather()

    @property
    def deadline_us(self) -> int:
        """When this node next needs a `Tick`."""
        if self.role is LEADER:
            return self._leader_deadline_us
        return super().deadline_us if self.contradiction is None else NEVER_US

    # --- Following

    def _on_append_entries(self, message: AppendEntries) -> None:
        term, prev, commit = message.term, message.prev_index, self.commit_index
        if prev <= commit and term >= self.term:
            places = [(prev, message.prev_term)]
            if prev < commit:
                places += [(entry.index, entry.term) for entry in message.entries[: commit - prev]]
            if self._finds_contradiction(message, places):
                return
        Node._on_append_entries(self, message)
        if self._held:
            self._revise_answer(message, commit)
        log = self.log
        if not (self._pending or log.unwritten_from) or (term, message.round) <= self._answered:
            return
        # A durable entry of the leader's term proves that the logs are equal up to it (paper §5.3, Log Matching).
        if term == self.term == log.term_at(log.durable):
            self._answered = (term, message.round)
            self._sends.append(AppendResponse(term, self.id, message.sender, True, log.durable, 0, 0, message.round))

    def _revise_answer(self, message: AppendEntries, commit_before: int) -> None:
        """Claim no more than was compared, and do not answer a message that only brought a new commit index."""
        answer = self._held[-1]
        assert isinstance(answer, AppendResponse)
        if message.prev_index < commit_before and self.log.term_at(commit_before) != message.term:
            # The leader then sends the rest, which shows whether it has what is committed here.
            index = min(commit_before, message.prev_index + len(message.entries))
            answer = self._held[-1] = answer._replace(index=index)
        elif not message.entries and self.commit_index > commit_before and answer == self._last_answer:
            self._held.pop()
        self._last_answer = answer

    def _gather_held(self) -> None:
        """Keep one answer in place of many that wait for the same write, which may never end."""
        if self._pending and len(self._held) == 1 and (waiting := self._pending[-1][1]):
            merged = _merged(waiting[-1], self._held[0])
            if merged is not None:
                waiting.pop()
                self._held[0] = merged
        Node._gather_held(self)

    def _on_install_snapshot(self, message: InstallSnapshot) -> None:
        is_comparable = message.index <= self.commit_index and message.term >= self.term
        if not (is_comparable and self._finds_contradiction(message, [(message.index, message.snapshot_term)])):
            super()._on_install_snapshot(message)

    def _finds_contradiction(self, message: Message, places: list[tuple[int, int]]) -> bool:
        """Compare a leader's (index, term) pairs with what is committed here, and withdraw if they differ.

        Raft rules that out, unless disks lost what they had acknowledged, as when they go back to an older copy.
        """
        log = self.log
        for index, term in places:
            own = log.term_at(index)
            # Terms never fall along a log, so a compacted entry had at most the term at the log's start.
            if index and (term != own if own >= 0 else term > log.start_term):
                self.contradiction = Contradiction(index, message.sender)
                self._follow(self.term, 0)
                for _, requests in self._own_ready:
                    self._refuse("no-leader", requests)
                self._own_ready = []
                return True
        return False

    # --- Leading

    def _matched(self, peer: Progress, index: int) -> None:
        if index > self.log.last_index:
            return  # A released node says this when its committed entries contradict this log.
        if index > peer.match:
            self._match_rounds[peer.id] = self.reads.number
        Node._matched(self, peer, index)

    def _mismatched(self, peer: Progress, message: AppendResponse) -> None:
        if peer.state == SNAPSHOT or (message.index > peer.match and message.hint_index >= peer.match):
            super()._mismatched(peer, message)
        elif self._proves_loss(peer, message):
            self.losses[peer.id] = Loss(peer.match, min(message.hint_index, message.index - 1))
            peer.match = 0
            peer.probe()
            peer.next = message.index + 1
            super()._mismatched(peer, message)

    def _proves_loss(self, peer: Progress, message: AppendResponse) -> bool:
        """Whether a rejection below `match` answers a message that left after `match` was acknowledged.

        Any other may be an old one. If it is not, the answer to the next heartbeat proves the loss.
        """
        return message.round > self._match_rounds.get(peer.id, 0)

    def _send_commit(self) -> None:
        """While more entries wait for a quorum, the next entries, commit or heartbeat will carry the index."""
        is_last = self.commit_index == self.log.last_index
        for peer in self.progress.values():
            if peer.state == REPLICATE:
                self._send_append(peer, is_heartbeat=is_last)

    # --- Limits in bytes

    def _on_propose(self, event: Propose) -> None:
        settings, log = self.settings, self.log
        if self.role is LEADER:
            limit = settings.entry_bytes_max
            if oversized := tuple([request for request, data in event.items if len(data) > limit]):
                self._refuse("too-large", oversized)
                event = Propose(tuple([item for item in event.items if len(item[1]) <= limit]))
            # The others may commit while this node's disk hangs, so the limit on uncommitted entries is not enough.
            if not event.items or log.bytes_between(log.durable, log.last_index) > settings.uncommitted_bytes_max:
                self._refuse("overloaded", tuple([request for request, _ in event.items]))
                return
        super()._on_propose(event)

    def _on_read(self, event: Read) -> None:
        # Confirmed reads wait for this node's disk, which may hang.
        if len(self._own_ready) >= self.settings.reads_max:
            self._refuse("overloaded", (event.request_id,))
        else:
            super()._on_read(event)

    def _has_room(self, peer: Progress) -> bool:
        if not peer.inflight:
            return True
        size = self.log.bytes_between(peer.match, peer.next - 1)
        return size < self.inflight_bytes_max and Node._has_room(self, peer)

    def _compaction_limit(self, index: int) -> int:
        settings, log = self.settings, self.log
        limit = max(index - settings.snapshot_trailing_entries, log.reach_back(index, self.trailing_bytes_max))
        wanted = self._wanted_by_peers()
        # Beyond this size, the newer snapshot is the shorter way for the peer.
        is_kept = log.bytes_between(wanted, index) <= max(self.refill_bytes_max, len(self.snapshot.data))
        return min(limit, wanted) if is_kept and wanted >= log.start_index else limit


def _merged(earlier: Message, later: Message) -> AppendResponse | None:
    """One answer that tells a leader as much as these two; None if there is none."""
    if type(earlier) is not AppendResponse or type(later) is not AppendResponse or earlier[:4] != later[:4]:
        return None
    if not later.success:
        return later
    return later._replace(index=max(earlier.index, later.index), round=max(earlier.round, later.round))
