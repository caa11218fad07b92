"""Runs operations on the lab's store and reports each to its `History`. A probe client keeps the check current."""

import contextlib
from collections.abc import Awaitable, Callable
from typing import Any, Final, TypeVar

import trio

from host.api import HttpProblem, OutcomeUnknown
from plugins.raft import kv_client
from plugins.raft.kv_client import Answer, Session
from plugins.raft.lab.live.cluster import Cluster
from quartet_raft.core.kv import Operation
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner, NodeStopped

PROBE_TIMEOUT_S: Final = 1.0
PROBE_KEY: Final = b"heartbeat"
PROOF_KEY: Final = b"failover"
VISITORS_PREFIX: Final = "guest-"
STORE_KEYS_MAX: Final = 2000
"""An entry has at most 4 KiB, so this keeps the store and each of its snapshots near 8 MiB at most."""

Result = TypeVar("Result")


class LabStore:
    """A client of the lab's key-value store, with the interface that `kv_routes` needs."""

    def __init__(self, cluster: Cluster, timeout_s: float) -> None:
        self._cluster = cluster
        self._timeout_s = timeout_s

    async def register(self, node: int | None) -> int:
        """Open a session."""
        runner = self.runner_of(node)
        return await _told(kv_client.register(runner, self._timeout_s))

    async def write(self, operation: Operation, session: Session | None, node: int | None) -> Answer:
        """Write, or anything else that goes through the log. Raises HttpProblem."""
        runner = self.runner_of(node)
        store: Any = runner.machine.machine
        is_new = operation.kind != "delete" and operation.key not in store.values and operation.key != PROOF_KEY
        if is_new and len(store.values) >= STORE_KEYS_MAX:
            raise HttpProblem(409, f"the lab's store has {STORE_KEYS_MAX:,} keys: use or delete one of them")
        answer = await self._judged(operation, 0, lambda: kv_client.write(runner, operation, session, self._timeout_s))
        return kv_client.as_first_answered(answer, self._cluster.history.take_repeat(answer.index))

    async def read(self, key: bytes, node: int | None, *, is_stale: bool, lease: bool = False) -> Answer:
        """Read. Raises HttpProblem: 409 by a lease that would say nothing."""
        runner = self.runner_of(node)
        if lease and (problem := self._lease_problem(runner)):
            raise HttpProblem(409, problem)
        if is_stale:
            await trio.lowlevel.checkpoint()
            return kv_client.stale_read(runner, key)
        operation = Operation("get", key)
        return await self._judged(operation, 1, lambda: kv_client.read(runner, key, self._timeout_s, lease=lease))

    def _lease_problem(self, runner: NodeRunner) -> str:
        """Why a lease of this node says nothing; "" when it does. Clocks that differ break it (thesis §6.4.1)."""
        cluster = self._cluster
        if not cluster.core_settings.lease_reads:
            return "the nodes run without reads by lease: restart them with these first"
        if runner.id != cluster.leader:
            return f"n{runner.id} does not lead: only a leader has a lease"
        # A promise that was given while a clock was fast has run out by then.
        promised_us = 2 * cluster.core_settings.election_timeout_us
        if any(lab_node.clock.steady_us() < promised_us for lab_node in cluster.nodes.values()):
            return "the clocks differ, or did a moment ago: a lease says nothing then"
        return ""

    def runner_of(self, node: int | None) -> NodeRunner:
        """The runner to query: the leader's, or the named node's. Raises HttpProblem."""
        if node is None:
            return self._cluster.leader_runner()
        lab_node = self._cluster.nodes.get(node)
        if lab_node is None:
            raise HttpProblem(422, f"there is no node {node}")
        if lab_node.runner is None:
            raise HttpProblem(409, f"n{node} is down: {lab_node.reason}")
        return lab_node.runner

    async def _judged(self, operation: Operation, half: int, run: Callable[[], Awaitable[Answer]]) -> Answer:
        """Run an operation and have `history` check the result. `half` is 1 for reads, which follow an entry."""
        cluster = self._cluster
        history = cluster.history
        floor, called_us = history.called(), cluster.now_us()
        try:
            answer = await _told(run())
        except BaseException:
            history.lost_sight()
            raise
        history.returned(operation, floor, 2 * answer.index + half, answer.output, called_us, cluster.now_us())
        return answer

    async def run_probe(self, interval_s: float) -> None:
        """Write and read in turn while somebody looks on, until cancelled."""
        count = 0
        while True:
            await self._cluster.time.wait_until_running()
            await trio.sleep(interval_s)
            if not self._cluster.feed.is_watched or not self._cluster.leader:
                continue
            count += 1
            # The lab is there to be broken; the page shows that nobody leads.
            with contextlib.suppress(HttpProblem):
                await self._probe(count)

    def _logs_conflict(self) -> bool:
        """Whether a node's last entry differs from the leader's. More writes would push that off the page."""
        leading = self._cluster.leader_runner().node.log
        logs = [node.core.log for node in self._cluster.nodes.values() if node.core is not None]
        return any(
            leading.start_index < log.last_index <= leading.last_index
            and leading.term_at(log.last_index) != log.last_term
            for log in logs
        )

    async def _probe(self, count: int) -> None:
        runner = self._cluster.leader_runner()
        if count % 2 and not self._logs_conflict():
            operation = Operation("put", PROBE_KEY, b"%d" % count)
            await self._judged(operation, 0, lambda: kv_client.write(runner, operation, None, PROBE_TIMEOUT_S))
        else:
            operation = Operation("get", PROBE_KEY)
            await self._judged(operation, 1, lambda: kv_client.read(runner, PROBE_KEY, PROBE_TIMEOUT_S))


async def _told(waiting: Awaitable[Result]) -> Result:
    try:
        return await waiting
    except (NotTaken, OutcomeUnknown) as error:
        raise kv_client.problem_of(error) from None
    except NodeStopped as error:
        raise HttpProblem(503, str(error), headers={"Retry-After": "1"}) from None
