"""Runs the lab's nodes in simulated time from a step of a replay, carries out actions on them, and records the steps.

Events wait in a heap, ordered by time and sequence number. All randomness comes from one seed.
"""

from collections import deque
from collections.abc import Iterable
from heapq import heappop, heappush
from typing import Any, Final

from pydantic_core import to_json

from plugins.raft.kv_client import command_of
from plugins.raft.lab import actions
from plugins.raft.lab.links import LOST, Link, Links
from plugins.raft.lab.recording import serialization
from plugins.raft.lab.recording.recording import (
    BOOT,
    INPUT,
    MARK,
    STOP,
    RecordedNode,
    Recording,
    Segment,
    Step,
    chained,
    encode_boot,
)
from plugins.raft.lab.recording.replay import carry_out
from plugins.raft.lab.recording.replay_documents import ReplayScene
from plugins.raft.lab.view.events import LabEvent
from plugins.raft.lab.view.state_document import Look
from plugins.raft.sim.disk import Disk
from plugins.raft.sim.machine import Machine
from quartet_raft.core.codec import encode
from quartet_raft.core.effects import Effects, ReadReady, Role
from quartet_raft.core.inputs import Campaign, Input, Persisted, Propose, Read, SnapshotTaken, Tick, TransferLeadership
from quartet_raft.core.kv import KeyValue, Operation
from quartet_raft.core.messages import Message
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.settings import NEVER_US, Settings

STEPS_MAX: Final = 10_000
"""Steps of a branch; it ends there, however much time is left."""
INBOX_MAX: Final = 8192
"""The most inputs queued for a paused node; further inputs are dropped, as in the live lab."""
FSYNC_US: Final = 500
SNAPSHOT_EVERY: Final = 200
USUAL: Final = Link()

_FULL_DISK: Final = ("No space left on device", "is full")
"""How the reason of a node ends that a full disk has stopped, in the live lab too."""
_TICK: Final = Tick()
_MESSAGE, _TIMER, _SYNCED, _WRITTEN, _ORDER = range(5)


class Impossible(Exception):
    """The requested action is impossible in a branch; the message gives the reason."""


class SimulatedLab:
    """Continues with the nodes as a replay left them."""

    def __init__(
        self, scene: ReplayScene, under_way: list[tuple[int, Message]], seed: int, usual: Link = USUAL
    ) -> None:
        replay = scene.replay
        self.now = replay.at_us
        self._hash = replay.hash
        self._node_class = replay.node_class
        self._is_simulated = replay.is_simulated
        self._prng = Prng(seed)
        self._links = Links(usual)
        self._links.take(scene.links())
        self._looks: dict[int, Look] = dict(scene.looks())
        self._stores = {number: replay.machines.get(number, Sessions(KeyValue())) for number in self._looks}
        self._settings = {number: core.settings for number, core in replay.cores.items() if core is not None}
        self._paused: dict[int, deque[Input]] = {}
        self._heap: list[tuple[int, int, int, int, Any]] = []
        self._sequence = 0
        self._reads: dict[int, str] = {}
        self._request_id = 0
        self._steps: list[Step] = []
        self.not_done: list[str] = []
        """Why actions had no effect."""
        nodes = {
            number: RecordedNode(
                serialization.copy(replay.cores.get(number)), serialization.copy(store), replay.is_up.get(number, False)
            )
            for number, store in self._stores.items()
            if not replay.recording.segment.scene.get("rule")
        }
        looks = {str(number): look.fields() for number, look in self._looks.items()}
        self._machines = {number: self._machine(scene, number) for number in self._looks}
        clocks = {str(number): machine.clock(self.now) for number, machine in self._machines.items()}
        begin: dict[str, Any] = {
            "looks": looks,
            "links": self._links.document(),
            "cluster": scene.cluster(),
            "clocks": clocks,
        }
        begin |= {"node_version": replay.recording.node_version, "is_simulated": replay.is_simulated}
        self._segment = Segment(self.now, self._hash, nodes, begin, self._steps)
        for at_us, message in under_way:
            self._put(at_us, _MESSAGE, message.to, message)

    def _machine(self, scene: ReplayScene, number: int) -> Machine:
        core, look = scene.replay.cores.get(number), self._looks[number]
        machine = Machine(number, Disk(_durable_of(core), self._prng.split()))
        machine.set_us, machine.clock_base_us = scene.clock_of(number)
        machine.clock_permille = look.clock
        machine.disk.is_full = look.disk == "full"
        machine.disk.is_damaged = look.state == "damaged"
        machine.disk.slow_us = look.disk_slow_ms * 1000
        if core is not None and scene.replay.is_up.get(number):
            machine.node = core
            # Incarnations of `Machine` begin at 0.
            self._put(self.now + self._fsync_us(machine), _WRITTEN, number, core.token)
            if look.state == "paused":
                self._paused[number] = deque()
        return machine

    def run(self, duration_us: int, orders: Iterable[tuple[int, Any]]) -> Recording:
        """Run for `duration_us` or up to the step limit. Each order is a delay in µs and an action."""
        for after_us, order in orders:
            self._put(self.now + after_us, _ORDER, 0, order)
        for known in self._machines.values():
            self._set_timer(known)
        heap, end = self._heap, self.now + duration_us
        while heap and heap[0][0] <= end and len(self._steps) < STEPS_MAX:
            self.now, _, kind, number, payload = heappop(heap)
            if kind == _ORDER:
                self._act(payload)
            elif (machine := self._machines.get(number)) is not None:
                self._happen(machine, kind, payload)
        if len(self._steps) < STEPS_MAX:
            self.now = end
        elif any(kind == _ORDER for _, _, kind, _, _ in heap):
            raise Impossible(f"the branch reaches its limit of {STEPS_MAX:,} steps before its last action: act earlier")
        return Recording(self._segment, self._hash, self.now)

    def running(self) -> dict[int, Node]:
        """The nodes that are neither down nor paused."""
        return {n: m.node for n, m in self._machines.items() if m.node is not None and n not in self._paused}

    def are_linked(self, one: int, other: int) -> bool:
        """Whether messages can pass both ways."""
        return self._links.passes(one, other) and self._links.passes(other, one)

    def end(self, outcome: str) -> Recording:
        """The recording, with the outcome as its last event."""
        self._say("outcome", 0, outcome)
        return Recording(self._segment, self._hash, self.now)

    # --- Events

    def _put(self, at: int, kind: int, number: int, payload: Any) -> None:
        self._sequence += 1
        heappush(self._heap, (at, self._sequence, kind, number, payload))

    def _happen(self, machine: Machine, kind: int, payload: Any) -> None:
        if kind == _SYNCED:
            if payload == machine.incarnation:
                self._feed(machine, Persisted(machine.disk.synced()))
                if machine.disk.queue:
                    self._sync(machine)
        elif kind == _TIMER:
            if payload == machine.incarnation and machine.tick_at == self.now:
                self._timer(machine)
        elif kind == _WRITTEN:
            if machine.incarnation == 0:
                self._feed(machine, Persisted(payload))
        else:
            self._feed(machine, payload)

    def _timer(self, machine: Machine) -> None:
        machine.tick_at = 0
        if machine.node is not None and machine.node.deadline_us <= machine.clock(self.now):
            self._feed(machine, _TICK)
        self._set_timer(machine)

    def _set_timer(self, machine: Machine) -> None:
        """Schedule a tick for the node's deadline, unless an earlier tick is scheduled."""
        node = machine.node
        if node is None or node.deadline_us == NEVER_US or machine.id in self._paused:
            return
        at = max(machine.true_time(node.deadline_us), self.now)
        if not machine.tick_at or at < machine.tick_at:
            machine.tick_at = at
            self._put(at, _TIMER, machine.id, machine.incarnation)

    def _feed(self, machine: Machine, event: Input) -> None:
        """Feed an input to a running node and execute its effects, as `runner` and `network` do."""
        node, number = machine.node, machine.id
        if node is None:
            return
        if (inbox := self._paused.get(number)) is not None:
            if len(inbox) < INBOX_MAX:
                inbox.append(event)
            return
        clock_us = machine.clock(self.now)
        effects = node.handle(clock_us, event)
        takes = tuple(self._send(message) for message in effects.send)
        carry_out(self._stores[number], effects, is_simulated=self._is_simulated)
        self._record(Step(INPUT, self.now, number, clock_us, encode(event), takes), effects)
        for answer in effects.answers:
            if type(answer) is ReadReady:
                self._serve_reads(node, answer)
        if effects.persist is not None:
            machine.disk.queue.append(effects.persist)
            if machine.disk.is_full:
                self._stop(machine, "No space left on device")
                return
            if not machine.disk.syncing:
                self._sync(machine)
        applied = self._stores[number].applied_index
        if effects.apply and applied - node.snapshot.index >= SNAPSHOT_EVERY:
            self._snapshot(machine)
        self._set_timer(machine)

    def _send(self, message: Message) -> int:
        """Send a message, and return its delay or `LOST`."""
        link, prng = self._links.between(message.sender, message.to), self._prng
        if link.loses(prng):
            return LOST
        takes_us = link.takes_us(prng)
        self._put(self.now + takes_us, _MESSAGE, message.to, message)
        if link.duplicate and prng.chance(link.duplicate):
            self._put(self.now + link.takes_us(prng), _MESSAGE, message.to, message)
        return takes_us

    def _sync(self, machine: Machine) -> None:
        machine.disk.syncing = len(machine.disk.queue)
        self._put(self.now + self._fsync_us(machine), _SYNCED, machine.id, machine.incarnation)

    def _fsync_us(self, machine: Machine) -> int:
        return FSYNC_US + machine.disk.slow_us

    def _snapshot(self, machine: Machine) -> None:
        store = self._stores[machine.id]
        if machine.node is not None and store.applied_index > machine.node.snapshot.index:
            self._feed(machine, SnapshotTaken(store.applied_index, store.snapshot()))

    # --- The recording

    def _record(self, step: Step, effects: Effects | None) -> None:
        if step.kind != MARK:
            self._hash = chained(self._hash, step, effects)
        self._steps.append(step)

    def _mark(self, document: dict[str, Any]) -> None:
        self._record(Step(MARK, self.now, 0, 0, to_json(document)), None)

    def _say(self, kind: str, number: int, text: str) -> None:
        machine = self._machines.get(number)
        term = machine.node.term if machine is not None and machine.node is not None else 0
        self._mark({"event": list(LabEvent(kind, number, term, text))})

    def _looked(self, machine: Machine, **changes: Any) -> None:
        look = self._looks[machine.id]
        for name, value in changes.items():
            setattr(look, name, value)
        self._mark({"node": machine.id, "look": look.fields()})

    def _links_changed(self, kind: str, text: str) -> None:
        self._links.tidy()
        self._say(kind, 0, text)
        self._mark({"links": self._links.document()})

    # --- Nodes

    def _stop(self, machine: Machine, reason: str) -> None:
        self._paused.pop(machine.id, None)
        machine.stopped()
        machine.tick_at = 0
        self._record(Step(STOP, self.now, machine.id, 0, b""), None)
        self._looked(machine, state="down", reason=reason)

    def _start(self, machine: Machine) -> None:
        """Start a node from its disk, if that can be read."""
        disk = machine.disk
        if disk.is_damaged or disk.is_full:
            why = "damaged" if disk.is_damaged else "full"
            self._say("disk", machine.id, f"n{machine.id} does not start: its disk is {why}")
            self._looked(machine, reason=f"the disk of n{machine.id} is {why}")
            return
        durable, seed, clock_us = disk.recover(), self._prng.next() >> 1, machine.clock(self.now)
        settings = self._settings.get(machine.id) or next(iter(self._settings.values()), Settings())
        machine.started(self._node_class(machine.id, settings, durable, Prng(seed), clock_us))
        self._stores[machine.id] = Sessions(KeyValue())
        self._record(Step(BOOT, self.now, machine.id, clock_us, encode_boot(durable, seed, settings)), None)
        self._looked(machine, state="up", reason="")
        self._feed(machine, _TICK)

    # --- Clients

    def _serve_reads(self, node: Node, answer: ReadReady) -> None:
        store: Any = self._stores[node.id].machine
        for request in answer.request_ids:
            if (key := self._reads.pop(request, None)) is not None:
                found = store.values.get(key.encode())
                words = "not there" if found is None else found.decode("utf-8", "replace")
                self._say("client", node.id, f"{key} is {words}, read at n{node.id} as of entry {answer.index}")

    def _target(self, target: actions.Target | None) -> Machine:
        """The named node, or else the leader with the highest term. Raises Impossible, or NotDone without a leader."""
        if isinstance(target, int):
            if target not in self._machines:
                known = ", ".join(f"n{number}" for number in sorted(self._machines))
                raise Impossible(f"there is no node {target}; there are {known}")
            return self._machines[target]
        leading = [m.node for m in self._machines.values() if m.node is not None and m.node.role is Role.LEADER]
        if not leading:
            raise actions.NotDone("nobody leads")
        return self._machines[max(leading, key=lambda node: node.term).id]

    # --- Actions

    def _act(self, action: Any) -> None:
        try:
            match action:
                case actions.Partition() | actions.Cut() | actions.LinkChange():
                    self._change_links(action)
                case actions.Whole():
                    self._heal()
                case actions.OnNode():
                    self._act_on_node(self._target(action.node), action)
                case actions.Skew():
                    self._skew(self._target(action.node), action.permille)
                case actions.DiskChange():
                    self._change_disk(self._target(action.node), action)
                case _:
                    self._ask(self._target(action.node), action)
        except actions.NotDone as error:
            self.not_done.append(f"{error}: {action.action} was not done")
            self._say("client", 0, self.not_done[-1])

    def _act_on_node(self, machine: Machine, action: actions.OnNode) -> None:
        if machine.node is None and action.action in ("kill", "pause", "campaign"):
            self.not_done.append(f"n{machine.id} was down already")
        elif action.action == "campaign" and machine.node is not None and machine.node.role is Role.LEADER:
            self.not_done.append(f"n{machine.id} led already")
        match action.action:
            case "kill":
                self._kill(machine)
            case "restart":
                self._restart(machine)
            case "pause":
                self._pause(machine)
            case "resume":
                self._resume(machine)
            case "isolate":
                self._change_links(actions.isolation(machine.id, self._machines))
            case "transfer":
                leader = self._target("leader")
                self._request_id += 1
                self._feed(leader, TransferLeadership(self._request_id, machine.id))
            case "campaign":
                self._feed(machine, Campaign())
            case "snapshot":
                self._snapshot(machine)

    def _ask(self, machine: Machine, action: actions.Propose | actions.Read) -> None:
        self._request_id += 1
        if machine.node is None:
            self._say("client", machine.id, f"n{machine.id} is down and takes nothing")
        elif isinstance(action, actions.Propose):
            command = command_of(Operation("put", action.key.encode(), action.value.encode()), None)
            self._feed(machine, Propose(((self._request_id, command),)))
        else:
            self._reads[self._request_id] = action.key
            self._feed(machine, Read(self._request_id, False))

    def _change_links(self, action: actions.Partition | actions.Cut | actions.LinkChange) -> None:
        self._links_changed(*actions.change_links(action, self._links, self._machines, lambda t: self._target(t).id))

    def _skew(self, machine: Machine, permille: int) -> None:
        machine.skew(self.now, permille)
        self._say("fault", machine.id, f"the clock of n{machine.id} runs at {permille / 10:g} %")
        self._looked(machine, clock=permille)
        machine.tick_at = 0
        self._set_timer(machine)

    def _change_disk(self, machine: Machine, action: actions.DiskChange) -> None:
        disk = machine.disk
        disk.is_full = action.state == "full"
        disk.slow_us = action.slow_ms * 1000 if action.state == "slow" else 0
        word = "well" if action.state == "ok" else action.state
        self._say("disk", machine.id, f"the disk of n{machine.id} is {word}")
        self._looked(machine, disk=action.state, disk_slow_ms=disk.slow_us // 1000)
        if machine.node is None and not disk.is_full and self._looks[machine.id].reason.endswith(_FULL_DISK):
            self._start(machine)

    def _heal(self) -> None:
        self._links.heal()
        self._links_changed("heal", "everything was healed")
        for machine in self._machines.values():
            machine.disk.is_full, machine.disk.slow_us = False, 0
            machine.skew(self.now, 1000)
            self._looked(machine, disk="ok", disk_slow_ms=0, clock=1000)
            self._resume(machine)
            if machine.node is None:
                self._start(machine)
            machine.tick_at = 0
            self._set_timer(machine)

    # --- Actions on one node, by name

    def _kill(self, machine: Machine) -> None:
        if machine.node is None:
            self._say("fault", machine.id, f"n{machine.id} is down already")
            return
        self._say("fault", machine.id, f"n{machine.id} was killed")
        self._stop(machine, "killed")

    def _restart(self, machine: Machine) -> None:
        if machine.node is not None:
            self._stop(machine, "restarted")
        self._start(machine)

    def _pause(self, machine: Machine) -> None:
        if machine.node is not None and machine.id not in self._paused:
            self._paused[machine.id] = deque()
            self._say("fault", machine.id, f"n{machine.id} stands still")
            self._looked(machine, state="paused")

    def _resume(self, machine: Machine) -> None:
        inbox = self._paused.pop(machine.id, None)
        if inbox is None:
            return
        self._say("heal", machine.id, f"n{machine.id} goes on")
        self._looked(machine, state="up")
        for event in inbox:
            self._feed(machine, event)
        machine.tick_at = 0
        self._set_timer(machine)


def _durable_of(core: Node | None) -> Durable:
    """Return the disk's content as if all of the node's writes had finished."""
    if core is None:
        return Durable.empty()
    log = core.log
    return Durable(core.term, core.vote, core.snapshot, log.between(log.start_index + 1, log.last_index))
