"""Finds the definition of a name in Quartet's source, with its docstring and its members."""

import ast
import inspect
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache

from tests.manual.pages import DOCS

Function = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass(frozen=True)
class Definition:
    """A function, a class or an assignment in `module`. An assignment's docstring is the string that follows it."""

    name: str
    module: str
    node: ast.stmt
    docstring: str

    @property
    def is_attribute(self) -> bool:
        return not isinstance(self.node, Function) or "property" in decorators_of(self.node)


def decorators_of(node: Function | ast.ClassDef) -> list[str]:
    return [ast.unparse(decorator).partition("(")[0] for decorator in node.decorator_list]


@cache
def tree_of(module: str) -> ast.Module:
    """The syntax tree of one of Quartet's modules. A library's module counts as empty."""
    path = DOCS.parent / module.replace(".", "/")
    for file in (path / "__init__.py", path.with_suffix(".py")):
        if file.exists():
            return ast.parse(file.read_text(encoding="utf-8"))
    return ast.parse("")


def _name_of(statement: ast.stmt) -> str:
    """What a statement defines, such as `run` or `self.scope`, or else an empty string."""
    match statement:
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
            return statement.name
        case ast.Assign(targets=[target]) | ast.AnnAssign(target=target):
            return ast.unparse(target)
    return ""


def _docstring_of(statement: ast.stmt, following: ast.stmt | None) -> str:
    if isinstance(statement, Function | ast.ClassDef):
        return ast.get_docstring(statement) or ""
    match following:
        case ast.Expr(value=ast.Constant(value=str(text))):
            return inspect.cleandoc(text)
    return ""


def definitions_in(module: str, body: list[ast.stmt]) -> dict[str, Definition]:
    """The definitions among these statements, by name. Of a function with overloads, the last definition counts."""
    found = {}
    for statement, following in zip(body, [*body[1:], None], strict=False):
        if name := _name_of(statement):
            docstring = _docstring_of(statement, following)
            found[name] = Definition(name.removeprefix("self."), module, statement, docstring)
    return found


@cache
def _top_level_of(module: str) -> dict[str, Definition]:
    return definitions_in(module, tree_of(module).body)


def _imports_of(module: str) -> Iterator[ast.ImportFrom]:
    for statement in tree_of(module).body:
        statements = statement.body if isinstance(statement, ast.If) else [statement]
        yield from (each for each in statements if isinstance(each, ast.ImportFrom))


@cache
def find(module: str, name: str) -> Definition | None:
    """Follow a module's name through its imports. Returns None for a built-in name and for a library's name."""
    if name in _top_level_of(module):
        return _top_level_of(module)[name]
    for statement in _imports_of(module):
        for alias in statement.names:
            if (alias.asname or alias.name) == name:
                return find(statement.module, alias.name)
    return None


def hooks_in(module: str) -> list[Definition]:
    """The hooks that a module declares, at its top or in its class `Hooks`."""
    holder = find(module, "Hooks")
    body = holder.node.body if holder else tree_of(module).body
    return [each for each in definitions_in(module, body).values() if each.name.startswith("quartet_")]


def members_of(owner: Definition) -> dict[str, Definition]:
    """A class's members by name, with those of a private base class and the attributes that `__init__` sets."""
    if not isinstance(owner.node, ast.ClassDef):
        return {}
    found = {}
    for base in map(ast.unparse, owner.node.bases):
        if base.startswith("_"):
            found |= members_of(find(owner.module, base))
    found |= definitions_in(owner.module, owner.node.body)
    if "__init__" in found:
        assigned = definitions_in(owner.module, found["__init__"].node.body)
        found |= {each.name: each for target, each in assigned.items() if target.startswith("self.")}
    found.pop("model_config", None)
    return found
