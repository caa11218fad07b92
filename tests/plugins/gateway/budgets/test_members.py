"""A team's budget per member. Each question costs ten cents."""

import psycopg
import pytest

from tests.plugins.gateway.budgets.meter import PRICE, question
from tests.plugins.gateway.keys.limits_kit import outcome
from tests.plugins.gateway.keys.people_kit import ADA, API, BEN, LEA, ROOT, open_site
from tests.web.kit import ROOT as CHECKOUT

SPENT = "insufficient_quota"


@pytest.fixture(params=["memory", "postgres"])
def site(request, tmp_path, meter):
    storage = {"postgres_url": request.getfixturevalue("postgres_url")} if request.param == "postgres" else {}
    return open_site(tmp_path, providers={"meter": {"base_url": meter.url}}, prices={"m": PRICE}, **storage)


async def own_key(host, who, name):
    made = (await host.http.post(f"{API}/keys", json={"name": name, "team": "a"}, headers=who)).json()
    return made["name"], {"authorization": f"Bearer {made['key']}"}


async def ask(host, headers):
    return await host.http.post("/v1/chat/completions", json=question("someone"), headers=headers)


async def edit_team(host, who=ROOT, **change):
    return (await host.http.patch(f"{API}/teams/a", json=change, headers=who)).status_code


async def test_no_other_key_gets_a_member_round_the_budget(site):
    async with site as host:
        name, laptop = await own_key(host, ADA, "laptop")
        assert outcome(await ask(host, laptop)) == "answered"
        assert await edit_team(host, member_budget_usd=0.3) == 200
        _, phone = await own_key(host, ADA, "phone")
        assert [outcome(await ask(host, each)) for each in (phone, ADA, laptop)] == ["answered", "answered", SPENT]
        await host.http.delete(f"{API}/keys/{name}", headers=ADA)
        name, again = await own_key(host, ADA, "laptop")
        assert (await host.http.patch(f"{API}/keys/{name}", json={"budget_usd": 9}, headers=LEA)).status_code == 200
        assert await edit_team(host, LEA, member_budget_usd=9) == 401
        assert [outcome(await ask(host, each)) for each in (again, phone, ADA, BEN)] == [SPENT] * 3 + ["answered"]
        assert (await ask(host, again)).json()["error"]["message"].startswith("This member of the team a has used up")
        assert await edit_team(host, member_budget_usd=0.4, member_budget_period="day") == 200
        assert [outcome(await ask(host, again)) for _ in range(2)] == ["answered", SPENT]


async def test_a_member_sees_only_their_own_budget_and_spend(site):
    async with site as host:
        for who in (ADA, ADA, BEN):
            await ask(host, who)
        await edit_team(host, member_budget_usd=1)

        async def members_for(who):
            teams = (await host.http.get(f"{API}/teams", headers=who)).json()["teams"]
            return {member["name"]: member["spent_usd"] for member in teams[0]["members"]}

        assert await members_for(ADA) == {"Ada": 0.2}
        assert await members_for(LEA) == await members_for(ROOT) == {"Ada": 0.2, "Ben": 0.1}
        balance = (await host.http.get("/v1/balance", headers=ADA)).json()
    assert (balance["remaining_usd"], balance["member"]["budget_usd"]) == (0.8, 1)


async def test_the_upgrade_finds_a_members_spend_in_the_ledger(tmp_path, postgres_url, meter):
    migration = next(CHECKOUT.glob("plugins/gateway/migrations/0035_*.sql")).read_text()
    [statement] = (each for each in migration.split(";") if "WITH days AS" in each)
    providers = {"meter": {"base_url": meter.url}}
    async with open_site(tmp_path, postgres_url=postgres_url, providers=providers, prices={"m": PRICE}) as host:
        _, laptop = await own_key(host, ADA, "my.laptop")
        for who in (ADA, laptop, BEN):
            await ask(host, who)
    with psycopg.connect(postgres_url) as connection:
        take_rows = "DELETE FROM gateway.spent WHERE starts_with(tenant, 'member:') RETURNING *"
        booked = sorted(connection.execute(take_rows))
        connection.execute(statement)
        assert sorted(connection.execute(take_rows)) == booked != []
