"""Every installation gets the versions that the tests ran with, and everything that the code imports."""

import ast
import re
import sys
import tomllib
from importlib.metadata import packages_distributions
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[2]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
OWN = ("host", "plugins", "quartet", "quartet_raft")
# The test kit for plugin authors, which pytest itself loads.
TEST_KIT = {"host/testing.py", "host/testing_servers.py"}
LOCK_FILES = ("run.lock", "requirements.lock", "benchmarks.lock", "package-lock.json")


def pins(lock_file: str) -> dict[str, set[str]]:
    """The versions of each package; several where they differ between Pythons."""
    found: dict[str, set[str]] = {}
    for name, version in re.findall(r"^([\w.-]+)==(\S+)", (ROOT / lock_file).read_text(), re.MULTILINE):
        found.setdefault(name, set()).add(version)
    return found


@pytest.mark.parametrize("name", LOCK_FILES)
def test_a_lock_file_names_no_address(name: str) -> None:
    """An address would be the one of a mirror that only some machines reach."""
    # npm copies a package's link for donations into its lock file, and downloads nothing from it.
    assert "://" not in re.sub(r'"funding": \{[^}]*\}', "", (ROOT / name).read_text())


def test_all_installations_get_the_same_versions() -> None:
    tests, run = pins("requirements.lock"), pins("run.lock")
    assert run.items() <= tests.items()
    tested = {Requirement(line) for line in PROJECT["optional-dependencies"]["tested"]}
    for requirement in tested:
        (pin,) = requirement.specifier
        assert pin.version in run[requirement.name], requirement
    declared = {canonicalize_name(Requirement(line).name) for line in PROJECT["dependencies"]}
    assert declared <= {requirement.name for requirement in tested}


@pytest.mark.slow
def test_every_import_is_declared() -> None:
    """One that comes only with another package's dependencies is gone when that package drops it."""
    extras = [line for name, lines in PROJECT["optional-dependencies"].items() if name != "tested" for line in lines]
    declared = {canonicalize_name(Requirement(line).name) for line in (*PROJECT["dependencies"], *extras)}
    owners = packages_distributions()
    undeclared = set()
    files = {str(path.relative_to(ROOT)): path for top in OWN for path in (ROOT / top).rglob("*.py")}
    for name in files.keys() - TEST_KIT:
        for module in imported(ast.parse(files[name].read_text())) - set(OWN) - sys.stdlib_module_names:
            if declared.isdisjoint(canonicalize_name(owner) for owner in owners.get(module, [module])):
                undeclared.add(f"{name} imports {module}")
    assert not undeclared


def imported(tree: ast.AST) -> set[str]:
    """The top-level names of all modules that are imported absolutely."""
    names = [alias.name for node in ast.walk(tree) if isinstance(node, ast.Import) for alias in node.names]
    names += [
        node.module for node in ast.walk(tree) if isinstance(node, ast.ImportFrom) and node.module and not node.level
    ]
    return {name.partition(".")[0] for name in names}
