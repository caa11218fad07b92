"""Contestants take turns, and the report judges the median of the paired ratios."""

import subprocess
import sys

import pytest

from benchmarks.catalogue import CATALOGUE, SYSTEMS, Beside, Entry, Measure
from benchmarks.reading import results_of
from benchmarks.rounds import Rounds, paired_ratio
from benchmarks.servers import tree, tree_cpu_seconds


def rounds_of(**figures):
    rounds = Rounds()
    for path, values in figures.items():
        for value in values:
            rounds.add(path, value)
    return rounds


def result_of(measure, output):
    (result,), _ = results_of(Entry("fanout", "host", "A relay", "", (measure,)), output)
    return result


def test_each_contestant_has_one_turn_per_round_and_is_first_once():
    assert "".join(Rounds.turns("abc", 3)) == "abcbcacab"


def test_a_change_of_speed_between_two_turns_does_not_move_the_ratio():
    # Ours costs twice the floor. The machine becomes four times slower in the middle of the second round.
    rounds = rounds_of(ours=[2, 2, 8], floor=[1, 4, 4])
    measure = Measure("cost", "ours", is_less_better=True, beside=(Beside("raw", "floor", is_floor=True),))
    result = result_of(measure, rounds.output())
    assert (result.value, result.against[0].value) == (2, 4)
    assert (result.against[0].ratio, result.against[0].rounds) == (2, 3)


@pytest.mark.parametrize(
    ("ours", "peer", "times", "shown", "state"),
    [
        ([20, 21, 40], [10, 10, 20], 1.5, "2.00×", "met"),
        ([1001, 1001, 2000], [1000, 1002, 1990], 0.9, "1.00×", "met"),
        ([102, 97, 50], [100, 100, 49], 0.9, "too noisy", "too noisy"),
        ([20, 30, 30], [10, 10, 15], 1.5, "too noisy", "too noisy"),
        ([20, 30, 30], [10, 10, 15], 2.5, "too noisy", "too noisy"),
        ([20, 30, 30], [10, 10, 15], 3.5, "too noisy", "missed"),
    ],
)
def test_noise_meets_no_target_and_hides_no_clear_miss(ours, peer, times, shown, state):
    measure = Measure("rate", "ours", beside=(Beside("peer", "peer"),), times=times)
    result = result_of(measure, rounds_of(ours=ours, peer=peer).output())
    assert (result.ratio_to(result.against[0]), result.targets[0].state) == (shown, state)


def test_the_rounds_of_a_part_of_the_output_are_paired_too():
    output = {"clients": {"100": rounds_of(ours=[2, 2, 8], peer=[1, 4, 4]).output()}}
    result = result_of(Measure("rate", "clients.100.ours", beside=(Beside("peer", "clients.100.peer"),)), output)
    assert (result.against[0].ratio, result.against[0].rounds) == (2, 3)


def test_figures_with_different_numbers_of_rounds_are_not_called_paired():
    output = rounds_of(ours=[2, 2, 8], peer=[1]).output()
    result = result_of(Measure("rate", "ours", beside=(Beside("peer", "peer"),)), output)
    assert (result.against[0].ratio, result.against[0].rounds) == (2, 0)


@pytest.mark.parametrize(
    ("is_less_better", "is_floor", "ours", "text", "is_met"),
    [
        (True, False, 5, "at least 2.00× as good as other", True),
        (True, False, 6, "at least 2.00× as good as other", False),
        (False, False, 20, "at least 2.00× as good as other", True),
        (False, False, 19, "at least 2.00× as good as other", False),
        (True, True, 20, "at least 0.50× as good as the floor (other)", True),
        (True, True, 21, "at least 0.50× as good as the floor (other)", False),
        (False, True, 5, "at least 0.50× as good as the floor (other)", True),
        (False, True, 4, "at least 0.50× as good as the floor (other)", False),
    ],
)
def test_a_target_beside_one_contestant_is_judged_in_the_right_direction(is_less_better, is_floor, ours, text, is_met):
    beside = (Beside("other", "other", is_floor),)
    bound = {"floor_times": 2} if is_floor else {"times": 2}
    measure = Measure("work", "ours", is_less_better=is_less_better, beside=beside, **bound)
    (target,) = result_of(measure, {"ours": ours, "other": 10}).targets
    assert (target.text, target.is_met, target.margin >= 1) == (text, is_met, is_met)
    assert [each.is_met for each in result_of(measure, {"ours": ours}).targets] == [None]


def test_a_narrow_miss_shows_enough_digits_to_be_seen():
    measure = Measure("rate", "ours", beside=(Beside("other", "other"),), times=1 / 1.1)
    (target,) = result_of(measure, {"ours": 906, "other": 1000}).targets
    assert (target.text, target.reached, target.is_met) == ("at least 0.909× as good as other", "0.906×", False)


def test_a_round_that_measured_zero_counts_as_a_large_ratio():
    assert paired_ratio([1, 2, 3], [0, 1, 1]) == 3
    assert paired_ratio([1, 2, 3], [0, 0, 1]) is None


def test_the_output_keeps_other_figures_beside_the_medians():
    rounds = Rounds()
    rounds.add_all("ours.", {"cost": 1.5, "note": "text"})
    assert rounds.output({"ours": {"failed": 0}})["ours"] == {"failed": 0, "cost": 1.5}


def test_no_target_is_an_absolute_speed():
    bounded = [each for entry in CATALOGUE for each in entry.measures if (each.least, each.most) != (None, None)]
    assert [each.label for each in bounded if each.unit] == []


def test_each_system_has_its_headlines_in_one_entry():
    headlines = [entry.system for entry in CATALOGUE if any(each.headline for each in entry.measures)]
    assert headlines == list(SYSTEMS)


@pytest.mark.skipif(sys.platform != "linux", reason="NOT RUN: the benchmarks read /proc")
def test_the_processor_time_of_a_tree_includes_running_and_ended_children():
    work = "import time\nwhile time.process_time() < 0.2: pass\nprint(flush=True)\ninput()"
    run = f"subprocess.run([sys.executable, '-c', {work!r}])"
    command = [sys.executable, "-c", f"import subprocess, sys\n{run}\n{run}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as parent:
        for spent_s in (0.2, 0.4):
            parent.stdout.readline()
            assert len(tree(parent.pid)) == 2
            # The time of an ended child is rounded down to two ticks.
            assert tree_cpu_seconds(parent.pid) >= spent_s - 0.02
            parent.stdin.write(b"\n")
