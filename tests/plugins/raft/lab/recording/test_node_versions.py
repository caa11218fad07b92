"""A recording names its node. Those in `released/second-*` were made by the second release, and name none."""

from pathlib import Path

import pytest

from plugins.raft.lab.branch.branch import branch_of
from plugins.raft.lab.branch.request import BranchRequest
from plugins.raft.lab.recording import serialization
from plugins.raft.lab.recording.lessons import LESSONS
from plugins.raft.lab.recording.recording import BOOT, Recording, decode_recording, encode_recording
from plugins.raft.lab.recording.replay import Replay
from plugins.raft.lab.recording.replay_documents import replay_document, steps_between
from plugins.raft.lab.recording.serialization import NotFrozen
from plugins.raft.lab.recording.simulation_runs import recording_of
from plugins.raft.sim.link import decode_link
from plugins.raft.sim.plan import NODE_VERSION
from plugins.raft.sim.rules import NODES
from quartet_raft.core.node import Node
from tests.plugins.raft.lab.helpers import SteadyClock, recorded

SLOW_DISK = BranchRequest.model_validate(
    {
        "step": 20,
        "seed": 3,
        "ms": 1500,
        "actions": [
            {"action": "restart", "node": 1},
            {"action": "disk", "node": 1, "state": "slow", "slow_ms": 250, "after_ms": 10},
            {"action": "restart", "node": 2},
            {"action": "propose", "key": "b", "value": "1", "after_ms": 1100},
        ],
    }
)
"""The request with which the release made `second-branch` from `second-live`."""


def released(name: str) -> Recording:
    return decode_recording((Path(__file__).parents[1] / "released" / f"second-{name}.raft").read_bytes())


def through_a_file(recording: Recording) -> Recording:
    return decode_recording(encode_recording(recording))


@pytest.mark.parametrize("name", ["live", "branch", "rule"])
def test_released_recording_replays_to_its_hash_also_after_it_was_saved_again(name: str) -> None:
    assert Replay(released(name)).run()
    assert Replay(through_a_file(released(name))).run()


def test_released_recording_differs_on_the_shipped_node() -> None:
    recording = released("rule")
    recording.segment.scene["node_version"] = NODE_VERSION
    assert not Replay(recording).run()


def test_branch_of_a_released_recording_is_the_one_that_the_release_made() -> None:
    branch = through_a_file(branch_of(released("live"), SLOW_DISK))
    assert branch.hash == released("branch").hash
    assert Replay(branch).run()


def test_released_link_gives_the_recording_that_the_release_made() -> None:
    assert recording_of(decode_link("s2.commit-own-term-only")).hash == released("rule").hash


@pytest.mark.parametrize("name", ["live", "branch"])
def test_recording_that_begins_after_a_snapshot_meets_the_specification(name: str) -> None:
    recording = released(name)
    assert all(node.core and node.core.snapshot.index for node in recording.segment.nodes.values())
    assert replay_document(recording)["checks"]["verdict"] == "holds"


def test_recording_of_a_later_node_is_refused_with_the_reason() -> None:
    recording = released("rule")
    recording.segment.scene["node_version"] = NODE_VERSION + 1
    with pytest.raises(NotFrozen, match=f"no node of version {NODE_VERSION + 1}"):
        replay_document(recording)


async def test_lab_and_its_branches_run_the_shipped_node(tmp_path: Path, clock: SteadyClock) -> None:
    life = through_a_file(await recorded(tmp_path))
    orders = [{"action": "disk", "node": node, "state": "slow", "slow_ms": 100} for node in (1, 2, 3)]
    orders.append({"action": "propose", "key": "k", "value": "slow"})
    branch = branch_of(life, BranchRequest.model_validate({"step": len(life.steps), "ms": 300, "actions": orders}))
    for recording in (life, through_a_file(branch), LESSONS["figure-8"]()):
        replay = Replay(recording)
        assert replay.run()
        assert {type(core) for core in replay.cores.values()} == {NODES[NODE_VERSION]} == {Node}
    assert any("so far it confirms entry" in step["text"] for step in steps_between(branch, 0, 500))


def test_copy_of_the_shipped_node_has_all_its_fields() -> None:
    replay = Replay(LESSONS["figure-8"]())
    replay.run()
    for core in replay.cores.values():
        assert core is not None
        assert not hasattr(core, "__dict__")
        assert not hasattr(core.log, "__dict__")
        assert serialization.encode(
            serialization.decode(serialization.encode(serialization.copy(core)))
        ) == serialization.encode(core)


def test_lesson_branches_while_links_are_cut() -> None:
    lesson = LESSONS["figure-8"]()
    wish = BranchRequest.model_validate({"step": len(lesson.steps) // 2, "actions": [{"action": "heal"}]})
    assert replay_document(branch_of(lesson, wish))["verified"]


def test_simulated_run_branches_with_a_restart_from_its_snapshot() -> None:
    run = recording_of(decode_link("s15"))
    place = next(
        n for n, step in enumerate(run.steps) if step.kind == BOOT and serialization.decode(step.data)[0].snapshot.index
    )
    restart = {"action": "restart", "node": run.steps[place].node}
    branch = branch_of(run, BranchRequest.model_validate({"step": place + 2, "ms": 300, "actions": [restart]}))
    document = replay_document(through_a_file(branch))
    assert (document["verified"], document["checks"]["verdict"]) == (True, "holds")
