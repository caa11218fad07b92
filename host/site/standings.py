"""Where each system stands in the benchmarks. `/benchmarks` opens with this."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from host.site.measurements import Against, Benchmark, Measurements, Result, figure_text


class Comparison(NamedTuple):
    """One figure beside one peer or floor."""

    benchmark: Benchmark
    result: Result
    against: Against

    @property
    def is_lost(self) -> bool:
        """Whether the comparison is decided against Quartet."""
        times = self.result.times_as_good(self.against)
        return times is not None and times < 1 and self.result.is_decided(self.against)

    @property
    def sentence(self) -> str:
        """Both figures in plain words."""
        return _sentence(self.benchmark, self.result, [self.against])


class Standing(NamedTuple):
    """The catalogue chooses a system's `headline`. Nobody chooses `weakest`.

    It is the worst loss to a peer. If no peer wins, it is the worst loss to a floor, or else the smallest lead.
    """

    headline: Comparison
    weakest: Comparison
    targets: int
    missed: int

    @property
    def rivals(self) -> tuple[Against, ...]:
        """The peers or floors that the headline's sentence names."""
        return self.headline.result.rivals

    @property
    def results(self) -> list[Result]:
        """The headline, and the other headlines of its benchmark, such as the delay that goes with a cost."""
        first = self.headline.result
        others = [each for each in self.headline.benchmark.results if each.is_headline and each is not first]
        return [first, *(each for each in others if each.is_fit_for_summary)]

    @property
    def speed(self) -> str:
        """The headlines in plain words."""
        return " ".join(_sentence(self.headline.benchmark, each, each.rivals) for each in self.results)

    @property
    def weakness(self) -> str:
        """The weakest result in plain words."""
        return self.weakest.sentence


def standings(found: Measurements) -> Iterator[Standing]:
    """One standing for each system that has a decided comparison."""
    for benchmark, result in found.headlines:
        headline = Comparison(benchmark, result, result.rivals[0])
        rows = [(each, row) for each in found.benchmarks if each.system == benchmark.system for row in each.results]
        compared = [Comparison(each, row, against) for each, row in rows for against in row.against]
        states = [target.is_met for _, row in rows for target in row.targets if not target.rule]
        yield Standing(headline, min(compared, key=_rank), len(states), states.count(False))


def losses(found: Measurements, standing: Standing) -> list[Comparison]:
    """Where a system is behind: its weakest result, and each figure that misses its target and loses."""
    shown = [standing.weakest]
    for benchmark, result, target in found.targets:
        if benchmark.system != standing.headline.benchmark.system or target.is_met is not False:
            continue
        compared = [Comparison(benchmark, result, each) for each in result.against]
        lost = [each for each in compared if each.is_lost]
        if lost and all(each.result is not result for each in shown):
            shown.append(min(lost, key=_rank))
    return [each for each in shown if each.is_lost]


def amount(value: float, unit: str) -> str:
    """A figure for a sentence. A rate gets no unit, because the sentence says what is counted."""
    if unit == "µs" and value >= 100:
        value, unit = value / 1000, "ms"
    number = f"{value / 1e6:.1f} million" if value >= 1e6 else figure_text(value)
    return number if unit in ("", "per second") else f"{number} {unit}"


def _sentence(benchmark: Benchmark, result: Result, others: Sequence[Against]) -> str:
    plain = f"{benchmark.title}, {result.label}: {{}}" + " per second" * (result.unit == "per second")
    ours = (result.phrase or plain).replace("{}", amount(result.value, result.unit))
    theirs = [_phrase(each).replace("{}", amount(each.value, result.unit)) for each in others]
    return "; ".join((ours, *theirs)) + "."


def _phrase(against: Against) -> str:
    name = f"{against.name} (floor)" if against.is_floor else against.name
    return against.phrase or f"{name}: {{}}"


def _rank(comparison: Comparison) -> tuple[bool, bool, float]:
    _, result, against = comparison
    times = result.times_as_good(against)
    ratio = float("inf") if times is None or result.is_too_noisy(against) else times
    return not comparison.is_lost, against.is_floor, ratio
