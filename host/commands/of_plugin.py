"""`quartet NAME-OF-PLUGIN command …`: finds a plugin's command, parses its arguments, and runs it.

Importing a plugin and its libraries takes ten times as long as most commands. So each built-in plugin has a
`help.toml`, which repeats its summary and its commands, and names the module whose `COMMANDS` hold each of them.
"""

import signal
import threading
import tomllib
from argparse import ArgumentParser, Namespace, RawDescriptionHelpFormatter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib import import_module
from typing import TYPE_CHECKING, Any

from host.base.plain_commands import PlainCommand
from host.commands import Exit
from host.commands.options import add_config_options, parse_command_line
from host.commands.terminal import Terminal
from host.loader import BUILT_IN_FOLDER, BUILT_IN_PACKAGE

if TYPE_CHECKING:
    from host.descriptors import Command
    from host.loader.discovery import Candidate, LoadedPlugin


def listing_of(name: str) -> dict[str, Any] | None:
    """The `help.toml` of a built-in plugin. None for any other name."""
    for path in BUILT_IN_FOLDER.glob("*/help.toml"):
        if path.parent.name == name:
            return tomllib.loads(path.read_text(encoding="utf-8"))
    return None


def listed_commands(name: str, listing: Mapping[str, Any], word: str) -> "list[Command | PlainCommand]":
    """The command that is called `word`, if there is one. Only its own module is imported."""
    for module, words in listing["modules"].items():
        if word in words:
            commands = import_module(module, f"{BUILT_IN_PACKAGE}.{name}").COMMANDS
            return [command for command in commands if command.name == word]
    return []


def run_listed(name: str, listing: Mapping[str, Any], words: Sequence[str], terminal: Terminal) -> int:
    """Like `run`, for a built-in plugin. It loads the plugin only for a command that needs a `PluginContext`."""
    parser, parsers = _parsers(name, listing["summary"], listing["commands"])
    # The command's name may follow the value of an option, such as --config.
    for word in parsers.keys() & words:
        for command in listed_commands(name, listing, word):
            _declare(parsers[word], command)
    return _carry_out(name, parse_command_line(parser, words, terminal), terminal)


def run(
    candidate: "Candidate", words: Sequence[str], terminal: Terminal, others: "Mapping[str, Candidate] | None" = None
) -> int:
    """Parse the remaining arguments as the plugin declares them, and run its command.

    The plugin need not be enabled. Nothing of it runs but the command: no task, no route.

    Raises:
        PluginError: the plugin cannot be loaded.
        ConfigError: its section, or the host's part of the configuration, cannot be used.
        HostError: an embedded server is needed and does not start.
    """
    from host.loader.discovery import commands_of, load

    plugin = load(candidate, others)
    commands = {command.name: command for command in commands_of(plugin)}
    if not commands:
        terminal.problems([f"plugin {plugin.name!r} has no commands"])
        return Exit.USAGE
    return _carry_out(plugin.name, parse_command_line(parser_of(plugin, commands), words, terminal), terminal)


def parser_of(plugin: "LoadedPlugin", commands: "Mapping[str, Command | PlainCommand]") -> ArgumentParser:
    """The parser of the plugin's commands.

    Raises:
        PluginError: a command cannot declare its arguments, for example because the host has one of its options.
    """
    parser, parsers = _parsers(plugin.name, plugin.info.summary, {each.name: each.help for each in commands.values()})
    for name, command in commands.items():
        try:
            _declare(parsers[name], command)
        except Exception as error:
            raise plugin.error(f"the arguments of the command {name}", error) from error
    return parser


def _parsers(name: str, summary: str, helps: Mapping[str, str]) -> tuple[ArgumentParser, dict[str, ArgumentParser]]:
    """The parser of `quartet NAME`, and that of each command, still without arguments."""
    parser = ArgumentParser(prog=f"quartet {name}", description=summary, formatter_class=RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(title="commands", metavar="COMMAND", dest="command", required=True)
    # Examples at the end of a help are to be copied, line by line.
    return parser, {
        command: commands.add_parser(command, help=text, description=text, formatter_class=RawDescriptionHelpFormatter)
        for command, text in helps.items()
    }


def _declare(parser: ArgumentParser, command: "Command | PlainCommand") -> None:
    if command.arguments is not None:
        command.arguments(parser)
    add_config_options(parser)
    parser.set_defaults(quartet_command=command)


def _carry_out(plugin: str, arguments: Namespace, terminal: Terminal) -> int:
    # Not `arguments.command`, which an option of the command may have replaced.
    command = arguments.quartet_command
    with _hangup_terminates():
        if isinstance(command, PlainCommand):
            from host.commands import plain

            return plain.run(plugin, command, arguments)
        from host.commands import with_context

        return with_context.run(plugin, command, arguments, terminal)


@contextmanager
def _hangup_terminates() -> Iterator[None]:
    """Turn SIGHUP into SIGTERM, at which a command that serves ends in order. Under nohup it stays ignored."""

    def terminate(*_: object) -> None:
        # A closed terminal may send it several times.
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        signal.raise_signal(signal.SIGTERM)

    if signal.getsignal(signal.SIGHUP) != signal.SIG_DFL or threading.current_thread() is not threading.main_thread():
        yield
        return
    signal.signal(signal.SIGHUP, terminate)
    try:
        yield
    finally:
        if signal.getsignal(signal.SIGHUP) is terminate:
            signal.signal(signal.SIGHUP, signal.SIG_DFL)
