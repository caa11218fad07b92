"""An operator's price list changes only the prices that it names, and each of its mistakes is refused or reported."""

import json
import time

import pytest
from genai_prices.data import providers as installed

from plugins.gateway.core.usage import Usage
from plugins.gateway.providers.price_list import PriceList, read_price_list
from tests.plugins.gateway.kit import open_house

PRICES = "/api/gateway/prices"
LISTED = {"input_mtok": 4, "output_mtok": 20, "cache_read_mtok": 1, "web_searches_kcount": 10}
BOTH = {"input_mtok": 2, "output_mtok": 2}
LATER = {"start_date": "2999-01-01"}
KNOWN = "claude-sonnet-4-5"


def listing(prices, name="m", **more):
    return [{"id": "anthropic", "models": [{"id": name, "match": {"equals": name}, "prices": prices, **more}]}]


def tariff_of(own):
    published = [listing(LISTED)[0] | {"api_pattern": "published"}]
    lists = [read_price_list(json.dumps(each).encode()) for each in (listing(own), published)]
    return PriceList(*lists).tariff("anthropic", "m")


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        ({"input_mtok": 2}, (2, 20, 0.5)),
        ({"output_mtok": 7}, (4, 7, 1)),
        ({"cache_read_mtok": 3}, (4, 20, 3)),
        ({}, (4, 20, 1)),
        ([], (4, 20, 1)),
        ({"input_mtok": 2, "output_mtok": 0, "cache_read_mtok": 2}, (2, 0, 2)),
        ({"input_mtok": 0}, (0, 0, 0)),
        ({"audio_hours": 1}, (0, 0, None)),
        ([{"constraint": LATER, "prices": BOTH}], (4, 20, 1)),
        ([{"constraint": {"start_date": "2020-01-01"}, "prices": BOTH}], (2, 2, 0.5)),
    ],
)
def test_what_an_entry_leaves_out_keeps_its_listed_price(own, expected):
    price = tariff_of(own).rates(0, (), time.time())
    assert (price.input, price.output, price.cached) == expected


def test_fees_and_media_are_billed_beside_the_prices_of_the_next_list():
    usage = Usage(1000, kinds=(("input_audio_tokens", 1000), ("web_searches", 1)))
    assert tariff_of({"input_audio_mtok": 7}).cost(usage, (), time.time()) == (7000 + 10_000) * 1000


def test_every_installed_provider_counts_as_published():
    assert [each.id for each in installed if not each.api_pattern] == []


async def test_mistakes_in_a_list_are_refused_or_reported_by_name(tmp_path):
    refused = {
        "constraints": listing([{"prices": BOTH}, {"constraints": LATER, "prices": BOTH}]),
        "end_date": listing([{"constraint": LATER | {"end_date": "2999-02-01"}, "prices": BOTH}]),
        "m.constraint": listing(BOTH, constraint=LATER),
        "price_variant": listing(BOTH, price_variant=[]),
        "tiers.0.end": listing({"input_mtok": {"base": 1, "tiers": [{"start": 5, "end": 9, "price": 2}]}}),
        "anthropic twice": listing(BOTH) + listing(BOTH, "other"),
    }
    wide = {"id": "all", "match": {"starts_with": "m"}, "prices": BOTH}
    reported = {
        "no wildcard": listing(BOTH, KNOWN, match={"starts_with": "claude-sonnet-*"}),
        "Leave out anthropic/": listing(BOTH, KNOWN, match={"equals": f"anthropic/{KNOWN}"}),
        "Check its spelling": listing(BOTH, KNOWN, match={"equals": "claude-sonet-4-5"}),
        "Move this entry up": [{"id": "anthropic", "models": [wide, *listing(BOTH)[0]["models"]]}],
        "output tokens are free": listing({"input_mtok": 2}),
        "outside their constraint": listing([{"constraint": LATER, "prices": BOTH}]),
        "m.comment is ignored": listing(BOTH, comment="our discount"),
    }
    async with open_house(tmp_path) as house:
        for words, content in refused.items():
            answer = await house.http.put(PRICES, json=content)
            assert (answer.status_code, words in answer.text) == (422, True), answer.text
        repeated = json.dumps(listing({"input_mtok": 2, "output_mtok": 9})).replace("output_mtok", "input_mtok")
        answer = await house.http.put(PRICES, content=repeated, headers={"content-type": "application/json"})
        assert (answer.status_code, "input_mtok twice" in answer.text) == (422, True)
        for words, content in reported.items():
            assert words in (await house.http.put(PRICES, json=content)).json()["warning"]
        for content in (listing(BOTH), listing({"input_mtok": 2}, KNOWN)):
            assert set((await house.http.put(PRICES, json=content)).json()) == {"lists", "models_without_price"}


def test_the_refusal_of_an_unknown_provider_says_where_its_prices_belong() -> None:
    with pytest.raises(ValueError, match=r"not 'mine'.* plugins\.gateway\.prices"):
        read_price_list(b'[{"id": "mine", "models": []}]')
