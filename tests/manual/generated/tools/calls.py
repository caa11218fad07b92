"""Finds calls in the source. Only the files that mention a name are parsed, because parsing all takes seconds."""

import ast
import importlib
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from typing import Any

from tests.manual.pages import DOCS

ROOT = DOCS.parent
Function = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass(frozen=True)
class Spot:
    """A node of a file's syntax tree, with the classes and functions around it, the outermost first."""

    file: "File"
    node: Any
    around: tuple[ast.ClassDef | Function, ...]

    @property
    def function(self) -> Function | None:
        functions = [each for each in self.around if isinstance(each, Function)]
        return functions[-1] if functions else None

    @property
    def name(self) -> str:
        """Such as "host/asgi/body.py:read_body". Unlike a line number, it survives most changes."""
        return f"{self.file.path}:{self.function.name if self.function else ''}"

    @property
    def callee(self) -> str:
        """What a call calls, as it is written. `super().__init__` stands for the first base class."""
        written = ast.unparse(self.node.func)
        if written == "super().__init__":
            owner = [each for each in self.around if isinstance(each, ast.ClassDef)][-1]
            return ast.unparse(owner.bases[0])
        return written


class File:
    """A Python file. `path` starts at the root of the repository."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.text = (ROOT / path).read_text(encoding="utf-8")

    @cached_property
    def spots(self) -> list[Spot]:
        """The file's calls and dictionaries, in their order."""
        found: list[Spot] = []

        def visit(node: ast.AST, around: tuple[ast.ClassDef | Function, ...]) -> None:
            if isinstance(node, ast.Call | ast.Dict):
                found.append(Spot(self, node, around))
            elif isinstance(node, ast.ClassDef | Function):
                around = (*around, node)
            for child in ast.iter_child_nodes(node):
                visit(child, around)

        visit(ast.parse(self.text), ())
        return found

    @cached_property
    def names(self) -> dict[str, Any]:
        return vars(importlib.import_module(self.path.removesuffix(".py").replace("/", ".")))

    @cached_property
    def constants(self) -> dict[str, Any]:
        return {name: value for name, value in self.names.items() if name.isupper()}


@cache
def files_in(folder: str, but: tuple[str, ...] = ()) -> list[File]:
    """The Python files below a folder, except those whose path from there starts with one of `but`."""
    paths = [path.relative_to(ROOT / folder).as_posix() for path in (ROOT / folder).rglob("*.py")]
    return [File(f"{folder}/{path}") for path in sorted(paths) if not path.startswith(but)]


def with_heirs(name: str, files: Sequence[File]) -> Iterator[str]:
    """This name, and those of the subclasses that inherit its constructor."""
    yield name
    for file in files:
        for heir in re.findall(rf"^class (\w+)\({name}\b", file.text if name in file.text else "", re.MULTILINE):
            if "__init__" not in vars(file.names[heir]):
                yield from with_heirs(heir, files)


def calls_of(name: str, files: Sequence[File]) -> Iterator[Spot]:
    """The calls of a function, class or method of this name."""
    for file in files:
        if f"{name}(" not in file.text and f"({name}" not in file.text:
            continue
        for spot in file.spots:
            if isinstance(spot.node, ast.Call) and _is_named(spot, name):
                yield spot


def callers(spot: Spot, files: Sequence[File]) -> Iterator[Spot]:
    """The calls of the function in which this spot is."""
    assert spot.function is not None
    name = spot.function.name
    module = spot.file.path.removesuffix(".py").rpartition("/")[2]
    for call in calls_of(name, [spot.file] if name.startswith("_") else files):
        if is_method(spot.function) or call.callee in (name, f"{module}.{name}"):
            yield call


def is_method(function: Function) -> bool:
    return [parameter.arg for parameter in function.args.args[:1]] == ["self"]


def argument(call: ast.Call, parameters: Sequence[str], name: str) -> ast.expr | None:
    """What the call passes for one of these parameters."""
    passed = dict(zip(parameters, call.args, strict=False))
    if call.args and isinstance(call.args[-1], ast.Starred):
        passed |= dict.fromkeys(parameters[len(call.args) :], call.args[-1])
    passed |= {keyword.arg: keyword.value for keyword in call.keywords if keyword.arg}
    return passed.get(name)


def _is_named(call: Spot, name: str) -> bool:
    callee = call.node.func
    last = getattr(callee, "id", None) or getattr(callee, "attr", None)
    return last == name or (last == "__init__" and call.callee == name)
