"""Few figures have a target, two rules cover the others, and a short run measures the goals."""

from dataclasses import replace

import pytest

from benchmarks import __main__ as command
from benchmarks import running
from benchmarks.catalogue import CATALOGUE, Measure
from benchmarks.catalogue.entry import release
from benchmarks.live_map import shown_to_all
from benchmarks.machine import REPORTS, ROOT
from benchmarks.report import markdown
from tests.benchmarks.cases import ENTRY, measured, printed


def test_at_most_thirty_figures_have_a_target_and_each_goal_is_among_them():
    found = command.reread(command.last_run(ROOT / REPORTS[1]))
    assert len(found.targets) <= 30
    goals = {each.label for entry in CATALOGUE for each in entry.measures if each.is_goal}
    assert goals <= {result.label for _, result, _ in found.targets}


@pytest.mark.parametrize(
    ("ours", "theirs", "is_less_better", "listed"),
    [
        ([90], [100], False, None),
        ([89], [100], False, "0.89×"),
        ([125], [100], True, "0.80×"),
        ([0], [100], False, "0"),
        ([0], [100], True, None),
        ([30, 20, 30], [10, 10, 15], False, None),
        ([10, 10, 20], [20, 10, 20], False, "too noisy"),
    ],
)
def test_a_figure_behind_the_release_is_listed_with_the_version_of_its_run(
    ours, theirs, is_less_better, listed, monkeypatch
):
    measure = Measure("work", "ours", is_less_better=is_less_better, beside=(release("theirs"),))
    monkeypatch.setattr(command, "CATALOGUE", (replace(ENTRY, measures=(measure,)),))
    known = measured({"ours": ours[0], "theirs": theirs[0], "rounds_of": {"ours": ours, "theirs": theirs}})
    earlier = known.benchmarks[0].model_copy(update={"release": "0.0.7"})
    found = command.reread(known.model_copy(update={"benchmarks": (earlier,)}))
    line = f"**Broken by:**\n\n- A relay, work: {listed} (target: at least 0.90× as good as Quartet 0.0.7)"
    assert f"the last release. {line if listed else 'It holds.'}" in markdown(found)
    assert found.targets == []


def test_a_wrong_count_is_flagged_in_the_first_table_the_list_and_its_row():
    text = markdown(measured(printed() | {"lost": 2}))
    assert "Wrong correctness counts: 1. |" in text
    assert "**Broken by:**\n\n- A relay, lost: 2 (target: exactly 0)" in text
    assert "| exactly 0 | **MISSED** |" in text


def test_the_short_run_prints_every_goal_and_headline_and_writes_no_report(monkeypatch, capsys):
    outputs = {each.name: each.output for each in command.last_run(ROOT / REPORTS[1]).benchmarks}
    monkeypatch.setattr(running, "execute", lambda words, limit_s, log: running.Ended(outputs[log.stem], ""))
    monkeypatch.setattr(running, "busy_share", lambda: 0)
    monkeypatch.setattr(command, "write", lambda *_: pytest.fail("it wrote a report"))
    monkeypatch.setattr("sys.argv", ["benchmarks", "--headlines"])
    assert command.main() == 0
    said = capsys.readouterr().out
    wanted = [each.label for entry in CATALOGUE for each in entry.measures if each.is_goal or each.is_headline]
    assert [label for label in wanted if f"  {label}: " not in said] == []
    assert "cold start" not in said


def test_a_seat_is_on_the_map_when_the_last_watcher_has_it():
    quick = [(1, b'[[0,"h"],[1,"h"]]\n\n'), (9, b'[[0,"s"]]\n\n')]
    slow = [(2, b'"seats":"h'), (3, b'f"\n\n')]
    assert shown_to_all([slow, quick]) == {0: 3}
