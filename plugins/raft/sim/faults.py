"""The effect of each fault in a plan on the simulated world."""

from typing import Final

from plugins.raft.sim.environment import Environment
from plugins.raft.sim.machine import Machine
from plugins.raft.sim.plan import MS, FaultKind
from quartet_raft.core.inputs import AUTO, JOINT, Campaign, ChangeMembership, Propose, TransferLeadership
from quartet_raft.core.sessions import session_command

ON_A_NODE: Final = frozenset(
    {
        FaultKind.CRASH,
        FaultKind.CRASH_FOLLOWER,
        FaultKind.RESTART,
        FaultKind.PAUSE,
        FaultKind.SKEW,
        FaultKind.DISK_FULL,
        FaultKind.DISK_FREE,
        FaultKind.BIT_FLIP,
        FaultKind.SNAPSHOT,
        FaultKind.SLOW_DISK,
        FaultKind.CAMPAIGN,
        FaultKind.PROPOSE,
        *(kind for kind in FaultKind if kind >= FaultKind.WALL_CLOCK),
    }
)
"""Faults of one node."""


def do_fault(world: Environment, kind: FaultKind, a: int, b: int) -> None:
    """Inject a fault. `kind` defines `a` and `b`; if `a` is a node, 0 means the current leader."""
    network = world.network
    if kind in ON_A_NODE:
        _do_to_machine(world, world.machines[a], kind, b)
    elif kind == FaultKind.CUT:
        network.cut(a or world.leader(), b or world.leader())
    elif kind == FaultKind.MEND:
        network.mend(a or world.leader(), b or world.leader())
    elif kind == FaultKind.SPLIT:
        network.split(a)
    elif kind == FaultKind.HEAL:
        network.heal()
    elif kind == FaultKind.LOSSY:
        network.calm(a)
    else:
        leader = world.machines[world.leader()]
        if kind == FaultKind.TRANSFER:
            world.feed(leader, TransferLeadership(-1, world.machines[a].member))
        else:
            _change(world, leader, kind, a)


def _change(world: Environment, leader: Machine, kind: FaultKind, a: int) -> None:
    """Ask the leader for other members."""
    if leader.node is None:
        return
    a = a or leader.id
    now = leader.node.configuration
    if kind == FaultKind.ADD:
        voters = tuple(sorted({*now.voters, a}))
    elif kind in (FaultKind.REMOVE, FaultKind.DEMOTE):
        voters = tuple(n for n in now.voters if n != a)
    else:
        voters = tuple(n for n in range(1, world.plan.nodes + 1) if a >> n & 1)
    known = (*now.learners, a) if kind == FaultKind.DEMOTE else now.learners
    learners = tuple(n for n in known if n not in voters)
    transition = JOINT if kind == FaultKind.CHANGE_JOINT else AUTO
    world.feed(leader, ChangeMembership(-1, transition, voters, learners))


def _do_to_machine(world: Environment, machine: Machine, kind: FaultKind, b: int) -> None:
    disk = machine.disk
    if kind == FaultKind.CRASH or (kind == FaultKind.CRASH_FOLLOWER and machine.id != world.leader()):
        world.stop(machine)
    elif kind == FaultKind.RESTART:
        world.restart(machine)
    elif kind == FaultKind.PAUSE:
        machine.paused_until = world.now + b * MS
    elif kind == FaultKind.SKEW:
        machine.skew(world.now, b)
        world.set_timer(machine)
    elif kind == FaultKind.DISK_FULL:
        disk.is_full = True
    elif kind == FaultKind.DISK_FREE:
        disk.is_full = False
        world.restart(machine)
    elif kind == FaultKind.BIT_FLIP:
        disk.is_damaged = True
    elif kind == FaultKind.SNAPSHOT:
        world.take_snapshot(machine)
    elif kind == FaultKind.SLOW_DISK:
        disk.slow_us = b * MS
    elif kind == FaultKind.CAMPAIGN:
        world.feed(machine, Campaign())
    elif kind == FaultKind.PROPOSE:
        world.feed(machine, Propose(((-1, session_command(-1, 0, b"%d" % b)),)))
