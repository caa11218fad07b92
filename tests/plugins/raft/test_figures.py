"""The article's figures: whatever the reader does, they show what Raft promises, and their sentences are true."""

import random
from pathlib import Path
from typing import Any

from plugins.raft.figures.logs import ENTRIES_MAX, commit, partition
from plugins.raft.figures.vote import DELAY_MS_MAX, delayed_vote
from tests.plugins.raft.lab.api.kit import API, lab


def possible(run: Any) -> list[str]:
    return [move for move, button in run["buttons"].items() if button["is_possible"]]


def test_no_delay_gives_a_term_two_leaders_and_each_ends_with_one() -> None:
    stories = set()
    for delay_ms in range(5, DELAY_MS_MAX + 1, 5):
        run = delayed_vote(delay_ms)
        leaders = [span for span in run["roles"] if span["role"] == "leader"]
        assert len({span["term"] for span in leaders}) == len(leaders)
        assert any(span["to_ms"] == run["end_ms"] for span in leaders)
        assert ("is ignored" in run["narration"]) == all(span["term"] > 1 for span in leaders)
        stories.add(tuple((span["node"], span["term"]) for span in leaders))
    assert stories == {((1, 1),), ((1, 1), (1, 3)), ((2, 2),)}


def test_write_commits_with_the_second_reply_in_any_order() -> None:
    for seed in range(20):
        chance, run = random.Random(seed), commit([])
        while moves := possible(run):
            run = commit([*run["moves"], chance.choice(moves)])
            delivered = [run["moves"].count(follower) for follower in "2345"]
            is_committed = sum(count >= 2 for count in delivered) >= 2
            assert run["writes"][0]["fate"] == ("committed" if is_committed else "waiting")
            assert ("client waits" in run["narration"]) != is_committed
            for count, node in zip(delivered, run["nodes"][1:], strict=True):
                assert [entry["is_committed"] for entry in node["log"][1:]] == [count == 3] * (count > 0)
        assert delivered == [3] * 4


def test_partition_overwrites_only_what_was_never_committed() -> None:
    fates = set()
    for seed in range(20):
        chance, run, committed = random.Random(seed), partition([]), set()
        while moves := possible(run):
            run = partition([*run["moves"], chance.choice(moves)])
            before, committed = committed, {write["text"] for write in run["writes"] if write["fate"] == "committed"}
            logs = [node["log"] for node in run["nodes"]]
            assert before <= committed
            assert all(sum(any(entry["text"] == text for entry in log) for log in logs) >= 3 for text in committed)
            assert run["is_split"] or logs == [logs[0]] * 5
            assert max(map(len, logs)) <= ENTRIES_MAX
            fates |= {write["fate"] for write in run["writes"]}
    assert fates == {"waiting", "committed", "overwritten"}


async def test_routes_run_the_figures_and_refuse_other_choices(tmp_path: Path) -> None:
    async with lab(tmp_path) as host:
        for name, body, status in (
            ("vote", {"delay_ms": 200}, 200),
            ("vote", {"delay_ms": 10**9}, 422),
            ("commit", {"moves": ["5"]}, 200),
            ("commit", {"moves": ["1"]}, 422),
            ("partition", {"moves": ["write-3"]}, 422),
            ("partition", {"moves": ["network"] * 25}, 422),
        ):
            assert (await host.http.post(f"{API}/figures/{name}", json=body)).status_code == status, body
