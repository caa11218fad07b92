"""Finds the table of sold tickets in a CSV file or a workbook, and packs it for the preview's form."""

import base64
import re
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice, zip_longest
from typing import Final

from plugins.frontrow.office.import_headings import own_meanings, pretix_layout
from plugins.frontrow.sale.table_file import (
    TITLE_ROWS_MAX,
    Header,
    Remark,
    UnreadableTable,
    decode,
    find_header,
    guess_header,
    refuse_control_characters,
    rows_from,
)
from plugins.frontrow.sale.workbook_file import COLUMNS_MAX, Sheet, read_sheets

Rows = dict[int, dict[str, str]]
"""The cells of each row by their meanings, under the row's number in the file."""

ROWS_MAX: Final = 60_000
"""Rows below the header that are not empty."""
TOO_LARGE: Final = "The file is too large. Export one performance at a time."
NO_HEADER: Final = 0
"""The `header_row` of a table in which every row is a ticket."""

_VALUE: Final = re.compile(r"\S+@\S+\.\w+|\d+|\S*\d{3}\S*")
"""An e-mail address, a number or a code."""
_NO_SUCH_ROW: Final = "Row {row} of the file cannot be the header. Choose the file again."
_PACKED: Final = "zlib:"
_TEXT_BYTES_MAX: Final = 64 * 1024 * 1024
_NO_TABLE: Final = "The file has no table with a header and at least two columns."
_SEVERAL_SHEETS: Final = "Several sheets have tickets. Save the sheet of this performance as a file of its own."
_OTHER_SHEETS: Final = "FrontRow reads only sheet {number} of the workbook."
_HIDDEN_ROWS: Final = "Hidden rows: {count} ({rows}). FrontRow reads them too. Delete those that you do not want."
_HIDDEN_NAMED_MAX: Final = 20
_TOO_MANY: Final = "The file has more than {most} rows. Export one performance at a time."
_TOO_WIDE: Final = "The file has more than {most} columns. Remove some."
_DAMAGED: Final = "The form has lost a part of the file. Choose the file again."


@dataclass(frozen=True, slots=True)
class Table:
    """`rows` has the cells below the header by their row's number. A row may be shorter or longer than the header."""

    text: str
    header_row: int
    headings: Sequence[str]
    rows: dict[int, list[str]]
    warnings: Sequence[Remark]
    hidden_rows: Sequence[int]
    top_rows: Mapping[int, Sequence[str]] = field(default_factory=dict)
    """The first rows of the file, among which the organiser may choose another header."""


@dataclass(frozen=True, slots=True)
class _Sheet:
    number: int
    text: str
    header: Header
    is_guess: bool


def read_table(data: bytes, header_row: int | None = None) -> Table:
    """The table in a file, or in the result of `packed`. Raises `UnreadableTable`.

    `header_row` is the organiser's choice, which may be `NO_HEADER`. Without one, FrontRow looks for the header.
    """
    warnings: list[Remark] = []
    if data.startswith(_PACKED.encode()):
        sheets = [_unpacked(data)]
    elif data.startswith(b"PK\x03\x04"):
        sheets = list(read_sheets(data))
    else:
        text, warnings = decode(data)
        sheets = [Sheet(text)]
    texts = [each.text for each in sheets]
    sheet = _sheet_with_tickets(texts)
    top_rows = dict(islice(rows_from(sheet.text, replace(sheet.header, row=NO_HEADER)), TITLE_ROWS_MAX))
    if header_row is None:
        header_row = NO_HEADER if sheet.is_guess and _is_ticket(top_rows, sheet.header.row) else sheet.header.row
    if header_row != NO_HEADER and header_row not in top_rows:
        raise UnreadableTable(Remark(_NO_SUCH_ROW, {"row": header_row}))
    headings = top_rows.get(header_row, [])
    body = _body_of(sheet.text, replace(sheet.header, row=header_row), headings)
    if header_row == NO_HEADER:
        headings = [""] * max(map(len, body.values()))
    if len(headings) > COLUMNS_MAX:
        raise UnreadableTable(Remark(_TOO_WIDE, {"most": COLUMNS_MAX}))
    # pretix's other sheets have orders and fees.
    if sum(bool(text.strip()) for text in texts) > 1 and not pretix_layout(headings):
        warnings.append(Remark(_OTHER_SHEETS, {"number": sheet.number}))
    hidden_rows = [number for number in sheets[sheet.number - 1].hidden_rows if number in body]
    if hidden_rows:
        named = ", ".join(map(str, hidden_rows[:_HIDDEN_NAMED_MAX]))
        if len(hidden_rows) > _HIDDEN_NAMED_MAX:
            named += ", …"
        warnings.append(Remark(_HIDDEN_ROWS, {"count": len(hidden_rows), "rows": named}))
    return Table(sheet.text, header_row, headings, body, warnings, hidden_rows, top_rows)


def packed(table: Table) -> str:
    """The whole table as a short text, which the preview's form sends back. Raises `UnreadableTable`."""
    hidden_rows = " ".join(map(str, table.hidden_rows))
    data = f"{hidden_rows}\n{table.text}".encode()
    if len(data) > _TEXT_BYTES_MAX:
        raise UnreadableTable(Remark(TOO_LARGE))
    return _PACKED + base64.urlsafe_b64encode(zlib.compress(data)).decode()


def _unpacked(data: bytes) -> Sheet:
    unpacker = zlib.decompressobj()
    try:
        whole = unpacker.decompress(base64.urlsafe_b64decode(data[len(_PACKED) :]), _TEXT_BYTES_MAX + 1)
        first_line, _, text = whole.decode().partition("\n")
        hidden_rows = [int(number) for number in first_line.split(maxsplit=ROWS_MAX)]
    except ValueError, zlib.error:
        raise UnreadableTable(Remark(_DAMAGED)) from None
    if not unpacker.eof:
        raise UnreadableTable(Remark(_DAMAGED))
    refuse_control_characters(text)
    return Sheet(text, hidden_rows)


def _sheet_with_tickets(texts: Sequence[str]) -> _Sheet:
    """The only sheet with a header that we know, or else the only sheet with a table."""
    for is_guess in (False, True):
        sheets = []
        for number, text in enumerate(texts, 1):
            if header := guess_header(text) if is_guess else find_header(text, _is_known_header):
                sheets.append(_Sheet(number, text, header, is_guess))
        if len(sheets) > 1:
            raise UnreadableTable(Remark(_SEVERAL_SHEETS))
        if sheets:
            return sheets[0]
    raise UnreadableTable(Remark(_NO_TABLE))


def _is_ticket(rows: Mapping[int, Sequence[str]], guessed: int) -> bool:
    """Whether the guessed header is rather a ticket: in some column, it has a value like the one in the next row."""
    cells = rows[guessed]
    below = next((row for number, row in rows.items() if number > guessed), cells)
    pairs = zip_longest(cells, below, fillvalue="")
    return any(_VALUE.fullmatch(own) and _VALUE.fullmatch(other) for own, other in pairs)


def _is_known_header(cells: Sequence[str]) -> bool:
    cells = cells[:COLUMNS_MAX]
    meanings = own_meanings(cells)
    if "code" in meanings and ("seat" in meanings or "section" in meanings):
        return True
    return pretix_layout(cells) is not None


def _body_of(text: str, header: Header, headings: list[str]) -> dict[int, list[str]]:
    body = {}
    for number, cells in rows_from(text, header):
        # A list that was printed in pages repeats its header.
        if cells != headings:
            body[number] = cells
        if len(body) > ROWS_MAX:
            raise UnreadableTable(Remark(_TOO_MANY, {"most": ROWS_MAX}))
    return body
