"""Lays errors out as tables with one row per code."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from tests.manual.generated.tools.errors import Error
from tests.manual.generated.tools.markdown import from_plain, table

SOURCE: Final = "the errors in the source code"
PLACEHOLDERS: Final = "In a message, an ellipsis or a word in capitals, such as NAME, stands for a part that varies."


@dataclass(frozen=True)
class Row:
    """All errors with one code."""

    code: str
    errors: Sequence[Error]

    @property
    def statuses(self) -> list[int]:
        return sorted({status for error in self.errors for status in error.statuses if isinstance(status, int)})

    @property
    def is_server_error(self) -> bool:
        return bool(self.statuses) and self.statuses[0] >= 500

    def comes_from(self, *parts_of_paths: str) -> bool:
        return any(part in error.path for error in self.errors for part in parts_of_paths)


@dataclass(frozen=True)
class Group:
    """A section of a page. A row goes into the first group that `takes` it, or else into the one without `takes`."""

    title: str
    introduction: str = ""
    takes: Callable[[Row], bool] | None = None


def sections(errors: Sequence[Error], groups: Sequence[Group]) -> str:
    """The Markdown for all errors that have a code."""
    (rest,) = [group for group in groups if group.takes is None]
    rows: dict[Group, list[Row]] = {group: [] for group in groups}
    for code in sorted({error.code for error in errors if error.code}):
        row = Row(code, [error for error in errors if error.code == code])
        takers = [group for group in groups if group.takes is not None and group.takes(row)]
        rows[takers[0] if takers else rest].append(row)
    blocks = []
    for group in groups:
        assert rows[group], f"no code belongs to {group.title!r}"
        blocks += [f"## {group.title}", group.introduction, _table(rows[group])]
    return "\n\n".join(filter(None, blocks))


def messages(errors: Iterable[Error]) -> str:
    """A cell with each message on a line of its own, and then the notes on messages that come from elsewhere."""
    texts: set[str] = set()
    notes: set[str] = set()
    for error in errors:
        texts.update(error.messages)
        notes.add(error.about)
    quoted = [f"“{from_plain(text)}”" for text in sorted(texts, key=lambda text: (text.lower(), text))]
    return "<br>".join([*quoted, *(f"*{note}*" for note in sorted(notes) if note)])


def _table(rows: Sequence[Row]) -> str:
    if not any(error.statuses for row in rows for error in row.errors):
        return table(("code", "message"), [(f"`{row.code}`", messages(row.errors)) for row in rows])
    cells = [(f"`{row.code}`", _statuses(row), messages(row.errors)) for row in rows]
    return table(("code", "status", "message"), cells)


def _statuses(row: Row) -> str:
    known = ", ".join(map(str, row.statuses))
    if all(isinstance(status, int) for error in row.errors for status in error.statuses):
        return known
    return f"{known} and others" if known else "varies"
