"""Runs a `core` node on Trio, with its timer, disk, state machine and clients.

Only `work` feeds the core. It never yields and never runs twice at once, so there is no other order of events than that
in which they were fed (hashicorp/raft #695 is what comes of two). The runner's own task calls it for whatever is
queued. The disk and the network call it directly, which saves each step of a commit a turn of the loop.
"""

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Final, Protocol

import trio

from host.api import HostError, OutcomeUnknown
from quartet_raft.applier import Applier
from quartet_raft.callers import Callers
from quartet_raft.clock import Clock
from quartet_raft.comparison import Comparison
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Effects, Persist, Role, Status
from quartet_raft.core.inputs import (
    AUTO,
    Campaign,
    ChangeMembership,
    Input,
    Persisted,
    Read,
    Tick,
    TransferLeadership,
    Unreachable,
)
from quartet_raft.core.messages import COMMAND, InstallSnapshot, Message
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.sessions import COMMAND_HEAD_BYTES, Sessions
from quartet_raft.core.settings import Settings
from quartet_raft.disk_task import DiskWriter
from quartet_raft.inbox import Inbox
from quartet_raft.paced_node import PacedNode
from quartet_raft.requests import Applied, BatchCall, Call, Outcome, Sink, Timeouts, reading
from quartet_raft.snapshot_task import Snapshotter, restore_machine
from quartet_raft.storage import Storage, StorageFailed

PASS_INPUTS: Final = 128
"""The number of inputs processed before yielding to other tasks."""

_TICK: Final = Tick()


class Transport(Protocol):
    """Where messages go. Nothing here waits: a message that cannot go now may be lost."""

    def send(self, message: Message) -> None: ...

    def flush(self) -> None: ...


class Observer(Protocol):
    """Sees every input after its effects were carried out."""

    def fed(self, node: Node, now_us: int, event: Input, effects: Effects) -> None: ...


class NodeStopped(HostError):
    """The node is not running."""


class LogContradicted(StorageFailed):
    """The leader lacks an entry that is committed on this node."""


class NodeRunner:
    """One running node. All methods but `run` may be called by any task of the loop; none but the async ones waits."""

    def __init__(
        self,
        settings: Settings,
        storage: Storage,
        durable: Durable,
        transport: Transport,
        machine: Sessions,
        *,
        seed: int,
        clock: Clock,
        snapshot_every: int = 10_000,
        observer: Observer | None = None,
        threads: trio.CapacityLimiter | None = None,
        member: int = 0,
        in_background: bool = False,
        node_class: type[Node] = Node,
        snapshot_bytes: int = 0,
        comparison: Comparison | None = None,
    ) -> None:
        """A node that starts from `durable`, which is what `storage` holds.

        `snapshot_every` entries or `snapshot_bytes` (0 is no limit) start a snapshot. `member` is the node's id in the
        group when that is not the number of the storage. `in_background` takes snapshots while the node goes on, as
        large ones need, and notes what was applied for the next start; when exactly is then up to the disk.
        A `PacedNode` needs a `comparison`.
        """
        self.clock = clock
        self.node = node = node_class(member or storage.node, settings, durable, Prng(seed), clock.read())
        self.machine = machine
        self.storage = storage
        self.started = False
        self.results: list[bytes] = []
        """The state machine's results for the entries of the last input, for an observer."""
        self.persisted = 0
        """The token of the last durable write. The disk has work while it is below `node.token`."""
        self.inbox = Inbox()
        self.on_status: list[Callable[[Status], None]] = []
        """Each is called when the role, term, leader or configuration changes."""
        self.snapshots = Snapshotter(
            node, machine, storage, self._post, snapshot_every, snapshot_bytes, in_background, threads
        )
        self._transport = transport
        self._observer = observer
        self._in_background = in_background
        self._callers = Callers()
        self.comparison = comparison
        self.applier: Applier | None = None
        if isinstance(node, PacedNode):
            assert comparison is not None
            node.open_loader = machine.open_loader
            self.applier = Applier(node, machine, self._callers, comparison, lambda: self._give_signs_of_life(node))
            self.snapshots.busy = self.applier.busy
        self._timeouts = Timeouts()
        self._disk = DiskWriter(storage, self._on_persisted)
        self._persists: list[Persist] = []
        self._idle = trio.lowlevel.ParkingLot()
        self._timer = trio.CancelScope()
        self._timer_us = 0
        self._is_paused = self._is_parked = self._is_working = self._was_leader = False
        self._failure: Exception | None = None
        self._found_last = node.log.last_index
        node.recall_commit(*storage.applied)
        self.machine.restore(b"")

    @property
    def id(self) -> int:
        """The node's number."""
        return self.node.id

    @property
    def is_withdrawn(self) -> bool:
        """Whether this node's state is proven wrong. It then sends no snapshot and refuses clients of the peer port."""
        return self.comparison is not None and self.comparison.is_proven_wrong

    @property
    def has_unapplied_writes(self) -> bool:
        """Whether the disk holds commands that may be committed, although the state machine does not have them.

        That is so after a restart, and without a leader. A stale read must not claim that something is missing then.
        """
        node, applied = self.node, self.machine.applied_index
        log = node.log
        last = min(self._found_last, log.durable) if node.leader else log.durable
        return applied < min(last, log.start_index) or any(
            entry.kind == COMMAND and len(entry.data) >= COMMAND_HEAD_BYTES
            for entry in map(log.entry, range(applied + 1, last + 1))
        )

    # --- Running

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run the node until cancelled. Whoever waits then learns that the outcome is unknown.

        Raises:
            StorageFailed: the disk took nothing more. What it holds is what the node had promised; start it anew.
            LogContradicted: the group has lost entries that are committed here.
        """
        async with trio.open_nursery() as nursery:
            self.started = True
            try:
                nursery.start_soon(self._disk.run, nursery)
                nursery.start_soon(self._run_timer)
                nursery.start_soon(self._timeouts.run)
                if self.applier is not None:
                    nursery.start_soon(self.applier.run, self.work)
                if self._in_background:
                    nursery.start_soon(self.snapshots.run)
                    nursery.start_soon(self._disk.run_notes, self.node)
                task_status.started()
                await self._run_core()
            finally:
                self.started = False
                if self._in_background:
                    self._disk.note_applied(self.node)
                self._disk.close()
                self._callers.abandon(self.node.leader)

    async def _run_core(self) -> None:
        # A new node restores its snapshot, and applies what it knows to be committed, with its first input.
        self._feed(_TICK)
        if self.applier is not None:
            self.applier.apply_slice(math.inf)
        while True:
            self.work()
            if self._failure is not None:
                raise self._failure
            if (self.inbox.events or self._callers.queued) and not self._is_paused:
                await trio.lowlevel.checkpoint()
            else:
                self._is_parked = True
                await self._idle.park()

    async def _run_timer(self) -> None:
        """Wake the core at its deadline. Most inputs put the deadline off, and the timer then just rings early."""
        while True:
            self._timer_us = self.clock.true_us(self.node.deadline_us)
            with trio.move_on_after(self.clock.seconds_until(self.node.deadline_us)) as self._timer:
                await trio.sleep_forever()
            self.work()
            if self._is_paused or self._failure is not None:
                self._timer_us = 1 << 63
                with trio.CancelScope() as self._timer:
                    await trio.sleep_forever()

    # --- Inputs

    def receive(self, message: Message) -> None:
        """Take a message of a peer; lost when too many wait."""
        self.inbox.add_message(message)
        self._wake()

    def receive_now(self, messages: list[Message]) -> None:
        """Take messages of a peer, and handle them before returning if the node can."""
        for message in messages:
            self.inbox.add_message(message)
        self.work()

    def unreachable(self, peer: int) -> None:
        """The transport lost messages to a peer."""
        self._post(Unreachable(peer))

    def campaign(self) -> None:
        """Stand for election now."""
        self._post(Campaign())

    def take_snapshot(self) -> None:
        """Snapshot the applied state if anything was applied since the last snapshot."""
        self.snapshots.take()

    def pause(self) -> None:
        """Pause, like a stopped process or a long garbage collection. Inputs are queued meanwhile."""
        self._is_paused = True

    def resume(self) -> None:
        """Go on after `pause`."""
        self._is_paused = False
        self._wake()

    def reset_timer(self) -> None:
        """Ask the clock again how far away the node's deadline is."""
        self._timer.cancel(reason="the clock has changed")

    @property
    def is_paused(self) -> bool:
        """Whether the node is paused."""
        return self._is_paused

    def submit(self, command: bytes, sink: Sink, tag: int) -> None:
        """Submit a command; `sink` is notified once. Commands pending at the same time are batched."""
        self._queue(command, sink, tag)
        self._wake()

    def submit_all(self, commands: Iterable[tuple[int, bytes]], sink: Sink) -> None:
        """`submit` for each pair of a tag and a command."""
        queue, bytes_max = self._callers.queue, self.node.settings.entry_bytes_max
        for tag, command in commands:
            if not (self.started and len(command) <= bytes_max and queue(command, sink, tag)):
                self._queue(command, sink, tag)  # It says why not.
        self._wake()

    def _queue(self, command: bytes, sink: Sink, tag: int) -> None:
        if not self.started:
            sink(tag, Outcome.REFUSED, 0, "no-leader", 0)
        elif len(command) > self.node.settings.entry_bytes_max:
            sink(tag, Outcome.REFUSED, 0, "too-large", 0)
        elif not self._callers.queue(command, sink, tag):
            sink(tag, Outcome.REFUSED, 0, "overloaded", self.node.leader)

    async def propose(self, command: bytes, timeout_s: float) -> Applied:
        """Have a command applied and wait for its result. Raises NotTaken, OutcomeUnknown."""
        return await self.propose_all((command,), timeout_s)

    async def propose_all(self, commands: Sequence[bytes], timeout_s: float) -> Applied:
        """`propose` for commands in a row, with the result of the last. NotTaken means that none was taken."""
        await trio.lowlevel.checkpoint_if_cancelled()
        node, is_batch = self.node, len(commands) > 1
        call = BatchCall(len(commands)) if is_batch else Call()
        for command in commands:
            self._queue(command, call.finish, 0)
        if is_batch or (self._callers.was_alone and self._was_leader and node.commit_index == node.log.last_index):
            self.work()  # A batch or a lone writer need not wait a turn of the loop for other commands.
        else:
            self._wake()
        return await self._timeouts.wait(call, timeout_s)

    async def read(self, query: bytes, timeout_s: float, *, lease: bool = False, repeat_s: float = math.inf) -> Applied:
        """Serve a linearizable read from here. It asks again after `repeat_s`, then after twice that, and so on.

        Raises NotTaken, MachineError; OutcomeUnknown means only: no answer.
        """
        machine = self.machine
        call = Call(lambda: machine.read(query))
        while True:
            self._post(Read(self._register(call.finish), lease))
            try:
                return await self._timeouts.wait(call, min(timeout_s, repeat_s))
            except OutcomeUnknown:
                if call.is_done or timeout_s <= repeat_s:
                    raise
                timeout_s, repeat_s = timeout_s - repeat_s, 2 * repeat_s

    def read_into(self, query: bytes, sink: Sink, tag: int) -> None:
        """Like `read`, for callers with many concurrent reads: `sink` gets the result. Raises NodeStopped."""
        self._post(Read(self._register(reading(self.machine, query, sink), tag), False))

    async def change_members(
        self, voters: tuple[int, ...], learners: tuple[int, ...], timeout_s: float, transition: int = AUTO
    ) -> None:
        """Make these the members. Raises NotTaken, OutcomeUnknown."""
        await trio.lowlevel.checkpoint_if_cancelled()
        call = Call()
        self._post(ChangeMembership(self._register(call.finish), transition, voters, learners))
        await self._timeouts.wait(call, timeout_s)

    async def transfer(self, target: int, timeout_s: float) -> None:
        """Hand the leadership over. Raises NotTaken, OutcomeUnknown."""
        await trio.lowlevel.checkpoint_if_cancelled()
        call = Call()
        self._post(TransferLeadership(self._register(call.finish), target))
        await self._timeouts.wait(call, timeout_s)

    def _register(self, sink: Sink, tag: int = 0) -> int:
        if not self.started:
            raise NodeStopped(f"node {self.id} is not running")
        return self._callers.register(sink, tag)

    def _post(self, event: Input) -> None:
        self.inbox.add(event)
        self._wake()

    def _wake(self) -> None:
        if self._is_parked and not self._is_working:
            self._is_parked = False
            self._idle.unpark()

    def _on_persisted(self, token: int) -> None:
        self.persisted = token
        self.inbox.add(Persisted(token))
        self.work()

    # --- The core

    def work(self) -> None:
        """Feed the core one pass of what waits. Never raises: an error ends `run` instead."""
        if self._is_working or self._is_paused or not self.started or self._failure is not None:
            return
        self._is_working = True
        node = self.node
        applied = node.last_applied
        snapshot = node.snapshot
        try:
            persisted = self.persisted
            self._pass()
            if self.persisted != persisted:
                self._pass()  # The disk has already answered.
            # The leader waits for a follower's disk, but not for its state machine. So `apply` comes last.
            if self.applier is not None:
                self.applier.apply_slice()
            if node.last_applied != applied or node.snapshot is not snapshot:
                self.snapshots.start_if_due()
        except Exception as error:
            self._failure = error
        finally:
            self._is_working = False
        if self.inbox.events or self._callers.queued or self._failure is not None:
            self._wake()

    def _pass(self) -> None:
        node = self.node
        inbox = self.inbox
        clock = self.clock
        fed_us = node.now_us
        for _ in range(min(len(inbox.events), PASS_INPUTS)):
            self._feed(inbox.take())
        if self._callers.queued:
            self._feed(self._callers.next_proposal())
        deadline_us = node.deadline_us
        if (node.now_us if node.now_us > fed_us else clock.read()) >= deadline_us:
            self._feed(_TICK)
            deadline_us = node.deadline_us
        self._transport.flush()
        if self._persists and self._may_write():
            persists = self._persists
            self._persists = []
            if self._in_background and len(persists) == len(persists[0].entries) == 1 and not inbox.events:
                self._disk.write_and_wait(persists)
            else:
                self._disk.write(persists)
        if clock.true_us(deadline_us) < self._timer_us:
            self._timer.cancel(reason="the deadline is earlier")

    def _may_write(self) -> bool:
        """While a snapshot or `apply` cannot keep up, the log waits for it as for a slow disk, and so do writers."""
        return not (self.snapshots.is_overdue or (self.applier and self.applier.is_overdue))

    def _give_signs_of_life(self, node: PacedNode) -> None:
        for message in node.signs_of_life():
            self._transport.send(message)
        self._transport.flush()

    def _feed(self, event: Input) -> None:
        node, now = self.node, self.clock.read()
        effects = node.handle(now, event)
        self._execute(effects)
        if self._observer is not None:
            self._observer.fed(node, now, event, effects)
        if (found := node.contradiction) is not None:
            raise LogContradicted(
                f"entry {found.index} is committed on node {number_of(node.id)}, but its leader, node "
                f"{number_of(found.leader)}, has another: disks of the group lost acknowledged writes, or went back to "
                f"an older copy. Only {self.storage.folder} may still hold them. Move it away, and the group refills "
                "this node"
            )

    def _execute(self, effects: Effects) -> None:
        persist, send, restore, apply, answers, status = effects
        machine = self.machine
        if persist is not None:
            self._persists.append(persist)
        for message in send:
            if not (type(message) is InstallSnapshot and self.is_withdrawn):
                self._transport.send(message)
        if restore is not None:
            with self.snapshots.busy:
                restore_machine(machine, restore)
            if self.comparison is not None:
                self.comparison.note_restore()
            if not restore.data:
                # The empty machine of a new group does not say at which index it stands.
                machine.applied_index = restore.index
        self.results = [machine.apply(entry) for entry in apply] if apply else []
        if apply:
            self._callers.applied(apply, self.results, self.node.leader)
        for answer in answers:
            self._callers.answer(answer, machine.applied_index)
        if status is not None:
            is_leader = status.role is Role.LEADER
            if self._was_leader and not is_leader:
                if self.applier is not None:
                    self.applier.apply_slice()
                self._callers.abandon_waiting(self.node.leader)
            self._was_leader = is_leader
            for listener in self.on_status:
                listener(status)
