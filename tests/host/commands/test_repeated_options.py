"""The last value of a repeated option counts, and the command says that it has ignored the others."""

import pytest

from host.cli import main
from host.commands.of_plugin import parser_of
from host.commands.options import accept_config_options, add_config_options
from host.commands.plugin_help import plugin_parser
from host.commands.repeated_options import parse_noting
from host.loader.discovery import commands_of
from tests.host.config.regenerate import BUILT_IN


def parse(line):
    parser, commands = plugin_parser("tide", "", {"keys": ""})
    add_config_options(commands["keys"])
    inner = commands["keys"].add_subparsers().add_parser("list")
    for each in (commands["keys"], inner):
        each.add_argument("-t", "--token")
    inner.add_argument("--model", action="append")
    inner.add_argument("--fast", action="store_const", const="fast", dest="mode")
    inner.add_argument("--slow", action="store_const", const="slow", dest="mode")
    return parse_noting(parser, line.split())


@pytest.mark.parametrize("line", ["keys list -t secret --token last", "keys --token secret list --token=last"])
def test_earlier_value_is_reported_but_not_shown(line):
    parsed = parse(line)
    assert parsed.arguments.token == "last"
    assert parsed.notes == ["note: --token is given more than once. Its last value counts, and the rest is ignored."]


def test_option_that_another_replaces_is_reported():
    parsed = parse("keys list --fast --slow")
    assert parsed.arguments.mode == "slow"
    assert parsed.notes == ["note: --fast is ignored, because the later option --slow replaces it."]


def test_repetition_that_loses_nothing_gets_no_note():
    parsed = parse("keys --set a=1 --set b=2 --set c={d=1} --set c={e=1} list -t x -t x --model a --model b")
    assert (parsed.notes, parsed.arguments.model, len(parsed.arguments.sets)) == ([], ["a", "b"], 4)


def test_command_of_the_host_reports_an_earlier_file_and_an_earlier_setting(tmp_path, capsys):
    (tmp_path / "last.toml").touch()
    files = [f"--config={tmp_path / name}" for name in ("first.toml", "last.toml")]
    assert main(["check-config", *files, "--set=server.port=1", "--set=server.port=2"]) == 0
    notes = capsys.readouterr().err
    assert "--config is given more than once" in notes
    assert "--set server.port is given more than once" in notes


def gateway_arguments(line):
    plugin = next(each for each in BUILT_IN.loaded if each.name == "gateway")
    commands = {command.name: command for command in commands_of(plugin)}
    return parse_noting(parser_of(plugin, commands), line.split())


@pytest.mark.parametrize("place", range(4))
def test_the_configuration_may_be_named_before_and_after_each_subcommand(place):
    words = ["teams", "set", "search"]
    words.insert(place, "--config keys --safe-mode")
    parsed = gateway_arguments(" ".join(words))
    given = parsed.arguments
    assert (str(given.config), given.safe_mode, given.name, parsed.notes) == ("keys", True, "search", [])
    assert given.quartet_command.name == "teams"


@pytest.mark.parametrize("line", ["teams --url U --token T set search", "teams set search --url U --token T"])
def test_the_gateways_host_may_be_named_before_and_after_a_subcommand(line):
    given = gateway_arguments(line).arguments
    assert (given.url, given.token) == ("U", "T")


def test_settings_of_all_levels_count_in_their_order():
    parsed = gateway_arguments("--set a=1 teams --set b=2 --config first list --set a=3 --config last")
    assert (parsed.arguments.sets, str(parsed.arguments.config)) == (["a=1", "b=2", "a=3"], "last")
    assert len(parsed.notes) == 2


def test_a_subcommand_keeps_its_own_option_of_the_same_name():
    parser, commands = plugin_parser("tide", "", {"gauges": ""})
    add_config_options(commands["gauges"])
    commands["gauges"].add_subparsers().add_parser("edit").add_argument("--set", dest="level")
    accept_config_options(parser)
    given = parse_noting(parser, ["gauges", "edit", "--set", "high", "--config", "site.toml"]).arguments
    assert (given.level, given.sets, str(given.config)) == ("high", [], "site.toml")


def test_a_command_of_the_host_reads_or_reports_the_option(tmp_path, capsys):
    assert main(["plugins", "--config", str(tmp_path / "missing.toml"), "list"]) == 3
    assert "missing.toml" in capsys.readouterr().err
    assert main(["version", "--config", "missing.toml"]) == 0
    assert "ignores --config" in capsys.readouterr().err
