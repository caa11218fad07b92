"""The figures of the article: they agree with a running gateway, and with the article's sentences at every setting."""

from collections import Counter
from contextlib import suppress
from itertools import groupby
from pathlib import Path

import httpx
import pytest

from plugins.gateway.figures.cut_stream import UNCUT, run_stream
from plugins.gateway.figures.outages import run_breaker, run_retries
from plugins.gateway.figures.routes import FIGURES, PERCENT_STEP
from plugins.gateway.figures.traffic import Scenario, run_traffic
from plugins.gateway.simulated.faults import Fault
from tests.plugins.gateway.kit import House, events_of, open_house

RATES = range(0, 101, PERCENT_STEP)
MODELS = {"pair": {"targets": ["simulated/story", "simulated-b/story"]}}


async def stream_ends(house: House) -> tuple[str, int, str]:
    """Who answered a stream over a socket, with how many tokens, and how it ended."""
    body = {"model": "pair", "stream": True, "max_tokens": 8, "messages": [{"role": "user", "content": "Go."}]}
    text = ""
    async with house.http.stream("POST", "/v1/chat/completions", json=body) as answer:
        with suppress(httpx.RemoteProtocolError):
            async for part in answer.aiter_text():
                text += part
    *chunks, last = events_of(text)
    tokens = sum(bool(chunk["choices"][0]["delta"].get("content")) for chunk in chunks)
    provider = "primary" if answer.headers["x-quartet-provider"] == "simulated" else "backup"
    return provider, tokens, "done" if last == "[DONE]" else next(iter(last))


async def test_cut_stream_ends_as_at_a_running_gateway(tmp_path: Path) -> None:
    async with open_house(tmp_path, models=MODELS) as house:
        for cut in (0, 1, 4, UNCUT):
            house.primary.break_with(Fault(kind="cut", after_tokens=cut, duration=600))
            provider, tokens, end = await stream_ends(house)
            client = (await house.http.post(f"{FIGURES}/stream", json={"cut": cut})).json()["lanes"]["client"]
            assert (client[0]["kind"], client[-1]["kind"]) == (provider, end)
            # The backups' answers differ in length.
            assert provider == "backup" or len(client) - 1 == tokens


async def test_breaker_skips_the_primary_when_a_running_gateway_does(tmp_path: Path) -> None:
    """The real breaker gets a long pause, so that the machine's speed does not matter."""
    async with open_house(tmp_path, models=MODELS, breaker={"pause": 600, "pause_max": 600}) as house:
        house.primary.break_with(Fault(kind="overloaded", retry_after=0, duration=600))
        attempts = [(await house.chat("Go.", "pair")).headers["x-quartet-attempts"] for _ in range(8)]
        run = (await house.http.post(f"{FIGURES}/breaker", json={"failure_percent": 100})).json()
    shown = [each["primary"] for each in run["requests"] if each["is_in_outage"]]
    assert shown[:8] == [{"2": "failed", "1": "skipped"}[each] for each in attempts]


def test_client_never_gets_two_providers_or_half_an_answer_as_whole() -> None:
    for cut in range(UNCUT + 1):
        *tokens, end = run_stream(cut).lanes["client"]
        assert len({token.kind for token in tokens}) == 1
        assert (end.kind == "done") == (cut in (0, UNCUT))
        assert end.kind == "done" or len(tokens) == cut


def test_pause_doubles_after_each_failed_test() -> None:
    states = groupby(path.breaker for path in run_breaker(100, True).requests)
    assert [len(list(requests)) / 4 for state, requests in states if state == "paused"] == [1, 2, 4]


@pytest.mark.parametrize("has_breaker", [True, False])
def test_every_request_is_answered_and_only_a_paused_primary_is_skipped(has_breaker: bool) -> None:
    for rate in RATES:
        run = run_breaker(rate, has_breaker)
        assert "48 of 48 requests were answered" in run.narration
        assert all((path.primary == "skipped") == (path.breaker == "paused") for path in run.requests)
        assert all(path.is_in_outage for path in run.requests if path.primary == "failed")


@pytest.mark.slow
def test_budget_bounds_the_retries_and_each_chart_fits_its_scale() -> None:
    for rate in RATES:
        run = run_retries(rate)
        free, limited = run.loads
        assert limited.retries <= min(free.retries, 100 + 800 // 5)
        assert limited.failed_requests >= free.failed_requests
        assert (limited.retries == free.retries) == ("runs out" not in run.narration)
        # The page draws first attempts once, and has room for 100 calls in a bar.
        assert all(first == 25 and retries <= 75 for load in run.loads for first, retries in load.bars)
    assert "changes nothing" in run_retries(10).narration


def test_without_a_budget_a_failing_request_makes_three_calls() -> None:
    traffic = run_traffic(Scenario(1, 10, 1000, (0, 60_000), 100, has_breaker=False, has_budget=False))
    assert set(Counter(call.request for call in traffic.calls).values()) == {3}


async def test_figures_refuse_other_choices_and_leave_the_gateway_alone(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        for name, body in (
            ("breaker", {"failure_percent": 101}),
            ("breaker", {"failure_percent": 50, "seed": 1}),
            ("retries", {"failure_percent": 33}),
            ("retries", {}),
            ("stream", {"cut": -1}),
            ("stream", {"cut": UNCUT + 1}),
            ("stream", {"cut": "4"}),
        ):
            assert (await house.http.post(f"{FIGURES}/{name}", json=body)).status_code == 422, body
        assert (await house.http.post(f"{FIGURES}/retries", json={"failure_percent": 100})).status_code == 200
        assert not any(target.requests for target in house.gateway.current.targets.known())


async def test_without_the_demo_a_figure_names_the_setting(tmp_path: Path) -> None:
    async with open_house(tmp_path, demo=False) as house:
        answer = await house.http.post(f"{FIGURES}/stream", json={"cut": 1})
    assert answer.status_code == 404
    assert "demo" in answer.json()["detail"]
