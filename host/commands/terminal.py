"""The output of commands: plain text or JSON, with colour only on a terminal."""

import json
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final, Literal, TextIO

from host.base.colour import wants_colour
from host.base.results import aligned

Style = Literal["bold", "dim", "red", "green", "yellow"]
_CODES: Final[dict[Style, str]] = {"bold": "1", "dim": "2", "red": "31", "green": "32", "yellow": "33"}


@dataclass(frozen=True, slots=True)
class Terminal:
    """Standard output for results and standard error for everything else."""

    out: TextIO = field(default_factory=lambda: sys.stdout)
    err: TextIO = field(default_factory=lambda: sys.stderr)

    def line(self, text: str = "") -> None:
        """Write one line of the result."""
        self.out.write(f"{text}\n")

    def note(self, text: str) -> None:
        """Write one line beside the result: an error, a remark, progress. It is dropped if nobody reads any more."""
        with suppress(OSError):
            self.err.write(f"{text}\n")

    def json(self, document: Any) -> None:
        """Write a document as indented JSON."""
        self.line(json.dumps(document, indent=2, ensure_ascii=False, default=str))

    def style(self, text: str, style: Style, *, error: bool = False) -> str:
        """`text` in a colour or weight, where the stream that it goes to (`error`: standard error) wants colour."""
        return f"\x1b[{_CODES[style]}m{text}\x1b[0m" if wants_colour(self.err if error else self.out) else text

    def table(
        self, headings: Sequence[str], rows: Sequence[Sequence[str]], styles: Sequence[Style | None] = ()
    ) -> None:
        """Write rows in aligned columns under their headings; the last column runs on. `styles` colour the first."""
        heading, *lines = aligned([headings, *rows])
        self.line(self.style(heading, "bold"))
        for line, row, style in zip(lines, rows, styles or [None] * len(rows), strict=True):
            self.line(self.style(row[0], style) + line.removeprefix(row[0]) if style else line)

    def problems(self, lines: Sequence[str]) -> None:
        """Write one line for each thing wrong, and their number when there are several."""
        for text in lines:
            self.note(f"{self.style('error:', 'red', error=True)} {text}")
        if len(lines) > 1:
            self.note(f"{len(lines)} errors")
