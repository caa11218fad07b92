"""The ledger: requests, tokens and cost by day, key, model, customer and tags."""

from collections import OrderedDict
from collections.abc import Awaitable, Callable, Iterator, Sequence
from datetime import date, timedelta
from functools import lru_cache
from itertools import batched, islice, starmap
from operator import add
from typing import TYPE_CHECKING, Final, NamedTuple

import trio

from plugins.gateway.budgets.periods import period_of
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.labels import NO_LABELS, Labels, without

if TYPE_CHECKING:
    from host.api import Postgres

MODEL_CHARS_MAX: Final = 256
"""Longer names, which clients can make up, are cut."""
TOKENS_MAX: Final = 10**12
"""A provider that reports more for one request is wrong, and the sums must fit their columns."""
UNPRICED: Final = "unpriced:"
"""Stands before the model of a stored line whose cost is unknown. No provider's name has a colon."""
LABELLED_LINES_MAX: Final = 50_000
"""So many lines with a customer or tags stay in memory. Then the amounts of the oldest go to `OTHERS`."""
OTHERS: Final = "(others)"
LINES_PER_WRITE: Final = 2000
"""A larger write would hold up the event loop, and the budgets of all hosts."""
_AMOUNTS: Final = 8
_FIRST_DAY: Final = date(1970, 1, 1)
_LINES_PER_TURN: Final = 1000
DAY: Final = "coalesce(day, (at AT TIME ZONE 'UTC')::date)"
IN_PERIOD: Final = f"(day BETWEEN %(first)s AND %(last)s OR day IS NULL AND {DAY} BETWEEN %(first)s AND %(last)s)"
"""SQL for the rows of `gateway.ledger`. Those of the first releases have no `day`."""
MAY_BE_UNPRICED: Final = "(nano_usd = 0 AND input_tokens + output_tokens > 0 AND NOT is_zero_checked)"
"""An earlier release billed these tokens at zero, as it did for both free models and unknown prices."""
_BY_DAY: Final = f"""
SELECT {DAY}, tenant, team, model, sum(requests)::bigint, sum(input_tokens)::bigint, sum(output_tokens)::bigint,
       sum(nano_usd)::bigint
  FROM gateway.ledger WHERE {IN_PERIOD} GROUP BY 1, 2, 3, 4
"""


class Line(NamedTuple):
    """Amounts to add to the ledger. `gateway.write_lines` takes a JSON array of such objects.

    `day` is in UTC, `key` is a key's id, and `model` begins with `UNPRICED` if the cost is unknown.
    """

    day: date
    key: str
    team: str
    model: str
    group: str = ""
    tier: str = ""
    customer: str = ""
    tags: tuple[str, ...] = ()
    requests: int = 0
    estimated_requests: int = 0
    input_tokens: int = 0
    cached_tokens: int = 0
    output_tokens: int = 0
    reasoning_tokens: int = 0
    cache_write_tokens: int = 0
    nano_usd: int = 0


type _Place = tuple[int, str, str, str, str, str, Labels]
"""The day's number, and the other columns of a `Line` that are no amounts."""


class DayLine(NamedTuple):
    """What the key with the id `key` used of one model on one day (UTC)."""

    day: date
    key: str
    team: str
    model: str
    requests: int
    input_tokens: int
    output_tokens: int
    nano_usd: int
    unpriced_requests: int = 0
    """The requests whose cost is unknown, and missing in `nano_usd`: none or all of the line."""


class Payer(NamedTuple):
    """A key's id, and a team that it was in when it was billed."""

    key: str
    team: str


class Ledger:
    """Without Postgres all lines stay in memory. With it, `flush` has every worker write the lines that it has."""

    def __init__(self, postgres: "Postgres | None", flush: Callable[[], Awaitable[object]]) -> None:
        self.postgres = postgres
        self.flush = flush
        self._lines: dict[_Place, list[int]] = {}
        self._labelled: OrderedDict[_Place, None] = OrderedDict()
        """The places that count against `LABELLED_LINES_MAX`, the oldest first."""
        self._of_customer: dict[tuple[str, str], list[_Place]] = {}
        """Without Postgres: the places of each key's named customers."""

    @property
    def has_unwritten(self) -> bool:
        """Whether Postgres lacks some lines."""
        return self.postgres is not None and bool(self._lines)

    @property
    def has_backlog(self) -> bool:
        """Whether Postgres lacks more lines than one write takes, as after an outage."""
        return self.postgres is not None and len(self._lines) > LINES_PER_WRITE

    def add(self, bill: Bill) -> None:
        """Record one call to a provider."""
        place = _place_of(bill, period_of("day"))
        amounts = self._lines.get(place)
        if amounts is None:
            amounts = self._open(place)
        _add_to(amounts, bill)

    def take_unwritten(self) -> list[Line]:
        """Hand over the lines that Postgres lacks. Of a backlog, only the oldest."""
        if not self.has_unwritten:
            return []
        if self.has_backlog:
            return [_line(place, self._close(place)) for place in list(islice(self._lines, LINES_PER_WRITE))]
        lines = list(self.in_memory())
        self._lines.clear()
        self._labelled.clear()
        return lines

    def in_memory(self) -> Iterator[Line]:
        """All lines without Postgres, and else those that it lacks. A thread may read them."""
        return starmap(_line, list(self._lines.items()))

    async def by_day(self, first: date, last: date) -> list[DayLine]:
        """The lines from the first day to the last, both included."""
        if self.postgres is None:
            return await trio.to_thread.run_sync(_by_day, self.in_memory(), first, last)
        await self.flush()
        rows = await self.postgres.fetch_all(_BY_DAY, {"first": first, "last": last})
        return [_read(DayLine(*row)) for row in rows]

    async def payers(self, first: date = date.min, last: date = date.max) -> set[Payer]:
        """The payers of the lines from the first day to the last, both included."""
        if self.postgres is None:
            pairs = {place[1:3] for place in self._lines if first <= _date_of(place[0]) <= last}
            return set(starmap(Payer, pairs))
        query = f"SELECT DISTINCT tenant, team FROM gateway.ledger WHERE {IN_PERIOD}"
        return set(starmap(Payer, await self.postgres.fetch_all(query, {"first": first, "last": last})))

    async def models_at_zero(self, first: date, last: date) -> list[str]:
        """The models of the lines that `MAY_BE_UNPRICED`."""
        if self.postgres is None:
            return []
        query = f"SELECT DISTINCT model FROM gateway.ledger WHERE {IN_PERIOD} AND {MAY_BE_UNPRICED}"
        return [row[0] for row in await self.postgres.fetch_all(query, {"first": first, "last": last})]

    async def erase_in_memory(self, erased: Labels) -> int:
        """Erase a customer or a tag from this worker's lines. Their amounts stay. Returns how many lines had it."""
        count = 0
        for places in batched(list(self._lines), _LINES_PER_TURN, strict=False):
            for place in filter(self._lines.__contains__, places):
                if (left := without(place[-1], erased)) != place[-1]:
                    amounts = self._close(place)
                    other = (*place[:-1], left)
                    _add_amounts(self._lines.get(other) or self._open(other), amounts)
                    count += 1
            await trio.lowlevel.checkpoint()
        return count

    def spent_by_customer(self, key: str, customer: str, first_day: int) -> int:
        """Without Postgres: the nano-dollars of a key's customer from that day on, except those moved to `OTHERS`."""
        places = self._of_customer.get((key, customer), [])
        if not customer:
            places = [place for place in self._lines if place[1] == key and not place[-1].customer]
        return sum(self._lines[place][-1] for place in places if place[0] >= first_day)

    def _open(self, place: _Place) -> list[int]:
        if place[-1] != NO_LABELS:
            if len(self._labelled) >= LABELLED_LINES_MAX:
                self._fold(next(iter(self._labelled)))
            self._labelled[place] = None
            if self.postgres is None and place[-1].customer:
                self._of_customer.setdefault((place[1], place[-1].customer), []).append(place)
        return self._lines.setdefault(place, [0] * _AMOUNTS)

    def _fold(self, place: _Place) -> None:
        """Move a line's amounts to `OTHERS`."""
        customer, tags = place[-1]
        others = Labels(OTHERS if customer else "", (OTHERS,) if tags else ())
        amounts = self._close(place)
        _add_amounts(self._lines.setdefault((*place[:-1], others), [0] * _AMOUNTS), amounts)

    def _close(self, place: _Place) -> list[int]:
        """Remove a line, and return its amounts."""
        self._labelled.pop(place, None)
        owner = place[1], place[-1].customer
        if others := [each for each in self._of_customer.pop(owner, ()) if each != place]:
            self._of_customer[owner] = others
        return self._lines.pop(place)


def line_of(bill: Bill, day: int) -> Line:
    """The line of one bill. `day` is as `period_of("day")` counts. A bill without a team is of no team."""
    amounts = [0] * _AMOUNTS
    _add_to(amounts, bill)
    return _line(_place_of(bill, day), amounts)


def _place_of(bill: Bill, day: int) -> _Place:
    model = UNPRICED * bill.usage.is_unpriced + bill.model[:MODEL_CHARS_MAX]
    return day, bill.tenant, bill.team or "", model, bill.group, bill.tier, bill.labels


def _add_to(amounts: list[int], bill: Bill) -> None:
    usage = bill.usage
    tokens = usage.input_tokens, usage.cached_tokens, usage.output_tokens, usage.reasoning_tokens, usage.written_tokens
    _add_amounts(amounts, (1, usage.is_estimated, *tokens, bill.nano_usd))


def _add_amounts(sums: list[int], amounts: Sequence[int]) -> None:
    sums[:] = map(add, sums, amounts, strict=True)


def _line(place: _Place, amounts: Sequence[int]) -> Line:
    if max(amounts) > TOKENS_MAX:
        amounts = [*(min(count, TOKENS_MAX) for count in amounts[:-1]), amounts[-1]]
    return Line._make((_date_of(place[0]), *place[1:-1], *place[-1], *amounts))


@lru_cache(maxsize=512)
def _date_of(day: int) -> date:
    return _FIRST_DAY + timedelta(day)


def _by_day(lines: Iterator[Line], first: date, last: date) -> list[DayLine]:
    sums: dict[tuple[date, str, str, str], list[int]] = {}
    for line in lines:
        if first <= line.day <= last:
            amounts = line.requests, line.input_tokens, line.output_tokens, line.nano_usd
            _add_amounts(sums.setdefault(line[:4], [0] * len(amounts)), amounts)
    return [_read(DayLine._make((*place, *amounts, 0))) for place, amounts in sums.items()]


def _read(stored: DayLine) -> DayLine:
    if not stored.model.startswith(UNPRICED):
        return stored
    return stored._replace(model=stored.model.removeprefix(UNPRICED), unpriced_requests=stored.requests)
