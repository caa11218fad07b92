"""What a benchmark measures, beside what, and what was to be reached.

A `Measure` finds its figure in the JSON object that the benchmark prints, by names with dots between. Every target is
a ratio, because machines differ fourfold in speed. `Beside.times` bounds the ratio to one peer or floor,
`Measure.times` that to the best peer, and `floor_times` that to every floor. `least` and `most` bound the figure
itself, and are for figures that are ratios already.

At most thirty figures have a target: those that a user feels. Two rules need none: each `count` is exact, and no
figure falls below `RELEASE_RATIO_MIN` of the last release.
"""

from dataclasses import dataclass, replace
from typing import Literal

System = Literal["host", "frontrow", "raft", "liveboard", "gateway"]


@dataclass(frozen=True, slots=True)
class Beside:
    """A peer or a floor of the same run.

    `times` is the target: at least so many times as good as the peer, or a cost of at most so many times the floor's.
    `phrase` follows that of the `Measure` in a summary.
    """

    name: str
    path: str
    is_floor: bool = False
    times: float | None = None
    is_release: bool = False
    phrase: str = ""


@dataclass(frozen=True, slots=True)
class Measure:
    """One figure of a benchmark. More is better, unless `is_less_better`.

    Each system has one headline, which opens the report. It and the system's weakest result need a `phrase`: plain
    words with `{}` for the figure. A time brings its unit along, and the phrase names that of a rate.
    `make bench-quick` measures the headlines and the goals, which are the targets that matter most.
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
    is_goal: bool = False
    phrase: str = ""


@dataclass(frozen=True, slots=True)
class Entry:
    """A benchmark: `python -m benchmarks.NAME ARGUMENTS`, which may take `limit_s`; `quick` are the arguments of a
    run that only shows that all works, and `brief` those of a run that measures only its headline and goals.
    """

    name: str
    system: System
    title: str
    how: str
    measures: tuple[Measure, ...]
    arguments: tuple[str, ...] = ()
    quick: tuple[str, ...] = ()
    limit_s: float = 240
    brief: tuple[str, ...] = ()


def count(label: str, path: str, exactly: float) -> Measure:
    """A promise rather than a speed."""
    return Measure(label, path, is_less_better=True, exactly=exactly)


def release(path: str) -> Beside:
    """The last release as a peer. The report adds the version that the run was measured beside."""
    return Beside("Quartet", path, is_release=True)


def headlines_of(entry: Entry) -> Entry | None:
    """The benchmark cut down to its headline, goals and counts. None if it has neither a headline nor a goal."""
    measures = []
    for measure in entry.measures:
        if measure.is_headline or measure.is_goal:
            first = measure.beside[0] if measure.is_headline else None
            measures.append(
                replace(
                    measure, beside=tuple(each for each in measure.beside if each.times or each.phrase or each is first)
                )
            )
    counts = [measure for measure in entry.measures if measure.exactly is not None]
    return replace(entry, measures=(*measures, *counts), arguments=entry.brief) if measures else None
