"""The ledger: requests, tokens and cost by day, key, model, customer and tags."""

from collections import OrderedDict
from collections.abc import Awaitable, Callable, Collection, Iterator, Sequence
from datetime import date, timedelta
from functools import lru_cache
from itertools import batched, islice, starmap
from operator import add
from typing import TYPE_CHECKING, Final, NamedTuple

import trio

from plugins.gateway.budgets.periods import period_of
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.key_ids import SEPARATOR, name_of, tag_in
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
IS_UNPRICED: Final = f"starts_with(model, '{UNPRICED}')"
KEY_NAME: Final = f"split_part(tenant, '{SEPARATOR}', 1)"
PERSON_TAG: Final = f"reverse(split_part(reverse({KEY_NAME}), '.', 1))"
"""These three are written as in the ledger's indexes."""
_UNPRICED_USES: Final = f"""
SELECT team, model, max({DAY}) FROM gateway.ledger WHERE {IN_PERIOD} AND {IS_UNPRICED} AND requests > 0
 GROUP BY 1, 2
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


class UnpricedUse(NamedTuple):
    """The last day (UTC) on which a team used a model whose price was unknown."""

    team: str
    model: str
    day: date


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

    async def unpriced_uses(self, first: date, last: date) -> list[UnpricedUse]:
        """Those from the first day to the last, both included."""
        if self.postgres is None:
            places = (place for place in self._lines if place[3].startswith(UNPRICED))
            days = {(team, model): _date_of(day) for day, _, team, model, *_ in places}
            rows = [(*names, day) for names, day in days.items() if first <= day <= last]
        else:
            await self.flush()
            rows = await self.postgres.fetch_all(_UNPRICED_USES, {"first": first, "last": last})
        return [UnpricedUse(team, model.removeprefix(UNPRICED), day) for team, model, day in rows]

    async def ids_named(self, name: str) -> set[str]:
        """The ids of the keys with lines that have or had this name."""
        return await self._ids(KEY_NAME, name_of, [name])

    async def ids_tagged(self, tags: Collection[str]) -> set[str]:
        """The ids of the keys with lines whose names end with one of these tags of people."""
        return await self._ids(PERSON_TAG, tag_in, tags)

    async def _ids(self, expression: str, part_of: Callable[[str], str], parts: Collection[str]) -> set[str]:
        if self.postgres is None:
            ids = {place[1] for place in self._lines}
            return {key_id for key_id in ids if part_of(key_id) in parts}
        query = f"SELECT DISTINCT tenant FROM gateway.ledger WHERE {expression} = ANY(%s::text[])"
        return {row[0] for row in await self.postgres.fetch_all(query, (list(parts),))}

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
