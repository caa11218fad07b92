"""A restore gives no secret and no budget back."""

from functools import partial

import pytest
from structlog.testing import capture_logs

from tests.host.commands.kit import Backups, told
from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.keys.people_kit import ADA, API, ROOT, chat, open_site
from tests.plugins.gateway.kit import open_house

KEYS = f"{API}/keys"
SPENT = "SELECT * FROM gateway.spent ORDER BY 1, 2, 3"
# A call is under way. The fields are its holder, and its cost in dollars.
HOLDER = """
INSERT INTO gateway.holders VALUES ('{}', 'elsewhere', 1, now(), json_build_array(json_build_object(
    'tenants', ARRAY['app'], 'requests', 1, 'nano_usd', {} * 1000000000::bigint, 'line', json_build_object(
    'key', 'app', 'team', '', 'model', 'm', 'group', '', 'tier', '', 'customer', '', 'tags', ARRAY[]::text[],
    'input_tokens', 0, 'cached_tokens', 0, 'output_tokens', 0, 'reasoning_tokens', 0, 'cache_write_tokens', 0))))"""


@pytest.fixture
def backups(tmp_path, postgres_url):
    return Backups(tmp_path, postgres_url)


@pytest.fixture
def opened(tmp_path, postgres_url):
    return partial(open_house, tmp_path / "data", postgres_url=postgres_url, use_postgres=True)


async def statuses(house, secrets):
    return {name: (await ask(house, secret)).status_code for name, secret in secrets.items()}


async def change(house, name, action, **body):
    return (await house.http.post(f"{KEYS}/{name}/{action}", json=body)).raise_for_status().json().get("key")


async def test_each_secret_works_as_before_the_restore(opened, backups):
    names = ("kept", "revoked", "rotated", "overlapping", "shortened", "both", "paused", "resumed", "made-again")
    async with opened() as house:
        secrets = {name: await make(house, name) for name in names}
        await change(house, "resumed", "pause")
        secrets["shortened, new"] = await change(house, "shortened", "rotate", overlap="1h")
        night = backups.dump()
        for name in ("rotated", "both"):
            secrets[f"{name}, new"] = await change(house, name, "rotate")
        secrets["overlapping, new"] = await change(house, "overlapping", "rotate", overlap="1h")
        for path in ("revoked", "both", "made-again", "shortened/overlap"):
            (await house.http.delete(f"{KEYS}/{path}")).raise_for_status()
        await make(house, "made-again")
        await change(house, "paused", "pause")
        await change(house, "resumed", "resume")
        before = await statuses(house, secrets)
    working = ["kept", "overlapping", "resumed", "shortened, new", "rotated, new", "overlapping, new"]
    assert [name for name in before if before[name] == 200] == working

    backups.restore(night)
    with capture_logs() as logs:
        async with opened() as house:
            assert await statuses(house, secrets) == before
            assert "revoke" in (await house.http.get(f"{KEYS}/revoked/history")).text
    assert {"the key revoked stays revoked", "the key paused stays paused"} < set(told(logs))


@pytest.mark.slow
async def test_secrets_outlast_the_restore_of_a_dump_without_their_keys(opened, backups):
    async with opened() as house:
        too_old = backups.dump("too old")
        secrets = {name: await make(house, name) for name in ("revoked", "rotated")}
        night = backups.dump()
        await house.http.delete(f"{KEYS}/revoked")
        secrets["new"] = await change(house, "rotated", "rotate")
    backups.restore(too_old)
    (backups.folder / "data").rename(backups.folder / "lost data")
    async with opened() as house:
        assert (await ask(house, "")).status_code == 401
    backups.restore(night)
    async with opened() as house:
        assert await statuses(house, secrets) == {"revoked": 401, "rotated": 401, "new": 200}


@pytest.mark.slow
async def test_missing_row_is_no_revocation(opened, backups):
    async with opened() as house:
        secret = await make(house, "app")
    night = backups.dump()
    backups.rows("DELETE FROM gateway.keys")
    backups.restore(night)
    async with opened() as house:
        assert (await ask(house, secret)).status_code == 200


@pytest.mark.slow
async def test_budgets_and_bills_are_as_before_the_restore(opened, backups):
    async def spend(house, secret, customer):
        body = {"model": "simulated/echo", "messages": [{"role": "user", "content": customer}], "user": customer}
        headers = {"authorization": f"Bearer {secret}"}
        (await house.http.post("/v1/chat/completions", json=body, headers=headers)).raise_for_status()

    async def bills(house):
        return [(await house.http.get(f"{API}/spend?by={by}")).json()["lines"] for by in ("key", "customer")]

    async with opened() as house:
        await house.http.put(f"{API}/teams/crew", json={"budget_usd": 9, "budget_period": "week"})
        app = await make(house, "app", team="crew", budget_usd=5, customer_budget_usd=1)
        await spend(house, app, "ann")
        await bills(house)
        night = backups.dump()
        for secret, customer in ((app, "ann"), (app, "bob"), (await make(house, "later"), "eve")):
            await spend(house, secret, customer)
        before = await bills(house)
    spent = backups.rows(SPENT)
    assert {kind for _, kind, _, _ in spent} == {"day", "week", "month", "total"}
    for _ in range(2):
        backups.restore(night)
        async with opened() as house:
            assert (await bills(house), backups.rows(SPENT)) == (before, spent)
    async with opened() as house:
        await make(house, "later")
        (later,) = [key for key in (await house.http.get(KEYS)).json()["keys"] if key["name"] == "later"]
        assert later["spent_usd"] == 0


@pytest.mark.slow
async def test_calls_of_the_dump_have_ended_and_those_of_a_killed_host_count(opened, backups):
    async with opened() as house:
        await make(house, "app")
    backups.rows(HOLDER.format("dumped", 4))
    night = backups.dump()
    backups.rows("UPDATE gateway.holders SET estimates = NULL")
    backups.rows(HOLDER.format("killed", 1))
    backups.restore(night)
    async with opened() as house:
        assert [key["spent_usd"] for key in (await house.http.get(KEYS)).json()["keys"]] == [1]


@pytest.mark.slow
async def test_removed_person_stays_removed(backups):
    async with open_site(backups.folder, postgres_url=backups.url) as host:
        made = await host.http.post(KEYS, json={"name": "laptop", "team": "a"}, headers=ADA)
        secret = {"authorization": f"Bearer {made.raise_for_status().json()['key']}"}
        assert (await chat(host, secret)).status_code == 200
        night = backups.dump()
        (person,) = backups.rows("SELECT id FROM gateway.people")[0]
        (await host.http.post("/-/people/remove", json={"id": person}, headers=ROOT)).raise_for_status()
    facts = "SELECT removed_at, groups FROM gateway.people JOIN gateway.memberships ON id = person"
    before = backups.rows(facts)
    backups.restore(night)
    async with open_site(backups.folder, postgres_url=backups.url) as host:
        assert ((await chat(host, secret)).status_code, backups.rows(facts)) == (401, before)
