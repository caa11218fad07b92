"""The commands of `quartet`, one module per command.

Each module is a `CommandModule`: it returns an `Exit` code from `run`, and writes through the `Terminal` that it is
given. `arguments` declares the arguments of them all. `of_plugin` finds the commands of plugins
(`quartet NAME-OF-PLUGIN …`), and `plain` or `with_context` runs them.

A command's module is imported only when it is needed, so this file must not import one. Commands only parse and print
around the rest of the host, and nothing but the command line may import them.
"""

from argparse import Namespace
from collections.abc import Mapping
from enum import IntEnum
from importlib import import_module
from typing import Protocol

from host.commands.terminal import Terminal


class Exit(IntEnum):
    """The exit codes of `quartet`, also listed in `quartet --help`."""

    OK = 0
    FAILURE = 1
    USAGE = 2
    CONFIG = 3
    PLUGIN = 4
    INTERRUPTED = 130


class CommandModule(Protocol):
    """The interface of a command module in this package."""

    def run(self, arguments: Namespace, terminal: Terminal) -> int:
        """Carry the command out and return its exit code."""


# In the order of the help. The texts are here so that printing the help imports no command.
HELP: Mapping[str, str] = {
    "run": "run the host with the enabled plugins, until Ctrl-C or SIGTERM",
    "admin": "print a link that signs a browser in as the administrator, or the admin token",
    "plugins": "list, check or install plugins",
    "check-config": "find every mistake in the configuration, without starting anything",
    "schema": "print the JSON Schema of config.toml, with the sections of the enabled plugins",
    "routes": "list the routes of the host and of the enabled plugins, without starting anything",
    "new-plugin": "create a working plugin package with tests",
    "doctor": "check the installation: versions, port, servers, folders, limits, plugins",
    "people": "list the people of the running host, or remove one",
    "dump": "write the plugins' data in Postgres to a file, while the host runs or not",
    "restore": "restore the plugins' data in Postgres from a dump",
    "psql": "open the database in psql, the terminal of PostgreSQL",
    "version": "show the versions of Quartet and its dependencies",
}
NAMES = tuple(HELP)


def command(name: str) -> CommandModule:
    """The module of one of `NAMES`."""
    module: CommandModule = import_module(f".{name.replace('-', '_')}", __package__)
    return module
