"""Sums the ledger's lines by day, key, team and model, and writes them as CSV. Sums are integers of nano-dollars."""

import csv
import io
import re
from collections.abc import Iterable, Sequence
from datetime import UTC, date, datetime, timedelta
from typing import Annotated, Any, Final, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, field_validator

from host.api import HttpProblem
from plugins.gateway.budgets.ledger import DayLine
from plugins.gateway.core.usage import NANO
from plugins.gateway.providers.price_list import REMEDY

Column = Literal["day", "key", "team", "model", "person", "person_name"]
COLUMNS: Final[tuple[Column, ...]] = ("day", "key", "team", "model")
COUNTS: Final = ("requests", "estimated_requests", "input_tokens", "cached_tokens", "output_tokens", "reasoning_tokens")
DAYS_DEFAULT: Final = 30
DAYS_MAX: Final = 366
"""The longest period. All of its lines are in memory at once."""
_SUMMED: Final = (*COUNTS, "nano_usd", "unpriced_requests")
_FORMULA: Final = re.compile(r"""(^|[;\t\r\n])(?=[\s"]*[=+\-@])""")
"""The start of a formula, also after a character at which some spreadsheets split a cell."""
_VALUE: Final = re.compile(r"\d[\d.e-]*|true|false", re.IGNORECASE)
"""Names that a spreadsheet would turn into a number, a date or a truth value."""

Row = dict[str, Any]


def _split(given: object) -> object:
    return tuple(dict.fromkeys(given.split(","))) if isinstance(given, str) else given


class SpendQuery(BaseModel):
    """A period of UTC days, both included, with filters. `by` names the columns that the lines are grouped by."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    first: date | None = Field(
        default=None, description="The first day (UTC), as 2027-01-01; 29 days before the last by default"
    )
    last: date | None = Field(default=None, description="The last day; today by default")
    by: Annotated[tuple[Column, ...], BeforeValidator(_split)] = Field(
        default=COLUMNS,
        description="The columns to group by, out of day, key, team, model, person and person_name; "
        "day,key,team,model by default",
    )
    key: str = Field(default="", description="Only this key")
    team: str = Field(default="", description="Only this team")
    person: str = Field(default="", description="Only the keys of the person with this id")
    model: str = Field(default="", description="Only models whose name contains this text")

    @field_validator("key", "team", "model")
    @classmethod
    def _without_spaces(cls, given: str) -> str:
        """A pasted name often has a space at its end."""
        return given.strip()

    def period(self) -> tuple[date, date]:
        """The first and the last day. Raises `HttpProblem` 422 if the period is empty or too long."""
        last = self.last or datetime.now(UTC).date()
        first = self.first or last - min(timedelta(DAYS_DEFAULT - 1), last - date.min)
        if first > last:
            raise HttpProblem(422, "the first day is after the last day")
        if (last - first).days >= DAYS_MAX:
            raise HttpProblem(422, f"the period is too long: choose at most {DAYS_MAX} days")
        return first, last

    def finds(self, line: DayLine) -> bool:
        """Whether a line passes the filters."""
        is_named = self.key in ("", line.key) and self.team in ("", line.team) and self.person in ("", line.person)
        return is_named and self.model.lower() in line.model.lower()


def summed(lines: Iterable[DayLine], by: Sequence[Column]) -> list[Row]:
    """One row per combination of the columns `by`, sorted by them."""
    groups: dict[tuple[str, ...], list[DayLine]] = {}
    for line in lines:
        groups.setdefault(tuple(str(getattr(line, column)) for column in by), []).append(line)
    return [dict(zip(by, names, strict=True)) | total_of(groups[names]) for names in sorted(groups)]


def total_of(lines: Sequence[DayLine]) -> Row:
    """The sums of these lines. `nano_usd` is exact, and `cost_usd` is the nearest float, or None if unknown."""
    sums: Row = {name: sum(getattr(line, name) for line in lines) for name in _SUMMED}
    is_unknown = 0 < sums["requests"] == sums["unpriced_requests"]
    unpriced = sorted({line.model for line in lines if line.unpriced_requests})
    return sums | {"cost_usd": None if is_unknown else sums["nano_usd"] / NANO, "unpriced_models": unpriced}


def note_of(row: Row) -> str:
    """What a row's cost leaves out, and the remedy. Empty if it is complete."""
    if not row["unpriced_models"]:
        return ""
    models = ", ".join(row["unpriced_models"])
    return f"The cost leaves out requests whose price is unknown: {models}. {REMEDY} A new price counts from then on."


def csv_of(rows: Iterable[Row], by: Sequence[Column]) -> str:
    """The rows as CSV (RFC 4180). The cost has nine decimals, so the column adds up exactly. Unknown is empty."""
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow((*by, *COUNTS, "cost_usd", "unpriced_requests", "note"))
    for row in rows:
        names = (row[column] if column == "day" else _as_text(row[column]) for column in by)
        dollars, rest = divmod(row["nano_usd"], NANO)
        cost = "" if row["cost_usd"] is None else f"{dollars}.{rest:09d}"
        writer.writerow(
            (*names, *(row[name] for name in COUNTS), cost, row["unpriced_requests"], _as_text(note_of(row)))
        )
    return text.getvalue()


def _as_text(name: str) -> str:
    """Put an apostrophe where a spreadsheet would interpret a name. Clients choose the names of models."""
    return f"'{name}" if _VALUE.fullmatch(name) else _FORMULA.sub(r"\1'", name)
