"""A workbook's size takes no memory, and other programs read it."""

import tempfile
import tracemalloc
from contextlib import aclosing
from datetime import datetime, timedelta, timezone
from io import BytesIO

import openpyxl
import trio
from openpyxl.utils.escape import unescape

from plugins.frontrow.office import xlsx
from plugins.frontrow.office.xlsx import SUMS, Number, Sheet, workbook_of


async def pages_of(*pages):
    for page in pages:
        yield page


async def opened(*pages):
    pieces = [piece async for piece in workbook_of([Sheet("A & B", [9], ["Name"], pages_of(*pages))])]
    return openpyxl.load_workbook(BytesIO(b"".join(pieces)))


async def test_cells_keep_their_values_and_no_text_becomes_a_formula():
    texts = ["=1+1", "<r>&</r>", " <b>&amp;\n", "bell\x07\0\r", "_x0041_", "山田 🎭", ""]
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


async def test_memory_does_not_follow_the_rows():
    async def pages(count):
        for page in range(count):
            yield [[f"{page} {row} " * 100] for row in range(100)]

    peaks = []
    for count in (10, 100):
        tracemalloc.start()
        async for _ in workbook_of([Sheet("Rows", [9], (), pages(count))]):
            pass
        peaks.append(tracemalloc.get_traced_memory()[1])
        tracemalloc.stop()
    assert peaks[1] < 2 * peaks[0]


async def test_a_cancelled_download_leaves_no_file(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))

    async def pages():
        yield [["Ada"]]
        assert list(tmp_path.iterdir())
        download.cancel()
        await trio.sleep_forever()

    with trio.CancelScope() as download:
        async for _ in workbook_of([Sheet("Rows", [9], (), pages())]):
            pass
    assert list(tmp_path.iterdir()) == []


async def test_the_answer_can_begin_before_any_row_is_read():
    async def pages():
        raise AssertionError("the rows were read")
        yield

    async with aclosing(workbook_of([Sheet("Rows", [9], (), pages())])) as pieces:
        assert await anext(pieces) == b""
