"""The catalogue is whole, and the report says what was measured, missed and failed."""

import importlib.util
from pathlib import Path

import pytest

from benchmarks.catalogue import CATALOGUE
from benchmarks.machine import REPORTS
from benchmarks.reading import results_of
from benchmarks.report import markdown, with_standings
from host.site.measurements import parse_measurements
from host.site.standings import standings
from tests.benchmarks.cases import measured, printed

ROOT = Path(__file__).parents[2]
# What is run by others, measures nothing, or needs a second checkout.
NOT_BENCHMARKS = {
    "gateway_floors",
    "gateway_rivals",
    "gateway_versions",
    "http_peer",
    "liveboard_yjs",
    "http_servers",
    "raft_judge",
    "raft_peer",
    "stream_peer",
}


def test_every_benchmark_is_in_the_catalogue_once() -> None:
    there = {
        path.stem
        for path in (ROOT / "benchmarks").glob("*.py")
        if f"python -m benchmarks.{path.stem}" in path.read_text(encoding="utf-8")
    }
    names = [entry.name for entry in CATALOGUE]
    assert sorted(names) == sorted(there - NOT_BENCHMARKS)


@pytest.mark.parametrize("entry", CATALOGUE, ids=lambda entry: entry.name)
def test_an_entry_names_a_module_and_measures_something(entry: object) -> None:
    assert importlib.util.find_spec(f"benchmarks.{entry.name}") is not None  # type: ignore[attr-defined]
    labels = [measure.label for measure in entry.measures]  # type: ignore[attr-defined]
    assert labels
    assert len(set(labels)) == len(labels)


def test_report_has_figures_peers_targets_and_the_command() -> None:
    text = markdown(measured(printed()))
    assert "| deliveries | **1,000 a second** | a peer: 400<br>raw (floor): 4,000 | 2.50×<br>0.25× |" in text
    assert "| p99 | **4 ms** | a peer: 6<br>alone (floor): 1.60 | 1.50×<br>0.40× |" in text
    assert "- A relay, p99: 0.40× (target: at least 0.50× as good as the floor)" in text
    assert "| targets | 3 of 4 met, **1 missed** |" in text
    assert "    python -m benchmarks.fanout\n" in text
    assert "A processor, 2 cores, 23.5 GiB" in text
    assert "noisy" not in text.partition("## This run")[2]


def test_a_row_whose_figures_contradict_its_ratio_shows_no_ratio():
    rounds = {"ours.p99_ms": [4, 4, 1], "theirs.p99_ms": [5, 2, 2]}
    text = markdown(measured(printed() | {"theirs": {"rate": 400, "p99_ms": 2}, "rounds_of": rounds}))
    assert "| p99 | **4 ms** | a peer: 2<br>alone (floor): 1.60 | too noisy (3 rounds)<br>0.40× |" in text


def test_a_figure_just_ahead_of_its_peer_is_not_called_far_behind():
    rounds = {"ours.rate": [890, 1000, 1068], "theirs.rate": [998, 900, 1200]}
    text = markdown(measured(printed() | {"theirs": {"rate": 998, "p99_ms": 6}, "rounds_of": rounds}))
    assert "| a peer: 998<br>raw (floor): 4,000 | too noisy (3 rounds)" in text


@pytest.mark.parametrize(
    ("peers", "ending"),
    [
        (
            {"litellm": {"added_us": 21_000}, "smg": {"added_us": 360}},
            "; LiteLLM adds 21 ms, and smg (Rust) adds 0.36 ms.",
        ),
        ({"release": {"added_us": 900}}, "."),
    ],
)
def test_a_headline_is_a_sentence_with_the_peers_that_were_measured(peers, ending):
    (entry,) = (each for each in CATALOGUE if each.name == "gateway_requests")
    results, _ = results_of(entry, {"ours": {"added_us": 649}} | peers)
    found = measured({})
    found = found.model_copy(update={"benchmarks": [found.benchmarks[0].model_copy(update={"results": results})]})
    assert [each.speed for each in standings(found)] == [f"Adds 0.65 ms to a request{ending}"]


def test_the_catalogue_has_plain_words_for_every_figure_of_the_readme():
    data = ROOT / REPORTS[1]
    for headline, weakest, _, _ in standings(parse_measurements(data.read_text(encoding="utf-8"), data)):
        for part in (headline.result, weakest.result, weakest.against):
            assert "{}" in part.phrase, part


def test_the_weakest_result_is_the_lowest_ratio_of_rates_and_costs_alike():
    assert "| A relay, deliveries: 1,000 a second; raw: 4,000 a second. | 1 of 4 |" in markdown(measured(printed()))
    assert "| A relay, p99: 4 ms; alone: 0.40 ms. |" in markdown(measured(printed() | {"alone_ms": 0.4}))


def test_the_readme_has_the_first_table_of_the_report():
    readme, data = (ROOT / "README.md").read_text(encoding="utf-8"), ROOT / REPORTS[1]
    assert with_standings(readme, parse_measurements(data.read_text(encoding="utf-8"), data)) == readme
    assert with_standings(readme, measured(printed())) != readme


def test_report_says_when_others_were_at_work_and_what_failed_or_was_not_measured() -> None:
    output = printed() | {"theirs": "not installed"}
    text = markdown(measured(output, error="it took longer than 2 s", busy_share=0.5))
    assert "**noisy: other programs ran before 1 of them**" in text
    assert "**FAILED**: it took longer than 2 s" in text
    assert "a peer: not measured" in text
    assert "1 not measured" in text


def test_the_report_in_the_repository_is_made_of_the_measurements_beside_it() -> None:
    """Whoever changes one changes both: `make bench`."""
    page, data = (ROOT / name for name in REPORTS)
    assert page.read_text(encoding="utf-8") == markdown(parse_measurements(data.read_text(encoding="utf-8"), data))


def test_the_run_in_the_repository_is_whole_and_has_measured_every_target() -> None:
    data = ROOT / REPORTS[1]
    found = parse_measurements(data.read_text(encoding="utf-8"), data)
    assert [(each.name, each.error) for each in found.benchmarks] == [(entry.name, "") for entry in CATALOGUE]
    assert [result.label for _, result, target in found.targets if target.state == "not measured"] == []


def test_a_run_whose_load_was_not_kept_says_so() -> None:
    found = measured({"requests_per_s": 1.0})
    kept = found.model_copy(
        update={
            "benchmarks": tuple(
                each.model_copy(update={"load_1m": None, "busy_share": None}) for each in found.benchmarks
            )
        }
    )
    assert "load before not kept" in markdown(kept)
    assert "not kept for 1 of them" in markdown(kept)
    assert "not kept" not in markdown(found)
