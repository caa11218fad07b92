"""The query of a spend report, and its rows as JSON and as CSV. Sums are integers of nano-dollars."""

import csv
import io
import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, date, datetime, timedelta
from functools import lru_cache
from itertools import chain
from operator import itemgetter
from typing import Annotated, Any, Final, Literal, NamedTuple, get_args

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, field_validator

from host.api import HttpProblem
from plugins.gateway.core.labels import stored_name
from plugins.gateway.core.usage import NANO
from plugins.gateway.providers.price_list import REMEDY

Column = Literal[
    "day", "key", "team", "model", "person", "person_name", "key_id", "customer", "tag", "tags", "group", "tier"
]
"""A request is in the `tag` rows of all its tags, and in the one `tags` row of their combination."""
COLUMNS: Final[tuple[Column, ...]] = ("day", "key", "team", "model")
COUNTS: Final = ("requests", "estimated_requests", "input_tokens", "cached_tokens", "output_tokens", "reasoning_tokens")
DAYS_DEFAULT: Final = 30
DAYS_MAX: Final = 366
LIMIT_DEFAULT: Final = 100
LIMIT_MAX: Final = 1000
SUMMED: Final = (*COUNTS, "cache_write_tokens", "nano_usd")
_LABELS: Final = frozenset({"customer", "tag", "tags"})
_FORMULA: Final = re.compile(r"""(^|[;\t\r\n])(?=[\s"]*[=+\-@])""")
"""The start of a formula, also after a character at which some spreadsheets split a cell."""
_VALUE: Final = re.compile(r"\d[\d.e-]*|true|false", re.IGNORECASE)
"""Names that a spreadsheet would turn into a number, a date or a truth value."""

Row = dict[str, Any]


def _split(given: object) -> object:
    return tuple(dict.fromkeys(given.split(","))) if isinstance(given, str) else given


class Grouping(NamedTuple):
    """The columns of a report's rows, and which rows are wanted. Rows of equal cost are sorted by their names."""

    by: tuple[Column, ...] = ()
    sort: Literal["name", "cost"] = "name"
    limit: int | None = None
    offset: int = 0

    @property
    def has_labels(self) -> bool:
        """Whether the rows are by customer or tag, of which there can be millions."""
        return not _LABELS.isdisjoint(self.by)


class SpendQuery(BaseModel):
    """A period of UTC days, both included, with filters. `by` names the columns that the lines are grouped by."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    first: date | None = Field(
        default=None, description="The first day (UTC), as 2027-01-01; 29 days before the last by default"
    )
    last: date | None = Field(default=None, description="The last day; today by default. A report has up to 366 days")
    by: Annotated[tuple[Column, ...], BeforeValidator(_split)] = Field(
        default=COLUMNS,
        description=f"The columns to group by, out of {', '.join(get_args(Column))}; day,key,team,model by default",
    )
    key: str = Field(default="", description="Only the keys that have or had this name")
    key_id: str = Field(default="", description="Only the key with this id")
    team: str = Field(default="", description="Only this team")
    person: str = Field(default="", description="Only the keys of the person with this id")
    model: str = Field(default="", description="Only models whose name contains this text")
    customer: str = Field(default="", description="Only this customer")
    tag: str = Field(default="", description="Only requests with this tag")
    group: str = Field(default="", description="Only requests for this group of models")
    tier: str = Field(default="", description="Only this service tier, such as priority or flex")
    sort: Literal["name", "cost"] | None = Field(
        default=None, description="name or cost; by default cost for JSON by customer or tag, and else name"
    )
    limit: int | None = Field(
        default=None,
        ge=1,
        le=LIMIT_MAX,
        description=f"The most rows, up to {LIMIT_MAX}; {LIMIT_DEFAULT} by default for JSON by customer or tag",
    )
    offset: int = Field(default=0, ge=0, lt=2**62, description="How many rows to skip")

    @field_validator("key", "key_id", "team", "model", "group", "tier")
    @classmethod
    def _without_spaces(cls, given: str) -> str:
        """A pasted name often has a space at its end. Postgres takes no NUL."""
        return given.strip().replace("\0", "\ufffd")

    @field_validator("customer", "tag")
    @classmethod
    def _as_stored(cls, given: str) -> str:
        return stored_name(given)

    def period(self) -> tuple[date, date]:
        """The first and the last day. Raises `HttpProblem` 422 if the period is empty or too long."""
        last = self.last or datetime.now(UTC).date()
        first = self.first or last - min(timedelta(DAYS_DEFAULT - 1), last - date.min)
        if first > last:
            raise HttpProblem(422, "the first day is after the last day")
        if (last - first).days >= DAYS_MAX:
            raise HttpProblem(422, f"the period is too long: choose at most {DAYS_MAX} days")
        return first, last

    def grouping(self, *, is_paged: bool) -> Grouping:
        """The rows that the query asks for. If `is_paged`, customers and tags come a page at a time, dearest first."""
        if is_paged and not _LABELS.isdisjoint(self.by):
            return Grouping(self.by, self.sort or "cost", self.limit or LIMIT_DEFAULT, self.offset)
        return Grouping(self.by, self.sort or "name", self.limit, self.offset)


def row_of(
    names: Mapping[str, str], sums: Iterable[int], unpriced_requests: int = 0, unpriced_models: Iterable[str] = ()
) -> Row:
    """A row with the sums of `SUMMED`. `nano_usd` is exact, and `cost_usd` is the nearest float, or None if unknown."""
    row: Row = {**names, **dict(zip(SUMMED, sums, strict=True))}
    return completed(row | {"unpriced_requests": unpriced_requests, "unpriced_models": unpriced_models})


def completed(row: Row) -> Row:
    """Give a row its `cost_usd`, and list each of its `unpriced_models` once."""
    is_unknown = 0 < row["requests"] == row["unpriced_requests"]
    row["cost_usd"] = None if is_unknown else row["nano_usd"] / NANO
    row["unpriced_models"] = sorted(set(row["unpriced_models"])) if row["unpriced_models"] else []
    return row


def total_of(rows: Sequence[Row]) -> Row:
    """The sum of these rows."""
    *sums, unpriced_requests = (sum(map(itemgetter(name), rows)) for name in (*SUMMED, "unpriced_requests"))
    return row_of({}, sums, unpriced_requests, chain.from_iterable(map(itemgetter("unpriced_models"), rows)))


def note_of(row: Row) -> str:
    """What a row's cost leaves out, and the remedy. Empty if it is complete."""
    if not row["unpriced_models"]:
        return ""
    models = ", ".join(row["unpriced_models"])
    return f"The cost leaves out requests whose price is unknown: {models}. {REMEDY} A new price counts from then on."


def csv_head(by: Sequence[Column]) -> str:
    """The line above those of `csv_of`."""
    return ",".join((*by, *COUNTS, "cost_usd", "unpriced_requests", "note", "cache_write_tokens")) + "\r\n"


def csv_of(rows: Iterable[Row], by: Sequence[Column]) -> str:
    """The rows as CSV (RFC 4180). The cost has nine decimals, so the column adds up exactly. Unknown is empty."""
    rows = list(rows)
    names = (map(str if column == "day" else _cell, map(itemgetter(column), rows)) for column in by)
    counts = (map(itemgetter(name), rows) for name in COUNTS)
    costs = ("" if row["cost_usd"] is None else _exact_usd(row["nano_usd"]) for row in rows)
    notes = (_cell(note_of(row)) if row["unpriced_models"] else "" for row in rows)
    unpriced, written = (map(itemgetter(name), rows) for name in ("unpriced_requests", "cache_write_tokens"))
    columns = (*names, *counts, costs, unpriced, notes, written)
    # A `csv.writer` for all cells would take longer than Postgres takes to sum them.
    line = ",".join(["%s"] * len(columns)) + "\r\n"
    return "".join(map(line.__mod__, zip(*columns, strict=True)))


def _exact_usd(nano_usd: int) -> str:
    if nano_usd < 0:
        return f"-{_exact_usd(-nano_usd)}"
    digits = str(nano_usd).zfill(10)
    return f"{digits[:-9]}.{digits[-9:]}"


@lru_cache(maxsize=4096)
def _cell(name: str) -> str:
    text = io.StringIO()
    csv.writer(text).writerow((_as_text(name), ""))
    return text.getvalue().removesuffix(",\r\n")


def _as_text(name: str) -> str:
    """Put an apostrophe where a spreadsheet would interpret a name. Clients choose many of the names."""
    return f"'{name}" if _VALUE.fullmatch(name) else _FORMULA.sub(r"\1'", name)
