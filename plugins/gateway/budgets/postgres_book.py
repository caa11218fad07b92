"""The book in Postgres. The function `gateway.settle` of the migrations does the work."""

from collections.abc import Mapping, Sequence
from secrets import token_hex
from typing import TYPE_CHECKING, Final

from pydantic_core import to_json

from plugins.gateway.budgets.books import ALIVE_S, Batch, Claim, Grant, Place, Spend
from plugins.gateway.budgets.estimates import Estimate, Hold, Payer, PayerOf, with_holds
from plugins.gateway.budgets.periods import KINDS, period_of

if TYPE_CHECKING:
    from host.api import Postgres

_SETTLE: Final = "SELECT * FROM gateway.settle(%s, %s, %s, %s, %s::json, %s::json, %s::json, %s::json, %s::json, %b)"
_END_EARLIER_RUNS: Final = """
UPDATE gateway.holders SET alive_until = clock_timestamp()
 WHERE seat = %s AND id <> %s AND alive_until > clock_timestamp()
"""
_DELETE_IDLE_HOLDERS: Final = """
DELETE FROM gateway.holders WHERE alive_until < now() - interval '1 day' AND estimates IS NULL
   AND NOT EXISTS (SELECT FROM gateway.holds WHERE holder = id)
"""
_DEAD_HOLDERS: Final = """
SELECT id, holders.xmin::text, estimates, holds FROM gateway.holders, LATERAL (
    SELECT json_agg(json_build_array(tenant, team, least(nano_usd, likely_nano_usd))) AS holds
      FROM gateway.holds WHERE holder = id) AS held
 WHERE id <> %s AND alive_until < clock_timestamp() AND (estimates IS NOT NULL OR holds IS NOT NULL)
"""
_SPENT: Final = """
SELECT tenant, kind, nano_usd FROM gateway.spent JOIN unnest(%s::text[], %s::integer[]) AS present (kind, period)
 USING (kind, period) WHERE NOT starts_with(tenant, 'customer:')
"""
_SPENT_AT: Final = """
SELECT spent.* FROM json_array_elements(%s::json) AS place, LATERAL (
    SELECT tenant, kind, period, nano_usd FROM gateway.spent
     WHERE (tenant, kind, period) = (place ->> 0, place ->> 1, (place ->> 2)::integer) LIMIT 1) AS spent
"""
_UNSETTLED: Final = """
SELECT tenant, least(sum(nano_usd), 9e18)::bigint FROM gateway.unsettled, unnest(tenants) AS tenant
 WHERE NOT starts_with(tenant, 'customer:') GROUP BY tenant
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
        estimates = _as_json(batch.estimates) if batch.estimates else None
        results = [{"batch": each.batch, "line": each.line, "succeeded": each.succeeded} for each in batch.results]
        outputs = [each.output for each in batch.results] or None
        values = (
            self._holder,
            self._seat,
            ALIVE_S,
            batch.number,
            *tables,
            estimates,
            to_json(results).decode(),
            outputs,
        )
        return [Grant(*row) for row in await self._postgres.fetch_all(_SETTLE, values)]

    async def read_spent(self, places: Sequence[Place]) -> Mapping[Place, int]:
        rows = await self._postgres.fetch_all(_SPENT_AT, (to_json(places).decode(),))
        return {(tenant, kind, period): nano_usd for tenant, kind, period, nano_usd in rows}

    async def forget(self, tenant: str) -> None:
        await self._postgres.execute("DELETE FROM gateway.spent WHERE tenant = %s", (tenant,))

    async def book_estimates(self, payer_of: PayerOf) -> None:
        """Turn the estimates and the holds of dead processes into unsettled spend."""
        for holder, version, stored, holds in await self._postgres.fetch_all(_DEAD_HOLDERS, (self._holder,)):
            estimates = [
                Estimate(Payer(each["tenants"], each["line"]), each["requests"], each["nano_usd"])
                for each in stored or ()
            ]
            estimates = with_holds(estimates, [Hold(*hold) for hold in holds or ()], payer_of)
            query = "SELECT gateway.book_estimates(%s, %s, %s::json)"
            await self._postgres.execute(query, (holder, version, _as_json(estimates)))

    async def read_spend(self) -> Spend:
        """The spend of all accounts but those of customers."""
        rows = await self._postgres.fetch_all(_SPENT, (list(KINDS), [period_of(kind) for kind in KINDS]))
        spent = {(tenant, kind): nano_usd for tenant, kind, nano_usd in rows}
        return Spend(spent, dict[str, int](await self._postgres.fetch_all(_UNSETTLED)))


def _as_json(estimates: Sequence[Estimate]) -> str:
    rows = [
        {"tenants": payer.tenants, "line": payer.line, "requests": requests, "nano_usd": nano_usd}
        for payer, requests, nano_usd in estimates
    ]
    return to_json(rows).decode()
