"""The judge from outside: it knows a wrong history, and finds none after a minute of broken nodes."""

import ast
from pathlib import Path
from types import ModuleType

import pytest

from benchmarks import raft_history, raft_judge
from benchmarks.raft_history import Done, judge
from benchmarks.raft_judge import run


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


@pytest.mark.parametrize("part", [raft_judge, raft_history], ids=lambda part: part.__name__)
def test_judge_shares_no_code_with_what_it_judges(part: ModuleType) -> None:
    assert part.__file__ is not None
    tree = ast.parse(Path(part.__file__).read_text())
    modules = [node.module or "" for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)]
    modules += [alias.name for node in ast.walk(tree) if isinstance(node, ast.Import) for alias in node.names]
    assert not [name for name in modules if name.split(".")[0] in ("plugins", "quartet_raft", "host")]


@pytest.mark.chaos
@pytest.mark.timeout(600)
@pytest.mark.slow
def test_a_minute_of_broken_nodes_leaves_every_history_linearizable(tmp_path: Path) -> None:
    found = run(tmp_path, 60, seed=1)
    assert found["verdict"] == "holds", found
    assert found["operations"]["put"] > 20
    assert set(found["broken"]) == set(raft_judge.FAULTS)
    assert found["undecided"] < found["keys"]
