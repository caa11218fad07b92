"""Sends steady traffic through the gateway's routing, retries and breakers, on an integer clock.

This module takes the place of `upstream.search`, which needs sockets. The core makes every decision, with the default
settings. Only the providers are invented: the first one fails a share of its calls during an outage.
"""

import heapq
import random
from dataclasses import dataclass, field
from typing import Final

from plugins.gateway.config.settings import BreakerSettings, ClockSettings, RetrySettings
from plugins.gateway.core.breaker import Breaker, Permit, State
from plugins.gateway.core.errors import failure_of_connection
from plugins.gateway.core.retry import Backoff, Budget, GiveUp, RetryState
from plugins.gateway.core.routing import Candidate, order

SEED: Final = 5
CALL_MS: Final = 100
"""Each call takes this long, whether it fails or not."""
RETRIES: Final = RetrySettings()
BREAKER: Final = BreakerSettings()
_TOTAL_MS: Final = round(ClockSettings().total * 1000)
_FAILURE: Final = failure_of_connection("primary", refused=True)


@dataclass(frozen=True, slots=True)
class Scenario:
    """A request arrives every `interval_ms`. Target 0 fails `failure_percent` of its calls within `outage_ms`."""

    targets: int
    interval_ms: int
    duration_ms: int
    outage_ms: tuple[int, int]
    failure_percent: int
    has_breaker: bool = True
    has_budget: bool = True


@dataclass(frozen=True, slots=True)
class Call:
    """One attempt of a request, counted from 1, at one target."""

    request: int
    attempt: int
    target: int
    at_ms: int
    is_answered: bool
    is_probe: bool


@dataclass(slots=True)
class Traffic:
    """What happened. `states` has each change of the first target's breaker, with its time."""

    requests: int
    calls: list[Call] = field(default_factory=list)
    states: list[tuple[int, State]] = field(default_factory=lambda: [(0, "closed")])

    @property
    def answered(self) -> int:
        return sum(call.is_answered for call in self.calls)


def run_traffic(scenario: Scenario) -> Traffic:
    """Play a scenario until each request has ended. The same scenario always gives the same traffic."""
    return _Simulation(scenario).run()


def retry_state(breakers: list[Breaker], budget: Budget, now_ms: int) -> RetryState:
    """The retries of one request with the default settings. `breakers` are those of its targets, the best first."""
    return RetryState(
        len(breakers),
        rounds_max=RETRIES.rounds,
        attempts_max=RETRIES.attempts_max,
        patience_ms=round(RETRIES.patience * 1000),
        backoff=Backoff(round(RETRIES.backoff * 1000), round(RETRIES.backoff_max * 1000)),
        budget=budget,
        wait_ms=lambda index, at_ms: breakers[index].wait_ms(at_ms),
        deadline_ms=now_ms + _TOTAL_MS,
    )


@dataclass(slots=True)
class _Request:
    """`index` is its next or open attempt's place in `targets`. An open attempt has a `permit`."""

    targets: list[int]
    retries: RetryState
    index: int = 0
    permit: Permit | None = None
    is_answered: bool = False


class _Simulation:
    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        arrivals = range(0, scenario.duration_ms, scenario.interval_ms)
        self._due = [(at_ms, number) for number, at_ms in enumerate(arrivals)]
        self._traffic = Traffic(len(arrivals))
        self._requests: dict[int, _Request] = {}
        pauses_ms = round(BREAKER.pause * 1000), round(BREAKER.pause_max * 1000)
        self._breakers = [Breaker(BREAKER.failures, BREAKER.window, *pauses_ms) for _ in range(scenario.targets)]
        self._budget = Budget(RETRIES.budget_ratio, RETRIES.budget_reserve if scenario.has_budget else float("inf"))
        # Each attempt has its luck from the start, so a higher failure rate only adds failures.
        self._random = random.Random(SEED)
        self._luck = [[self._random.random() for _ in range(RETRIES.attempts_max)] for _ in arrivals]

    def run(self) -> Traffic:
        while self._due:
            now_ms, number = heapq.heappop(self._due)
            request = self._requests.get(number)
            if request is None:
                self._arrive(number, now_ms)
            elif request.permit is None:
                self._begin_call(number, now_ms)
            else:
                self._end_call(number, request.permit, now_ms)
            if self._breakers[0].state != self._traffic.states[-1][1]:
                self._traffic.states.append((now_ms, self._breakers[0].state))
        return self._traffic

    def _arrive(self, number: int, now_ms: int) -> None:
        targets = order("priority", [Candidate(is_open=each.wait_ms(now_ms) > 0) for each in self._breakers])
        self._budget.deposit()
        retries = retry_state([self._breakers[target] for target in targets], self._budget, now_ms)
        self._requests[number] = _Request(targets, retries)
        self._decide(number, now_ms)

    def _decide(self, number: int, now_ms: int) -> None:
        request = self._requests[number]
        step = request.retries.next(now_ms, self._random.random())
        if not isinstance(step, GiveUp):
            request.index, request.permit = step.target, None
            heapq.heappush(self._due, (now_ms + step.delay_ms, number))

    def _begin_call(self, number: int, now_ms: int) -> None:
        request, scenario = self._requests[number], self._scenario
        target, attempt = request.targets[request.index], request.retries.attempts
        request.permit = self._breakers[target].admit(now_ms)
        if request.permit is None:
            request.retries.refused(request.index)
            self._decide(number, now_ms)
            return
        is_in_outage = target == 0 and scenario.outage_ms[0] <= now_ms < scenario.outage_ms[1]
        request.is_answered = not is_in_outage or self._luck[number][attempt - 1] * 100 >= scenario.failure_percent
        self._traffic.calls.append(Call(number, attempt, target, now_ms, request.is_answered, request.permit.is_probe))
        heapq.heappush(self._due, (now_ms + CALL_MS, number))

    def _end_call(self, number: int, permit: Permit, now_ms: int) -> None:
        request = self._requests[number]
        breaker = self._breakers[request.targets[request.index]]
        if request.is_answered:
            breaker.succeeded(permit)
            return
        if self._scenario.has_breaker:
            breaker.failed(permit, now_ms)
        request.retries.failed(request.index, _FAILURE)
        self._decide(number, now_ms)
