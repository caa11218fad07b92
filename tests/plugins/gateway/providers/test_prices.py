"""What a model costs: the published price, unless the configuration has another."""

from pathlib import Path

from plugins.gateway.core.usage import Usage
from plugins.gateway.providers.published_prices import published_price
from tests.plugins.gateway.kit import open_house


async def test_a_known_model_has_its_published_price_and_the_configuration_overrides_it(tmp_path: Path) -> None:
    providers = {"openai": {"base_url": "http://127.0.0.1:9/v1"}, "mine": {"base_url": "http://127.0.0.1:9/v1"}}
    prices = {"openai/gpt-4o": {"input": 7}}
    async with open_house(tmp_path, providers=providers, prices=prices) as house:
        price_of = {name: house.gateway.current.targets.target(name).price for name in ("openai/gpt-4o", "mine/gpt-4o")}
        mini = house.gateway.current.targets.target("openai/gpt-4o-mini").price
    assert price_of["openai/gpt-4o"].input == 7
    assert not price_of["mine/gpt-4o"].is_known, "whose model it is cannot be told"
    assert mini.cached is not None
    assert 0 < mini.cached < mini.input < mini.output


def test_writing_to_the_prompt_cache_has_its_own_price() -> None:
    price = published_price("anthropic", "claude-sonnet-4-5")
    assert price is not None
    assert price.nano_usd(Usage(1000, written_tokens=1000)) == 1.25 * price.nano_usd(Usage(1000))


def test_what_is_not_sold_by_tokens_has_no_price() -> None:
    assert published_price("openai", "whisper-1") is None
    assert published_price("openai", "no-such-model") is None
    assert published_price("", "gpt-4o") is None
