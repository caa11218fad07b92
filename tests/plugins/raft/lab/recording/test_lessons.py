"""Figure 8 comes out as the paper says, and runs of the simulation replay on the lab's player."""

from typing import Any

import pytest

from plugins.raft.lab.recording.lessons import LESSONS
from plugins.raft.lab.recording.recording import decode_recording, encode_recording
from plugins.raft.lab.recording.replay import Replay
from plugins.raft.lab.recording.replay_documents import block_of, replay_document, state_at
from plugins.raft.lab.recording.simulation_runs import recording_of
from plugins.raft.sim.link import decode_link


def values_at(name: str) -> tuple[dict[str, Any], dict[int, list[int]]]:
    recording = decode_recording(encode_recording(LESSONS[name]()))
    replay = Replay(recording)
    assert replay.run()
    logs = {number: core.log for number, core in replay.cores.items() if core is not None}
    terms = {number: [log.term_at(index) for index in range(1, log.last_index + 1)] for number, log in logs.items()}
    return replay_document(recording), terms


def test_entry_on_a_majority_is_overwritten_and_nobody_was_promised_it() -> None:
    document, terms = values_at("figure-8")
    assert document["checks"]["verdict"] == "holds"
    assert terms[1][1] == 1  # n1 is dead, and still has it
    assert all(terms[number][1] == 2 for number in (2, 3, 4, 5))


def test_entry_is_overwritten_in_the_chapter_that_says_so() -> None:
    recording = LESSONS["figure-8"]()
    frames = replay_document(recording)["frames"]
    told = next(frame for frame in frames if any("overwrites" in event["text"] for event in frame.get("e", [])))
    nodes = state_at(recording, told["step"])["nodes"]
    assert [nodes[number]["log"][1][3] for number in "23"] == ["put x=a", "put x=a"]


def test_entry_behind_which_one_of_the_new_term_stands_is_safe() -> None:
    document, terms = values_at("figure-8-committed")
    assert document["checks"]["verdict"] == "holds"
    assert all(terms[number][1] == 1 for number in (1, 2, 3))


def test_nodes_without_the_rule_lose_what_they_promised() -> None:
    document, terms = values_at("figure-8-without-the-rule")
    broken = {check["name"] for check in document["checks"]["invariants"] if not check["holds"]}
    assert "LeaderCompleteness" in broken
    assert terms[2][1] == 2


@pytest.mark.parametrize("link", ["s7", "s2.commit-own-term-only", "s15.snapshot-drops-conflict"])
def test_run_of_the_simulation_replays_to_its_hash(link: str) -> None:
    recording = recording_of(decode_link(link))
    assert replay_document(decode_recording(encode_recording(recording)))["verified"]


def test_steps_of_a_block_lead_to_the_state_after_them() -> None:
    recording = LESSONS["figure-8"]()
    block = block_of(recording, 40, 10)
    assert block["state"]["nodes"] == state_at(recording, 40)["nodes"]
    terms = {number: node["term"] for number, node in block["state"]["nodes"].items()}
    for step in block["steps"]:
        for number, node in ((step["delta"] or {}).get("n") or {}).items():
            terms[number] = node.get("term", terms[number])
    assert terms == {number: node["term"] for number, node in state_at(recording, 50)["nodes"].items()}
