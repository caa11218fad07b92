"""Checks of what every command needs in order to start: Python, the packages and the working directory.

This module imports little, so that it still works when the host cannot be imported.
"""

from collections.abc import Iterator
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Final

from host.commands.doctor import packages
from host.commands.doctor.findings import Finding

PYTHON_MIN: Final = (3, 14)


def check_python(running: tuple[int, ...]) -> Finding:
    """Whether this Python is new enough."""
    text = ".".join(str(part) for part in running)
    if running[:2] >= PYTHON_MIN:
        return Finding("Python", "ok", text)
    wanted = ".".join(str(part) for part in PYTHON_MIN)
    return Finding("Python", "failure", text, f"use Python {wanted} or later")


def check_quart_pair() -> Finding:
    """Whether Quart and quart-trio fit together: each minor of Quart breaks quart-trio (quart-trio#22)."""
    try:
        found = f"quart {version('quart')} with quart-trio {version('quart-trio')}"
    except PackageNotFoundError as error:
        return Finding("Quart", "failure", f"{error.name} is not installed", "install quartet-host again")
    try:
        import quart_trio  # noqa: F401
    except Exception as error:
        return Finding("Quart", "failure", f"{found}: {error}", "install quartet-host again: it pins the two together")
    return Finding("Quart", "ok", found)


def check_packages(differences: list[str]) -> Finding:
    """Whether the installed packages are those that the tests ran with; others within the ranges mostly work, too."""
    if not differences:
        return Finding("packages", "ok", "the tested versions")
    return Finding("packages", "warning", ", ".join(differences), "pip install 'quartet-host[tested]'")


def check_metadata() -> Iterator[Finding]:
    """A failure for each package whose metadata cannot be read. The host reads all of them to find its plugins."""
    for damage in packages.damaged():
        yield Finding("packages", "failure", damage, "delete that folder, and install the package again")


def check_working_dir() -> Iterator[Finding]:
    """A failure if the working directory is gone, since relative paths start there."""
    try:
        Path.cwd()
    except FileNotFoundError:
        yield Finding("folder", "failure", "the working directory was deleted", "change to a folder that exists")
