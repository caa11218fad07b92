"""Reads the errors that the source makes: the code, the statuses and the messages of each.

Nothing is left out in silence. If the source computes a code or a whole message, `Source.check` fails. Then spell it
out in the source. If the error only passes on somebody else's code or words, give its function an entry `Computed` in
the page's generator.
"""

import ast
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from tests.manual.generated.tools.calls import File, Spot, argument, callers, calls_of, with_heirs
from tests.manual.generated.tools.values import Case, Unknown

_CODE: Final = re.compile(r"[a-z0-9_-]*")
_NO_CODE: Final = (None, "", "about:blank")
_CALLERS_MAX: Final = 4


@dataclass(frozen=True)
class Maker:
    """A class or function that makes an error, with the names of the parameters that take the error's parts."""

    name: str
    positional: tuple[str, ...]
    status: str = "status"
    code: str = "code"
    message: str = "message"
    default_status: int | None = None


@dataclass(frozen=True)
class Computed:
    """What the page says about a function that does not spell out the code or the message of an error.

    `about` stands in place of a message that comes from elsewhere. `given` has the values of some of its expressions.
    The codes that the function spells out are still read.
    """

    about: str = ""
    given: Mapping[str, Any] = field(default_factory=dict)


PROBLEM: Final = Maker("HttpProblem", ("status", "detail"), code="type", message="detail")
PASSED_ON: Final = Computed()
"""The function repeats an error that the page already has, or that no client gets."""


@dataclass(frozen=True)
class Error:
    """An error that the file at `path` makes. `code` is empty if it has none, and `about` describes other messages."""

    path: str
    code: str
    statuses: tuple[int | Unknown, ...]
    messages: tuple[str, ...]
    about: str = ""


@dataclass(frozen=True)
class _Parts:
    """The expressions for the parts of one error."""

    spot: Spot
    status: ast.expr
    code: ast.expr
    message: ast.expr


@dataclass(frozen=True)
class Source:
    """The files of one system. `computed` has its entries by `Spot.name`."""

    files: Sequence[File]
    computed: Mapping[str, Computed]
    used: set[str] = field(default_factory=set)
    unread: list[str] = field(default_factory=list)

    def made_by(self, maker: Maker, *, needs_code: bool = True) -> Iterator[Error]:
        """The errors of all calls of a maker. Without `needs_code`, also those that have no code."""
        spots = [spot for name in with_heirs(maker.name, self.files) for spot in calls_of(name, self.files)]
        for spot in spots:
            status = argument(spot.node, maker.positional, maker.status) or ast.Constant(maker.default_status)
            code = argument(spot.node, maker.positional, maker.code) or ast.Constant(None)
            message = argument(spot.node, maker.positional, maker.message) or ast.Constant("")
            yield from self._errors(_Parts(spot, status, code, message), (spot,), needs_code)

    def documents(self) -> Iterator[Error]:
        """The errors that are dictionaries with a "code" and a "message". They have no status."""
        for file in self.files:
            for spot in file.spots if '"code":' in file.text else ():
                members = _members(spot.node)
                if "code" in members and "message" in members:
                    parts = _Parts(spot, ast.Constant(None), members["code"], members["message"])
                    yield from self._errors(parts, (spot,), needs_code=True)

    def check(self) -> None:
        """Fail if an error could not be read, or if an entry of `computed` was not needed."""
        places = "\n".join(dict.fromkeys(self.unread))
        assert not places, f"spell out these codes and messages, or name their functions as Computed:\n{places}"
        assert self.used == set(self.computed), f"nothing is computed any more in {set(self.computed) - self.used}"

    def _errors(self, parts: _Parts, spots: tuple[Spot, ...], needs_code: bool) -> Iterator[Error]:
        """The errors that `parts` stand for when they are reached through `spots`, as in `Case`."""
        given = self.computed.get(parts.spot.name, PASSED_ON).given
        for row in _rows_of_table(parts):
            case = Case(spots, {**row, **given})
            if needs_code and all(code in _NO_CODE for code in case.values(parts.code)):
                continue
            calls = self._callers_that_know(case, parts)
            for call in calls:
                yield from self._errors(parts, (*spots, call), needs_code)
            if not calls:
                yield from (error for error in self._read(case, parts) if error.code or not needs_code)

    def _callers_that_know(self, case: Case, parts: _Parts) -> list[Spot]:
        """If the code or the message is a parameter of the case's outermost function, the calls of that function."""
        outermost = case.spots[-1]
        values = [*case.values(parts.code), *case.values(parts.message)]
        is_parameter = any(isinstance(value, Unknown) and value.is_parameter for value in values)
        if not is_parameter or outermost.name in self.computed or len(case.spots) > _CALLERS_MAX:
            return []
        return list(callers(outermost, self.files))

    def _read(self, case: Case, parts: _Parts) -> Iterator[Error]:
        """One error for each code that the case can have. It notes what the source does not spell out."""
        outermost = case.spots[-1]
        computed = self.computed.get(outermost.name)
        codes = ["" if code in _NO_CODE else code for code in case.values(parts.code)]
        known_codes = [code for code in codes if isinstance(code, str) and _CODE.fullmatch(code)]
        messages = case.values(parts.message)
        known_messages = tuple(filter(_has_words, messages))
        statuses = tuple(filter(None, case.values(parts.status)))
        about = ""
        if computed is not None:
            self.used.add(outermost.name)
            about = computed.about if len(known_messages) < len(messages) else ""
        elif len(known_codes) < len(codes) or not known_messages:
            self.unread.append(f"{outermost.name}, line {outermost.node.lineno}")
        for code in known_codes:
            yield Error(outermost.file.path, code, statuses, () if about else known_messages, about)


def _members(node: ast.expr) -> dict[Any, ast.expr]:
    if not isinstance(node, ast.Dict):
        return {}
    pairs = zip(node.keys, node.values, strict=True)
    return {key.value: value for key, value in pairs if isinstance(key, ast.Constant)}


def _has_words(message: Any) -> bool:
    """Whether a message has more than placeholders."""
    return isinstance(message, str) and re.search(r"[a-z]{2}", message) is not None


def _rows_of_table(parts: _Parts) -> list[dict[str, Any]]:
    """If a function looks its error up in a table, each row is a case. That keeps codes with their messages."""
    if parts.spot.function is None or isinstance(parts.code, ast.Constant):
        return [{}]
    tables = {name: value for name, value in parts.spot.file.constants.items() if isinstance(value, Mapping)}
    for node in ast.walk(parts.spot.function):
        match node:
            case ast.Subscript(ast.Name(table), ast.Name(key)) if table in tables:
                return [{key: each} for each in tables[table]]
            case ast.Call(ast.Attribute(ast.Name(table), "get")) if table in tables:
                rows = [{ast.unparse(node): each} for each in tables[table].values()]
                return [*rows, {}]
    return [{}]
