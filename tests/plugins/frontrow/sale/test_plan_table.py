"""A table of seats is read as a spreadsheet saved it, or the message names the row and the cause."""

import io
import zipfile

import pytest

from host.api import HostError
from plugins.frontrow.office.app.texts import say_in
from plugins.frontrow.office.plan_files import read_plan_file
from plugins.frontrow.sale import plan_pretix, plan_table, table_file
from plugins.frontrow.sale.plan_table import TableSeat, read_seats
from plugins.frontrow.sale.table_file import UnreadableTable, decode

TABLE = "section;row;number;kind;x;y;blocked\r\nCôté cour;A;1;Accessible;-1,5;4;\r\nCôté cour;A;2;;0,25;4;yes\r\n"
SEATS = [
    TableSeat("Côté cour", "A", "1", "Standard", -1.5, 4.0, "accessible", False, False),
    TableSeat("Côté cour", "A", "2", "Standard", 0.25, 4.0, "standard", False, True),
]


def read(data):
    text, guesses = decode(data if isinstance(data, bytes) else data.encode())
    seats, warnings = read_seats(text)
    return seats, [str(each) for each in guesses + warnings]


def workbook():
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("xl/workbook.xml", "<workbook/>")
    return data.getvalue()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
def test_unicode_is_read_without_a_warning(encoding):
    assert read(TABLE.encode(encoding)) == (SEATS, [])


@pytest.mark.parametrize("encoding", ["cp1252", "mac_roman", "cp850"])
def test_older_encoding_is_read_and_the_guess_is_shown(encoding):
    seats, (warning,) = read(TABLE.encode(encoding))
    assert seats == SEATS
    assert "Row 2 was read with “Côté cour”" in warning


@pytest.mark.parametrize(
    ("encoding", "name"),
    [("cp1250", "Přízemí, lóže Leoše Janáčka"), ("cp1251", "Бельэтаж"), ("cp1253", "Πλατεία"), ("cp1252", "Süd")],
)
def test_names_keep_their_letters_in_the_encodings_of_other_languages(encoding, name):
    seats, (warning,) = read(TABLE.replace("Côté cour", name).encode(encoding))
    assert [seat.section for seat in seats] == [name, name]
    assert name.partition(",")[0] in warning


def test_ticket_code_that_looks_like_an_escape_stays_as_it_is():
    text = "code,seat\nx~{<:Ky2;S{~}1,1\n"
    assert decode(text.encode()) == (text, [])


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_first_accent_may_be_in_the_last_row_of_a_long_file(encoding):
    text = "code;name\r\n" + "AB12;Ann Lee\r\n" * 30_000 + "AB13;Jürgen Müller\r\n"
    assert decode(text.encode(encoding))[0] == text


@pytest.mark.parametrize(
    "text",
    [
        TABLE.replace(";", "\t"),
        TABLE.replace(",", ".").replace(";", ","),
        TABLE.replace("\r\n", "\r"),
        "sep=:\r\n" + TABLE.replace(";", ":"),
        "Plan of 2027, draft;;\r\n;;\r\n" + TABLE + ";;;\r\n\r\n",
        "".join(f";{line};;\n" for line in TABLE.splitlines()),
        "".join('"' + line.replace(";", '","') + '"\n' for line in TABLE.splitlines()),
        TABLE.replace("section;row;number;kind;x", " Bereich ;REIHE;Platz\xa0;Art;X (m)").replace("yes", "WAHR"),
        TABLE.replace(";1;", ';="1";').replace(";2;", ";2,00;").replace("-", "\N{MINUS SIGN}"),
        TABLE.replace("Côté cour;A;2", "CÔTÉ  cour;A;2"),
    ],
)
def test_table_is_the_same_however_it_was_saved(text):
    assert read(text) == (SEATS, [])


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (TABLE.replace("0,25", ""), "Row 3 of the file: column “x” is empty."),
        (TABLE.replace("0,25", "left"), "Row 3 of the file: “left” in column “x” is not a distance"),
        (TABLE.replace("0,25", "01. Mai"), "Row 3 of the file: the spreadsheet has turned column “x”"),
        *(
            (TABLE.replace(";2;", f";{date};"), "Row 3 of the file: the spreadsheet has turned column “number”")
            for date in ("1-Feb", "Mrz 27", "01-févr.", "01.02.2027", "2/1/27", "2027-02-01", "1:00 AM", "#NAME?")
        ),
        (TABLE.replace("Accessible", "VIP"), "Row 2 of the file: “VIP” in column “kind” is unknown."),
        (TABLE.replace("yes", "✓"), "Row 3 of the file: “✓” in column “blocked” is unknown."),
        (
            TABLE.replace("\nCôté cour;A;2", "\n\nCôté cour;A;1"),
            "Row 4 of the file: seat Côté cour A 1 is already in row 2",
        ),
        (TABLE.replace(";A;2", ";;2"), "Row 3 of the file: column “row” is empty."),
        (TABLE.replace(";A;2", ';"A;2'), "Row 3 of the file: a quotation mark is not closed"),
        ("row,number,x,y\nA,1,0,5,4\n", "Row 2 of the file has more cells than the header."),
        ("row,number,seat\nA,1,1\n", "Row 1 of the file: two columns mean “number”."),
        ("a;b\n1;2\n", "no header with the columns"),
        ("row;number\n", "no seats"),
        (workbook(), "This is a workbook"),
        (b"\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR", "not text"),
    ],
)
def test_fault_names_the_row_and_the_cause(data, message):
    with pytest.raises(UnreadableTable) as raised:
        read(data)
    assert message in str(raised.value)


def test_what_is_left_out_or_filled_in_is_a_warning():
    _, warnings = read("section,row,number,blokked\nBox,A,1,\n,B,46419,yes\n")
    assert [each[:32] for each in warnings] == [
        "Column “blokked” is unknown and ",
        "Row 3 of the file is the first w",
        "Row 3 of the file: “46419” in co",
    ]


def test_every_message_is_translated():
    constants = [
        value
        for module in (plan_pretix, plan_table, table_file)
        for name, value in vars(module).items()
        if name.isupper()
    ]
    sentences = [value for value in constants if isinstance(value, str) and value.endswith(".")]
    assert len(sentences) > 15
    assert [each for each in sentences if say_in("de", each) == each] == []


async def test_command_reads_a_table_and_sets_out_seats_without_coordinates(tmp_path):
    path = tmp_path / "Small hall.csv"
    path.write_bytes("Row;Number;Category\r\nA;1;Première\r\nA;2;\r\nB;1;Rang\r\n".encode("cp1252"))
    plan, warnings = await read_plan_file(path)
    assert (plan.name, [tier.name for tier in plan.tiers]) == ("Small hall", ["Première", "Rang"])
    assert [(place.tier, place.x, place.y) for place, _ in plan.places()] == [
        ("premiere", -0.28, 4.0),
        ("premiere", 0.28, 4.0),
        ("rang", 0.0, 4.95),
    ]
    assert "every category costs 0" in warnings[1]
    path.write_text("row;number\nA;\n")
    with pytest.raises(HostError, match=r"Small hall\.csv: Row 2 of the file: column “number” is empty"):
        await read_plan_file(path)


async def test_seat_has_another_category_than_its_row(tmp_path):
    path = tmp_path / "Hall.csv"
    path.write_text("row,number,category\nA,1,Gold\nA,2,Tin\nA,3,\nA,4,TIN\n")
    plan, _ = await read_plan_file(path)
    assert [place.tier for place, _ in plan.places()] == ["gold", "tin", "gold", "tin"]
    with pytest.raises(ValueError, match="names the tier 'tin', which is not there"):
        plan.model_validate(plan.model_dump() | {"tiers": plan.tiers[:1]})
