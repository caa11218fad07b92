"""The time that may count against a lease, measured by the world's true time.

- Time without any leader does not count at all.
- A leader learns of other outages only from a gap between its confirmations, so their beginning may count. That is
  one election time-out and one tick while it is paused. It is twice that while it is cut off from its majority,
  because a last confirmation may still be on its way.
- While a leader's monotonic clock is more than 1 % fast, time counts faster by as much. Wall clocks play no part.
"""

from typing import Final

from plugins.raft.sim.environment import Environment
from plugins.raft.sim.machine import Machine
from quartet_raft.core.configuration import number_of
from quartet_raft.core.store import TICK_US

TOLERATED_PERMILLE: Final = 1010


class LeaseTime:
    """A clock that stands still during outages. Call `update` after each change of leaders, links, pauses or clocks."""

    def __init__(self, world: Environment) -> None:
        self._world = world
        self._counted_us = 0
        self._at_us = 0
        self._permille = 0
        """The fastest rate of a leader's clock, at least the tolerated one; 0 while nobody leads."""
        self._outage_left_us: int | None = None
        """How much more of the present outage may count; None while a leader can serve."""
        self._gaps = 0
        """How many gaps between confirmations the present kind of outage may fill."""

    def counted_us(self) -> int:
        """The time that has counted since the beginning of the run."""
        return self._counted_us + self._since_update_us()

    def _since_update_us(self) -> int:
        passed_us = -((self._at_us - self._world.now) * self._permille // TOLERATED_PERMILLE)
        return passed_us if self._outage_left_us is None else min(passed_us, self._outage_left_us)

    def update(self) -> None:
        """Look at the world again."""
        world, passed_us = self._world, self._since_update_us()
        self._counted_us, self._at_us = self._counted_us + passed_us, world.now
        leaders = [machine for machine in world.machines if machine.led_term]
        self._permille = max((max(leader.clock_permille, TOLERATED_PERMILLE) for leader in leaders), default=0)
        awake = [leader for leader in leaders if not leader.is_frozen(world.now)]
        gaps_before, self._gaps = self._gaps, 2 if awake else 1 if leaders else 0
        if any(self._has_majority(leader) for leader in awake):
            self._outage_left_us = None
        elif self._outage_left_us is None or self._gaps != gaps_before:
            self._outage_left_us = self._gaps * (world.settings.election_timeout_us + TICK_US)
        else:
            self._outage_left_us -= passed_us

    def _has_majority(self, leader: Machine) -> bool:
        world, links = self._world, self._world.network.links
        assert leader.node is not None
        voters = [world.machines[number_of(voter)] for voter in leader.node.configuration.voters]
        reached = [
            other is leader or (links[leader.id][other.id] is not None and links[other.id][leader.id] is not None)
            for other in voters
            if other.node is not None and not other.is_frozen(world.now)
        ]
        return 2 * sum(reached) > len(voters)
