"""Reserves what a call can cost, and bills what it did cost.

The bill is what the provider reported. Where the gateway hung up first, the provider has still worked: then the prompt
is estimated, and so is the output.
"""

import math
import time
from collections.abc import Callable
from functools import partial
from typing import Final

import trio

from host.api import clock_of
from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.estimate import advisors_in, output_limit
from plugins.gateway.core.generated import generated_bytes
from plugins.gateway.core.reading import Malformed, UpstreamError
from plugins.gateway.core.translation.namespaces import all_tools
from plugins.gateway.core.usage import CHARACTERS, MILLISECONDS, Usage, estimate_tokens, nested
from plugins.gateway.large_work import computed
from plugins.gateway.providers.targets import Target
from plugins.gateway.telemetry.counters import Telemetry
from plugins.gateway.upstream.calls import Call, Unused
from plugins.gateway.upstream.cost_bounds import (
    GEO_SURCHARGES,
    billed_tier,
    cost_max,
    cost_of,
    output_max,
    priced_model,
)
from plugins.gateway.upstream.likely_cost import TOKENS_PER_S, UNSEEN_TOKENS_MAX, LikelyCost
from plugins.gateway.upstream.overriding import overridden_body
from plugins.gateway.upstream.response import UpstreamResponse

WHOLE_TOKENS_MIN: Final = 1000
"""Of an abandoned answer without a stream and without a limit."""
PATIENCE_SHARE: Final = 0.95
"""The wait ends after this share of the client's timeout, so that the client learns the reason."""
_TEXTS: Final = frozenset({"chat", "completions", "messages", "responses", "responses/compact"})
_ONLY_READ: Final = ("embeddings", "moderations")
"""Their models write nothing, even if the reported total is larger than the input."""
_NOT_SENT: Final = (None, "connect", "write", "pool")
"""Errors that are no timeout, and the timeouts that end before a provider has the request."""


async def reserve(telemetry: Telemetry, call: Call) -> None:
    """Make sure that the call's next attempt is covered. An earlier one that cost something is settled first.

    Raises:
        ApiError: 429 or 503, see `Budgets.reserve`.
    """
    if call.reserve is None or (call.reservation is not None and not _is_used_up(call)):
        return
    kept_nano_usd = 0 if call.reservation is None else _settle_all_but_batches(telemetry, call)
    likely = LikelyCost(call)
    # The bound of an advisor looks up targets, which only the event loop may do.
    is_aside = call.is_large and not advisors_in(call.body)
    if call.is_shadow:
        call.reservation = await call.reserve(
            await computed(is_aside, cost_max, call), 0, is_optional=True, likely=likely
        )
    elif call.state is not None and call.state.is_background and not call.stream:
        # Its client has had its answer, and cannot retry.
        bound = await computed(is_aside, cost_max, call)
        call.reservation = await call.reserve(bound, 1, wait_s=call.deadline_s - trio.current_time(), likely=likely)
    else:
        began_s = trio.current_time()
        if is_aside:
            rough, closer = await computed(True, _both_bounds, call, kept_nano_usd)
        else:
            rough = cost_max(call, is_rough=True) + kept_nano_usd
            closer = partial(_closer_bound, call, kept_nano_usd)
        call.reservation = await call.reserve(rough, 1, wait_s=call.wait_s, likely=likely, closer=closer)
        # The wait does not shorten the provider's time.
        call.deadline_s += trio.current_time() - began_s
    call.at = time.time()
    note_start(telemetry, likely, trio.current_time())


def note_start(telemetry: Telemetry, likely: LikelyCost, now_s: float) -> None:
    """A call goes out. Until `settle`, a kill leaves an estimate of its cost."""
    call = likely.call
    call.likely = likely
    likely.began_s = now_s
    if telemetry.open_calls is not None and call.endpoint not in COUNTED:
        # A hold counts at once after a kill, and only the estimate says for whom.
        telemetry.open_calls.add(likely.bill, now_s if call.reserve is None else -math.inf)


def _is_used_up(call: Call) -> bool:
    """Whether earlier attempts have spent the reservation. It still covers the finished batches of one target."""
    return len(call.unused) > 1 or any(not unused.batches for unused in call.unused)


def _settle_all_but_batches(telemetry: Telemetry, call: Call) -> int:
    """Finished batches stay, because they may still become part of the answer. Returns their cost."""
    kept = [unused for unused in call.unused if unused.batches]
    call.unused[:] = [unused for unused in call.unused if not unused.batches]
    settle(telemetry, call)
    call.unused += kept
    return sum(_charge_of_unused(call, unused)[1] for unused in kept)


def _closer_bound(call: Call, kept_nano_usd: int) -> int:
    return cost_max(call) + kept_nano_usd


def _both_bounds(call: Call, kept_nano_usd: int) -> tuple[int, Callable[[], int]]:
    """The rough bound, and the closer one in advance. The budgets would compute it on the event loop."""
    closer = _closer_bound(call, kept_nano_usd)
    return cost_max(call, is_rough=True) + kept_nano_usd, lambda: closer


def note_answer(call: Call, opened: UpstreamResponse) -> None:
    """A target has begun to answer. What it reports improves the estimate for a kill."""
    if (likely := call.likely) is not None:
        likely.target, likely.reader = opened.target, opened.reader


def patience_s(call: Call) -> float:
    """How long the client waits for open reservations. Keep-alive comments stop the timeout of a stream."""
    return math.inf if call.stream or call.expects_events else call.client_timeout_s * PATIENCE_SHARE


def settle(telemetry: Telemetry, call: Call) -> None:
    """Bill the attempts whose answers the client did not get, and give the reservation back."""
    if call.unused:
        bill_unused(telemetry, call)
    if call.reservation is not None:
        call.reservation.release()
    likely, call.likely = call.likely, None
    if likely is not None and telemetry.open_calls is not None:
        telemetry.open_calls.discard(likely.bill)


def charge_for(opened: UpstreamResponse, call: Call) -> tuple[Usage, int]:
    """The tokens of an answer and their cost in nano-dollars."""
    usage = usage_of(opened, call)
    if opened.continuation is not None and (earlier := opened.continuation.earlier):
        # The price of a token depends on the length of its own request.
        usage = usage._replace(parts=(*usage.parts, *earlier))
    return usage, cost_of(call, opened.target, usage)


def usage_of(opened: UpstreamResponse, call: Call) -> Usage:
    """The usage reported by the upstream, completed by an estimate where it is missing or the stream was cut."""
    target, whole, reader = opened.target, opened.whole, opened.reader
    if target.price.unit == CHARACTERS:
        return Usage(call.prompt_tokens)
    reported = whole.usage if whole else reader.usage if reader else None
    # A report of seconds alone says nothing about a model that is priced by tokens.
    if reported is not None and reported.kinds and not (target.price.unit or reported.total_tokens or reported.parts):
        reported = None
    if reported is not None and not reported.input_tokens and call.endpoint in _TEXTS and _is_blank(reported):
        reported = None
    if reported is not None and reported.output_tokens and call.endpoint in _ONLY_READ:
        reported = reported._replace(output_tokens=0, reasoning_tokens=0)
    if reported is not None and (reader is None or reader.is_done):
        is_complete = reported.input_tokens and reported.output_tokens
        return reported if is_complete or call.endpoint not in _TEXTS else _completed(reported, opened, call)
    if reported is None and call.endpoint not in _TEXTS:
        # Pictures, speech and transcripts count as half of the most.
        return Usage(call.prompt_tokens, output_max(call, target, call.body) // 2, is_estimated=True)
    if whole is not None:
        return _estimate(call, Unused(target, None, output_bytes=len(whole.body)))
    assert reader is not None
    return _estimate(call, Unused(target, reported, True, reader.output_bytes, opened.first_token_us / 1e6))


def _completed(reported: Usage, opened: UpstreamResponse, call: Call) -> Usage:
    """Estimate the input or the output for which a provider has reported no tokens, although there was some."""
    if reported.cost_nano_usd is not None or reported.parts or opened.target.price.unit:
        return reported
    if not reported.input_tokens:
        reported = reported._replace(input_tokens=call.prompt_tokens, is_estimated=True)
    # With `echo`, the answer repeats the prompt.
    if reported.output_tokens or (call.endpoint == "completions" and call.body.get("echo")):
        return reported
    size_bytes = 0
    if opened.whole is not None:
        size_bytes = generated_bytes(opened.whole.body)
    elif opened.reader is not None:
        size_bytes = opened.reader.output_bytes
    if not size_bytes:
        return reported
    return reported._replace(output_tokens=estimate_tokens(size_bytes), is_estimated=True)


def _is_blank(usage: Usage) -> bool:
    """Every prompt has tokens, so a usage of only zeros reports nothing."""
    return not (usage.total_tokens or usage.parts or usage.kinds or usage.unknown) and usage.cost_nano_usd is None


def note_unused(
    call: Call, target: Target, opened: UpstreamResponse | None, began_ns: int, error: BaseException | None = None
) -> None:
    """Record an attempt that `error` ended, or whose answer is thrown away, if its provider may charge for it."""
    if call.endpoint in COUNTED or (opened is not None and not 200 <= opened.reply.status < 300):
        return
    if opened is not None and opened.continuation is not None:
        call.unused += [Unused(target, usage) for usage in opened.continuation.earlier]
    if opened is not None and opened.whole is not None:
        call.unused.append(Unused(target, usage_of(opened, call)))
        return
    reader = None if opened is None else opened.reader
    reported = (error.usage if isinstance(error, UpstreamError | Malformed) else None) or (reader and reader.usage)
    was_left = error is None or isinstance(error, trio.Cancelled) or clock_of(error) not in _NOT_SENT
    if was_left or reported:
        seconds = (time.perf_counter_ns() - began_ns) / 1e9
        output_bytes = reader.output_bytes if reader else 0
        call.unused.append(Unused(target, reported or None, was_left, output_bytes, seconds, call.prompt_tokens))


def bill_unused(telemetry: Telemetry, call: Call) -> None:
    """Bill the attempts whose answers the client did not get."""
    answered = call.usage
    for unused in call.unused:
        bill(telemetry, call, unused.target, *_charge_of_unused(call, unused))
    call.unused.clear()
    call.usage = answered or call.usage


def cost_so_far(call: Call) -> int:
    """What the call's finished attempts have cost, whether they are billed yet or not."""
    if not call.unused:
        return call.cost_nano_usd
    return call.cost_nano_usd + sum([_charge_of_unused(call, unused)[1] for unused in call.unused])


def _charge_of_unused(call: Call, unused: Unused) -> tuple[Usage, int]:
    usage = unused.reported if unused.reported is not None and not unused.was_left else _estimate(call, unused)
    return usage, cost_of(call, unused.target, usage)


def bill(telemetry: Telemetry, call: Call, target: Target, usage: Usage, cost_nano_usd: int) -> None:
    """Bill the call's key for what a target did."""
    is_exact = usage.cost_nano_usd is not None or _is_exact(call, target, usage)
    if usage.parts or usage.model:
        parts = (usage, *usage.parts)
        for model in {part.model for part in parts if part.model and not priced_model(call, target, part.model)}:
            telemetry.lacks_price(f"{target.provider.name}/{model}")
            is_exact = False
        usage = usage.summed()
    call.usage = usage
    if not is_exact:
        usage = usage._replace(is_estimated=True)
    if call.route.overrides or "service_tier" in call.body or "speed" in call.body:
        usage = usage._replace(tier=billed_tier(call, target, usage))
    call.cost_nano_usd += cost_nano_usd
    telemetry.billed(call.tenant, target, usage, cost_nano_usd, call.team, call.request_id, call.group, call.labels)


def _is_exact(call: Call, target: Target, usage: Usage) -> bool:
    """Whether all charges have a count and a price. Gemini's searches have a free allowance."""
    if target.dialect == "gemini" and (
        call.body.get("web_search_options") is not None
        or any(str(nested(tool, "type")).startswith("web_search") for tool in all_tools(call.body))
    ):
        return False
    if target.price.unit == MILLISECONDS and call.endpoint not in _TEXTS and MILLISECONDS not in dict(usage.kinds):
        return False
    # A second model writes an SVG.
    is_counted = "uncounted_searches" not in target.traits and not call.body.get("svg")
    return is_counted and usage.geo in GEO_SURCHARGES and target.tariff.is_exact(usage, call.at)


def _estimate(call: Call, cut: Unused) -> Usage:
    """The usage of an attempt without a final report. `cut.seconds` is the time in which no output arrived."""
    target, reported = cut.target, cut.reported
    # Messages streams report one token at their start, and the rest at their end.
    is_messages = target.wire_format in ("anthropic", "converse") or (
        call.endpoint == "messages" and target.provider.described.messages_codec is not None
    )
    if reported is not None and reported.output_tokens and not is_messages:
        return reported
    output = estimate_tokens(cut.output_bytes)
    if cut.was_left:
        output += _unseen_output(call, cut, output)
    if reported is None:
        tokens = cut.prompt_tokens or call.prompt_tokens
        # Only what was sent counts. The tokens of media and stored turns do not follow from its bytes.
        if target.name in call.shortened and not call.media and not (call.state and call.state.size):
            tokens = min(tokens, estimate_tokens(call.shortened[target.name][1]))
        return Usage(tokens, output, is_estimated=True)
    if reported.output_tokens >= output:
        return reported
    return reported._replace(output_tokens=output, is_estimated=True, cost_nano_usd=None)


def _unseen_output(call: Call, cut: Unused, seen: int) -> int:
    """The tokens that a provider made, or will make, and that never arrived."""
    target, unseen = cut.target, int(cut.seconds * TOKENS_PER_S)
    body = overridden_body(call, target)
    if not call.stream:
        # Without a stream, many providers do not notice that nobody waits, and finish the answer.
        unseen = output_limit(call.endpoint, body) or max(unseen, WHOLE_TOKENS_MIN)
    elif target.accepted is None or not target.accepted.thinks:
        return 0
    return max(0, min(unseen, UNSEEN_TOKENS_MAX, output_max(call, target, body) - seen))
