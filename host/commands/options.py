"""The command-line options that select a configuration."""

import os
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from host.commands.repeated_options import AppendSetting

if TYPE_CHECKING:
    from host.config.settings import Settings


def add_config_options(parser: ArgumentParser) -> None:
    """Declare `--config`, `--set` and `--safe-mode`."""
    group = parser.add_argument_group("configuration")
    group.add_argument(
        "--config",
        type=Path,
        metavar="FILE",
        help="read this file; otherwise $QUARTET_CONFIG, ./config.toml, or the shipped defaults",
    )
    group.add_argument(
        "--set",
        action=AppendSetting,
        default=[],
        metavar="KEY=VALUE",
        dest="sets",
        help="override one key, as in --set server.port=80 (repeatable)",
    )
    group.add_argument("--safe-mode", action="store_true", help="load built-in plugins only")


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
