"""Two figures about an outage: what the breaker does, and what the retry budget does."""

from dataclasses import dataclass
from functools import cache
from typing import Final, Literal

from plugins.gateway.core.breaker import State
from plugins.gateway.figures.traffic import Scenario, Traffic, run_traffic

BAR_MS: Final = 250
_WORDS: Final[dict[State, str]] = {"closed": "healthy", "open": "paused", "half_open": "testing"}


@dataclass(frozen=True, slots=True)
class RequestPath:
    """One request: the primary's breaker as the request met it, and what the primary did."""

    breaker: str
    primary: Literal["answered", "failed", "skipped"]
    is_in_outage: bool


@dataclass(frozen=True, slots=True)
class BreakerRun:
    """Each request in the order of arrival. The backup answered those that the primary did not."""

    failure_percent: int
    seconds: int
    requests: list[RequestPath]
    narration: str


@dataclass(frozen=True, slots=True)
class Load:
    """The calls that the provider received. Each bar has the first attempts and the retries of `BAR_MS`."""

    bars: list[tuple[int, int]]
    retries: int
    failed_requests: int


@dataclass(frozen=True, slots=True)
class RetriesRun:
    """The same traffic without the retry budget, and with it."""

    failure_percent: int
    seconds: int
    outage_bars: tuple[int, int]
    loads: tuple[Load, Load]
    narration: str


@cache
def run_breaker(failure_percent: int, has_breaker: bool) -> BreakerRun:
    """Send four requests per second to a primary with an outage and a healthy backup."""
    scenario = Scenario(2, 250, 12_000, (1500, 9000), failure_percent, has_breaker=has_breaker)
    traffic = run_traffic(scenario)
    paths = []
    for call in (each for each in traffic.calls if each.attempt == 1):
        state = next(state for since_ms, state in reversed(traffic.states) if since_ms <= call.at_ms)
        paths.append(
            RequestPath(
                _WORDS[state] if has_breaker else "none",
                "skipped" if call.target else "answered" if call.is_answered else "failed",
                scenario.outage_ms[0] <= call.at_ms < scenario.outage_ms[1],
            )
        )
    narration = _narrate_breaker(paths, traffic, has_breaker)
    return BreakerRun(failure_percent, scenario.duration_ms // 1000, paths, narration)


@cache
def run_retries(failure_percent: int) -> RetriesRun:
    """Send a hundred requests per second to one provider with an outage. The breaker is off, to isolate the budget."""
    duration_ms, outage_ms = 8000, (1000, 6000)
    free, limited = (
        _load(run_traffic(Scenario(1, 10, duration_ms, outage_ms, failure_percent, False, has_budget)), duration_ms)
        for has_budget in (False, True)
    )
    if not free.retries:
        narration = "No call fails, so nothing is retried."
    elif free.retries == limited.retries:
        narration = f"The budget pays for all {free.retries} retries. With few failures it changes nothing."
    else:
        narration = (
            f"The budget runs out and spares the failing provider {free.retries - limited.retries} calls. "
            f"The price is {limited.failed_requests - free.failed_requests} more failed requests."
        )
    outage_bars = (outage_ms[0] // BAR_MS, outage_ms[1] // BAR_MS)
    return RetriesRun(failure_percent, duration_ms // 1000, outage_bars, (free, limited), narration)


def _narrate_breaker(paths: list[RequestPath], traffic: Traffic, has_breaker: bool) -> str:
    failed, skipped = (sum(path.primary == outcome for path in paths) for outcome in ("failed", "skipped"))
    answered = f"{traffic.answered} of {traffic.requests} requests were answered."
    if not failed:
        return f"No call failed. {answered}"
    waited = f"{failed} {'request' if failed == 1 else 'requests'} waited for a failure first"
    if skipped:
        return f"{waited}. The breaker sent {skipped} straight to the backup. {answered}"
    return f"{waited}{', too few to pause the primary' if has_breaker else ''}. {answered}"


def _load(traffic: Traffic, duration_ms: int) -> Load:
    counts = [[0, 0] for _ in range(duration_ms // BAR_MS)]
    for call in traffic.calls:
        counts[call.at_ms // BAR_MS][call.attempt > 1] += 1
    bars = [(first, retries) for first, retries in counts]
    return Load(bars, len(traffic.calls) - traffic.requests, traffic.requests - traffic.answered)
