"""The catalogue is whole, and the report says what was measured, missed and failed."""

import importlib.util
from pathlib import Path

import pytest

from benchmarks.catalogue import CATALOGUE, SYSTEMS, Entry
from benchmarks.machine import REPORTS
from benchmarks.reading import results_of
from benchmarks.report import markdown
from benchmarks.rounds import Rounds
from benchmarks.summary import SENTENCES, behind, table, with_speed
from host.site.standings import standings
from tests.benchmarks.cases import measured, printed, recorded

ROOT = Path(__file__).parents[2]
# What is run by others, measures nothing, needs a second checkout, or serves no target.
NOT_BENCHMARKS = {
    "best_available",
    "frontrow_sizes",
    "restore",
    "idle",
    "raft_page",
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


def test_every_benchmark_is_in_the_catalogue() -> None:
    there = {
        path.stem
        for path in (ROOT / "benchmarks").glob("*.py")
        if f"python -m benchmarks.{path.stem}" in path.read_text(encoding="utf-8")
    }
    names = [entry.name for entry in CATALOGUE]
    assert len(set(names)) == len(names)
    assert {entry.module or entry.name for entry in CATALOGUE} == there - NOT_BENCHMARKS


@pytest.mark.parametrize("entry", CATALOGUE, ids=lambda entry: entry.name)
def test_an_entry_names_a_module_and_measures_something(entry: Entry) -> None:
    assert importlib.util.find_spec(f"benchmarks.{entry.module or entry.name}") is not None
    labels = [measure.label for measure in entry.measures]
    assert labels
    assert len(set(labels)) == len(labels)


def test_report_has_figures_peers_targets_and_the_command() -> None:
    text = markdown(measured(printed()))
    assert "| deliveries | 1,000 a second | a peer: 400 (2.50×)<br>raw (floor): 4,000 (0.25×) |" in text
    assert "| p99 | 4 ms | a peer: 6 (1.50×)<br>alone (floor): 1.60 (0.40×) |" in text
    assert "| A relay, p99 | at least 0.50× as good as the floor (alone) | 0.40× | **missed** |" in text
    assert "Quartet misses 1 of [its 4 speed targets](#targets)." in text
    assert "`python -m benchmarks.fanout`, 2026-11-22, commit 0feec4eb8b71." in text
    assert "A processor, 2 cores, 23.5 GiB" in text
    assert "noisy" not in text.partition("## Machines and versions")[2]


def test_a_row_whose_figures_contradict_its_ratio_shows_no_ratio():
    rounds = {"ours.p99_ms": [4, 4, 1], "theirs.p99_ms": [5, 2, 2]}
    text = markdown(measured(printed() | {"theirs": {"rate": 400, "p99_ms": 2}, "rounds_of": rounds}))
    assert "| p99 | 4 ms | a peer: 2 (too noisy)<br>alone (floor): 1.60 (0.40×) |" in text


def test_a_figure_just_ahead_of_its_peer_is_not_called_far_behind():
    rounds = {"ours.rate": [890, 1000, 1068], "theirs.rate": [998, 900, 1200]}
    text = markdown(measured(printed() | {"theirs": {"rate": 998, "p99_ms": 6}, "rounds_of": rounds}))
    assert "| a peer: 998 (too noisy)<br>raw" in text


def gateway_beside(*, litellm, smg, portkey):
    """Measurements with the gateway's headline alone. Each contestant has three rounds, and ours added 650 µs."""
    (entry,) = (each for each in CATALOGUE if each.name == "gateway_peers")
    figures = Rounds()
    for name, rounds in {"ours": [600, 650, 700], "litellm": litellm, "smg": smg, "portkey": portkey}.items():
        for added_us in rounds:
            figures.add(f"{name}.paused_added_us", added_us)
    results, _ = results_of(entry, figures.output())
    found = measured({})
    benchmark = found.benchmarks[0].model_copy(update={"name": entry.name, "system": "gateway", "results": results})
    return found.model_copy(update={"benchmarks": [benchmark]})


def test_a_headline_names_all_its_peers_and_a_loss_is_listed():
    found = gateway_beside(litellm=[21_000] * 3, smg=[360] * 3, portkey=[900] * 3)
    speed = "Adds 0.65 ms to a request; LiteLLM adds 21 ms; smg (Rust) adds 0.36 ms; Portkey adds 0.90 ms."
    assert [each.speed for each in standings(found)] == [speed]
    assert "| 0.65 ms | LiteLLM: 21 ms; smg: 0.36 ms; Portkey: 0.90 ms |" in table(found)
    assert "- **LLM gateway:** Adds 0.65 ms to a request; smg (Rust) adds 0.36 ms." in behind(found)


@pytest.mark.parametrize(
    "peers",
    [
        pytest.param({"litellm": [21_000] * 3, "smg": [700, 200, 660], "portkey": [900] * 3}, id="too noisy"),
        pytest.param({"litellm": [21_000] * 3, "smg": [], "portkey": [900] * 3}, id="not measured"),
        pytest.param({"litellm": [700] * 3, "smg": [620] * 3, "portkey": [650] * 3}, id="ties"),
    ],
)
def test_an_undecided_comparison_is_no_headline(peers):
    found = gateway_beside(**peers)
    assert list(standings(found)) == []
    assert " ms" not in table(found)


def test_each_headline_has_plain_words_and_a_peer():
    for headline, _, _, _ in standings(recorded()):
        assert "{}" in headline.result.phrase
        assert "{}" in headline.against.phrase
        assert not headline.against.is_floor


@pytest.mark.parametrize(
    ("change", "weakness"),
    [
        ({"theirs": {"rate": 400, "p99_ms": 3}}, "A relay, p99: 4 ms; a peer: 3 ms."),
        ({"theirs": {"rate": 400, "p99_ms": 3.9}}, "A relay, deliveries: 1,000 a second; raw (floor): 4,000 a second."),
        ({"raw": {"rate": 1050}, "alone_ms": 4}, "A relay, p99: 4 ms; a peer: 6 ms."),
    ],
)
def test_the_weakest_result_is_a_loss_to_a_peer_or_else_to_a_floor_or_else_the_smallest_lead(change, weakness):
    assert [each.weakness for each in standings(measured(printed() | change))] == [weakness]


def test_a_loss_that_misses_its_target_is_listed_beside_the_weakest_result():
    text = behind(measured(printed() | {"theirs": {"rate": 2000, "p99_ms": 6}}))
    weakest = "A relay, deliveries: 1,000 a second; a peer: 2,000 a second."
    assert f"- **The host:** {weakest} A relay, p99: 4 ms; alone (floor): 1.60 ms.\n" in text


def test_a_lead_is_not_listed_as_a_loss():
    text = behind(measured(printed() | {"raw": {"rate": 1050}, "alone_ms": 4}))
    assert "- **The host:** No measurement shows it clearly behind.\n" in text


def test_the_readme_follows_the_measurements():
    readme = (ROOT / "README.md").read_text(encoding="utf-8")
    headlines = [measure.headline for entry in CATALOGUE for measure in entry.measures if measure.headline]
    assert with_speed(readme, recorded()) == readme
    assert [words for words in headlines if f"| {words} |" not in readme] == []
    assert [title for title in SYSTEMS.values() if f"- **{title}:** " not in readme] == []
    assert [words for words in SENTENCES if words.partition("{}")[0] not in readme] == []
    without = with_speed(readme, measured(printed()))
    assert headlines[0] not in without
    assert with_speed(without, recorded()) == readme


def test_processor_time_per_second_is_shown_as_a_share_of_a_core():
    (entry,) = (each for each in CATALOGUE if each.name == "liveboard")
    output = {"busy": {"ours": {"with_storage_cpu_ms": 350}, "yjs": {"with_storage_cpu_ms": 875}}}
    (result,), _ = results_of(entry, output)
    assert (result.text, result.against[0].value, result.against[0].ratio) == ("35 % of a core", 87.5, 2.5)


def test_the_report_names_every_benchmark_and_every_miss_also_of_the_details_that_it_leaves_out():
    found = recorded()
    text = markdown(found)
    assert [each.title for each in found.benchmarks if each.title not in text] == []
    judged = [*found.targets, *found.breaches("count")]
    assert [result.label for each, result, _ in judged if f"{each.title}, {result.label}" not in text] == []


def test_report_says_when_others_were_at_work_and_what_failed_or_was_not_measured() -> None:
    output = printed() | {"theirs": "not installed"}
    text = markdown(measured(output, error="it took longer than 2 s", busy_share=0.5))
    assert "**noisy: other programs ran before 1 of them**" in text
    assert "**FAILED**: it took longer than 2 s" in text
    assert "a peer: not measured" in text
    assert "and the measurements leave 1 undecided." in text
    assert "**Failed to run: A relay.**" in text


def test_the_report_in_the_repository_is_made_of_the_measurements_beside_it() -> None:
    """Whoever changes one changes both: `make bench`."""
    assert (ROOT / REPORTS[0]).read_text(encoding="utf-8") == markdown(recorded())


def test_the_run_in_the_repository_is_whole_and_has_measured_every_target() -> None:
    found = recorded()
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
    assert "not kept for 1 of them" in markdown(kept)
    assert "not kept" not in markdown(found)
