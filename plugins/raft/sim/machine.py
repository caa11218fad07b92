"""One simulated machine: its node while it is up, its clock, and the run's bookkeeping for it."""

from dataclasses import InitVar, dataclass, field

from plugins.raft.sim.disk import Disk
from quartet_raft.core.node import Node


@dataclass(slots=True, eq=False)
class Machine:
    """A simulated machine. `node` is None while it is down; invariant baselines reset on each restart."""

    number: InitVar[int]
    disk: Disk
    id: int = field(init=False)
    member: int = field(init=False)
    """The id of its node. It differs from the number once the machine has lost a disk."""
    node: Node | None = None
    incarnation: int = 0
    paused_until: int = 0
    starved_until: int = 0
    """Equals `paused_until` while the pause is only a wait for the processor."""
    tick_at: int = 0
    """When the timer that counts is due; others in the heap are stale."""
    waiting: dict[int, tuple[int, int, int]] = field(default_factory=dict)
    """By index of an accepted command: its term, client, attempt."""
    term: int = 0
    commit: int = 0
    last: int = 0
    led_term: int = 0
    applied: int = 0
    awaited: int = 0
    awaited_ticks: int = 0
    """The commit index when the disk was last seen up to date, and the leader ticks since then."""
    clock_permille: int = 1000
    clock_base_us: int = 0
    set_us: int = 0

    def __post_init__(self, number: int) -> None:
        self.id = self.member = number

    def is_frozen(self, now: int) -> bool:
        """Whether the machine is paused, and not merely slow."""
        return now < self.paused_until != self.starved_until

    def clock(self, now: int) -> int:
        """This machine's clock reading at the true time `now`."""
        return self.clock_base_us + (now - self.set_us) * self.clock_permille // 1000

    def true_time(self, clock_us: int) -> int:
        """The first true time at which the clock shows at least so much."""
        return self.set_us + -((self.clock_base_us - clock_us) * 1000 // self.clock_permille)

    def skew(self, now: int, permille: int) -> None:
        """Change the clock's rate without making its reading jump."""
        self.clock_base_us, self.set_us = self.clock(now), now
        self.clock_permille = permille

    def started(self, node: Node) -> None:
        """A new node begins from the disk."""
        self.node = node
        self.waiting = {}
        self.term, self.commit = node.term, node.commit_index
        self.applied = node.last_applied
        self.awaited = self.awaited_ticks = 0
        self.last, self.led_term = node.log.last_index, 0

    def stopped(self) -> None:
        """The node is gone, with all that was not on the disk."""
        self.node = None
        self.incarnation += 1
        self.led_term = 0
        self.waiting = {}
        self.disk.crash()
