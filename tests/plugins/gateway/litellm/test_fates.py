"""Whatever an import cannot carry over stops it, unless it is harmless or --without names it."""

import tomllib
from pathlib import Path

import psycopg
import pytest

from host.cli import main
from plugins.gateway.litellm import fates
from plugins.gateway.litellm.accounts import Accounts
from plugins.gateway.litellm.conversion import converted
from tests.plugins.gateway.litellm.kit import BEDROCK_CLAUDE, blockers_of, section_of, written

CACHE = "litellm_settings: {cache: true, cache_params: {%s}}"


@pytest.mark.parametrize(
    ("name", "given"),
    [
        ("guardrails", {"settings": "guardrails: [{guardrail_name: pii}]"}),
        ("new_section", {"settings": "new_section: {a: 1}"}),
        ("general_settings.allowed_ips", {"settings": "general_settings: {allowed_ips: []}"}),
        ("general_settings.allow_oauth3", {"settings": "general_settings: {allow_oauth3: false}"}),
        ("litellm_settings.max_user_budget", {"settings": "litellm_settings: {max_user_budget: 0}"}),
        ("litellm_settings.max_budget", {"settings": "litellm_settings: {max_budget: os.environ/MOST}"}),
        ("litellm_settings.budget_duration", {"settings": "litellm_settings: {max_budget: 1, budget_duration: 1y}"}),
        ("litellm_settings.ssl_verify", {"settings": "litellm_settings: {ssl_verify: false}"}),
        ("callbacks.presidio", {"settings": "litellm_settings: {callbacks: [otel, presidio]}"}),
        ("callbacks.hooks.guard", {"settings": "litellm_settings: {callbacks: hooks.guard}"}),
        ("router_settings.routing_strategy", {"settings": "router_settings: {routing_strategy: nearest}"}),
        ("model_group_alias.only", {"settings": "router_settings: {model_group_alias: {b: {model: a, only: x}}}"}),
        ("environment_variables.OPENAI_API_BASE", {"settings": "environment_variables: {OPENAI_API_BASE: x}"}),
        ("litellm_settings.cache", {"settings": "litellm_settings: {cache: os.environ/CACHES}"}),
        ("cache_params.mode", {"settings": CACHE % "mode: sometimes"}),
        ("cache_params.per_user", {"settings": CACHE % "per_user: true"}),
        ("cache_params.supported_call_types", {"settings": CACHE % "supported_call_types: [aembedding]"}),
        ("litellm_params.rpm", {"parameters": "rpm: 5", "settings": "router_settings: {enable_pre_call_checks: true}"}),
        ("litellm_params.max_budget", {"parameters": "max_budget: 5"}),
        ("litellm_params.litellm_credential_name", {"parameters": "litellm_credential_name: stored"}),
        ("litellm_params.reasoning_effort", {"parameters": "reasoning_effort: plenty"}),
        ("litellm_params.extra_body", {"parameters": "model: openrouter/*, extra_body: {provider: {zdr: true}}"}),
        ("litellm_params.guardrailConfig", {"parameters": f"model: '{BEDROCK_CLAUDE}', guardrailConfig: {{a: b}}"}),
        ("litellm_params.aws_region_name", {"parameters": "model: bedrock/m, aws_region_name: os.environ/EU"}),
        ("litellm_params.thinking", {"parameters": "thinking: enabled"}),
        ("extra_body.options", {"parameters": "model: ollama/m, extra_body: {options: {num_ctx: 9}}"}),
        ("provider.sagemaker", {"parameters": "model: sagemaker/m, aws_role_name: r"}),
        ("model_info.team_id", {"info": "team_id: t"}),
        ("model_info.input_cost_per_second", {"info": "input_cost_per_second: 1"}),
    ],
)
def test_a_setting_blocks_until_it_is_named(tmp_path, name, given):
    path = written(tmp_path, **given)
    assert blockers_of(converted, path) == [name]
    assert f"# without {name}: " in converted(path, [name])


def test_an_ordinary_file_passes_and_its_ignored_settings_are_named(tmp_path):
    settings = """
x-shared: &shared {drop_params: true, success_callback: [langfuse]}
litellm_settings: {<<: *shared, ssl_verify: true, request_timeout: 60000}
general_settings: {database_url: os.environ/DB, enforce_user_param: false, allowed_ips: null}
router_settings: {routing_strategy: usage-based-routing-v2, redis_host: redis, cooldown_time: 0}
environment_variables: {OPENAI_API_KEY: hush, DB: hush}
guardrails: []
"""
    printed = converted(written(tmp_path, settings, "max_retries: 2", "supports_vision: true"), ["misspelt"])
    for name in ("drop_params", "langfuse", "database_url", "redis_host", "max_retries", "supports_vision"):
        assert f"# {name}: ignored; " in printed
    assert "--without misspelt changes nothing" in printed
    assert "hush" not in printed


@pytest.mark.parametrize("section", ["general_settings", "litellm_settings", "router_settings", "litellm_params"])
def test_the_code_takes_no_setting_that_the_table_calls_blocking(tmp_path, section):
    table = tomllib.loads(Path(fates.__file__).with_suffix(".toml").read_text())
    words = " ".join(table[section]["blocking"].values()).split()
    names = [word.partition("=")[0].strip("*") for word in words]
    members = ", ".join(f"{name}: 7" for name in names)
    given = {"parameters": members} if section == "litellm_params" else {"settings": f"{section}: {{{members}}}"}
    assert set(blockers_of(converted, written(tmp_path, **given))) == {f"{section}.{name}" for name in names}


@pytest.mark.parametrize("given", ["supported_call_types: []", "supported_call_types: null", "mode: default_off"])
def test_a_cache_that_stores_no_answers_stays_off(tmp_path, given):
    assert section_of(written(tmp_path, CACHE % given))["cache"] == {"enabled": False}
    assert section_of(written(tmp_path, CACHE % "type: redis, host: redis"))["cache"]["enabled"]


def test_requests_are_logged_no_longer_than_before(tmp_path):
    path = written(tmp_path, "general_settings: {maximum_spend_logs_retention_period: 1h}")
    assert section_of(path)["request_log"] == {"kept": "3600s"}
    path = written(tmp_path, "general_settings: {disable_spend_logs: true}")
    assert section_of(path)["request_log"] == {"enabled": False}


def test_a_server_without_an_address_is_not_taken_for_openai(tmp_path):
    providers = section_of(written(tmp_path, parameters="model: litellm_proxy/gpt-4o"))["providers"]
    assert providers["server"]["base_url"] == {"env": "LITELLM_PROXY_API_BASE"}


def test_a_shared_mapping_is_judged_for_each_deployment(tmp_path):
    (tmp_path / "c.yaml").write_text("""model_list:
- {model_name: a, litellm_params: {model: xai/a}, model_info: &info {input_cost_per_token: 1}}
- {model_name: xai/*, litellm_params: {model: xai/*}, model_info: *info}""")
    assert blockers_of(converted, tmp_path / "c.yaml") == ["model_info.input_cost_per_token"]


def test_a_deployment_does_not_get_the_price_of_another(tmp_path):
    (tmp_path / "c.yaml").write_text("""model_list:
- {model_name: a, litellm_params: {model: openai/gpt-4o, input_cost_per_token: 0}}
- {model_name: b, litellm_params: {model: openrouter/openai/gpt-4o}}""")
    assert blockers_of(converted, tmp_path / "c.yaml") == ["litellm_params.input_cost_per_token"]


TABLES = """
CREATE TABLE "LiteLLM_VerificationToken" AS
    SELECT repeat('a', 64) AS token, 'app' AS key_alias, 't' AS team_id, 'u' AS user_id, 'b' AS budget_id;
CREATE TABLE "LiteLLM_TeamTable" AS SELECT 't' AS team_id, 'o' AS organization_id;
CREATE TABLE "LiteLLM_UserTable" AS SELECT 'u' AS user_id;
CREATE TABLE "LiteLLM_BudgetTable" AS SELECT 'b' AS budget_id, 5 AS max_budget;
"""
KEY = 'ALTER TABLE "LiteLLM_VerificationToken" ADD '
USER = 'ALTER TABLE "LiteLLM_UserTable" ADD '
CONFIG = """CREATE TABLE "LiteLLM_Config" (param_name, param_value) AS VALUES ('%s', jsonb '%s')"""
MODEL = """CREATE TABLE "LiteLLM_ProxyModelTable" (model_id, model_name, litellm_params)
    AS VALUES ('1', '%s', jsonb '%s')"""
CHANGES = {
    KEY + "curfew text": [],
    KEY + "curfew text DEFAULT 'night'": ["key.curfew"],
    KEY + "curfew text DEFAULT 'night', ADD blocked bool DEFAULT true": [],
    KEY + "is_active bool DEFAULT false": ["key.is_active"],
    KEY + "auto_rotate bool DEFAULT false, ADD rotation_count int DEFAULT 0": [],
    KEY + "tpd_limit int DEFAULT 0": ["key.tpd_limit"],
    KEY + "key_type text DEFAULT 'batch'": ["key.key_type"],
    KEY + """metadata jsonb DEFAULT '{"curfew": 1, "owner": "ann"}'""": ["key.curfew"],
    KEY + """metadata jsonb DEFAULT to_jsonb(text '{"guardrails": ["pii"]}')""": ["key.guardrails"],
    KEY + """router_settings jsonb DEFAULT '{"enable_tag_filtering": true}'""": ["key.router_settings"],
    USER + "max_budget int DEFAULT 1, ADD models text[] DEFAULT '{a}'": [],
    USER + "rpm_limit int DEFAULT 1": ["user.rpm_limit"],
    'ALTER TABLE "LiteLLM_BudgetTable" ADD ceiling int DEFAULT 1': ["key.ceiling"],
    """CREATE TABLE "LiteLLM_OrganizationMembership" (organization_id, user_id, budget_id)
        AS VALUES ('o', 'u', 'b')""": ["organization_member.max_budget"],
    """CREATE TABLE "LiteLLM_EndUserTable" (user_id, budget_id) AS VALUES ('c', 'b')""": [],
    """CREATE TABLE "LiteLLM_EndUserTable" (user_id, models) AS VALUES ('c', '{a}'::text[])""": ["customer.models"],
    'CREATE TABLE "LiteLLM_GuardrailsTable" AS SELECT 1': ["table.GuardrailsTable"],
    'CREATE TABLE "LiteLLM_Curfews" AS SELECT 1': ["table.Curfews"],
    'CREATE TABLE "LiteLLM_Curfews" (); CREATE TABLE "LiteLLM_SpendLogs" AS SELECT 1': [],
    CONFIG % ("general_settings", '{"allowed_ips": ["::1"], "alerting": ["a"]}'): ["general_settings.allowed_ips"],
    CONFIG % ("router_settings", '{"timeout": 9, "fallbacks": []}'): [],
    CONFIG % ("router_settings", '{"timeout": 8}'): ["router_settings.timeout"],
    CONFIG % ("curfews", "[1]"): ["stored.curfews"],
    MODEL % ("a", '{"model": "encrypted", "use_litellm_proxy": false}'): [],
    MODEL % ("a", '{"max_budget": 1}'): ["litellm_params.max_budget"],
    MODEL % ("b", "{}"): ["table.ProxyModelTable"],
}


def test_the_database_blocks_until_each_restriction_is_named(tmp_path, postgres_url):
    path = written(tmp_path, "router_settings: {timeout: 9}")
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        for change, names in CHANGES.items():
            connection.execute(f"DROP SCHEMA public CASCADE; CREATE SCHEMA public; {TABLES} {change}")
            assert blockers_of(Accounts(postgres_url, path, ()).check) == names, change
            assert blockers_of(Accounts(postgres_url, path, names).check) == [], change


def test_both_commands_fail_and_import_nothing(tmp_path, postgres_url, monkeypatch, capsys):
    path = written(tmp_path, "general_settings: {allowed_ips: ['::1']}")
    own = tmp_path / "own.toml"
    own.write_text(f'[data]\ndir = "{tmp_path}/data"\n[postgres]\nurl = {{ env = "DATABASE_URL" }}\n')
    monkeypatch.setenv("DATABASE_URL", postgres_url)
    with psycopg.connect(postgres_url) as connection:
        connection.execute(TABLES)
    for words, result in (
        (["import-litellm"], "[plugins.gateway]"),
        (["import-litellm-keys", "--apply"], "create app"),
    ):
        command = ["gateway", *words, str(path), "--config", str(own)]
        assert main(command) == 1
        printed = capsys.readouterr()
        assert result not in printed.out
        assert "--without general_settings.allowed_ips" in printed.err
        assert main([*command, "--without", "general_settings.allowed_ips"]) == 0
        assert result in capsys.readouterr().out
