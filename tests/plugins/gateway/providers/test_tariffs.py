"""A request costs what its time, its tier and its kinds of tokens say."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from genai_prices import Usage as Priced
from genai_prices import calc_price
from genai_prices.data import providers
from pydantic_core import to_json

from plugins.gateway.config.prices import PriceSettings
from plugins.gateway.core.usage import Tier, Usage, reported_in
from plugins.gateway.providers.price_list import INSTALLED
from plugins.gateway.providers.tariffs import OwnTariff
from tests.plugins.gateway.scripted import Asked, open_scripted

NIGHT, MORNING = (datetime(2026, 12, 2, hour, 30, tzinfo=UTC).timestamp() for hour in (23, 8))
PRIORITY: Tier = (("service_tier", "priority"),)
AN_HOUR = (("cache_write_1h_tokens", 1000),)


def own(provider: str, model: str, **given: Any) -> OwnTariff:
    listed = INSTALLED.tariff(provider, model)
    return OwnTariff(given=PriceSettings(**given), listed=listed, is_claude="claude" in model)


@pytest.mark.parametrize("seller", ["openai", "anthropic", "google", "aws", "deepseek", "x-ai"])
def test_every_listed_model_costs_what_the_library_says(seller: str) -> None:
    models = next(each.models for each in providers if each.id == seller)
    tariffs = {model.id: tariff for model in models if (tariff := INSTALLED.tariff(seller, model.id))}
    assert len(tariffs) > len(models) / 3
    for name, tariff in tariffs.items():
        for prompt, tier, at in ((20_000, PRIORITY, NIGHT), (300_000, (("speed", "fast"),), MORNING)):
            counts = {"cache_read_tokens": 9000, "cache_write_tokens": 3000, "cache_write_1h_tokens": 1000}
            expected = calc_price(
                Priced(input_tokens=prompt, output_tokens=700, **counts),
                name,
                provider_id=seller,
                genai_request_timestamp=datetime.fromtimestamp(at, UTC),
                price_context=dict(tier),
            )
            cost = tariff.cost(Usage(prompt, 700, 9000, written_tokens=3000, kinds=AN_HOUR), tier, at)
            assert cost == pytest.approx(float(expected.total_price) * 1e9, abs=1), name


@pytest.mark.parametrize(
    ("prompt", "tier", "at", "price"),
    [
        (10, (), MORNING, 1),
        (10, (), NIGHT, 2),
        (10, (), NIGHT + 3600, 1),
        (101, (), NIGHT, 3),
        (100, PRIORITY, MORNING, 4),
        (101, PRIORITY, MORNING, 5),
        (10, (), MORNING + 86_400, 6),
    ],
)
def test_the_last_rule_that_applies_counts(prompt: int, tier: Tier, at: float, price: int) -> None:
    conditions: list[dict[str, Any]] = [
        {"hours": "16:30-00:30"},
        {"prompt_above": 100},
        {"tier": "priority"},
        {"tier": "priority", "prompt_above": 100},
        {"since": "2026-12-03", "hours": "08:00-09:00"},
    ]
    rules = [each | {"input": number, "output": 0} for number, each in enumerate(conditions, 2)]
    assert own("", "m", input=1, when=rules).cost(Usage(prompt), tier, at) == prompt * price * 1000


def test_an_own_price_keeps_the_listed_ratios_that_it_leaves_out() -> None:
    claude = own("anthropic", "claude-opus-4-6", input=4, output=20, cache_write=7).rates(0, (), NIGHT)
    assert (claude.cached, claude.written, claude.written_1h) == pytest.approx((0.4, 7, 8))
    assert own("openai", "gpt-5.4", input=1, output=3).cost(Usage(1, 1), PRIORITY, NIGHT) == 8000
    named = own("openai", "gpt-5.4", input=1, when=[{"tier": "priority", "input": 3, "output": 0}])
    assert named.cost(Usage(1), PRIORITY, NIGHT) == 3000


def test_a_guessed_price_is_not_exact() -> None:
    new, cached = own("anthropic", "claude-next", input=4), Usage(1000, cached_tokens=1000)
    assert new.cost(Usage(1000, written_tokens=1000, kinds=AN_HOUR), (), NIGHT) == 8_000_000
    assert (new.is_exact(Usage(1000), NIGHT), new.is_exact(cached, NIGHT)) == (True, False)
    assert not new.is_exact(Usage(1, tier=PRIORITY), NIGHT)
    assert own("anthropic", "claude-next", input=4, cached=0.2).is_exact(cached, NIGHT)


def test_the_ceiling_follows_the_time_and_covers_the_standard_tier() -> None:
    deepseek, gpt = INSTALLED.tariff("deepseek", "deepseek-v4-pro"), INSTALLED.tariff("openai", "gpt-5.4")
    assert deepseek is not None
    assert gpt is not None
    assert deepseek.ceiling(1000, (), MORNING).input == pytest.approx(2 * deepseek.ceiling(1000, (), NIGHT).input)
    assert gpt.ceiling(1000, (("service_tier", "flex"),), NIGHT) == gpt.ceiling(1000, (), NIGHT)


@pytest.mark.parametrize(
    ("answer", "tier"),
    [
        ({"usage": {"input_tokens": 1}, "service_tier": "priority"}, PRIORITY),
        ({"usage": {"input_tokens": 1}, "service_tier": "auto"}, ()),
        ({"usage": {"input_tokens": 1}, "service_tier": [7]}, ()),
        ({"type": "message", "usage": {"input_tokens": 1, "speed": "fast"}}, (("speed", "fast"),)),
        ({"usageMetadata": {"promptTokenCount": 1, "serviceTier": "priority"}}, PRIORITY),
        ({"usage": {"inputTokens": 1}, "serviceTier": {"type": "priority"}}, PRIORITY),
    ],
)
def test_each_dialect_names_the_tier_that_served(answer: dict[str, Any], tier: Tier) -> None:
    assert reported_in(answer) == Usage(1, tier=tier)


def test_bedrock_reports_writes_for_an_hour() -> None:
    details = [{"ttl": "1h", "inputTokens": 1000}, {"ttl": "5m", "inputTokens": 5}]
    usage = reported_in({"usage": {"inputTokens": 0, "cacheWriteInputTokens": 1005, "cacheDetails": details}})
    assert usage == Usage(1005, written_tokens=1005, kinds=AN_HOUR)


async def test_the_tier_of_the_answer_is_billed_in_every_api(tmp_path: Path) -> None:
    async def answer(asked: Asked) -> None:
        served = "default" if "service_tier" in asked.body else "priority"
        told = {"id": "c", "usage": {"prompt_tokens": 1, "completion_tokens": 0}, "service_tier": served}
        if not asked.body.get("stream"):
            choice = {"index": 0, "message": {"role": "assistant", "content": "hi"}, "finish_reason": "stop"}
            await asked.whole(200, told | {"choices": [choice]})
            return
        await asked.chunk("hi", "stop")
        await asked.send(b"data: %s\n\ndata: [DONE]\n\n" % to_json(told | {"choices": []}))

    prices = {"m": {"input": 1, "when": [{"tier": "priority", "input": 100, "output": 0}]}}
    said = {"messages": [{"role": "user", "content": "hi"}], "max_tokens": 9}
    async with open_scripted(tmp_path, prices=prices) as (house, scripted):
        scripted.scripts["a"] = answer
        for path, body, nano_usd in (
            ("chat/completions", said, 100_000),
            ("chat/completions", said | {"service_tier": "priority"}, 1000),
            ("messages", said, 100_000),
            ("responses", {"input": "hi"}, 100_000),
        ):
            for stream in (False, True):
                before = house.gateway.telemetry.cost["a"]
                await house.http.post(f"/v1/{path}", json={"model": "a/m", "stream": stream, **body})
                await house.settled()
                assert house.gateway.telemetry.cost["a"] - before == nano_usd, (path, body, stream)
