"""The ledger: requests, tokens and cost by day, key, model, customer and tags."""

from collections import OrderedDict
from collections.abc import Awaitable, Callable, Sequence
from datetime import date, timedelta
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from plugins.gateway.budgets.periods import period_of
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.labels import NO_LABELS, Labels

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
_AMOUNTS: Final = 8
_FIRST_DAY: Final = date(1970, 1, 1)
_BY_DAY: Final = """
SELECT coalesce(day, (at AT TIME ZONE 'UTC')::date), tenant, team, model, sum(requests)::bigint,
       sum(estimated_requests)::bigint, sum(input_tokens)::bigint, sum(cached_tokens)::bigint,
       sum(output_tokens)::bigint, sum(reasoning_tokens)::bigint, sum(nano_usd)::bigint, 0,
       sum(nano_usd) = 0 AND sum(input_tokens + output_tokens) > 0 AND NOT bool_and(is_zero_checked)
  FROM gateway.ledger WHERE coalesce(day, (at AT TIME ZONE 'UTC')::date) BETWEEN %s AND %s
 GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4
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
    """What one key used of one model on one day (UTC)."""

    day: date
    key: str
    team: str
    model: str
    requests: int
    estimated_requests: int
    input_tokens: int
    cached_tokens: int
    output_tokens: int
    reasoning_tokens: int
    nano_usd: int
    unpriced_requests: int = 0
    """The requests whose cost is unknown, and missing in `nano_usd`: none or all of the line."""
    may_be_unpriced: bool = False
    """An earlier release billed these tokens at zero, as it did for both free models and unknown prices."""
    person: str = ""
    person_name: str = ""
    """The key's owner. Only the reports fill these two."""


class Payer(NamedTuple):
    """A key, and a team that it was in when it was billed."""

    key: str
    team: str


class Ledger:
    """Without Postgres all lines stay in memory. With it, `flush` has every worker write the lines that it has."""

    def __init__(self, postgres: "Postgres | None", flush: Callable[[], Awaitable[object]]) -> None:
        self._postgres = postgres
        self._flush = flush
        self._lines: dict[_Place, list[int]] = {}
        self._labelled: OrderedDict[_Place, None] = OrderedDict()
        """The places that count against `LABELLED_LINES_MAX`, the oldest first."""
        self._of_customer: dict[tuple[str, str], list[_Place]] = {}
        """Without Postgres: the places of each key's named customers."""

    @property
    def has_unwritten(self) -> bool:
        """Whether Postgres lacks some lines."""
        return self._postgres is not None and bool(self._lines)

    def add(self, bill: Bill) -> None:
        """Record one call to a provider."""
        place = _place_of(bill, period_of("day"))
        amounts = self._lines.get(place)
        if amounts is None:
            amounts = self._open(place)
        _add_to(amounts, bill)

    def take_unwritten(self) -> list[Line]:
        """Hand over the lines that Postgres lacks."""
        if not self.has_unwritten:
            return []
        lines = self.in_memory()
        self._lines.clear()
        self._labelled.clear()
        return lines

    def in_memory(self) -> list[Line]:
        """All lines without Postgres, and else those that it lacks."""
        return [_line(place, amounts) for place, amounts in self._lines.items()]

    async def by_day(self, first: date, last: date) -> list[DayLine]:
        """The lines from the first day to the last, both included, in order."""
        if self._postgres is None:
            return sorted(
                _read(DayLine._make((*line[:4], *line[8:14], line.nano_usd, 0, False, "", "")))
                for line in self.in_memory()
                if first <= line.day <= last
            )
        await self._flush()
        return sorted(_read(DayLine(*row)) for row in await self._postgres.fetch_all(_BY_DAY, (first, last)))

    async def payers(self, key: str = "", team: str = "") -> set[Payer]:
        """The payers of all days that have this key or this team."""
        if self._postgres is None:
            lines = (line for line in self.in_memory() if key in ("", line.key) and team in ("", line.team))
            return {Payer(line.key, line.team) for line in lines}
        query = f"SELECT DISTINCT tenant, team FROM gateway.ledger WHERE {'tenant' if key else 'team'} = %s"
        return {Payer(*row) for row in await self._postgres.fetch_all(query, (key or team,))}

    def spent_by_customer(self, key: str, customer: str, first_day: int) -> int:
        """Without Postgres: the nano-dollars of a key's customer from that day on, except those moved to `OTHERS`."""
        places = self._of_customer.get((key, customer), [])
        if not customer:
            places = [place for place in self._lines if place[1] == key and not place[-1].customer]
        return sum(self._lines[place][-1] for place in places if place[0] >= first_day)

    def _open(self, place: _Place) -> list[int]:
        if place[-1] != NO_LABELS:
            if len(self._labelled) >= LABELLED_LINES_MAX:
                oldest = next(iter(self._labelled))
                customer, tags = oldest[-1]
                self._move(oldest, Labels(OTHERS if customer else "", (OTHERS,) if tags else ()))
            self._labelled[place] = None
            if self._postgres is None and place[-1].customer:
                self._of_customer.setdefault((place[1], place[-1].customer), []).append(place)
        return self._lines.setdefault(place, [0] * _AMOUNTS)

    def _move(self, place: _Place, labels: Labels) -> None:
        """Give a line's amounts other labels."""
        self._labelled.pop(place, None)
        owner = place[1], place[-1].customer
        if others := [each for each in self._of_customer.pop(owner, ()) if each != place]:
            self._of_customer[owner] = others
        amounts = self._lines.pop(place)
        sums = self._lines.setdefault((*place[:-1], labels), [0] * _AMOUNTS)
        for index, amount in enumerate(amounts):
            sums[index] += amount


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
    amounts[0] += 1
    amounts[1] += usage.is_estimated
    amounts[2] += usage.input_tokens
    amounts[3] += usage.cached_tokens
    amounts[4] += usage.output_tokens
    amounts[5] += usage.reasoning_tokens
    amounts[6] += usage.written_tokens
    amounts[7] += bill.nano_usd


def _line(place: _Place, amounts: Sequence[int]) -> Line:
    if max(amounts) > TOKENS_MAX:
        amounts = [*(min(count, TOKENS_MAX) for count in amounts[:-1]), amounts[-1]]
    return Line._make((_date_of(place[0]), *place[1:-1], *place[-1], *amounts))


@lru_cache(maxsize=512)
def _date_of(day: int) -> date:
    return _FIRST_DAY + timedelta(day)


def _read(stored: DayLine) -> DayLine:
    if not stored.model.startswith(UNPRICED):
        return stored
    return stored._replace(model=stored.model.removeprefix(UNPRICED), unpriced_requests=stored.requests)
