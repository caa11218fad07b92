"""Source code as coloured lines of HTML, and the notes that point to these lines."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import groupby
from pathlib import PurePath
from typing import Any, Final

from markupsafe import Markup, escape
from pygments.lexers import find_lexer_class, get_all_lexers
from pygments.token import Comment, Keyword, Name, Number, Operator, String

_LANGUAGES: Final = {".py": "python", ".js": "javascript", ".sql": "postgresql", ".toml": "toml", ".lua": "lua"}
_LEXER_NAMES: Final = {alias: name for name, aliases, *_ in get_all_lexers(plugins=False) for alias in aliases}
"""Pygments 2 and 3 have no lookup by alias in common."""
_CLASSES: Final = (
    (Comment, "c"),
    (String.Doc, "c"),
    (Keyword, "k"),
    (Operator.Word, "k"),
    (String, "s"),
    (Number, "m"),
    (Name.Function, "nf"),
    (Name.Class, "nf"),
    (Name.Decorator, "nf"),
)
"""The kinds of token that code.css colours, under Pygments' short names. The first match counts."""
_SQL: Final = re.compile(r"\s*(?:WITH|SELECT|INSERT|UPDATE|DELETE|CREATE)\s")
_PLACEHOLDER: Final = re.compile(r"(%(?:\(\w+\))?s)")
"""Psycopg's parameters, which the lexer of SQL does not know."""
_QUOTED: Final = re.compile(r'("""|")(.*)\1', re.DOTALL)
_DEPTH_COLUMNS: Final = 4
_DEPTH_MAX: Final = 6
"""The deepest indentation for which code.css has a rule. The content policy forbids a style on the line itself."""


@dataclass(frozen=True, slots=True)
class Line:
    """A line of code. When it wraps, the rest hangs below `depth` levels of indentation."""

    text: str
    html: Markup
    depth: int


@dataclass(slots=True)
class Listing:
    """The lines that an article shows. It collects their notes while the page is rendered."""

    id: str
    lines: tuple[Line, ...]
    notes: list[range] = field(default_factory=list)

    def at(self, first: str, last: str = "") -> Markup:
        """Add a note, and return its number as a link to its lines.

        The note begins at the only line that contains `first`. It ends there, or at the next line that contains `last`.
        A note whose lines are gone gets the class `lost` and no link. The page stays readable, and a test fails.
        """
        starts = [at for at, line in enumerate(self.lines) if first in line.text]
        start = starts[0] if len(starts) == 1 else len(self.lines)
        end = next((at for at in range(start, len(self.lines)) if last in self.lines[at].text), None)
        self.notes.append(range(0) if end is None else range(start, end + 1))
        number = len(self.notes)
        if end is None:
            return Markup('<span class="note-mark lost" data-lines="{}">{}</span>').format(first, number)
        link = '<a class="note-mark" data-note="{0}" href="#{1}-{0}" aria-label="Lines of note {0}">{0}</a>'
        return Markup(link).format(number, self.id)

    def notes_on(self, at: int) -> list[int]:
        """The numbers of the notes that cover the line with this index."""
        return [number for number, lines in enumerate(self.notes, 1) if at in lines]

    def notes_from(self, at: int) -> list[int]:
        """The numbers of the notes that begin at the line with this index."""
        return [number for number in self.notes_on(at) if self.notes[number - 1].start == at]


def language_of(path: str) -> str:
    """The name of Pygments' lexer for a file."""
    return _LANGUAGES.get(PurePath(path).suffix, "text")


def is_sql(text: str) -> bool:
    """Whether a text begins like a statement."""
    return _SQL.match(text) is not None


def coloured(text: str, language: str) -> tuple[Line, ...]:
    """Colour code line by line. A file takes tens of milliseconds, so call this in a thread."""
    lines: list[list[tuple[str, str]]] = [[]]
    text = text.removesuffix("\n")
    for name, value in _sql_pieces(text) if language == "postgresql" else _pieces_with_sql(text, language):
        for at, part in enumerate(value.split("\n")):
            if at:
                lines.append([])
            if part:
                lines[-1].append((name, part))
    return tuple(_line(each) for each in lines)


def _pieces(text: str, language: str) -> Iterator[tuple[str, str]]:
    """The text in pieces of one colour, each after the name of its class."""
    lexer = find_lexer_class(_LEXER_NAMES.get(language, "Text only"))
    tokens = lexer(stripnl=False, ensurenl=False).get_tokens(text)
    for name, same in groupby(tokens, _class_of):
        yield name, "".join(value for _, value in same)


def _pieces_with_sql(text: str, language: str) -> Iterator[tuple[str, str]]:
    for name, value in _pieces(text, language):
        if name == "s" and (quoted := _QUOTED.fullmatch(value)) and is_sql(quoted[2]):
            yield from [(name, quoted[1]), *_sql_pieces(quoted[2]), (name, quoted[1])]
        else:
            yield name, value


def _sql_pieces(text: str) -> Iterator[tuple[str, str]]:
    for at, part in enumerate(_PLACEHOLDER.split(text)):
        yield from [("s", part)] if at % 2 else _pieces(part, "postgresql")


def _class_of(token: tuple[Any, str]) -> str:
    kind, value = token
    # The lexer of SQL takes the dot in "seat.id" for a number.
    return "" if kind in Number and value == "." else next((name for each, name in _CLASSES if kind in each), "")


def _line(pieces: list[tuple[str, str]]) -> Line:
    text = "".join(part for _, part in pieces)
    html = "".join(f'<span class="{name}">{escape(part)}</span>' if name else escape(part) for name, part in pieces)
    columns = len(text) - len(text.lstrip(" "))
    return Line(text, Markup(html), min(-(-columns // _DEPTH_COLUMNS), _DEPTH_MAX))
