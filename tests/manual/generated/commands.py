"""The pages of commands: one for `quartet` itself, and one for each built-in plugin."""

import re
import textwrap
from collections.abc import Iterator
from typing import Final

from host.commands import Exit
from host.commands.command_line import build_parser
from tests.manual.generated.tools.markdown import from_plain, sentence, table
from tests.manual.generated.tools.parsers import Argument, Command, common_options, host_commands, plugin_commands
from tests.manual.regenerate import Page

_SOURCE: Final = "the texts that `--help` prints"
_SYSTEMS: Final = {"frontrow": "FrontRow", "raft": "Raft", "liveboard": "Liveboard", "gateway": "The gateway"}
_HOST_INTRODUCTION: Final = """\
This page lists the commands of the program `quartet`, their [common options](#common-options)
and their [exit codes](#exit-codes).
Plugins add commands of their own, which `quartet NAME --help` lists: see those of {links}."""
_PLUGIN_INTRODUCTION: Final = """\
This page lists the commands that begin with `quartet {name}`. All of them also take \
[the common options](../operating/command-line.md#common-options), such as `--config`."""
_COMMON_OPTIONS: Final = """\
Every command that reads [the configuration](configuration.md) takes these options, after the command or after any of \
its subcommands.

A command that only sends a request, such as `quartet gateway keys list`, reads just the site's address, the admin \
token, the data folder and the log's settings.
So do `quartet admin` and the commands of Raft and Liveboard. They may overlook a mistake elsewhere in the file, which \
`quartet check-config` finds."""


def pages() -> list[Page]:
    plugins = plugin_commands()
    assert set(plugins) == set(_SYSTEMS)
    return [_host_page(), *(_plugin_page(name, plugins[name]) for name in _SYSTEMS)]


def _host_page() -> Page:
    *links, last = [f"[{system.replace('The ', 'the ')}](../{name}/commands.md)" for name, system in _SYSTEMS.items()]
    blocks = [
        _HOST_INTRODUCTION.format(links=f"{', '.join(links)} and {last}"),
        *_sections(host_commands(), level=2, inherited=common_options()),
        "## Common options",
        _COMMON_OPTIONS,
        _table_of(common_options()),
        "## Exit codes",
        _exit_codes(),
    ]
    return Page("operating/command-line.md", "Command line", _SOURCE, "\n\n".join(blocks))


def _plugin_page(name: str, commands: list[Command]) -> Page:
    blocks = [_PLUGIN_INTRODUCTION.format(name=name), *_sections(commands, level=2, inherited=common_options())]
    return Page(f"{name}/commands.md", f"{_SYSTEMS[name]}'s commands", _SOURCE, "\n\n".join(blocks))


def _exit_codes() -> str:
    meanings = dict(re.findall(r"^  (\d+) +(.+)$", build_parser(None).epilog or "", re.MULTILINE))
    assert set(map(int, meanings)) == set(Exit), "`quartet --help` must explain every exit code"
    return table(("exit code", "meaning"), [(f"`{code}`", sentence(text)) for code, text in meanings.items()])


def _sections(commands: list[Command], level: int, inherited: list[Argument]) -> Iterator[str]:
    """The blocks of Markdown for these commands. They leave out the `inherited` options, which stand further up."""
    for command in commands:
        own = [argument for argument in command.arguments if argument not in inherited]
        # Positional and required arguments come first.
        own.sort(key=lambda argument: (bool(argument.flags), bool(argument.flags) and not argument.is_required))
        yield f"{'#' * level} `{command.name}`"
        yield from _paragraphs(command.description)
        needed = [argument.usage() for argument in own if argument.is_required or not argument.flags]
        if needed:
            yield f"Usage: `{command.name} {' '.join(needed)}`"
        if own and command.subcommands:
            yield "Each of its subcommands takes these options:"
        if own:
            yield _table_of(own)
        yield from _paragraphs(command.epilog)
        yield from _sections(command.subcommands, level + 1, inherited + own)


def _table_of(arguments: list[Argument]) -> str:
    return table(("argument", "meaning"), [(_name(argument), _meaning(argument)) for argument in arguments])


def _name(argument: Argument) -> str:
    """The search of the manual finds a row by the code in its first cell, so an option's value is not code."""
    if not argument.flags:
        return f"`{argument.value}`"
    flags = ", ".join(f"`{flag}`" for flag in argument.flags)
    return f"{flags} {argument.value}".strip()


def _meaning(argument: Argument) -> str:
    meaning = sentence(from_plain(argument.help))
    if all(choice in argument.help for choice in argument.choices):
        return meaning
    choices = ", ".join(f"`{choice}`" for choice in argument.choices)
    return f"{meaning} One of {choices}."


def _paragraphs(text: str) -> Iterator[str]:
    """The blocks for a description or an epilog. Examples and indented lines keep their form."""
    for paragraph in filter(None, text.strip("\n").split("\n\n")):
        # Tests run the manual's blocks of the language `sh`, but these examples have made-up names and ids.
        parts = re.fullmatch(r"(?P<label>examples?\b[^:]*:|.*?:(?=\n  ))(?P<lines>.*)", paragraph, re.DOTALL)
        if parts is None:
            yield sentence(from_plain(paragraph))
            continue
        label = from_plain(parts["label"])
        yield label[0].upper() + label[1:]
        lines = textwrap.dedent(parts["lines"].strip("\n"))
        yield f"```text\n{lines}\n```"
