"""`/benchmarks`: the last measurements of `make bench`, dated, beside their peers, targets and how to repeat them.

Everything on the page comes out of one file in the folder of the pages, which a wheel holds too. The view is made of
plain values, so that the page's JSON twin is the same.
"""

import math
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from host.base.errors import HostError
from host.descriptors import Page
from host.site.measurements import (
    PLACE,
    RULES,
    TOO_NOISY,
    Against,
    Benchmark,
    Measurements,
    Result,
    Target,
    figure_text,
    read_measurements,
)
from host.site.standings import Standing, amount, losses, standings

_STATES: Final = ("met", "missed", TOO_NOISY, "not measured")
_CHART_DOUBLINGS: Final = 3
"""The chart reaches from an eighth of the target to eight times the target. A result beyond that is at its edge."""


def benchmarks_page(web: Path) -> Page:
    """The page. `web` is the folder of the site's pages."""

    async def context(params: Mapping[str, str]) -> Mapping[str, Any]:
        try:
            found = await read_measurements(web / PLACE)
        except HostError as error:
            return {"problem": str(error)}
        return view(found) if found and found.benchmarks else {}

    return Page("/benchmarks", "Benchmarks", web / "benchmarks", context=context)


def view(found: Measurements) -> dict[str, Any]:
    """Build the template context."""
    states = [target.state for _, _, target in found.targets]
    days = sorted({each.at.date() for each in found.benchmarks})
    return {
        "from_day": f"{days[0].day} {days[0]:%B %Y}",
        "to_day": f"{days[-1].day} {days[-1]:%B %Y}",
        "minutes": round(sum({each.at: each.took_s for each in found.benchmarks}.values()) / 60, 1),
        "machine": found.machine.model_dump(),
        "versions": found.versions,
        "commits": sorted({each.commit for each in found.benchmarks if each.commit}),
        "targets": {state: states.count(state) for state in _STATES} | {"all": len(states)},
        "missed": [_miss(each, result, target) for each, result, target in found.targets if target.is_met is False],
        "rules": [
            {"text": text, "breaches": [_miss(*each) for each in found.breaches(rule)]} for rule, text in RULES.items()
        ],
        "failed": [{"title": each.title, "anchor": each.name} for each in found.benchmarks if each.error],
        "noisy": [each.title for each in found.benchmarks if each.is_noisy],
        "headlines": [_card(found, each) for each in standings(found)],
        "chart": list(_chart(found)),
        "comparisons": list(_comparisons(found)),
        "systems": list(_systems(found)),
    }


def _miss(benchmark: Benchmark, result: Result, target: Target) -> dict[str, str]:
    return {
        "title": benchmark.title,
        "label": result.label,
        "reached": target.reached,
        "target": target.text,
        "anchor": _anchor(benchmark, result),
    }


def _card(found: Measurements, standing: Standing) -> dict[str, Any]:
    benchmark, result, against = standing.headline
    headline = _comparison(found, benchmark, result.model_copy(update={"against": standing.rivals}), against)
    for bar, value in zip(headline["bars"], (result.value, *(each.value for each in standing.rivals)), strict=True):
        bar["text"] = amount(value, result.unit).removesuffix(" of a core")
    words = {"figure": amount(result.value, result.unit), "speed": standing.speed, "weakness": standing.weakness}
    counts = {"targets": standing.targets, "missed": standing.missed}
    lost = [{"text": each.sentence, "anchor": _anchor(each.benchmark, each.result)} for each in losses(found, standing)]
    return headline | words | counts | {"weakest": _comparison(found, *standing.weakest), "losses": lost}


def _chart(found: Measurements) -> Iterator[dict[str, Any]]:
    """A row per system, with a dot for each speed target. `x` is 50 at the target, on a logarithmic scale to 100."""
    for system, title in found.systems.items():
        dots = [
            {
                "x": round(50 + 50 * max(-1, min(1, math.log2(target.margin) / _CHART_DOUBLINGS)), 1),
                "state": target.state,
                "text": f"{benchmark.title}, {result.label}: {target.reached} (target: {target.text})",
            }
            for benchmark, result, target in found.targets
            if benchmark.system == system and target.margin
        ]
        if dots:
            yield {"title": title, "dots": dots, "met": sum(dot["state"] == "met" for dot in dots)}


def _comparisons(found: Measurements) -> Iterator[dict[str, Any]]:
    """The results that have peers, with the nearest of them in front."""
    for benchmark in found.benchmarks:
        for result in benchmark.results:
            if peers := [each for each in result.against if not each.is_floor and each.ratio]:
                yield _comparison(found, benchmark, result, min(peers, key=lambda each: each.ratio or 0))


def _comparison(found: Measurements, benchmark: Benchmark, result: Result, nearest: Against) -> dict[str, Any]:
    return {
        "system": benchmark.system,
        "system_title": found.systems[benchmark.system],
        "title": benchmark.title,
        "label": result.label,
        "unit": result.unit,
        "is_less_better": result.is_less_better,
        "ratio": result.ratio_to(nearest),
        "words": f"beside {nearest.name}" if result.is_too_noisy(nearest) else nearest.words,
        "nearest": nearest.name,
        "anchor": _anchor(benchmark, result),
        "bars": _bars(result),
    }


def _bars(result: Result) -> list[dict[str, Any]]:
    """Ours and the others', as long as they are large; the longest is 100."""
    bars = [("Quartet", result.value, "ours")]
    bars += [(each.name, each.value, "floor" if each.is_floor else "peer") for each in result.against]
    longest = max(value for _, value, _ in bars) or 1
    return [
        {"name": name, "text": figure_text(value), "length": round(100 * value / longest, 2), "kind": kind}
        for name, value, kind in bars
    ]


def _systems(found: Measurements) -> Iterator[dict[str, Any]]:
    for system, title in found.systems.items():
        benchmarks = [_benchmark(each) for each in found.benchmarks if each.system == system]
        if benchmarks:
            yield {"name": system, "title": title, "benchmarks": benchmarks}


def _benchmark(benchmark: Benchmark) -> dict[str, Any]:
    return {
        "name": benchmark.name,
        "title": benchmark.title,
        "how": benchmark.how,
        "command": benchmark.command,
        "at": f"{benchmark.at:%Y-%m-%d %H:%M} UTC",
        "took_s": round(benchmark.took_s),
        "load_1m": benchmark.load_1m,
        "is_noisy": benchmark.is_noisy,
        "commit": benchmark.commit,
        "elsewhere": benchmark.elsewhere,
        "error": benchmark.error,
        "rows": [_row(benchmark, result) for result in benchmark.results],
    }


def _row(benchmark: Benchmark, result: Result) -> dict[str, Any]:
    return {
        "label": result.label,
        "value": result.text,
        "anchor": _anchor(benchmark, result),
        "targets": [{"text": target.text, "state": target.state} for target in result.targets],
        "beside": [
            {
                "name": each.name,
                "value": figure_text(each.value),
                "ratio": result.ratio_to(each),
                "is_floor": each.is_floor,
                "rounds": each.rounds,
            }
            for each in result.against
        ],
        "not_measured": list(result.not_measured),
    }


def _anchor(benchmark: Benchmark, result: Result) -> str:
    return f"{benchmark.name}-{re.sub('[^a-z0-9]+', '-', result.label.lower()).strip('-')}"
