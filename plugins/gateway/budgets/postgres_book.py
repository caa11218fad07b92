"""The book in Postgres. The function `gateway.settle` of the migrations does the work."""

from collections.abc import Mapping, Sequence
from secrets import token_hex
from typing import TYPE_CHECKING, Final

from pydantic_core import to_json

from plugins.gateway.budgets.books import ALIVE_S, Batch, Claim, Grant, Spend
from plugins.gateway.budgets.periods import KINDS, period_of, start_of

if TYPE_CHECKING:
    from host.api import Postgres

_SETTLE: Final = "SELECT * FROM gateway.settle(%s, %s, %s, %s, %s::json, %s::json, %s::json)"
_END_EARLIER_RUNS: Final = """
UPDATE gateway.holders SET alive_until = clock_timestamp()
 WHERE seat = %s AND id <> %s AND alive_until > clock_timestamp()
"""
_DELETE_IDLE_HOLDERS: Final = """
DELETE FROM gateway.holders WHERE alive_until < now() - interval '1 day'
   AND NOT EXISTS (SELECT FROM gateway.holds WHERE holder = id AND nano_usd > 0)
"""
_DROP_UNSETTLED: Final = """
WITH dead AS (
    SELECT holder, least(nano_usd, likely_nano_usd) AS money,
           least(nano_usd, likely_nano_usd, CASE WHEN NOT %s THEN coalesce((%s::json ->> holder)::int8, 0) END) AS part
      FROM gateway.holds JOIN gateway.holders ON id = holder
     WHERE tenant = %s AND alive_until >= to_timestamp(%s) AND alive_until < clock_timestamp() FOR UPDATE OF holds
)
UPDATE gateway.holds SET nano_usd = money - part FROM dead
 WHERE tenant = %s AND holds.holder = dead.holder AND part > 0 RETURNING dead.holder, part
"""
_SPEND: Final = """
WITH present AS (SELECT * FROM unnest(%s::text[], %s::integer[], %s::float8[]) AS present (kind, period, since))
SELECT tenant, kind, sum(spent)::bigint, least(sum(unsettled), 9e18)::bigint FROM (
    SELECT tenant, kind, nano_usd AS spent, 0 AS unsettled FROM gateway.spent JOIN present USING (kind, period)
     WHERE NOT starts_with(tenant, 'customer:')
    UNION ALL
    SELECT tenant, kind, 0, least(nano_usd, likely_nano_usd) FROM gateway.holds JOIN gateway.holders ON id = holder
      JOIN present ON alive_until >= to_timestamp(since) AND alive_until < clock_timestamp()
) AS parts GROUP BY tenant, kind
"""


class PostgresBook:
    """`seat` is the same for every run of one worker of one host."""

    def __init__(self, postgres: "Postgres", seat: str) -> None:
        self._postgres = postgres
        self._seat = seat
        self._holder = token_hex(16)

    async def open(self) -> None:
        """Record that the earlier runs in this seat are over, so that nobody waits for their holds."""
        await self._postgres.execute(_END_EARLIER_RUNS, (self._seat, self._holder))
        await self._postgres.execute(_DELETE_IDLE_HOLDERS)

    async def settle(self, batch: Batch, claims: Sequence[Claim]) -> Sequence[Grant]:
        # A trigger adds each day's charge to its week.
        charges = [charge for charge in batch.charges if charge.kind != "week"]
        tables = [to_json([row._asdict() for row in rows]).decode() for rows in (batch.lines, charges, claims)]
        rows = await self._postgres.fetch_all(_SETTLE, (self._holder, self._seat, ALIVE_S, batch.number, *tables))
        return [Grant(*row) for row in rows]

    async def forget(self, tenant: str) -> None:
        await self._postgres.execute("DELETE FROM gateway.spent WHERE tenant = %s", (tenant,))

    async def drop_unsettled(self, tenant: str, since: float, parts: Mapping[str, int] | None) -> dict[str, int]:
        given = (parts is None, to_json(parts or {}).decode(), tenant, float(since), tenant)
        return {row[0]: row[1] for row in await self._postgres.fetch_all(_DROP_UNSETTLED, given)}

    async def teams_of_holds(self, tenant: str) -> dict[str, str]:
        query = "SELECT holder, team FROM gateway.holds WHERE tenant = %s AND team IS NOT NULL AND nano_usd > 0"
        return dict[str, str](await self._postgres.fetch_all(query, (tenant,)))

    async def read_spend(self) -> Spend:
        """The spend of all accounts but those of customers."""
        periods = [period_of(kind) for kind in KINDS]
        starts = [float(start_of(kind, period)) for kind, period in zip(KINDS, periods, strict=True)]
        rows = await self._postgres.fetch_all(_SPEND, (list(KINDS), periods, starts))
        return {(tenant, kind): (spent, unsettled) for tenant, kind, spent, unsettled in rows}
