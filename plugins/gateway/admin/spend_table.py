"""Has Postgres filter, sum, sort and page the lines of a spend report."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any, Final

from plugins.gateway.admin.spend import SUMMED, Column, Grouping, Row, row_of
from plugins.gateway.admin.spend_sums import ROWS_PER_PIECE, Selection, TakeRows
from plugins.gateway.budgets.ledger import DAY, IN_PERIOD, MAY_BE_UNPRICED, UNPRICED
from plugins.gateway.core.key_ids import name_of

if TYPE_CHECKING:
    from host.api import Postgres

_PREPARATION: Final = (
    "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
    # Compiling these queries takes longer than it saves.
    "SET LOCAL jit = off",
    "SET LOCAL work_mem = '64MB'",
    "SET LOCAL cursor_tuple_fraction = 1",
)
_AMOUNTS: Final = ", ".join(SUMMED)
_IS_UNPRICED: Final = f"starts_with(model, '{UNPRICED}')"
_MODEL: Final = f"CASE WHEN {_IS_UNPRICED} THEN substr(model, {len(UNPRICED) + 1}) ELSE model END"
_LEDGER: Final = f"""
SELECT {DAY} AS day, tenant, team, {_MODEL} AS model, model_group, tier, '' COLLATE "C" AS customer,
       '{{}}'::text[] COLLATE "C" AS tags, {_AMOUNTS},
       {_IS_UNPRICED} OR ({MAY_BE_UNPRICED} AND model = ANY(%(not_free)s)) AS is_unpriced
  FROM gateway.ledger WHERE {IN_PERIOD}
"""
_LABELLED: Final = f"""
SELECT day, tenant, team, {_MODEL} AS model, model_group, tier, customer, tags, {_AMOUNTS},
       {_IS_UNPRICED} AS is_unpriced
  FROM gateway.labelled_spend WHERE day BETWEEN %(first)s AND %(last)s
"""
_PAYERS: Final = """
unnest(%(key_ids)s::text[], %(teams)s::text[], %(keys)s::text[], %(people)s::text[], %(person_names)s::text[])
    AS payer (tenant, team, key, person, person_name)
"""
_EACH_TAG: Final = "LEFT JOIN unnest(tags) AS tag ON true"
_VALUES: Final[Mapping[Column, str]] = {
    "day": "to_char(day, 'YYYY-MM-DD')",
    "key_id": "tenant",
    "group": "model_group",
    "tag": "coalesce(tag, '')",
    "tags": "array_to_string(tags, ',')",
}
"""The columns whose value is not that of a line's column of the same name."""
_FILTERS: Final = {
    "model": "strpos(lower(model), lower(%(model)s)) > 0",
    "group": "model_group = %(group)s",
    "tier": "tier = %(tier)s",
    "customer": "customer = %(customer)s",
    "tag": "tags <> '{}' AND tags @> ARRAY[%(tag)s::text]",
}


@asynccontextmanager
async def postgres_sums(postgres: "Postgres", selection: Selection) -> AsyncIterator["PostgresSums"]:
    """All queries of the block see the same lines, so that its rows add up to its total."""
    async with postgres.transaction() as connection:
        for statement in _PREPARATION:
            await connection.execute(statement, prepare=False)
        yield PostgresSums(connection, selection)


class PostgresSums:
    """See `Sums`."""

    def __init__(self, connection: Any, selection: Selection) -> None:
        self._connection = connection
        self._selection = selection
        self._values = {name: getattr(selection, name) for name in ("first", "last", *_FILTERS)} | {
            "not_free": list(selection.not_free),
            "key_ids": [payer.key for payer in selection.payers],
            "teams": [payer.team for payer in selection.payers],
            "keys": [name_of(payer.key) for payer in selection.payers],
            "people": [owner.person for owner in selection.payers.values()],
            "person_names": [owner.person_name for owner in selection.payers.values()],
        }

    async def rows(self, grouping: Grouping) -> list[Row]:
        rows: list[Row] = []

        async def keep(piece: list[Row]) -> None:
            rows.extend(piece)

        await self.in_pieces(grouping, keep)
        return rows

    async def in_pieces(self, grouping: Grouping, take: TakeRows) -> None:
        values = self._values | {"limit": grouping.limit, "offset": grouping.offset}
        async with self._connection.cursor("spend") as cursor:
            await cursor.execute(self._query(grouping), values)
            while found := await cursor.fetchmany(ROWS_PER_PIECE):
                await take([_row(grouping.by, each) for each in found])

    def _query(self, grouping: Grouping) -> str:
        names = [f'{_VALUES.get(column, column)} COLLATE "C"' for column in grouping.by]
        sums = [f"sum({name})::bigint" for name in SUMMED]
        unpriced = ["sum(requests) FILTER (WHERE is_unpriced)::bigint", "array_agg(model) FILTER (WHERE is_unpriced)"]
        order = ["sum(nano_usd) DESC"] * (grouping.sort == "cost") + names
        return f"""
            SELECT {", ".join(names + sums + unpriced)} FROM {self._lines(grouping)}
             GROUP BY {", ".join(names) or "()"} HAVING {" OR ".join(f"sum({name}) <> 0" for name in SUMMED)}
             ORDER BY {", ".join(order) or "1"} LIMIT %(limit)s OFFSET %(offset)s
        """

    def _lines(self, grouping: Grouping) -> str:
        """The ledger alone answers a report that knows neither customers nor tags, however many there are."""
        selection = self._selection
        if selection.customer or selection.tag:
            source = _LABELLED
        elif grouping.has_labels:
            source = f"{_LEDGER} AND NOT is_labelled UNION ALL {_LABELLED}"
        else:
            source = _LEDGER
        each_tag = _EACH_TAG if "tag" in grouping.by else ""
        filters = [condition for name, condition in _FILTERS.items() if getattr(selection, name)]
        filters.append("tenant = ANY(%(key_ids)s)")
        return f"({source}) AS line JOIN {_PAYERS} USING (tenant, team) {each_tag} WHERE {' AND '.join(filters)}"


def _row(by: Sequence[Column], found: Sequence[Any]) -> Row:
    *sums, unpriced_requests, unpriced_models = found[len(by) :]
    return row_of(dict(zip(by, found, strict=False)), sums, unpriced_requests or 0, unpriced_models or ())
