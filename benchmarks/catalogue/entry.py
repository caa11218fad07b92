"""What a benchmark measures, beside what, and what was to be reached.

A `Measure` finds its figure in the JSON object that the benchmark prints, by names with dots between. Every target is
a ratio, because machines differ fourfold in speed. `Beside.times` bounds the ratio to one peer or floor,
`Measure.times` that to the best peer, and `floor_times` that to every floor. `least` and `most` bound the figure
itself, and are for figures that are ratios already.
"""

from dataclasses import dataclass
from typing import Final, Literal

from benchmarks.release import VERSION

System = Literal["host", "frontrow", "raft", "liveboard", "gateway"]

NO_WORSE: Final = 1 / 1.1
"""The target beside the release for work that has no other goal: it costs at most 10 % more."""


@dataclass(frozen=True, slots=True)
class Beside:
    """A peer or a floor of the same run.

    `times` is the target: at least so many times as good as the peer, or a cost of at most so many times the floor's.
    """

    name: str
    path: str
    is_floor: bool = False
    times: float | None = None


@dataclass(frozen=True, slots=True)
class Measure:
    """One figure of a benchmark. More is better, unless `is_less_better`.

    Each system has one headline. Its comparison with the first of `beside` opens the report.
    """

    label: str
    path: str
    unit: str = ""
    is_less_better: bool = False
    beside: tuple[Beside, ...] = ()
    least: float | None = None
    most: float | None = None
    exactly: float | None = None
    times: float | None = None
    floor_times: float | None = None
    is_headline: bool = False


@dataclass(frozen=True, slots=True)
class Entry:
    """A benchmark: `python -m benchmarks.NAME ARGUMENTS`, which may take `limit_s`; `quick` are the arguments of a
    run that only shows that all works.
    """

    name: str
    system: System
    title: str
    how: str
    measures: tuple[Measure, ...]
    arguments: tuple[str, ...] = ()
    quick: tuple[str, ...] = ()
    limit_s: float = 120


def count(label: str, path: str, exactly: float) -> Measure:
    """A promise rather than a speed."""
    return Measure(label, path, is_less_better=True, exactly=exactly)


def release(path: str, times: float | None = NO_WORSE) -> Beside:
    """The last release as a peer."""
    return Beside(f"Quartet {VERSION}", path, times=times)
