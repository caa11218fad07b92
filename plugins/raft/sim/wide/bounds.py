"""Times a group whose parts are slow but never down, by the bounds of docs/raft/leases.md and limits.md.

A commit time is two fsyncs and a round trip, each with its wait for the processor. A change of leader restarts all
measurements. Lost messages and snapshots have no bound, so plans with them are not timed.

| name | statement |
| --- | --- |
| LeaseLate | a lease ends at most 1 %, 0.2 s and five commit times late |
| ReadLate | every node answers a read within four commit times and a heartbeat |
| WatchLate | every node has a change for its watchers at most that long after the first node |
"""

from typing import Final

from plugins.raft.sim.plan import MS, FaultKind
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.wide.clients import TICKET
from plugins.raft.sim.wide.environment import WideEnvironment
from quartet_raft.core.effects import Answer, ReadReady
from quartet_raft.core.inputs import Propose, Read
from quartet_raft.core.sessions import session_command
from quartet_raft.core.store import encode_command
from quartet_raft.core.store.records import Grant

READ: Final = -1 << 40
"""The request id of the timed reads."""
LOOK_US: Final = 20 * MS
LONG_LEASE: Final = Grant(1 << 40, 2000)
"""The holders' leases are too short to show a clock that runs slow."""
_PER_COMMIT: Final = {FaultKind.SLOW_DISK: 2, FaultKind.SLOW_LINK: 2, FaultKind.STARVE: 4}


class Bounds:
    """Looks at the world now and then. Raises Violation from there."""

    def __init__(self, world: WideEnvironment) -> None:
        self._world, plan = world, world.plan
        self._commit_us = 2 * (plan.fsync_max_us + plan.delay_max_us)
        for kind, times in _PER_COMMIT.items():
            self._commit_us += times * MS * max((fault.b for fault in plan.faults if fault.kind == kind), default=0)
        self._term = 0
        self._since_us: dict[tuple[str, str], int] = {}
        self._reading: dict[int, int] = {}
        is_whole = plan.nodes == plan.voters and not (plan.loss or plan.late or plan.snapshot_every)
        if plan.lease_clock > 1 and is_whole and all(fault.kind in _PER_COMMIT for fault in plan.faults):
            world.put(0, self._look, 0)
            world.put(700 * MS, self._grant, 0)

    def _grant(self, _: int, __: None) -> None:
        world, data = self._world, session_command(-1, 0, encode_command(LONG_LEASE, TICKET))
        world.judge.sent(data, LONG_LEASE)
        world.feed(world.machines[world.leader()], Propose(((-1, data),)))

    def answered(self, number: int, answer: Answer) -> None:
        """Take the answer to a timed read. After a refusal, the read stays open."""
        if isinstance(answer, ReadReady):
            self._world.counts["reads answered in time"] += bool(self._reading.pop(number, 0))

    def _look(self, _: int, __: None) -> None:
        world, state, commit_us = self._world, self._world.judge.states[-1], self._commit_us
        world.put(world.now + LOOK_US, self._look, 0)
        leader, machines = world.machines[world.leader()], world.machines[1:]
        if leader.led_term != self._term or not all(
            one.node and one.node.leader == leader.member > 0 and one.node.log.term_at(one.applied) == self._term
            for one in machines
        ):
            self._term, self._since_us, self._reading = leader.led_term, {}, {}
            return
        allowed_us = {
            ("LeaseLate", f"lease {owner!r}, {life}"): life.ttl_ms * 1010 + 200 * MS + 5 * commit_us
            for owner, life in state.lifetimes.items()
            if not life.ends_ms
        }
        answer_us = 4 * commit_us + world.settings.heartbeat_us
        for index in range(min(machine.applied for machine in machines), state.index):
            allowed_us["WatchLate", f"entry {index + 1}"] = answer_us
        for machine in machines:
            if machine.id in self._reading:
                allowed_us["ReadLate", f"read {self._reading[machine.id]} on node {machine.id}"] = answer_us
            elif world.prng.chance(20):
                self._reading[machine.id] = world.now
                world.feed(machine, Read(READ, False))
        self._since_us = {what: self._since_us.get(what, world.now) for what in allowed_us}
        for (name, what), limit_us in allowed_us.items():
            if world.now - self._since_us[name, what] > limit_us:
                raise Violation(name, f"{what} takes more than {limit_us // MS} ms")
