"""The simulated world: delivers events to nodes and carries out their effects.

Order is by (time, sequence): two events at one time happen in the order in which they were put into the heap.
"""

import hashlib
import struct
from collections.abc import Sequence
from heapq import heappop, heappush
from typing import Any, Final

from plugins.raft.sim import rules
from plugins.raft.sim.clients import Caller, Client
from plugins.raft.sim.disk import Disk
from plugins.raft.sim.environment import Handler
from plugins.raft.sim.faults import ON_A_NODE, do_fault
from plugins.raft.sim.history import Seen
from plugins.raft.sim.invariants import Invariants
from plugins.raft.sim.machine import Machine
from plugins.raft.sim.network import Network
from plugins.raft.sim.oracle import Oracle
from plugins.raft.sim.outcome import Outcome
from plugins.raft.sim.plan import MS, Fault, FaultKind, Plan
from plugins.raft.sim.recovery import check_end
from plugins.raft.sim.spec import Spec
from plugins.raft.sim.violation import Violation
from quartet_raft.core.codec import encode
from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.effects import Answer, Changed, Effects, Persist, Role
from quartet_raft.core.inputs import (
    Input,
    Persisted,
    SnapshotTaken,
    Tick,
)
from quartet_raft.core.messages import Entry, Message, Snapshot
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.settings import NEVER_US

LEADER: Final = Role.LEADER
_TICK: Final = Tick()
_STAMP: Final = struct.Struct("<qB")


class World:
    """One run of a plan. `run` goes to the end; `step` goes one event."""

    is_wide = False
    """Which plans this class runs; `soak.world_of` picks the class."""
    clients: Sequence[Caller]

    def __init__(self, plan: Plan, *, spec: bool = True) -> None:
        """`spec` validates each step by the TLA+ specification. Raises ValueError for a plan that has problems."""
        if problems := plan.problems():
            raise ValueError("; ".join(problems))
        if plan.is_wide != self.is_wide:
            raise ValueError("a wide plan runs only in the wide world: use `quartet raft sim --link`")
        self.now = 0
        self.events = 0
        self.end_us = (plan.duration_ms + plan.settle_ms) * MS
        self._heap: list[tuple[int, int, Handler, int, Any]] = []
        self._sequence = 0
        self._hash = hashlib.sha256()
        """The hash of what the nodes were fed."""
        self.plan = plan
        self.settings = plan.settings()
        self.node_class = rules.node_class(plan.rule, plan.node_version)
        self._checks_sent = plan.node_version > rules.FIRST_NODE_VERSION  # Released links keep their violations.
        self.elections = 0
        self.operations = 0
        self.heal_us = plan.duration_ms * MS
        self.answered_index = 0
        self.history: list[Seen] = []
        self.spec = Spec() if spec else None
        self.spec_steps = 0
        """Steps that the specification explained."""
        self.oracle = Oracle()
        self.oracle.deduplicates = plan.rule != "sessions"
        self._prng = Prng(plan.seed)
        self.network = Network(plan, self._prng.split())
        self._first = Durable.first(Configuration(tuple(range(1, plan.voters + 1))))
        contents = [self._first if 1 <= n <= plan.voters else Durable.empty() for n in range(plan.nodes + 1)]
        disks = [Disk(durable, self._prng.split()) for durable in contents]
        self.machines = [Machine(n, disk) for n, disk in enumerate(disks)]
        self.disks = dict(enumerate(disks))
        """By member."""
        self.invariants = Invariants(self.disks, self.machines)
        self._populate()
        for client in self.clients:
            self.wake_client(client.number, client.prng.below(plan.think_ms * MS), client.attempt)
        for fault in plan.faults:
            self.put(fault.at_us, self._on_fault, 0, fault)
        self.put(self.heal_us, self._on_fault, 0, None)

    def _populate(self) -> None:
        """Start the nodes and their clients."""
        self.clients = [Client(n, self, self._prng.split()) for n in range(self.plan.clients)]
        for machine in self.machines[1:]:
            self.start(machine)

    def put(self, at: int, handler: Handler, target: int, payload: Any = None) -> None:
        """Call `handler(target, payload)` at the true time `at`."""
        self._sequence += 1
        heappush(self._heap, (at, self._sequence, handler, target, payload))

    def step(self) -> bool:
        """Take the next event; False when the run is at its end. Raises Violation."""
        heap = self._heap
        if not heap or heap[0][0] > self.end_us:
            return False
        self.now, _, handler, target, payload = heappop(heap)
        self.events += 1
        handler(target, payload)
        return True

    def run(self) -> Outcome:
        """Go to the end, or to the first violation."""
        step = self.step
        try:
            while step():
                pass
            self.now = self.end_us
            self.check_end()
        except Violation as violation:
            return self.outcome(violation.name, violation.detail)
        except AssertionError as error:
            return self.outcome("Assertion", str(error))
        except Exception as error:  # A soak must name the run. `sim --trace` shows the traceback.
            return self.outcome("Exception", repr(error))
        return self.outcome("", "")

    def check_end(self) -> None:
        """Make the final checks. Raises Violation."""
        check_end(self)

    def outcome(self, name: str, detail: str) -> Outcome:
        """The run's result so far; `name` and `detail` describe the violation, or are "" if there is none."""
        committed = len(self.oracle.entries)
        return Outcome(
            name, detail, self.now, self.events, self.elections, committed, self.operations, self._hash.hexdigest()
        )

    # --- Nodes

    def feed(self, machine: Machine, event: Input) -> None:
        """Feed an input to a node, check the step and execute its effects."""
        node = machine.node
        if node is None:
            return
        self._hash.update(_STAMP.pack(self.now, machine.id) + encode(event))
        clock_us = machine.clock(self.now)
        effects = node.handle(clock_us, event)
        if self.is_noted:
            self._note_input(machine.id, clock_us, event, effects)
        persist, sends, restore, applied, answers, status = effects
        if restore is not None:
            self._restored(machine, restore)
        self.invariants.check(machine, node, effects)
        if sends and self._checks_sent:
            self.invariants.check_sent(node.id, sends)
        if event is _TICK:
            self.invariants.check_tick(machine, node)
        if (spec := self.spec) is not None:
            self.spec_steps += 1
            spec.step(node.id, event, node)
            if sends:
                spec.sent(node.id, sends)
        if persist is not None:
            self._write(machine, persist)
            if machine.node is None:
                return
        if sends:
            self._send(machine.id, sends)
        if applied:
            self._applied(machine, applied)
        if answers:
            self._answered(machine, answers)
        if status is not None:
            self._status_changed(machine, node)
        if status is not None or node.role is LEADER or event is _TICK:
            self.set_timer(machine)

    def _status_changed(self, machine: Machine, node: Node) -> None:
        if node.role is LEADER:
            self.elections += 1

    def set_timer(self, machine: Machine) -> None:
        """Tick a node when it next wants to be."""
        node = machine.node
        if node is None:
            return
        deadline = node.deadline_us
        if deadline == NEVER_US:
            machine.tick_at = 0
            return
        at = machine.true_time(deadline)
        if at != machine.tick_at and (machine.tick_at <= self.now or at < machine.tick_at):
            machine.tick_at = at = max(at, self.now)
            self.put(at, self._on_tick, machine.id, machine.incarnation)

    def start(self, machine: Machine) -> None:
        """Start a node from its disk."""
        durable, seed, clock_us = machine.disk.recover(), self._prng.next(), machine.clock(self.now)
        node = self.node_class(machine.member, self.settings, durable, Prng(seed), clock_us)
        self._prepare(machine, node)
        if self.is_noted:
            self._note_start(machine.id, clock_us, durable, seed)
        machine.started(node)
        machine.tick_at = 0
        if self.spec is not None:
            self.spec.started(node.id, node, machine.disk.entries)
        self.feed(machine, _TICK)

    def _prepare(self, machine: Machine, node: Node) -> None:
        """Tell a new node what its machine knows beside the log."""

    def restart(self, machine: Machine) -> None:
        """Start a node that is down, if its disk is well. One that lost its disk never comes back as who it was."""
        if machine.disk.is_damaged and self.plan.rule == "lost-disk-new-member":
            machine.disk.replace(self._first)
        if machine.node is None and not machine.disk.is_damaged:
            self.start(machine)

    def stop(self, machine: Machine) -> None:
        """Stop a node as a crash does."""
        if self.is_noted and machine.node is not None:
            self._note_stop(machine.id)
        machine.stopped()
        self.invariants.check_disk(machine.member, machine.disk)

    def _restore(self, machine: Machine, snapshot: Snapshot) -> None:
        self.oracle.check_snapshot(snapshot.index, snapshot.data[:], machine.id)

    def _restored(self, machine: Machine, snapshot: Snapshot) -> None:
        self._restore(machine, snapshot)
        machine.applied = snapshot.index
        machine.waiting = {index: known for index, known in machine.waiting.items() if index > snapshot.index}

    def _applied(self, machine: Machine, entries: tuple[Entry, ...]) -> None:
        for entry in entries:
            result = self._apply(machine, entry)
            if known := machine.waiting.pop(entry.index, None):
                term, client_number, attempt = known
                client = self.clients[client_number]
                if client.attempt == attempt:
                    if term == entry.term:
                        client.applied(entry.index, result, entry.data)
                    else:
                        client.lost()
        every = self.plan.snapshot_every
        if every and machine.node is not None and machine.applied - machine.node.snapshot.index >= every:
            self.take_snapshot(machine)

    def _apply(self, machine: Machine, entry: Entry) -> bytes:
        self.oracle.apply(entry, machine.id)
        return self.oracle.results[entry.index]

    def take_snapshot(self, machine: Machine) -> None:
        """Make a node take a snapshot of its applied state."""
        index = machine.applied
        if machine.node is not None and index:
            self.feed(machine, SnapshotTaken(index, self.oracle.snapshot(index)))

    def _answered(self, machine: Machine, answers: tuple[Answer, ...]) -> None:
        for answer in answers:
            if isinstance(answer, Changed):
                continue
            for request in answer.request_ids:
                if request < 0:
                    continue
                client = self.clients[request >> 32]
                if client.attempt == request & 0xFFFFFFFF:
                    client.answered(machine.id, answer)

    # --- Network

    def _send(self, sender: int, messages: tuple[Message, ...]) -> None:
        row = self.network.links[sender]
        takes_us = []
        for message in messages:
            to = number_of(message.to)
            stream = row[to]
            delays = () if stream is None else self.network.delays(stream)
            for delay in delays:
                self.put(self.now + delay, self._on_message, to, message)
            takes_us.append(delays[0] if delays else -1)
        if self.is_noted:
            self._note_sent(takes_us)

    # --- For a subclass that takes down what happens

    is_noted = False
    """Whether the methods below are called."""

    def _note_start(self, number: int, clock_us: int, durable: Durable, seed: int) -> None: ...

    def _note_stop(self, number: int) -> None: ...

    def _note_input(self, number: int, clock_us: int, event: Input, effects: Effects) -> None: ...

    def _note_sent(self, takes_us: list[int]) -> None: ...

    def _on_message(self, target: int, message: Message) -> None:
        machine = self.machines[target]
        if self.now < machine.paused_until:
            self.put(machine.paused_until, self._on_message, target, message)
        elif message.to == machine.member:
            self.feed(machine, message)

    # --- Disk and clock

    def _write(self, machine: Machine, persist: Persist) -> None:
        disk = machine.disk
        if disk.is_full:
            # The write fails, so the node stops: it must not go on from what it could not keep.
            self.stop(machine)
            return
        disk.queue.append(persist)
        if not disk.syncing:
            self._sync(machine)

    def _sync(self, machine: Machine) -> None:
        disk = machine.disk
        disk.syncing = len(disk.queue)
        delay = disk.slow_us or 20 + disk.prng.below(self.plan.fsync_max_us)
        self.put(self.now + delay, self._on_synced, machine.id, machine.incarnation)

    def _on_synced(self, target: int, incarnation: int) -> None:
        machine = self.machines[target]
        if incarnation != machine.incarnation:
            return
        if self.now < machine.paused_until:
            self.put(machine.paused_until, self._on_synced, target, incarnation)
            return
        disk = machine.disk
        token = disk.synced()
        self.invariants.check_disk(machine.member, disk)
        if disk.queue:
            self._sync(machine)
        self.feed(machine, Persisted(token))

    def _on_tick(self, target: int, incarnation: int) -> None:
        machine = self.machines[target]
        if incarnation != machine.incarnation or machine.tick_at != self.now:
            return
        if self.now < machine.paused_until:
            machine.tick_at = machine.paused_until
            self.put(machine.paused_until, self._on_tick, target, incarnation)
            return
        node = machine.node
        if node is None:
            return
        machine.tick_at = 0
        if node.deadline_us > machine.clock(self.now):
            self.set_timer(machine)  # the deadline moved on meanwhile, as it does with every heartbeat
        else:
            self.feed(machine, _TICK)

    # --- Clients

    def wake_client(self, number: int, at: int, attempt: int) -> None:
        """Wake a client at `at`, unless it is at another attempt by then."""
        self.put(at, self._on_client, number, attempt)

    def _on_client(self, number: int, attempt: int) -> None:
        client = self.clients[number]
        if client.attempt == attempt:
            if client.is_asking:
                client.timed_out()
            else:
                client.wake()

    # --- Faults

    def leader(self) -> int:
        """The leader with the highest term; 0 if none."""
        return max((m.led_term, m.id) for m in self.machines)[1] if any(m.led_term for m in self.machines) else 0

    def _on_fault(self, _: int, fault: Fault | None) -> None:
        if fault is None:
            self._heal()
            return
        if self.now >= self.heal_us:
            return
        a = fault.a
        if not a and fault.kind in ON_A_NODE:
            a = self.leader()
            if not a:
                return
        self._inject(fault.kind, a, fault.b)

    def _inject(self, kind: FaultKind, a: int, b: int) -> None:
        do_fault(self, kind, a, b)

    def _heal(self) -> None:
        """Everything is well again: links, disks with room, and all nodes whose disk is not damaged."""
        self.network.perfect()
        for machine in self.machines[1:]:
            machine.disk.is_full = False
            machine.disk.slow_us = 0
            machine.paused_until = min(machine.paused_until, self.now)
            self.restart(machine)
