"""Reads the seats of a plan from a table with one row per seat, as a spreadsheet saves it.

A value that cannot be read is a fault that names its row. A guess is a warning.
"""

import csv
import io
import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import astuple, dataclass, fields
from typing import Final, TypeVar

from plugins.frontrow.core.seating import Kind
from plugins.frontrow.sale.table_file import Remark, UnreadableTable, rows_from_header
from plugins.frontrow.sale.venue_plan import COORDINATE_MAX, LABEL_CHARS_MAX, NAME_CHARS_MAX, SEATS_MAX

FAULTS_MAX: Final = 10
"""Reading stops after so many."""
QUOTED_CHARS_MAX: Final = 40

NO_HEADER: Final = "The file has no header with the columns “row” and “number”."
NO_SEATS: Final = "The file has no seats below its header."
TOO_MANY: Final = "Row {row} of the file: a plan has at most {most} seats."
COLUMN_TWICE: Final = "Row {row} of the file: two columns mean “{column}”. Remove one."
MORE_CELLS: Final = "Row {row} of the file has more cells than the header. Put “{value}” into a column, or remove it."
EMPTY: Final = "Row {row} of the file: column “{column}” is empty. Fill it in for every seat."
TOO_LONG: Final = "Row {row} of the file: column “{column}” has more than {most} characters."
CONVERTED: Final = (
    "Row {row} of the file: the spreadsheet has turned column “{column}” into the date, time or error “{value}”. "
    "Format the column as text, and type the value again."
)
NO_METRES: Final = "Row {row} of the file: “{value}” in column “{column}” is not a distance in metres, such as 2.5."
NO_CHOICE: Final = "Row {row} of the file: “{value}” in column “{column}” is unknown. Use one of these: {choices}."
SEAT_TWICE: Final = "Row {row} of the file: seat {value} is already in row {other} of the file."
IGNORED: Final = "Column “{column}” is unknown and was not imported. Its first value is in row {row} of the file."
FILLED_IN: Final = "Row {row} of the file is the first with an empty column “{column}”. Such seats have “{value}”."
DAY_NUMBER: Final = "Row {row} of the file: “{value}” in column “{column}” may be a date that was saved as a number."

Meaning = TypeVar("Meaning")


def _by_word(words: Mapping[Meaning, str]) -> dict[str, Meaning]:
    return {word: meaning for meaning, listed in words.items() for word in listed.split(" ")}


# Words are as `word_key` leaves them, in the office's four languages.
_COLUMNS: Final = _by_word(
    {
        "section": "section bereich block seccion zona",
        "row": "row rowlabel reihe rang rangee fila",
        "number": "number seat seatnumber seatno no nr nummer platz platznummer sitz numero place siege asiento butaca",
        "category": "category tier kategorie categorie categoria",
        "x": "x xm",
        "y": "y ym",
        "kind": "kind type art typ tipo",
        "aisle_after": "aisleafter aisle gang allee pasillo",
        "blocked": "blocked gesperrt bloque bloquee bloqueado",
    }
)
_KINDS: Final[dict[str, Kind]] = _by_word(
    {
        "standard": " standard normal seat platz sitzplatz place siege asiento estandar",
        "accessible": "accessible wheelchair wheelchairplace rollstuhl rollstuhlplatz fauteuilroulant pmr accesible",
        "companion": "companion companionsseat begleitung begleitperson begleitplatz accompagnateur acompanante",
    }
)
_ANSWERS: Final = _by_word(
    {True: "yes y true 1 x ja j wahr oui vrai si verdadero", False: " no n false 0 nein falsch non faux falso"}
)
_DEFAULTS: Final = {"section": "Main", "category": "Standard"}
_MONTH: Final = (
    "(?:janv?|ene|f[eé][bv]r?|m[aä]rs?|mrz|a[pbv]r|ma[iy]|jui?n|jui?l|aug|ago|août|sept?|o[ck]t|nov|d[eéi][cz])"
)
CONVERTED_VALUE: Final = re.compile(
    rf"\d\d?[-./ ]+{_MONTH}\.?([-./ ]+\d{{2,4}})?|{_MONTH}\.?[-./ ]+\d{{2,4}}"  # 01-Feb, Feb-50
    r"|(\d\d?/\d\d?/\d{2,4}|\d\d?([-.])\d\d?\3\d{4}|\d\d\.\d\d\.\d\d|\d{4}[-/]\d\d?[-/]\d\d?)([ T].*)?"  # 1/2/27
    r"|\d\d?:\d\d(:\d\d)?( ?[AP]M)?|\d[.,]\d+E[-+]\d+"  # 1 A and 1E2 become 1:00 AM and 1.00E+02
    r"|###+|#[A-Z/0¡¿]+[!?]|#N/?[AV]|Err:\d{3}",
    re.IGNORECASE,
)
_METRES: Final = re.compile(r"([-+]?(?:\d+[.,]?\d*|[.,]\d+)(?:e[-+]?\d+)?)(?: ?m)?", re.IGNORECASE | re.ASCII)
WITH_DECIMALS: Final = re.compile(r"(\d+)[.,]00?")
_DAY_NUMBER: Final = re.compile(r"4[5-9]\d{3}")
"""Spreadsheets count days from 1900. These are the years 2023 to 2036."""


@dataclass(frozen=True, slots=True)
class TableSeat:
    """A seat. Either all seats of a table have coordinates, in metres, or none has."""

    section: str
    row: str
    number: str
    category: str
    x: float | None
    y: float | None
    kind: Kind
    aisle_after: bool
    blocked: bool


def read_seats(text: str) -> tuple[list[TableSeat], list[Remark]]:
    """The seats of a table, and warnings. Takes some seconds for a stadium. Raises `UnreadableTable`."""
    rows = list(rows_from_header(text, lambda cells: {"row", "number"} <= {_COLUMNS.get(word_key(c)) for c in cells}))
    if len(rows) < 2:
        raise UnreadableTable(Remark(NO_SEATS if rows else NO_HEADER))
    # A list that was printed in pages repeats its header.
    body = [(number, cells) for number, cells in rows[1:] if cells != rows[0][1]]
    if len(body) > SEATS_MAX:
        raise UnreadableTable(Remark(TOO_MANY, {"row": body[SEATS_MAX][0], "most": SEATS_MAX}))
    reader = _Reader(*rows[0], body)
    seats = []
    for number, cells in body:
        if len(reader.faults) < FAULTS_MAX:
            seats.append(reader.seat(number, cells))
    if reader.faults or not seats:
        raise UnreadableTable(*reader.faults[:FAULTS_MAX] or [Remark(NO_SEATS)])
    return seats, list(reader.warnings.values())


def table_text(seats: Sequence[TableSeat]) -> str:
    """The seats in the form of the editor's own export."""
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow(column.name for column in fields(TableSeat))
    writer.writerows(map(astuple, seats))
    return text.getvalue()


class _Reader:
    """Reads one row after the other. `warnings` has the first of each kind for each column."""

    def __init__(self, number: int, header: list[str], body: Sequence[tuple[int, list[str]]]) -> None:
        self.faults: list[Remark] = []
        self.warnings: dict[tuple[str, str], Remark] = {}
        self._header = header
        self._number = number
        self._cells: list[str] = []
        self._places: dict[str, int] = {}
        for place, title in enumerate(header):
            if (column := _COLUMNS.get(word_key(title))) in self._places:
                self._refuse(COLUMN_TWICE, column)
            elif column is not None:
                self._places[column] = place
        self._filled = {
            column for column, place in self._places.items() if any(any(cells[place : place + 1]) for _, cells in body)
        }
        self._spellings: dict[tuple[str, str], str] = {}
        self._categories: dict[tuple[str, str], str] = {}
        self._seats: dict[tuple[str, str, str], int] = {}

    def seat(self, number: int, cells: list[str]) -> TableSeat:
        """The seat of a row. It is only valid if there are no faults."""
        self._number, self._cells = number, cells
        for place, cell in enumerate(cells):
            if cell and place >= len(self._header):
                self._refuse(MORE_CELLS, value=cell[:QUOTED_CHARS_MAX])
                break
            if cell and place not in self._places.values():
                self._warn(IGNORED, self._header[place] or str(place + 1))
        section, row, label = self._name("section"), self._label("row"), self._label("number")
        if row and label and (other := self._seats.setdefault((section, row, label), number)) != number:
            self._refuse(SEAT_TWICE, value=f"{section} {row} {label}", other=other)
        return TableSeat(
            section,
            row,
            label,
            self._category(section, row),
            self._metres("x"),
            self._metres("y"),
            self._choice("kind", _KINDS, "standard, accessible, companion"),
            self._choice("aisle_after", _ANSWERS, "yes, no"),
            self._choice("blocked", _ANSWERS, "yes, no"),
        )

    def _text(self, column: str, chars_max: int) -> str:
        cell = self._cell(column)
        if CONVERTED_VALUE.fullmatch(cell):
            self._refuse(CONVERTED, column)
        elif len(cell) > chars_max:
            self._refuse(TOO_LONG, column, most=chars_max)
        return cell

    def _name(self, column: str) -> str:
        """A section or category, spelt as it was the first time."""
        name = self._text(column, NAME_CHARS_MAX)
        if not name:
            name = _DEFAULTS[column]
            if column in self._filled:
                self._warn(FILLED_IN, self._header[self._places[column]], name)
        return self._spellings.setdefault((column, name.casefold()), name)

    def _category(self, section: str, row: str) -> str:
        """An empty cell means the category of the row's first seat."""
        if not self._cell("category") and (section, row) in self._categories:
            return self._categories[section, row]
        category = self._name("category")
        self._categories.setdefault((section, row), category)
        return category

    def _label(self, column: str) -> str:
        label = self._text(column, LABEL_CHARS_MAX)
        if not label:
            self._refuse(EMPTY, column)
        elif _DAY_NUMBER.fullmatch(label):
            self._warn(DAY_NUMBER, self._header[self._places[column]], label)
        return whole[1] if (whole := WITH_DECIMALS.fullmatch(label)) else label

    def _metres(self, column: str) -> float | None:
        if not self._filled & {"x", "y"}:
            return None
        cell = self._cell(column).replace("\N{MINUS SIGN}", "-").replace("\N{EN DASH}", "-")
        found = _METRES.fullmatch(cell)
        if found and abs(metres := float(found[1].replace(",", "."))) <= COORDINATE_MAX:
            return metres
        is_converted = CONVERTED_VALUE.fullmatch(cell) or _DAY_NUMBER.fullmatch(cell)
        self._refuse(CONVERTED if is_converted else NO_METRES if cell else EMPTY, column)
        return None

    def _choice(self, column: str, meanings: Mapping[str, Meaning], choices: str) -> Meaning:
        cell = self._cell(column)
        # A sign such as a tick has no letters, but is not empty either.
        key = word_key(cell) or cell.strip("-–")
        if key not in meanings:
            self._refuse(NO_CHOICE, column, choices=choices)
        return meanings.get(key, meanings[""])

    def _cell(self, column: str) -> str:
        place = self._places.get(column, len(self._cells))
        return self._cells[place] if place < len(self._cells) else ""

    def _refuse(self, text: str, column: str = "", **values: object) -> None:
        title = self._header[self._places[column]] if column in self._places else column
        known = {"row": self._number, "column": title, "value": self._cell(column)[:QUOTED_CHARS_MAX]}
        self.faults.append(Remark(text, known | values))

    def _warn(self, text: str, title: str, value: str = "") -> None:
        self.warnings.setdefault((text, title), Remark(text, {"row": self._number, "column": title, "value": value}))


def word_key(word: str) -> str:
    """A word without case, accents, spaces and punctuation."""
    return "".join(letter for letter in unicodedata.normalize("NFKD", word.casefold()) if letter.isalnum())
