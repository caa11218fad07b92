"""A plan: everything that a run depends on. The same plan gives the same trace, on every supported Python.

`days.plan_of(seed)` draws one: how many nodes, how bad the network and the disks are, what goes wrong and when.
A shrunk plan is the same record with less in it.
"""

from enum import IntEnum
from typing import Final, NamedTuple

from quartet_raft.core.settings import Settings

MS: Final = 1000
"""Microseconds in a millisecond."""
NODE_VERSION: Final = 2
"""The version of today's node. `rules.NODES` has the class of each version."""
"""The version of the node that ships."""
NODES_MAX: Final = 9
CLIENTS_MAX: Final = 16
FAULTS_MAX: Final = 200
DURATION_MS_MAX: Final = 60_000
WALL_RIGHT: Final = 30_000
"""The `b` of WALL_CLOCK that sets a clock right."""


class FaultKind(IntEnum):
    """The kinds of failure and operator action. Each defines the meaning of a fault's `a` and `b`.

    A node of 0 is whoever leads the highest term at that moment (nothing happens if nobody does).
    """

    CRASH = 1
    """Node `a` stops immediately; a random part of its writes since the last fsync survives."""
    RESTART = 2
    """Node `a` starts from its disk."""
    CUT = 3
    """Messages from node `a` to node `b` are dropped."""
    MEND = 4
    """Messages from `a` to `b` pass again."""
    SPLIT = 5
    """The nodes in bit mask `a` (bit n is node n) are partitioned from the others."""
    HEAL = 6
    """All links pass again."""
    PAUSE = 7
    """Node `a` pauses for `b` ms; its inputs are queued meanwhile."""
    SKEW = 8
    """The clock of node `a` runs `b` - 1000 permille too fast (`b` below 1000: too slow)."""
    DISK_FULL = 9
    """The disk of node `a` takes nothing more: its next write fails, and the node stops."""
    DISK_FREE = 10
    """There is room again on the disk of node `a`."""
    BIT_FLIP = 11
    """Something durable on the disk of node `a` is damaged. It is noticed at the next start, which then fails."""
    SNAPSHOT = 12
    """Node `a` takes a snapshot of its applied state."""
    TRANSFER = 13
    """The leader is asked to hand over to node `a`."""
    CHANGE = 14
    """Voters become bit mask `a`, in a single step where possible (else through joint consensus)."""
    CHANGE_JOINT = 15
    """Voters become bit mask `a` through joint consensus."""
    LOSSY = 16
    """From now on `a` of 1,000 messages are lost."""
    PROPOSE = 17
    """Node `a` receives a sessionless command with value `b`."""
    CAMPAIGN = 18
    """Node `a` starts an election."""
    SLOW_DISK = 19
    """An fsync of node `a` takes `b` ms."""
    CRASH_FOLLOWER = 20
    """As CRASH, unless node `a` leads the highest term."""
    ADD = 21
    """Node `a` becomes a voter, in a single step."""
    REMOVE = 22
    """Node `a` is a voter no longer, in a single step."""
    DEMOTE = 23
    """Voter `a` becomes a learner, in a single step."""
    WALL_CLOCK = 24
    """The wall clock of node `a` jumps to `b` - WALL_RIGHT seconds off. This and all below need a wide plan."""
    DISK_HANG = 25
    """The disk of node `a` finishes no write for `b` ms."""
    DISK_LOST = 26
    """Node `a` loses its disk, and starts with an empty one after `b` ms. `wide.storage` says when."""
    DISK_COPY = 27
    """The disk of node `a` is copied."""
    DISK_RESTORE = 28
    """Node `a` starts from the copy of its disk. `wide.storage` says when."""
    OTHER_GROUP = 29
    """For `b` ms, the address of node `a` is swapped with that of node `a` of a group with the same name."""
    SLOW_LINK = 30
    """Messages from and to node `a` take `b` ms longer."""
    STARVE = 31
    """Node `a` gets the processor only once in `b` ms."""


class Fault(NamedTuple):
    """`kind` happens at `at_us`, if that is before all heals."""

    at_us: int
    kind: FaultKind
    a: int = 0
    b: int = 0


class Plan(NamedTuple):
    """One run. Times in microseconds unless the name says otherwise; probabilities in permille."""

    seed: int
    nodes: int = 5
    voters: int = 5
    """The first `voters` nodes form the initial group; the others are empty until they are added."""
    duration_ms: int = 2000
    """How long things go wrong and clients begin operations; then all heals, and the group must recover."""
    settle_ms: int = 2500
    """How long it has to recover."""
    clients: int = 3
    keys: int = 3
    think_ms: int = 20
    """The longest pause of a client between two operations."""
    loss: int = 0
    duplicate: int = 0
    late: int = 0
    """How many messages are late beyond the usual delay, and so are overtaken."""
    delay_max_us: int = 4000
    late_max_us: int = 150_000
    fsync_max_us: int = 3000
    snapshot_every: int = 0
    """The number of entries between a node's snapshots; 0 disables them."""
    pre_vote: bool = True
    check_quorum: bool = True
    lease_reads: bool = False
    batch: int = 16
    """Entries in one message, at most."""
    window: int = 8
    """Messages with entries on their way to one node, at most."""
    trailing: int = 4
    """Entries kept below a snapshot."""
    stubborn: int = 0
    """The number of clients that each read from their own fixed node, regardless of the leader."""
    rule: str = ""
    """The rule that is taken out of the nodes, by name in `rules`; "" is none."""
    faults: tuple[Fault, ...] = ()
    node_version: int = NODE_VERSION
    """Which of `rules.NODES` runs. Released links replay on version 1."""
    is_wide: bool = False
    """Whether every machine also runs the store, with its clients, watchers and leases, and has an identity."""
    holders: int = 0
    """Clients that hold leases. This and the fields below count only in a wide plan."""
    watchers: int = 0
    upgrade_ms: int = 0
    """From when on a leader upgrades the store."""
    quota_bytes: int = 1 << 20
    history_bytes: int = 1 << 20
    log_bytes: int = 0
    """The node's limits on entries in flight, below a snapshot, and kept for a refill; 0 leaves the shipped ones."""
    probe_ms: int = 2
    """The longest time between two probes of a node that looks for its group."""
    lease_clock: int = 1
    """How a leader confirms that it leads: 2 as it ships, 1 by reads, as in the links of release 0.1.2."""

    def settings(self) -> Settings:
        """The settings of the nodes."""
        return Settings(
            pre_vote=self.pre_vote,
            check_quorum=self.check_quorum,
            lease_reads=self.lease_reads,
            snapshot_chunk_bytes=2048 if self.is_wide else 256,
            snapshot_trailing_entries=self.trailing,
            batch_entries_max=self.batch,
            inflight_max=self.window,
        )

    def problems(self) -> list[str]:
        """Describe the errors in this plan; empty if it can be run."""
        limits = {
            "nodes": (1, NODES_MAX),
            "voters": (1, self.nodes),
            "duration_ms": (1, DURATION_MS_MAX),
            "settle_ms": (0, DURATION_MS_MAX),
            "clients": (0, CLIENTS_MAX),
            "keys": (1, 100),
            "think_ms": (1, DURATION_MS_MAX),
            "loss": (0, 1000),
            "duplicate": (0, 1000),
            "late": (0, 1000),
            "delay_max_us": (1, 10_000_000),
            "late_max_us": (1, 10_000_000),
            "fsync_max_us": (1, 10_000_000),
            "snapshot_every": (0, 1_000_000),
            "batch": (1, 1024),
            "window": (1, 1024),
            "trailing": (0, 1_000_000),
            "node_version": (1, NODE_VERSION),
            "holders": (0, CLIENTS_MAX),
            "watchers": (0, CLIENTS_MAX),
            "upgrade_ms": (0, DURATION_MS_MAX),
            "quota_bytes": (0, 1 << 40),
            "history_bytes": (0, 1 << 40),
            "log_bytes": (0, 1 << 40),
            "probe_ms": (1, 1000),
            "lease_clock": (1, 2),
            "stubborn": (0, CLIENTS_MAX),
        }
        values = self._asdict()
        found = [
            f"{name} must be from {low:,} to {high:,}, not {values[name]:,}"
            for name, (low, high) in limits.items()
            if not low <= values[name] <= high
        ]
        if self.is_wide and self.rule:
            found.append("a wide plan runs with all rules")
        if len(self.faults) > FAULTS_MAX:
            found.append(f"at most {FAULTS_MAX} faults, not {len(self.faults)}")
        return found + [f"fault {n}: {text}" for n, fault in enumerate(self.faults) for text in self._wrong(fault)]

    def _wrong(self, fault: Fault) -> list[str]:
        """Describe the errors in one fault."""
        kind, found = fault.kind, []
        if not 0 <= fault.at_us <= DURATION_MS_MAX * MS:
            found.append(f"is at {fault.at_us} µs")
        if kind in (FaultKind.SPLIT, FaultKind.CHANGE, FaultKind.CHANGE_JOINT):
            if fault.a < 0 or fault.a.bit_length() > self.nodes + 1 or fault.a & 1:
                found.append(f"there is no such set of nodes: {fault.a}")
        elif kind == FaultKind.LOSSY:
            if not 0 <= fault.a <= 1000:
                found.append(f"{fault.a} of 1,000 messages cannot be lost")
        elif kind != FaultKind.HEAL and not 0 <= fault.a <= self.nodes:
            found.append(f"there is no node {fault.a}")
        if kind in (FaultKind.CUT, FaultKind.MEND) and not 0 <= fault.b <= self.nodes:
            found.append(f"there is no node {fault.b}")
        if kind >= FaultKind.WALL_CLOCK and not self.is_wide:
            found.append(f"{kind.name} needs a wide plan")
        slowest, fastest = (500, 2000) if self.is_wide else (900, 1100)
        if kind == FaultKind.SKEW and not slowest <= fault.b <= fastest:
            found.append(f"a clock does not run at {fault.b} permille")
        if not 0 <= fault.b <= DURATION_MS_MAX:
            found.append(f"{fault.b} is out of range")
        return found
