"""Works out which values an expression of the source can have, without running the code around it.

It follows constants, local variables, conditions, f-strings and the arguments of known callers. Everything else is
`Unknown`, and an unknown part of a text becomes a placeholder.
"""

import ast
import itertools
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from tests.manual.generated.tools.calls import Function, Spot, argument, is_method

_NOUNS: Final = frozenset(
    (
        *("address", "email", "endpoint", "fields", "id", "key", "kind", "member", "method", "model", "name", "path"),
        *("plugin", "provider", "reason", "server", "state", "status", "team", "url", "version"),
    )
)
"""The names of variables that also tell a reader something. They become placeholders in capitals."""
_NUMBERS: Final = frozenset(("count", "left", "len", "max", "most", "number", "s", "sequence"))
"""How the names of numbers end."""
_VARIANTS_MAX: Final = 3
"""A part of a text that has more values than this becomes a placeholder."""


@dataclass(frozen=True)
class Unknown:
    """A value that only the running code knows. `is_parameter` says that the callers may know it."""

    name: str = ""
    is_parameter: bool = False

    def __str__(self) -> str:
        last_word = self.name.rpartition("_")[2]
        if last_word in _NUMBERS:
            return "N"
        return last_word.upper() if last_word in _NOUNS else "…"


@dataclass(frozen=True)
class Case:
    """One way to reach `spots[0]`: each further spot calls the function that contains the spot before it.

    `given` has a value, or a list of values, for expressions in the first spot's function, by their source.
    """

    spots: tuple[Spot, ...]
    given: Mapping[str, Any]

    def values(self, node: ast.expr) -> list[Any]:
        if self.given and ast.unparse(node) in self.given:
            given = self.given[ast.unparse(node)]
            return given if isinstance(given, list) else [given]
        match node:
            case ast.Constant(value):
                return [value]
            case ast.FormattedValue():
                return [_formatted(value, node) for value in self.values(node.value)]
            case _ if self._is_constant(node):
                return [eval(ast.unparse(node), {**self.spots[0].file.constants, **self.given})]
            case ast.Name():
                return self._of_variable(node)
            case ast.IfExp(ast.Compare(left, [ast.In()], [ast.Tuple(allowed)]), body, other) if _same(left, body):
                return self._of_any([*allowed, other])
            case ast.IfExp(_, body, other):
                return self._of_any([body, other])
            case ast.BoolOp(ast.Or(), parts):
                return [value for value in self._of_any(parts) if value]
            case ast.JoinedStr(parts):
                return self._joined(parts)
            case ast.BinOp(left, ast.Add(), right) if self._has_text(left) or self._has_text(right):
                return self._joined([left, right])
            case ast.Tuple(parts):
                return list(itertools.product(*map(self.values, parts)))
            case ast.Call(ast.Attribute(text, "capitalize"), []):
                return [value.capitalize() if isinstance(value, str) else value for value in self.values(text)]
        return [Unknown(_last_name(node))]

    def _is_constant(self, node: ast.expr) -> bool:
        names = {each.id for each in ast.walk(node) if isinstance(each, ast.Name)} - set(self.given)
        is_of_constants = bool(names) and all(name.isupper() for name in names)
        return is_of_constants and names <= set(self.spots[0].file.constants)

    def _has_text(self, node: ast.expr) -> bool:
        return any(isinstance(value, str) for value in self.values(node))

    def _of_any(self, nodes: Sequence[ast.expr]) -> list[Any]:
        return [value for node in nodes for value in self.values(node)]

    def _joined(self, parts: Sequence[ast.expr]) -> list[str]:
        variants = [list(dict.fromkeys(map(str, self.values(part)))) for part in parts]
        few = [texts if len(texts) <= _VARIANTS_MAX else [str(Unknown())] for texts in variants]
        return ["".join(texts) for texts in itertools.product(*few)]

    def _of_variable(self, use: ast.Name) -> list[Any]:
        function = self.spots[0].function
        if function is None:
            return [Unknown(use.id)]
        found = self._after(function.body, use, self._of_parameter(function, use.id))
        # A placeholder is named after the variable that the text names.
        return [replace(value, name=use.id) if isinstance(value, Unknown) else value for value in found]

    def _of_parameter(self, function: Function, name: str) -> list[Any]:
        positional = [parameter.arg for parameter in function.args.args[is_method(function) :]]
        if name not in positional and name not in [parameter.arg for parameter in function.args.kwonlyargs]:
            return [Unknown()]
        if len(self.spots) == 1:
            return [Unknown(is_parameter=True)]
        passed = argument(self.spots[1].node, positional, name)
        return [Unknown()] if passed is None else Case(self.spots[1:], {}).values(passed)

    def _after(self, block: Sequence[ast.stmt], use: ast.Name, found: list[Any]) -> list[Any]:
        """The values of a variable after these statements, or at its `use` if they contain it."""
        for statement in block:
            inner_blocks = _blocks_in(statement)
            if _contains(statement, use):
                around = [inner for inner in inner_blocks if any(_contains(each, use) for each in inner)]
                return self._after(around[0], use, found) if around else found
            if not inner_blocks:
                found = self._assigned(statement, use.id, found)
            elif _assigns(statement, use.id):
                open_blocks = [inner for inner in inner_blocks if not isinstance(inner[-1], ast.Raise | ast.Return)]
                may_be_skipped = not (isinstance(statement, ast.If) and statement.orelse)
                changed = [value for inner in open_blocks for value in self._after(inner, use, found)]
                found = [*found, *changed] if may_be_skipped else changed
        return found

    def _assigned(self, statement: ast.stmt, name: str, found: list[Any]) -> list[Any]:
        if not _assigns(statement, name):
            return found
        match statement:
            case ast.Assign([ast.Name()], value) | ast.AnnAssign(ast.Name(), _, ast.expr() as value):
                return self.values(value)
            case ast.Assign([ast.Tuple(targets)], value):
                position = [_assigns(target, name) for target in targets].index(True)
                return [each[position] if isinstance(each, tuple) else Unknown() for each in self.values(value)]
            case ast.AugAssign(_, ast.Add(), value):
                return [f"{start}{end}" for start in found for end in self.values(value)]
        return [Unknown()]


def _blocks_in(statement: ast.stmt) -> list[list[ast.stmt]]:
    owners = [statement, *getattr(statement, "handlers", ()), *getattr(statement, "cases", ())]
    blocks = [getattr(owner, field, []) for owner in owners for field in ("body", "orelse", "finalbody")]
    return [block for block in blocks if block]


def _contains(statement: ast.stmt, node: ast.expr) -> bool:
    return statement.lineno <= node.lineno <= (statement.end_lineno or 0)


def _assigns(node: ast.AST, name: str) -> bool:
    stored = [each for each in ast.walk(node) if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store)]
    return any(each.id == name for each in stored)


def _same(one: ast.expr, other: ast.expr) -> bool:
    return ast.dump(one) == ast.dump(other)


def _formatted(value: Any, node: ast.FormattedValue) -> str:
    if node.conversion == ord("r"):
        return f"'{value}'"
    if node.format_spec is None or isinstance(value, Unknown | str):
        return str(value)
    parts = [str(part.value) for part in ast.walk(node.format_spec) if isinstance(part, ast.Constant)]
    return format(value, "".join(parts))


def _last_name(node: ast.expr) -> str:
    """What an expression is called: "name" for `provider.name[:100]`, unless its owner says more."""
    match node:
        case ast.Subscript(value, ast.Slice()):
            return _last_name(value)
        case ast.Attribute(owner, "name") if _last_name(owner) in _NOUNS:
            return _last_name(owner)
        case ast.Call(ast.Name("len")):
            return "len"
        case ast.Attribute(_, name) | ast.Name(name) | ast.Subscript(_, ast.Constant(str(name))):
            return name
    return ""
