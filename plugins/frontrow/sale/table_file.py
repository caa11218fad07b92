"""Reads the text files that spreadsheets save: finds their encoding, their delimiter and their header."""

import csv
import io
import re
import unicodedata
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby, islice
from typing import Final

from host.api import HostError

TITLE_ROWS_MAX: Final = 50
"""Rows above the header, such as a title and notes."""

WORKBOOK: Final = "This is a workbook or an archive. Save the sheet as “CSV UTF-8”, and open that file."
BINARY: Final = "The file is not text. Save the sheet as “CSV UTF-8”."
NO_TEXT: Final = "Row {row} of the file has characters that are not text. Save the sheet as “CSV UTF-8”."
OPEN_QUOTE: Final = "Row {row} of the file: a quotation mark is not closed, or text follows it."
OLD_ENCODING: Final = (
    "The file is not in UTF-8. Row {row} was read with “{value}”. If that is wrong, save the sheet as “CSV UTF-8”."
)

_DELIMITERS: Final = ",;\t|"
_RAREST_FIRST: Final = "\t;|,"
"""The delimiters by how often they are a part of a value."""
_WORKBOOK_STARTS: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
# Random ticket codes can look like the escapes of these encodings, and no spreadsheet writes them.
_ESCAPED: Final = ("utf-7", "hz")
_UNICODE: Final = ("utf-8", "utf-16", "utf-32")
_SEPARATOR_LINE: Final = re.compile(r'"?sep=(.)[^\r\n]*', re.IGNORECASE)
_CONTROL: Final = re.compile(r"[\x00-\x08\x0e-\x19\x1b]")
_INVISIBLE: Final = re.compile("[\u200b\u2060\ufeff\x1a]")
# Programs write ="01" and '=A to keep a spreadsheet from interpreting a text.
_PROTECTED: Final = re.compile(r"""="(.*)"|'([=+@].*)""")


@dataclass(frozen=True, slots=True)
class Remark:
    """A sentence about a file. `text` is English with names in braces, so that a page can translate it."""

    text: str
    values: dict[str, object] = field(default_factory=dict)

    def __str__(self) -> str:
        return self.text.format(**self.values)


class UnreadableTable(HostError):
    """A file cannot be imported. `faults` say where and why."""

    def __init__(self, *faults: Remark) -> None:
        super().__init__(" ".join(map(str, faults)))
        self.faults = faults


@dataclass(frozen=True, slots=True)
class Header:
    """The `row` in which a table begins, and the `delimiter` between its cells."""

    delimiter: str
    row: int


@dataclass(frozen=True, slots=True)
class _Split:
    """The top of a file, divided at one delimiter. `widths` has the number of cells by each row's number."""

    delimiter: str
    header_row: int
    widths: dict[int, int]

    @property
    def is_table(self) -> bool:
        """Whether the delimiter divides most rows from the header on."""
        divided = [width > 1 for number, width in self.widths.items() if number >= self.header_row]
        return sum(divided) * 2 > len(divided)

    @property
    def longest_run(self) -> int:
        """The most rows in succession that the delimiter divides."""
        return max(sum(run) for _, run in groupby(width > 1 for width in self.widths.values()))


def decode(data: bytes) -> tuple[str, list[Remark]]:
    """The text of a file, with a warning if its encoding was a guess. Raises `UnreadableTable`."""
    if data.startswith(_WORKBOOK_STARTS):
        raise UnreadableTable(Remark(WORKBOOK))
    # It is slow to import, and most hosts never get a table.
    import chardet

    # A long list may have its first accent in its last row.
    detected = chardet.detect(
        data, max_bytes=len(data) + 1, prefer_superset=True, compat_names=False, exclude_encodings=_ESCAPED
    )
    encoding = detected["encoding"]
    if encoding is None:
        raise UnreadableTable(Remark(BINARY))
    text = data.decode(encoding, "replace")
    refuse_control_characters(text)
    if encoding.startswith(_UNICODE):
        return text, []
    return text, list(islice(_guessed_cells(text), 1))


def refuse_control_characters(text: str) -> None:
    """Raise `UnreadableTable` for a character that no cell may have, such as NUL."""
    if control := _CONTROL.search(text):
        raise UnreadableTable(Remark(NO_TEXT, {"row": len(text[: control.end()].splitlines())}))


def rows_from_header(text: str, is_header: Callable[[Sequence[str]], bool]) -> Iterator[tuple[int, list[str]]]:
    """The header and the rows below it that are not empty, each with its number. Nothing if there is no header.

    Raises:
        UnreadableTable: a quotation mark is out of place.
    """
    if header := find_header(text, is_header):
        yield from rows_from(text, header)


def rows_from(text: str, header: Header) -> Iterator[tuple[int, list[str]]]:
    """As `rows_from_header`, for a header that is known. Row 0 gives all rows but a line that names the delimiter."""
    first = max(header.row, 2) if _SEPARATOR_LINE.match(text) else header.row
    yield from ((number, cells) for number, cells in _rows(text, header.delimiter, is_strict=True) if number >= first)


def find_header(text: str, is_header: Callable[[Sequence[str]], bool]) -> Header | None:
    """The first row near the top that is a header, at any delimiter."""
    named = _SEPARATOR_LINE.match(text)
    for delimiter in (named[1] if named else "") + _DELIMITERS:
        top = islice(_rows(text, delimiter, is_strict=False), TITLE_ROWS_MAX)
        first = next((number for number, cells in top if is_header(cells)), None)
        if first is not None:
            return Header(delimiter, first)
    return None


def guess_header(text: str) -> Header | None:
    """The header of a table with unknown headings. Show it to a person, because it is a guess.

    The header is the first row with more than half as many different values as the fullest row, and at least two.
    That line decides the delimiter.
    """
    named = _SEPARATOR_LINE.match(text)
    delimiters = named[1] if named else _RAREST_FIRST
    splits = [split for each in delimiters if (split := _split_at(text, each))]
    if not splits:
        return None
    best = _best_split([split for split in splits if split.is_table] or splits)
    return Header(best.delimiter, best.header_row)


def _split_at(text: str, delimiter: str) -> _Split | None:
    top = dict(islice(_rows(text, delimiter, is_strict=False), TITLE_ROWS_MAX))
    # A title in merged cells has the same value in each.
    filled = {number: len(set(cells) - {""}) for number, cells in top.items()}
    least = max(2, max(filled.values(), default=0) // 2 + 1)
    header_row = next((number for number, count in filled.items() if count >= least), None)
    if header_row is None:
        return None
    return _Split(delimiter, header_row, {number: len(cells) for number, cells in top.items()})


def _best_split(splits: Sequence[_Split]) -> _Split:
    """Each delimiter proposes a header. The right delimiter also divides the others' proposals, which are its rows.

    A title is no such row. The longer table then wins, and next the delimiter that the first proposal has most often.
    """
    proposals = {split.header_row for split in splits}

    def rank(split: _Split) -> list[int]:
        divided = sum(split.widths.get(number, 0) > 1 for number in proposals)
        return [divided, split.longest_run, split.widths.get(min(proposals), 0)]

    return max(splits, key=rank)


def _guessed_cells(text: str) -> Iterator[Remark]:
    for number, line in enumerate(io.StringIO(text, newline=""), 1):
        for cell in re.split(r'[,;\t|"]', line):
            if not cell.strip().isascii():
                yield Remark(OLD_ENCODING, {"row": number, "value": cell.strip()})


def _rows(text: str, delimiter: str, *, is_strict: bool) -> Iterator[tuple[int, list[str]]]:
    if delimiter in '" \r\n':
        return
    number = 0
    reader = csv.reader(io.StringIO(text, newline=""), delimiter=delimiter, skipinitialspace=True, strict=is_strict)
    try:
        for number, cells in enumerate(reader, 1):
            if any(cleaned := [_clean(cell) for cell in cells]):
                yield number, cleaned
    except csv.Error:
        if is_strict:
            raise UnreadableTable(Remark(OPEN_QUOTE, {"row": number + 1})) from None


def _clean(cell: str) -> str:
    if not cell:
        return cell
    cell = " ".join(unicodedata.normalize("NFC", _INVISIBLE.sub("", cell)).split())
    protected = _PROTECTED.fullmatch(cell)
    return (protected[1] or protected[2] or "") if protected else cell
