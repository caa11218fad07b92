"""An uploaded copy of the named price file hides none of the file's later changes. An own list stays first."""

import json

import pytest
from genai_prices.data import providers as published

from plugins.gateway.providers import price_updates
from tests.closed_port import CLOSED
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.price_kit import listed_at
from tests.waiting import eventually

PRICES = "/api/gateway/prices"
OPENAI = {"openai": {"base_url": f"http://{CLOSED}", "models": ["m"]}}


@pytest.fixture
def file(tmp_path):
    (tmp_path / "prices.json").write_text(json.dumps(listed_at(7), indent=2))
    return tmp_path / "prices.json"


@pytest.fixture(params=["folder", "postgres"])
def site(request, tmp_path):
    is_stored = request.param == "postgres"
    stored = {"use_postgres": True, "postgres_url": request.getfixturevalue("postgres_url")} if is_stored else {}

    def start(file=None, folder="data"):
        (tmp_path / folder).mkdir(exist_ok=True)
        named = {"price_updates": {"file": str(file)}} if file else {}
        return open_house(tmp_path / folder, providers=OPENAI, **stored, **named)

    return start


def price_at(house):
    return house.gateway.current.targets.price_of("openai/m").input


async def price_after_change(house, file, listed):
    file.write_text(json.dumps(listed))
    (await house.http.post(f"{PRICES}/update")).raise_for_status()
    return price_at(house)


def whole_list(usd):
    """Every published model, and the model m."""
    entries = {
        each.id: [{"id": m.id, "match": {"equals": m.id}, "prices": {}} for m in each.models] for each in published
    }
    entries["openai"] += listed_at(usd)[0]["models"]
    return [{"id": name, "api_pattern": "https://nowhere", "models": models} for name, models in entries.items()]


async def test_a_copy_of_the_named_file_follows_the_file(site, file):
    async with site(file) as house:
        file.write_text(json.dumps(listed_at(8), indent=2))
        assert "is a copy" in (await house.http.put(PRICES, json=listed_at(8))).json()["warning"]
        assert price_at(house) == 8
        assert await price_after_change(house, file, listed_at(9)) == 9
    async with site(file) as house:
        assert price_at(house) == 9
    async with site() as house:
        assert price_at(house) == 8


async def test_a_file_that_is_named_after_its_upload_counts_too(site, file):
    async with site() as house:
        await house.http.put(PRICES, json=listed_at(7))
    async with site(file):
        file.write_text(json.dumps(listed_at(8)))
    async with site(file) as house:
        assert price_at(house) == 8


async def test_the_path_tells_a_copy_whose_file_changed_before_it_was_named(site, file):
    async with site() as house:
        await house.http.put(PRICES, json=listed_at(6), params={"path": str(file)})
        assert price_at(house) == 6
    async with site(file) as house:
        assert price_at(house) == 7


@pytest.mark.parametrize(("in_file", "expected"), [(listed_at(7), 7), (whole_list(7), 6)], ids=["copy", "own"])
async def test_a_list_that_an_earlier_release_has_stored_is_a_copy_if_it_has_most_models(site, file, in_file, expected):
    async with site() as house:
        await house.gateway.price_updates.upload("the uploaded file", json.dumps(listed_at(6)).encode())
    file.write_text(json.dumps(in_file))
    async with site(file) as house:
        assert price_at(house) == expected


async def test_an_own_list_stays_first(site, file):
    async with site(file) as house:
        await house.http.put(PRICES, json=listed_at(7))
        await house.http.put(PRICES, json=listed_at(3), params={"path": "/etc/discounts.json"})
        assert await price_after_change(house, file, listed_at(9)) == 3
    async with site(file) as house:
        assert price_at(house) == 3


async def test_no_version_of_the_published_list_hides_the_named_one(site, file):
    async with site() as house:
        assert "downloads do not change" in (await house.http.put(PRICES, json=whole_list(5))).json()["warning"]
    file.write_text(json.dumps(whole_list(7)))
    async with site(file) as house:
        assert price_at(house) == 7
        refused = await house.http.put(PRICES, json=whole_list(6))
        assert refused.status_code == 422
        assert "another version" in refused.text


@pytest.mark.parametrize("site", ["postgres"], indirect=True)
async def test_another_host_reads_the_file_that_was_loaded(site, file, monkeypatch):
    monkeypatch.setattr(price_updates, "FOLLOW_INTERVAL_S", 0.05)
    async with site(file) as one, site(file, "other") as two:
        file.write_text(json.dumps(listed_at(8)))
        await one.http.put(PRICES, json=listed_at(8))
        await eventually(lambda: price_at(two) == 8)
        assert await price_after_change(two, file, listed_at(9)) == 9


async def test_a_copy_of_the_download_hides_no_later_download(site, monkeypatch):
    async def download(settings):
        return "the mirror", json.dumps(listed_at(prices.pop(0))).encode()

    prices = [7, 8]
    monkeypatch.setattr(price_updates, "download", download)
    async with site() as house:
        await house.http.put(PRICES, json=listed_at(7))
        for _ in range(2):
            await house.http.post(f"{PRICES}/update")
    async with site() as house:
        assert price_at(house) == 8
