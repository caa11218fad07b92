"""The failover proof passes on sound nodes, fails on faulty ones, and says when it cannot decide."""

from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
import trio
import trio.testing

from plugins.raft.lab import actions
from plugins.raft.lab.live.clients import PROOF_KEY
from plugins.raft.lab.live.failover import prove_failover, prove_on_own_cluster
from plugins.raft.lab.live.operator import Operator
from plugins.raft.lab.live.proof_writes import ProofWrites
from plugins.raft.lab.view.feed import BURST_S, BYTES_PER_S, FRAME_S, Feed
from plugins.raft.settings import Settings
from tests.plugins.raft.lab.helpers import Lab, SteadyClock, running_lab
from tests.waiting import eventually

CALM = Settings.model_validate({"nodes": 3})


async def prove(lab: Lab) -> dict[str, Any]:
    return await prove_failover(lab.cluster, lab.operator, lab.store)


def before_the_read(monkeypatch: pytest.MonkeyPatch, act: Callable[[], Awaitable[Any]]) -> None:
    read_back = ProofWrites.read_back

    async def late(writes: ProofWrites) -> Any:
        await act()
        return await read_back(writes)

    monkeypatch.setattr(ProofWrites, "read_back", late)


async def test_each_run_kills_the_leader_amid_its_own_writes(tmp_path: Path, clock: SteadyClock) -> None:
    async with running_lab(tmp_path, CALM) as lab:
        seeds = set()
        for _ in range(2):
            proof = await prove(lab)
            seeds.add(proof["seed"])
            assert (proof["verdict"], proof["linearizable"], proof["lost"]) == ("holds", "ok", 0)
            assert proof["acknowledged"] >= 250
            assert 0 < proof["unanswered"] <= proof["writes"] - proof["acknowledged"]
        assert len(seeds) == 2
        assert [len(value) for value in lab.cluster.document()["kv"].values()] == [8]


async def test_seed_chooses_the_moment_of_the_kill(tmp_path: Path, clock: SteadyClock) -> None:
    async with running_lab(tmp_path, CALM) as lab:
        proofs = [await prove_failover(lab.cluster, lab.operator, lab.store, seed) for seed in (0, 1, 0)]
    assert [proof["acknowledged_before_kill"] for proof in proofs] == [214, 104, 214]
    assert [proof["unanswered"] for proof in proofs] == [36, 46, 36]
    assert [proof["writes"] for proof in proofs] == [300] * 3


@pytest.mark.parametrize(("stored", "lost", "reason"), [(b" ", 1, "lacks"), (b" 7 7 ", 0, "twice")])
async def test_write_that_the_nodes_lose_or_double_fails_the_proof(
    tmp_path: Path, clock: SteadyClock, monkeypatch: pytest.MonkeyPatch, stored: bytes, lost: int, reason: str
) -> None:
    async def damage() -> None:
        await trio.lowlevel.checkpoint()
        for node in lab.cluster.nodes.values():
            if node.runner is not None:
                values = node.runner.machine.machine.values
                values[PROOF_KEY] = values[PROOF_KEY].replace(b" 7 ", stored)

    before_the_read(monkeypatch, damage)
    async with running_lab(tmp_path, CALM) as lab:
        proof = await prove(lab)
    assert (proof["verdict"], proof["lost"], lab.cluster.totals()["lost_total"]) == ("broke", lost, lost)
    assert reason in proof["reason"]


async def test_undecided_check_and_disturbed_run_are_unknown(
    tmp_path: Path, clock: SteadyClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with running_lab(tmp_path, CALM) as lab:
        lab.cluster.history.verdict = "unknown"
        proof = await prove(lab)
        assert (proof["verdict"], proof["reason"]) == ("unknown", "The linearizability check could not decide.")
        disturbances = [actions.Whole(action="reset"), actions.Propose(action="propose", key="failover", value="mine")]
        before_the_read(monkeypatch, lambda: lab.operator.do(disturbances.pop()))
        while disturbances:
            proof = await prove(lab)
            assert (proof["verdict"], proof["read_back"], lab.cluster.history.lost) == ("unknown", False, 0)


async def test_large_frames_of_a_proof_do_not_delay_the_next_ones(autojump_clock: trio.testing.MockClock) -> None:
    made_at: list[float] = []

    def changed(with_checks: bool) -> dict[str, Any]:
        made_at.append(trio.current_time())
        return {"n": "x" * 8000}

    feed = Feed("epoch", changed, dict)
    feed.viewers = 1
    with trio.move_on_after(10):
        await feed.run()
    assert made_at[3] == pytest.approx(3 * FRAME_S)
    assert 8000 * (len(made_at) - 1) <= BYTES_PER_S * (10 + BURST_S)


async def test_a_proof_that_is_cancelled_after_the_kill_ends_with_its_own_cluster(tmp_path, monkeypatch):
    revive = Operator.revive

    async def revive_after_the_end(operator, number):
        request.cancel()
        with trio.CancelScope(shield=True):
            await eventually(lambda: all(node.runner is None for node in operator.cluster.nodes.values()))
            await trio.testing.wait_all_tasks_blocked()
        await revive(operator, number)

    monkeypatch.setattr(Operator, "revive", revive_after_the_end)
    with trio.CancelScope() as request:
        await prove_on_own_cluster(tmp_path / "own", trio.CapacityLimiter(4))
    assert request.cancelled_caught
    assert not (tmp_path / "own").exists()
