"""The list of a plugin's commands.

Importing a plugin and its libraries takes ten times as long as printing its help. So each built-in plugin repeats its
summary and its commands in a `help.toml`.
"""

import tomllib
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Mapping
from pathlib import Path


def plugin_parser(
    name: str, summary: str, helps: Mapping[str, str]
) -> tuple[ArgumentParser, dict[str, ArgumentParser]]:
    """The parser of `quartet NAME`, and that of each command, still without arguments."""
    parser = ArgumentParser(prog=f"quartet {name}", description=summary, formatter_class=RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(title="commands", metavar="COMMAND", dest="command", required=True)
    # Examples at the end of a help are to be copied, line by line.
    return parser, {
        command: commands.add_parser(command, help=text, description=text, formatter_class=RawDescriptionHelpFormatter)
        for command, text in helps.items()
    }


def built_in_parser(name: str) -> ArgumentParser | None:
    """A parser that can only list the commands of a built-in plugin. None for any other name."""
    for path in Path(__file__).parents[2].glob("plugins/*/help.toml"):
        if path.parent.name == name:
            listed = tomllib.loads(path.read_text(encoding="utf-8"))
            return plugin_parser(name, listed["summary"], listed["commands"])[0]
    return None
