"""Reads a seat plan in the JSON format of pretix.

Its positions are pixels: a seat's counts from its row, and a row's from its zone. Its editor draws each block of a row
as a row of its own, and lets several seats have one name.
"""

import cmath
import math
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import reduce
from operator import or_
from statistics import fmean, median
from typing import Annotated, Final

from pydantic import BaseModel, ConfigDict, FailFast, Field, ValidationError

from plugins.frontrow.sale.plan_table import FAULTS_MAX, TableSeat
from plugins.frontrow.sale.table_file import Remark, UnreadableTable

SEAT_RADIUS_M: Final = 0.22
STAGE_GAP_M: Final = 4.0

INVALID: Final = "This pretix plan has a missing or wrong value at {place}."
NO_SEATS: Final = "This pretix plan has no seats."
LEFT_OUT: Final = (
    "A pretix plan has no prices, wheelchair places or standing areas, so set them before you sell. "
    "Every category costs 0, and drawings were left out."
)
NO_STAGE: Final = "No shape is labelled as the stage, so the stage is above the seats. Move it if that is wrong."
SAME_NAMES: Final = "Some rows repeat the seat numbers of other rows with their name. They are in section “{section}”."

_STAGE: Final = re.compile(r"(main|haupt)?(stage|bühne|buehne|scène|escenario|podium|screen|leinwand|écran|pantalla)")
_ROW_WORDS: Final = re.compile(r"%s|\b(row|reihe|rangée|fila|rang(?= %s))\b", re.IGNORECASE)


class _Part(BaseModel):
    model_config = ConfigDict(allow_inf_nan=False, coerce_numbers_to_str=True, str_strip_whitespace=True, frozen=True)

    def model_post_init(self, context: object, /) -> None:
        """Threads can switch at each call of a Python function."""


class _Position(_Part):
    x: float = Field(ge=-1e9, le=1e9)
    y: float = Field(ge=-1e9, le=1e9)


class _Placed(_Part):
    position: _Position = _Position(x=0, y=0)

    @property
    def at(self) -> complex:
        return complex(self.position.x, self.position.y)


class _Seat(_Placed):
    position: _Position
    seat_number: str
    category: str
    radius: float = 10


class _Row(_Placed):
    row_number: str
    row_label: str | None = None
    seats: Annotated[list[_Seat], FailFast()]

    @property
    def block(self) -> str:
        """What the label says beyond the row: "Left" of "Left, row %s"."""
        return _ROW_WORDS.sub("", (self.row_label or "").removesuffix(f" {self.row_number}")).strip(" ,-")


class _Text(_Placed):
    text: str = ""


class _Shape(_Placed):
    rotation: float = 0
    text: _Text | str = ""
    """Early versions of the format have a plain text."""


class _Zone(_Placed):
    name: str = ""
    rows: list[_Row]
    areas: tuple[_Shape, ...] = ()


class _File(_Part):
    name: str = ""
    zones: list[_Zone]


@dataclass(frozen=True, slots=True)
class PretixPlan:
    """The seats are in metres from the stage."""

    name: str
    seats: list[TableSeat]
    warnings: list[Remark]


def read_pretix(document: object) -> PretixPlan:
    """The plan in a parsed file. Raises `UnreadableTable`."""
    try:
        file = _File.model_validate(document)
    except ValidationError as error:
        places = ["/".join(map(str, fault["loc"])) for fault in error.errors()[:FAULTS_MAX]]
        raise UnreadableTable(*(Remark(INVALID, {"place": place}) for place in places)) from None
    warnings = [Remark(LEFT_OUT)]
    rows = _whole_rows(file, warnings)
    placed = [each for row in rows.values() for each in row]
    if not placed:
        raise UnreadableTable(Remark(NO_SEATS))
    pixel_m = SEAT_RADIUS_M / max(median(seat.radius for seat, _ in placed), 1)
    stage = next(_stages(file), None)
    if stage is None:
        stage = complex(fmean(at.real for _, at in placed), min(at.imag for _, at in placed) - STAGE_GAP_M / pixel_m)
        warnings.append(Remark(NO_STAGE))
    seats = []
    for (section, label), row in rows.items():
        for seat, at in row:
            names = section, label, seat.seat_number or "-", seat.category or "Standard"
            metres = (at - stage) * pixel_m
            seats.append(TableSeat(*names, metres.real, metres.imag, "standard", aisle_after=False, blocked=False))
    return PretixPlan(file.name, seats, warnings)


def _whole_rows(file: _File, warnings: list[Remark]) -> dict[tuple[str, str], list[tuple[_Seat, complex]]]:
    """The seats with their positions on the plan, by section and row. Adds to `warnings`."""
    rows: dict[tuple[str, str], list[tuple[_Seat, complex]]] = defaultdict(list)
    taken: dict[tuple[str, str, str], int] = defaultdict(int)  # A bit for each section that has a seat of this name.
    joined = set()
    for zone in file.zones:
        has_blocks = len({row.block for row in zone.rows}) > 1
        for row in zone.rows:
            name = f"{zone.name} {row.block if has_blocks else ''}".strip() or "Main"
            label = row.row_number or "-"
            used = reduce(or_, (taken[name, label, seat.seat_number] for seat in row.seats), 0)
            first_free = ~used & (used + 1)
            section = name if first_free == 1 else f"{name} ({first_free.bit_length()})"
            warning = Remark(SAME_NAMES, {"section": section})
            if section != name and len(warnings) <= FAULTS_MAX and warning not in warnings:
                warnings.append(warning)
            if (section, label) in rows:
                joined.add((section, label))
            for seat in row.seats:
                taken[name, label, seat.seat_number] |= first_free
                rows[section, label].append((seat, zone.at + row.at + seat.at))
    for key in joined:
        rows[key].sort(key=lambda each: (len(each[0].seat_number), each[0].seat_number))
    return rows


def _stages(file: _File) -> Iterator[complex]:
    for zone in file.zones:
        for shape in zone.areas:
            label = _Text(text=shape.text) if isinstance(shape.text, str) else shape.text
            if _STAGE.fullmatch(re.sub(r"\W", "", label.text).lower()):
                yield zone.at + shape.at + label.at * cmath.rect(1, math.radians(shape.rotation))
