"""`import-litellm-keys`, on a few of LiteLLM's columns. clients/test_litellm.py has its real database."""

from pathlib import Path

import psycopg
import pytest

from host.api import HostError
from plugins.gateway.admin.key_import import import_accounts
from plugins.gateway.litellm.accounts import Accounts
from plugins.gateway.litellm.durations import budget_period
from tests.host.services.pooler_kit import pooler
from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.kit import open_house

SAMPLE = Path(__file__).with_name("config.yaml")
TABLES = """
CREATE TABLE "LiteLLM_UserTable" AS SELECT 'litellm-proxy-budget' AS user_id, 7 AS spend;
CREATE TABLE "LiteLLM_TeamTable" AS SELECT 't' AS team_id, 'R&D' AS team_alias, ARRAY['chat'] AS models;
CREATE TABLE "LiteLLM_VerificationToken" AS
SELECT encode(sha256(key_alias::bytea), 'hex') AS token, 5 AS max_budget, 2 AS spend, '7d' AS budget_duration, * FROM (
    VALUES ('app', NULL, false, NULL), ('gone', NULL, false, NULL), ('of-team', 't', false, NULL),
           ('blocked', NULL, true, NULL), ('orphan', 'x', false, NULL), ('old', NULL, false, timestamp '2020-01-01')
) AS given (key_alias, team_id, blocked, expires)
"""


async def test_keys_move_once_and_later_imports_take_only_changes(tmp_path, postgres_url):
    async def imported(*waived, applies=True):
        lines = await import_accounts(house.gateway.ctx, Accounts(postgres_url, SAMPLE, waived), applies=applies)
        keys = (await house.http.get("/api/gateway/keys")).json()["keys"]
        return lines, {key["name"]: (key["budget_usd"], round(key["spent_usd"]), key["team"]) for key in keys}

    def at_litellm(query):
        with psycopg.connect(postgres_url) as connection:
            connection.execute(query)

    at_litellm(TABLES)
    teams = {"litellm": {"budget_usd": 50}}
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True, teams=teams) as house:
        await make(house, "app")
        shown, own = await imported(applies=False)
        assert list(own) == ["app"]
        assert "leave out 'of-team': it would lose proxy.max_budget" in shown
        moved = own | dict.fromkeys(("app-2", "gone"), (5, 2, "litellm"))
        assert await imported() == (shown, moved)
        assert await imported() == ([line for line in shown if line.startswith("leave")], moved)
        assert house.gateway.keys.teams.listed(house.gateway.keys.teams.names())[0]["spent_usd"] == 7
        await imported("proxy.max_budget")
        statuses = [(await ask(house, key)).status_code for key in ("app", "of-team", "blocked", "orphan", "old")]
        assert statuses == [200, 403, 401, 401, 401]

        await house.http.delete("/api/gateway/keys/gone")
        await house.http.patch("/api/gateway/keys/app-2", json={"budget_usd": 4})
        at_litellm('UPDATE "LiteLLM_VerificationToken" SET spend = 3, blocked = blocked OR team_id IS NOT NULL')
        assert (await imported("proxy.max_budget"))[1] == own | {"app-2": (4, 3, "litellm")}
        at_litellm('UPDATE "LiteLLM_VerificationToken" SET max_budget = 3')
        assert (await imported())[1] == own | {"app-2": (3, 3, "litellm")}
        assert (await ask(house, "app")).status_code == 429


def test_a_wrong_database_gets_an_error_without_its_password(postgres_url):
    for url in (postgres_url, "hush", "postgresql://me:hush%zz@127.0.0.1/db"):
        with pytest.raises(HostError, match=r"cannot read LiteLLM's database: (?!.*hush)"):
            Accounts(url, SAMPLE, ())


def test_an_import_leaves_no_prepared_statement_in_litellms_pooler(postgres_url):
    with pooler(postgres_url, default_pool_size=1) as bouncer, psycopg.connect(bouncer.url, autocommit=True) as other:
        other.execute(TABLES)
        Accounts(bouncer.url, SAMPLE, ())
        assert other.execute("SELECT name FROM pg_prepared_statements").fetchall() == []


def test_a_budget_never_renews_sooner():
    same = {"24h": "day", "7d": "week", "weekly": "week", "30d": "month", "1mo": "month", None: "total"}
    longer = {"30m": "day", "2d": "week", "2w": "month", "3mo": "total", "soon": "total"}
    for duration, period in (same | longer).items():
        found, remark = budget_period(duration)
        assert (found, bool(remark)) == (period, duration in longer)


async def test_spend_counts_again_only_after_litellm_has_renewed_the_budget(tmp_path, postgres_url):
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True, teams={"litellm": {}}) as house:
        with psycopg.connect(postgres_url, autocommit=True) as connection:
            connection.execute(f'{TABLES}; ALTER TABLE "LiteLLM_VerificationToken" ADD budget_reset_at timestamp')

            async def spent_after(*changed):
                query = 'UPDATE "LiteLLM_VerificationToken" SET budget_duration = %s, budget_reset_at = %s'
                connection.execute(query, changed)
                await import_accounts(house.gateway.ctx, Accounts(postgres_url, SAMPLE, ()), applies=True)
                return (await house.http.get("/api/gateway/keys")).json()["keys"][0]["spent_usd"]

            for duration, day in (("1d", 1), ("7d", 2), ("7d", 3), ("30d", 4), (None, None)):
                assert await spent_after(duration, day and f"2999-01-0{day}") == 2, (duration, day)
            connection.execute("UPDATE gateway.imported SET resets = '2020-01-01T00:00:00'")
            assert await spent_after("3mo", "2999-01-01") == 4


async def test_an_edit_stays_until_litellm_changes_that_limit(tmp_path, postgres_url):
    teams = {"litellm": {}, "guarded": {}}
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True, teams=teams) as house:
        with psycopg.connect(postgres_url, autocommit=True) as connection:
            connection.execute(f'{TABLES}; ALTER TABLE "LiteLLM_VerificationToken" ADD rpm_limit int')

            async def after(change):
                connection.execute(f'UPDATE "LiteLLM_VerificationToken" SET {change}')
                await import_accounts(house.gateway.ctx, Accounts(postgres_url, SAMPLE, ()), applies=True)
                keys = (await house.http.get("/api/gateway/keys")).json()["keys"]
                return next((key for key in keys if key["name"] == "app"), None)

            edit = {"models": ["chat"], "team": "guarded", "budget_usd": 90}
            edited = await after("rpm_limit = NULL") | edit
            await house.http.patch("/api/gateway/keys/app", json=edit)
            await house.http.put("/api/gateway/teams/R-D", json={"budget_usd": 8})
            connection.execute("""UPDATE "LiteLLM_TeamTable" SET models = '{spare}'""")
            assert await after("rpm_limit = 9") == edited | {"requests_per_minute": 9}
            [team] = house.gateway.keys.teams.listed(["R-D"])
            assert (team["models"], team["budget_usd"]) == (["spare"], 8)
            assert await after("blocked = true") is None
            assert await after("blocked = false, rpm_limit = NULL") == edited
            assert await after("budget_duration = '1d'") == edited | {"budget_usd": 5, "budget_period": "day"}
            await house.http.delete("/api/gateway/keys/app")
            assert await after("rpm_limit = 7") is None


@pytest.mark.parametrize("duration", ["1d", "7d"])
async def test_imported_spend_counts_in_longer_periods(tmp_path, postgres_url, duration):
    with psycopg.connect(postgres_url) as connection:
        connection.execute(TABLES.replace("7d", duration))
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True, teams={"litellm": {}}) as house:
        await import_accounts(house.gateway.ctx, Accounts(postgres_url, SAMPLE, ()), applies=True)
        for period in ("week", "month", "total"):
            await house.http.patch("/api/gateway/keys/app", json={"budget_period": period})
            keys = (await house.http.get("/api/gateway/keys")).json()["keys"]
            assert [(key["budget_period"], key["spent_usd"]) for key in keys if key["name"] == "app"] == [(period, 2)]


def test_a_key_with_its_own_fallbacks_stays_out(postgres_url):
    cases = (
        ('{"disable_fallbacks": true}', None, "key.disable_fallbacks"),
        (None, '{"fallbacks": []}', "key.router_settings"),
        (None, '{"fallbacks": [{"chat": ["local"]}]}', "key.router_settings"),
        (None, '{"model_group_alias": {"chat": "local"}}', "key.router_settings"),
        ('{"disable_fallbacks": false}', '{"fallbacks": null, "model_group_alias": {}, "num_retries": 2}', ""),
    )
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        connection.execute(TABLES)
        connection.execute('ALTER TABLE "LiteLLM_VerificationToken" ADD metadata jsonb, ADD router_settings jsonb')
        for *values, lost in cases:
            connection.execute('UPDATE "LiteLLM_VerificationToken" SET metadata = %s, router_settings = %s', values)
            for waived, refusal in (((), lost and f"it would lose {lost}"), ([lost], "")):
                assert {key.name: key.refusal for key in Accounts(postgres_url, SAMPLE, waived).keys}["app"] == refusal


def test_an_access_group_grants_no_model_that_the_database_gives_to_another(tmp_path, postgres_url):
    entries = (f"- {{model_name: {name}, model_info: {{access_groups: [chat]}}}}\n" for name in ("a/*", "b/*", "c"))
    (tmp_path / "c.yaml").write_text(f"model_list:\n{''.join(entries)}")
    with psycopg.connect(postgres_url) as connection:
        connection.execute(TABLES)
        connection.execute("""CREATE TABLE "LiteLLM_ProxyModelTable" (model_id, model_name, model_info) AS VALUES
            ('1', 'a/big', jsonb '{"access_groups": ["few"]}'), ('2', 'b/big', '{"access_groups": ["chat"]}'),
            ('3', 'c', NULL)""")
    accounts = Accounts(postgres_url, tmp_path / "c.yaml", ())
    assert accounts.teams["team:t"].limits["models"] == ["b/*", "c", "chat"]
    assert accounts.notes == ["model_info: the keys of chat lose a/*, because it covers deployments of others"]


def test_keys_that_may_call_no_model_always_stay_out(postgres_url):
    cases = {"management_routes": True, "info_routes": True, "llm_api_routes": False, "info_routes,/embeddings": False}
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        connection.execute(f'{TABLES}; ALTER TABLE "LiteLLM_VerificationToken" ADD allowed_routes text[]')
        for routes, stays_out in cases.items():
            connection.execute('UPDATE "LiteLLM_VerificationToken" SET allowed_routes = %s', [routes.split(",")])
            keys = Accounts(postgres_url, SAMPLE, ["key.allowed_routes"]).keys
            assert {key.name: bool(key.refusal) for key in keys}["app"] == stays_out, routes


def test_an_administrator_keeps_the_budget_but_has_no_list_of_models(postgres_url):
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        connection.execute(f"""{TABLES}; ALTER TABLE "LiteLLM_VerificationToken" ADD user_id text DEFAULT 'u';
            ALTER TABLE "LiteLLM_UserTable" ADD max_budget int, ADD models text[], ADD user_role text;
            INSERT INTO "LiteLLM_UserTable" VALUES ('u', 0, 3, ARRAY['spare'])""")
        for role, models in (("proxy_admin", None), ("proxy_admin_viewer", ["spare"]), ("internal_user", ["spare"])):
            connection.execute('UPDATE "LiteLLM_UserTable" SET user_role = %s', [role])
            limits = Accounts(postgres_url, SAMPLE, ()).teams["user:u"].limits
            assert (limits["budget_usd"], limits.get("models")) == (3, models)


def test_settings_from_the_admin_page_are_named_until_the_file_has_them(tmp_path, postgres_url):
    (tmp_path / "c.yaml").write_text("router_settings: {timeout: 9}")
    with psycopg.connect(postgres_url) as connection:
        connection.execute(TABLES)
        connection.execute("""CREATE TABLE "LiteLLM_Config" (param_name, param_value) AS VALUES
            ('router_settings', jsonb '{"fallbacks": [{"a": ["b"]}], "timeout": 9, "model_group_alias": {}}'),
            ('general_settings', NULL), ('environment_variables', '{"KEY": "hush"}')""")
    assert Accounts(postgres_url, tmp_path / "c.yaml", ()).notes == [
        "router_settings.fallbacks is only in LiteLLM's database; add it to c.yaml and import again"
    ]


async def test_spend_after_a_manual_reset_counts_once(tmp_path, postgres_url):
    steps = ((2, None, 2), (2, 10, 2), (1, 11, 3), (1, 11, 3), (4, 15, 7), (3, 15, 7), (5, 17, 9), (6, None, 10))
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True, teams={"litellm": {}}) as house:
        with psycopg.connect(postgres_url, autocommit=True) as connection:
            connection.execute(f'{TABLES}; ALTER TABLE "LiteLLM_VerificationToken" ADD total_spend float')
            for *theirs, ours in steps:
                connection.execute('UPDATE "LiteLLM_VerificationToken" SET spend = %s, total_spend = %s', theirs)
                await import_accounts(house.gateway.ctx, Accounts(postgres_url, SAMPLE, ()), applies=True)
                assert (await house.http.get("/api/gateway/keys")).json()["keys"][0]["spent_usd"] == ours, theirs


async def test_an_import_follows_a_rotated_key_and_never_restores_its_old_secret(tmp_path, postgres_url):
    async def imported_after(change):
        with psycopg.connect(postgres_url) as connection:
            connection.execute(change)
        await import_accounts(house.gateway.ctx, Accounts(postgres_url, SAMPLE, ["proxy.max_budget"]), applies=True)
        return (await house.http.get("/api/gateway/keys/app/history")).json()["changes"]

    teams = {"litellm": {"budget_usd": 50}}
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True, teams=teams) as house:
        await imported_after(TABLES)
        secret = (await house.http.post("/api/gateway/keys/app/rotate")).json()["key"]
        edit, *_ = await imported_after('UPDATE "LiteLLM_VerificationToken" SET max_budget = 9')
        assert edit["by"] == "the import from LiteLLM"
        assert edit["differences"] == [{"setting": "budget_usd", "before": 5, "after": 9}]
        assert [(await ask(house, key)).status_code for key in ("app", secret)] == [401, 200]
        for blocked in ("true", "false"):
            await imported_after(f'UPDATE "LiteLLM_VerificationToken" SET blocked = {blocked}')
            assert [(await ask(house, key)).status_code for key in ("app", secret)] == [401, 401]
