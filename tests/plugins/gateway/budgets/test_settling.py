"""What a killed process leaves open counts by its likely cost, and an administrator can settle it."""

import pytest
import trio

from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.postgres_book import PostgresBook
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.core.usage import NANO
from tests.plugins.gateway.budgets.kit import ask, metered, row_of
from tests.plugins.gateway.budgets.meter import question
from tests.plugins.gateway.keys.kit import make


def killed_process(gateway, monkeypatch):
    """The budgets of a process that counts as killed after each write."""
    book = PostgresBook(gateway.ctx.postgres, "other")
    killed = Budgets(book, Ledger(None, None))

    async def settle_as_killed(batch, claims, settle=book.settle):
        # The last word of a process that has been silent since.
        with monkeypatch.context() as patch:
            patch.setattr("plugins.gateway.budgets.postgres_book.ALIVE_S", -2)
            return await settle(batch, claims)

    book.settle = settle_as_killed
    return killed


async def test_kill_leaves_the_likely_cost_until_it_is_settled(tmp_path, postgres_url, meter, monkeypatch):
    async with metered(tmp_path, meter, postgres_url=postgres_url, use_postgres=True) as house:
        gateway = house.gateway
        await house.http.put("/api/gateway/teams/all", json={"budget_usd": 5})
        ann = await make(house, "ann", budget_usd=5, team="all")
        await make(house, "bob", team="all")
        killed = killed_process(gateway, monkeypatch)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(killed.run)
            for name, usd in (("bob", 1), ("ann", 6)):
                await killed.reserve(gateway.admission.by_name[name].accounts, usd * NANO, likely=lambda: NANO // 2)
            nursery.cancel_scope.cancel()

        async def settle(path, **body):
            return await house.http.post(f"/api/gateway/{path}/settle", json=body)

        async def figures():
            (team,) = (await house.http.get("/api/gateway/teams")).json()["teams"]
            return [row[name] for row in (await row_of(house, "ann"), team) for name in ("spent_usd", "unsettled_usd")]

        assert (await ask(house, ann, question("ann"))).status_code == 200
        assert await figures() == pytest.approx([0.6, 0.5, 1.1, 1])
        assert "first: ann" in (await settle("teams/all")).text
        assert (await settle("keys/ann", usd=-1)).status_code == 422
        assert (await settle("keys/nobody")).status_code == 404
        assert (await settle("keys/ann", usd=0.2)).json() == {"was_unsettled_usd": 0.5, "booked_usd": 0.2}
        assert (await settle("keys/ann", usd=0.2)).status_code == 409
        assert await figures() == pytest.approx([0.3, 0, 0.8, 0.5])
        assert (await settle("teams/all")).json() == {"was_unsettled_usd": 0.5, "booked_usd": 0.5}
        assert await figures() == pytest.approx([0.3, 0, 0.8, 0])
        lines = (await house.http.get("/api/gateway/spend")).json()["lines"]
        assert sum(line["nano_usd"] for line in lines) == 0.8 * NANO


async def test_settling_a_moved_key_bills_the_teams_whose_requests_were_interrupted(
    tmp_path, postgres_url, meter, monkeypatch
):
    async with metered(tmp_path, meter, postgres_url=postgres_url, use_postgres=True) as house:
        keys = house.gateway.admission.by_name
        for team in ("first", "second", "third"):
            await house.http.put(f"/api/gateway/teams/{team}", json={"budget_usd": 50})
        await make(house, "mover", budget_usd=50, team="first")
        for next_team, likely in (("second", NANO // 4), ("third", 3 * NANO // 4)):
            killed = killed_process(house.gateway, monkeypatch)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(killed.run)
                await killed.reserve(keys["mover"].accounts, NANO, likely=lambda likely=likely: likely)
                await house.http.patch("/api/gateway/keys/mover", json={"team": next_team})
                # The process learns of the move while the request is still running.
                await killed.flush(keys["mover"])
                nursery.cancel_scope.cancel()

        assert "first: mover" in (await house.http.post("/api/gateway/teams/first/settle", json={})).text
        settled = await house.http.post("/api/gateway/keys/mover/settle", json={"usd": 2})
        assert settled.json() == {"was_unsettled_usd": 1, "booked_usd": 2}
        teams = (await house.http.get("/api/gateway/teams")).json()["teams"]
        assert {team["name"]: team["spent_usd"] for team in teams} == {"first": 0.5, "second": 1.5, "third": 0}
        assert (await house.http.post("/api/gateway/teams/first/settle", json={})).status_code == 409
        lines = (await house.http.get("/api/gateway/spend?by=team")).json()["lines"]
        assert {line["team"]: line["cost_usd"] for line in lines} == {"first": 0.5, "second": 1.5}
