"""Reads the commands and their arguments from argparse's parsers.

argparse has no public list of a parser's arguments, but it passes them to the parser's formatter. The formatted help
itself is of no use here, because it depends on the version of Python and on the width of the terminal.
"""

from argparse import ONE_OR_MORE, PARSER, SUPPRESS, ZERO_OR_MORE, Action, ArgumentParser, HelpFormatter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from host.commands import NAMES
from host.commands.command_line import build_parser
from host.commands.of_plugin import parser_of
from host.commands.options import add_config_options
from host.loader.discovery import commands_of
from tests.host.config.regenerate import BUILT_IN


@dataclass(frozen=True)
class Argument:
    """An option, or without `flags` a positional argument. `value` is the placeholder of its value, if it takes one."""

    flags: tuple[str, ...]
    value: str
    help: str
    choices: tuple[str, ...]
    is_required: bool

    def usage(self) -> str:
        words = f"{self.flags[-1]} {self.value}".strip() if self.flags else self.value
        return words if self.is_required else f"[{words}]"


@dataclass(frozen=True)
class Command:
    """A command with its whole name, such as "quartet raft member add"."""

    name: str
    description: str
    epilog: str
    arguments: list[Argument]
    subcommands: list["Command"]

    def with_subcommands(self) -> Iterator["Command"]:
        yield self
        for subcommand in self.subcommands:
            yield from subcommand.with_subcommands()


def host_commands() -> list[Command]:
    return [_command(f"quartet {name}", _subparsers(_actions(build_parser(name)))[name]) for name in NAMES]


def plugin_commands() -> dict[str, list[Command]]:
    """The commands of the built-in plugins, by the plugin's name."""
    found = {}
    for plugin in BUILT_IN.loaded:
        parser = parser_of(plugin, {command.name: command for command in commands_of(plugin)})
        found[plugin.name] = _command(f"quartet {plugin.name}", parser).subcommands
    return found


def common_options() -> list[Argument]:
    parser = ArgumentParser()
    add_config_options(parser)
    return _command("quartet", parser).arguments


def _command(name: str, parser: ArgumentParser) -> Command:
    actions = _actions(parser)
    shown = [action for action in actions if action.help != SUPPRESS and "--help" not in action.option_strings]
    return Command(
        name=name,
        description=parser.description or "",
        epilog=parser.epilog or "",
        arguments=[_argument(action) for action in shown if action.nargs != PARSER],
        subcommands=[_command(f"{name} {word}", inner) for word, inner in _subparsers(actions).items()],
    )


def _actions(parser: ArgumentParser) -> list[Action]:
    found: list[Action] = []

    class Collector(HelpFormatter):
        def add_usage(self, usage: str | None, actions: Iterable[Action], *others: Any, **named: Any) -> None:
            found.extend(actions)

    parser.formatter_class = Collector
    parser.format_usage()
    return found


def _subparsers(actions: list[Action]) -> Mapping[str, ArgumentParser]:
    for action in actions:
        if action.nargs == PARSER:
            assert isinstance(action.choices, Mapping)
            return action.choices
    return {}


def _argument(action: Action) -> Argument:
    return Argument(
        flags=tuple(action.option_strings),
        value=_placeholder(action),
        help=(action.help or "") % vars(action),
        choices=tuple(map(str, action.choices or ())),
        is_required=action.required,
    )


def _placeholder(action: Action) -> str:
    if action.nargs == 0:
        return ""
    if action.metavar is not None:
        word = str(action.metavar)
    elif not action.option_strings:
        word = action.dest
    elif action.type in (int, float):
        word = "N"
    else:
        # argparse would repeat the whole flag, which makes the table's first column too wide.
        word = action.option_strings[-1].rpartition("-")[2]
    dots = "…" if action.nargs in (ONE_OR_MORE, ZERO_OR_MORE) else ""
    return f"{word.upper()}{dots}"
