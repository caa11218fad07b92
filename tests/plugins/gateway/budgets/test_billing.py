"""How a call reserves, and what each end of an attempt is billed. Input costs 2 and output 10 (`price_kit`)."""

import math
import time
from types import SimpleNamespace

import httpx
import pytest
import trio

from plugins.gateway.core.reading import Malformed, UpstreamError, Whole
from plugins.gateway.core.usage import Usage
from plugins.gateway.upstream.billing import bill, charge_for, note_answer, note_unused, patience_s, reserve, settle
from plugins.gateway.upstream.calls import Unused
from plugins.gateway.upstream.response import UpstreamResponse
from tests.plugins.gateway.price_kit import CACHE, call_of, route_to, state_of

REPORT = Usage(70, 3)


class Bills(list):
    """Stands in for `Telemetry`. Each bill is its micro-dollars, and whether they are estimated."""

    open_calls = None

    def billed(self, tenant, target, usage, cost_nano_usd, *origin):
        self.append((cost_nano_usd / 1000, usage.is_estimated))


def settled(call):
    settle(bills := Bills(), call)
    return bills


def target_of(call):
    return call.route.members[0].target


def answer_to(call, status=200, **fields):
    return UpstreamResponse(target_of(call), SimpleNamespace(status=status), 0, **fields)


def whole(usage=None):
    """An answer whose length suggests 100 tokens."""
    return {"whole": Whole(bytes(400), usage)}


def streamed(usage=None, *, is_done=False):
    """A stream whose length so far suggests 100 tokens."""
    return {"reader": SimpleNamespace(usage=usage, is_done=is_done, output_bytes=400)}


def timeout(clock):
    error = httpx.TimeoutException("too late")
    error.clock = clock
    return error


async def grant(nano_usd, requests, *, likely, wait_s=None, is_optional=False, closer=None):
    """Stands in for a budget that has room after five seconds."""
    await trio.sleep(5)
    return SimpleNamespace(likely=likely, terms=(nano_usd / 1000, requests, wait_s, is_optional))


CLOSE, ROUGH = 2100 * 3 + 50 * 10, 2100 * 4 + 50 * 10


@pytest.mark.parametrize(
    ("fields", "terms", "deadline_s"),
    [
        ({}, (ROUGH, 1, 30, False), 605),
        ({"is_shadow": True}, (CLOSE, 0, None, True), 600),
        ({"state": state_of()}, (ROUGH, 1, 30, False), 605),
        ({"state": state_of(is_background=True)}, (CLOSE, 1, 600, False), 600),
        ({"state": state_of(is_background=True), "stream": True}, (ROUGH, 1, 30, False), 605),
    ],
)
async def test_each_kind_of_call_waits_for_its_budget_in_its_own_way(fields, terms, deadline_s, autojump_clock):
    call = call_of(route_to(prices=CACHE), {"max_output_tokens": 50}, "responses", reserve=grant, wait_s=30, **fields)
    call.deadline_s = 600
    await reserve(Bills(), call)
    assert (call.reservation.terms, call.deadline_s) == (terms, deadline_s)


async def test_a_key_without_limits_reserves_nothing():
    call = call_of(route_to())
    await reserve(Bills(), call)
    note_answer(call, answer_to(call, **streamed()))
    assert (call.reservation, settled(call)) == (None, [])


async def test_the_first_report_corrects_the_estimate_for_a_kill(autojump_clock):
    call = call_of(route_to(), {"max_tokens": 50}, stream=True, reserve=grant)
    await reserve(Bills(), call)
    assert call.reservation.likely() / 1000 == 500 * 2 + 50 * 10
    note_answer(call, answer_to(call, **streamed(REPORT)))
    assert call.reservation.likely() / 1000 == 70 * 2 + 50 * 10


def test_a_reservation_needs_no_estimate_for_a_kill():
    call = call_of(route_to(), reservation=SimpleNamespace(likely=None))
    note_answer(call, answer_to(call, **streamed(REPORT)))
    assert call.reservation.likely is None


@pytest.mark.parametrize(
    ("fields", "wait_s"), [({}, 95), ({"stream": True}, math.inf), ({"expects_events": True}, math.inf)]
)
def test_only_a_stream_waits_beyond_its_clients_timeout(fields, wait_s):
    assert patience_s(call_of(route_to(), client_timeout_s=100, **fields)) == wait_s


@pytest.mark.parametrize(
    ("name", "endpoint", "answer", "cost", "is_estimated"),
    [
        ("openai/m", "chat", whole(REPORT), 70 * 2 + 3 * 10, False),
        ("openai/m", "chat", whole(), 500 * 2 + 100 * 10, True),
        ("openai/m", "chat", streamed(is_done=True), 500 * 2 + 100 * 10, True),
        ("openai/m", "chat", streamed(Usage(70, cost_nano_usd=1)), 70 * 2 + 100 * 10, True),
        ("openai/m", "images/generations", whole(), 500 * 2 + 4096 * 10, True),
        ("openai/m", "images/generations", streamed(), 500 * 2 + 4096 * 10, True),
        ("openai/m", "images/generations", streamed(REPORT), 70 * 2 + 3 * 10, False),
        ("anthropic/m", "messages", streamed(REPORT, is_done=True), 70 * 2 + 3 * 10, False),
        ("anthropic/m", "messages", streamed(REPORT), 70 * 2 + 100 * 10, True),
        ("anthropic/m", "messages", streamed(Usage(70, 150)), 70 * 2 + 150 * 10, False),
    ],
)
def test_an_estimate_completes_a_missing_or_early_report(name, endpoint, answer, cost, is_estimated):
    call = call_of(route_to(name), {}, endpoint, stream="reader" in answer)
    usage, nano_usd = charge_for(answer_to(call, **answer), call)
    assert (nano_usd / 1000, usage.is_estimated) == (cost, is_estimated)


@pytest.mark.parametrize(
    ("answer", "error", "bills"),
    [
        (None, httpx.ConnectError("refused"), []),
        (None, timeout("connect"), []),
        (None, timeout("write"), []),
        (None, timeout("pool"), []),
        (None, timeout("first_byte"), [(500 * 2, True)]),
        ({"status": 500}, timeout("between_chunks"), []),
        ({}, UpstreamError("failed", usage=REPORT), [(70 * 2 + 3 * 10, False)]),
        (whole(REPORT), None, [(70 * 2 + 3 * 10, False)]),
        (streamed(), None, [(500 * 2 + 100 * 10, True)]),
        (streamed(), Malformed(), []),
        (streamed(REPORT), Malformed(), [(70 * 2 + 3 * 10, False)]),
    ],
)
def test_an_unused_attempt_is_billed_if_its_provider_may_charge(answer, error, bills):
    call = call_of(route_to("anthropic/m"), stream=True)
    opened = None if answer is None else answer_to(call, **answer)
    note_unused(call, target_of(call), opened, time.perf_counter_ns(), error)
    assert settled(call) == bills


@pytest.mark.parametrize(
    ("endpoint", "bills"), [("messages", [(500 * 2 + 50 * 10, True)]), ("messages/count_tokens", [])]
)
async def test_a_cancelled_attempt_is_billed_unless_it_only_counts_tokens(endpoint, bills):
    call = call_of(route_to(), {"max_tokens": 50}, endpoint)
    with trio.move_on_after(0):
        try:
            await trio.sleep_forever()
        except trio.Cancelled as error:
            note_unused(call, target_of(call), None, time.perf_counter_ns(), error)
            raise
    assert settled(call) == bills


@pytest.mark.parametrize(
    ("name", "stream", "limit", "seen", "silent_s", "tokens"),
    [
        ("openai/m", False, None, 0, 2, 1000),
        ("openai/m", False, None, 0, 30, 3000),
        ("openai/m", False, 5000, 0, 2, 5000),
        ("openai/m", False, 50_000, 0, 2, 16_384),
        ("openai/gpt-4o", True, None, 100, 30, 100),
        ("openai/o3", True, None, 100, 30, 100 + 3000),
        ("openai/o3", True, 700, 100, 30, 700),
        ("openai/o3", True, 50, 100, 30, 100),
    ],
)
def test_an_abandoned_answer_is_billed_for_output_that_never_arrived(name, stream, limit, seen, silent_s, tokens):
    call = call_of(route_to(name), {"max_tokens": limit}, stream=stream)
    call.unused.append(Unused(target_of(call), None, True, seen * 4, silent_s))
    assert settled(call) == [(500 * 2 + tokens * 10, True)]


@pytest.mark.parametrize(("sent", "tokens"), [({}, 500), ({"prompt_tokens": 80}, 80)])
def test_an_attempt_that_ended_by_itself_is_billed_only_for_what_it_sent(sent, tokens):
    call = call_of(route_to())
    call.unused.append(Unused(target_of(call), None, **sent))
    assert settled(call) == [(tokens * 2, True)]


@pytest.mark.parametrize(("answered", "shown"), [(None, REPORT), (Usage(5, 5), Usage(5, 5))])
def test_a_call_shows_the_usage_of_its_answer_or_else_of_its_last_attempt(answered, shown):
    call = call_of(route_to(), usage=answered)
    call.unused.append(Unused(target_of(call), REPORT))
    settled(call)
    assert (call.usage, call.cost_nano_usd / 1000) == (shown, 70 * 2 + 3 * 10)


@pytest.mark.parametrize(
    ("name", "body", "usage", "is_estimated"),
    [
        ("gemini/m", {}, REPORT, False),
        ("gemini/m", {"tools": [{"type": "function"}]}, REPORT, False),
        ("gemini/m", {"tools": [{"type": "web_search_preview"}]}, REPORT, True),
        ("gemini/m", {"web_search_options": {}}, REPORT, True),
        ("openai/m", {"tools": [{"type": "web_search"}]}, REPORT, False),
        ("openai/m-search-preview", {}, REPORT, True),
        ("openai/m-search-preview", {}, Usage(cost_nano_usd=1000), False),
        ("anthropic/m", {}, Usage(geo="moon"), True),
        ("anthropic/m", {}, Usage(kinds=(("web_searches", 1),)), True),
    ],
)
def test_a_bill_is_estimated_if_a_charge_lacks_its_count_or_price(name, body, usage, is_estimated):
    call = call_of(route_to(name), body)
    bill(bills := Bills(), call, target_of(call), usage, 1000)
    assert bills == [(1, is_estimated)]
