"""Budgets per customer. Each question costs ten cents."""

import gc
import json
from contextlib import asynccontextmanager

import pytest
import trio

from host.api import ServiceUnavailable
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.budgets.pruning import prune_customers
from plugins.gateway.budgets.tenants import customer_tenant
from plugins.gateway.config.sub_budgets import Budget, CustomerBudgets
from plugins.gateway.keys.clashes import with_twins
from plugins.gateway.keys.key import Key
from tests.plugins.gateway.budgets.kit import all_at_once, ask, metered
from tests.plugins.gateway.budgets.meter import PRICE, question
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.keys.limits_kit import outcome
from tests.waiting import eventually

SPENT = "insufficient_quota"
APP = "/api/gateway/keys/app"


@pytest.fixture(params=["memory", "postgres"])
def site(request, tmp_path, meter):
    """Gives the host, and the secret of its key `app` with these limits."""
    storage = {}
    if request.param == "postgres":
        storage = {"use_postgres": True, "postgres_url": request.getfixturevalue("postgres_url")}

    @asynccontextmanager
    async def opened(config=None, **limits):
        async with metered(tmp_path, meter, **storage, **(config or {})) as house:
            yield house, await make(house, "app", **limits)

    return opened


async def answers_until_spent(house, key, customer, most=6):
    for count in range(most):
        if (found := outcome(await ask(house, key, question(customer)))) != "answered":
            assert found == SPENT
            return count
    return most


async def edit(house, **change):
    (await house.http.patch(APP, json=change)).raise_for_status()


async def balance(house, key, customer):
    return (await house.http.get("/v1/balance", params={"customer": customer}, headers={"x-api-key": key})).json()


async def test_each_customer_has_the_default_or_an_exception(site):
    long_name = "x" * 300
    exceptions = {"big": 0.4, long_name: "0.1/day", "blocked": 0, "staff": "unlimited"}
    async with site(customer_budget_usd=0.2, customer_exceptions=exceptions) as (house, key):
        wanted = {"ann": 2, "bob": 2, "": 2, "big": 4, long_name: 1, "blocked": 0, "staff": 6}
        assert {name: await answers_until_spent(house, key, name) for name in wanted} == wanted
        refusal = await ask(house, key, question("ann"))
        assert refusal.json()["error"]["message"].startswith("The customer 'ann' of this key has used up its budget.")
        other = await make(house, "other", customer_budget_usd=0.1)
        assert await answers_until_spent(house, other, "ann") == 1


async def test_requests_at_once_exceed_no_customers_budget_by_more_than_one(site, meter):
    async with site(customer_budget_usd=0.25, budget_usd=100) as (house, key):
        names = [f"c{number}" for number in range(8)]
        outcomes = await all_at_once(house, [(key, question(name, seconds=0.02)) for name in names * 8])
    assert outcomes == {"answered": 24, SPENT: 40}
    assert meter.requests == dict.fromkeys(names, 3)


async def test_spend_from_before_the_budget_counts_also_after_a_break_and_in_a_new_period(site):
    async with site() as (house, key):
        for customer in ("ann", "ann", ""):
            assert await answers_until_spent(house, key, customer, 1) == 1
        await edit(house, customer_budget_usd=0.3)
        assert [await answers_until_spent(house, key, name) for name in ("ann", "", "bob")] == [1, 2, 3]
        await edit(house, customer_budget_usd=None)
        assert await answers_until_spent(house, key, "ann", 2) == 2
        for period, usd in (("month", 0.6), ("week", 0.7), ("day", 0.8), ("total", 0.9), ("month", 1.0)):
            await edit(house, customer_budget_usd=usd, customer_budget_period=period)
            assert await answers_until_spent(house, key, "ann") == 1, period


async def test_exceptions_without_a_default_reserve_only_for_their_customers(site):
    async with site(customer_exceptions={"ann": 0.1}) as (house, key):
        assert [await answers_until_spent(house, key, name) for name in ("ann", "bob", "")] == [1, 6, 6]
        assert "customer" not in await balance(house, key, "bob")
        for body, code in (
            ({"model": "meter/unknown"}, "model_without_price"),
            ({"models": ["x"]}, "model_not_allowed"),
        ):
            assert outcome(await ask(house, key, question("ann") | body)) == code


async def test_the_balance_shows_a_customer_and_the_least_that_is_left(site):
    async with site(customer_budget_usd=0.5, budget_usd=10) as (house, key):
        await ask(house, key, question("änn & co"))
        found = await balance(house, key, "änn & co")
    assert (found["remaining_usd"], found["key"]["remaining_usd"]) == (0.4, 9.9)
    assert (found["customer"]["name"], found["customer"]["spent_usd"]) == ("änn & co", 0.1)


@pytest.mark.parametrize(
    ("change", "wanted"),
    [
        ({"customer_exceptions": {"ann": 5}}, "answered"),
        ({"customer_budget_usd": None}, "answered"),
        (None, "invalid_api_key"),
    ],
)
async def test_a_waiting_request_follows_an_edit(site, meter, change, wanted):
    async with site(customer_budget_usd=0.05) as (house, key), trio.open_nursery() as nursery:
        outcomes = []

        async def send():
            outcomes.append(outcome(await ask(house, key, question("ann"))))

        meter.is_open.clear()
        for _ in range(2):
            nursery.start_soon(send)
        await eventually(lambda: meter.requests["ann"] == 1 and house.gateway.keys.budgets.waiting_count == 1)
        await (edit(house, **change) if change else house.http.delete(APP))
        await eventually(lambda: not house.gateway.keys.budgets.waiting_count)
        meter.is_open.set()
    assert sorted(outcomes) == ["answered", wanted]


async def test_a_spent_customer_whom_the_process_has_forgotten_gets_the_free_target(site):
    config = {"models": {"g": ["meter/m", "meter/free"]}, "prices": {"free": {"input": 0, "output": 0}}}
    async with site(config, customer_budget_usd=0.1) as (house, key):
        targets = []
        for _ in range(2):
            targets.append((await ask(house, key, question("ann") | {"model": "g"})).headers["x-quartet-model"])
            await edit(house, customer_exceptions={"other": len(targets)})
    assert targets == ["m", "free"]


async def test_a_customer_does_not_wait_in_the_flight_of_another_but_shares_its_cached_answer(site, meter):
    same = {"temperature": 0}
    async with site(customer_budget_usd=0.05, customer_exceptions={"blocked": 0}) as (house, key):
        outcomes = {}

        async def send(name, body):
            outcomes[name] = outcome(await ask(house, key, body))

        meter.is_open.clear()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(send, "first", question("ann"))
            await eventually(lambda: meter.requests["ann"])
            nursery.start_soon(send, "waiting", question("ann") | same)
            await eventually(lambda: house.gateway.keys.budgets.waiting_count)
            nursery.start_soon(send, "bob", question("bob") | same)
            await eventually(lambda: meter.requests["bob"])
            meter.is_open.set()
        await send("blocked", question("blocked") | same)
    assert outcomes == {"first": "answered", "waiting": SPENT, "bob": "answered", "blocked": "answered"}
    assert meter.requests == {"ann": 1, "bob": 1}


async def test_a_background_response_of_a_spent_customer_is_refused_at_once(site):
    async with site(customer_budget_usd=0.1) as (house, key):
        await ask(house, key, question("ann"))
        await edit(house, customer_budget_period="total")
        body = {"model": "meter/m", "input": "hi", "background": True, "user": "ann"}
        assert outcome(await house.http.post("/v1/responses", json=body, headers={"x-api-key": key})) == SPENT


async def test_a_shadow_counts_for_its_customer(site, meter):
    config = {"models": {"g": {"targets": ["meter/m"], "shadow": "meter/n"}}, "prices": {"n": PRICE}}
    async with site(config, customer_budget_usd=5) as (house, key):
        await ask(house, key, question("ann") | {"model": "g"})
        with trio.fail_after(30):
            while (await balance(house, key, "ann"))["customer"]["spent_usd"] != 0.2:  # noqa: ASYNC110
                await trio.sleep(0.01)


async def test_a_batch_fails_only_the_lines_beyond_a_customers_budget(site, meter):
    lines = (
        {"custom_id": str(number), "method": "POST", "url": "/v1/chat/completions", "body": question(name)}
        for number, name in enumerate(["ann"] * 5 + ["bob"])
    )
    async with site(customer_budget_usd=0.2) as (house, key):
        headers, files = {"x-api-key": key}, {"file": ("in.jsonl", "\n".join(map(json.dumps, lines)))}
        file = (await house.http.post("/v1/files", data={"purpose": "batch"}, files=files, headers=headers)).json()
        wanted = {"input_file_id": file["id"], "endpoint": "/v1/chat/completions", "completion_window": "24h"}
        batch = (await house.http.post("/v1/batches", json=wanted, headers=headers)).json()
        with trio.fail_after(60):
            while batch["status"] != "completed":
                await trio.sleep(0.02)
                batch = (await house.http.get(f"/v1/batches/{batch['id']}", headers=headers)).json()
    assert (batch["request_counts"]["failed"], meter.requests) == (3, {"ann": 2, "bob": 1})


def test_twins_give_each_customer_the_stricter_budget():
    def key(default, **exceptions):
        return Key("app", customer_budgets=CustomerBudgets(default, exceptions))

    both = with_twins(key(Budget(5, "day"), a=9.0, b="unlimited"), [key(Budget(), a="20/week", c=1.0)]).customer_budgets
    assert [both.of(name) for name in "abcd"] == [(9, "week"), (None, "day"), (1, "month"), (5, "day")]


async def test_without_the_book_only_customers_with_a_budget_are_refused(site, monkeypatch):
    async def fail(*_):
        raise ServiceUnavailable("away")

    async with site(customer_exceptions={"ann": 5}) as (house, key):
        monkeypatch.setattr(house.gateway.keys.book, "settle", fail)
        outcomes = [outcome(await ask(house, key, question(name))) for name in ("ann", "bob")]
        monkeypatch.undo()
    assert outcomes == ["limits_unavailable", "answered"]


async def test_past_customers_leave_no_memory_no_hold_and_one_row(tmp_path, meter, postgres_url, monkeypatch):
    monkeypatch.setattr("plugins.gateway.keys.subaccounts._RECENT_MAX", 5)
    async with metered(tmp_path, meter, use_postgres=True, postgres_url=postgres_url) as house:
        key, keys, postgres = (
            await make(house, "app", customer_budget_usd=50),
            house.gateway.keys,
            house.gateway.ctx.postgres,
        )
        tenants = [customer_tenant("app", f"c{number}") for number in range(40)]
        await all_at_once(house, [(key, question(f"c{number}")) for number in range(40)])

        def has_few_accounts():
            gc.collect()
            return sum(house.gateway.admission.account_named(tenant) is not None for tenant in tenants) <= 5

        await eventually(has_few_accounts)
        await keys.budgets.flush()
        assert not await postgres.fetch_all("SELECT FROM gateway.holds WHERE tenant = ANY(%s)", (tenants,))
        assert {tenant for tenant, _ in (await keys.book.read_spend()).spent} == {"app"}
        old = (tenants[0], period_of("month") - 2)
        await postgres.execute("INSERT INTO gateway.spent VALUES (%s, 'month', %s, 1)", old)
        await prune_customers(postgres)
        rows = await postgres.fetch_all("SELECT tenant FROM gateway.spent WHERE tenant <> 'app'")
    assert sorted(tenant for (tenant,) in rows) == sorted(tenants)


async def test_the_list_of_exceptions_has_pages_and_the_spend_of_unlimited_customers(site):
    exceptions = {"staff": "unlimited", "<b>": "1/week", "": 2}
    async with site(customer_budget_usd=1, customer_exceptions=exceptions) as (house, key):

        async def spend_of(**query):
            found = (await house.http.get(f"{APP}/customers", params=query)).json()
            return {each["name"]: each["spent_usd"] for each in found["customers"]}, found["next"]

        for spent in (0.1, 0.2):
            for name in ("staff", "<b>", "ann"):
                await ask(house, key, question(name))
            assert await spend_of(limit=2) == ({"": 0, "<b>": spent}, "<b>")
            assert await spend_of(after="<b>") == ({"staff": spent}, None)
            assert await spend_of(customer="ann") == ({"ann": spent}, None)
        page = (await house.http.get("/gateway/keys/app/customers")).text
    assert "<bdi>&lt;b&gt;</bdi>" in page


async def test_one_exception_changes_alone_and_conflicts_alone(site):
    async with site(customer_exceptions={"a": 1, "b": 2, "c": 3}) as (house, _):

        async def changed(mine, **shown):
            answer = await house.http.patch(APP, json={"customer_exceptions": mine, "shown": shown})
            return answer.json().get("customer_exceptions", answer.json().get("conflicts", answer.status_code))

        assert await changed({" d ": "4.50/day", "a": None}) == {"b": 2, "c": 3, "d": "4.5/day"}
        assert await changed({"b": 5}, customer_exceptions={"b": 2, "c": 9}) == {"b": 5, "c": 3, "d": "4.5/day"}
        conflict = {"field": "customer_exceptions", "shown": {"c": None}, "mine": {"c": 7}, "stored": {"c": 3}}
        assert await changed({"c": 7, "e": 1}, customer_exceptions={}) == [conflict]
        for bad in (-1, True, "many", "nan", "1/year", [1], 10**400):
            assert await changed({"x": bad}) == 422, bad
        assert await changed({"x": 1, " x": 2}) == 422
        assert await changed(None) == {}
