"""The budgets of customers and members hold on several processes, with lost answers and through kills."""

import os
import signal
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from random import Random

import httpx
import pytest
import trio

from host.testing import host_process
from plugins.gateway.budgets.estimates import Payer
from plugins.gateway.budgets.ledger import Ledger, line_of
from plugins.gateway.budgets.postgres_book import PostgresBook
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.config.sub_budgets import Budget, CustomerBudgets
from plugins.gateway.core.errors import ApiError
from plugins.gateway.keys.key import Key
from plugins.gateway.keys.subaccounts import Subaccounts
from tests.host.sign_in.kit import proxy_sets
from tests.plugins.gateway.budgets.kit import Unreliable
from tests.plugins.gateway.budgets.meter import question
from tests.plugins.gateway.keys.people_kit import ADA, ROOT
from tests.plugins.gateway.kit import open_house

CUSTOMERS = [f"c{number}" for number in range(12)]
BUDGET = 600
COST_MAX = 200
_BOOKED = "SELECT nano_usd FROM gateway.spent WHERE starts_with(tenant, 'customer:') AND kind = 'total'"


async def use_up(book, spent, lot):
    """One process. It remembers few customers, so its accounts come and go."""
    key = Key("app", customer_budgets=CustomerBudgets(Budget(BUDGET / 1e9, "total"), {}))
    subaccounts = Subaccounts(lambda _: key, {})
    subaccounts.link(key, "", "")
    unreliable = Unreliable(book, lot)
    budgets = Budgets(unreliable, Ledger(None, None), subaccounts.named)

    async def client():
        left = list(CUSTOMERS)
        while left:
            customer, most = lot.choice(left), lot.choice((20, COST_MAX))
            _, account = key.payers(customer)
            try:
                reservation = await budgets.reserve([account], most)
            except ApiError as error:
                if error.code == "insufficient_quota":
                    left.remove(customer)
                continue
            cost = lot.choice((most, lot.randint(0, most)))
            spent[customer] += cost
            assert spent[customer] < BUDGET + COST_MAX
            await trio.sleep(lot.random() * 0.004)
            budgets.bill(account.tenant, cost, "total")
            reservation.release()

    async with trio.open_nursery() as outer:
        outer.start_soon(budgets.run)
        async with trio.open_nursery() as clients:
            for _ in range(6):
                clients.start_soon(client)
        outer.cancel_scope.cancel()
    unreliable.rate = 0
    await budgets.close()


@pytest.mark.parametrize("kills", [0, 2])
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (1, 2))])
async def test_processes_use_up_each_customers_budget(tmp_path, postgres_url, monkeypatch, seed, kills):
    monkeypatch.setattr("plugins.gateway.budgets.reservations.TICK_S", 0.01)
    monkeypatch.setattr("plugins.gateway.keys.subaccounts._RECENT_MAX", 2)
    spent, lot = Counter(), Random(seed)

    async def seat(postgres, name):
        for run in range(kills + 1):
            book = PostgresBook(postgres, name)
            await book.open()
            await book.book_estimates(lambda bill: Payer((), line_of(bill, 0)._asdict()))
            kill_at = spent.total() + lot.randint(100, 1000) if run < kills else float("inf")
            async with trio.open_nursery() as nursery:
                nursery.start_soon(use_up, book, spent, lot)
                while nursery.child_tasks and spent.total() < kill_at:  # noqa: ASYNC110
                    await trio.sleep(0.001)
                nursery.cancel_scope.cancel()

    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        postgres = house.gateway.ctx.postgres
        async with trio.open_nursery() as nursery:
            for name in "xyz":
                nursery.start_soon(seat, postgres, name)
        booked = sorted(nano_usd for (nano_usd,) in await postgres.fetch_all(_BOOKED))
        assert not await postgres.fetch_all("SELECT FROM gateway.holds WHERE nano_usd > 0")
    assert len(booked) == len(CUSTOMERS)
    assert min(booked) >= BUDGET
    assert kills or booked == sorted(spent.values())


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_customers_and_a_member_stay_within_one_request_on_two_workers_and_through_a_kill(
    tmp_path, postgres_url, meter
):
    sets = (
        *proxy_sets(tmp_path),
        "server.workers=2",
        f'plugins.gateway.providers.meter.base_url="{meter.url}"',
        "plugins.gateway.prices.m={ input = 10, output = 10 }",
        'plugins.gateway.teams.a={ member_budget_usd = 0.75, member_groups = ["a"] }',
    )

    def host():
        plugins = {"gateway": {"providers_from_environment": False}}
        return host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets)

    def key_of(url, who, **wanted):
        made = httpx.post(f"{url}/api/gateway/keys", json=wanted, headers=who, timeout=60)
        return {"authorization": f"Bearer {made.raise_for_status().json()['key']}"}

    def ask_until_spent(url, headers, name):
        with suppress(httpx.TransportError):
            body, text = question(name, seconds=0.01), ""
            while "insufficient_quota" not in text:
                text = httpx.post(f"{url}/v1/chat/completions", json=body, headers=headers, timeout=120).text

    meter.is_open.clear()
    with ThreadPoolExecutor(48) as threads:
        with host() as first:
            app = key_of(first.url, ROOT, name="app", customer_budget_usd=0.55, customer_exceptions={"big": 0.95})
            of_ada = [key_of(first.url, ADA, name=name, team="a") for name in ("laptop", "phone")]
            callers = [*((app, name) for name in ("ann", "bob", "big")), *((key, "ada") for key in [*of_ada, ADA])]
            asking = [threads.submit(ask_until_spent, first.url, *caller) for caller in callers * 2]
            until_s = time.monotonic() + 120
            while meter.requests.total() < len(asking):
                assert time.monotonic() < until_s, meter.requests
                time.sleep(0.01)
            described = httpx.get(f"{first.url}/-/plugins.json", timeout=60, headers=ROOT).json()["host"]
            for pid in {first.pid, *(worker["pid"] for worker in described["workers"])}:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            meter.is_open.set()
            for each in asking:
                each.result()
        with host() as second:
            for each in [threads.submit(ask_until_spent, second.url, *caller) for caller in callers * 8]:
                each.result()
    # Each request costs ten cents. The estimates for the interrupted ones decide how much of the rest is usable.
    for name, (interrupted, most) in {"ann": (2, 6), "bob": (2, 6), "big": (2, 10), "ada": (6, 8)}.items():
        assert interrupted <= meter.requests[name] <= most, meter.requests
    assert meter.requests["big"] > meter.requests["ann"] > 2
