"""The format in which a venue is imported: sections, rows and seats with coordinates, tiers with prices, areas.

`VenuePlan` is the schema (its JSON Schema is served at `/api/frontrow/venue-schema`), and refuses a plan with every
fault in it at once; of each row it names the first faulty seat. A row lists its seats, or says where the first and the
last one are and how many there are.
"""

import json
from collections import Counter
from collections.abc import Iterator
from typing import Annotated, Any, Literal, Self

from pydantic import (
    ConfigDict,
    FailFast,
    Field,
    StrictBool,
    StringConstraints,
    model_validator,
)

from plugins.frontrow.core.samples import FORMAT
from plugins.frontrow.core.seating import Kind, Place
from plugins.frontrow.models import StrictBody

SEATS_MAX = 100_000
"""Seats of one venue: a football stadium."""
CAPACITY_MAX = 1_000_000
TIERS_MAX = 100
PRICE_MAX = 10**9
COORDINATE_MAX = 10_000.0
NAME_CHARS_MAX = 80
LABEL_CHARS_MAX = 20

Name = Annotated[str, StringConstraints(min_length=1, max_length=NAME_CHARS_MAX, strip_whitespace=True)]
Label = Annotated[str, StringConstraints(min_length=1, max_length=LABEL_CHARS_MAX, strip_whitespace=True)]
Code = Annotated[str, StringConstraints(pattern=r"^[a-z0-9][a-z0-9-]{0,39}$")]
Metres = Annotated[float, Field(strict=True, ge=-COORDINATE_MAX, le=COORDINATE_MAX, allow_inf_nan=False)]


class _Strict(StrictBody):
    model_config = ConfigDict(strict=False, frozen=True)


class Point(_Strict):
    """A place on the plan, in metres; any origin will do."""

    x: Metres = 0.0
    y: Metres = 0.0


class TierPlan(_Strict):
    """A price. `price` is in the currency's smallest unit: 9500 is 95.00 EUR."""

    code: Code
    name: Name
    price: int = Field(strict=True, ge=0, le=PRICE_MAX)


class SeatPlan(_Strict):
    """One seat. `aisle_after` parts it from the next seat of its row; `blocked` keeps it off sale at first.

    `tier` differs from the row's when it is given.
    """

    number: Label
    x: Metres
    y: Metres
    kind: Kind = "standard"
    aisle_after: StrictBool = False
    blocked: StrictBool = False
    tier: Code | None = None


class LinePlan(_Strict):
    """Seats in a straight line, evenly spaced, numbered from `first` on."""

    count: int = Field(strict=True, ge=1, le=500)
    first: int = Field(1, strict=True, ge=0, le=100_000)
    start: Point
    end: Point


class RowPlan(_Strict):
    """A row of its section: its `seats`, or a `line`. `tier` differs from the section's when it is given."""

    label: Label
    tier: Code | None = None
    # One fault a row: the list of 100,000 would be made in one go, and nobody served meanwhile.
    seats: Annotated[tuple[SeatPlan, ...], FailFast()] = Field((), max_length=500)
    line: LinePlan | None = None

    @model_validator(mode="after")
    def _one_of_the_two(self) -> Self:
        if bool(self.seats) == (self.line is not None):
            raise ValueError("a row has either seats or a line")
        return self

    def all_seats(self) -> Iterator[SeatPlan]:
        """The seats, those of a line worked out."""
        if self.line is None:
            yield from self.seats
            return
        start, end = self.line.start, self.line.end
        for place in range(self.line.count):
            share = place / max(self.line.count - 1, 1)
            x, y = start.x + share * (end.x - start.x), start.y + share * (end.y - start.y)
            yield SeatPlan(number=str(self.line.first + place), x=round(x, 2), y=round(y, 2))


class SectionPlan(_Strict):
    """A part of the venue."""

    name: Name
    tier: Code
    rows: tuple[RowPlan, ...] = Field(min_length=1, max_length=500)


class AreaPlan(_Strict):
    """An area without seats, for as many people as its capacity."""

    name: Name
    tier: Code
    capacity: int = Field(strict=True, ge=1, le=CAPACITY_MAX)
    x: Metres = 0.0
    y: Metres = 0.0


class VenuePlan(_Strict):
    """A venue. Seats nearer to `stage` count as better."""

    format: Literal["frontrow-venue/1"] = FORMAT
    name: Name
    stage: Point = Point()
    currency: Annotated[str, StringConstraints(pattern=r"^[A-Z]{3}$")] = "EUR"
    tiers: tuple[TierPlan, ...] = Field(min_length=1, max_length=TIERS_MAX)
    sections: tuple[SectionPlan, ...] = Field((), max_length=1000)
    areas: tuple[AreaPlan, ...] = Field((), max_length=100)

    @classmethod
    def model_validate_json(cls, json_data: str | bytes | bytearray, **options: Any) -> Self:
        """Read a plan, and let other threads run meanwhile. Pydantic's parser would stop them for a whole stadium."""
        try:
            text = json_data if isinstance(json_data, str) else json_data.decode()
            # Threads can switch at each call of a Python function.
            document = json.loads(text, object_hook=lambda members: members)
        except ValueError, RecursionError:
            # Pydantic reports the fault as a `ValidationError`.
            return super().model_validate_json(json_data, **options)
        return cls.model_validate(document, **options)

    @model_validator(mode="after")
    def _is_consistent(self) -> Self:
        faults = [
            *_repeated("tier", [tier.code for tier in self.tiers]),
            *_repeated("section", [section.name for section in self.sections]),
            *_repeated("area", [area.name for area in self.areas]),
        ]
        tiers = {tier.code for tier in self.tiers}
        for section in self.sections:
            faults += _repeated(f"row of section {section.name!r}", [row.label for row in section.rows])
            named = {section.tier, *(row.tier for row in section.rows if row.tier)}
            named |= {seat.tier for row in section.rows for seat in row.seats if seat.tier}
            faults += [
                f"section {section.name!r} names the tier {tier!r}, which is not there" for tier in named - tiers
            ]
            for row in section.rows:
                where = f"seat of section {section.name!r} row {row.label!r}"
                faults += _repeated(where, [seat.number for seat in row.seats])
        faults += [
            f"area {a.name!r} names the tier {a.tier!r}, which is not there" for a in self.areas if a.tier not in tiers
        ]
        seats = self.seats
        if seats > SEATS_MAX:
            faults.append(f"{seats} seats are more than the {SEATS_MAX} of the largest venue")
        if not seats and not self.areas:
            faults.append("a venue has seats or areas")
        if faults:
            raise ValueError("; ".join(faults[:20]))
        return self

    @property
    def seats(self) -> int:
        """How many seats there are."""
        return sum(row.line.count if row.line else len(row.seats) for section in self.sections for row in section.rows)

    @property
    def capacity(self) -> int:
        """How many people there is room for, in seats and areas."""
        return self.seats + sum(area.capacity for area in self.areas)

    def places(self) -> Iterator[tuple[Place, bool]]:
        """Each seat with whether it is blocked at first, in the order of the plan, which is that of positions."""
        for section in self.sections:
            for row in section.rows:
                for seat in row.all_seats():
                    tier = seat.tier or row.tier or section.tier
                    place = Place(
                        section.name, row.label, seat.number, seat.x, seat.y, tier, seat.kind, seat.aisle_after
                    )
                    yield place, seat.blocked


def _repeated(what: str, names: list[str]) -> list[str]:
    return [f"{what} {name!r} is there {count} times" for name, count in Counter(names).items() if count > 1]
