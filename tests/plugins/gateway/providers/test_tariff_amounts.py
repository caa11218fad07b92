"""The exact amounts of tariffs with invented prices, in micro-dollars."""

import pytest

from plugins.gateway.config.prices import PriceSettings
from plugins.gateway.core.usage import Price, Usage
from plugins.gateway.providers.tariffs import CEILINGS_KEPT_MAX, OwnTariff
from tests.plugins.gateway.price_kit import CACHE, SEARCH, SOUND, TEXT, price_list

PRIORITY, FLEX, DEFAULT = ((("service_tier", name),) for name in ("priority", "flex", "default"))
SEARCHED, HEARD = (("web_searches", 2),), (("input_audio_tokens", 60),)
CACHED_SOUND = SOUND | {"cache_read_mtok": 1, "cache_audio_read_mtok": 3}


def listed(prices, **tiers):
    variants = [{"when": {"service_tier": name}, "prices": each} for name, each in tiers.items()]
    return price_list("openai", "m", prices, price_variants=variants or None).tariff("openai", "m")


def own(listed=None, *, is_claude=False, **given):
    return OwnTariff(given=PriceSettings(**{"input": 6, "output": 20} | given), listed=listed, is_claude=is_claude)


def rule(**conditions):
    return [{"input": 8, "output": 30, **conditions}]


TIERED = listed(CACHE, priority={"input_mtok": 4, "output_mtok": 30}, flex={"input_mtok": 1, "output_mtok": 5})
STEPPED = listed(TEXT | {"input_mtok": {"base": 2, "tiers": [{"start": 1000, "price": 4}]}})


@pytest.mark.parametrize(
    ("prices", "usage", "cost"),
    [
        ({"input_mtok": 2}, Usage(100, 10), 100 * 2),
        ({"output_mtok": 10}, Usage(100, 10), 10 * 10),
        (TEXT | {"requests_kcount": 5}, Usage(100), 100 * 2 + 5000),
        (TEXT | {"output_reasoning_mtok": 3}, Usage(0, 100, reasoning_tokens=60), 40 * 10 + 60 * 3),
        (CACHED_SOUND, Usage(100, kinds=HEARD), 40 * 2 + 60 * 7),
        (CACHED_SOUND, Usage(100, 0, 30, kinds=HEARD), 30 * 1 + 10 * 2 + 60 * 7),
        (CACHED_SOUND, Usage(100, 0, 50, kinds=HEARD), 40 * 1 + 10 * 3 + 50 * 7),
        pytest.param(SOUND, Usage(50, kinds=HEARD), 50 * 2, id="contradicting counts cost as text"),
        (SOUND, Usage(100, 10, reasoning_tokens=20, kinds=HEARD), 40 * 2 + 60 * 7 + 10 * 10),
    ],
)
def test_each_kind_of_token_has_its_listed_price(prices, usage, cost):
    assert listed(prices).cost(usage, (), 0) / 1000 == cost


@pytest.mark.parametrize(
    ("tariff", "usage", "cost"),
    [
        (own(), Usage(100, 0, 100), 100 * 6),
        (own(is_claude=True), Usage(100, 0, 100), 100 * 6 / 10),
        (own(TIERED), Usage(100, 10, 30, tier=PRIORITY), (70 * 6 + 30 * 3) * 2 + 10 * 20 * 3),
        (own(TIERED, when=rule(prompt_above=0)), Usage(100, tier=PRIORITY), 100 * 8 * 2),
        (own(STEPPED), Usage(1000), 1000 * 6),
        (own(STEPPED), Usage(1001), 1001 * 6 * 2),
        (own(STEPPED, when=rule(prompt_above=1000)), Usage(2000), 2000 * 8),
        (own(STEPPED, when=rule(since="1970-01-01")), Usage(2000), 2000 * 8 * 2),
        (own(listed({"input_mtok": 0, "cache_read_mtok": 0})), Usage(100, 10, 30), 100 * 6 + 10 * 20),
        (own(listed(SOUND | SEARCH)), Usage(100, kinds=HEARD + SEARCHED), 100 * 6 + 2 * 10_000),
        (own(listed(TEXT | SEARCH), input=0, output=0), Usage(100, kinds=SEARCHED), 0),
        (own(listed(TEXT | {"requests_kcount": 5})), Usage(100), 100 * 6),
        (own(), Usage(100, kinds=SEARCHED), 100 * 6),
    ],
)
def test_an_own_price_takes_missing_ratios_and_tool_fees_from_the_list(tariff, usage, cost):
    assert tariff.cost(usage, usage.tier, 0) / 1000 == cost


@pytest.mark.parametrize(
    ("tariff", "usage", "is_exact"),
    [
        (listed(TEXT), Usage(kinds=SEARCHED), False),
        (listed(TEXT | SEARCH), Usage(kinds=HEARD + SEARCHED), True),
        (listed(TEXT), Usage(tier=PRIORITY), False),
        (listed(TEXT), Usage(tier=DEFAULT), True),
        (TIERED, Usage(tier=PRIORITY), True),
        (own(), Usage(kinds=SEARCHED), False),
        (own(listed(TEXT)), Usage(kinds=SEARCHED), False),
        (own(listed(TEXT | SEARCH)), Usage(kinds=SEARCHED), True),
        (own(), Usage(9, 0, 9), True),
        (own(TIERED, is_claude=True), Usage(9, 0, 9), True),
        (own(is_claude=True, when=rule(prompt_above=0, cached=1)), Usage(9, 0, 9), True),
        (own(when=rule(tier="priority")), Usage(9, tier=PRIORITY), True),
        (own(when=rule(prompt_above=0)), Usage(9, tier=PRIORITY), False),
        (own(TIERED), Usage(tier=PRIORITY), True),
        (own(listed(TEXT)), Usage(tier=PRIORITY), False),
    ],
)
def test_a_cost_is_exact_if_no_price_is_guessed(tariff, usage, is_exact):
    assert tariff.is_exact(usage, 0) is is_exact


@pytest.mark.parametrize(
    ("tariff", "prompt", "tier", "kinds", "price"),
    [
        (TIERED, 0, (), (), Price(2, 10)),
        (TIERED, 100, PRIORITY, (), Price(4, 30)),
        (TIERED, 100, FLEX, (), Price(2, 10)),
        (STEPPED, 2000, (), (), Price(4, 10)),
        (listed(TEXT | {"output_reasoning_mtok": 3}), 100, (), (), Price(2, 10)),
        (listed(TEXT | {"output_reasoning_mtok": 40}), 100, (), (), Price(2, 40)),
        (own(cache_write=9), 100, (), ("input_audio_tokens",), Price(6, 20)),
        (own(cache_write=9), 100, (), ("cache_write_tokens",), Price(9, 20)),
    ],
)
def test_the_ceiling_has_the_highest_prices_that_a_request_can_get(tariff, prompt, tier, kinds, price):
    assert tariff.ceiling(prompt, tier, 0, kinds) == price


@pytest.mark.parametrize("remembered", ["ceiling", "rates"])
def test_a_tariff_remembers_the_prices_of_a_limited_number_of_minutes(remembered):
    ask = getattr(listed(TEXT), remembered)
    first = ask(100, (), 0)
    ask(100, (), 60)
    assert ask(100, (), 59) is first
    for minute in range(2, CEILINGS_KEPT_MAX + 1):
        ask(100, (), minute * 60)
    assert ask(100, (), 0) is not first
