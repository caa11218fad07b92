"""The gateway uses what a provider's list says about a model."""

from datetime import UTC, datetime
from functools import partial

import anthropic
import openai
import pytest
import trio

from tests.admin import TOKEN
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.lessons.kit import open_site
from tests.plugins.gateway.lessons.wordings import hints_of

CLAUDE = "anthropic/claude-zeta-9"
ENDING = {
    "anthropic": [
        {"id": "claude-new", "lifecycle": "active", "retires_at": None},
        {"id": "claude-old", "lifecycle": "deprecated", "retires_at": "2099-02-01T00:00:00Z"},
        {"id": "claude-gone", "lifecycle": "retired", "retires_at": "2020-02-01T00:00:00Z"},
    ],
    "openai": [{"id": "gpt-old", "shutdown_date": "2099-01-14"}, {"id": "gpt-odd", "shutdown_date": 5}],
}


def table(**supported):
    return {name: {"supported": value} for name, value in supported.items()}


def listed(efforts, modes, max_tokens=32_000):
    capabilities = {"effort": efforts, "thinking": {"types": modes}}
    return {"anthropic": [{"id": "claude-zeta-9", "max_tokens": max_tokens, "capabilities": capabilities}]}


@pytest.mark.parametrize(
    ("efforts", "modes", "asked", "sent"),
    [
        (table(high=True, xhigh=False), {}, "xhigh", {"mode": "adaptive", "effort": "high"}),
        (table(high=True), {}, "xhigh", {"mode": "adaptive", "effort": "xhigh"}),
        ({}, table(disabled=False, between_tools=True), "none", {"mode": "between_tools"}),
        ({}, table(disabled=False, adaptive=True), "none", {"mode": "adaptive", "effort": "low"}),
        ({"supported": False}, table(adaptive=False, enabled=True), "low", {"mode": "enabled"}),
        ("odd", None, "low", {"mode": "adaptive", "effort": "low"}),
    ],
)
async def test_the_first_request_to_an_unknown_model_fits_its_listed_efforts(tmp_path, efforts, modes, asked, sent):
    async with open_site(tmp_path) as site:
        site.lists = listed(efforts, modes)
        response = await site.ask(CLAUDE, reasoning_effort=asked)
    assert [hints_of(each.body) for each in response.sent] == [sent]


@pytest.mark.parametrize("models", [[], ["claude-zeta-9"]])
async def test_a_listed_limit_lowers_the_clients_and_the_list_is_read_once(tmp_path, models):
    async with open_site(tmp_path, {"anthropic": {"models": models}}) as site:
        site.lists = listed({}, {})
        for _ in range(2):
            thinking = {"type": "enabled", "budget_tokens": 60_000}
            response = await site.ask(CLAUDE, "messages", max_tokens=128_000, thinking=thinking)
            body = response.sent[0].body
            assert (body["max_tokens"], body["thinking"]["budget_tokens"]) == (32_000, 31_999)
            assert response.left_out == {"max_tokens", "thinking"}
        assert [asked.path for asked in site.scripted.asked if not asked.body] == ["models?limit=1000"]


async def test_a_request_needs_no_list(tmp_path):
    async with open_site(tmp_path) as site:
        statuses = [(await site.ask(model)).status_code for model in ("anthropic/claude-sonnet-5-5", "openai/gpt-9")]
        assert all(asked.body for asked in site.scripted.asked)
        statuses += [(await site.ask(CLAUDE)).status_code for _ in range(2)]
        assert (statuses, sum(not asked.body for asked in site.scripted.asked)) == ([200] * 4, 1)


async def test_both_sdks_read_when_a_model_ends(tmp_path):
    groups = {
        "ending": ["openai/gpt-old", "anthropic/claude-old"],
        "lasting": ["openai/gpt-old", "anthropic/claude-new"],
    }
    async with open_site(tmp_path, {"openai": {"models": ["gpt-old", "gpt-odd"]}}, models=groups) as site:
        site.lists = ENDING
        with (
            openai.OpenAI(base_url=f"{site.house.url}/v1", api_key=TOKEN) as of_openai,
            anthropic.Anthropic(base_url=site.house.url, api_key=TOKEN) as of_anthropic,
        ):
            one = await trio.to_thread.run_sync(of_anthropic.models.retrieve, "claude-old")
            dates = {
                model.id: model.shutdown_date for model in (await trio.to_thread.run_sync(of_openai.models.list)).data
            }
            filtered = await trio.to_thread.run_sync(
                partial(of_anthropic.models.list, lifecycle=["deprecated", "retired"])
            )
        odd = await site.house.http.get("/v1/models?lifecycle=old", headers=AS_ADMIN)
    assert (one.lifecycle, one.retires_at) == ("deprecated", datetime(2099, 2, 1, tzinfo=UTC))
    assert {name: date for name, date in dates.items() if date} == {
        "openai/gpt-old": "2099-01-14",
        "anthropic/claude-old": "2099-02-01",
        "ending": "2099-02-01",
    }
    assert {model.id for model in filtered.data} == {
        *("openai/gpt-old", "anthropic/claude-old", "anthropic/claude-gone", "ending")
    }
    assert (odd.status_code, odd.json()["error"]["param"]) == (400, "lifecycle")
