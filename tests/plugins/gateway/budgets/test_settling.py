"""What a killed process leaves open reaches the report and the budgets as an estimate, which can be corrected."""

from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta

import pytest
import trio

from plugins.gateway.budgets.estimates import INTERRUPTED
from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.postgres_book import PostgresBook
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.labels import Labels
from plugins.gateway.core.usage import NANO, Usage
from tests.plugins.gateway.budgets.kit import ask, metered, row_of
from tests.plugins.gateway.budgets.meter import question
from tests.plugins.gateway.keys.kit import make


@pytest.fixture
def open_site(tmp_path, postgres_url, meter):
    return lambda: metered(tmp_path, meter, postgres_url=postgres_url, use_postgres=True)


@asynccontextmanager
async def other_process(house):
    """The budgets of a second process, which falls silent at the end of the block."""
    postgres = house.gateway.ctx.postgres
    budgets = Budgets(PostgresBook(postgres, "other"), Ledger(None, None))
    budgets.open_calls.payer_of = house.gateway.keys.billing.payer_of
    async with trio.open_nursery() as nursery:
        nursery.start_soon(budgets.run)
        yield budgets
        await budgets.flush()
        # No write may be on its way when the process falls silent.
        await budgets.update_spend(house.gateway.keys.book.read_spend, list)
        nursery.cancel_scope.cancel()


async def declare_dead(house, days_ago=0):
    query = "UPDATE gateway.holders SET alive_until = now() - make_interval(days => %s) WHERE seat = 'other'"
    await house.gateway.ctx.postgres.execute(query, (days_ago,))


def open_call(budgets, key, usd, customer="", tags=()):
    bill = Bill(key, "", Usage(), round(usd * NANO), labels=Labels(customer, tags))

    def likely_bill():
        return bill

    budgets.open_calls.add(likely_bill)
    return likely_bill


async def settle(house, path, **body):
    return await house.http.post(f"/api/gateway/{path}/settle", json=body)


async def report(house, by, **filters):
    """The cost, the requests and the estimated requests by one column."""
    answer = await house.http.get("/api/gateway/spend", params={"by": by, **filters})
    return {
        line[by]: (line["cost_usd"], line["requests"], line["estimated_requests"]) for line in answer.json()["lines"]
    }


async def test_kill_leaves_the_likely_cost_until_it_is_settled(open_site):
    async with open_site() as house:
        await house.http.put("/api/gateway/teams/all", json={"budget_usd": 5})
        ann = await make(house, "ann", budget_usd=5, team="all")
        await make(house, "bob", team="all")
        async with other_process(house) as killed:
            for name, usd in (("bob", 1), ("ann", 6)):
                accounts = house.gateway.admission.by_name[name].accounts
                await killed.reserve(accounts, usd * NANO, likely=lambda: NANO // 2)
                open_call(killed, name, 0.5)
        await declare_dead(house)

        async def figures():
            (team,) = (await house.http.get("/api/gateway/teams")).json()["teams"]
            return [row[name] for row in (await row_of(house, "ann"), team) for name in ("spent_usd", "unsettled_usd")]

        assert (await ask(house, ann, question("ann"))).status_code == 200
        assert await figures() == pytest.approx([0.6, 0.5, 1.1, 1])
        assert await report(house, "key", model=INTERRUPTED) == {"ann": (0.5, 1, 1), "bob": (0.5, 1, 1)}
        assert (await settle(house, "keys/ann", usd=-1)).status_code == 422
        assert (await settle(house, "keys/nobody")).status_code == 404
        assert (await settle(house, "keys/ann", usd=0.2)).json() == {"was_unsettled_usd": 0.5, "booked_usd": 0.2}
        assert (await settle(house, "keys/ann", usd=0.2)).status_code == 409
        assert await figures() == pytest.approx([0.3, 0, 0.8, 0.5])
        assert (await settle(house, "teams/all")).json() == {"was_unsettled_usd": 0.5, "booked_usd": 0.5}
        assert await figures() == pytest.approx([0.3, 0, 0.8, 0])
        assert await report(house, "key", model=INTERRUPTED) == {"ann": (0.2, 1, 0), "bob": (0.5, 1, 1)}
        history = (await house.http.get("/gateway/keys/ann")).text
        assert "Settled" in history


async def test_an_estimate_outlasts_its_period_and_its_key_and_is_corrected_on_its_own_day(open_site):
    async with open_site() as house:
        await make(house, "app")
        async with other_process(house) as killed:
            open_call(killed, "app", 0.1, "acme", ("search",))
            open_call(killed, "app", 0.2, "globex")
        await declare_dead(house, days_ago=40)
        row = await row_of(house, "app")
        assert (row["spent_usd"], row["unsettled_usd"]) == (0, 0.3)
        day = str(datetime.now(UTC).date() - timedelta(40))
        assert await report(house, "day", first=day) == {day: (0.3, 2, 2)}
        assert await report(house, "customer", first=day, tag="search") == {"acme": (0.1, 1, 1)}

        for label in ({"customer": "acme"}, {"tag": "search"}):
            await house.http.post("/api/gateway/erase", json=label)
        await house.http.delete("/api/gateway/keys/app")
        assert (await settle(house, "keys/app", usd=1)).json() == {"was_unsettled_usd": 0.3, "booked_usd": 1}
        assert await report(house, "day", first=day) == {day: (1, 2, 0)}
        costs = {name: usd for name, (usd, _, _) in (await report(house, "customer", first=day)).items()}
        assert costs == pytest.approx({"(erased)": 1 / 3, "globex": 2 / 3})
        assert await report(house, "tag", first=day, tag="search") == {}


async def test_a_process_that_was_only_silent_takes_its_estimates_back(open_site):
    async with open_site() as house:
        await make(house, "app", budget_usd=5)
        async with other_process(house) as silent:
            call = open_call(silent, "app", 0.5, "acme")
        await declare_dead(house)
        assert (await row_of(house, "app"))["spent_usd"] == 0.5
        silent.open_calls.discard(call)
        await silent.flush()
        row = await row_of(house, "app")
        assert (row["spent_usd"], row["unsettled_usd"]) == (0, 0)
        assert await report(house, "key") == await report(house, "customer") == {}


async def test_an_estimate_counts_against_its_customers_budget_until_it_is_corrected(open_site):
    async with open_site() as house:
        app = await make(house, "app", customer_budget_usd=1)
        async with other_process(house) as killed:
            open_call(killed, "app", 1, "acme")
        await declare_dead(house)
        await row_of(house, "app")
        assert (await ask(house, app, question("acme"))).status_code == 429
        assert (await ask(house, app, question("globex"))).status_code == 200
        await settle(house, "keys/app", usd=0.1)
        with trio.fail_after(30):
            while (await ask(house, app, question("acme"))).status_code != 200:  # noqa: ASYNC110
                await trio.sleep(0.1)


async def test_settling_a_moved_key_bills_the_teams_whose_requests_were_interrupted(open_site):
    async with open_site() as house:
        keys = house.gateway.admission.by_name
        for team in ("first", "second", "third"):
            await house.http.put(f"/api/gateway/teams/{team}", json={"budget_usd": 50})
        await make(house, "mover", budget_usd=50, team="first")
        for next_team, likely in (("second", NANO // 4), ("third", 3 * NANO // 4)):
            async with other_process(house) as killed:
                await killed.reserve(keys["mover"].accounts, NANO, likely=lambda likely=likely: likely)
                await house.http.patch("/api/gateway/keys/mover", json={"team": next_team})
                # The process learns of the move while the request is still running.
                await killed.flush(keys["mover"])
            await declare_dead(house)

        assert (await settle(house, "keys/mover", usd=2)).json() == {"was_unsettled_usd": 1, "booked_usd": 2}
        teams = (await house.http.get("/api/gateway/teams")).json()["teams"]
        assert {team["name"]: team["spent_usd"] for team in teams} == {"first": 0.5, "second": 1.5, "third": 0}
        assert (await settle(house, "teams/first")).status_code == 409
        assert await report(house, "team") == {"first": (0.5, 1, 0), "second": (1.5, 1, 0)}
