"""The failover proof: kill the leader in the middle of 300 writes, and read them all back from the next leader.

The seed chooses the moment of the kill. The nodes and the clock are real, so a seed does not repeat the result.
"""

import contextlib
import random
import secrets
import shutil
import time
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Final

import trio

from host.api import HttpProblem
from plugins.raft.lab import actions
from plugins.raft.lab.live.clients import PROOF_KEY, LabStore
from plugins.raft.lab.live.cluster import Cluster
from plugins.raft.lab.live.operator import Operator
from plugins.raft.lab.live.proof_writes import CLIENTS, ProofWrites
from plugins.raft.lab.recording.replay_documents import replay_document
from plugins.raft.settings import Settings

ROUNDS: Final = 6
ROUNDS_BEFORE: Final = ROUNDS - 2
"""The most rounds of writes before the round that the kill interrupts. At least one round goes to the next leader."""
INTERRUPTED_MIN: Final = 10
LED_TIMEOUT_S: Final = 5.0
OWN_CLUSTER_TIMEOUT_S: Final = 20.0
REPLAY_TAIL_S: Final = 0.2
"""How long a cluster of the proof's own runs on, so that its replay shows the old leader catching up."""


@dataclass(frozen=True, slots=True)
class _Kill:
    """The kill comes after `rounds_before` whole rounds, and interrupts the last `interrupted` writes of the next."""

    rounds_before: int
    interrupted: int


def _kill_of(seed: int) -> _Kill:
    chance = random.Random(seed)
    rounds_before = chance.randint(1, ROUNDS_BEFORE)
    interrupted = chance.randrange(INTERRUPTED_MIN, CLIENTS)
    return _Kill(rounds_before, interrupted)


async def prove_failover(
    cluster: Cluster, operator: Operator, store: LabStore, seed: int | None = None
) -> dict[str, Any]:
    """Run one failover, and count this run's writes. `reason` explains any verdict but "holds". Raises HttpProblem.

    The old leader is started again at the end, also after a cancellation. The seed is random unless one is given.
    """
    seed = secrets.randbits(32) if seed is None else seed
    kill = _kill_of(seed)
    started = time.perf_counter()
    operator.touch()
    await cluster.wait_for_leader(LED_TIMEOUT_S)
    writes = ProofWrites(cluster, store, LED_TIMEOUT_S)
    await writes.begin()
    await writes.write_rounds(kill.rounds_before)
    await writes.write_rounds(1, CLIENTS - kill.interrupted)
    acknowledged_before_kill = len(writes.acknowledged)
    await cluster.wait_for_leader(LED_TIMEOUT_S)
    old = cluster.leader_runner().id
    at_us = cluster.now_us()
    unanswered = await _kill_during_a_round(cluster, operator, writes, kill.interrupted)
    try:
        await cluster.wait_for_leader(LED_TIMEOUT_S)
        document: dict[str, Any] = {
            "verdict": "unknown",
            "reason": "No leader answered in time.",
            "cluster": "shared",
            "old_leader": old,
            "new_leader": cluster.leader,
            "failover_ms": round((cluster.now_us() - at_us) / 1000, 1),
            "term": cluster.leader_runner().node.term if cluster.leader else None,
            "read_back": False,
            "lost": 0,
            "unanswered": len(unanswered),
            "unanswered_kept": 0,
        }
        if cluster.leader:
            await writes.write_rounds(ROUNDS - kill.rounds_before - 1)
            document |= await _check(cluster, writes, unanswered)
    finally:
        await operator.revive(old)
    return document | {
        "seed": seed,
        "acknowledged_before_kill": acknowledged_before_kill,
        "writes": writes.sent,
        "acknowledged": len(writes.acknowledged),
        "linearizable": cluster.history.verdict,
        "elapsed_ms": round((time.perf_counter() - started) * 1000, 1),
    }


async def prove_on_own_cluster(folder: Path, threads: trio.CapacityLimiter, seed: int | None = None) -> dict[str, Any]:
    """Run the proof on five new nodes with their logs in `folder`, and add its replay. Raises HttpProblem 503."""
    cluster = Cluster(Settings.model_validate({}), folder, threads)
    document = None
    try:
        async with trio.open_nursery() as nursery:
            nursery.cancel_scope.relative_deadline = OWN_CLUSTER_TIMEOUT_S
            await nursery.start(cluster.run)
            cluster.begin_segment()
            begun_us = cluster.now_us()
            document = await _prove_until_decided(cluster, seed)
            await trio.sleep(REPLAY_TAIL_S)
            recording = cluster.recorder.export(cluster.now_us(), (cluster.now_us() - begun_us) / 1e6)
            document |= {"cluster": "own", "replay": await trio.to_thread.run_sync(replay_document, recording)}
            nursery.cancel_scope.cancel(reason="the proof is over")
    finally:
        with trio.CancelScope(shield=True):
            await trio.to_thread.run_sync(partial(shutil.rmtree, folder, ignore_errors=True))
    if document is None or "replay" not in document:
        raise HttpProblem(503, "the proof's nodes kept no leader in time; try again", headers={"Retry-After": "5"})
    return document


async def _prove_until_decided(cluster: Cluster, seed: int | None) -> dict[str, Any]:
    """A stall of the machine or of its disk can depose a leader in the middle of the proof."""
    store = LabStore(cluster, LED_TIMEOUT_S)
    operator = Operator(cluster, store, LED_TIMEOUT_S)
    while True:
        with contextlib.suppress(HttpProblem):
            document = await prove_failover(cluster, operator, store, seed)
            # An undecided check stays so on these nodes.
            if document["verdict"] != "unknown" or document["linearizable"] == "unknown":
                return document
        await trio.sleep(cluster.settings.heartbeat)


async def _kill_during_a_round(cluster: Cluster, operator: Operator, writes: ProofWrites, count: int) -> set[bytes]:
    """Kill the leader when it has taken `count` writes into its log, and return those that it never answered.

    A cancellation waits until that is done. Raises HttpProblem if somebody else has killed or removed the leader.
    """
    leader = cluster.leader_runner()
    last_index = leader.node.log.last_index
    refusal = None
    with trio.CancelScope(shield=True):
        async with trio.open_nursery() as clients:
            numbers = writes.start_round(clients, count)
            # A commit takes several more turns of the event loop. A timer could miss that moment on a busy machine.
            while clients.child_tasks and leader.node.log.last_index == last_index and cluster.leader == leader.id:
                await trio.lowlevel.checkpoint()
            try:
                await operator.do(actions.OnNode(action="kill", node=leader.id))
            except HttpProblem as problem:
                refusal = problem  # The nursery would wrap it in a group.
    if refusal is not None:
        raise refusal
    return numbers & writes.unanswered


async def _check(cluster: Cluster, writes: ProofWrites, unanswered: set[bytes]) -> dict[str, Any]:
    """Read the writes back, and compare them with what their clients were told."""
    found = await writes.read_back()
    if writes.were_overwritten:
        return {"reason": f"Somebody reset the lab or wrote to the key “{PROOF_KEY.decode()}” meanwhile."}
    if found is None:
        return {}
    await writes.end()
    checked = cluster.checks()["verdict"]
    if lost := len(writes.acknowledged - found.keys()):
        cluster.history.note_lost(lost)
        verdict, reason = "broke", "The new leader lacks acknowledged writes."
    elif found.total() > len(found):
        verdict, reason = "broke", "A write was applied twice."
    elif checked == "broke":
        verdict, reason = "broke", f"A check of the lab failed: {', '.join(cluster.watch.found) or 'linearizability'}."
    elif checked == "unknown":
        verdict, reason = "unknown", "The linearizability check could not decide."
    elif not (unanswered and writes.acknowledged):
        verdict, reason = "unknown", "The kill did not come in the middle of the writes."
    else:
        verdict, reason = "holds", ""
    kept = len(unanswered & found.keys())
    return {"verdict": verdict, "reason": reason, "read_back": True, "lost": lost, "unanswered_kept": kept}
