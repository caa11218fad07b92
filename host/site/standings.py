"""Where each system stands in the benchmarks. The README, the report and `/benchmarks` all open with this."""

from collections.abc import Iterator
from typing import NamedTuple

from host.site.measurements import Against, Benchmark, Measurements, Result


class Comparison(NamedTuple):
    """One figure beside one peer or floor."""

    benchmark: Benchmark
    result: Result
    against: Against


class Standing(NamedTuple):
    """The catalogue chooses a system's `headline`. Nobody chooses `weakest`: it has the lowest ratio of all."""

    headline: Comparison
    weakest: Comparison
    targets: int
    missed: int


def standings(found: Measurements) -> Iterator[Standing]:
    """One standing for each system that has a comparison."""
    for benchmark, result in found.headlines:
        headline = Comparison(benchmark, result, result.against[0])
        rows = [(each, row) for each in found.benchmarks if each.system == benchmark.system for row in each.results]
        compared = [Comparison(each, row, against) for each, row in rows for against in row.against]
        states = [target.is_met for _, row in rows for target in row.targets if not target.rule]
        yield Standing(headline, min(compared, key=_rank), len(states), states.count(False))


def _rank(comparison: Comparison) -> float:
    _, result, against = comparison
    times = result.times_as_good(against)
    return float("inf") if times is None or result.is_too_noisy(against) else times
