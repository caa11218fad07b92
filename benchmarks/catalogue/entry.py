"""What a benchmark measures, beside what, and what was to be reached.

A `Measure` finds its figure in the JSON object that the benchmark prints, by names with dots between. Every target is
a ratio, because machines differ fourfold in speed. `Measure.times` bounds the ratio to the best of its peers, so nobody
can choose a weak one. `floor_times` bounds the cost as a multiple of each floor's. `least` and `most` bound the figure
itself, and are for figures that are ratios already.

Only the figures that a user feels have a target. Most stand beside a peer that a user could run instead, on the same
protocol. The gateway's targets stand beside nginx, which is a floor: it only forwards bytes, and replaces no gateway.
Each `count` must be exact. A run prints how the figures compare with the last release, and reports that nowhere else.
"""

from dataclasses import dataclass, replace
from typing import Literal

System = Literal["host", "frontrow", "raft", "liveboard", "gateway"]
Run = Literal["bench", "bench-all", "bench-peers"]
"""The target of `make` that measures an entry. `bench-all` includes `bench`."""


@dataclass(frozen=True, slots=True)
class Beside:
    """A peer, a floor or the last release in the same run. `phrase` follows that of the `Measure` in a summary."""

    name: str
    path: str
    is_floor: bool = False
    is_release: bool = False
    phrase: str = ""


@dataclass(frozen=True, slots=True)
class Measure:
    """One figure of a benchmark. More is better, unless `is_less_better`.

    A figure with a `headline` opens `/benchmarks`, the report and the README, where those words name its row. A
    system's headlines belong to one entry. Each needs a `phrase`: plain words with `{}` for the figure.
    A time brings its unit along, and the phrase names that of a rate. `scale` turns the printed figures into `unit`.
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
    headline: str = ""
    scale: float = 1
    is_detail: bool = False
    phrase: str = ""


@dataclass(frozen=True, slots=True)
class Entry:
    """A benchmark: `python -m benchmarks.MODULE ARGUMENTS`, which may take `limit_s`. `module` defaults to `name`.

    A run replaces the records of its entries and keeps the others. So a module whose figures belong to different runs
    has one entry for each. `quick` and `brief` follow the arguments and override them. With `quick`, a run only shows
    that all works. An entry with `brief` is part of `make bench-quick`. `/benchmarks` shows every figure. Of an entry
    or a measure that `is_detail`, the report shows only the misses.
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
    run: Run = "bench-all"
    module: str = ""
    is_detail: bool = False


def count(label: str, path: str, exactly: float) -> Measure:
    """A promise rather than a speed."""
    return Measure(label, path, is_less_better=True, exactly=exactly)


def release(path: str) -> Beside:
    """The same figure of the last release."""
    return Beside("the last release", path, is_release=True)


def headlines_of(entry: Entry) -> Entry | None:
    """The entry as `make bench-quick` runs it, or None if that leaves it out."""
    return replace(entry, arguments=(*entry.arguments, *entry.brief)) if entry.brief else None
