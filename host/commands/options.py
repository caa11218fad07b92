"""The command-line options that select a configuration."""

import os
from argparse import SUPPRESS, ArgumentError, ArgumentParser, Namespace
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from host.commands.repeated_options import AppendSetting, NotingParser, StoreShared

if TYPE_CHECKING:
    from host.config.settings import Settings


_CONFIG_OPTIONS: Final[Mapping[str, Mapping[str, Any]]] = {
    "--config": {
        "action": StoreShared,
        "type": Path,
        "metavar": "FILE",
        "help": "read this file; otherwise $QUARTET_CONFIG, ./config.toml, or the shipped defaults",
    },
    "--set": {
        "action": AppendSetting,
        "default": [],
        "metavar": "KEY=VALUE",
        "dest": "sets",
        "help": "override one key, as in --set server.port=80 (repeatable)",
    },
    "--safe-mode": {
        "action": StoreShared,
        "nargs": 0,
        "const": True,
        "default": False,
        "help": "load built-in plugins only",
    },
}


def add_config_options(parser: ArgumentParser) -> None:
    """Declare `--config`, `--set` and `--safe-mode` for a command that reads the configuration."""
    group = parser.add_argument_group("configuration")
    for option, declaration in _CONFIG_OPTIONS.items():
        group.add_argument(option, **declaration)


def accept_config_options(command: ArgumentParser, *, in_help: bool = False) -> None:
    """Accept these options also after a command and each of its subcommands that does not declare them itself."""
    parsers = command.with_subcommands() if isinstance(command, NotingParser) else [command]
    for parser in parsers:
        for option, declaration in _CONFIG_OPTIONS.items():
            text = declaration["help"] if in_help else SUPPRESS
            with suppress(ArgumentError):
                parser.add_argument(option, **{**declaration, "default": SUPPRESS, "help": text})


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
