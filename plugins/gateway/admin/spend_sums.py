"""Sums the lines of a spend report that are in memory. `spend_table.py` does the same in Postgres."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from itertools import batched, product
from typing import Final, NamedTuple, Protocol

import trio

from plugins.gateway.admin.spend import SUMMED, Column, Grouping, Row, row_of
from plugins.gateway.budgets.ledger import UNPRICED, Line
from plugins.gateway.core.key_ids import name_of, tag_in

ROWS_PER_PIECE: Final = 1000
MANY_LINES: Final = 50_000

type TakeRows = Callable[[list[Row]], Awaitable[None]]


class Sight(NamedTuple):
    """A member sees the lines of the teams that the member leads, and those of the member's own keys."""

    teams: Collection[str]
    key_ids: Collection[str]


@dataclass(frozen=True, slots=True)
class Selection:
    """The lines of a report: those from the first day to the last that pass all filters which are not "" or None.

    `owners` has the id and the name of the person with each tag. `not_free` has the models whose cost is unknown if an
    earlier release billed their tokens at zero.
    """

    first: date
    last: date
    sight: Sight | None = None
    key_ids: Collection[str] | None = None
    team: str = ""
    owners: Mapping[str, tuple[str, str]] = field(default_factory=dict)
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
            and (self.sight is None or line.team in self.sight.teams or line.key in self.sight.key_ids)
            and (self.key_ids is None or line.key in self.key_ids)
            and self.team in ("", line.team)
            and self.model.lower() in line.model.removeprefix(UNPRICED).lower()
            and self.group in ("", line.group)
            and self.tier in ("", line.tier)
            and self.customer in ("", line.customer)
            and self.tag in ("", *line.tags)
        )


class Sums(Protocol):
    """Sums the lines of one selection, as they were at one moment. A row without requests and cost is left out."""

    async def tables(self, *groupings: Grouping) -> list[list[Row]]:
        """For each grouping, one row per combination of its columns. One call is quicker than several."""

    async def in_pieces(self, grouping: Grouping, take: TakeRows) -> None:
        """Hand a grouping's rows to `take`, `ROWS_PER_PIECE` at a time."""

    async def labelled_count(self) -> int | None:
        """The number of lines with a customer or a tag. None for more than `MANY_LINES`, which take a while to rank."""


class MemorySums:
    """See `Sums`. A thread does the work, so that requests go on meanwhile."""

    def __init__(self, lines: Iterable[Line], selection: Selection) -> None:
        self._unread = filter(selection.finds, lines)
        self._lines: list[Line] = []
        self._owners = selection.owners

    async def tables(self, *groupings: Grouping) -> list[list[Row]]:
        return [await trio.to_thread.run_sync(self._summed, grouping) for grouping in groupings]

    async def in_pieces(self, grouping: Grouping, take: TakeRows) -> None:
        (rows,) = await self.tables(grouping)
        for piece in batched(rows, ROWS_PER_PIECE, strict=False):
            await take(list(piece))
            await trio.lowlevel.checkpoint()

    async def labelled_count(self) -> int | None:
        """The ledger keeps no more than `MANY_LINES` in memory."""
        return await trio.to_thread.run_sync(self._count_labelled)

    def _count_labelled(self) -> int:
        self._lines += self._unread
        return sum(1 for line in self._lines if line.customer or line.tags)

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
                person, name = self._owners.get(tag_in(line.key), ("", ""))
                return (person if column == "person" else name,)
            case _:
                return (str(getattr(line, column)),)


def _row(names: Mapping[str, str], lines: Sequence[Line]) -> Row:
    unpriced = [line for line in lines if line.model.startswith(UNPRICED)]
    sums = [sum(getattr(line, name) for line in lines) for name in SUMMED]
    models = (line.model.removeprefix(UNPRICED) for line in unpriced)
    return row_of(names, sums, sum(line.requests for line in unpriced), models)
