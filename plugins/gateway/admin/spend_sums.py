"""Sums the lines of a spend report that are in memory. `spend_table.py` does the same in Postgres."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from itertools import batched, product
from typing import Final, NamedTuple, Protocol

import trio

from plugins.gateway.admin.spend import SUMMED, Column, Grouping, Row, row_of
from plugins.gateway.budgets.ledger import UNPRICED, Line, Payer
from plugins.gateway.core.key_ids import name_of

ROWS_PER_PIECE: Final = 500
MANY_LINES: Final = 50_000

type TakeRows = Callable[[list[Row]], Awaitable[None]]


class Owner(NamedTuple):
    """The id and the name of the person whose key it is. Both are "" for other keys."""

    person: str
    person_name: str


@dataclass(frozen=True, slots=True)
class Selection:
    """The lines of a report: those of `payers`, from the first day to the last, that pass all filters which are not "".

    `not_free` has the models whose cost is unknown if an earlier release billed their tokens at zero.
    """

    first: date
    last: date
    payers: Mapping[Payer, Owner]
    not_free: Sequence[str] = ()
    model: str = ""
    group: str = ""
    tier: str = ""
    customer: str = ""
    tag: str = ""

    def finds(self, line: Line) -> bool:
        """Whether the line belongs to the report."""
        return (
            self.first <= line.day <= self.last
            and (line.key, line.team) in self.payers
            and self.model.lower() in line.model.removeprefix(UNPRICED).lower()
            and self.group in ("", line.group)
            and self.tier in ("", line.tier)
            and self.customer in ("", line.customer)
            and self.tag in ("", *line.tags)
        )


class Sums(Protocol):
    """Sums the lines of one selection, as they were at one moment. A row without requests and cost is left out."""

    async def rows(self, grouping: Grouping) -> list[Row]:
        """One row per combination of the grouping's columns."""

    async def in_pieces(self, grouping: Grouping, take: TakeRows) -> None:
        """Hand the same rows to `take`, `ROWS_PER_PIECE` at a time."""

    async def has_many_labels(self) -> bool:
        """Whether more than `MANY_LINES` lines have a customer or a tag, so that ranking these takes a while."""


class MemorySums:
    """See `Sums`. A thread does the work, so that requests go on meanwhile."""

    def __init__(self, lines: Iterable[Line], selection: Selection) -> None:
        self._unread = filter(selection.finds, lines)
        self._lines: list[Line] = []
        self._owners = selection.payers

    async def rows(self, grouping: Grouping) -> list[Row]:
        return await trio.to_thread.run_sync(self._summed, grouping)

    async def in_pieces(self, grouping: Grouping, take: TakeRows) -> None:
        for piece in batched(await self.rows(grouping), ROWS_PER_PIECE, strict=False):
            await take(list(piece))
            await trio.lowlevel.checkpoint()

    async def has_many_labels(self) -> bool:
        """The ledger keeps no more in memory."""
        return False

    def _summed(self, grouping: Grouping) -> list[Row]:
        self._lines += self._unread
        groups: dict[tuple[str, ...], list[Line]] = defaultdict(list)
        for line in self._lines:
            for names in product(*(self._names(line, column) for column in grouping.by)):
                groups[names].append(line)
        rows = [_row(dict(zip(grouping.by, names, strict=True)), groups[names]) for names in sorted(groups)]
        rows = [row for row in rows if row["requests"] or row["nano_usd"]]
        if grouping.sort == "cost":
            rows.sort(key=lambda row: -row["nano_usd"])
        return rows[grouping.offset :][: grouping.limit]

    def _names(self, line: Line, column: Column) -> Sequence[str]:
        """The line's values of a column. Only `tag` can have several."""
        match column:
            case "tag":
                return line.tags or ("",)
            case "tags":
                return (",".join(line.tags),)
            case "key":
                return (name_of(line.key),)
            case "key_id":
                return (line.key,)
            case "model":
                return (line.model.removeprefix(UNPRICED),)
            case "person" | "person_name":
                return (getattr(self._owners[Payer(line.key, line.team)], column),)
            case _:
                return (str(getattr(line, column)),)


def _row(names: Mapping[str, str], lines: Sequence[Line]) -> Row:
    unpriced = [line for line in lines if line.model.startswith(UNPRICED)]
    sums = [sum(getattr(line, name) for line in lines) for name in SUMMED]
    models = (line.model.removeprefix(UNPRICED) for line in unpriced)
    return row_of(names, sums, sum(line.requests for line in unpriced), models)
