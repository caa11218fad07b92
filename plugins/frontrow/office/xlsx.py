"""Writes a workbook (ECMA-376) piece by piece, so that its download begins at once and its size takes no memory.

A text is always stored as a text, so a name that begins with "=" is no formula.
"""

import re
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import aclosing
from datetime import datetime, timedelta
from io import BytesIO
from string import ascii_uppercase
from typing import Final, NamedTuple, NewType
from xml.sax.saxutils import escape, quoteattr
from zipfile import ZIP_DEFLATED, ZipFile

import trio

MEDIA_TYPE: Final = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
ROWS_MAX: Final = 1_048_576
"""Excel's limit. Further rows go on a further sheet."""
_CHARS_MAX: Final = 32_767
_DAY_0: Final = datetime(1899, 12, 30)  # noqa: DTZ001
_DAY: Final = timedelta(days=1)

TIME: Final = "yyyy-mm-dd hh:mm"
PER_CENT: Final = "0.###%"
SUMS: Final = {0: "#,##0", 2: "#,##0.00", 3: "#,##0.000"}
"""The formats of amounts, by their decimals."""
_BOLD_STYLE: Final = 1
_STYLE_OF: Final = {name: style for style, name in enumerate((TIME, PER_CENT, *SUMS.values()), _BOLD_STYLE + 1)}
_FIRST_FORMAT_ID: Final = 164

_HEAD: Final = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n'
_SCHEMAS: Final = "http://schemas.openxmlformats.org"
_MAIN: Final = f"{_SCHEMAS}/spreadsheetml/2006/main"
_RELATIONS: Final = f"{_SCHEMAS}/officeDocument/2006/relationships"
_FROZEN: Final = """<sheetViews><sheetView workbookViewId="0">
<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews>"""
# XML has no way to write these characters. A workbook has `_x0001_`, so a text of that form needs an escape too.
_UNWRITABLE: Final = re.compile(r"[\x00-\x08\x0b-\x1f\ufffe\uffff]|_(?=x[0-9A-Fa-f]{4}_)")
_ROW_NUMBER: Final = "\0"


class Number(NamedTuple):
    """`format` is `PER_CENT` or one of `SUMS`."""

    value: float
    format: str


class Bold(NamedTuple):
    text: str


type Cell = str | Bold | Number | datetime | None
Row = NewType("Row", str)
"""An encoded row, which may go anywhere in a sheet."""


class Sheet(NamedTuple):
    """`headings` stay in view. `pages` is read once the sheets before are written."""

    name: str
    widths: Sequence[int]
    headings: Sequence[str]
    pages: AsyncGenerator[Sequence[Row]]


def row_of(cells: Iterable[Cell]) -> Row:
    """A time is written as its clock shows it, without its zone."""
    encoded = (_cell(column, cell) for column, cell in zip(ascii_uppercase, cells, strict=False) if cell is not None)
    content = "".join(encoded)
    return Row(f'<row r="{_ROW_NUMBER}">{content}</row>' if content else "")


async def workbook_of(sheets: Iterable[Sheet]) -> AsyncGenerator[bytes]:
    """The pieces of the file."""
    output = _Output()
    names: list[str] = []
    with ZipFile(output, "w", ZIP_DEFLATED, compresslevel=3) as archive:
        archive.writestr("xl/styles.xml", _HEAD + _styles())
        yield output.take()
        for sheet in sheets:
            async with aclosing(sheet.pages):
                rows: Sequence[Row] | None = ()
                part = 0
                while rows is not None:
                    part += 1
                    names.append(sheet.name if part == 1 else f"{sheet.name} {part}")
                    with archive.open(f"xl/worksheets/sheet{len(names)}.xml", "w") as file:
                        file.write(_sheet_head(sheet).encode())
                        rows = [row_of(map(Bold, sheet.headings)), *rows] if sheet.headings else rows
                        count = 0
                        while rows is not None and count + len(rows) <= ROWS_MAX:
                            file.write(_numbered(rows, count + 1))
                            count += len(rows)
                            if piece := output.take():
                                yield piece
                            await trio.lowlevel.checkpoint()
                            rows = await anext(sheet.pages, None)
                        file.write(b"</sheetData></worksheet>")
        for path, text in _contents(names).items():
            archive.writestr(path, _HEAD + text)
    yield output.take()


class _Output:
    """A file that cannot seek, so that `ZipFile` never goes back to what was sent."""

    def __init__(self) -> None:
        self._written = BytesIO()

    def write(self, data: bytes) -> int:
        return self._written.write(data)

    def flush(self) -> None:
        pass

    def close(self) -> None:
        pass

    def take(self) -> bytes:
        taken = self._written.getvalue()
        self._written = BytesIO()
        return taken


def _cell(column: str, cell: str | Bold | Number | datetime) -> str:
    start = f'<c r="{column}{_ROW_NUMBER}"'
    if isinstance(cell, str):
        return f"{start} {_text(cell)}"
    if isinstance(cell, Bold):
        return f'{start} s="{_BOLD_STYLE}" {_text(cell.text)}'
    if isinstance(cell, datetime):
        cell = Number((cell.replace(tzinfo=None) - _DAY_0) / _DAY, TIME)
    return f'{start} s="{_STYLE_OF[cell.format]}"><v>{cell.value:.16G}</v></c>'


def _text(text: str) -> str:
    written = _UNWRITABLE.sub(_escaped, escape(text[:_CHARS_MAX]))
    return f't="inlineStr"><is><t xml:space="preserve">{written}</t></is></c>'


def _escaped(found: re.Match[str]) -> str:
    return f"_x{ord(found[0]):04X}_"


def _numbered(rows: Sequence[Row], first: int) -> bytes:
    return "".join(row.replace(_ROW_NUMBER, str(number)) for number, row in enumerate(rows, first)).encode()


def _sheet_head(sheet: Sheet) -> str:
    columns = (
        f'<col min="{n}" max="{n}" width="{width + 0.7}" customWidth="1"/>' for n, width in enumerate(sheet.widths, 1)
    )
    view = _FROZEN if sheet.headings else ""
    return f'{_HEAD}<worksheet xmlns="{_MAIN}">{view}<cols>{"".join(columns)}</cols><sheetData>'


def _styles() -> str:
    ids = {name: _FIRST_FORMAT_ID + style for name, style in _STYLE_OF.items()}
    formats = "".join(f'<numFmt numFmtId="{number}" formatCode="{name}"/>' for name, number in ids.items())
    font = '<sz val="11"/><name val="Calibri"/>'
    style = '<xf numFmtId="{}" fontId="{}" fillId="0" borderId="0" applyNumberFormat="1" applyFont="1"/>'
    styles = [style.format(0, 0), style.format(0, 1), *(style.format(number, 0) for number in ids.values())]
    return f"""<styleSheet xmlns="{_MAIN}"><numFmts count="{len(ids)}">{formats}</numFmts>
<fonts count="2"><font>{font}</font><font><b/>{font}</font></fonts>
<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>
<borders count="1"><border><left/><right/><top/><bottom/><diagonal/></border></borders>
<cellStyleXfs count="1">{styles[0]}</cellStyleXfs><cellXfs count="{len(styles)}">{"".join(styles)}</cellXfs>
<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>"""


def _contents(names: Sequence[str]) -> dict[str, str]:
    """The parts that list the sheets, by their paths."""
    numbered = list(enumerate(names, 1))
    parts = {f"worksheets/sheet{number}.xml": "worksheet" for number, _ in numbered} | {"styles.xml": "styles"}
    sheets = "".join(f'<sheet name={quoteattr(name)} sheetId="{n}" r:id="rId{n}"/>' for n, name in numbered)
    media_type = MEDIA_TYPE.removesuffix("sheet")
    types = "".join(
        f'<Override PartName="/xl/{path}" ContentType="{media_type}{kind}+xml"/>'
        for path, kind in (parts | {"workbook.xml": "sheet.main"}).items()
    )
    return {
        "xl/workbook.xml": f"""<workbook xmlns="{_MAIN}" xmlns:r="{_RELATIONS}">
<bookViews><workbookView/></bookViews><sheets>{sheets}</sheets></workbook>""",
        "xl/_rels/workbook.xml.rels": _relationships(parts),
        "_rels/.rels": _relationships({"xl/workbook.xml": "officeDocument"}),
        "[Content_Types].xml": f"""<Types xmlns="{_SCHEMAS}/package/2006/content-types">
<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
<Default Extension="xml" ContentType="application/xml"/>{types}</Types>""",
    }


def _relationships(kinds: dict[str, str]) -> str:
    listed = "".join(
        f'<Relationship Id="rId{number}" Type="{_RELATIONS}/{kind}" Target="{path}"/>'
        for number, (path, kind) in enumerate(kinds.items(), 1)
    )
    return f'<Relationships xmlns="{_SCHEMAS}/package/2006/relationships">{listed}</Relationships>'
