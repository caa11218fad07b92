"""Source code as coloured lines of HTML, and the notes that point to these lines."""

from dataclasses import dataclass, field
from pathlib import PurePath
from typing import Final

from markupsafe import Markup, escape
from pygments.lexers import get_lexer_by_name
from pygments.token import Comment, Keyword, Name, Number, Operator, String

_LANGUAGES: Final = {".py": "python", ".js": "javascript", ".sql": "postgresql", ".toml": "toml", ".lua": "lua"}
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


def coloured(text: str, language: str) -> tuple[Line, ...]:
    """Colour code line by line. A file takes tens of milliseconds, so call this in a thread."""
    pieces: list[list[tuple[str, str]]] = [[]]
    for kind, value in get_lexer_by_name(language, stripnl=False).get_tokens(text):
        name = next((name for parent, name in _CLASSES if kind in parent), "")
        for at, part in enumerate(value.split("\n")):
            if at:
                pieces.append([])
            line = pieces[-1]
            if line and line[-1][0] == name:
                line[-1] = (name, line[-1][1] + part)
            elif part:
                line.append((name, part))
    # The lexer ends every text with a line break.
    return tuple(_line(each) for each in pieces[:-1])


def _line(pieces: list[tuple[str, str]]) -> Line:
    text = "".join(part for _, part in pieces)
    html = "".join(f'<span class="{name}">{escape(part)}</span>' if name else escape(part) for name, part in pieces)
    columns = len(text) - len(text.lstrip(" "))
    return Line(text, Markup(html), min(-(-columns // _DEPTH_COLUMNS), _DEPTH_MAX))
