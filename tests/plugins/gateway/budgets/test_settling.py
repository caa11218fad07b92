"""What a killed process leaves open counts by its likely cost, and an administrator can settle it."""

import pytest
import trio

from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.postgres_book import PostgresBook
from plugins.gateway.budgets.redis_book import RedisBook
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.core.usage import NANO
from tests.plugins.gateway.budgets.kit import ask, metered, row_of
from tests.plugins.gateway.budgets.meter import question
from tests.plugins.gateway.keys.kit import make


@pytest.mark.parametrize("kind", ["postgres", "redis"])
async def test_kill_leaves_the_likely_cost_until_it_is_settled(
    tmp_path, postgres_url, redis_url, meter, monkeypatch, kind
):
    stores = {"use_postgres": kind == "postgres", "use_redis": kind == "redis"}
    async with metered(tmp_path, meter, postgres_url=postgres_url, redis_url=redis_url, **stores) as house:
        gateway = house.gateway
        await house.http.put("/api/gateway/teams/all", json={"budget_usd": 5})
        ann = await make(house, "ann", budget_usd=5, team="all")
        await make(house, "bob", team="all")
        book = (
            PostgresBook(gateway.ctx.postgres, "other") if kind == "postgres" else RedisBook(gateway.redis, lambda: 30)
        )
        killed = Budgets(book, Ledger(None, None))

        async def settle_as_killed(batch, claims, settle=book.settle):
            # The last word of a process that has been silent since.
            with monkeypatch.context() as patch:
                patch.setattr(f"plugins.gateway.budgets.{kind}_book.ALIVE_S", -2)
                return await settle(batch, claims)

        book.settle = settle_as_killed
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
