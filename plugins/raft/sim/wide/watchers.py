"""Watchers that move between nodes. Each gets every change after its place once and in order, or is told why not."""

from abc import ABC, abstractmethod
from typing import Final

from plugins.raft.sim.plan import MS
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.wide.clients import any_range
from plugins.raft.sim.wide.environment import WideEnvironment
from plugins.raft.sim.wide.model import State, is_within
from plugins.raft.sim.wide.server import Server
from quartet_raft.core.prng import Prng
from quartet_raft.core.store import StoreError
from quartet_raft.core.store.history import event_of
from quartet_raft.core.store.records import Event

PAUSE_MS_MAX: Final = 120


class Watch(ABC):
    """Looks at one node from time to time, and moves on when that node stops, or by chance."""

    def __init__(self, world: WideEnvironment, servers: dict[int, Server], prng: Prng) -> None:
        self._world = world
        self._servers = servers
        self._prng = prng
        self._server: Server | None = None
        self._restores = 0
        world.put(0, self._wake, 0)

    def _wake(self, _: int, __: None) -> None:
        world, prng = self._world, self._prng
        world.put(world.now + 1 + prng.below(PAUSE_MS_MAX * MS), self._wake, 0)
        server = self._server
        if server is None or not server.is_running or prng.chance(150):
            server = self._servers.get(1 + prng.below(world.plan.nodes))
            if server is None or not server.is_running:
                return
            world.counts["watchers moved to another process"] += self._server not in (None, server)
            self._server, self._restores = server, server.restores
            self._connect(server)
        world.counts["watches across an installed snapshot"] += server.restores > self._restores
        self._restores = server.restores
        self._take(server, world.judge.states[server.machine.applied])

    @abstractmethod
    def _connect(self, server: Server) -> None:
        """Go on at another node."""

    @abstractmethod
    def _take(self, server: Server, state: State) -> None:
        """Take all that the node has, and check it. Raises Violation."""

    def _compare(self, server: Server, place: str, got: list[Event], wanted: list[Event]) -> None:
        if got != wanted:
            raise Violation("Watch", f"node {server.machine.id} sent {got} after {place}, and the model has {wanted}")
        self._world.counts["changes delivered to watchers"] += len(wanted)


class RevisionWatch(Watch):
    """A watch of etcd's API."""

    def __init__(self, world: WideEnvironment, servers: dict[int, Server], prng: Prng) -> None:
        super().__init__(world, servers, prng)
        self._range = any_range(prng, world.plan.keys)
        self._next = 1

    def _connect(self, server: Server) -> None:
        self._watcher = self._world.watcher_class(server.store, *self._range, self._next)

    def _take(self, server: Server, state: State) -> None:
        got, first = [], self._next
        self._next = max(first, state.revision + 1)
        events = self._world.judge.events if first <= state.revision else ()
        wanted = [e for e in events if first <= e.revision <= state.revision and is_within(e.key, *self._range)]
        dropped = [event for event in wanted if event.revision < state.compacted]
        try:
            while self._watcher.is_behind:
                got += self._watcher.take()
        except StoreError:
            if first >= max(state.requested, server.blind_before) and not dropped:
                raise Violation("Watch", f"node {server.machine.id} calls revision {first} compacted") from None
            self._world.counts["watches told that they are compacted"] += 1
            self._connect(server)
            return
        if first < state.requested:
            raise Violation("Watch", f"node {server.machine.id} serves revision {first}, which a client has compacted")
        self._world.counts["watches across dropped revisions"] += first < state.compacted
        self._world.counts["dropped changes rebuilt for watchers"] += len(dropped)
        # A dropped change lacks its log index and the previous value.
        rebuilt = [event._replace(index=0, previous=None) for event in sorted(dropped, key=lambda event: event.key)]
        self._compare(server, f"revision {first - 1}", got, rebuilt + wanted[len(dropped) :])


class IndexWatch(Watch):
    """A watch of `/watch`, which counts in log indexes."""

    _index = 0

    def _connect(self, server: Server) -> None:
        pass

    def _take(self, server: Server, state: State) -> None:
        first = self._index
        got: list[Event] = []
        self._index = max(first, state.index)
        events = [event for event in self._world.judge.events if first < event.index <= state.index]
        while changes := server.store.history.next_after(got[-1].index if got else first):
            got += map(event_of, changes)
        if changes is not None:
            self._compare(server, f"index {first}", got, events)
            return
        self._world.counts["watches by index told to list again"] += 1
        # The snapshots of a store at revision 0 hold no history.
        has_history = first < state.index and self._world.judge.states[first].revision > 0
        if has_history and (not events or events[0].revision >= state.compacted):
            raise Violation("Watch", f"node {server.machine.id} has lost the changes after index {first}")
