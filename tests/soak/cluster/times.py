"""Turns the measurements into one time per replacement, and judges it."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from tests.soak.cluster.faults import Recovery
from tests.soak.cluster.front import Failure

SERVED_WITHIN_S: Final = 15.0


@dataclass(frozen=True)
class Time:
    """`replaced_s` counts from the fault to its replacement. The other times count from the replacement.

    Attributes:
        probes_s: until all probes were served, None if some never were.
        visitors_s: until the last request of a visitor began that failed before the next fault.
        slowest: what took longest, and why it failed before.
    """

    fault: str
    replacement: str
    replaced_s: float
    probes_s: float | None
    visitors_s: float
    slowest: str

    @property
    def miss(self) -> str:
        """Why this time fails the soak, "" if it does not."""
        if self.probes_s is None:
            return f"{self.fault}: never served again: {self.slowest}"
        served_s = max(self.probes_s, self.visitors_s)
        return f"{self.fault}: served again after {served_s:.1f} s: {self.slowest}" * (served_s > SERVED_WITHIN_S)


def times_of(recoveries: Sequence[Recovery], failures: Sequence[Failure], ended_at_s: float) -> list[Time]:
    """One time for each recovery. The load ended at `ended_at_s`."""
    ends_s = [*(recovery.struck_at_s for recovery in recoveries[1:]), ended_at_s]
    return [
        _time_of(recovery, [each for each in failures if recovery.ready_at_s <= each.began_s and each.ended_s < end_s])
        for recovery, end_s in zip(recoveries, ends_s, strict=True)
    ]


def _time_of(recovery: Recovery, failures: Sequence[Failure]) -> Time:
    service, ready_at_s = recovery.service, recovery.ready_at_s
    last_work = min(service.missing) if service.missing else max(service.served_at_s, key=service.served_at_s.get)
    probes_s = None if service.missing else round(service.served_at_s[last_work] - ready_at_s, 1)
    slowest = f"{last_work} ({service.obstacles.get(last_work, 'no attempt failed')})"
    last_failure = max(failures, key=lambda failure: failure.began_s, default=None)
    visitors_s = round(last_failure.began_s - ready_at_s, 1) if last_failure else 0.0
    if last_failure and probes_s is not None and visitors_s > probes_s:
        slowest = last_failure.what
    replaced_s = round(ready_at_s - recovery.struck_at_s, 1)
    return Time(recovery.fault, recovery.replacement, replaced_s, probes_s, visitors_s, slowest)
