"""The failover proof: write a value, kill the leader, wait for the next one, read the value."""

import contextlib
import secrets
import shutil
import time
from functools import partial
from pathlib import Path
from typing import Any, Final

import trio

from host.api import HttpProblem
from plugins.raft.lab import actions
from plugins.raft.lab.live.clients import PROOF_KEY, LabStore
from plugins.raft.lab.live.cluster import Cluster
from plugins.raft.lab.live.operator import Operator
from plugins.raft.lab.recording.replay_documents import replay_document
from plugins.raft.settings import Settings
from quartet_raft.core.kv import Operation

LED_TIMEOUT_S: Final = 5.0
OWN_CLUSTER_TIMEOUT_S: Final = 20.0
REPLAY_TAIL_S: Final = 0.2
"""How long a cluster of the proof's own runs on, so that its replay shows the old leader catching up."""


async def prove_failover(cluster: Cluster, operator: Operator, store: LabStore) -> dict[str, Any]:
    """Run one failover. The verdict is "unknown" if no leader is elected in time, as in a partitioned lab.

    The old leader is started again at the end, also after a cancellation.
    """
    started = time.perf_counter()
    token = secrets.token_hex(8).encode()
    operator.touch()
    await cluster.wait_for_leader(LED_TIMEOUT_S)
    old = cluster.leader_runner().id
    written = await store.write(Operation("put", PROOF_KEY, token), None, None)
    at_us = cluster.now_us()
    with trio.CancelScope(shield=True):
        await operator.do(actions.OnNode(action="kill", node=old))
    try:
        await cluster.wait_for_leader(LED_TIMEOUT_S)
        document: dict[str, Any] = {
            "verdict": "unknown",
            "cluster": "shared",
            "old_leader": old,
            "new_leader": cluster.leader,
            "failover_ms": round((cluster.now_us() - at_us) / 1000, 1),
            "term": None,
            "acknowledged": cluster.history.acknowledged,
            "lost": cluster.history.lost,
        }
        if cluster.leader:
            document |= await _verdict(cluster, store, token, written.index)
    finally:
        await operator.revive(old)
    document["elapsed_ms"] = round((time.perf_counter() - started) * 1000, 1)
    return document


async def prove_on_own_cluster(folder: Path, threads: trio.CapacityLimiter) -> dict[str, Any]:
    """Run the proof on five new nodes with their logs in `folder`, and add its replay. Raises HttpProblem 503."""
    cluster = Cluster(Settings.model_validate({}), folder, threads)
    document = None
    try:
        async with trio.open_nursery() as nursery:
            nursery.cancel_scope.relative_deadline = OWN_CLUSTER_TIMEOUT_S
            await nursery.start(cluster.run)
            cluster.begin_segment()
            begun_us = cluster.now_us()
            document = await _prove_until_decided(cluster)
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


async def _prove_until_decided(cluster: Cluster) -> dict[str, Any]:
    """A stall of the machine or of its disk can depose a leader in the middle of the proof."""
    store = LabStore(cluster, LED_TIMEOUT_S)
    operator = Operator(cluster, store, LED_TIMEOUT_S)
    while True:
        with contextlib.suppress(HttpProblem):
            document = await prove_failover(cluster, operator, store)
            if document["verdict"] != "unknown":
                return document
        await trio.sleep(cluster.settings.heartbeat)


async def _verdict(cluster: Cluster, store: LabStore, token: bytes, index: int) -> dict[str, Any]:
    try:
        found = await store.read(PROOF_KEY, None, is_stale=False)
    except HttpProblem:
        return {}
    # Somebody else may write the same key: a later write is no loss, an older value is.
    kept = found.value == token or found.index > index + 1
    holds = kept and cluster.checks()["verdict"] == "holds"
    return {"verdict": "holds" if holds else "broke", "term": found.term}
