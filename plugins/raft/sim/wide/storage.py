"""Disks that are lost, or go back to an older copy. Such a fault waits for a moment at which Raft can survive it.

A machine may become a new member whenever a majority of the voters remains. Safety needs no such condition, but the
group would stop until an operator runs `recover`.

A copy from an earlier run of the process is noticed if a peer answers that saw a later start. The machine then becomes
a new member. A copy from the latest run is not noticed, so the node forgets votes and acknowledgements. No Raft is safe
against that in general. It is safe, and is injected, when all of this holds:

- a majority of the voters, not counting this node, has the leader's term and this node's last entry on disk;
- no other node leads or stands for election, and no change of members is under way;
- the node has not stood for election since the copy was made.
"""

from copy import copy
from typing import Final, NamedTuple

from plugins.raft.sim.disk import Disk
from plugins.raft.sim.machine import Machine
from plugins.raft.sim.plan import MS
from plugins.raft.sim.wide.environment import WideEnvironment
from plugins.raft.sim.wide.groups import Folder, Groups
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Role
from quartet_raft.core.node import Durable

RETRY_US: Final = 15 * MS


class Copy(NamedTuple):
    """A machine's disk at some moment."""

    member: int
    durable: Durable
    folder: Folder


class Storage:
    """The faults of the disks of one world."""

    def __init__(self, world: WideEnvironment, groups: Groups) -> None:
        self.stood: dict[int, int] = {}
        """By number, the latest term in which a machine was a candidate."""
        self._world = world
        self._groups = groups
        self._copies: dict[int, Copy] = {}

    def _take_out(self, machine: Machine) -> None:
        """Stop a machine. A leader may still count the acknowledgements of its disk."""
        self._world.stop(machine)
        if self._world.disks[machine.member] is machine.disk:  # Otherwise the member has lost its disk already.
            self._world.disks[machine.member] = Disk(machine.disk.recover(), machine.disk.prng)

    def lose(self, number: int, down_ms: int) -> None:
        """Empty a machine's disk, and start the machine again after a while."""
        world, groups = self._world, self._groups
        machine = world.machines[number]
        if world.now >= world.heal_us:
            return
        if groups.group is None:
            groups.is_founding_disturbed = True
        elif not self._has_majority_without(machine):
            world.put(world.now + RETRY_US, self.lose, number, down_ms)
            return
        world.counts["disks lost" if groups.group else "disks lost during the founding"] += 1
        self._take_out(machine)
        machine.disk.load(Durable.empty())
        groups.folders[number] = groups.new_folder(world)
        self._copies.pop(number, None)
        world.put(world.now + down_ms * MS, lambda *_: world.restart(machine), number)

    def make_copy(self, machine: Machine) -> None:
        """Copy a machine's disk."""
        folder = copy(self._groups.folders[machine.id])
        folder.met = dict(folder.met)
        if folder.group is not None:
            self._copies[machine.id] = Copy(machine.member, machine.disk.recover(), folder)

    def restore(self, number: int, _: None = None) -> None:
        """Start a machine from the latest copy of its disk."""
        world, groups = self._world, self._groups
        machine, older = world.machines[number], self._copies.get(number)
        if older is None or older.member != machine.member or world.now >= world.heal_us:
            return
        is_latest_run = older.folder.starts == groups.folders[number].starts
        if is_latest_run:
            is_allowed = self._may_forget(machine, older)
        else:
            is_noticed = max(groups.remembered_starts(machine), default=0) > older.folder.starts
            is_allowed = is_noticed and self._has_majority_without(machine)
        if not is_allowed:
            world.put(world.now + RETRY_US, self.restore, number)
            return
        self._take_out(machine)
        has_lost = not Disk(older.durable, machine.disk.prng).holds(*_last_of(machine.disk))
        world.counts["older copies that lost entries unnoticed"] += is_latest_run and has_lost
        machine.disk.load(older.durable)
        groups.folders[number] = self._copies.pop(number).folder
        if is_latest_run:
            world.assign_disk(machine)
        world.restart(machine)

    def _other_voters(self, machine: Machine) -> tuple[list[Machine], int]:
        """The other voters that still have their disks, and how many make a majority. None while that is unsettled."""
        world = self._world
        leader = world.machines[world.leader()].node
        if leader is None or leader.configuration.is_joint or leader.configuration_index > leader.commit_index:
            return [], 1
        voters = leader.configuration.voters
        others = [world.machines[number_of(voter)] for voter in voters if number_of(voter) != machine.id]
        kept = [one for one in others if one.member in voters and self._groups.folders[one.id].group is not None]
        return kept, len(voters) // 2 + 1

    def _has_majority_without(self, machine: Machine) -> bool:
        others, majority = self._other_voters(machine)
        return len(others) >= majority

    def _may_forget(self, machine: Machine, older: Copy) -> bool:
        world, node = self._world, machine.node
        active = [one for one in world.machines if one.node is not None and one.node.role >= Role.CANDIDATE]
        if node is None or len(active) != 1 or self.stood.get(machine.id, 0) > older.durable.term:
            return False
        term, last = active[0].led_term, (node.log.last_index, node.log.last_term)
        others, majority = self._other_voters(machine)
        holders = [one for one in others if one.disk.term == term and one.disk.holds(*last)]
        return active[0] is not machine and node.term <= term and len(holders) >= majority


def _last_of(disk: Disk) -> tuple[int, int]:
    last = disk.entries[-1] if disk.entries else disk.snapshot
    return (last.index, last.term) if last is not None else (0, 0)
