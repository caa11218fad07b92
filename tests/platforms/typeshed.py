"""Lists the names of the standard library that Linux has and another platform lacks, from mypy's copy of typeshed."""

import ast
import sys
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from types import SimpleNamespace

from tests.needs import missing

MODULES = (
    "errno", "fcntl", "grp", "mmap", "os", "pwd", "resource", "select", "selectors", "signal", "socket", "termios",
    "time",
)  # fmt: skip


def lacking_names(platform: str) -> dict[str, list[str] | None]:
    """The names that `platform` lacks in each module. None means that it lacks the whole module."""
    mypy = find_spec("mypy")
    if mypy is None or mypy.origin is None:
        missing("mypy is not installed: run `make setup`")
    stubs = Path(mypy.origin).parent / "typeshed" / "stdlib"
    lacking: dict[str, list[str] | None] = {}
    for module in MODULES:
        stub = stubs / module / "__init__.pyi" if (stubs / module).is_dir() else stubs / f"{module}.pyi"
        body = ast.parse(stub.read_text()).body
        on_linux, there = set(_names(body, "linux")), set(_names(body, platform))
        lacking[module] = sorted(on_linux - there) if there else None
    return lacking


def _names(body: list[ast.stmt], platform: str) -> Iterator[str]:
    """The public names that a stub defines or exports on `platform`, for the running Python."""
    system = SimpleNamespace(platform=platform, version_info=sys.version_info)
    for statement in body:
        match statement:
            case ast.If(test=test):
                is_met = eval(ast.unparse(test), {"sys": system})
                yield from _names(statement.body if is_met else statement.orelse, platform)
            case ast.ImportFrom(names=aliases):
                yield from (alias.name for alias in aliases if alias.asname == alias.name)
            case (
                ast.FunctionDef(name=name)
                | ast.ClassDef(name=name)
                | ast.AnnAssign(target=ast.Name(id=name))
                | ast.Assign(targets=[ast.Name(id=name)])
            ) if not name.startswith("_"):
                yield name
