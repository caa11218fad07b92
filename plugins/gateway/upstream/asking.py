"""Asks one target, with one of its provider's keys after the other, and records what that says about its health."""

import time
import zlib
from collections.abc import Collection
from dataclasses import replace
from typing import Final

import trio

from plugins.gateway.clock import now_ms
from plugins.gateway.config.settings import ClockSettings
from plugins.gateway.core.breaker import Permit
from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.errors import Failure, failure_of_clock
from plugins.gateway.core.provider_state import MENTIONED, STATE_MEMBERS, ids_at
from plugins.gateway.core.rests import is_about_key, rest_after
from plugins.gateway.core.traces import ANSWERED, Trace
from plugins.gateway.core.translation.namespaces import all_tools
from plugins.gateway.providers.targets import Target
from plugins.gateway.telemetry.counters import Telemetry
from plugins.gateway.upstream.attempt import Upstreams
from plugins.gateway.upstream.calls import Attempt, AttemptFailed, Call
from plugins.gateway.upstream.quotations import without_quotations
from plugins.gateway.upstream.response import UpstreamResponse
from plugins.gateway.upstream.withholding import home_account

LEFT_SHARE: Final = 0.5
"""A client's leaving counts against a target after a silence of this share of `clocks.first_token` or its timeout."""
_SILENCES: Final = ("first_token_timeout", "idle_timeout", "write_timeout")
_STATE_TOOLS: Final = ("code_execution", "code_interpreter", "file_search", "shell")


class Asker:
    """Makes attempts and keeps the targets' breakers, rests and figures."""

    def __init__(self, upstreams: Upstreams, telemetry: Telemetry, clocks: ClockSettings) -> None:
        self._upstreams = upstreams
        self._telemetry = telemetry
        self._clocks = clocks

    async def ask(self, call: Call, attempt: Attempt, permit: Permit) -> UpstreamResponse:
        """Make an attempt and hand the permit back to the breaker. Raises `AttemptFailed`."""
        target = attempt.target
        target.in_flight += 1
        failure: Failure | None = None
        is_answered = is_left = False
        try:
            if len(target.provider.accounts) == 1:
                opened = await self._ask_once(call, attempt)
            else:
                opened = await self._ask_with_any_key(call, attempt)
            is_answered = True
            return opened
        except AttemptFailed as failed:
            failure = failed.failure
            raise
        except trio.Cancelled:
            silent_s = trio.current_time() - attempt.heard_s
            patience_s = min(self._clocks.first_token, call.client_timeout_s)
            is_left = not attempt.is_stopped and silent_s >= patience_s * LEFT_SHARE
            raise
        finally:
            target.in_flight -= 1
            if (attempt.is_beaten or is_left) and not is_answered and failure is None:
                failure = failure_of_clock(target.provider.name, "first_token")
                self.note_failure(call, target, failure)
                if attempt.trace is not None:
                    attempt.trace.outcome = failure.cause
            if is_answered:
                target.breaker.succeeded(permit)
            elif failure is not None and failure.counts:
                is_impatient = is_left or self._is_impatient(call, failure)
                target.breaker.failed(
                    permit, now_ms(), call.caller(), is_certain=failure.is_certain, is_impatient=is_impatient
                )
            else:
                target.breaker.abandoned(permit)

    def note_interruption(self, call: Call, target: Target, failure: Failure) -> None:
        """Record the failure of a stream after its first token."""
        if failure.counts:
            target.breaker.failed_late(now_ms(), call.caller(), is_impatient=self._is_impatient(call, failure))
        self.note_failure(call, target, failure)

    def note_failure(self, call: Call, target: Target, failure: Failure) -> None:
        """Record a failure for the call, the dashboard and the metrics."""
        if failure.reason:
            failure = replace(failure, reason=without_quotations(failure.reason, call))
        target.failures += 1
        target.last_failure = failure.cause
        call.failures.append((target.name, failure))
        self._telemetry.upstream_failed(target, failure)

    def _is_impatient(self, call: Call, failure: Failure) -> bool:
        """Whether a client's short timeout may have ended an attempt that was only slow."""
        return failure.cause in _SILENCES and call.client_timeout_s < self._clocks.first_token

    async def _ask_with_any_key(self, call: Call, attempt: Attempt) -> UpstreamResponse:
        target = attempt.target
        accounts = _accounts_in_order(call, target)
        failures: list[Failure] = []
        for attempt.account in _not_resting(call, target, accounts) or accounts[:1]:
            try:
                return await self._ask_once(call, attempt)
            except AttemptFailed as failed:
                # One key may lack a model that another has. It does not rest, because a request can cause a 404 too.
                if not is_about_key(failed.failure) and failed.failure.cause != "not_found":
                    raise
                failures.append(failed.failure)
        now = now_ms()
        failures += [rest.repeated(now) for rest in target.rests.values() if rest.wait_ms(now, None)]
        # A rate limit ends, so it tells more than a key that is refused.
        raise AttemptFailed(min(failures, key=lambda each: (each.verdict != "retry", each.error.retry_after_s or 0)))

    async def _ask_once(self, call: Call, attempt: Attempt) -> UpstreamResponse:
        target = attempt.target
        call.attempts += 1
        target.requests += 1
        live = self._telemetry.live
        if live.is_watched:
            live.step(call.request_id, "tried", target=target.name)
        attempt.trace = trace = Trace(target.name, time.perf_counter_ns())
        call.traces.append(trace)
        try:
            opened = await self._upstreams.attempt(call, target, attempt)
        except AttemptFailed as failed:
            trace.outcome = failed.failure.cause
            self.note_failure(call, target, failed.failure)
            live.step(call.request_id, "failed", target=target.name, cause=failed.failure.cause)
            rest = rest_after(failed.failure, now_ms(), call.caller().tokens)
            # Counting tokens and the flex tier have limits of their own.
            if rest is not None and call.endpoint not in COUNTED and call.body.get("service_tier") != "flex":
                target.rests[attempt.account] = rest
            raise
        finally:
            trace.ended_ns = time.perf_counter_ns()
        trace.outcome = ANSWERED
        if live.is_watched:
            live.step(call.request_id, "answered", target=target.name)
        now = now_ms()
        if (rest := target.rests.get(attempt.account)) is not None and not rest.wait_ms(now, None):
            del target.rests[attempt.account]
        elapsed_us = opened.first_token_us or (trace.ended_ns - opened.began_ns) / 1e3
        target.latency.observe(elapsed_us / 1000, now)
        target.first_token.observe(elapsed_us, now)
        return opened


def _accounts_in_order(call: Call, target: Target) -> list[int]:
    """The indexes of the accounts that may serve the call, the best first."""
    names = [account.name for account in target.provider.accounts]
    earlier = call.state.earlier if call.state is not None else ()
    if _needs_first_account(call):
        return [0]
    if (home := home_account(call, target)) is not None:
        first = home
    elif earlier and earlier[-1].provider in names:
        first = names.index(earlier[-1].provider)
    elif session := call.body.get("prompt_cache_key"):
        # The provider's prompt cache belongs to one account.
        first = zlib.crc32(ascii(session).encode())
    else:
        first, target.turn = target.turn, target.turn + 1
    return [(first + step) % len(names) for step in range(len(names))]


def _needs_first_account(call: Call) -> bool:
    """Whether the call uses or creates state that only the provider keeps, such as its files and containers."""
    body = call.body
    if any(map(body.get, STATE_MEMBERS)) or (call.state is not None and (call.state.is_partial or body.get("prompt"))):
        return True
    if call.endpoint == "images/edits" and (call.owner is not None or body.get("previous_request_id")):
        return True
    kinds = (str(tool.get("type")) for tool in all_tools(body))
    has_files = b'"file_id"' in call.raw or bool(ids_at(MENTIONED, call.endpoint, body))
    return has_files or any(kind.startswith(_STATE_TOOLS) for kind in kinds)


def _not_resting(call: Call, target: Target, accounts: Collection[int]) -> list[int]:
    """The accounts that do not rest. If all rest, those for which the provider has named no wait."""
    if not target.rests:
        return list(accounts)
    now, tokens = now_ms(), call.caller().tokens
    rests = {index: rest for index, rest in target.rests.items() if now < rest.until_ms and tokens >= rest.tokens_min}
    free = [index for index in accounts if index not in rests]
    return free or [index for index in accounts if not rests[index].wait_ms(now, tokens)]
