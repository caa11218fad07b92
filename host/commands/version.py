"""`quartet version`: prints the versions of Quartet and its dependencies."""

import platform
from argparse import Namespace
from importlib.metadata import PackageNotFoundError, version

from host.api import API_VERSION
from host.base.results import aligned
from host.commands.terminal import Terminal

_PACKAGES = ("trio", "hypercorn", "quart", "quart-trio", "psycopg", "redis", "httpx", "pydantic", "pluggy")


def run(arguments: Namespace, terminal: Terminal) -> int:
    versions = {
        "quartet": _version("quartet-host"),
        "plugin api": API_VERSION,
        "python": platform.python_version(),
        **{package: _version(package) for package in _PACKAGES},
    }
    if arguments.json:
        terminal.json(versions)
    else:
        terminal.line("\n".join(aligned(list(versions.items()))))
    return 0


def _version(distribution: str) -> str:
    try:
        return version(distribution)
    except PackageNotFoundError:
        return "not installed"
