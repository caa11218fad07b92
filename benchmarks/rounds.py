"""Contestants take turns in short rounds, and the median of the paired ratios counts.

A machine's speed can change twofold within minutes. Two figures of the same round saw nearly the same machine, so their
ratio holds still while the figures move. The median drops the rounds in which the speed changed between two turns.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import deepcopy
from statistics import median
from typing import Any, Final, TypeVar

ROUNDS_KEY: Final = "rounds_of"
"""The key of a benchmark's output that has the figure of every round, by path."""
_DIGITS: Final = 5

Contestant = TypeVar("Contestant")


class Rounds:
    """The figures of every round. A path is the figure's place in the output: names with dots between."""

    def __init__(self) -> None:
        self._figures: dict[str, list[float]] = {}

    @staticmethod
    def turns(contestants: Iterable[Contestant], count: int) -> Iterator[Contestant]:
        """Each contestant once per round. The order rotates, so that nobody is always first."""
        order = list(contestants)
        for _ in range(count):
            yield from order
            order = order[1:] + order[:1]

    def add(self, path: str, value: float) -> None:
        """Record the figure of this round."""
        self._figures.setdefault(path, []).append(_rounded(value))

    def add_all(self, prefix: str, figures: Mapping[str, Any]) -> None:
        """Record each number of `figures` at its name after `prefix`."""
        for name, value in figures.items():
            if isinstance(value, int | float):
                self.add(prefix + name, value)

    def median(self, path: str) -> float:
        return _rounded(median(self._figures[path]))

    def ratio(self, over: str, under: str) -> float | None:
        """The median of the paired ratios of two paths; see `paired_ratio`."""
        return paired_ratio(self._figures[over], self._figures[under])

    def output(self, others: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """The object that a benchmark prints: `others`, each median at its path, and the figures of all rounds."""
        output = deepcopy(dict(others or {}))
        for path in self._figures:
            *parents, name = path.split(".")
            place = output
            for parent in parents:
                place = place.setdefault(parent, {})
            place[name] = self.median(path)
        return output | {ROUNDS_KEY: output.get(ROUNDS_KEY, {}) | self._figures}


def rounds_at(output: Mapping[str, Any], path: str) -> Sequence[float]:
    """The figure of every round at a path, or none. A part of an output may be an output of its own."""
    if found := output.get(ROUNDS_KEY, {}).get(path):
        return list(found)
    name, _, rest = path.partition(".")
    part = output.get(name)
    return rounds_at(part, rest) if isinstance(part, Mapping) else ()


def paired_ratio(over: Sequence[float], under: Sequence[float]) -> float | None:
    """The median of the ratios, round by round. It is None if that median would divide by 0.

    Raises:
        ValueError: the numbers of rounds differ.
    """
    middle = median(a / b if b else float("inf") for a, b in zip(over, under, strict=True))
    return None if middle == float("inf") else round(middle, 3)


def _rounded(value: float) -> float:
    return value if isinstance(value, int) else float(f"{value:.{_DIGITS}g}")
