"""How machines find their group, by the decisions of `core.identity`, and how they meet nodes of another group.

| name | statement |
| --- | --- |
| OneFounding | machines that keep their disks found one group, however often they are killed meanwhile |
| GroupIdentity | a node neither joins another group with the same name and numbers, nor takes its messages |
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from plugins.raft.sim.machine import Machine
from plugins.raft.sim.plan import MS, Plan
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.wide.environment import WideEnvironment
from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.identity import (
    Founder,
    Group,
    Newcomer,
    Report,
    Start,
    decide_start,
    is_older_copy,
    is_same_group,
)
from quartet_raft.core.messages import Message
from quartet_raft.core.node import Durable

ORIGIN: Final = "one name and the same numbers"
PATIENCE_PROBES: Final = 15
"""A node has waited for its peers once the same ones have answered so many probes in a row."""
OTHER_STEP_US: Final = 20 * MS
"""The other group's world catches up with this one so often, while the two are wired together."""
OTHER_AHEAD_US: Final = 400 * MS
"""The other group runs so long before the first contact, so that it has a leader."""


@dataclass(slots=True)
class Folder:
    """What a machine keeps on its disk beside the log."""

    founder: Founder
    group: Group | None = None
    starts: int = 0
    met: dict[int, tuple[int, int]] = field(default_factory=dict)
    """By number, the member that last connected, and the count of its starts."""
    applied: tuple[int, int] = (0, 0)
    """The index and term of some entry that was applied."""


class Groups:
    """The identities of one world's machines. All checks raise Violation."""

    def __init__(self, world: WideEnvironment, make_other: Callable[[Plan], "Groups"]) -> None:
        """`make_other` starts a second world from a plan, and returns its `Groups`."""
        self.group: Group | None = None
        self.folders = [self.new_folder(world) for _ in world.machines]
        self.is_founding_disturbed = False
        """Whether a disk was lost during the founding. The machines may then found two groups, or get stuck."""
        self._world = world
        self._make_other = make_other
        self._numbers = tuple(range(1, world.plan.voters + 1))
        self._probing: dict[int, int] = {}
        """By number, the incarnation of a process that looks for its group."""
        self._other: Groups | None = None
        self._wired = 0
        """The number at whose address each group finds the other group's node; 0 if there is none."""

    @staticmethod
    def new_folder(world: WideEnvironment) -> Folder:
        """The folder of an empty disk."""
        return Folder(Founder(f"{world.prng.next():016x}"))

    # --- Connections

    def reaches(self, one: Machine, other: Machine) -> bool:
        """Whether `one` can get an answer from the process of `other` now."""
        links = self._world.network.links
        is_up = other.node is not None or self._probing.get(other.id) == other.incarnation
        is_linked = links[one.id][other.id] is not None and links[other.id][one.id] is not None
        return is_up and is_linked and other.id not in (one.id, self._wired) and self._world.now >= other.paused_until

    def member_at(self, machine: Machine, number: int) -> int:
        """The member to which a machine is connected under a number, or 0."""
        other = self._world.machines[number]
        return other.member if other.node is not None and self.reaches(machine, other) else 0

    def admits(self, number: int, message: Message) -> bool:
        """Whether a message that arrives at an address is for this group's node. If so, that node meets its sender."""
        if number == self._wired and self._other is not None:
            self._other.offered(number, message, self.group)
            return False
        sender = self._world.machines[number_of(message.sender)]
        if sender.member == message.sender:
            self._meet(number, sender)
        return True

    def _meet(self, number: int, caller: Machine) -> None:
        self.folders[number].met[caller.id] = (caller.member, self.folders[caller.id].starts)

    def remembered_starts(self, machine: Machine) -> list[int]:
        """How many starts of its member each peer that answers has seen."""
        peers = [peer for peer in self._world.machines[1:] if peer.node is not None and self.reaches(machine, peer)]
        met = [self.folders[peer.id].met.get(machine.id, (0, 0)) for peer in peers]
        return [starts for member, starts in met if member == machine.member]

    # --- Starting

    def begin(self, machine: Machine) -> None:
        """Start a machine's process. Its node starts as soon as it knows its group."""
        folder = self.folders[machine.id]
        if folder.group is not None:
            if is_older_copy(folder.starts, self.remembered_starts(machine)):
                self._world.counts["older copies that became new members"] += 1
                self._become(machine, self._new_member(machine), machine.disk.recover())
            self._run(machine)
        elif self._probing.get(machine.id) != machine.incarnation:
            self._probing[machine.id] = machine.incarnation
            self._world.put(self._world.now + self._delay_us(), self._probe, machine.id, (machine.incarnation, (), 0))

    def _delay_us(self) -> int:
        return 1 + self._world.prng.below(self._world.plan.probe_ms * MS // 2)

    def _probe(self, number: int, state: tuple[int, tuple[int, ...], int]) -> None:
        """Ask all peers. The answers take some time, during which the peers go on."""
        world, (incarnation, answered, times) = self._world, state
        machine = world.machines[number]
        if incarnation != machine.incarnation:
            return
        reports = {n: self.report(n, number) for n in self._numbers if self.reaches(machine, world.machines[n])}
        if self._other is not None and self._wired in self._numbers and self._wired != number:
            world.counts["probes answered by another group"] += 1
            reports[self._wired] = self._other.report(self._wired, number)
        state = (incarnation, tuple(reports), times + 1 if tuple(reports) == answered else 0)
        world.put(max(world.now + self._delay_us(), machine.paused_until), self._decide, number, (state, reports))

    def report(self, number: int, asker: int) -> Report:
        """What a machine answers to a probe."""
        folder, node = self.folders[number], self._world.machines[number].node
        if folder.group is None or node is None:
            return Report(Group(ORIGIN, "", ORIGIN), name="", founder=folder.founder)
        members = tuple(sorted({number_of(member) for member in node.configuration.members}))
        return Report(folder.group, True, "", members, folder.met.get(asker, (0, 0))[0])

    def _decide(self, number: int, probed: tuple[tuple[int, tuple[int, ...], int], dict[int, Report]]) -> None:
        world, (state, reports) = self._world, probed
        machine, folder, joins = world.machines[number], self.folders[number], number not in self._numbers
        if state[0] != machine.incarnation:
            return
        newcomer = Newcomer(number, tuple(sorted({number, *self._numbers})), ORIGIN, folder.founder, joins=joins)
        decision = decide_start(newcomer, reports, state[2] >= PATIENCE_PROBES, world.draw_identity())
        if not isinstance(decision, Start):
            folder.founder = decision.founder
            world.put(world.now + self._delay_us(), self._probe, number, state)
        elif self._is_own(number, decision.group):
            folder.group = decision.group
            if decision.is_first:
                self._become(machine, number, Durable.first(Configuration(self._numbers)))
            else:
                # The faults that change the members name the spare machines by their numbers.
                world.counts["empty nodes that became new members"] += not joins
                self._become(machine, number if joins else self._new_member(machine), Durable.empty())
            self._run(machine)

    def _is_own(self, number: int, group: Group) -> bool:
        """Check the group in which a node is about to start. A second group that is allowed ends the run."""
        self.group = self.group or group
        if group == self.group:
            return True
        if self._other is not None and group == self._other.group:
            raise Violation("GroupIdentity", f"node {number} joined another group")
        if not self.is_founding_disturbed or is_same_group(group, self.group):
            raise Violation("OneFounding", f"node {number} starts in group {group.id}, and others in {self.group.id}")
        self._world.end_us = self._world.now
        return False

    def _new_member(self, machine: Machine) -> int:
        return (1 + self._world.prng.below(1 << 29)) << 32 | machine.id

    def _become(self, machine: Machine, member: int, durable: Durable) -> None:
        machine.member = member
        machine.disk.load(durable)
        self._world.assign_disk(machine)

    def _run(self, machine: Machine) -> None:
        self.folders[machine.id].starts += 1
        self._world.start_node(machine)
        for peer in self._world.machines[1:]:
            if peer.node is not None and self.reaches(machine, peer):
                self._meet(peer.id, machine)
                self._meet(machine.id, peer)

    # --- Another group

    def wire(self, number: int, until_us: int) -> None:
        """Until then, each group finds the other group's node at the address of `number`."""
        world = self._world
        if self._wired or sum(folder.group is not None for folder in self.folders) < world.plan.nodes - 1:
            return
        if self._other is None:
            size = world.plan.voters
            plan = Plan(world.prng.next() >> 2, size, size, duration_ms=60_000, clients=0, is_wide=True)
            self._other = self._make_other(plan)
            self._other._other = self
            self._other._advance(OTHER_AHEAD_US)
        if number <= world.plan.voters:
            self._wired = self._other._wired = number
            self._follow_other(0, until_us)

    def _follow_other(self, _: int, until_us: int) -> None:
        assert self._other is not None
        if self._world.now >= until_us:
            self._wired = self._other._wired = 0
            return
        self._other._advance(OTHER_STEP_US)
        self._world.put(min(self._world.now + OTHER_STEP_US, until_us), self._follow_other, 0, until_us)

    def _advance(self, by_us: int) -> None:
        world = self._world
        until_us = world.now + by_us
        world.put(until_us, lambda *_: None, 0)
        while world.now < until_us and world.step():
            pass

    def offered(self, number: int, message: Message, theirs: Group | None) -> None:
        """A node of the other group wants to send a message to one of these machines."""
        mine = self.folders[number].group
        if mine is not None and theirs is not None and self._world.machines[number].member == message.to:
            self._world.counts["messages of another group refused"] += 1
            if is_same_group(mine, theirs):
                raise Violation("GroupIdentity", f"node {number} takes a {type(message).__name__} of another group")
