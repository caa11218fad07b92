"""One call's search for an answer among its targets: fallback, retries, hedging, and leaving a hung target.

A *lane* asks one target after the other, as `core.retry` decides. The first lane runs in the call's own task. When its
attempt is overdue, or late in a route that hedges, a second lane starts in the plugin's nursery. The first answer wins.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

import trio

from plugins.gateway.clock import now_ms
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.breaker import Permit
from plugins.gateway.core.errors import ApiError, failure_of_clock
from plugins.gateway.core.rests import REST_MS_MAX, own_wait_ms
from plugins.gateway.core.retry import Backoff, Budget, GiveUp, RetryState
from plugins.gateway.core.traces import CANCELLED
from plugins.gateway.providers.targets import Target
from plugins.gateway.telemetry.counters import Telemetry
from plugins.gateway.upstream.asking import Asker
from plugins.gateway.upstream.billing import note_start, note_unused, reserve
from plugins.gateway.upstream.calls import Attempt, AttemptFailed, Call
from plugins.gateway.upstream.likely_cost import LikelyCost
from plugins.gateway.upstream.overdue import OverdueChecks, due_at
from plugins.gateway.upstream.response import UpstreamResponse

LANES_MAX: Final = 2
"""Attempts of one call that are open at once. The call reserves money for so many."""
HEDGE_SAMPLES_MIN: Final = 20
"""Minimum time-to-first-token samples for a meaningful 95th percentile."""


@dataclass(frozen=True, slots=True)
class Means:
    """What all searches of one configuration share."""

    settings: Settings
    asker: Asker
    telemetry: Telemetry
    backoff: Backoff
    retry_budget: Budget
    hedge_budget: Budget
    checks: OverdueChecks
    random_unit: Callable[[], float]


class _Lane:
    """`attempt` is the open attempt, at the target with `index`."""

    attempt: Attempt | None = None
    index = 0
    is_overdue = False
    scope: trio.CancelScope

    def stop(self, reason: str) -> None:
        """Cancel the lane. An overdue attempt then counts for its target's breaker."""
        if self.attempt is not None:
            self.attempt.is_stopped, self.attempt.is_beaten = True, self.is_overdue
        self.scope.cancel(reason)


class Search:
    """A search with one lane. An ordinary call is answered by its first target, and never builds a `RetryState`."""

    _state: RetryState | None = None
    _began_at_once = False

    def __init__(self, call: Call, targets: Sequence[Target], means: Means) -> None:
        self._call = call
        self._targets = targets
        self._means = means
        self._lanes: list[_Lane] = []

    async def run(self) -> UpstreamResponse:
        """The answer. Raises `ApiError` when there is none."""
        try:
            opened = await self._ask_in_turn(_Lane())
            if opened is None:
                raise self._error()
            return opened
        finally:
            # The two refer to each other, and hold the request's body.
            self._state = None

    @property
    def _retries(self) -> RetryState:
        if self._state is None:
            configured = self._means.settings.retries
            self._state = RetryState(
                len(self._targets),
                rounds_max=1 if self._call.is_repeat else configured.rounds,
                attempts_max=configured.attempts_max,
                patience_ms=round(configured.patience * 1000),
                backoff=self._means.backoff,
                budget=self._means.retry_budget,
                wait_ms=self._wait_ms,
                deadline_ms=round(self._call.deadline_s * 1000),
            )
            if self._began_at_once:
                self._state.began(0)
        return self._state

    async def _ask_in_turn(self, lane: _Lane) -> UpstreamResponse | None:
        """Ask targets until one answers. Returns None when none is left, or when another lane goes on instead."""
        call, means = self._call, self._means
        while True:
            if self._state is None and not self._began_at_once and self._targets[0].is_healthy:
                index, self._began_at_once = 0, True
            elif (chosen := await self._next_target()) is not None:
                index = chosen
            else:
                return None
            if call.reserve is not None and len(self._lanes) < LANES_MAX:
                await reserve(means.telemetry, call)
                if self._state is not None:
                    self._state.deadline_ms = round(call.deadline_s * 1000)
            now_s = trio.current_time()
            permit = self._admit(index, int(now_s * 1000))
            if permit is None:
                self._retries.refused(index)
                continue
            lane.attempt, lane.index = Attempt(self._targets[index], now_s, now_s), index
            call.asked_s = call.asked_s or now_s
            if call.likely is None:
                note_start(means.telemetry, LikelyCost(call), now_s)
            try:
                return await means.asker.ask(call, lane.attempt, permit)
            except AttemptFailed as failed:
                self._retries.failed(index, failed.failure)
                self._retries.hold(index, now_ms() + own_wait_ms(failed.failure))
                if lane.attempt.has_progressed:
                    self._retries.progressed(index, failed.failure, now_ms(), means.settings.retries.rounds)
            finally:
                lane.attempt, lane.is_overdue = None, False
            others = [other for other in self._lanes if other is not lane]
            if not any(other.attempt for other in others):
                call.asked_s = 0.0
            if not all(other.is_overdue for other in others):
                return None

    async def _next_target(self) -> int | None:
        """Wait until the next target may be asked, and return its index. None means that nothing more is tried."""
        retries = self._retries
        if self._call.has_head:
            # The client has a 200 already, so its SDK cannot wait and retry.
            retries.patience_ms = max(retries.patience_ms, REST_MS_MAX)
            retries.rounds_max = self._means.settings.retries.rounds
        step = retries.next(now_ms(), self._means.random_unit())
        if isinstance(step, GiveUp):
            return None
        if step.delay_ms:
            await trio.sleep(step.delay_ms / 1000)
        return step.target

    def _wait_ms(self, index: int, now: int) -> int:
        target = self._targets[index]
        if target.is_healthy:
            return target.breaker.wait_ms(now)
        return target.wait_ms(now, self._call.caller(), is_last=self._is_last(index, now))

    def _admit(self, index: int, now: int) -> Permit | None:
        target = self._targets[index]
        if target.is_healthy:
            return target.breaker.admit(now)
        return target.breaker.admit(now, self._call.caller(), is_last=self._is_last(index, now))

    def _is_last(self, index: int, now: int) -> bool:
        """Whether no other target can be asked now."""
        others = (self._targets[other] for other in self._retries.eligible if other != index)
        return all(other.wait_ms(now, self._call.caller()) for other in others)

    def _error(self) -> ApiError:
        """The error that helps the client most."""
        call, now = self._call, now_ms()
        step = self._retries.give_up(now)
        failure = step.failure
        if failure is not None and failure.error.code == "compacted_elsewhere" and self._retries.eligible:
            # The account that can read the conversation is only paused, so the client should try again.
            failure = None
        if lost := next((each.error for _, each in call.failures if each.error.param == "thread"), None):
            return lost
        found = (self._targets[index].shortest_rest(now, call.caller()) for index in self._retries.eligible)
        rest = min(filter(None, found), key=lambda each: each.told_until_ms or 0, default=None)
        if failure is not None and (rest is None or rest.failure is failure or failure.verdict == "final"):
            return failure.error
        if rest is not None:
            return rest.repeated(now).error
        wait_s = (step.retry_after_ms or 1000) / 1000
        names = ", ".join(member.target.name for member in call.route.members)
        message = f"no target of {call.route.name} takes requests now ({names}); try again in {wait_s:.1f} s"
        return ApiError(503, "breaker_open", message, retry_after_s=wait_s)


class Race(Search):
    """A search among several targets, which starts a second lane in `nursery` when it needs one."""

    def __init__(self, call: Call, targets: Sequence[Target], means: Means, nursery: trio.Nursery) -> None:
        super().__init__(call, targets, means)
        self._nursery = nursery
        self._winner: UpstreamResponse | None = None
        self._raised: Exception | None = None
        self._is_over = False
        self._lane_ended = trio.lowlevel.ParkingLot()

    async def run(self) -> UpstreamResponse:
        """See `Search`. However it ends, all other attempts are closed before."""
        hedge = trio.CancelScope() if self._call.route.hedge else None
        if hedge is not None:
            self._means.hedge_budget.deposit()
            self._nursery.start_soon(self._hedge, hedge)
        self._means.checks.add(self, self._check, self._nursery)
        try:
            await self._run_lane(self._new_lane())
            if self._lanes:
                await self._lanes_ended()
            if self._winner is None:
                raise self._raised or self._error()
            return self._winner
        except BaseException:
            self._stop_lanes("the call has ended")
            with trio.CancelScope(shield=True):
                # A cancelled lane waits for nothing.
                await self._lanes_ended()
                if self._winner is not None:
                    await self._discard(self._winner)
            raise
        finally:
            self._means.checks.remove(self)
            if hedge is not None:
                hedge.cancel("the call has ended")
            self._state = None

    def _new_lane(self) -> _Lane:
        lane = _Lane()
        lane.scope = trio.CancelScope()
        self._lanes.append(lane)
        return lane

    async def _run_lane(self, lane: _Lane) -> None:
        try:
            with lane.scope:
                opened = await self._ask_in_turn(lane)
                if opened is not None and self._winner is not None:
                    self._note_lost(opened.target)
                    await self._discard(opened)
                elif opened is not None:
                    self._winner = opened
                    self._stop_lanes("another target was first", lane)
        except Exception as error:
            # `run` raises it. In the plugin's nursery it would end all other answers.
            self._raised = error
            self._stop_lanes("another lane has failed", lane)
        finally:
            self._lanes.remove(lane)
            if self._lane_ended:
                self._lane_ended.unpark_all()

    async def _lanes_ended(self) -> None:
        while self._lanes:
            await self._lane_ended.park()

    def _stop_lanes(self, reason: str, spared: _Lane | None = None) -> None:
        self._is_over = True
        for lane in self._lanes:
            if lane is not spared:
                lane.stop(reason)

    def _note_lost(self, target: Target) -> None:
        """The target has answered, but another was first."""
        last = next(trace for trace in reversed(self._call.traces) if trace.target == target.name)
        last.outcome = CANCELLED

    async def _discard(self, opened: UpstreamResponse) -> None:
        note_unused(self._call, opened.target, opened, opened.began_ns)
        await opened.aclose()

    def _check(self) -> None:
        """If all open attempts are overdue, start a lane for the next target, or make room for one."""
        now_s, clocks = trio.current_time(), self._means.settings.clocks
        for lane in self._lanes:
            if lane.attempt is not None and now_s >= due_at(lane.attempt, self._call, clocks):
                lane.is_overdue = True
        if self._is_over or not self._lanes or not all(lane.is_overdue for lane in self._lanes):
            return
        if len(self._lanes) < LANES_MAX:
            if self._retries.has_other(now_ms()):
                self._nursery.start_soon(self._run_lane, self._new_lane())
        elif self._retries.has_other(now_ms(), unasked=True):
            # The older attempt has done more of its work.
            lane = max(self._lanes, key=lambda each: each.attempt.began_s if each.attempt else 0.0)
            self._retries.failed(lane.index, failure_of_clock(self._targets[lane.index].provider.name, "first_token"))
            lane.stop("the next target takes its place")

    async def _hedge(self, scope: trio.CancelScope) -> None:
        """Start a second lane if the first attempt takes longer than its target usually does."""
        with scope:
            await trio.sleep(self._hedge_after_s(self._targets[0]))
            is_late = not self._is_over and len(self._lanes) == 1 and self._lanes[0].attempt is not None
            if is_late and self._retries.has_other(now_ms(), unasked=True) and self._means.hedge_budget.spend():
                self._means.telemetry.hedged()
                self._nursery.start_soon(self._run_lane, self._new_lane())

    def _hedge_after_s(self, target: Target) -> float:
        hedge = self._means.settings.hedge
        if hedge.after:
            return hedge.after
        usual = target.first_token.percentiles([0.95], now_ms())[0]
        if usual is None or target.first_token.count < HEDGE_SAMPLES_MIN:
            return max(1.0, hedge.after_min)
        return max(usual / 1e6, hedge.after_min)
