"""The organiser chooses which row of a file has the headings, or that none has."""

import io

import openpyxl
import pytest

from plugins.frontrow.office.ticket_table import read_table
from tests.plugins.frontrow.office.app.import_kit import answer, confirm, offers_import, preview, scan

HEADER = "Row with the headings"
COLUMNS = {"#1": "row", "#2": "seat", "#3": "code"}


def workbook(text):
    book = openpyxl.Workbook()
    for line in text.splitlines():
        book.active.append(line.split(","))
    book.save(file := io.BytesIO())
    return file.getvalue()


@pytest.mark.parametrize("as_file", [str, workbook, lambda text: "sep=;\n" + text.replace(",", ";")])
@pytest.mark.parametrize("count", [1, 3])
async def test_file_without_headings_keeps_its_first_ticket(organiser, shop, as_file, count):
    await organiser.see(f"/performances/{shop.event_id}/import")
    await preview(organiser, shop.event_id, as_file("".join(f"A,{n + 1},TK-100{n}\n" for n in range(count))))
    assert await answer(organiser, shop.event_id, COLUMNS) == {}
    assert f"Imported tickets: {count}" in await confirm(organiser, shop.event_id)
    assert await scan(organiser, shop.event_id, "TK-1000") == "admitted"


async def test_organiser_says_that_the_guessed_header_is_a_ticket(organiser, shop):
    await organiser.see(f"/performances/{shop.event_id}/import")
    await preview(organiser, shop.event_id, "Floor,Nora,QWERTY\nFloor,Ali,ASDFGH\n")
    await answer(organiser, shop.event_id, {"Floor": "section", "Nora": "name", "QWERTY": "code"})
    assert "Ready to import: 1" in organiser.text
    assert "Check this new preview first" in await confirm(organiser, shop.event_id, {HEADER: "0"})
    assert "Imported tickets: 2" in await confirm(organiser, shop.event_id)


async def test_organiser_chooses_a_later_row(organiser, shop):
    await organiser.see(f"/performances/{shop.event_id}/import")
    await preview(organiser, shop.event_id, "Gala,Odéon,winter,draft\nname,code,\nNora,TK-1000\n")
    assert "takes row 2 of the file as the header" not in organiser.text
    await answer(organiser, shop.event_id, {HEADER: "2"})
    assert "name → Guest’s name or last name · code → Code on the ticket" in organiser.text
    await answer(organiser, shop.event_id, {HEADER: "3"})
    assert "no tickets below its header" in organiser.text
    assert not offers_import(organiser)
    await answer(organiser, shop.event_id, {HEADER: "9"})
    assert "Row 9 of the file cannot be the header" in organiser.text


@pytest.mark.parametrize("headings", ["Reihe,Nr.,Barcode", "Column1,Column2,Column3", "Row,Seat 2027,Code 128"])
def test_headings_with_digits_are_still_headings(headings):
    assert read_table(f"{headings}\nA,1,TK-1000\n".encode()).header_row == 1
