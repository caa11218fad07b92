"""The world in which every machine runs the shipped store and has an identity."""

from collections import Counter
from typing import Final

from plugins.raft.sim.machine import Machine
from plugins.raft.sim.outcome import Outcome
from plugins.raft.sim.plan import MS, WALL_RIGHT, FaultKind
from plugins.raft.sim.recovery import check_recovery, must_recover
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.wide.bounds import READ, Bounds
from plugins.raft.sim.wide.clients import Holder, StoreCaller
from plugins.raft.sim.wide.groups import Groups
from plugins.raft.sim.wide.judge import Judge
from plugins.raft.sim.wide.lease_time import LeaseTime
from plugins.raft.sim.wide.server import Server
from plugins.raft.sim.wide.storage import Storage
from plugins.raft.sim.wide.watchers import IndexWatch, RevisionWatch
from plugins.raft.sim.world import World
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Answer, Changed, Role
from quartet_raft.core.messages import Entry, Message, Snapshot
from quartet_raft.core.node import Node
from quartet_raft.core.store import Store, Timekeeper, Watcher

K = FaultKind
WALL_START_MS: Final = 1_800_000_000_000
CALM_US: Final = 200 * MS
"""How often the world looks whether the healed group is healthy and its leases have ended. Then the run is over."""


def _with_log_limits(node_class: type[Node], size: int) -> type[Node]:
    limits = dict.fromkeys(("inflight_bytes_max", "trailing_bytes_max", "refill_bytes_max"), size)
    return type(node_class.__name__, (node_class,), limits)


class WideWorld(World):
    """One run of a wide plan. A subclass takes a repair out by replacing one of the shipped parts below."""

    is_wide = True
    store_class = Store
    keeper_class = Timekeeper
    watcher_class = Watcher

    def keeper_clock_us(self, machine: Machine) -> int:
        """The clock by which a leader measures leases."""
        return machine.clock(self.now)

    def draw_identity(self) -> str:
        """The identity that a founder would propose."""
        return f"{self.prng.next():016x}"

    def wall_ms(self, number: int) -> int:
        """What a machine's wall clock shows."""
        return WALL_START_MS + self.now // MS + self._wall_offsets_ms[number]

    def _populate(self) -> None:
        plan = self.plan
        self.prng = self._prng.split()
        self.counts: Counter[str] = Counter()
        """How often each feature and fault was exercised."""
        if plan.log_bytes:
            self.node_class = _with_log_limits(self.node_class, plan.log_bytes)
        self.lease_time = LeaseTime(self)
        self.judge = Judge(self.lease_time, self.counts)
        self.servers: dict[int, Server] = {}
        self.groups: Groups = Groups(self, lambda other: type(self)(other, spec=False).groups)
        self.storage = Storage(self, self.groups)
        self._wall_offsets_ms = [0] * len(self.machines)
        self._hung_until_us = [0] * len(self.machines)
        self._link_delays_us = [0] * len(self.machines)
        self._bounds = Bounds(self)
        self._is_recovered = False
        kinds = [StoreCaller] * plan.clients + [Holder] * plan.holders
        self.clients = [kind(n, self, self._prng.split()) for n, kind in enumerate(kinds)]
        for n in range(plan.watchers):
            (IndexWatch if n % 2 else RevisionWatch)(self, self.servers, self._prng.split())
        for machine in self.machines[1:]:
            self.start(machine)

    def outcome(self, name: str, detail: str) -> Outcome:
        """As `World.outcome`, with the counts."""
        return super().outcome(name, detail)._replace(exercised=tuple(sorted((+self.counts).items())))

    # --- Processes

    def start(self, machine: Machine) -> None:
        """Start a machine's process, which first finds out who it is."""
        self.groups.begin(machine)

    def start_node(self, machine: Machine) -> None:
        """Start the node of a machine that knows its group. Its monotonic clock begins anywhere, as after a boot."""
        machine.set_us, machine.clock_base_us = self.now, self.prng.below(1 << 32)
        self.servers[machine.id] = Server(self, machine, self.groups)
        super().start(machine)
        self.lease_time.update()

    def assign_disk(self, machine: Machine) -> None:
        """Tell the checks that a machine's disk now belongs to its present member."""
        self.disks[machine.member] = machine.disk
        self.invariants.disk_replaced(machine.member)
        if self.spec is not None:
            self.spec.disk_replaced(machine.member)

    def _prepare(self, machine: Machine, node: Node) -> None:
        node.recall_commit(*self.groups.folders[machine.id].applied)

    def stop(self, machine: Machine) -> None:
        """Stop a machine's process as a crash does."""
        self.counts["kills during the founding"] += self.groups.group is None
        super().stop(machine)
        self.lease_time.update()

    def _status_changed(self, machine: Machine, node: Node) -> None:
        super()._status_changed(machine, node)
        self.lease_time.update()
        if node.role >= Role.CANDIDATE:
            self.storage.stood[machine.id] = node.term
        if machine.led_term:
            self.servers[machine.id].leads()

    def _on_message(self, target: int, message: Message) -> None:
        delay_us = max(self._link_delays_us[target], self._link_delays_us[number_of(message.sender)])
        if delay_us and self.now < self.heal_us:
            self.put(self.now + delay_us, self._deliver, target, message)
        else:
            self._deliver(target, message)

    def _deliver(self, target: int, message: Message) -> None:
        if not self.groups.admits(target, message):
            return
        if self.now < self.machines[target].paused_until:
            self.put(self.machines[target].paused_until, self._deliver, target, message)
            return
        super()._on_message(target, message)
        node = self.machines[target].node
        if node is not None:
            if node.contradiction is not None:
                raise Violation("CommitStable", f"node {target} finds its leader contradict {node.contradiction}")
            if node.losses:
                self.counts["followers sent lost entries again"] += len(node.losses)
                node.losses.clear()

    # --- Stores

    def store_at(self, number: int) -> Store:
        """The store of a machine's latest process."""
        return self.servers[number].store

    def _apply(self, machine: Machine, entry: Entry) -> bytes:
        self.oracle.is_new(entry, machine.id)
        if entry.index % 4 == 0:  # A real node notes this without fsync, so the note often lags.
            self.groups.folders[machine.id].applied = (entry.index, entry.term)
        return self.servers[machine.id].apply(entry)

    def _restore(self, machine: Machine, snapshot: Snapshot) -> None:
        self.servers[machine.id].restore(snapshot)

    def take_snapshot(self, machine: Machine) -> None:
        """Make a node begin a snapshot of its store."""
        if machine.node is not None:
            self.servers[machine.id].freeze()

    def _answered(self, machine: Machine, answers: tuple[Answer, ...]) -> None:
        super()._answered(machine, answers)
        for answer in answers:
            for request in () if isinstance(answer, Changed) else answer.request_ids:
                if request == READ:
                    self._bounds.answered(machine.id, answer)
                elif request < -1:
                    self.servers[machine.id].answered(answer, request)

    # --- Faults

    def _inject(self, kind: FaultKind, a: int, b: int) -> None:
        until_us = min(self.now + b * MS, self.heal_us)
        if kind == K.WALL_CLOCK:
            self.counts["jumps of a wall clock"] += 1
            self._wall_offsets_ms[a] = (b - WALL_RIGHT) * 1000
        elif kind == K.DISK_HANG:
            self.counts["hung disks"] += 1
            self._hung_until_us[a] = until_us
        elif kind == K.DISK_LOST:
            self.storage.lose(a, b)
        elif kind == K.DISK_COPY:
            self.storage.make_copy(self.machines[a])
        elif kind == K.DISK_RESTORE:
            self.storage.restore(a)
        elif kind == K.OTHER_GROUP:
            self.groups.wire(a, until_us)
        elif kind == K.SLOW_LINK:
            self.counts["slow links"] += 1
            self._link_delays_us[a] = b * MS
        elif kind == K.STARVE:
            self.counts["starved processors"] += 1
            self._starve(a, b * MS)
        else:
            super()._inject(kind, a, b)
        if kind == K.SKEW:
            self.counts["changes of a monotonic clock's rate"] += 1
        elif kind == K.SLOW_DISK:
            self.counts["slow disks"] += 1
        elif kind == K.PAUSE:
            self.counts["pauses"] += 1
            self.put(self.now + b * MS, lambda *_: self.lease_time.update(), 0)
        self.lease_time.update()

    def _starve(self, number: int, pause_us: int) -> None:
        machine = self.machines[number]
        if self.now + pause_us < self.heal_us:
            if self.now > machine.paused_until:
                machine.paused_until = machine.starved_until = self.now + pause_us
            self.put(machine.paused_until + MS, self._starve, number, pause_us)

    def _on_synced(self, target: int, incarnation: int) -> None:
        if self.now < self._hung_until_us[target]:
            self.put(self._hung_until_us[target], self._on_synced, target, incarnation)
        else:
            super()._on_synced(target, incarnation)

    # --- The end

    def _heal(self) -> None:
        super()._heal()
        for machine in self.machines[1:]:
            super()._inject(K.SKEW, machine.id, 1000)
        self.lease_time.update()
        self.put(self.now + CALM_US, self._look_for_calm, 0)

    def _look_for_calm(self, _: int, __: None) -> None:
        try:
            self._check_calm()
        except Violation:
            self.put(self.now + CALM_US, self._look_for_calm, 0)
        else:
            self._is_recovered, self.end_us = True, self.now

    def _check_calm(self) -> None:
        check_recovery(self)
        leader = self.machines[self.leader()].node
        assert leader is not None
        for member in leader.configuration.members:
            machine = self.machines[number_of(member)]
            is_refilled = machine.member == member and member in leader.configuration.voters
            if not machine.disk.is_damaged and not (is_refilled and machine.applied == leader.commit_index):
                raise Violation("Recovery", f"node {machine.id} is not refilled although all is well again")
        state = self.judge.states[-1]
        for owner, lifetime in state.lifetimes.items():
            if not lifetime.ends_ms:
                raise Violation("LeaseLate", f"lease {owner!r} has not ended although all is well again")

    def check_end(self) -> None:
        """Check that the group recovered, that its leases ended, and that its stores are equal. Raises Violation."""
        if not self._is_recovered and must_recover(self.plan) and not self.groups.is_founding_disturbed:
            self._check_calm()
        self.counts["runs that ended healthy"] += self._is_recovered
        for server in self.servers.values():
            if server.is_running:
                server.check_end()
