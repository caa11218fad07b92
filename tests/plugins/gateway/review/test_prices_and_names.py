"""What a price leaves out follows the list, and the check reports the names that match no model."""

import sys

import pytest

from host.cli import main
from host.config.loading import load_settings, plugin_config
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.usage import MILLISECONDS, Usage
from plugins.gateway.providers.targets import Targets
from tests.closed_port import CLOSED
from tests.host.review.kit import check, site_with, started, write
from tests.plugins.gateway.kit import admin_client
from tests.plugins.gateway.price_kit import CACHE, SEARCH, SOUND, TEXT, price_list

AT = {"base_url": f"http://{CLOSED}"}
PROVIDERS = {"openai": AT, "open": AT, "west": AT | {"kind": "azure", "deployments": {"blue": "gpt-4o"}}}
WHOLE = {"input": 1, "output": 2}
FLEX = {"when": [{"tier": "flex", **WHOLE}]}


@pytest.mark.parametrize(
    ("given", "listed", "usage", "micro_usd"),
    [
        ({"cached": 0.5}, CACHE, Usage(100, 10, cached_tokens=40), 60 * 2 + 20 + 100),
        ({"input": 4}, CACHE, Usage(100, 10, cached_tokens=40), 60 * 4 + 40 * 2 + 100),
        ({"output": 0}, CACHE, Usage(100, 10, written_tokens=40), 60 * 2 + 40 * 3),
        (FLEX, TEXT, Usage(100, 10), 300),
        ({}, TEXT, Usage(100, 10), 300),
        ({"output": 1}, SOUND, Usage(100, 10, kinds=(("input_audio_tokens", 100),)), 710),
        ({"input": 1}, SOUND, Usage(100, 10, kinds=(("input_audio_tokens", 100),)), 200),
        ({"cached": 1}, {"audio_hours": 3.6}, Usage(kinds=((MILLISECONDS, 1000),)), 1000),
        ({"input": 1}, TEXT | SEARCH, Usage(100, 10, kinds=(("web_searches", 1),)), 10_200),
        ({"input": 0}, CACHE | SEARCH, Usage(100, 10, cached_tokens=40, kinds=(("web_searches", 1),)), 0),
    ],
)
def test_what_a_price_leaves_out_follows_the_list(given, listed, usage, micro_usd):
    settings = Settings.model_validate({"providers": {"openai": AT}, "prices": {"m": given}})
    target = Targets(settings, (), price_list=price_list("openai", "m", listed)).target("openai/m")
    assert target.tariff.cost(usage, (), 0) == micro_usd * 1000
    assert target.price.is_free == (micro_usd == 0)


def gateway(folder, **keys):
    return write(folder, site_with(folder, gateway={"use_postgres": False, "providers": PROVIDERS, **keys}))


def overriding(pattern, provider="openai"):
    return {"providers": {provider: AT | {"overrides": {pattern: {"remove": ["seed"]}}}}}


def test_the_effective_configuration_keeps_a_price_partial(tmp_path, capsys):
    path = gateway(tmp_path, prices={"gpt-4o": {"cached": 0.1}})
    main(["check-config", "--show-effective", f"--config={path}"])
    path.write_text(capsys.readouterr().out)
    _, settings = plugin_config(load_settings(path, {}), "gateway", Settings)
    assert not Targets(settings, ()).price_of("openai/gpt-4o").is_free


@pytest.mark.parametrize(
    ("keys", "note"),
    [
        ({"prices": {"gtp-4o": WHOLE}}, 'did you mean "gpt-4o"'),
        ({"prices": {"GPT-4o": WHOLE}}, 'did you mean "gpt-4o"'),
        ({"prices": {"opnai/gpt-4o": WHOLE}}, 'did you mean "openai/gpt-4o"'),
        ({"prices": {"openai/nothing": WHOLE}}, "matches no model"),
        ({"prices": {"groq/llama": WHOLE}}, "groq needs GROQ_API_KEY"),
        ({"prices": {"fast": WHOLE}, "models": {"fast": "openai/gpt-4o"}}, "it names a group"),
        ({"prices": {"open/m": {"cached": 1}}}, "input and output tokens would be free"),
        ({"prices": {"open/m": {"input": 1}}}, "its output tokens would be free"),
        ({"prices": {"gpt-4o": {"cached": 1}}, "models": {"own": "open/gpt-4o"}}, "no price list has open/gpt-4o"),
        ({"prices": {"gpt-4o": WHOLE}, "direct_models": []}, "no client can ask for this model"),
        (overriding("gtp-*"), "matches no model"),
        (overriding("open/m", "open"), 'leave the provider out: "m"'),
        ({"direct_models": ["gpt-4o"]}, "matches no known provider/model"),
        ({"providers": {"simulated": AT}}, "a simulated provider has this name"),
    ],
)
async def test_the_check_reports(tmp_path, keys, note):
    verdict = await check(gateway(tmp_path, **keys))
    assert not verdict.is_refused
    assert note in verdict.text


@pytest.mark.parametrize(
    "keys",
    [
        {"prices": {name: {"cached": 1} for name in ("gpt-4o", "openai/gpt-4o-2024-08-06", "blue", "west/gpt-4o")}},
        {"prices": {"open/any": {"input": 0}, "meta-llama/Llama-3": WHOLE, "text-embedding-3-small": {"input": 1}}},
        {"teams": {"a": {"models": ["*", "gpt-4*", "openai/*", "*/gpt-4o", "open/any", "blue", "simulated/echo"]}}},
        {"direct_models": ["open*", "west/blue"]},
        overriding("gpt-4o-2024-*"),
        overriding("qwen3-*", "vllm"),
    ],
)
async def test_the_check_is_silent_on_correct_names(tmp_path, keys):
    assert (await check(gateway(tmp_path, **keys))).lines == []


async def test_many_wrong_names_are_all_reported_but_only_the_first_get_a_suggestion(tmp_path):
    verdict = await check(gateway(tmp_path, prices={f"openai/gtp-{number}": WHOLE for number in range(100)}))
    assert len(verdict.lines) == 100
    assert verdict.text.count("did you mean") == 20


async def test_the_check_knows_a_list_that_the_operator_has_loaded(tmp_path):
    model = {"id": "next", "match": {"equals": "next"}, "prices": TEXT}
    path = gateway(tmp_path, prices={"openai/next": {"cached": 1}})
    assert "would be free" in (await check(path)).text
    async with started(path) as application, admin_client(application) as http:
        (await http.put("/api/gateway/prices", json=[{"id": "openai", "models": [model]}])).raise_for_status()
    assert (await check(path)).lines == []


@pytest.mark.parametrize(
    ("module", "plugins"),
    [
        ("mcp", {"gateway": {"tool_servers": {"a": {"url": AT["base_url"]}}}}),
        ("opentelemetry.sdk", {"gateway": {"traces": {"endpoint": AT["base_url"]}}}),
        ("confluent_kafka", {"frontrow": {"kafka_brokers": CLOSED}}),
    ],
)
async def test_a_feature_whose_package_is_missing_is_refused(tmp_path, monkeypatch, module, plugins):
    monkeypatch.setitem(sys.modules, module, None)
    verdict = await check(write(tmp_path, site_with(tmp_path, **plugins)))
    assert verdict.is_refused
    assert "pip install" in verdict.text


def test_only_the_targets_of_a_group_are_said_to_lack_a_price(tmp_path, capsys):
    main(["check-config", f"--config={gateway(tmp_path, models={'pair': ['open/one', 'open/two']})}"])
    assert "without a price: open/one, open/two." in "".join(capsys.readouterr())


def test_a_header_that_the_gateway_sends_itself_is_reported_and_a_default_is_replaced(tmp_path, capsys):
    (tmp_path / "key").write_text("one")
    headers = {"Authorization": "Bearer two", "User-Agent": "ours"}
    path = gateway(
        tmp_path, providers={"open": AT | {"api_keys": [{"file": str(tmp_path / "key")}], "headers": headers}}
    )
    main(["check-config", f"--config={path}"])
    said = "".join(capsys.readouterr())
    assert ("headers.Authorization" in said, "User-Agent" in said) == (True, False)
    _, settings = plugin_config(load_settings(path, {}), "gateway", Settings)
    sent = Targets(settings, ()).providers["open"].auth_headers()
    assert [value for name, value in sent if name == b"user-agent"] == [b"ours"]


def test_true_is_no_price():
    with pytest.raises(ValueError, match="not true or false"):
        Settings.model_validate({"prices": {"m": {"input": True}}})
