"""Prints a command's result: JSON for a pipe or a file, and plain lines and tables for a terminal."""

import json
import sys
from collections.abc import Collection, Iterator, Sequence
from typing import Any


def print_result(document: Any, *, indent: int | None = 2, summary: str = "") -> None:
    """Print `document` as JSON into a pipe, and as lines and tables in a terminal. Since plugin API 1.6.

    `summary` names the members that a terminal shows, separated by spaces. By default, it shows all members.
    """
    text = json.dumps(document, indent=indent, default=str)
    if sys.stdout.isatty():
        text = "\n".join(_lines(json.loads(text), summary.split()))
        text += "\n\nAdd `| cat` to the command for the whole result as JSON." if summary else ""
    sys.stdout.write(f"{text}\n")


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Each row as a line, with its cells in columns."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths, strict=False)).rstrip() for row in rows]


def _lines(value: Any, summary: Collection[str]) -> Iterator[str]:
    if isinstance(value, dict) and value:
        members = {name: each for name, each in value.items() if name in summary or not summary}
        blocks = {name: each for name, each in members.items() if _is_block(each)}
        yield from aligned([[f"{name}:", _cell(each)] for name, each in members.items() if name not in blocks])
        for name, block in blocks.items():
            yield f"{name}:"
            yield from (f"  {line}" for line in _lines(block, summary))
    elif isinstance(value, list) and value and all(isinstance(row, dict) for row in value):
        used = dict.fromkeys(name for row in value for name, each in row.items() if _cell(each) != "-")
        names = [name for name in used if name in summary or not summary]
        yield from aligned([list(map(str.upper, names)), *([_cell(row.get(name)) for name in names] for row in value)])
    else:
        yield from map(_cell, value if isinstance(value, list) and value else [value])


def _is_block(value: object) -> bool:
    return isinstance(value, dict | list) and len(_cell(value)) > 60


def _cell(value: object) -> str:
    """One line. Visitors choose some of the texts, so control characters must not reach the terminal."""
    if isinstance(value, dict):
        return " ".join(f"{_cell(name)}={_cell(each)}" for name, each in value.items()) or "-"
    if isinstance(value, list):
        return ", ".join(map(_cell, value)) or "-"
    text = "-" if value in (None, "") else ("yes" if value else "no") if isinstance(value, bool) else str(value)
    return text if text.isprintable() else ascii(text)
