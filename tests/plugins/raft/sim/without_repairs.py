"""Wide worlds that each lack one repair. Run this module to count the seeds until each is caught."""

import sys
from collections.abc import Iterator, Mapping
from typing import Any

from plugins.raft.sim.machine import Machine
from plugins.raft.sim.plan import MS
from plugins.raft.sim.wide.days import slow_plan_of
from plugins.raft.sim.wide.world import WideWorld
from quartet_raft.core.messages import Message, ReadIndexResponse
from quartet_raft.core.node import Node
from quartet_raft.core.settings import NEVER_US
from quartet_raft.core.store import Store, StoreError, Timekeeper, Watcher
from quartet_raft.core.store.records import Event

SEEDS_MAX = 2000


class CountsOutages(WideWorld):
    """A leader counts every gap between two confirmations against the leases."""

    @staticmethod
    def keeper_class(store: Store, _: int) -> Timekeeper:
        return Timekeeper(store, NEVER_US)


class WallClockLeases(WideWorld):
    """A leader measures leases by its wall clock."""

    def keeper_class(self, store: Store, timeout_us: int) -> Timekeeper:
        def wall_us() -> int:
            return self.wall_ms(store.listener.machine.id) * MS

        class Keeper(Timekeeper):
            _before_us = 0

            def confirmed(self, term: int, now_us: int) -> bytes | None:
                # Only jumps get past the limit on gaps, so that outages are not what the run finds.
                if self._before_us and wall_us() - self._before_us > 60_000 * MS:
                    self._elapsed_us += wall_us() - self._before_us
                self._before_us = wall_us()
                return super().confirmed(term, now_us)

        return Keeper(store, timeout_us)


class LeasesNeverEnd(WideWorld):
    """A leader's clock for leases stands still."""

    def keeper_clock_us(self, machine: Machine) -> int:
        return 0


class LosesCommitTime(WideWorld):
    """A leader does not look at its clock while an advance is under way, as in release 0.1.2."""

    class keeper_class(Timekeeper):
        def _is_serving(self, *arguments: object) -> bool:
            return not self._command and super()._is_serving(*arguments)


class LateReads(WideWorld):
    """Followers get no answer to their reads."""

    def _deliver(self, target: int, message: Message) -> None:
        if not isinstance(message, ReadIndexResponse):
            super()._deliver(target, message)


class LateFollower(WideWorld):
    """After a while, a follower's disk is far slower than the plan says."""

    def _sync(self, machine: Machine) -> None:
        if self.now > 500 * MS and machine.id == self.leader() % self.plan.nodes + 1:
            machine.disk.slow_us = 400 * MS
        super()._sync(machine)


class WatchSkipsSnapshot(WideWorld):
    """A watcher goes on behind an installed snapshot, and says nothing."""

    class watcher_class(Watcher):
        def __init__(self, store: Store, *place: Any) -> None:
            super().__init__(store, *place)
            self._restores = store.listener.restores

        def take(self) -> list[Event]:
            if self._restores != self._store.listener.restores:
                self._restores, self.next_revision = self._store.listener.restores, self._store.revision + 1
            return super().take()


class IndexWatchSkipsSnapshot(WideWorld):
    """A store does not note that a snapshot of the older format lacks the history."""

    class store_class(Store):
        def restore(self, data: bytes) -> None:
            super().restore(data)
            if not self.revision:
                self.history.forgotten_index = 0


class DeletionsLeaveNoTrace(WideWorld):
    """A store forgets the deletions that it drops."""

    class store_class(Store):
        def commit(self) -> None:
            super().commit()
            self.history.traces.load(b"")


class TrustsOldSnapshots(WideWorld):
    """A watcher trusts the traces even for revisions that a snapshot without annex had dropped."""

    class watcher_class(Watcher):
        def take(self) -> list[Event]:
            traces = self._store.history.traces
            known_since = traces.since
            traces.since = self._store.history.requested_compaction
            try:
                return super().take()
            finally:
                traces.since = known_since


class QuietWatchEnds(WideWorld):
    """A watcher ends at dropped revisions even if its keys have not changed, as in release 0.2.0."""

    class watcher_class(Watcher):
        def take(self) -> list[Event]:
            if self.next_revision < self._store.compacted:
                raise StoreError("compacted")
            return super().take()


class SnapshotNotFrozen(WideWorld):
    """A snapshot holds the store as it is when its parts are read."""

    class store_class(Store):
        def freeze(self) -> Iterator[bytes]:
            yield from super().freeze()


class NoQuota(WideWorld):
    """The store takes every write."""

    class store_class(Store):
        def must_fit(self, writes: Mapping[bytes, bytes | None], more_bytes: int = 0) -> None:
            pass


class DerivedGroupId(WideWorld):
    """A group's identity follows from its name and numbers."""

    def draw_identity(self) -> str:
        return "derived"


class _TrustsOldAcknowledgements(Node):
    def _proves_loss(self, *_: object) -> bool:
        return False


class NoRefill(WideWorld):
    """A leader never sends again what a follower has acknowledged."""

    def _populate(self) -> None:
        self.node_class = _TrustsOldAcknowledgements
        super()._populate()


CAUGHT_BY = {
    CountsOutages: "LeaseEarly",
    WallClockLeases: "LeaseEarly",
    LeasesNeverEnd: "LeaseLate",
    LosesCommitTime: "LeaseLate",
    LateReads: "ReadLate",
    LateFollower: "WatchLate",
    WatchSkipsSnapshot: "Watch",
    IndexWatchSkipsSnapshot: "Watch",
    DeletionsLeaveNoTrace: "Watch",
    TrustsOldSnapshots: "Watch",
    QuietWatchEnds: "Watch",
    SnapshotNotFrozen: "StoreEqual",
    NoQuota: "Quota",
    DerivedGroupId: "GroupIdentity",
    NoRefill: "Recovery",
}


def first_catch(world: type[WideWorld], seeds: range) -> int | None:
    """The first seed in which `world` breaks its promise, and the shipped code breaks none."""
    for seed in seeds:
        plan = slow_plan_of(seed)
        if world(plan, spec=False).run().violation == CAUGHT_BY[world] and not WideWorld(plan).run().violation:
            return seed
    return None


if __name__ == "__main__":
    for each, violation in CAUGHT_BY.items():
        sys.stdout.write(f"{each.__name__}: {violation} at seed {first_catch(each, range(SEEDS_MAX))}\n")
