"""The shipped config.toml is current, and sets no key to anything but its default."""

import re
from dataclasses import fields
from pathlib import Path

import pytest

from host.config.loading import load_settings, plugin_config
from host.config.settings import SECTIONS, LimitsSettings, PluginSettings
from host.config.sources import shipped_config
from host.http.server.limits import Limits
from host.loader.inventory import take_inventory, take_valid_inventory
from tests.host.config.regenerate import BUILT_IN, EXAMPLES, TABLES, config_toml

SETTINGS = load_settings(shipped_config(), {})


def test_config_toml_is_what_the_models_say() -> None:
    assert shipped_config().read_text(encoding="utf-8") == config_toml(), "run python -m tests.host.config.regenerate"


def test_config_toml_says_what_the_defaults_are() -> None:
    defaults = load_settings(None, {})
    for name in SECTIONS:
        assert getattr(SETTINGS, name) == getattr(defaults, name), f"[{name}]"
    for name, model in BUILT_IN.models.items():
        host_part, config = plugin_config(SETTINGS, name, model)
        assert host_part == PluginSettings(enabled=True)
        in_file, by_default = dict(config or ()), dict(model() if model else ())
        different = [key for key in by_default if in_file[key] != by_default[key]]
        assert different == [], f"[plugins.{name}] has other values than the model"


def test_config_toml_leaves_plugins_their_defaults_for_several_workers() -> None:
    shipped, bare = (
        take_inventory(load_settings(path, {}, ["server.workers=2", "plugins.gateway.enabled=true"]))
        for path in (shipped_config(), None)
    )
    assert shipped.configured["gateway"] == bare.configured["gateway"]


def test_the_commented_examples_of_config_toml_are_valid(tmp_path: Path) -> None:
    names = "|".join(key.rpartition(".")[2] for key in EXAMPLES)
    text = config_toml().replace("# [plugins.NAME]", "[plugins.example]")
    text, count = re.subn(rf"^# ((?:{names}) = .+)$", r"\1", text, flags=re.MULTILINE)
    assert count == len(EXAMPLES)
    path = tmp_path / "config.toml"
    path.write_text(text, encoding="utf-8")
    secrets = {value["env"]: "postgresql://a-long-enough-secret" for value in EXAMPLES.values() if type(value) is dict}
    settings = load_settings(path, secrets)
    assert plugin_config(settings, "example", None)[0] == PluginSettings(enabled=True, required=True)


@pytest.mark.parametrize("key", TABLES["plugins.gateway"])
def test_each_commented_table_of_config_toml_loads_when_it_is_uncommented(
    key: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = shipped_config().read_text(encoding="utf-8")
    [example] = re.findall(rf"^# \[plugins\.gateway\.{key}\b.*\n(?:# .*\n)+", text, re.MULTILINE)
    path = tmp_path / "config.toml"
    path.write_text(text.replace(example, re.sub(r"(?m)^# ", "", example)), encoding="utf-8")
    variables = ("GROQ_API_KEY", "OPENAI_API_KEY", *re.findall(r'env = "(\w+)"', example))
    secrets = dict.fromkeys(variables, "a-secret-that-is-long-enough")
    for name, secret in secrets.items():
        monkeypatch.setenv(name, secret)
    _, gateway = take_valid_inventory(load_settings(path, secrets), [], only=["gateway"]).configured["gateway"]
    assert getattr(gateway, key)


def test_limits_of_the_configuration_are_those_of_the_engines() -> None:
    assert [field.name for field in fields(Limits)] == list(LimitsSettings.model_fields)
    assert LimitsSettings().to_limits() == Limits()
    assert SETTINGS.server.limits.to_limits() == Limits()
    changed = load_settings(None, {}, ["server.limits.websocket_ping_s=off", "server.limits.request_s=2m"])
    assert changed.server.limits.to_limits() == Limits(websocket_ping_s=None, request_s=120.0)
