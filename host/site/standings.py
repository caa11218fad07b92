"""Where each system stands in the benchmarks. `/benchmarks` opens with this."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from host.site.measurements import Against, Benchmark, Measurements, Result, figure_text


class Comparison(NamedTuple):
    """One figure beside one peer or floor."""

    benchmark: Benchmark
    result: Result
    against: Against


class Standing(NamedTuple):
    """The catalogue chooses a system's `headline`. Nobody chooses `weakest`: it has the lowest ratio to a peer."""

    headline: Comparison
    weakest: Comparison
    targets: int
    missed: int

    @property
    def rivals(self) -> tuple[Against, ...]:
        """The peers and floors that the headline's sentence names."""
        _, result, first = self.headline
        return tuple(each for each in result.against if each.phrase) if result.phrase else (first,)

    @property
    def speed(self) -> str:
        """The headline in plain words."""
        return _sentence(self.headline.benchmark, self.headline.result, self.rivals)

    @property
    def weakness(self) -> str:
        """The weakest result in plain words."""
        return _sentence(self.weakest.benchmark, self.weakest.result, [self.weakest.against])


def standings(found: Measurements) -> Iterator[Standing]:
    """One standing for each system that has a comparison."""
    for benchmark, result in found.headlines:
        headline = Comparison(benchmark, result, result.against[0])
        rows = [(each, row) for each in found.benchmarks if each.system == benchmark.system for row in each.results]
        compared = [Comparison(each, row, against) for each, row in rows for against in row.against]
        states = [target.is_met for _, row in rows for target in row.targets if not target.rule]
        yield Standing(headline, min(compared, key=_rank), len(states), states.count(False))


def amount(value: float, unit: str) -> str:
    """A figure for a sentence. A rate gets no unit, because the sentence says what is counted."""
    if unit == "µs" and value >= 100:
        value, unit = value / 1000, "ms"
    number = f"{value / 1e6:.1f} million" if value >= 1e6 else figure_text(value)
    return number if unit in ("", "per second") else f"{number} {unit}"


def _sentence(benchmark: Benchmark, result: Result, others: Sequence[Against]) -> str:
    plain = f"{benchmark.title}, {result.label}: {{}}" + " per second" * (result.unit == "per second")
    ours = (result.phrase or plain).replace("{}", amount(result.value, result.unit))
    theirs = [(each.phrase or f"{each.name}: {{}}").replace("{}", amount(each.value, result.unit)) for each in others]
    return "; ".join(filter(None, (ours, ", and ".join(theirs)))) + "."


def _rank(comparison: Comparison) -> tuple[bool, float]:
    _, result, against = comparison
    times = result.times_as_good(against)
    return against.is_floor, float("inf") if times is None or result.is_too_noisy(against) else times
