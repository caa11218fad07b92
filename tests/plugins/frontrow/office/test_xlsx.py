"""A workbook goes out piece by piece, and other programs read it."""

from datetime import datetime, timedelta, timezone
from io import BytesIO

import openpyxl
from openpyxl.utils.escape import unescape

from plugins.frontrow.office import xlsx
from plugins.frontrow.office.xlsx import SUMS, Number, Sheet, row_of, workbook_of


async def pages_of(*pages):
    for page in pages:
        yield list(map(row_of, page))


async def opened(*pages):
    pieces = [piece async for piece in workbook_of([Sheet("A & B", [9], ["Name"], pages_of(*pages))])]
    return openpyxl.load_workbook(BytesIO(b"".join(pieces)))


async def test_cells_keep_their_values_and_no_text_becomes_a_formula():
    texts = ["=1+1", " <b>&amp;\n", "bell\x07\0\r", "_x0041_", "山田 🎭", ""]
    at = datetime(2031, 1, 15, 20, 30, tzinfo=timezone(timedelta(hours=9)))
    _, written, (time, nothing, amount, *_) = (await opened([texts, [at, None, Number(-12.3, SUMS[2])]]))["A & B"].rows
    assert [(unescape(cell.value), cell.data_type) for cell in written] == [(text, "s") for text in texts]
    assert (time.value, nothing.value) == (at.replace(tzinfo=None), None)
    assert (amount.value, amount.number_format) == (-12.3, "#,##0.00")


async def test_rows_beyond_the_limit_of_a_sheet_go_on_a_further_sheet(monkeypatch):
    monkeypatch.setattr(xlsx, "ROWS_MAX", 3)
    book = await opened([["a"], ["b"]], [["c"]])
    assert {sheet.title: [name for (name,) in sheet.values] for sheet in book} == {
        "A & B": ["Name", "a", "b"],
        "A & B 2": ["Name", "c"],
    }


async def test_pieces_go_out_while_later_rows_are_not_read_yet():
    read = []

    async def pages():
        for page in range(40):
            read.append(page)
            yield [row_of([str(hash((page, row)))]) for row in range(250)]

    read_at_pieces = [len(read) async for _ in workbook_of([Sheet("Rows", [9], (), pages())])]
    assert read_at_pieces[0] == 0
    assert len(set(read_at_pieces)) > 3
