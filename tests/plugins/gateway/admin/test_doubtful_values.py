"""A value of a key, a team or a report that is probably a mistake is refused, corrected or reported."""

import pytest
from structlog.testing import capture_logs

from plugins.gateway import quartet_reconfigure
from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.kit import open_house

API = "/api/gateway"


@pytest.fixture
async def house(tmp_path):
    async with open_house(tmp_path) as opened:
        yield opened


async def test_true_is_no_number(house):
    await make(house, "ann")
    answers = [
        await house.http.post(f"{API}/keys", json={"name": "bob", "budget_usd": True}),
        await house.http.patch(f"{API}/keys/ann", json={"requests_per_minute": True}),
        await house.http.put(f"{API}/teams/all", json={"budget_usd": False}),
        await house.http.post(f"{API}/keys/ann/settle", json={"usd": True}),
        await house.http.post(f"{API}/simulated/simulated/fault", json={"kind": "refuse", "share": True}),
        await house.http.post(f"{API}/proof", json={"seconds": True}),
    ]
    assert [(answer.status_code, "not true or false" in answer.text) for answer in answers] == [(422, True)] * 6


async def test_a_key_that_cannot_work_comes_with_a_warning(house):
    made = await house.http.post(f"{API}/keys", json={"name": "ann", "models": [""], "expires": "2020-01-01"})
    assert "the empty name matches nothing" in made.json()["warning"]
    assert "last day was 2020-01-01" in made.json()["warning"]
    assert '<td class="wraps">none</td>' in (await house.http.get("/gateway/keys")).text
    repaired = await house.http.patch(f"{API}/keys/ann", json={"models": ["simulated/*"], "expires": "2999-01-01"})
    assert "warning" not in repaired.json()


async def test_filters_find_a_name_that_was_pasted_with_a_space(house):
    await ask(house, await make(house, "ann"))
    await house.settled()
    assert (await house.http.get(f"{API}/spend", params={"key": "ann "})).json()["total"]["requests"] == 1
    assert len((await house.http.get(f"{API}/requests", params={"key": " ann"})).json()["requests"]) == 1


@pytest.mark.parametrize(
    ("theirs", "mine", "conflicts"),
    [
        ({"budget_period": "day"}, {"budget_usd": 70}, ["budget_period"]),
        ({"budget_usd": 70}, {"budget_period": "day"}, ["budget_usd"]),
        ({"budget_period": "day"}, {"budget_usd": 70, "budget_period": "day"}, []),
        ({"budget_period": "day"}, {"budget_usd": None}, []),
        ({"budget_period": "day"}, {"budget_usd": 10, "requests_per_minute": 5}, []),
    ],
)
async def test_an_amount_and_its_period_are_one_limit(house, theirs, mine, conflicts):
    shown = {"budget_usd": 10, "budget_period": "week"}
    await make(house, "ann", **shown)
    await house.http.patch(f"{API}/keys/ann", json=theirs)
    answer = await house.http.patch(f"{API}/keys/ann", json=mine | {"shown": shown})
    assert answer.status_code == (409 if conflicts else 200)
    assert [each["field"] for each in answer.json().get("conflicts", [])] == conflicts


async def test_a_reload_that_deletes_the_keys_in_memory_names_them(house):
    await make(house, "ann")
    gateway = house.gateway
    with capture_logs() as logs:
        assert quartet_reconfigure(gateway.ctx, gateway, gateway.settings)
        assert not quartet_reconfigure(gateway.ctx, gateway, gateway.settings.model_copy(update={"demo": False}))
    assert [each["keys"] for each in logs if "deletes" in each["event"]] == [["ann"]]
