"""The lessons come out as the paper says, and runs of the simulation replay on the lab's player."""

import json
import random
import re
from typing import Any

import pytest

from plugins.raft.lab.api import jobs
from plugins.raft.lab.branch.request import BranchRequest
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


def after_each_chapter(name):
    recording = LESSONS[name]()
    starts = [place for place, step in enumerate(recording.steps) if b'"scenario"' in step.data]
    return [list(state_at(recording, end)["nodes"].values()) for end in (*starts[1:], len(recording.steps))]


def logs(nodes):
    return " ".join("".join(str(entry[1]) for entry in node["log"]) for node in nodes)


def test_each_chapter_of_the_first_lesson_does_what_it_says():
    found = [
        (
            sum(node["role"] == "leader" and node["state"] == "up" for node in nodes),
            " ".join(sorted(logs(nodes).split())),
            max(node["commit"] for node in nodes),
        )
        for nodes in after_each_chapter("first")
    ]
    assert found == [
        (0, "", 0),
        (1, "1", 0),
        (1, "1 1 1 1 1", 1),
        (1, "1 1 1 1 11", 1),
        (1, "11 11 11 11 11", 2),
        (0, "11 11 11 11 11", 2),
        (1, "11 112 112 112 112", 3),
        (1, "112 112 112 112 112", 3),
    ]


def test_released_lessons_keep_their_hashes():
    names = ("figure-8", "figure-8-committed", "figure-8-without-the-rule")
    hashes = ["4cbac4cb70f06fe9", "6ceecd0615ea6141", "a1c74a32c5020b46"]
    assert [LESSONS[name]().hash.hex()[:16] for name in names] == hashes


def test_figure_8_has_the_terms_of_the_paper():
    a, b, c, *_, d = map(logs, after_each_chapter("figure-8d"))
    assert (a, b, c, d) == ("12 12 1 1 1", "12 12 1 1 13", "124 124 12 1 13", "124 135 135 135 135")
    assert logs(after_each_chapter("figure-8e")[-1]) == "124 124 124 1 13"


def test_figure_7_starts_with_the_logs_of_the_paper_and_repairs_them():
    before, elected, _, lowered, end = after_each_chapter("figure-7")
    assert logs(before) == "1114455666 111445566 1114 11144556666 111445566677 1114444 11122233333"
    assert [node["vote"] for node in elected] == [1, 1, 1, 0, 0, 1, 1]
    assert [node["progress"] for node in elected] == [{peer: [11, 0] for peer in "234567"}] + [None] * 6
    assert [next_index for next_index, _ in lowered[0]["progress"].values()] == [10, 5, 12, 12, 6, 4]
    assert logs(end).split() == ["11144556668"] * 7


def test_split_vote_has_no_leader_until_a_timer_runs_out():
    _, tie, end = after_each_chapter("split-vote")
    assert [(node["term"], node["vote"], node["leader"]) for node in tie[:4]] == [(2, 1, 0)] * 2 + [(2, 3, 0)] * 2
    assert [(node["term"], node["leader"]) for node in end[:4]] == [(3, 3)] * 4


def branched(file, step, action):
    """A branch's file, its document, and whether it ends with a leader. Its outcome must fit its last state."""
    wish = BranchRequest.model_validate({"step": step, "ms": 3000, "actions": [action], "to_outcome": True})
    made = jobs.branch(True, file, "", wish)
    document = json.loads(made.answer)
    assert document["verified"]
    end = state_at(decode_recording(made.file), document["steps"])
    said = end["events"][-1]["text"]
    if leads := re.search(r"n(\d) leads term (\d+)", said):
        leader = end["nodes"][leads[1]]
        assert (leader["role"], leader["term"], leader["commit"]) == ("leader", int(leads[2]), leader["last"])
    else:
        assert "No running node reaches a majority" in said, (step, action)
    return made.file, document, bool(leads)


@pytest.mark.parametrize("name", ["figure-8d", "figure-8d-without-the-rule", "figure-7", "split-vote"])
def test_each_branch_of_a_lesson_reaches_an_outcome_and_heals(name):
    lesson, chance = LESSONS[name](), random.Random(1)
    for action in ("kill", "isolate", "pause", "campaign"):
        step = 0 if action == "kill" else chance.randrange(len(lesson.steps))
        fault = {"action": action, "node": chance.choice(["leader", 1, 3, 5])}
        file, document, _ = branched(encode_recording(lesson), step, fault)
        _, healed, has_leader = branched(file, document["steps"], {"action": "heal"})
        assert has_leader
        assert "rule" in name or document["checks"]["verdict"] == healed["checks"]["verdict"] == "holds"


def test_branch_without_a_majority_says_so():
    lesson = LESSONS["figure-8d"]()
    file, document = encode_recording(lesson), {"steps": len(lesson.steps)}
    for expected in (True, False):
        file, document, has_leader = branched(file, document["steps"], {"action": "kill", "node": "leader"})
        assert has_leader is expected


def test_branches_in_which_no_node_acts_have_their_own_ids():
    files = [encode_recording(LESSONS[name]()) for name in ("figure-7", "split-vote")]
    one, other = (jobs.branch(True, file, "", BranchRequest(step=0)) for file in files)
    assert one.name != other.name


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
