"""One process on a machine: its store, its snapshots, and what it does for the group while it leads."""

from collections.abc import Callable, Iterator
from typing import Final

from plugins.raft.sim.machine import Machine
from plugins.raft.sim.plan import MS
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.wide.clients import TICKET
from plugins.raft.sim.wide.environment import WideEnvironment
from plugins.raft.sim.wide.groups import Groups
from plugins.raft.sim.wide.judge import Annex, Applied, Meaning, Tick
from quartet_raft.core.effects import Answer, ReadReady
from quartet_raft.core.inputs import AUTO, ChangeMembership, Propose, Read, SnapshotTaken
from quartet_raft.core.kv import Operation, encode_operation
from quartet_raft.core.messages import Entry, Snapshot
from quartet_raft.core.refill import next_change
from quartet_raft.core.sessions import Sessions, session_command
from quartet_raft.core.store import TICK_US, Changes, Configure, Store, StoreError, encode_changes, encode_command
from quartet_raft.core.store.records import Result
from quartet_raft.core.store.snapshots import LIFETIMES

SNAPSHOT_MS_MAX: Final = 40
"""The longest time between freezing a store and reading its parts."""
ANNEX_LOST_EVERY: Final = 4
"""A snapshot whose index is a multiple of this has no annex, as if release 0.2.0 had written it."""


def _old_snapshot(store: Store) -> bytes:
    """A store at revision 0, as earlier releases wrote it."""
    items = []
    for owner in store.timers.owners(b""):
        timer = store.timers.get(owner)
        assert timer is not None
        items.append((LIFETIMES + owner[1:], timer[1].to_bytes(8, "little", signed=True)))
    items += store.items(b"")
    return b"".join(encode_operation(Operation("put", key, value)) for key, value in items)


class _Sessions(Sessions):
    """Writes the snapshots of the release that made the first links. Other bytes would change their runs."""

    machine: Store

    def _snapshot_annex(self) -> bytes:
        """The annex travels beside the snapshot."""
        return b""

    def _snapshot_machine(self) -> bytes:
        return self.machine.snapshot() if self.machine.revision else _old_snapshot(self.machine)

    def _freeze_machine(self, freeze: Callable[[], Iterator[bytes]]) -> Iterator[bytes]:
        return freeze() if self.machine.revision else iter([_old_snapshot(self.machine)])


class Server:
    """The store of one run of a machine. A restart makes a new one."""

    def __init__(self, world: WideEnvironment, machine: Machine, groups: Groups) -> None:
        self.machine = machine
        self.store = world.store_class(self)
        self.sessions = _Sessions(self.store)
        self.store.index = lambda: self.sessions.applied_index
        self.store.waiting[TICKET] = self._tell
        self.restores = 0
        self.blind_before = -1
        """The store knows nothing about earlier revisions, because it stems from a snapshot without annex."""
        self._world = world
        self._groups = groups
        self._incarnation = machine.incarnation
        self._keeper = world.keeper_class(self.store, world.settings.election_timeout_us)
        self._told: list[Result | str] = []
        self._heard: list[tuple[bytes, bytes | None]] = []
        self._is_frozen = False
        self._upkeep_term = 0

    @property
    def is_running(self) -> bool:
        """Whether this process has not been stopped."""
        return self.machine.incarnation == self._incarnation

    def _later(self, after_us: int, action: Callable[[], None]) -> None:
        self._world.put(self._world.now + after_us, self._act, 0, action)

    def _act(self, _: int, action: Callable[[], None]) -> None:
        if not self.is_running:
            return
        if self._world.now < self.machine.paused_until:
            self._later(self.machine.paused_until - self._world.now, action)
        else:
            action()

    # --- Applying

    def changed(self, key: bytes, value: bytes | None) -> None:
        """Hear of a change (`store.Listener`)."""
        self._heard.append((key, value))

    def replaced(self) -> None:
        """Hear of a restored snapshot (`store.Listener`)."""
        self.restores += 1

    def _tell(self, result: Result | StoreError) -> None:
        self._told.append(result.reason if isinstance(result, StoreError) else result)

    def apply(self, entry: Entry) -> bytes:
        """Apply an entry, and have the result judged. Raises Violation."""
        store, self._told, self._heard = self.store, [], []
        output = self.sessions.apply(entry)
        figures = (store.revision, store.compacted, store.size_bytes, store.lease_count)
        applied = Applied(output, tuple(self._told), tuple(self._heard), *figures)
        applied = self._world.judge.unblinded(entry.index, entry.data, applied, self.blind_before)
        self._world.judge.applied(self.machine.id, entry.index, entry.data, applied, store)
        return output

    # --- Snapshots

    def restore(self, snapshot: Snapshot) -> None:
        """Replace the store by a snapshot. Raises Violation."""
        self.sessions.restore(snapshot.data[:])
        annex = self._world.judge.annexes.get(snapshot.index) or Annex(b"", self.store.compacted)
        self.blind_before = annex.blind_before
        if annex.data:
            self.store.restore_annex(annex.data)
        self._world.counts["stores restored from a snapshot"] += 1
        self._world.judge.check_restored(self.machine.id, snapshot.index, self.store)

    def freeze(self) -> None:
        """Begin a snapshot, unless one is under way. Its parts are read later, while commands go on."""
        index = self.sessions.applied_index
        if index and not self._is_frozen:
            self._is_frozen = True
            parts = self.sessions.freeze()
            if index % ANNEX_LOST_EVERY:
                self._world.judge.annexes[index] = Annex(self.store.snapshot_annex(), self.blind_before)
            if self._world.prng.chance(300):
                self._world.judge.check_snapshot(self.machine.id, index, self.sessions.snapshot())
            self._later(self._world.prng.below(SNAPSHOT_MS_MAX * MS), lambda: self._finish_snapshot(index, parts))

    def _finish_snapshot(self, index: int, parts: Iterator[bytes]) -> None:
        world, data, self._is_frozen = self._world, b"".join(parts), False
        world.counts["snapshots read after further commands"] += self.sessions.applied_index > index
        world.judge.check_snapshot(self.machine.id, index, data)
        world.feed(self.machine, SnapshotTaken(index, data))

    # --- A leader's upkeep: the steps of `process.upkeep` and `network.members`, without Trio

    def leads(self) -> None:
        """Begin the upkeep for the term that this node leads, unless it has begun."""
        term = self.machine.led_term
        if term != self._upkeep_term:
            self._upkeep_term = term
            self._later(self._world.prng.below(TICK_US // 4), lambda: self._upkeep(term))

    def _upkeep(self, term: int) -> None:
        world, machine, store = self._world, self.machine, self.store
        if machine.node is None or machine.led_term != term:
            return
        self._later(TICK_US * 1000 // machine.clock_permille, lambda: self._upkeep(term))
        change = next_change(machine.node, lambda number: self._groups.member_at(machine, number))
        if change is not None:
            world.feed(machine, ChangeMembership(-1, AUTO, change.voters, change.learners))
        wall_ms = world.wall_ms(machine.id)
        if store.revision:
            if world.plan.lease_clock > 1:
                if machine.node and (command := self._keeper.look(machine.node, world.keeper_clock_us(machine))):
                    self._propose(command, Tick())
            elif store.lease_count:
                world.feed(machine, Read(-1 - term, False))
        elif world.now >= world.plan.upgrade_ms * MS:
            configure = Configure(world.plan.quota_bytes, world.plan.history_bytes, wall_ms)
            self._propose(encode_command(configure), configure)
        elif 0 < (store.timers.next_deadline_ms or 0) <= wall_ms:
            # Until `upgrade_ms`, the leader writes the log of an earlier release, which must keep replaying.
            self._propose(encode_changes(Changes(now_ms=wall_ms)), Changes(now_ms=wall_ms))

    def answered(self, answer: Answer, request: int) -> None:
        """Take the answer to a request of the upkeep. The id of its read names the term in which it was made."""
        term = -1 - request
        if isinstance(answer, ReadReady) and term == self.machine.led_term:
            command = self._keeper.confirmed(term, self._world.keeper_clock_us(self.machine))
            if command is not None:
                self._propose(command, Tick())

    def _propose(self, command: bytes, meaning: Meaning) -> None:
        data = session_command(-1, 0, command)
        self._world.judge.sent(data, meaning)
        self._world.feed(self.machine, Propose(((-1, data),)))

    def check_end(self) -> None:
        """Check that the store equals all others at its index. Raises Violation."""
        index = self.sessions.applied_index
        if index != self.machine.applied:
            raise Violation("Order", f"the store of node {self.machine.id} is at {index}, not {self.machine.applied}")
        self._world.judge.check_snapshot(self.machine.id, index, self.sessions.snapshot())
