"""The ledger: requests, tokens and cost by day, key and model."""

from collections import defaultdict
from collections.abc import Awaitable, Callable
from datetime import date, timedelta
from typing import TYPE_CHECKING, Final, NamedTuple

from plugins.gateway.budgets.periods import period_of
from plugins.gateway.core.bills import Bill

if TYPE_CHECKING:
    from host.api import Postgres

MODEL_CHARS_MAX: Final = 256
"""Longer names, which clients can make up, are cut."""
TOKENS_MAX: Final = 10**12
"""A provider that reports more for one request is wrong, and the sums must fit their columns."""
UNPRICED: Final = "unpriced:"
"""Stands before the model of a stored line whose cost is unknown. No provider's name has a colon."""
_FIRST_DAY: Final = date(1970, 1, 1)
_BY_DAY: Final = """
SELECT coalesce(day, (at AT TIME ZONE 'UTC')::date), tenant, team, model, sum(requests)::bigint,
       sum(estimated_requests)::bigint, sum(input_tokens)::bigint, sum(cached_tokens)::bigint,
       sum(output_tokens)::bigint, sum(reasoning_tokens)::bigint, sum(nano_usd)::bigint, 0,
       sum(nano_usd) = 0 AND sum(input_tokens + output_tokens) > 0 AND NOT bool_and(is_zero_checked)
  FROM gateway.ledger WHERE coalesce(day, (at AT TIME ZONE 'UTC')::date) BETWEEN %s AND %s
 GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4
"""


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
        self._lines: dict[tuple[int, str, str, str], list[int]] = defaultdict(lambda: [0] * 7)

    @property
    def has_unwritten(self) -> bool:
        """Whether Postgres lacks some lines."""
        return self._postgres is not None and bool(self._lines)

    def add(self, bill: Bill) -> None:
        """Record one call to a provider."""
        usage = bill.usage
        model = UNPRICED * usage.is_unpriced + bill.model[:MODEL_CHARS_MAX]
        line = self._lines[period_of("day"), bill.tenant, bill.team or "", model]
        line[0] += 1
        line[1] += usage.is_estimated
        line[2] += usage.input_tokens
        line[3] += usage.cached_tokens
        line[4] += usage.output_tokens
        line[5] += usage.reasoning_tokens
        line[6] += bill.nano_usd

    def take_unwritten(self) -> list[DayLine]:
        """Hand over the lines that Postgres lacks."""
        if not self.has_unwritten:
            return []
        lines = self._in_memory()
        self._lines.clear()
        return lines

    async def by_day(self, first: date, last: date) -> list[DayLine]:
        """The lines from the first day to the last, both included, in order."""
        if self._postgres is None:
            return sorted(_read(line) for line in self._in_memory() if first <= line.day <= last)
        await self._flush()
        return sorted(_read(DayLine(*row)) for row in await self._postgres.fetch_all(_BY_DAY, (first, last)))

    async def payers(self, key: str = "", team: str = "") -> set[Payer]:
        """The payers of all days that have this key or this team."""
        if self._postgres is None:
            lines = (line for line in self._in_memory() if key in ("", line.key) and team in ("", line.team))
            return {Payer(line.key, line.team) for line in lines}
        query = f"SELECT DISTINCT tenant, team FROM gateway.ledger WHERE {'tenant' if key else 'team'} = %s"
        return {Payer(*row) for row in await self._postgres.fetch_all(query, (key or team,))}

    def _in_memory(self) -> list[DayLine]:
        return [
            DayLine._make(
                (_FIRST_DAY + timedelta(day), *place, *(min(n, TOKENS_MAX) for n in counts), nano_usd, 0, False, "", "")
            )
            for (day, *place), (*counts, nano_usd) in self._lines.items()
        ]


def _read(stored: DayLine) -> DayLine:
    if not stored.model.startswith(UNPRICED):
        return stored
    return stored._replace(model=stored.model.removeprefix(UNPRICED), unpriced_requests=stored.requests)
