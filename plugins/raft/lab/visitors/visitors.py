"""Lets visitors break the shared lab, one action at a time, and runs the failover proof for everybody.

A visitor's own faults may leave the lab without a majority, because that is the lesson. The faults of other visitors
heal when they stand in the way, so nobody can keep the lab from the next visitor.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any, Final

import trio

from host.api import ClientLimiter, HttpProblem, PluginContext, RateLimit, Scope, Turns
from plugins.raft.lab import actions
from plugins.raft.lab.live.clients import LabStore
from plugins.raft.lab.live.failover import prove_failover, prove_on_own_cluster
from plugins.raft.lab.live.operator import Operator
from plugins.raft.lab.visitors.faults import VisitorFaults
from plugins.raft.lab.visitors.keys import VisitorKeys, check_size
from plugins.raft.lab.visitors.limits import PLACES, Shares

FAULTS: Final = RateLimit(per_s=0.5, burst=20)
"""For one visitor's faults and proofs; the same again for heals and restarts, which end other visitors' faults."""
SHARE_MS: Final = RateLimit(per_s=200, burst=30_000)
"""How long one visitor may have the shared lab to itself."""
WAIT_S: Final = 2.0
"""How long a visitor's action waits for a leader, and a write for a majority."""
TIDY_INTERVAL_S: Final = 0.25


class Visitors:
    """Carries out visitors' actions in turns. Its owner runs `run`, which heals faults and expires keys."""

    def __init__(self, ctx: PluginContext, operator: Operator, store: LabStore, shares: Shares) -> None:
        self._ctx = ctx
        self._cluster = cluster = operator.cluster
        self._operator = operator
        self._store = store
        self._shares = shares
        self.faults = VisitorFaults(operator)
        timeout_s = min(WAIT_S, cluster.settings.request_timeout)
        hasty = LabStore(cluster, timeout_s)
        self._keys = VisitorKeys(Operator(cluster, hasty, timeout_s), hasty)
        self._limiter = ClientLimiter(FAULTS, "faults and repairs")
        self._line = Turns("actions", shares.is_admin, places=PLACES, share_ms=SHARE_MS)
        self._own_clusters = Turns("proofs", ctx.is_admin)
        self._lock = trio.Lock()

    @property
    def has_keys(self) -> bool:
        """Whether keys of visitors are left to expire. The lab must not rest until they have."""
        return not self._keys.is_empty

    async def run(self) -> None:
        """Heal visitors' faults and delete their keys when their time is over, until cancelled."""
        while True:
            await self._cluster.time.wait_until_running()
            await trio.sleep(TIDY_INTERVAL_S)
            async with self._lock:
                await self.faults.heal_due()
                await self._keys.expire()

    async def act(self, scope: Scope, visitor: str, action: Any) -> dict[str, Any]:
        """Carry out one of `VISITORS_ACTIONS`. Raises HttpProblem."""
        is_repair = action.action in ("heal", "restart")
        if isinstance(action, actions.Propose | actions.Read):
            check_size(action)
        else:
            self._limiter.take(scope, thing=is_repair)
        async with self._turn(scope):
            self.faults.note_action(visitor)
            if not is_repair:
                await self._make_way(visitor, action)
            if isinstance(action, actions.Propose | actions.Read):
                return await self._keys.do(visitor, action)
            return await self._change(visitor, action)

    async def prove(self, scope: Scope, seed: int | None = None) -> dict[str, Any]:
        """Run the failover proof: on the shared lab for those who may break it, or else on a cluster of its own."""
        settings = self._cluster.settings
        if self._shares.is_admin(scope):
            async with self._lock:
                await self.faults.give_way(None)
                return await prove_failover(self._cluster, self._operator, self._store, seed)
        self._limiter.take(scope, thing=False)
        if settings.visitors_may_break and settings.nodes >= 3 and 2 * settings.election_timeout < WAIT_S:
            async with self._turn(scope):
                if (document := await self._prove_on_shared_lab(seed)) is not None:
                    return document
        async with self._own_clusters.take(scope):
            return await prove_on_own_cluster(self._ctx.data_dir / "proof", self._ctx.threads, seed)

    async def _prove_on_shared_lab(self, seed: int | None) -> dict[str, Any] | None:
        """Return None if the lab gave no verdict, as it may just after other visitors' faults."""
        await self.faults.give_way(None)
        # What is still broken is an administrator's doing, and stays.
        if self._operator.is_broken:
            return None
        try:
            document = await prove_failover(self._cluster, self._operator, self._store, seed)
        except HttpProblem as problem:
            if problem.status != 503:
                raise
            return None
        return None if document["verdict"] == "unknown" else document

    @asynccontextmanager
    async def _turn(self, scope: Scope) -> AsyncIterator[None]:
        async with self._line.take(scope), self._lock:
            yield

    async def _make_way(self, visitor: str, action: Any) -> None:
        """Heal other visitors' faults if the action needs that, and wait for the leader if it needs one."""
        cluster = self._cluster
        named = cluster.nodes.get(getattr(action, "node", 0))
        if not self._has_majority() or (named is not None and named.runner is None):
            await self.faults.give_way(visitor)
        if named is None and not isinstance(action, actions.Partition) and self._has_majority():
            await cluster.wait_for_leader(WAIT_S)

    def _has_majority(self) -> bool:
        """Whether some running node can talk with more than half of the nodes."""
        nodes, passes = self._cluster.nodes, self._cluster.network.passes
        up = [number for number, lab_node in nodes.items() if lab_node.is_up]
        return any(2 * sum(passes(a, b) and passes(b, a) for b in up) > len(nodes) for a in up)

    async def _change(self, visitor: str, action: Any) -> dict[str, Any]:
        cluster = self._cluster
        cuts = self.faults.cuts()
        running = {number: node.core for number, node in cluster.nodes.items() if node.runner is not None}
        # A visitor who disconnects must not leave a fault that is not noted, or half a restart.
        with trio.CancelScope(shield=True):
            result = await self._operator.do(action)
        if action.action == "kill":
            for number, core in running.items():
                if number in cluster.nodes and cluster.nodes[number].runner is None:
                    self.faults.note_kill(visitor, number, core)
        elif action.action in ("partition", "isolate"):
            self.faults.note_split(visitor, cuts)
        return result
