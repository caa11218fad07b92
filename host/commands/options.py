"""The command-line options that select a configuration."""

import os
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from host.base.errors import ConfigError
from host.commands.terminal import Terminal

if TYPE_CHECKING:
    from host.config.essentials import Essentials
    from host.config.settings import Settings


def add_config_options(parser: ArgumentParser) -> None:
    """Declare `--config`, `--set` and `--safe-mode` for a command that reads the configuration."""
    group = parser.add_argument_group("configuration")
    group.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="read this file; otherwise $QUARTET_CONFIG, ./config.toml, or the shipped defaults",
    )
    group.add_argument(
        "--set",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        dest="sets",
        help="override one key, as in --set server.port=80 (repeatable)",
    )
    group.add_argument("--safe-mode", action="store_true", help="load built-in plugins only")


def split_config_options(words: Sequence[str]) -> tuple[Namespace, list[str]]:
    """These three options, and the other words of a command line."""
    parser = ArgumentParser(prog="quartet", add_help=False, allow_abbrev=False)
    add_config_options(parser)
    return parser.parse_known_args(words)


def parse_command_line(parser: ArgumentParser, words: Sequence[str], terminal: Terminal) -> Namespace:
    """Parse a command line, in which the three options may stand anywhere. A usage error raises SystemExit(2)."""
    given, others = split_config_options(words)
    arguments = parser.parse_args(others)
    if "sets" in arguments:
        # The command's own parser has read the abbreviated options.
        arguments.config = given.config or arguments.config
        arguments.sets = [*arguments.sets, *given.sets]
        arguments.safe_mode |= given.safe_mode
    elif len(others) < len(words):
        terminal.note("note: this command reads no configuration, so it ignores --config, --set and --safe-mode.")
    return arguments


def add_json_option(parser: ArgumentParser) -> None:
    """Declare `--json`."""
    parser.add_argument("--json", action="store_true", help="print JSON")


def settings_from(
    arguments: Namespace, sets: list[str] | None = None, secret_files: Mapping[str, bytes] | None = None
) -> tuple["Settings", list[str]]:
    """The settings that the options name, and the problems with them. `sets` come before the `--set` options.

    Raises:
        ConfigError: the file cannot be read, or is not TOML.
    """
    # Imported here, so that `doctor` can start and report it when pydantic cannot be imported.
    from host.config.loading import find_config, read_settings

    path = find_config(arguments.config, os.environ)
    return read_settings(path, os.environ, [*(sets or []), *arguments.sets], secret_files)


def essentials_from(arguments: Namespace, *plugins: str) -> "Essentials | Settings":
    """The keys that small commands read. In doubt, the whole configuration is checked, with these plugins' sections.

    Raises:
        ConfigError: one of these keys or a `--set` is wrong.
    """
    from host.config.essentials import read_essentials
    from host.config.sources import find_config

    if essentials := read_essentials(find_config(arguments.config, os.environ), os.environ, arguments.sets):
        return essentials
    settings, problems = settings_from(arguments)
    if plugins:
        from host.loader.inventory import take_valid_inventory

        take_valid_inventory(settings, problems, only=plugins)
    elif problems:
        raise ConfigError(problems)
    return settings
