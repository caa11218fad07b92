"""CI runs the tests that are nearest to a change, keeps to its budget, and counts the rest."""

import json

import pytest

from tests import nearest
from tests.checkouts import commit, git
from tests.durations import Cost

SECONDS = {
    "tests/browser/test_liveboard_page.py": 50,
    "tests/host/http/guards/test_origin.py": 2,
    "tests/host/http/test_dispatcher.py": 1,
    "tests/manual/test_commands.py": 30,
    "tests/plugins/gateway/api/test_chat.py": 9,
    "tests/plugins/gateway/core/test_breaker.py": 5,
    "tests/plugins/gateway/core/test_usage.py": 3,
    "tests/plugins/liveboard/rooms/test_room.py": 4,
    "tests/plugins/raft/core/test_log.py": 1,
    "tests/soak/test_sale.py": 7,
}
COSTS = {file: Cost(10, seconds) for file, seconds in SECONDS.items()}
TEXTS = dict.fromkeys(SECONDS, "") | {"tests/soak/test_sale.py": "from host.base.units import size\n"}


def order(*changed, seed=""):
    return [file.rpartition("/test_")[2][:-3] for file in nearest.in_order(changed, TEXTS, COSTS, seed)]


@pytest.mark.parametrize(
    ("changed", "first"),
    [
        ("plugins/gateway/core/breakers.py", ["breaker", "usage", "chat"]),
        ("quartet_raft/core/node.py", ["log"]),
        ("host/http/guards/admin.py", ["origin", "dispatcher"]),
        ("host/base/units.py", ["sale", "dispatcher", "origin"]),
        ("web/liveboard/editor/pen.js", ["liveboard_page", "room"]),
        ("docs/gateway/keys.md", ["commands"]),
        ("tests/plugins/gateway/api/kit.py", ["chat", "usage", "breaker"]),
    ],
)
def test_nearest_files_come_first(changed, first):
    assert order(changed)[: len(first)] == first


def test_changed_test_file_comes_before_cheaper_ones():
    assert order("host/http/mounts.py", "tests/manual/test_commands.py")[:2] == ["commands", "dispatcher"]


def test_many_changes_in_one_package_do_not_hide_one_in_another():
    many = [f"plugins/gateway/core/part_{number}.py" for number in range(50)]
    assert order(*many, "plugins/liveboard/rooms/room.py")[:4] == ["usage", "room", "breaker", "chat"]


def test_each_commit_has_its_own_order_of_the_other_files():
    assert order(seed="a") == order(seed="a")
    assert len({order(seed=str(number))[0] for number in range(100)}) == len(SECONDS)


def test_files_that_do_not_fit_make_room_for_cheaper_ones():
    assert [SECONDS[file] for file in nearest.within(SECONDS, COSTS, 20)] == [2, 1, 5, 3, 4, 1]
    many = {str(number): Cost(1, 3) for number in range(20)}
    assert len(nearest.within(many, many, 20)) == 6


def test_changes_begin_at_the_remote_branch_or_else_some_hours_back(tmp_path):
    origin, clone = tmp_path / "origin", tmp_path / "clone"
    commit(origin, {"old.py": ""}, hour=1)
    commit(origin, {"recent.py": ""}, hour=10)
    commit(origin, {"last.py": ""}, hour=12)
    git(tmp_path, "clone", "--quiet", origin, clone)
    assert nearest.changed_since(clone, nearest.base_of(clone)) == ["last.py", "recent.py"]
    commit(clone, {"own.py": ""}, hour=13)
    (clone / "old.py").unlink()
    (clone / "neu ä.py").touch()
    assert nearest.changed_since(clone, nearest.base_of(clone)) == ["neu ä.py", "old.py", "own.py"]


def test_run_counts_the_tests_that_it_leaves_out_and_names_changed_files_among_them(tmp_path, capsys):
    recorded = {
        "tests/test_cheap.py": {"tests": 3, "seconds": 1, "long_tests": 2},
        "tests/test_costly.py": {"tests": 40, "seconds": 2000},
        "tests/test_first_tier_only.py": {},
    }
    base = commit(tmp_path, dict.fromkeys(recorded, "") | {"tests/durations.json": json.dumps(recorded)})
    commit(tmp_path, {"tests/test_costly.py": "# changed", "tests/test_new.py": ""})
    nearest.main(base, tmp_path)
    printed = capsys.readouterr()
    assert printed.out.split() == ["tests/test_cheap.py", "tests/test_new.py"]
    assert "NOT RUN: 42 tests in 2 files" in printed.err
    assert "changed files: pytest tests/test_costly.py\n" in printed.err
    with pytest.raises(SystemExit, match="not a commit"):
        nearest.main("no-such-commit", tmp_path)
