"""What a part has measured at both sizes, and what is wrong with it."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from benchmarks.sweep.meter import Cost
from benchmarks.sweep.rules import broken_rules, is_stall

_COLLECTION: Final = (
    "[A full garbage collection](../development/architecture.md#garbage-collection) fell into this call."
)


@dataclass(frozen=True, slots=True)
class Row:
    name: str
    usual: Cost
    large: Cost
    broken: list[str]
    reason: str


@dataclass(slots=True)
class Results:
    """`features` names the part's routes and commands. `__init__.py` explains `sizes`, `left_out` and `reasons`."""

    part: str
    sizes: str
    features: list[str]
    left_out: Mapping[str, str]
    reasons: Mapping[str, str]
    usual: dict[str, Cost] = field(default_factory=dict)
    large: dict[str, Cost] = field(default_factory=dict)
    crashes: list[str] = field(default_factory=list)

    def rows(self) -> Iterator[Row]:
        for name in sorted(self.usual.keys() & self.large.keys()):
            usual = self.usual[name]
            large = self.large[name]
            broken = broken_rules(usual, large)
            reason = _lookup(self.reasons, name) if broken else ""
            if broken == ["stall"] and all(each.was_collection for each in (usual, large) if is_stall(each)):
                reason = _COLLECTION
            yield Row(name, usual, large, broken, reason)

    def not_called(self) -> dict[str, str]:
        """The features without a cost at both sizes. Each has the reason for leaving it out, or ""."""
        called = {row.name.partition(" (")[0] for row in self.rows()}
        return {name: _lookup(self.left_out, name) for name in self.features if name not in called}

    def failures(self) -> Iterator[str]:
        yield from self.crashes
        for name, cost in [*self.usual.items(), *self.large.items()]:
            if cost.error:
                yield f"{name} failed with {cost.error}"
        for row in self.rows():
            if row.broken and not row.reason:
                yield f"{row.name} breaks a rule: {', '.join(row.broken)}"
        for name, reason in self.not_called().items():
            if not reason:
                yield f"{name} is neither called nor left out"


def _lookup(reasons: Mapping[str, str], name: str) -> str:
    return next((reason for pattern, reason in reasons.items() if re.match(pattern, name)), "")
