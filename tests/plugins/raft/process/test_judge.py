"""The judge from outside knows each broken promise. `test_chaos.py` runs it on real nodes."""

import ast
from pathlib import Path
from typing import Any

import pytest

from benchmarks import raft_judge
from plugins.raft.process.judge import history
from plugins.raft.process.judge.history import Done, judge
from plugins.raft.process.judge.leases import earliest_end
from plugins.raft.process.judge.requests import encoded
from plugins.raft.process.judge.tokens import Tokens
from plugins.raft.process.judge.trial import Broken, Trial
from plugins.raft.process.judge.watches import Watches
from plugins.raft.process.local import LocalGroup


@pytest.fixture
def trial(tmp_path: Path) -> Trial:
    return Trial(LocalGroup(tmp_path, 0), seed=0)


def record(key: str, revision: int, version: int = 1) -> dict[str, str]:
    return {"key": encoded(key), "value": encoded(key), "mod_revision": str(revision), "version": str(version)}


def message(*revisions: int, key: str = "a") -> dict[str, Any]:
    return {"events": [{"kv": record(key, revision)} for revision in revisions]}


def test_histories_are_judged() -> None:
    put = Done("put", "1", called=0, returned=1, result=True)
    late = Done("put", "2", called=0.5, returned=9, result=True)
    assert judge([put, Done("get", called=2, returned=3, result="1")]) == "linearizable"
    assert judge([put, Done("get", called=2, returned=3, result=None)]) == "wrong"
    both = [put, late, Done("get", called=2, returned=3, result="2")]
    assert judge(both) == "linearizable"
    assert judge([*both, Done("get", called=4, returned=5, result="1")]) == "wrong"


def test_write_without_an_answer_may_have_happened_or_not_but_not_both() -> None:
    unknown = Done("cas", "2", "1", called=2)
    history = [Done("put", "1", called=0, returned=1, result=True), unknown]
    for seen, verdict in ((["1", "2"], "linearizable"), (["2", "2"], "linearizable"), (["2", "1"], "wrong")):
        reads = [Done("get", called=3 + n, returned=3.5 + n, result=value) for n, value in enumerate(seen)]
        assert judge([*history, *reads]) == verdict


def test_watch_that_delivers_each_revision_or_reports_a_compaction_passes(trial: Trial) -> None:
    watches = Watches(trial, 5)
    assert watches.take(message(5, 6, 6, 7), 5) == 8
    assert watches.take({"canceled": True, "compact_revision": "20"}, 8) == 20
    watches.check_writes({"a": 5})


@pytest.mark.parametrize(
    "wrong", [message(5, 7), message(6), message(4, 5), message(5, 6, 5), {"compact_revision": "5"}]
)
def test_watch_that_skips_repeats_or_gives_up_needlessly_is_found(trial: Trial, wrong: dict[str, Any]) -> None:
    with pytest.raises(Broken):
        Watches(trial, 5).take(wrong, 5)


def test_watch_that_contradicts_another_watch_or_a_writer_is_found(trial: Trial) -> None:
    watches = Watches(trial, 5)
    watches.take(message(5), 5)
    with pytest.raises(Broken, match="disagree"):
        watches.take(message(5, key="b"), 5)
    with pytest.raises(Broken, match="b was written at revision 5"):
        watches.check_writes({"b": 5})


def test_token_that_is_gone_moved_or_doubled_is_lost(trial: Trial) -> None:
    tokens = Tokens(trial)
    tokens.acknowledged |= {"kept": 2, "gone": 3, "moved": 4, "doubled": 5}
    found = [record("kept", 2), record("moved", 9), record("doubled", 5, version=2), record("unanswered", 6)]
    assert tokens.lost(found) == ["doubled", "gone", "moved"]
    assert trial.errors == ["doubled was sent once, and written 2 times"]


def test_only_outages_during_a_lease_are_added_to_it() -> None:
    assert earliest_end(10, 5, [(1, 3), (12, 14), (16, 17), (30, 40)]) == 18


def test_exception_in_a_client_is_a_finding(trial: Trial) -> None:
    trial.join([trial.spawn(lambda rng: {}["header"])])
    assert trial.errors == ["KeyError('header')"]


@pytest.mark.parametrize("file", sorted(Path(history.__file__).parent.glob("*.py")), ids=lambda file: file.name)
def test_judge_shares_no_code_with_what_it_judges(file: Path) -> None:
    tree = ast.parse(file.read_text())
    modules = [node.module or "" for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)]
    modules += [alias.name for node in ast.walk(tree) if isinstance(node, ast.Import) for alias in node.names]
    ours = [name for name in modules if name.split(".")[0] in ("plugins", "quartet_raft", "host")]
    assert all(name.startswith((history.__package__, LocalGroup.__module__)) for name in ours)


def test_earlier_command_keeps_its_output(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    found = {"verdict": "unknown", "not_linearizable": [], "undecided": ["k1"], "counts": {"put": 3, "token": 9}}
    monkeypatch.setattr(raft_judge, "run_chaos", lambda *_, **__: found)
    told = raft_judge.run(tmp_path, 1, seed=0)
    assert (told["verdict"], told["wrong"], told["undecided"]) == ("holds", [], 1)
    assert told["operations"] == {"get": 0, "put": 3, "cas": 0, "unknown": 0}
