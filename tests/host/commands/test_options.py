"""The options that select a configuration count wherever they stand on a command line."""

import pytest

from host.cli import main
from host.commands.of_plugin import parser_of
from host.commands.options import parse_command_line
from host.commands.terminal import Terminal
from host.loader.discovery import commands_of
from tests.host.config.regenerate import BUILT_IN


def gateway_arguments(line):
    plugin = next(each for each in BUILT_IN.loaded if each.name == "gateway")
    commands = {command.name: command for command in commands_of(plugin)}
    return parse_command_line(parser_of(plugin, commands), line.split(), Terminal())


@pytest.mark.parametrize("place", range(4))
def test_the_configuration_may_be_named_before_and_after_each_subcommand(place):
    words = ["teams", "set", "search"]
    words.insert(place, "--config keys --safe-mode")
    given = gateway_arguments(" ".join(words))
    assert (str(given.config), given.safe_mode, given.name) == ("keys", True, "search")
    assert given.quartet_command.name == "teams"


@pytest.mark.parametrize("line", ["teams --url U --token T set search", "teams set search --url U --token T"])
def test_the_gateways_host_may_be_named_before_and_after_a_subcommand(line):
    given = gateway_arguments(line)
    assert (given.url, given.token) == ("U", "T")


def test_settings_of_all_levels_count_in_their_order():
    given = gateway_arguments("--set a=1 teams --set b=2 --config first list --set a=3 --config last")
    assert (given.sets, str(given.config)) == (["a=1", "b=2", "a=3"], "last")


def test_an_abbreviated_option_counts_and_a_word_after_two_dashes_is_no_option():
    given = gateway_arguments("teams --conf site.toml --set a=1 set -- --safe-mode")
    assert (str(given.config), given.sets, given.safe_mode, given.name) == ("site.toml", ["a=1"], False, "--safe-mode")


def test_a_command_of_the_host_reads_or_reports_the_option(tmp_path, capsys):
    assert main(["plugins", "--config", str(tmp_path / "missing.toml"), "list"]) == 3
    assert "missing.toml" in capsys.readouterr().err
    assert main(["version", "--config", "missing.toml"]) == 0
    assert "ignores --config" in capsys.readouterr().err
