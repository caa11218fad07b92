"""Writes the signature of a definition. It spells out the aliases and constants that a reader could not look up."""

import ast
from collections.abc import Container
from dataclasses import dataclass

from tests.manual.generated.plugin_api_parts.source import Definition, Function, decorators_of, find

LINE_MAX = 88
SHOWN_DECORATORS = ("abstractmethod", "asynccontextmanager", "classmethod", "contextmanager", "staticmethod")
EMPTY_VALUES = {"dict": "{}", "list": "[]"}


def _parsed(text: str) -> ast.expr:
    return ast.parse(text, mode="eval").body


class _TypeSpeller(ast.NodeTransformer):
    """Rewrites an annotation without quotes, without `Annotated`, and without aliases that are on no page."""

    def __init__(self, module: str, documented: Container[str]) -> None:
        self._module = module
        self._documented = documented

    def visit_Constant(self, node: ast.Constant) -> ast.AST:
        return self.visit(_parsed(node.value)) if isinstance(node.value, str) else node

    def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
        generic = ast.unparse(node.value)
        if generic == "Literal":
            return node
        if generic == "Annotated":
            return self.visit(node.slice.elts[0])
        return self.generic_visit(node)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        alias = None if node.id in self._documented else find(self._module, node.id)
        value = getattr(alias and alias.node, "value", None)
        if not isinstance(value, ast.Subscript | ast.BinOp):
            return node
        return _TypeSpeller(alias.module, self._documented).visit(_parsed(ast.unparse(value)))


def _text_of(node: ast.AST) -> str:
    return ast.unparse(node).replace("'", '"')


def _call(start: str, parameters: list[str], end: str = "") -> str:
    """One line if that fits, and otherwise a line per parameter."""
    line = f"{start}({', '.join(parameters)}){end}"
    if len(line) <= LINE_MAX or not parameters:
        return line
    lines = "".join(f"    {parameter},\n" for parameter in parameters)
    return f"{start}(\n{lines}){end}"


def _keyword_of(call: ast.AST | None, name: str) -> ast.expr | None:
    keywords = call.keywords if isinstance(call, ast.Call) else []
    return next((keyword.value for keyword in keywords if keyword.arg == name), None)


def _default_of_field(value: ast.expr | None) -> ast.expr | None:
    """The default of a field, also where a dataclass's `field` or pydantic's `Field` holds it."""
    if not isinstance(value, ast.Call) or ast.unparse(value.func) not in ("field", "Field"):
        return value
    if factory := _keyword_of(value, "default_factory"):
        name = ast.unparse(factory)
        return _parsed(EMPTY_VALUES.get(name, f"{name}()"))
    return value.args[0] if value.args else _keyword_of(value, "default")


@dataclass(frozen=True)
class Signatures:
    """Writes the signatures of `module`. The `documented` names stay as they are."""

    module: str
    documented: Container[str]

    def _type(self, annotation: ast.expr) -> str:
        # The speller changes the tree that it gets, so it gets a copy.
        copy = _parsed(ast.unparse(annotation))
        return _text_of(_TypeSpeller(self.module, self.documented).visit(copy))

    def _default(self, value: ast.expr) -> str:
        is_constant = isinstance(value, ast.Name) and value.id.isupper()
        return _text_of(find(self.module, value.id).node.value if is_constant else value)

    def _parameter(self, name: str, annotation: ast.expr, default: ast.expr | None = None) -> str:
        text = f"{name}: {self._type(annotation)}"
        return text if default is None else f"{text} = {self._default(default)}"

    def _parameters(self, arguments: ast.arguments) -> list[str]:
        positional = [*arguments.posonlyargs, *arguments.args]
        without_default = [None] * (len(positional) - len(arguments.defaults))
        found = []
        for argument, default in zip(positional, without_default + arguments.defaults, strict=True):
            if argument.arg not in ("self", "cls"):
                found.append(self._parameter(argument.arg, argument.annotation, default))
            if argument in arguments.posonlyargs[-1:]:
                found.append("/")
        if arguments.vararg:
            found.append(self._parameter(f"*{arguments.vararg.arg}", arguments.vararg.annotation))
        elif arguments.kwonlyargs:
            found.append("*")
        for argument, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True):
            found.append(self._parameter(argument.arg, argument.annotation, default))
        if arguments.kwarg:
            found.append(self._parameter(f"**{arguments.kwarg.arg}", arguments.kwarg.annotation))
        return found

    def of_function(self, node: Function) -> str:
        """A fixture has no signature, because nobody calls it. A hook has the one with which a plugin implements it."""
        decorators = decorators_of(node)
        if "pytest.fixture" in decorators:
            return ""
        shown = ["hookimpl"] if "hookspec" in decorators else [each for each in decorators if each in SHOWN_DECORATORS]
        keyword = "async def" if isinstance(node, ast.AsyncFunctionDef) else "def"
        line = _call(f"{keyword} {node.name}", self._parameters(node.args), f" -> {self._type(node.returns)}")
        return "".join(f"@{decorator}\n" for decorator in shown) + line

    def of_value(self, definition: Definition) -> str:
        """The definition of a constant or an alias. A marker such as `hookimpl` has none that helps a reader."""
        value = definition.node.value
        if isinstance(value, ast.Constant):
            return f"{definition.name} = {_text_of(value)}"
        if isinstance(value, ast.Subscript) and ast.unparse(value.value) != "Annotated":
            return f"{definition.name} = {self._type(value)}"
        return ""

    def of_constructor(self, node: ast.ClassDef, members: dict[str, Definition]) -> str:
        """The call that makes an object, from `__init__` or from a record's fields. Other classes have none."""
        if "__init__" in members:
            return _call(node.name, self._parameters(members["__init__"].node.args))
        is_dataclass = "dataclass" in decorators_of(node)
        bases = [ast.unparse(base) for base in node.bases]
        is_model = "_Answer" in bases
        if not (is_dataclass or is_model or "NamedTuple" in bases):
            return ""
        takes_only_keywords = is_model or any(_keyword_of(each, "kw_only") for each in node.decorator_list)
        parameters = []
        for field in members.values():
            if not isinstance(field.node, ast.AnnAssign):
                continue
            is_keyword = takes_only_keywords or _keyword_of(field.node.value, "kw_only")
            if is_keyword and "*" not in parameters:
                parameters.append("*")
            parameters.append(self._parameter(field.name, field.node.annotation, _default_of_field(field.node.value)))
        return _call(node.name, parameters)

    def of_attributes(self, node: ast.ClassDef, attributes: list[Definition], *, with_defaults: bool) -> str:
        """The class with the types of its attributes, as far as the source names them."""
        lines = []
        for each in attributes:
            if isinstance(each.node, Function):
                lines.append(self._parameter(each.name, each.node.returns))
            elif isinstance(each.node, ast.AnnAssign):
                default = each.node.value if with_defaults else None
                lines.append(self._parameter(each.name, each.node.annotation, default))
        return "\n    ".join([f"class {node.name}:", *lines]) if lines else ""
