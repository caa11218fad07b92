"""`/benchmarks`: what was measured, missed and failed, and how to measure when there is nothing."""

import json
import shutil
from pathlib import Path

import pytest

from host.http.pages.rendering import Pages
from host.site.benchmarks_page import benchmarks_page, view
from host.site.measurements import PLACE, Measurements
from tests.benchmarks.cases import measured, printed
from tests.host.http.memory import ask

WEB = Path(__file__).parents[3] / "web"


@pytest.fixture
def web(tmp_path: Path) -> Path:
    """The site's folder, as far as this page needs it, without measurements."""
    (tmp_path / "benchmarks").mkdir()
    parts = ("layout.html", "link_preview.html", "old_browser.html", "person.html", "sign_in_ended_notice.html")
    for name in (*parts, "voice.html", "benchmarks/index.html"):
        shutil.copy(WEB / name, tmp_path / name)
    return tmp_path


async def shown(web: Path, found: Measurements | None = None) -> str:
    if found is not None:
        (web / PLACE).write_text(found.model_dump_json())
    got = await ask(Pages(web).apps([benchmarks_page(web)])["/benchmarks"], "GET", "/benchmarks")
    assert got.status == 200
    return " ".join(got.body.decode().split())


async def test_without_a_file_the_page_says_how_to_make_one(web: Path) -> None:
    page = await shown(web)
    assert "Nothing has been measured here yet." in page
    assert "<code>make bench</code>" in page
    assert "not live" in page


async def test_a_file_that_is_none_is_told_and_nothing_else(web: Path) -> None:
    (web / PLACE).write_text("{}")
    page = await shown(web)
    assert "The last measurements cannot be read." in page
    assert "is not a file of measurements" in page


async def test_a_file_without_benchmarks_is_as_none(web: Path) -> None:
    page = await shown(web, measured(printed()).model_copy(update={"benchmarks": ()}))
    assert "Nothing has been measured here yet." in page


async def test_figures_stand_beside_their_peers_dated_with_what_was_missed(web: Path) -> None:
    page = await shown(web, measured(printed()))
    assert "Measured 22 November 2026, not live" in page
    assert "Every number here comes from the running host." not in page
    missed = '<b class="figure">0.40×</b> <span class="soft">Target: at least 0.50× as good as the floor'
    assert f"A relay: p99</a> <span>{missed}" in page
    assert 'href="#fanout-p99"' in page
    assert 'id="fanout-p99"' in page
    assert 'Quartet misses 1 of <a href="#targets">its 4 speed targets</a>.' in page
    assert page.index('<article class="comparison"') < page.index("Quartet misses")
    assert "<code>python -m benchmarks.fanout</code> 2026-11-22 15:04 UTC, commit 0feec4eb8b71" in page
    assert "Noisy" not in page


async def test_a_card_says_where_the_system_is_behind(web: Path) -> None:
    page = await shown(web, measured(printed()))
    assert '<a href="#fanout-p99"><b>Behind:</b></a> A relay, p99: 4 ms; alone (floor): 1.60 ms.' in page


async def test_what_failed_or_was_disturbed_is_told(web: Path) -> None:
    page = await shown(web, measured({}, error="it took <longer> than 2 s", busy_share=0.9))
    assert "<b>Failed.</b> it took &lt;longer&gt; than 2 s" in page
    assert "<b>Noisy:</b> other programs were using the machine before 1 of the benchmarks began." in page
    assert 'class="comparisons"' not in page
    assert 'class="chart' not in page


async def test_a_peer_that_is_not_installed_is_named(web: Path) -> None:
    page = await shown(web, measured(printed() | {"theirs": "not installed"}))
    assert "a peer: not measured" in page


def test_bars_are_as_long_as_their_figures_are_large() -> None:
    deliveries, p99 = view(measured(printed()))["comparisons"]
    lengths = [(bar["kind"], bar["length"]) for bar in deliveries["bars"]]
    assert lengths == [("ours", 25), ("peer", 10), ("floor", 100)]
    assert (p99["ratio"], p99["nearest"], p99["is_less_better"]) == ("1.50×", "a peer", True)


def test_the_ratio_in_front_is_that_to_the_nearest_peer() -> None:
    found = measured(printed())
    (benchmark,) = found.benchmarks
    first, *rest = benchmark.results
    stronger = first.against[0].model_copy(update={"name": "stronger", "ratio": 0.8})
    changed = first.model_copy(update={"against": (*first.against, stronger)})
    benchmark = benchmark.model_copy(update={"results": (changed, *rest)})
    shown = view(found.model_copy(update={"benchmarks": (benchmark,)}))["comparisons"][0]
    assert (shown["ratio"], shown["nearest"]) == ("0.80×", "stronger")


def test_the_view_is_plain_values() -> None:
    assert json.loads(json.dumps(view(measured(printed()))))["targets"]["missed"] == 1


def test_the_page_opens_with_the_headline_of_a_system_beside_its_peer() -> None:
    found = measured(printed())
    assert [each["label"] for each in view(found)["headlines"]] == ["deliveries"]
    (benchmark,) = found.benchmarks
    first, p99, *rest = benchmark.results
    headline = p99.model_copy(update={"is_headline": True, "against": p99.against[::-1]})
    benchmark = benchmark.model_copy(update={"results": (first, headline, *rest)})
    (shown,) = view(found.model_copy(update={"benchmarks": (benchmark,)}))["headlines"]
    assert (shown["label"], shown["ratio"], shown["words"]) == ("p99", "1.50×", "as good as a peer")


def test_the_chart_has_met_targets_right_of_its_middle_and_missed_ones_left() -> None:
    (row,) = view(measured(printed() | {"theirs": {"rate": 10, "p99_ms": 6}, "alone_ms": 1}))["chart"]
    dots = [(dot["x"], dot["state"]) for dot in row["dots"]]
    assert dots == [(52.5, "met"), (100, "met"), (55.4, "met"), (33.3, "missed")]


async def test_a_wrong_count_is_listed_as_a_broken_rule(web: Path) -> None:
    assert "broken" not in await shown(web, measured(printed()))
    page = await shown(web, measured(printed() | {"lost": 2}))
    assert "; a rule is broken" in page
    assert 'href="#fanout-lost"' in page.partition("Rule broken: Every correctness count is exact")[2]
