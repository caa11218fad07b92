"""The results file that `python -m benchmarks` writes and the `/benchmarks` page reads.

A figure stands beside its peers and floors of the same run. People see every ratio in one direction, that of
`Result.times_as_good`. The file's `ratio` is the same, except for a cost beside a floor, where it is the inverse.
"""

from pathlib import Path
from typing import Annotated, Any, Final, Literal

import trio
from pydantic import AwareDatetime, BaseModel, ConfigDict, Field, ValidationError

from host.base.errors import HostError
from host.base.validation_messages import complaint

PLACE: Final = Path("benchmarks") / "latest.json"
"""The file's path, relative to the folder of the site's pages."""
BUSY_SHARE_MAX: Final = 0.1
"""Results count as noisy if other processes used more than this share of all cores beforehand."""
DISAGREEMENT_MAX: Final = 1.15
"""A ratio may differ by this factor from the quotient of its two figures. Two runs of the same code differ as much."""
_TIE: Final = 0.02
"""Two readings that lie so close together around 1 both say that nobody won."""
TOO_NOISY: Final = "too noisy"
RELEASE_RATIO_MIN: Final = 0.9
"""A run prints each figure that falls below this ratio to the last release. The file has no such comparisons."""
RULES: Final = {"count": "Every correctness count is exact"}
"""These hold for all benchmarks, and do not count as targets."""


class _Record(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True)


class Against(_Record):
    """A figure's baseline. A floor is the same work without overhead; a peer is another program.

    `ratio` is the median of the paired ratios of so many `rounds`. With 0 rounds it is the ratio of the two figures.
    It is None if one of the two is 0.
    """

    name: str
    value: float
    ratio: float | None
    is_floor: bool = False
    rounds: int = 0
    phrase: str = ""

    @property
    def words(self) -> str:
        """The words that follow the ratio in a sentence."""
        return f"as good as the floor ({self.name})" if self.is_floor else f"as good as {self.name}"


class Target(_Record):
    """A target and the measured result. `is_met` is None if the baseline was not measured, or is too noisy.

    `margin` says how many times better than the target the result is, so it is below 1 for a miss. A count has none.
    `rule` is a key of `RULES`, or empty for a figure's own target.
    """

    text: str
    reached: str
    is_met: bool | None
    margin: float | None = None
    rule: Literal["", "count"] = ""

    @property
    def state(self) -> str:
        """The verdict in words."""
        if self.is_met is None:
            return TOO_NOISY if self.reached == TOO_NOISY else "not measured"
        return "met" if self.is_met else "missed"


class Result(_Record):
    """One figure. `not_measured` names the peers that are not installed. `is_headline` proposes it for a summary.

    `phrase`, here and in `Against`, has plain words for a summary, with `{}` for the figure.
    """

    label: str
    value: float
    unit: str
    is_less_better: bool = False
    against: tuple[Against, ...] = ()
    not_measured: tuple[str, ...] = ()
    targets: tuple[Target, ...] = ()
    is_headline: bool = False
    phrase: str = ""

    @property
    def text(self) -> str:
        """The figure with its unit, for people."""
        return f"{figure_text(self.value)} {self.unit}".strip()

    def times_as_good(self, against: Against) -> float | None:
        """The ratio to a peer or a floor. Above 1 ours is better."""
        return 1 / against.ratio if against.ratio and against.is_floor and self.is_less_better else against.ratio

    def quotient(self, against: Against) -> float | None:
        """What a reader gets from the two figures. Above 1 ours is better."""
        if not self.value or not against.value:
            return None
        return against.value / self.value if self.is_less_better else self.value / against.value

    def is_too_noisy(self, against: Against) -> bool:
        """Whether the ratio and the figures name different winners, or differ by more than `DISAGREEMENT_MAX`."""
        times, quotient = self.times_as_good(against), self.quotient(against)
        if times is None or quotient is None or not against.rounds:
            return False
        low, high = sorted((times, quotient))
        return high > low * DISAGREEMENT_MAX or (low < 1 < high and high - low > _TIE)

    def is_decided(self, against: Against) -> bool:
        """Whether the comparison has a winner: it is not too noisy, and the lead exceeds `DISAGREEMENT_MAX`."""
        times = self.times_as_good(against)
        if not times or self.is_too_noisy(against):
            return False
        return max(times, 1 / times) > DISAGREEMENT_MAX

    @property
    def rivals(self) -> tuple[Against, ...]:
        """What a summary names beside the figure: all peers, or the floors if there is no peer."""
        peers = tuple(each for each in self.against if not each.is_floor)
        return peers or self.against

    @property
    def is_fit_for_summary(self) -> bool:
        """Whether a comparison with a rival is decided, and no rival is missing or too noisy."""
        if self.not_measured or any(map(self.is_too_noisy, self.rivals)):
            return False
        return any(map(self.is_decided, self.rivals))

    def ratio_to(self, against: Against) -> str:
        """The ratio for people."""
        return TOO_NOISY if self.is_too_noisy(against) else ratio_text(self.times_as_good(against))


class Benchmark(_Record):
    """One benchmark, run once. `busy_share` is how much of all cores others used in the second before it; it and the
    load are None for a run of which only the output was kept.

    `error` says why there are no results, or not all; `output` is the JSON object that it printed. `release` is
    the version that was the last release then. `elsewhere` names its machine and versions, if those of the file differ.
    """

    name: str
    system: str
    title: str
    how: str
    command: str
    at: AwareDatetime
    commit: str
    took_s: float
    load_1m: float | None
    busy_share: float | None
    release: str = ""
    elsewhere: str = ""
    error: str = ""
    results: tuple[Result, ...] = ()
    output: Annotated[dict[str, Any], Field(repr=False)] = {}

    @property
    def is_noisy(self) -> bool:
        """Whether others were at work on the machine when it began."""
        return (self.busy_share or 0) > BUSY_SHARE_MAX


class Machine(_Record):
    """The machine that ran the benchmarks."""

    cpu: str
    cores: int
    memory_gib: float
    kernel: str


class Measurements(_Record):
    """All benchmarks, each as it was run last, with the machine and versions of the last run."""

    format: Literal[1] = 1
    machine: Machine
    versions: dict[str, str]
    systems: dict[str, str]
    """The measured systems and their titles, in display order."""
    benchmarks: tuple[Benchmark, ...]

    @property
    def targets(self) -> list[tuple[Benchmark, Result, Target]]:
        """The figures' own targets."""
        return self._judged("")

    def breaches(self, rule: str) -> list[tuple[Benchmark, Result, Target]]:
        """The figures that break one of `RULES`, or are too noisy to rule that out."""
        return [(benchmark, result, target) for benchmark, result, target in self._judged(rule) if not target.is_met]

    def _judged(self, rule: str) -> list[tuple[Benchmark, Result, Target]]:
        return [
            (benchmark, result, target)
            for benchmark in self.benchmarks
            for result in benchmark.results
            for target in result.targets
            if target.rule == rule
        ]

    @property
    def headlines(self) -> list[tuple[Benchmark, Result]]:
        """One result per system that is fit for a summary: its first headline, or else its first such result."""
        compared = [(each, row) for each in self.benchmarks for row in each.results if row.is_fit_for_summary]
        compared.sort(key=lambda pair: not pair[1].is_headline)
        first = {each.system: (each, result) for each, result in reversed(compared)}
        return [first[system] for system in self.systems if system in first]


async def read_measurements(path: Path) -> Measurements | None:
    """The file at `path`; None when there is none.

    Raises:
        HostError: it is not what `python -m benchmarks` writes.
    """
    try:
        text = await trio.Path(path).read_text(encoding="utf-8")
    except OSError:
        return None
    return parse_measurements(text, path)


def parse_measurements(text: str, path: Path) -> Measurements:
    """Parse a measurements file. Raises the same errors as `read_measurements`."""
    try:
        return Measurements.model_validate_json(text)
    except ValidationError as error:
        first = error.errors()[0]
        where = ".".join(str(part) for part in first["loc"])
        raise HostError(f"{path} is not a file of measurements ({where}: {complaint(first)}); run make bench") from None


def figure_text(value: float) -> str:
    """A number for people: thousands apart, and no more than three digits that mean something behind the point."""
    if value == 0 or abs(value) >= 1000 or value == int(value):
        return f"{value:,.0f}"
    digits = 0 if abs(value) >= 100 else 1 if abs(value) >= 10 else 2 if abs(value) >= 0.1 else 3
    return f"{value:.{digits}f}"


def ratio_text(ratio: float | None) -> str:
    """A ratio for people: "1.32×"."""
    if ratio is None:
        return "–"
    digits = 0 if ratio >= 100 else 1 if ratio >= 10 else 2 if ratio >= 0.1 else 3
    return f"{ratio:,.{digits}f}×"
