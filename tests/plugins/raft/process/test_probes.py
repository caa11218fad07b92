"""`/readyz`, `/status` and `/metrics` of real nodes whose disks hang."""

import threading
from pathlib import Path

import httpx
import pytest
import trio

from quartet_raft import health
from quartet_raft.requests import Call
from quartet_raft.storage import Files
from tests.plugins.raft.kit import PUT
from tests.plugins.raft.process.nodes import nodes_in
from tests.waiting import eventually


class HangingFiles(Files):
    def __init__(self, is_well: threading.Event) -> None:
        self.is_well = is_well

    def sync(self, descriptor: int) -> None:
        self.is_well.wait()


@pytest.mark.slow
async def test_probes_tell_while_nothing_can_commit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health, "PATIENCE_S", 0)

    async def until_all(status: int) -> None:
        for number in (1, 2, 3):
            while (await nodes.ask(number, "GET", "/readyz"))[0] != status:  # noqa: ASYNC110
                await trio.sleep(0.05)

    is_well = threading.Event()
    async with nodes_in(tmp_path, 3) as nodes, httpx.AsyncClient(trust_env=False) as client:
        await nodes.start(1, 2, 3)
        await nodes.put(1, "a", "1")
        await until_all(200)
        leader = nodes.processes[await nodes.leader(1)]
        try:
            for process in nodes.processes.values():
                if process is not leader:
                    process.runner.storage.files = HangingFiles(is_well)
            leader.runner.submit(PUT, Call().finish, 0)
            while not all(process.health.problem for process in nodes.processes.values()):  # noqa: ASYNC110
                await trio.sleep(0.05)
            for number, process in nodes.processes.items():
                assert (await nodes.ask(number, "GET", "/readyz"))[0] == 503
                assert (await nodes.ask(number, "GET", "/health"))[0] == 503
                assert (await nodes.ask(number, "GET", "/health?serializable=true"))[0] == 200
                assert (await nodes.ask(number, "GET", "/status"))[1]["problem"]
                assert "quartet_raft_is_stalled 1.0" in (await client.get(f"{process.http_url}/metrics")).text
        finally:
            is_well.set()
        await until_all(200)
        assert {f"node {number} can commit again" for number in (1, 2, 3)} <= set(nodes.log)


async def test_a_node_without_a_vote_fails_the_check_for_learners(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, among=(1,))
        await nodes.put(1, "a", "1")
        await nodes.start(2, among=(1, 2), joins=True)
        await eventually(lambda: nodes.processes[2].runner)
        answer = await nodes.client.get(f"{nodes.processes[2].http_url}/readyz?exclude=linearizable_read")
        assert answer.status_code == 503
        assert "[-]non_learner failed" in answer.text
