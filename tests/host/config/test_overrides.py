"""The environment and `--set` change the keys that they name, and nothing else gets lost on the way."""

import tomllib
from pathlib import Path

import pytest

from host.base.errors import ConfigError
from host.cli import main
from host.config.loading import find_config, load_settings
from host.config.sources import read_sources

TEAMS = "QUARTET__PLUGINS__GATEWAY__TEAMS"


@pytest.fixture
def config(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path / "config.toml"


def test_inline_table_keeps_the_other_keys_of_the_file(config):
    config.write_text("[server]\nport = 1\n[plugins.gateway.teams.search]\nbudget_usd = 100\nmember_groups = ['a']")
    sets = ['server={host="::1"}', 'plugins.gateway.teams.search={member_groups=["b"]}']
    raw = read_sources(config, {TEAMS: "{ops={budget_usd=5}}"}, sets)
    assert raw.data["server"] == {"port": 1, "host": "::1"}
    teams = raw.data["plugins"]["gateway"]["teams"]
    assert teams == {"search": {"budget_usd": 100, "member_groups": ["b"]}, "ops": {"budget_usd": 5}}
    assert (raw.source(("server", "port")), raw.source(("server", "host"))) == (f"{config}:2", "--set")


def test_section_of_a_plugin_is_no_reference_to_a_secret(config):
    config.write_text("[plugins.tide]\nfile = 'tide.py'")
    assert read_sources(config, {}, ['plugins.tide={env="test"}']).data["plugins"]["tide"].keys() == {"file", "env"}


def test_empty_table_removes_the_keys_with_a_note(config, capsys):
    config.write_text("[site]\nmanual = false")
    assert main(["check-config", "--set", "site={}"]) == 0
    assert "site (--set): this empty table removes manual" in capsys.readouterr().out


@pytest.mark.parametrize("item", ["admin.token.env=T", 'admin.token={env="T"}', 'admin={token={env="T"}}'])
def test_reference_replaces_one_of_the_other_kind(config, item):
    config.write_text("[admin]\ntoken = { file = 'missing' }")
    assert load_settings(config, {"T": "new"}, [item]).admin.token.reveal() == "new"


def test_variable_with_a_table_does_not_become_the_secret_in_it(config):
    config.write_text("[admin]\ntoken = { file = 'missing' }")
    with pytest.raises(ConfigError, match="a secret by reference"):
        load_settings(config, {"QUARTET__ADMIN": '{token="written out"}'})


@pytest.mark.parametrize(("team", "part"), [("Sales", "SALES"), ("my-team", "MY_TEAM"), ("plain", "PLAIN")])
def test_variable_reaches_a_name_with_capitals_or_hyphens(config, team, part):
    config.write_text(f"[plugins.gateway.teams.{team}]\nbudget_usd = 100")
    raw = read_sources(config, {f"{TEAMS}__{part}__BUDGET_USD": "5"}, [])
    assert raw.data["plugins"]["gateway"]["teams"] == {team: {"budget_usd": 5}}


def test_variable_that_fits_two_names_is_refused(config):
    config.write_text("[plugins.gateway.teams.Ops]\n[plugins.gateway.teams.OPS]")
    (problem,) = read_sources(config, {f"{TEAMS}__OPS__BUDGET_USD": "5"}, []).problems
    assert "teams.Ops and plugins.gateway.teams.OPS" in problem


def test_variable_with_single_underscores_gets_a_note_unless_a_reference_names_it(config, monkeypatch, capsys):
    config.write_text("[redis]\nurl = { env = 'QUARTET_REDIS_URL' }")
    monkeypatch.setenv("QUARTET_REDIS_URL", "embedded")
    monkeypatch.setenv("QUARTET_SERVER_PORT", "1234")
    assert main(["check-config"]) == 0
    output = capsys.readouterr().out
    assert "QUARTET_SERVER_PORT: it is ignored — to set the key, name it QUARTET__SERVER__PORT" in output
    assert "QUARTET_REDIS_URL" not in output


@pytest.mark.parametrize("make", [Path.mkdir, lambda path: path.symlink_to("missing.toml")])
def test_unusable_file_in_the_current_folder_is_refused(config, make):
    make(config)
    with pytest.raises(ConfigError, match=r"config\.toml: expected a readable file"):
        load_settings(find_config(None, {}), {})


def test_tilde_is_the_home_folder_unless_an_earlier_release_has_left_data(config, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    assert load_settings(None, {}, ["data.dir=~/data"]).data.dir == tmp_path / "home/data"
    (tmp_path / "~/data").mkdir(parents=True)
    assert load_settings(None, {}, ["data.dir=~/data"]).data.dir == Path("~/data")
    assert main(["check-config", "--set", "data.dir=~/data"]) == 0
    assert "not in the home folder" in capsys.readouterr().out


def test_effective_configuration_keeps_a_plugin_disabled(config, capsys):
    config.write_text("[plugins.frontrow]\nenabled = false\nstripe_key = 'written out'")
    assert main(["check-config", "--show-effective"]) == 0
    output = capsys.readouterr()
    assert tomllib.loads(output.out)["plugins"]["frontrow"] == {"enabled": False}
    assert "not shown: stripe_key" in output.err
