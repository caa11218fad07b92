"""The review reads the price lists that a start would use, and notes each price of an unusual size."""

import json

import pytest

from plugins.gateway.providers.list_checks import unusual_prices
from tests.closed_port import CLOSED
from tests.host.review.kit import check, reload, site_with, started, write
from tests.plugins.gateway.kit import admin_client
from tests.plugins.gateway.price_kit import listed_at

PRICES = "/api/gateway/prices"
PER_TOKEN = "looks like the price of one token"


def gateway(folder, postgres_url="embedded", **keys):
    providers = {"openai": {"base_url": f"http://{CLOSED}", "models": ["m"]}}
    section = {"use_postgres": False, "providers_from_environment": False, "providers": providers, **keys}
    return write(folder, site_with(folder, gateway=section) | {"postgres": {"url": postgres_url}})


def price_in(application):
    return application.supervisor.units["gateway"].run.card.figures.__self__.current.targets.price_of("openai/m").input


async def upload(path, usd):
    async with started(path) as application, admin_client(application) as http:
        return (await http.put(PRICES, json=listed_at(usd))).raise_for_status().json()


async def test_each_reload_reads_the_named_file_and_refuses_a_broken_one(tmp_path):
    file = tmp_path / "prices.json"
    file.write_text(json.dumps(listed_at(7)))
    path = gateway(tmp_path, price_updates={"file": str(file)})
    assert (await check(path)).lines == []
    async with started(path) as application:
        run = application.supervisor.units["gateway"].run
        assert price_in(application) == 7
        file.write_text(json.dumps(listed_at(8)))
        await reload(application)
        assert price_in(application) == 8
        file.write_text(json.dumps(listed_at(9)).replace("input_mtok", "inptu_mtok"))
        verdict = await reload(application)
        assert (verdict.is_refused, "inptu_mtok" in verdict.text, price_in(application)) == (True, True, 8)
        gateway(tmp_path)
        await reload(application)
        assert price_in(application) == 0
        assert application.supervisor.units["gateway"].run is run


@pytest.mark.parametrize(
    ("price", "place"),
    [
        ({"input": 2.5e-6, "output": 10}, "input"),
        ({"input": 150, "output": 0.0006}, "output"),
        ({"input": 2, "output": 10, "cache_write_1h": 4e-6}, "cache_write_1h"),
        ({"input": 2, "output": 10, "when": [{"tier": "flex", "input": 1e-6, "output": 5}]}, "when"),
    ],
)
async def test_a_price_per_token_in_the_configuration_gets_a_note(tmp_path, price, place):
    verdict = await check(gateway(tmp_path, prices={"m": price}))
    [line] = verdict.lines
    assert (verdict.is_refused, PER_TOKEN in line, place in line) == (False, True, True)


async def test_a_price_that_is_a_million_times_the_usual_gets_a_note(tmp_path):
    # The import from LiteLLM writes this for a price per million where LiteLLM wants one per token.
    assert "far above" in (await check(gateway(tmp_path, prices={"m": {"input": 3e6, "output": 1}}))).text


async def test_free_cheap_and_dear_prices_get_no_note(tmp_path):
    from genai_prices.data import providers

    prices = {"m": {"input": 0.002, "output": 600, "cached": 0}}
    assert (await check(gateway(tmp_path, prices=prices))).lines == []
    assert list(unusual_prices(providers)) == []


@pytest.mark.parametrize(
    "listed",
    [
        listed_at(2e-6),
        listed_at({"base": 2, "tiers": [{"start": 10, "price": 4e-6}]}),
        listed_at(2, price_variants=[{"when": {"speed": "fast"}, "prices": {"input_mtok": 4e-6}}]),
        [listed_at(2e-6)[0] | {"api_pattern": "published"}],
    ],
)
async def test_a_price_per_token_in_the_named_file_gets_a_note(tmp_path, listed):
    file = tmp_path / "prices.json"
    file.write_text(json.dumps(listed))
    [line] = (await check(gateway(tmp_path, price_updates={"file": str(file)}))).lines
    assert PER_TOKEN in line


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_the_review_knows_an_uploaded_list_and_its_store(tmp_path, postgres_url, use_postgres):
    (tmp_path / "url").write_text(postgres_url)
    url = {"file": str(tmp_path / "url")}
    path = gateway(tmp_path, url, use_postgres=use_postgres)
    assert PER_TOKEN in (await upload(path, 2e-6))["warning"]
    assert PER_TOKEN in (await check(path)).text
    path = gateway(tmp_path, url, use_postgres=not use_postgres)
    assert "is out of use" in (await check(path)).text
    await upload(path, 2)
    assert "price" not in (await check(path)).text.replace(str(tmp_path), "")
