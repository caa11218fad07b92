"""Budgets as clients meet them, with the spend counted by the provider."""

import pytest
import trio

from host.api import ServiceUnavailable
from tests.plugins.gateway.budgets.kit import all_at_once, ask, metered, row_of
from tests.plugins.gateway.budgets.meter import TOKENS_PER_USD, question
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.keys.limits_kit import outcome
from tests.waiting import eventually


@pytest.mark.parametrize("use_postgres", [False, True])
@pytest.mark.parametrize("limit", [{}, {"max_tokens": None, "tokens": 9000}], ids=["max_tokens", "no limit"])
async def test_parallel_requests_exceed_a_budget_by_less_than_one(tmp_path, postgres_url, meter, use_postgres, limit):
    async with metered(tmp_path, meter, use_postgres=use_postgres, postgres_url=postgres_url) as house:
        key = await make(house, "many", budget_usd=0.35)
        outcomes = await all_at_once(house, [(key, question("many", seconds=0.05, **limit))] * 60)
        assert outcomes == {"answered": 4, "insufficient_quota": 56}
        assert (await row_of(house, "many"))["spent_usd"] == meter.tokens["many"] / TOKENS_PER_USD == 0.4


async def test_keys_of_a_team_share_its_budget(tmp_path, meter):
    async with metered(tmp_path, meter, teams={"crew": {"budget_usd": 0.25}}) as house:
        keys = [await make(house, f"key{number}", team="crew", budget_usd=5) for number in range(10)]
        outcomes = await all_at_once(house, [(key, question("crew", seconds=0.05)) for key in keys * 3])
        assert outcomes == {"answered": 3, "insufficient_quota": 27}


async def test_request_that_only_waits_for_others_may_retry(tmp_path, meter):
    async with metered(tmp_path, meter, wait=0) as house, trio.open_nursery() as nursery:
        key = await make(house, "ann", budget_usd=0.1)
        meter.is_open.clear()
        nursery.start_soon(ask, house, key, question("ann", tokens=1))
        await eventually(lambda: meter.requests["ann"] == 1)
        refused = await ask(house, key, question("ann", tokens=1))
        assert (refused.status_code, outcome(refused)) == (429, "budget_reserved")
        assert int(refused.headers["retry-after"]) > 0
        assert "x-should-retry" not in refused.headers
        meter.is_open.set()
        await house.settled()
        assert outcome(await ask(house, key, question("ann", tokens=1))) == "answered"


async def test_key_limits_its_parallel_requests(tmp_path, meter):
    async with metered(tmp_path, meter, wait=0) as house, trio.open_nursery() as nursery:
        key = await make(house, "ann", parallel_requests_max=2)
        meter.is_open.clear()
        for _ in range(2):
            nursery.start_soon(ask, house, key, question("ann"))
        await eventually(lambda: meter.requests["ann"] == 2)
        refused = await ask(house, key, question("ann"))
        assert (outcome(refused), refused.headers["retry-after"]) == ("rate_limit_exceeded", "2")
        meter.is_open.set()
        await house.settled()
        assert outcome(await ask(house, key, question("ann"))) == "answered"


async def test_abandoned_requests_are_billed_until_the_budget_ends_them(tmp_path, meter):
    async with metered(tmp_path, meter) as house:
        key = await make(house, "ann", budget_usd=0.15)
        meter.is_open.clear()
        body = question("ann", words=4000, max_tokens=1)
        for number in range(1, 4):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(ask, house, key, body)
                await eventually(lambda number=number: meter.requests["ann"] == number)
                nursery.cancel_scope.cancel()
            await house.settled()
        assert outcome(await ask(house, key, body)) == "insufficient_quota"


async def test_client_that_leaves_while_it_waits_keeps_nothing_reserved(tmp_path, meter):
    async with metered(tmp_path, meter) as house:
        key = await make(house, "ann", parallel_requests_max=1, budget_usd=5)
        meter.is_open.clear()
        async with trio.open_nursery() as nursery:
            for _ in range(5):
                nursery.start_soon(ask, house, key, question("ann"))
            await eventually(lambda: house.gateway.telemetry.in_flight == 5 and meter.requests["ann"] == 1)
            nursery.cancel_scope.cancel()
        await house.settled()
        meter.is_open.set()
        assert outcome(await ask(house, key, question("ann"))) == "answered"


@pytest.mark.parametrize("method", ["DELETE", "PATCH"])
async def test_team_pays_for_a_request_whose_key_leaves_it_meanwhile(tmp_path, meter, method):
    async with metered(tmp_path, meter, teams={"crew": {"budget_usd": 0.1}}) as house:
        first, second = [await make(house, name, team="crew") for name in ("first", "second")]
        meter.is_open.clear()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(ask, house, first, question("crew"))
            await eventually(lambda: meter.requests["crew"] == 1)
            change = {"team": ""} if method == "PATCH" else None
            (await house.http.request(method, "/api/gateway/keys/first", json=change)).raise_for_status()
            meter.is_open.set()
        assert outcome(await ask(house, second, question("crew"))) == "insufficient_quota"


async def test_spend_counts_when_the_period_is_changed_and_a_lower_budget_holds_at_once(tmp_path, meter):
    async with metered(tmp_path, meter) as house:
        key = await make(house, "ann", budget_usd=100)
        assert await all_at_once(house, [(key, question("ann"))] * 10) == {"answered": 10}
        changed = await house.http.patch("/api/gateway/keys/ann", json={"budget_usd": 1, "budget_period": "total"})
        changed.raise_for_status()
        assert outcome(await ask(house, key, question("ann"))) == "insufficient_quota"


async def test_without_postgres_only_keys_without_a_budget_are_served(tmp_path, postgres_url, meter, monkeypatch):
    async def refuse(*_):
        raise ServiceUnavailable("away")

    async with metered(tmp_path, meter, use_postgres=True, postgres_url=postgres_url) as house:
        limited, free = await make(house, "limited", budget_usd=5), await make(house, "free")
        with monkeypatch.context() as patch:
            patch.setattr("plugins.gateway.budgets.postgres_book.PostgresBook.settle", refuse)
            assert outcome(await ask(house, limited, question("limited"))) == "limits_unavailable"
            assert outcome(await ask(house, free, question("free"))) == "answered"
        await house.settled()
        assert (await row_of(house, "free"))["spent_usd"] == 0.1
        lines = (await house.http.get("/api/gateway/usage")).json()["lines"]
        assert [(line["key"], line["cost_usd"]) for line in lines] == [("free", 0.1)]


async def test_shadow_takes_no_room_from_the_real_request(tmp_path, meter):
    models = {"copied": {"targets": ["simulated/echo"], "shadow": "meter/m"}}
    async with metered(tmp_path, meter, wait=0, models=models) as house:
        meter.is_open.clear()
        for name, budget_usd in (("poor", 0.05), ("rich", 5)):
            key = await make(house, name, budget_usd=budget_usd)
            for words in (1, 2):
                body = question(name, words=words) | {"model": "copied", "temperature": 0}
                assert outcome(await ask(house, key, body)) == "answered"
        await eventually(lambda: meter.requests["rich"] == 2)
        assert meter.requests["poor"] == 0


async def test_background_response_waits_for_its_turn(tmp_path, meter):
    async with metered(tmp_path, meter, wait=0) as house, trio.open_nursery() as nursery:
        key = await make(house, "ann", parallel_requests_max=1)
        meter.is_open.clear()
        nursery.start_soon(ask, house, key, question("ann"))
        await eventually(lambda: meter.requests["ann"] == 1)
        body, headers = {"model": "simulated/echo", "input": "hi", "background": True}, {"x-api-key": key}
        response = (await house.http.post("/v1/responses", json=body, headers=headers)).json()
        assert outcome(await ask(house, key, question("ann"))) == "rate_limit_exceeded"
        meter.is_open.set()
        while response["status"] in ("queued", "in_progress"):
            response = (await house.http.get(f"/v1/responses/{response['id']}", headers=headers)).json()
        assert response["status"] == "completed"


async def test_clean_stop_writes_the_last_bills_and_gives_all_holds_back(tmp_path, postgres_url, meter, monkeypatch):
    monkeypatch.setattr("plugins.gateway.budgets.reservations.TICK_S", 3600)
    async with metered(tmp_path, meter, use_postgres=True, postgres_url=postgres_url) as house:
        key = await make(house, "ann", budget_usd=100)
        for _ in range(20):
            assert outcome(await ask(house, key, question("ann"))) == "answered"
    async with metered(tmp_path, meter, use_postgres=True, postgres_url=postgres_url) as house:
        row = await row_of(house, "ann")
    assert (row["spent_usd"], row["unsettled_usd"]) == (2, 0)
