"""Writes a workbook through temporary files, so that its size takes no memory."""

from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import aclosing
from datetime import datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple

import trio
import xlsxwriter  # type: ignore[import-untyped]

MEDIA_TYPE: Final = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
ROWS_MAX: Final = 1_048_576
"""Excel's limit. Further rows go on a further sheet."""
PIECE_BYTES: Final = 2**18

TIME: Final = "yyyy-mm-dd hh:mm"
PER_CENT: Final = "0.###%"
SUMS: Final = {0: "#,##0", 2: "#,##0.00", 3: "#,##0.000"}
"""The formats of amounts, by their decimals."""


class Number(NamedTuple):
    """`format` is `PER_CENT` or one of `SUMS`."""

    value: float
    format: str


class Bold(NamedTuple):
    text: str


type Cell = str | Bold | Number | datetime | None
"""A text that begins with "=" is no formula. A time is written as its clock shows it, without its zone."""
type Row = Sequence[Cell]


class Sheet(NamedTuple):
    """`headings` stay in view. `pages` is read once the sheets before are written."""

    name: str
    widths: Sequence[int]
    headings: Sequence[str]
    pages: AsyncGenerator[Sequence[Row]]


async def workbook_of(sheets: Iterable[Sheet]) -> AsyncGenerator[bytes]:
    """The pieces of the file. The first is empty, so that an answer's headers go out and its time limit ends."""
    yield b""
    with TemporaryDirectory(prefix="frontrow-workbook-") as folder:
        path = Path(folder, "workbook.xlsx")
        book = xlsxwriter.Workbook(path, {"constant_memory": True, "tmpdir": folder, "remove_timezone": True})
        try:
            for sheet in sheets:
                writer = _SheetWriter(book, sheet)
                async with aclosing(sheet.pages):
                    async for rows in sheet.pages:
                        await trio.to_thread.run_sync(writer.write, rows)
        finally:
            # Only this closes the library's files.
            with trio.CancelScope(shield=True):
                await trio.to_thread.run_sync(book.close)
        async with await trio.open_file(path, "rb") as file:
            while piece := await file.read(PIECE_BYTES):
                yield piece


class _SheetWriter:
    def __init__(self, book: Any, sheet: Sheet) -> None:
        self._book = book
        self._sheet = sheet
        self._bold = book.add_format({"bold": True})
        self._formats = {name: book.add_format({"num_format": name}) for name in (TIME, PER_CENT, *SUMS.values())}
        self._part = 0
        self._begin_part()

    def write(self, rows: Iterable[Row]) -> None:
        for row in rows:
            if self._row_count == ROWS_MAX:
                self._begin_part()
            for column, cell in enumerate(row):
                self._write_cell(self._row_count, column, cell)
            self._row_count += 1

    def _begin_part(self) -> None:
        name, widths, headings, _ = self._sheet
        self._part += 1
        self._row_count: int = 0
        self._worksheet = self._book.add_worksheet(name if self._part == 1 else f"{name} {self._part}")
        for column, width in enumerate(widths):
            self._worksheet.set_column(column, column, width)
        if headings:
            self._worksheet.freeze_panes(1, 0)
            self.write([list(map(Bold, headings))])

    def _write_cell(self, row: int, column: int, cell: Cell) -> None:
        if isinstance(cell, str):
            self._worksheet.write_string(row, column, cell)
        elif isinstance(cell, Number):
            self._worksheet.write_number(row, column, cell.value, self._formats[cell.format])
        elif isinstance(cell, Bold):
            self._worksheet.write_string(row, column, cell.text, self._bold)
        elif cell is not None:
            self._worksheet.write_datetime(row, column, cell, self._formats[TIME])
