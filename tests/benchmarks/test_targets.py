"""Few figures have a target, none is lowered, and each run measures its own share."""

import json
import re
from dataclasses import replace

import pytest

from benchmarks import __main__ as command
from benchmarks import running
from benchmarks.catalogue import CATALOGUE, Measure
from benchmarks.catalogue.entry import release
from benchmarks.live_map import shown_to_all
from benchmarks.machine import REPORTS
from benchmarks.reading import results_of
from benchmarks.regressions import comparison_lines
from benchmarks.report import markdown
from host.site.benchmarks_page import view
from host.site.measurements import parse_measurements
from tests.benchmarks.cases import ENTRY, measured, printed, recorded
from tests.released.releases import LAST, code_of


def test_few_figures_have_a_target_and_each_stands_beside_another_program():
    assert len(command.reread(recorded()).targets) <= 23
    for entry in CATALOGUE:
        for measure in entry.measures:
            assert (measure.least, measure.most) == (None, None)
            if measure.floor_times:
                assert [each.name for each in measure.beside if each.is_floor] == ["nginx"]
            if measure.times or measure.floor_times:
                assert entry.run != "bench-all"


def bounds_of(found):
    return {
        f"{benchmark.name}: {result.label}": round(float(re.match(r"at least ([\d.]+)×", target.text)[1]), 2)
        for benchmark, result, target in found.targets
    }


def test_no_target_of_the_last_release_is_lowered_or_dropped():
    path = code_of(LAST) / REPORTS[1]
    document = {"systems": {}} | json.loads(path.read_bytes())
    released = bounds_of(parse_measurements(json.dumps(document), path))
    today = bounds_of(command.reread(recorded()))
    assert released
    assert [figure for figure, bound in released.items() if today.get(figure, 0) < bound] == []


def test_a_target_is_judged_by_the_best_peer_and_names_it():
    (entry,) = (each for each in CATALOGUE if each.name == "liveboard")
    costs = {"ours": 184, "yjs": 983, "yjs_tick": 245}
    output = {"busy": {name: {"with_storage_cpu_ms": cost} for name, cost in costs.items()}}
    (result,), _ = results_of(entry, output)
    (target,) = result.targets
    assert target.text == "at least 2.00× as good as the best peer (Hocuspocus, merging for 33 ms)"
    assert (target.reached, target.state) == ("1.33×", "missed")


def test_nginx_is_a_floor_in_every_comparison():
    others = [each for entry in CATALOGUE for measure in entry.measures for each in measure.beside]
    assert {each.is_floor for each in others if each.name == "nginx"} == {True}


@pytest.fixture
def commands(monkeypatch):
    """The commands that ran, by entry. Each prints what the repository has recorded for it."""
    outputs, ran = {each.name: each.output for each in recorded().benchmarks}, {}

    def execute(words, limit_s, log):
        ran[log.stem] = " ".join(words)
        return running.Ended(outputs[log.stem], "")

    monkeypatch.setattr(running, "execute", execute)
    monkeypatch.setattr(running, "busy_share", lambda: 0)
    monkeypatch.setattr(running, "commit", lambda: "new")
    monkeypatch.setattr(command, "versions", dict)
    return ran


@pytest.mark.parametrize(
    ("flags", "runs"), [([], {"bench"}), (["--all"], {"bench", "bench-all"}), (["--peers"], {"bench-peers"})]
)
def test_a_run_renews_its_own_benchmarks_and_keeps_the_others(flags, runs, commands, monkeypatch):
    written = []
    monkeypatch.setattr(command, "write", lambda found, folder: written.append(found))
    monkeypatch.setattr("sys.argv", ["benchmarks", *flags])
    assert command.main() == 0
    for entry, before, after in zip(CATALOGUE, recorded().benchmarks, written[-1].benchmarks, strict=True):
        if entry.run in runs:
            assert after.commit == "new"
        else:
            assert after.model_copy(update={"elsewhere": before.elsewhere}) == before


def test_only_the_run_of_the_peers_starts_them():
    for entry in CATALOGUE:
        if (entry.module or entry.name) == "gateway_requests":
            assert "--only" in entry.arguments
        has_peers = bool({"litellm", "portkey", "pretix"} & {entry.name, *entry.arguments})
        assert has_peers == (entry.run == "bench-peers")


@pytest.mark.parametrize(
    ("ours", "theirs", "is_less_better", "listed"),
    [
        ([90], [100], False, None),
        ([89], [100], False, "0.89×"),
        ([125], [100], True, "0.80×"),
        ([0], [100], False, "–"),
        ([0], [100], True, None),
        ([30, 20, 30], [10, 10, 15], False, None),
        ([10, 10, 20], [20, 10, 20], False, "too noisy"),
    ],
)
def test_a_run_prints_a_figure_that_is_behind_the_release(ours, theirs, is_less_better, listed):
    measure = Measure("work", "ours", is_less_better=is_less_better, beside=(release("theirs"),))
    output = {"ours": ours[0], "theirs": theirs[0], "rounds_of": {"ours": ours, "theirs": theirs}}
    counts, *behind = comparison_lines(replace(ENTRY, measures=(measure,)), output)
    assert counts == f"beside {LAST}: {len(behind)} of 1 figures are below 0.9×"
    assert behind == ([f"BEHIND: work: {ours[0]}, before {theirs[0]} ({listed})"] if listed else [])


def test_a_release_that_was_not_measured_is_not_passed_in_silence():
    entry = replace(ENTRY, measures=(Measure("work", "ours", beside=(release("theirs"),)),))
    (counts,) = comparison_lines(entry, {"ours": 1})
    assert counts.endswith("and 1 were not measured")


def test_the_comparison_with_the_release_is_printed_and_stays_out_of_the_results(commands, monkeypatch, capsys):
    written = []
    monkeypatch.setattr(command, "write", lambda found, folder: written.append(found))
    monkeypatch.setattr("sys.argv", ["benchmarks", "--all"])
    assert command.main() == 0
    assert f"  beside {LAST}: " in capsys.readouterr().out
    for text in (markdown(written[-1]), json.dumps(view(written[-1]))):
        assert re.findall(r"Quartet \d|the (?:last )?release", text) == []


def test_a_wrong_count_is_flagged_at_the_top_and_listed():
    text = markdown(measured(printed() | {"lost": 2}))
    assert "**Wrong correctness counts: 1.**" in text
    assert "**Broken by:**\n\n- A relay, lost: 2 (target: exactly 0)" in text


def test_the_quick_run_prints_every_target_of_make_bench_and_writes_no_report(commands, monkeypatch, capsys):
    monkeypatch.setattr(command, "write", lambda *_: pytest.fail("it wrote a report"))
    monkeypatch.setattr("sys.argv", ["benchmarks", "--headlines"])
    assert command.main() == 0
    said = capsys.readouterr().out
    short = {entry.name for entry in CATALOGUE if entry.run == "bench"}
    wanted = [result.label for each, result, _ in recorded().targets if each.name in short]
    assert [label for label in wanted if f"  {label}: " not in said] == []
    assert commands.keys() < short
    assert commands["http_lane"].endswith("--rounds 3")


def test_a_seat_is_on_the_map_when_the_last_watcher_has_it():
    quick = [(1, b'[[0,"h"],[1,"h"]]\n\n'), (9, b'[[0,"s"]]\n\n')]
    slow = [(2, b'"seats":"h'), (3, b'f"\n\n')]
    assert shown_to_all([slow, quick]) == {0: 3}
