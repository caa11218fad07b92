"""The lab's store has a limit, and a restarted node does not deny what is on its disk."""

from pathlib import Path

import pytest

from host.api import HttpProblem
from plugins.raft.lab import actions
from plugins.raft.lab.live import clients
from plugins.raft.lab.recording.replay_documents import replay_document
from plugins.raft.settings import Settings
from quartet_raft.core.kv import Operation
from tests.plugins.raft.lab.helpers import SteadyClock, running_lab


async def test_stale_read_on_a_restarted_node_does_not_deny_a_key_on_its_disk(
    tmp_path: Path, clock: SteadyClock
) -> None:
    async with running_lab(tmp_path) as lab:
        await lab.put(b"k", b"v")
        node = await lab.led()
        await lab.operator.do(actions.OnNode(action="isolate", node=node))
        await lab.operator.do(actions.OnNode(action="restart", node=node))
        try:
            found: object = (await lab.store.read(b"k", node, is_stale=True)).value
        except HttpProblem as problem:
            found = problem.status
        assert found in (b"v", 503)
        document = replay_document(lab.cluster.recorder.export(lab.cluster.now_us(), 30))
    assert (document["verified"], document["checks"]["verdict"]) == (True, "holds")


async def test_full_store_refuses_only_new_keys(
    tmp_path: Path, clock: SteadyClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(clients, "STORE_KEYS_MAX", 1)
    async with running_lab(tmp_path, Settings.model_validate({"nodes": 1}), 30) as lab:
        await lab.put(b"a", b"1")
        with pytest.raises(HttpProblem, match="the lab's store has 1 keys"):
            await lab.store.write(Operation("put", b"b", b"1"), None, None)
        for operation in (Operation("put", b"a", b"2"), Operation("delete", b"a"), Operation("put", b"b", b"1")):
            await lab.store.write(operation, None, None)
