"""The import of the budgets of LiteLLM's end users and team members. clients/test_litellm.py has its real database."""

import psycopg
import pytest

from plugins.gateway.admin.key_import import import_accounts
from plugins.gateway.litellm.accounts import Accounts
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.litellm.kit import section_of, written

TABLES = """
CREATE TABLE "LiteLLM_BudgetTable" (budget_id, max_budget, budget_duration, rpm_limit) AS VALUES
    ('free', 1, '30d', NULL::int), ('paid', 50, '1d', NULL), ('open', NULL, NULL, NULL), ('zero', 0, NULL, NULL);
CREATE TABLE "LiteLLM_EndUserTable" (user_id, budget_id, spend, blocked) AS VALUES
    ('plain', NULL, 0.25, false), ('same', 'free', 0, false), ('acme', 'paid', 7, false), ('staff', 'open', 9, false),
    ('gone', 'paid', 0, true);
CREATE TABLE "LiteLLM_TeamTable" AS SELECT 't' AS team_id, jsonb '{"team_member_budget_id": "free"}' AS metadata;
CREATE TABLE "LiteLLM_TeamMembership" (team_id, user_id, budget_id, spend) AS VALUES
    ('t', 'ann', NULL, 0.5), ('t', 'ben', 'paid', 3), ('t', 'cy', 'open', 0), ('t', 'di', 'zero', 0);
CREATE TABLE "LiteLLM_VerificationToken" AS SELECT encode(sha256('app'), 'hex') AS token, 'app' AS key_alias,
    NULL AS team_id, NULL AS user_id, NULL::float AS max_budget, NULL AS budget_duration, NULL::jsonb AS metadata
"""
ADD_KEY = """INSERT INTO "LiteLLM_VerificationToken"
VALUES (encode(sha256(convert_to(%(name)s, 'UTF8')), 'hex'), %(name)s, 't', %(user)s, %(usd)s, %(duration)s)"""


@pytest.fixture
def litellm(postgres_url):
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        connection.execute(TABLES)
        yield connection


async def test_end_users_move_with_their_spend_and_later_imports_keep_own_edits(tmp_path, postgres_url, litellm):
    path = written(tmp_path, "litellm_settings: {max_end_user_budget_id: free}")
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:

        async def imported():
            accounts = Accounts(postgres_url, path, ())
            accounts.check()
            await import_accounts(house.gateway.ctx, accounts, applies=True)
            listed = (await house.http.get("/api/gateway/keys/app/customers")).json()["customers"]
            listed += (await house.http.get("/api/gateway/keys/app/customers?customer=plain")).json()["customers"]
            return {each["name"]: (each["budget_usd"], each["budget_period"], each["spent_usd"]) for each in listed}

        unlimited = (None, "month", 0)
        first = {"": unlimited, "staff": unlimited, "acme": (50, "day", 7), "gone": (0, "month", 0)}
        assert await imported() == await imported() == first | {"plain": (1, "month", 0.25)}
        await house.http.patch("/api/gateway/keys/app", json={"customer_exceptions": {"own": 2, "staff": 3}})
        litellm.execute("""UPDATE "LiteLLM_EndUserTable" SET spend = spend * 2;
            DELETE FROM "LiteLLM_EndUserTable" WHERE blocked""")
        own = {"own": (2, "month", 0), "staff": (3, "month", 0)}
        assert await imported() == {"": unlimited, "acme": (50, "day", 14), "plain": (1, "month", 0.5)} | own
    assert not litellm.execute("SELECT FROM gateway.imported AS row WHERE row::text LIKE '%acme%'").rowcount


def test_a_key_has_its_own_default_and_a_rate_of_end_users_blocks(tmp_path, postgres_url, litellm):
    path = written(tmp_path, "litellm_settings: {max_end_user_budget: 2}\ngeneral_settings: {master_key: os.environ/K}")

    def key():
        return Accounts(postgres_url, path, ()).keys[0]

    for limits in (key().limits, section_of(path)["virtual_keys"]["master"]):
        assert (limits["customer_budget_usd"], limits["customer_budget_period"]) == (2, "total")
        assert limits["customer_exceptions"][""] == "unlimited"
    litellm.execute("""INSERT INTO "LiteLLM_BudgetTable" VALUES ('own', 4, '7d');
        UPDATE "LiteLLM_VerificationToken" SET metadata = '{"end_user_budget_id": "own"}'""")
    assert (key().limits["customer_budget_usd"], key().limits["customer_budget_period"]) == (4, "week")
    litellm.execute("""UPDATE "LiteLLM_BudgetTable" SET rpm_limit = 5 WHERE budget_id = 'own'""")
    assert key().refusal == "it would lose customer.rpm_limit"


def test_on_a_large_site_only_keys_with_end_users_get_the_exceptions(tmp_path, postgres_url, litellm, monkeypatch):
    monkeypatch.setattr("plugins.gateway.litellm.customers._PAIRS_MAX", 5)
    litellm.execute("""CREATE TABLE "LiteLLM_DailyEndUserSpend" AS
        SELECT token AS api_key, 'acme' AS end_user_id FROM "LiteLLM_VerificationToken" """)
    litellm.execute(ADD_KEY, {"name": "laptop", "user": None, "usd": None, "duration": None})
    keys = Accounts(postgres_url, written(tmp_path), ()).keys
    found = {key.name: (key.limits.get("customer_exceptions"), len(key.customer_spends)) for key in keys}
    assert found == {"app": ({"acme": "50/day", "gone": 0, "same": 1}, 1), "laptop": (None, 0)}


def test_a_members_key_gets_the_stricter_budget(tmp_path, postgres_url, litellm):
    cases = {
        "default": ("ann", None, None, (1, "month", 500_000_000)),
        "own is lower": ("ann", 0.1, "30d", (0.1, "month", 0)),
        "exception": ("ben", 90, "1d", (50, "day", 3_000_000_000)),
        "no amount": ("cy", None, None, (1, "month", 0)),
        "zero": ("di", None, None, (0, "total", 0)),
        "neither": ("ben", 90, "30d", "it would lose member.max_budget"),
    }
    for name, (user, usd, duration, _) in cases.items():
        litellm.execute(ADD_KEY, {"name": name, "user": user, "usd": usd, "duration": duration})
    accounts = Accounts(postgres_url, written(tmp_path), ())
    keys = (key for key in accounts.keys if key.name in cases)
    found = {
        key.name: key.refusal or (key.limits["budget_usd"], key.limits["budget_period"], key.nano_usd) for key in keys
    }
    assert found == {name: case[-1] for name, case in cases.items()}
    assert accounts.teams["team:t"].limits["member_budget_usd"] == 1
    assert sum("shared one member's budget" in note for note in accounts.notes) == 1
