"""`Node` is the Raft algorithm for one member of a group. The package's docstring says how to drive it.

Durability. Votes, requests for votes and acknowledgements promise something about this node's disk. They go through
`_send_when_durable` and wait for the latest `Persist`, which also keeps them in order. Pre-votes and a leader's
messages promise nothing, so they go straight into `_sends`. A leader's term became durable before its election, and it
may write its log while it replicates it (thesis §10.2.1).

Elections. After its election time-out, a node asks for pre-votes, which change no term. A majority of them starts the
real election. The candidate counts its own vote once that vote is durable.

Reads. A linearizable read may be served once the state machine has applied all that was committed when the read
arrived. A leader knows that index if it has committed an entry of its own term and still leads. To prove that it leads,
it starts a heartbeat round and waits for a quorum's answers. The leader numbers the rounds, because an answer to an
earlier round proves nothing about a later read (etcd-io/raft #397).

Snapshots. A follower receives one snapshot at a time, in chunks. Each answer names the next byte that it needs, so a
lost or duplicated chunk costs one heartbeat. The shell decides where the bytes are stored (`messages.Data`).

Membership. One change is under way at a time, and it is in force as soon as it is in the log.

Lost data. The paper assumes that a disk keeps what it has acknowledged, but a disk can go back to an older copy. A
leader notices a follower that has lost acknowledged entries, and sends them again. A node whose committed entries
contradict its leader's takes no further part.

The simulation's `faulty_nodes` override single methods to remove one rule each. The lab's recordings replay on this
class message for message, so read plugins/raft/README.md before you change its slots or its behaviour.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar, Final, NamedTuple

from quartet_raft.core.configuration import (
    Configuration,
    ConfigurationError,
    change,
    decode_configuration,
    encode_configuration,
)
from quartet_raft.core.effects import (
    Accepted,
    Answer,
    Changed,
    Effects,
    Persist,
    ReadReady,
    Reason,
    Refused,
    Role,
    Status,
)
from quartet_raft.core.inputs import (
    Campaign,
    ChangeMembership,
    ForgetLeader,
    Input,
    LeaveJoint,
    Persisted,
    Propose,
    Read,
    SnapshotTaken,
    Tick,
    TransferLeadership,
    Unreachable,
)
from quartet_raft.core.messages import (
    COMMAND,
    CONFIGURATION,
    NOOP,
    AppendEntries,
    AppendResponse,
    Data,
    Entry,
    InstallSnapshot,
    Message,
    ReadIndex,
    ReadIndexResponse,
    RequestVote,
    Snapshot,
    SnapshotResponse,
    TimeoutNow,
    VoteResponse,
)
from quartet_raft.core.prng import Prng
from quartet_raft.core.progress import PROBE, REPLICATE, SNAPSHOT, Progress
from quartet_raft.core.quorum import joint_index, joint_vote
from quartet_raft.core.rounds import ReadRounds, Waiting
from quartet_raft.core.settings import NEVER_US, Settings
from quartet_raft.core.sized_log import SizedLog
from quartet_raft.core.transfer import Transfer

FOLLOWER: Final = Role.FOLLOWER
PRECANDIDATE: Final = Role.PRECANDIDATE
CANDIDATE: Final = Role.CANDIDATE
LEADER: Final = Role.LEADER

DISK_PATIENCE: Final = 3
"""A leader steps down when its disk is behind for this many election time-outs in a row."""
REFILL_PATIENCE: Final = 10
"""A leader stops keeping its log for a snapshot's receiver after this many election time-outs without an answer."""
COMPACTED_MAX: Final = 4096
"""The most entries that one step discards."""

_new: Final = tuple.__new__
"""Builds the most frequent records. A named tuple's constructor with keywords takes more than twice as long."""


@dataclass(frozen=True, slots=True)
class Durable:
    """A node's on-disk state from all completed `Persist`s. Entries up to the snapshot are ignored."""

    term: int = 0
    vote: int = 0
    snapshot: Snapshot | None = None
    entries: tuple[Entry, ...] = ()

    @classmethod
    def first(cls, configuration: Configuration) -> "Durable":
        """The start of a new group: a snapshot at index 0 which holds nothing but the members."""
        return cls(snapshot=Snapshot(0, 0, encode_configuration(configuration), b""))

    @classmethod
    def empty(cls) -> "Durable":
        """The initial state of a node with no known peers, which waits for a leader to send it the log."""
        return cls(snapshot=Snapshot(0, 0, encode_configuration(Configuration(())), b""))


class Loss(NamedTuple):
    """A peer had acknowledged the log up to `acknowledged`, and now has it up to `kept` at most."""

    acknowledged: int
    kept: int


class Contradiction(NamedTuple):
    """The entry at `index` is committed here, and `leader` has another one there."""

    index: int  # type: ignore[assignment]
    leader: int


class Node:
    """One member of a group. Anybody may read its public fields, and only the node writes them. One task owns it."""

    __slots__ = (
        "_answered",
        "_answers",
        "_campaign_token",
        "_change_request",
        "_checks_behind",
        "_committed_at_check",
        "_compact_to",
        "_configurations",
        "_forwarded",
        "_hard_dirty",
        "_heartbeat_deadline_us",
        "_held",
        "_incoming",
        "_install",
        "_last_answer",
        "_leader_deadline_us",
        "_match_rounds",
        "_own_ready",
        "_pending",
        "_quorum_deadline_us",
        "_reset",
        "_restore",
        "_sends",
        "_snapshot_dirty",
        "_status",
        "_term_start",
        "_token",
        "_transferred",
        "_uncommitted_bytes",
        "commit_index",
        "configuration",
        "configuration_index",
        "contradiction",
        "election_deadline_us",
        "election_timeout_us",
        "heard_us",
        "id",
        "last_applied",
        "leader",
        "lease_until_us",
        "log",
        "losses",
        "now_us",
        "prng",
        "progress",
        "reads",
        "role",
        "settings",
        "snapshot",
        "term",
        "transfer",
        "vote",
        "votes",
    )

    hands_out_entries: ClassVar[bool] = True
    """Whether the effects bring each committed entry at once."""
    inflight_bytes_max: ClassVar[int] = 8 * 1024 * 1024
    """Bytes of entries that a peer has not acknowledged yet; then the leader waits."""
    trailing_bytes_max: ClassVar[int] = 4 * 1024 * 1024
    """The most bytes in the `snapshot_trailing_entries`."""
    refill_bytes_max: ClassVar[int] = 128 * 1024 * 1024
    """The most log that a leader keeps for a peer that receives a snapshot. A larger snapshot raises it to its size."""

    _handlers: ClassVar[dict[type, Callable[[Any, Any], None]]] = {}

    def __init_subclass__(cls) -> None:
        """Give a subclass its own table of handlers, so that its overrides take effect."""
        cls._handlers = {kind: getattr(cls, handler.__name__) for kind, handler in Node._handlers.items()}

    def __init__(self, node: int, settings: Settings, durable: Durable, prng: Prng, now_us: int) -> None:
        """Start a node from its disk. Raises ValueError for invalid settings or an invalid log."""
        if problems := settings.problems():
            raise ValueError("; ".join(problems))
        self.id = node
        self.settings = settings
        self.prng = prng
        self.now_us = now_us
        self.term = durable.term
        self.vote = durable.vote
        self.role = FOLLOWER
        self.leader = 0
        snapshot = durable.snapshot or Durable.empty().snapshot
        assert snapshot is not None
        self.snapshot = snapshot
        self.log = SizedLog(
            snapshot.index, snapshot.term, tuple(e for e in durable.entries if e.index > snapshot.index)
        )
        self.commit_index = self.last_applied = snapshot.index
        self._configurations = [(snapshot.index, decode_configuration(snapshot.configuration))]
        self._configurations += [
            (e.index, decode_configuration(e.data))
            for e in durable.entries
            if e.kind == CONFIGURATION and e.index > snapshot.index
        ]
        self.configuration_index, self.configuration = self._configurations[-1]
        self.votes: dict[int, bool] = {}
        # A node does not remember whom it heard before it stopped, so it keeps the promise that it may have made then.
        self.heard_us = now_us if settings.lease_reads else now_us - settings.election_timeout_us
        self.election_timeout_us = 0
        self.election_deadline_us = 0
        self._token = 0
        self._campaign_token = 0
        self._compact_to = 0
        self._hard_dirty = False
        self._snapshot_dirty = False
        self._reset = False
        self._held: list[Message] = []
        self._pending: deque[tuple[int, list[Message]]] = deque()
        self._sends: list[Message] = []
        self._answers: list[Answer] = []
        self._restore: Snapshot | None = snapshot if snapshot.index else None
        self._install: tuple[int, Snapshot] | None = None
        self._incoming: tuple[int, int, int, Any] | None = None
        self._forwarded: dict[int, int] = {}
        self._own_ready: list[tuple[int, tuple[int, ...]]] = []
        self._transferred: tuple[int, int] | None = None
        self._uncommitted_bytes = 0
        self.progress: dict[int, Progress] = {}
        """The leader's replication progress for each peer; empty on all other nodes."""
        self.losses: dict[int, Loss] = {}
        """By peer, the latest loss that this node saw as a leader. The shell may take them out to report them."""
        self.contradiction: Contradiction | None = None
        """Once set, the node sends, writes and applies nothing, and refuses all requests. The shell should stop it."""
        self._answered = (0, 0)
        """The term and round of the last early answer."""
        self._last_answer: Message | None = None
        self._match_rounds: dict[int, int] = {}
        """By peer, the round in which its `match` last rose."""
        self._status = Status(self.term, FOLLOWER, 0, self.configuration_index)
        self._draw_timeout()
        self._begin_term()

    def recall_commit(self, index: int, term: int) -> None:
        """Before the first input: this entry was committed before the node stopped. Ignored if the log lacks it."""
        if index > self.commit_index and self.log.term_at(index) == term:
            self.commit_index = index

    def handle(self, now_us: int, event: Input) -> Effects:
        """Process one input at `now_us` and return the effects to execute.

        Raises TypeError for an unknown input, AssertionError when the clock went back or the shell broke the protocol.
        """
        assert now_us >= self.now_us, "the clock went back"
        self.now_us = now_us
        handler = self._handlers.get(type(event))
        if handler is None:
            raise TypeError(f"a node takes no {type(event).__name__}")
        if self.contradiction is None:
            handler(self, event)
        elif isinstance(event, Propose):
            self._refuse("no-leader", tuple([request for request, _ in event.items]))
        elif isinstance(event, Read | ChangeMembership | LeaveJoint | TransferLeadership):
            self._refuse("no-leader", (event.request_id,))
        return self._gather()

    @property
    def deadline_us(self) -> int:
        """When this node next needs a `Tick`."""
        if self.role is LEADER:
            return self._leader_deadline_us
        return self.election_deadline_us if self.is_promotable and self.contradiction is None else NEVER_US

    @property
    def token(self) -> int:
        """The token of the latest `Persist`; 0 before the first."""
        return self._token

    @property
    def is_promotable(self) -> bool:
        """Whether this node may campaign: it votes in the latest configuration or one possibly still in force.

        "A server that is not part of its own latest configuration should still start new elections, as it might still
        be needed until the Cnew entry is committed" (thesis §4.2.2; openraft #2091 is what happens without).
        """
        for index, configuration in reversed(self._configurations):
            if self.id in configuration.voters or self.id in configuration.outgoing:
                return True
            if index <= self.commit_index:
                return False
        return False

    @property
    def configurations(self) -> tuple[tuple[int, Configuration], ...]:
        """The configurations that are or may again be in force, each with its index; the newest last."""
        return tuple(self._configurations)

    def configuration_at(self, index: int) -> Configuration:
        """The configuration in force after the entry at `index`, which must not be older than the last snapshot."""
        return next(c for at, c in reversed(self._configurations) if at <= index)

    def _on_tick(self, event: Tick) -> None:
        if self.role is LEADER:
            self._leader_ticked()
        elif self.now_us >= self.election_deadline_us:
            self._election_timed_out()

    def _on_persisted(self, event: Persisted) -> None:
        self._release(event.token)
        self._own_vote_is_durable(event.token)
        if self._compact_to > self.log.start_index:
            self._compact()
        if self.role is LEADER:
            self._advance_commit()

    # --- Effects

    def _send_when_durable(self, message: Message) -> None:
        """Send once everything that this node decided so far is on its disk."""
        self._held.append(message)

    def _refuse(self, reason: Reason, request_ids: tuple[int, ...]) -> None:
        if request_ids:
            self._answers.append(Refused(self.leader if self.leader != self.id else 0, reason, request_ids))

    def _gather(self) -> Effects:
        """The effects of the input that was just handled."""
        log = self.log
        persist = None
        if self._hard_dirty or log.unwritten_from or self._snapshot_dirty:
            persist = self._make_persist()
        if self._held:
            self._gather_held()
        restore = self._restore
        if restore is not None:
            self._restore = None
        limit = self.commit_index if self.commit_index < log.durable else log.durable
        applied: tuple[Entry, ...] = ()
        if limit > self.last_applied and self._install is None and self.hands_out_entries:
            applied = log.between(self.last_applied + 1, limit)
            self.last_applied = limit
        if self._own_ready:
            self._serve_reads()
        sends = self._sends
        if sends:
            self._sends = []
        answers: tuple[Answer, ...] = ()
        if self._answers:
            answers = tuple(self._answers)
            self._answers = []
        status = None
        last = self._status
        if (
            last[0] != self.term
            or last[1] is not self.role
            or last[2] != self.leader
            or last[3] != self.configuration_index
        ):
            status = self._status = Status(self.term, self.role, self.leader, self.configuration_index)
        return _new(Effects, (persist, tuple(sends), restore, applied, answers, status))

    def _gather_held(self) -> None:
        """Make held messages wait for the latest pending write. Without one, send them now."""
        if self._pending:
            waiting, held = self._pending[-1][1], self._held
            # One answer stands for many that wait for the same write, which may never end.
            if waiting and len(held) == 1 and (merged := _merged(waiting[-1], held[0])):
                waiting[-1] = merged
            else:
                waiting.extend(held)
        else:
            self._sends.extend(self._held)
        self._held = []

    def _make_persist(self) -> Persist:
        log = self.log
        self._token += 1
        first = log.unwritten_from
        entries = log.between(first, log.last_index) if first else ()
        log.unwritten_from = 0
        if self._hard_dirty and self.role is CANDIDATE and self.vote == self.id:
            self._campaign_token = self._token
        if self._reset:
            self._install = (self._token, self.snapshot)
        snapshot = self.snapshot if self._snapshot_dirty else None
        persist = Persist(
            token=self._token,
            term=self.term,
            vote=self.vote,
            compact_to=log.start_index,
            reset=self._reset,
            snapshot=snapshot,
            entries=entries,
        )
        self._hard_dirty = self._snapshot_dirty = self._reset = False
        log.handed_out(self._token)
        self._pending.append((self._token, []))
        return persist

    def _release(self, token: int) -> None:
        """Send the messages, and restore the snapshot, that waited for the writes up to `token`."""
        pending = self._pending
        while pending and pending[0][0] <= token:
            self._sends.extend(pending.popleft()[1])
        self.log.persisted(token)
        if self._install is not None and self._install[0] <= token:
            snapshot = self._install[1]
            self._install = None
            if snapshot.index > self.last_applied:
                self._restore = snapshot
                self.last_applied = snapshot.index

    # --- Terms and time-outs

    def _draw_timeout(self) -> None:
        """Draw a new election time-out and start it."""
        self._redraw_timeout()
        self.election_deadline_us = self.now_us + self.election_timeout_us

    def _redraw_timeout(self) -> None:
        """Draw a new election time-out for the next start; the one under way ends when it would have."""
        base = self.settings.election_timeout_us
        self.election_timeout_us = base + self.prng.below(base)

    def _follow(self, term: int, leader: int) -> None:
        """Become a follower in `term`. The vote is forgotten only when the term is a new one (paper §5.1)."""
        if term > self.term:
            self.term = term
            self.vote = 0
            self._hard_dirty = True
            # Otherwise a node keeps a long time-out for ever, and elections get slower and slower.
            self._redraw_timeout()
        if self.role is not FOLLOWER:
            self._step_down()
            self.role = FOLLOWER
            self._draw_timeout()
        if leader != self.leader:
            self._leader_changed(leader)

    def _leader_changed(self, leader: int) -> None:
        """Note the new leader, or 0, and refuse the reads that were forwarded to the old one."""
        self.leader = leader
        if leader and self._transferred is not None:
            target, request = self._transferred
            self._transferred = None
            if leader == target:
                self._answers.append(Changed(request))
            else:
                self._refuse("stepped-down", (request,))
        if self._forwarded:
            waiting = tuple(self._forwarded.values())
            self._forwarded.clear()
            self._refuse("no-leader", waiting)

    @property
    def _is_promised(self) -> bool:
        """Whether this node heard from its leader recently enough to deny others its vote (thesis §4.2.3)."""
        if self.role is LEADER:
            return True
        return self.now_us < self.heard_us + self.settings.election_timeout_us

    # --- Elections (paper §5.2, §5.4.1; thesis §9.6, §4.2.3)

    def _election_timed_out(self) -> None:
        """Stand for election, if this node may."""
        if not self.is_promotable:
            self._draw_timeout()
            return
        self._start_election(pre=self.settings.pre_vote, transfer=False)

    def _start_election(self, *, pre: bool, transfer: bool) -> None:
        """Ask all voters, oneself included when one is a voter, for their pre-vote or their vote."""
        if self.leader:
            self._leader_changed(0)
        self.votes = {}
        self._draw_timeout()
        if pre:
            self.role = PRECANDIDATE
            term = self.term + 1
        else:
            self.role = CANDIDATE
            self.term = term = self.term + 1
            self.vote = self.id
            self._hard_dirty = True
        log = self.log
        for voter in self.configuration.all_voters:
            if voter == self.id:
                continue
            request = RequestVote(
                term=term,
                sender=self.id,
                to=voter,
                last_index=log.last_index,
                last_term=log.last_term,
                pre=pre,
                transfer=transfer,
            )
            if pre:
                self._sends.append(request)
            else:
                self._send_when_durable(request)
        if pre:
            self._count_vote(self.id, granted=True)

    def _own_vote_is_durable(self, token: int) -> None:
        """Count a candidate's own vote once the write with `token` has made it durable."""
        if self.role is CANDIDATE and self.id not in self.votes and self._campaign_token <= token:
            self._count_vote(self.id, granted=True)

    def _count_vote(self, voter: int, *, granted: bool) -> None:
        """Note one answer; the first of each voter counts, however often the network repeats it."""
        self.votes.setdefault(voter, granted)
        configuration = self.configuration
        result = joint_vote(configuration.voters, configuration.outgoing, self.votes)
        if result == "won":
            if self.role is PRECANDIDATE:
                self._start_election(pre=False, transfer=False)
            else:
                self._lead()
        elif result == "lost":
            self._follow(self.term, 0)

    def _on_request_vote(self, message: RequestVote) -> None:
        term, candidate = message.term, message.sender
        if term > self.term:
            if (message.pre or self.settings.check_quorum) and not message.transfer and self._is_promised:
                return  # "the server does not update its term or grant its vote" (paper §6)
            if not message.pre:
                self._follow(term, 0)
        elif term < self.term:
            # A node behind a partition learns the term from this (etcd #8243), although the vote itself is refused.
            self._sends.append(
                VoteResponse(term=self.term, sender=self.id, to=candidate, granted=False, pre=message.pre)
            )
            return
        grants = self._grants(message)
        if message.pre:
            answer = VoteResponse(
                term=term if grants else self.term, sender=self.id, to=candidate, granted=grants, pre=True
            )
            self._sends.append(answer)
            return
        if grants and self.vote != candidate:
            self.vote = candidate
            self._hard_dirty = True
        if grants:
            self.election_deadline_us = self.now_us + self.election_timeout_us
        self._send_when_durable(VoteResponse(term=self.term, sender=self.id, to=candidate, granted=grants, pre=False))

    def _grants(self, message: RequestVote) -> bool:
        """Grant one vote per term, to the first candidate whose log lacks nothing committed (§5.2, §5.4.1)."""
        if message.pre and message.term > self.term:
            is_free = True
        else:
            is_free = self.vote == message.sender or (self.vote == 0 and self.leader == 0)
        return is_free and self._is_up_to_date(message.last_index, message.last_term)

    def _is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Whether such a log is at least as up-to-date as this node's: by last term, then by length (paper §5.4.1)."""
        log = self.log
        return last_term > log.last_term or (last_term == log.last_term and last_index >= log.last_index)

    def _on_vote_response(self, message: VoteResponse) -> None:
        if message.pre and message.granted:
            if self.role is PRECANDIDATE and message.term == self.term + 1:
                self._count_vote(message.sender, granted=True)
            return
        if message.term > self.term:
            self._follow(message.term, 0)
        elif message.pre:
            # The voter's term may be lower than ours; we are still the pre-candidate that it refused, or not any more.
            if self.role is PRECANDIDATE:
                self._count_vote(message.sender, granted=False)
        elif message.term == self.term and self.role is CANDIDATE:
            self._count_vote(message.sender, granted=message.granted)

    def _on_timeout_now(self, message: TimeoutNow) -> None:
        """Handle a leadership transfer: campaign immediately, bypassing pre-vote and leader stickiness."""
        if message.term < self.term:
            return
        if message.term > self.term:
            self._follow(message.term, message.sender)
        if self.role is FOLLOWER and self.is_promotable:
            self._start_election(pre=False, transfer=True)

    def _on_campaign(self, event: Campaign) -> None:
        """Start an election now, unless a leader's lease may still rely on this node."""
        if self.role is LEADER or (self.settings.lease_reads and self._is_promised):
            return
        self._election_timed_out()

    def _on_forget_leader(self, event: ForgetLeader) -> None:
        """Handle `ForgetLeader` without resetting the timeout."""
        if self.role is FOLLOWER and self.leader and not self.settings.lease_reads:
            self._leader_changed(0)
            self.heard_us = self.now_us - self.settings.election_timeout_us

    # --- Following a leader (paper §5.3)

    def _hear(self, term: int, leader: int) -> bool:
        """Handle contact from a leader of `term`. Return False if it is stale or this node cannot follow it.

        Only the term counts: a candidate steps down and the timer restarts even if the log check fails
        (redpanda #30817, d-engine #340).
        """
        if term != self.term:
            if term < self.term:
                return False
            self._follow(term, leader)
        elif self.role is not FOLLOWER:
            if self.role is LEADER:
                return False
            self._follow(term, leader)
        if self.leader != leader:
            self._leader_changed(leader)
        self.heard_us = now = self.now_us
        self.election_deadline_us = now + self.election_timeout_us
        return True

    def _on_append_entries(self, message: AppendEntries) -> None:
        term, prev, commit = message.term, message.prev_index, self.commit_index
        if prev <= commit and term >= self.term:
            places = [(prev, message.prev_term)]
            if prev < commit:
                places += [(entry.index, entry.term) for entry in message.entries[: commit - prev]]
            if self._finds_contradiction(message, places):
                return
        self._append_and_answer(message)
        if self._held:
            self._revise_answer(message, commit)
        log = self.log
        if not (self._pending or log.unwritten_from) or (term, message.round) <= self._answered:
            return
        # A durable entry of the leader's term proves that the logs are equal up to it (paper §5.3, Log Matching).
        if term == self.term == log.term_at(log.durable):
            self._answered = (term, message.round)
            self._sends.append(self._acknowledgement(message.sender, index=log.durable, round_=message.round))

    def _append_and_answer(self, message: AppendEntries) -> None:
        leader, prev = message.sender, message.prev_index
        if not self._hear(message.term, leader):
            if message.term < self.term:
                # Its sender learns that there is a newer term, even if it never hears of an election.
                self._sends.append(self._rejection(leader, index=prev))
            return
        log = self.log
        if prev < self.commit_index:
            # What is committed is equal everywhere: say so rather than compare with what may be compacted here
            # (RedisLabs/raft #49, openraft 71a290cd).
            response = self._acknowledgement(leader, index=self.commit_index, round_=message.round)
        elif prev <= log.last_index and log.term_at(prev) == message.prev_term:
            last = prev
            if entries := message.entries:
                last += len(entries)
                self._take(entries)
            # "min(leaderCommit, index of last new entry)": beyond it this log may not be the leader's (Fig. 2).
            commit = message.commit if message.commit < last else last
            if commit > self.commit_index:
                self.commit_index = commit
            response = self._acknowledgement(leader, index=last, round_=message.round)
        else:
            hint, hint_term = log.find_conflict(prev, message.prev_term)
            response = self._rejection(leader, index=prev, hint_index=hint, hint_term=hint_term, round_=message.round)
        self._held.append(response)

    def _acknowledgement(self, leader: int, *, index: int, round_: int = 0) -> AppendResponse:
        """The answer that this log equals the leader's up to `index`."""
        success, hint_index, hint_term = True, 0, 0
        return _new(AppendResponse, (self.term, self.id, leader, success, index, hint_index, hint_term, round_))

    def _rejection(
        self, leader: int, *, index: int, hint_index: int = 0, hint_term: int = 0, round_: int = 0
    ) -> AppendResponse:
        """The answer that the leader's term is over, or that this log lacks the leader's entry at `index`."""
        return AppendResponse(
            term=self.term,
            sender=self.id,
            to=leader,
            success=False,
            index=index,
            hint_index=hint_index,
            hint_term=hint_term,
            round=round_,
        )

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

    def _take(self, entries: tuple[Entry, ...]) -> None:
        """Put a leader's entries into the log, and their configurations into force."""
        first = self.log.merge(entries)
        if not first:
            return
        assert first > self.commit_index, "a leader's entries contradict what is committed"
        self._configurations_truncated(first)
        for entry in entries:
            if entry.kind == CONFIGURATION and entry.index >= first:
                self._configuration_appended(entry.index, decode_configuration(entry.data))

    # --- Leading a term

    def _lead(self) -> None:
        """Become leader, and append an empty entry, which lets all earlier entries commit."""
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

    def _begin_term(self) -> None:
        """Reset the fields that a leader keeps for one term."""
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

    def _step_down(self) -> None:
        """Leave the role, and tell the waiting requests that their outcome is unknown."""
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

    def _resign(self) -> None:
        """Step down, and ask the most up-to-date voter to start an election immediately."""
        voters = [self.progress[node] for node in self.configuration.voters if node in self.progress]
        if voters:
            successor = max(voters, key=lambda peer: peer.match)
            self._sends.append(TimeoutNow(term=self.term, sender=self.id, to=successor.id))
        self._follow(self.term, 0)

    def _set_deadline(self) -> None:
        self._leader_deadline_us = min(self._heartbeat_deadline_us, self._quorum_deadline_us, self.transfer.deadline_us)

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

        A leader's clients wait for its disk, so a leader with a hung disk must make way for another.
        """
        if self.log.durable >= self._committed_at_check:
            self._committed_at_check, self._checks_behind = self.commit_index, 0
        else:
            self._checks_behind += 1
        return self._checks_behind >= DISK_PATIENCE

    # --- Proposals and replication (paper §5.3)

    def _on_propose(self, event: Propose) -> None:
        if self.role is not LEADER:
            self._refuse("not-leader" if self.leader else "no-leader", tuple([request for request, _ in event.items]))
        elif (admitted := self._within_limits(event)) is not None:
            self._append_commands(admitted)

    def _within_limits(self, event: Propose) -> Propose | None:
        """Refuse each oversized command, and all commands while too much waits for the disk. Returns any others."""
        limit, log = self.settings.entry_bytes_max, self.log
        if oversized := tuple([request for request, data in event.items if len(data) > limit]):
            self._refuse("too-large", oversized)
            event = Propose(tuple([item for item in event.items if len(item[1]) <= limit]))
        # The others may commit while this node's disk hangs, so the limit on uncommitted entries is not enough.
        if log.bytes_between(log.durable, log.last_index) > self.settings.uncommitted_bytes_max:
            self._refuse("overloaded", tuple([request for request, _ in event.items]))
            return None
        return event if event.items else None

    def _append_commands(self, event: Propose) -> None:
        ids = tuple([request for request, _ in event.items])
        if self.transfer.target:
            self._refuse("transferring", ids)
            return
        size = sum([len(data) for _, data in event.items])
        if self._uncommitted_bytes and self._uncommitted_bytes + size > self.settings.uncommitted_bytes_max:
            self._refuse("overloaded", ids)
            return
        self._uncommitted_bytes += size
        first, term = self.log.last_index + 1, self.term
        self.log.extend([_new(Entry, (at, term, COMMAND, item[1])) for at, item in enumerate(event.items, first)])
        self._answers.append(Accepted(first, term, ids))
        self._broadcast()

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
                # All logs match at index 0, so no follower rejects this heartbeat.
                self._send_entries(peer, (), prev_index=0, prev_term=0, commit=0)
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
            if first <= log.last_index and (not peer.is_paused if state == PROBE else self._has_room(peer)):
                entries = log.batch(first, settings.batch_entries_max, settings.batch_bytes_max)
            elif not is_heartbeat:
                return
            self._send_entries(peer, entries, prev_index=first - 1, prev_term=prev_term, commit=self.commit_index)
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

    def _send_entries(
        self, peer: Progress, entries: tuple[Entry, ...], *, prev_index: int, prev_term: int, commit: int
    ) -> None:
        term, sender, to, round_ = self.term, self.id, peer.id, self.reads.number
        self._sends.append(_new(AppendEntries, (term, sender, to, prev_index, prev_term, commit, round_, entries)))

    def _has_room(self, peer: Progress) -> bool:
        """Whether more entries may be on their way to `peer`."""
        if not peer.inflight:
            return True
        if self.log.bytes_between(peer.match, peer.next - 1) >= self.inflight_bytes_max:
            return False
        return len(peer.inflight) < self.settings.inflight_max

    def _send_commit(self) -> None:
        """Send the new commit index to the peers, together with any unsent entries."""
        # While more entries wait for a quorum, the next entries, commit or heartbeat will carry the index.
        is_needed = self.commit_index == self.log.last_index
        for peer in self.progress.values():
            if peer.state == REPLICATE:
                self._send_append(peer, is_heartbeat=is_needed)

    def _answered_by(self, message: AppendResponse | SnapshotResponse) -> Progress | None:
        """Return the peer that answered in this term, or None. A newer term makes this node a follower."""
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
        """Handle the acknowledgement that the log of `peer` matches up to `index`."""
        if index > self.log.last_index:
            # The peer has committed entries that this leader has lost. It must not count for the next ones here.
            return
        if index > peer.match:
            self._match_rounds[peer.id] = self.reads.number
        self._advance_peer(peer, index)

    def _advance_peer(self, peer: Progress, index: int) -> None:
        """Count an acknowledgement towards the commit, and send the peer its next entries."""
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
        """Handle a rejection. If the peer has lost entries that it had acknowledged, they are sent again."""
        rejected = message.index
        kept = min(message.hint_index, rejected - 1)
        if peer.state != SNAPSHOT and kept < peer.match:
            if not self._proves_loss(peer, message):
                return
            self.losses[peer.id] = Loss(peer.match, kept)
            peer.match = 0
            peer.probe()
            peer.next = rejected + 1
        self._rewind_peer(peer, message)

    def _rewind_peer(self, peer: Progress, message: AppendResponse) -> None:
        """Go back by whole terms, using the peer's hint and this log (paper §5.3, end)."""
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

    def _proves_loss(self, peer: Progress, message: AppendResponse) -> bool:
        """Whether a rejection below `match` answers a message that left after `match` was acknowledged.

        Any other may be an old one. If it is not, the answer to the next heartbeat proves the loss.
        """
        return message.round > self._match_rounds.get(peer.id, 0)

    def _on_unreachable(self, event: Unreachable) -> None:
        """Handle lost messages to `peer`: pipelined entries must be resent."""
        if self.role is LEADER and (peer := self.progress.get(event.peer)) is not None and peer.state == REPLICATE:
            peer.probe()

    # --- Committing (paper §5.4.2)

    def _match_of(self, node: int) -> int:
        if node == self.id:
            return self.log.durable
        peer = self.progress.get(node)
        return peer.match if peer is not None else 0

    def _may_commit(self, index: int) -> bool:
        """ "Only log entries from the leader's current term are committed by counting replicas" (paper §5.4.2)."""
        return self.log.term_at(index) == self.term

    def _has_committed_in_term(self) -> bool:
        """A new leader learns the commit index only when its own first entry commits (etcd #7331, #12762)."""
        return self.commit_index >= self._term_start

    def _advance_commit(self) -> bool:
        """Commit the entries stored on a quorum. Return whether the commit index advanced."""
        configuration = self.configuration
        index = joint_index(configuration.voters, configuration.outgoing, self._match_of)
        if index <= self.commit_index or not self._may_commit(index):
            return False
        before, self.commit_index = self.commit_index, index
        if self._uncommitted_bytes:
            self._uncommitted_bytes -= sum([len(e.data) for e in self.log.between(before + 1, index)])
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

    # --- Reads and heartbeats (thesis §6.4)

    def _on_read(self, event: Read) -> None:
        # Confirmed reads wait for this node's disk, which may hang.
        if len(self._own_ready) >= self.settings.reads_max:
            self._refuse("overloaded", (event.request_id,))
        else:
            self._begin_read(event)

    def _begin_read(self, event: Read) -> None:
        if self.role is not LEADER:
            self._forward_read(event)
        elif event.lease and self._may_read_by_lease():
            self._answer_reads([(0, event.request_id)], self.commit_index)
        else:
            self._gather_read((0, event.request_id))

    def _forward_read(self, event: Read) -> None:
        """Ask the leader up to where this node must have applied the log before it may answer."""
        if not self.leader:
            self._refuse("no-leader", (event.request_id,))
            return
        if len(self._forwarded) >= self.settings.reads_max:
            # The oldest has waited longest for an answer that was lost.
            self._refuse("overloaded", (self._forwarded.pop(next(iter(self._forwarded))),))
        # The nonce is random, so that an answer to a read from before a restart cannot match.
        nonce = self.prng.next() >> 1
        self._forwarded[nonce] = event.request_id
        self._sends.append(ReadIndex(term=self.term, sender=self.id, to=self.leader, nonce=nonce))

    def _on_read_index(self, message: ReadIndex) -> None:
        """Handle a follower's read. Reject it immediately unless this node leads the follower's term."""
        if self.role is LEADER and message.term == self.term:
            self._gather_read((message.sender, message.nonce))
        else:
            self._answer_read_index(message.sender, nonce=message.nonce, index=-1)

    def _answer_read_index(self, follower: int, *, nonce: int, index: int) -> None:
        self._sends.append(ReadIndexResponse(term=self.term, sender=self.id, to=follower, nonce=nonce, index=index))

    def _on_read_index_response(self, message: ReadIndexResponse) -> None:
        request = self._forwarded.pop(message.nonce, None)
        if request is None:
            return
        if message.index < 0:
            self._refuse("no-leader", (request,))
        else:
            self._own_ready.append((message.index, (request,)))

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
                self._answer_read_index(read[0], nonce=read[1], index=-1)
            return
        reads.gathering.append(read)
        if not reads.group and self._has_committed_in_term():
            self._heartbeat()

    def _reads_may_start(self, commit_before: int) -> None:
        """Start a round for the reads that waited for the first commit of this term."""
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
                self._answer_read_index(node, nonce=request, index=index)
        if own:
            self._own_ready.append((index, tuple(own)))

    def _serve_reads(self) -> None:
        """Answer the reads for which enough has been applied; called when the effects are gathered."""
        waiting = []
        for index, requests in self._own_ready:
            if index <= self.last_applied:
                self._answers.append(ReadReady(index, requests))
            else:
                waiting.append((index, requests))
        self._own_ready = waiting

    # --- Snapshots (paper §7)

    def _on_snapshot_taken(self, event: SnapshotTaken) -> None:
        """Keep the snapshot, and discard the log below it except for entries that peers may need."""
        assert event.index <= self.last_applied, "a snapshot of what was not applied yet"
        if event.index <= self.snapshot.index:
            return
        configuration = encode_configuration(self.configuration_at(event.index))
        # The snapshot gets the term of its last entry, not the current term (d-engine #118).
        self.snapshot = Snapshot(event.index, self.log.term_at(event.index), configuration, event.data)
        self._snapshot_dirty = True
        self._forget_configurations(event.index)
        self._compact_to = self._compaction_limit(event.index)
        self._compact()

    def _compaction_limit(self, index: int) -> int:
        """The last index that may be discarded after a snapshot at `index`."""
        log, limit, wanted = self.log, index - self.settings.snapshot_trailing_entries, self._wanted_by_peers()
        limit = max(limit, log.reach_back(index, self.trailing_bytes_max))
        # Beyond this size, the newer snapshot is the shorter way for the peer.
        is_kept = log.bytes_between(wanted, index) <= max(self.refill_bytes_max, len(self.snapshot.data))
        return min(limit, wanted) if is_kept and wanted >= log.start_index else limit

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
                term=self.term,
                sender=self.id,
                to=peer.id,
                index=snapshot.index,
                snapshot_term=snapshot.term,
                offset=start,
                done=end >= len(snapshot.data),
                configuration=snapshot.configuration,
                data=snapshot.data[start:end],
            )
        )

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

    def _on_install_snapshot(self, message: InstallSnapshot) -> None:
        is_comparable = message.index <= self.commit_index and message.term >= self.term
        if is_comparable and self._finds_contradiction(message, [(message.index, message.snapshot_term)]):
            return
        if not self._hear(message.term, message.sender):
            if message.term < self.term:
                self._sends.append(self._rejection(message.sender, index=0))
            return
        if message.index <= self.commit_index:
            self._incoming = None
            self._answer_installed(message, self.commit_index)
            return
        data = self._receive_chunk(message)
        if data is not None:
            self._install_snapshot(message, data)

    def _receive_chunk(self, message: InstallSnapshot) -> Data | None:
        """Add a chunk. Return the snapshot's data once it is complete, else None."""
        incoming = self._incoming
        if incoming is None or incoming[:3] != (message.sender, message.index, message.snapshot_term):
            incoming = self._incoming = (message.sender, message.index, message.snapshot_term, self._open_buffer())
        buffer = incoming[3]
        if message.offset == len(buffer):
            buffer.extend(message.data)
            if message.done:
                self._incoming = None
                return self._data_in(buffer)
        answer = SnapshotResponse(
            term=self.term, sender=self.id, to=message.sender, index=message.index, offset=len(buffer)
        )
        self._sends.append(answer)
        return None

    def _open_buffer(self) -> Any:
        """Takes the chunks of a snapshot by `extend`, and has a length."""
        return bytearray()

    def _data_in(self, buffer: Any) -> Data:
        return bytes(buffer)

    def _install_snapshot(self, message: InstallSnapshot, data: Data) -> None:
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
        """Acknowledge the log up to `index`, once it is durable."""
        self._send_when_durable(self._acknowledgement(message.sender, index=index))

    # --- Membership (paper §6, thesis §4)

    def _on_change_membership(self, event: ChangeMembership) -> None:
        ids = (event.request_id,)
        reason = self._why_no_change()
        if reason is not None:
            self._refuse(reason, ids)
            return
        try:
            configuration = change(self.configuration, event.voters, event.learners, event.transition)
        except ConfigurationError:
            self._refuse("invalid-change", ids)
            return
        if configuration == self.configuration:
            self._answers.append(Changed(event.request_id))
            return
        self._append_change(configuration, event.request_id)

    def _on_leave_joint(self, event: LeaveJoint) -> None:
        ids = (event.request_id,)
        reason = self._why_no_change()
        if reason is None and not self.configuration.is_joint:
            reason = "invalid-change"
        if reason is not None:
            self._refuse(reason, ids)
            return
        self._append_change(self.configuration.left(), event.request_id)

    def _append_change(self, configuration: Configuration, request_id: int) -> None:
        index = self.log.last_index + 1
        self._change_request = (index, request_id)
        self._append_configuration(configuration, encode_configuration(configuration))

    def _append_configuration(self, configuration: Configuration, data: bytes) -> None:
        index = self.log.last_index + 1
        self.log.append(Entry(index, self.term, CONFIGURATION, data))
        self._configuration_appended(index, configuration)
        self._broadcast()

    def _why_no_change(self) -> Reason | None:
        """The reason for refusing a change of members now, or None."""
        if self.role is not LEADER:
            return "not-leader" if self.leader else "no-leader"
        if self.transfer.target:
            return "transferring"
        if self._is_change_pending():
            return "change-pending"
        if not self._has_barrier():
            return "no-commit-in-term"
        return None

    def _is_change_pending(self) -> bool:
        """Only one change may be under way, else majorities need not overlap (thesis §4.1)."""
        return self.configuration_index > self.commit_index

    def _has_barrier(self) -> bool:
        """A leader must have committed in its term before it changes the members.

        Else two leaders can each change a configuration that the other's majority never saw (Ongaro, "bug in
        single-server membership changes", raft-dev, 2015).
        """
        return self._has_committed_in_term()

    def _configuration_appended(self, index: int, configuration: Configuration) -> None:
        """A configuration is in force as soon as it is in the log, committed or not (paper §6)."""
        self._configurations.append((index, configuration))
        self.configuration_index, self.configuration = index, configuration
        self._members_changed()

    def _configurations_truncated(self, first: int) -> None:
        """Drop the configurations of the removed entries from `first` on."""
        if self._configurations[-1][0] >= first:
            while self._configurations[-1][0] >= first:
                self._configurations.pop()
            self.configuration_index, self.configuration = self._configurations[-1]
            self._members_changed()

    def _members_changed(self) -> None:
        """Keep a `Progress` for each other member, in the order of their ids."""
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

    def _configuration_committed(self) -> None:
        """Once the latest configuration commits: reply, exit joint consensus, or leave if no longer a member."""
        configuration = self.configuration
        if configuration.is_joint:
            if configuration.auto_leave:
                request = self._change_request
                left = configuration.left()
                self._append_configuration(left, encode_configuration(left))
                if request is not None:
                    self._change_request = (self.configuration_index, request[1])
                return
        elif not self._may_lead(configuration):
            # "The leader steps down once it has committed the Cnew log entry" (paper §6).
            self._answer_change()
            self._resign()
            return
        self._answer_change()

    def _may_lead(self, configuration: Configuration) -> bool:
        """Only voters lead; a leader that became a learner steps down, like one that was removed."""
        return self.id in configuration.voters

    def _answer_change(self) -> None:
        if self._change_request is not None and self._change_request[0] <= self.commit_index:
            self._answers.append(Changed(self._change_request[1]))
            self._change_request = None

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
            self._sends.append(TimeoutNow(term=self.term, sender=self.id, to=peer.id))

    def _end_transfer(self, reason: Reason) -> None:
        """Abort the transfer, so that proposals are accepted again (hashicorp/raft #696 is what happens otherwise)."""
        self._refuse(reason, (self.transfer.end(),))
        self._set_deadline()


def _merged(earlier: Message, later: Message) -> AppendResponse | None:
    """One answer that tells a leader as much as these two; None if there is none."""
    if type(earlier) is not AppendResponse or type(later) is not AppendResponse or earlier[:4] != later[:4]:
        return None
    if not later.success:
        return later
    return later._replace(index=max(earlier.index, later.index), round=max(earlier.round, later.round))


Node._handlers = {
    AppendEntries: Node._on_append_entries,
    AppendResponse: Node._on_append_response,
    RequestVote: Node._on_request_vote,
    VoteResponse: Node._on_vote_response,
    InstallSnapshot: Node._on_install_snapshot,
    SnapshotResponse: Node._on_snapshot_response,
    TimeoutNow: Node._on_timeout_now,
    ReadIndex: Node._on_read_index,
    ReadIndexResponse: Node._on_read_index_response,
    Tick: Node._on_tick,
    Propose: Node._on_propose,
    Read: Node._on_read,
    Persisted: Node._on_persisted,
    SnapshotTaken: Node._on_snapshot_taken,
    ChangeMembership: Node._on_change_membership,
    LeaveJoint: Node._on_leave_joint,
    TransferLeadership: Node._on_transfer,
    Campaign: Node._on_campaign,
    ForgetLeader: Node._on_forget_leader,
    Unreachable: Node._on_unreachable,
}
