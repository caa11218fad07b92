"""Has Postgres filter, sum, sort and page the lines of a spend report."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any, Final

from pydantic_core import to_json

from plugins.gateway.admin.spend import SUMMED, Column, Grouping, Row, row_of
from plugins.gateway.admin.spend_sums import MANY_LINES, ROWS_PER_PIECE, Selection, TakeRows
from plugins.gateway.budgets.ledger import DAY, IN_PERIOD, MAY_BE_UNPRICED, UNPRICED
from plugins.gateway.core.key_ids import SEPARATOR

if TYPE_CHECKING:
    from host.api import Postgres

LINES_PER_RANGE: Final = 20_000
_PREPARATION: Final = (
    "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
    # Compiling these queries takes longer than it saves.
    "SET LOCAL jit = off",
    "SET LOCAL work_mem = '64MB'",
    # The other cores serve requests.
    "SET LOCAL max_parallel_workers_per_gather = 0",
    "SET LOCAL cursor_tuple_fraction = 1",
)
_AMOUNTS: Final = ", ".join(SUMMED)
_IS_UNPRICED: Final = f"starts_with(model, '{UNPRICED}')"
_MODEL: Final = f"CASE WHEN {_IS_UNPRICED} THEN substr(model, {len(UNPRICED) + 1}) ELSE model END"
_LEDGER: Final = f"""
SELECT {DAY} AS day, tenant, team, {_MODEL} AS model, model_group, tier, ''::text COLLATE "C" AS customer,
       '{{}}'::text[] COLLATE "C" AS tags, {_AMOUNTS},
       {_IS_UNPRICED} OR ({MAY_BE_UNPRICED} AND model = ANY(%(not_free)s)) AS is_unpriced
  FROM gateway.ledger WHERE {IN_PERIOD}
"""
_LABELLED: Final = f"""
SELECT day, tenant, team, {_MODEL} AS model, model_group, tier, customer, tags, {_AMOUNTS},
       {_IS_UNPRICED} AS is_unpriced
  FROM gateway.labelled_spend WHERE day BETWEEN %(first)s AND %(last)s
"""
_EACH_TAG: Final = "SELECT unnest(CASE WHEN tags = '{}' THEN '{\"\"}' ELSE tags END) AS tag, * FROM"
_VALUES: Final[Mapping[Column, str]] = {
    "key": f"split_part(tenant, '{SEPARATOR}', 1)",
    "key_id": "tenant",
    "person": "%(owners)s::jsonb -> tenant ->> 0",
    "person_name": "%(owners)s::jsonb -> tenant ->> 1",
    "group": "model_group",
    "tags": "array_to_string(tags, ',')",
}
"""The columns whose value is not that of a line's column of the same name."""
_OF_PAYERS: Final = "tenant = ANY(%(key_ids)s) AND tenant || ' ' || team = ANY(%(payers)s)"
_SUMS: Final = (
    *(f"sum({name})::bigint" for name in SUMMED),
    "sum(requests) FILTER (WHERE is_unpriced)::bigint",
    "array_agg(model) FILTER (WHERE is_unpriced)",
)
_IS_NOT_EMPTY: Final = "sum(requests) <> 0 OR sum(nano_usd) <> 0"
_END_OF_RANGE: Final = """
SELECT customer FROM gateway.labelled_spend WHERE customer > %(after)s AND day BETWEEN %(first)s AND %(last)s
 ORDER BY customer OFFSET %(lines)s LIMIT 1
"""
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
        filters = {name: getattr(selection, name) for name in ("first", "last", *_FILTERS)}
        owners = {payer.key: owner for payer, owner in selection.payers.items()}
        self._values = filters | {
            "not_free": list(selection.not_free),
            "key_ids": [payer.key for payer in selection.payers],
            "payers": [f"{payer.key} {payer.team}" for payer in selection.payers],
            "owners": to_json(owners).decode(),
        }

    async def rows(self, grouping: Grouping) -> list[Row]:
        rows: list[Row] = []

        async def keep(piece: list[Row]) -> None:
            rows.extend(piece)

        await self.in_pieces(grouping, keep)
        return rows

    async def in_pieces(self, grouping: Grouping, take: TakeRows) -> None:
        is_in_order = grouping.has_labels and grouping.sort == "name" and not (grouping.limit or grouping.offset)
        if self._selection.customer:
            await self._read(grouping, take)
        elif grouping.by == ("customer",) and grouping.limit:
            await self._read_page_of_customers(grouping, take)
        elif is_in_order and grouping.by[0] == "customer":
            await self._read_by_customers(grouping, take)
        elif is_in_order and grouping.by[0] == "day":
            for row in await self.rows(Grouping(("day",))):
                await self._read(grouping, take, "day = %(day)s::date", day=row["day"])
        else:
            await self._read(grouping, take)

    async def has_many_labels(self) -> bool:
        query = f"SELECT FROM {self._lines([_LABELLED])} OFFSET {MANY_LINES} LIMIT 1"
        return bool(await self._fetch(query))

    async def _read_page_of_customers(self, grouping: Grouping, take: TakeRows) -> None:
        """Find the page's customers first. Ranking a million by one sum is quicker than computing all their sums."""
        customers: list[str] = []
        # By name, the page is usually among the first lines of the index.
        lines = grouping.offset + LINES_PER_RANGE
        if grouping.sort == "name" and (found := await self._fetch(_END_OF_RANGE, after="", lines=lines)):
            customers = await self._customers(grouping, "customer <= %(end)s", end=found[0][0])
        if len(customers) != grouping.limit:
            customers = await self._customers(grouping)
        await self._read(grouping._replace(offset=0), take, "customer = ANY(%(customers)s)", customers=customers)

    async def _customers(self, grouping: Grouping, condition: str = "true", **values: object) -> list[str]:
        query = f"""
            SELECT customer FROM {self._lines(self._tables(grouping), condition)} GROUP BY customer
            HAVING {_IS_NOT_EMPTY} ORDER BY {_order_of(grouping)} LIMIT %(limit)s OFFSET %(offset)s
        """
        return [row[0] for row in await self._fetch(query, limit=grouping.limit, offset=grouping.offset, **values)]

    async def _read_by_customers(self, grouping: Grouping, take: TakeRows) -> None:
        """Read one range of names after the other, so that no statement takes long."""
        condition = "true"
        after = ""
        while found := await self._fetch(_END_OF_RANGE, after=after, lines=LINES_PER_RANGE):
            await self._read(grouping, take, f"{condition} AND customer <= %(end)s", after=after, end=found[0][0])
            condition = "customer > %(after)s"
            after = found[0][0]
        await self._read(grouping, take, condition, after=after)

    async def _read(self, grouping: Grouping, take: TakeRows, condition: str = "true", **values: object) -> None:
        names = [_value_of(column) for column in grouping.by]
        lines = self._lines(self._tables(grouping), condition)
        if "tag" in grouping.by:
            lines = f"({_EACH_TAG} {lines}) AS tagged"
        query = f"""
            SELECT {", ".join((*names, *_SUMS))} FROM {lines} GROUP BY {", ".join(names) or "()"} HAVING {_IS_NOT_EMPTY}
             ORDER BY {_order_of(grouping)} LIMIT %(limit)s OFFSET %(offset)s
        """
        async with self._connection.cursor("spend") as cursor:
            await cursor.execute(query, self._values | values | {"limit": grouping.limit, "offset": grouping.offset})
            while found := await cursor.fetchmany(ROWS_PER_PIECE):
                await take([_row(grouping.by, each) for each in found])

    async def _fetch(self, query: str, **values: object) -> Any:
        cursor = await self._connection.execute(query, self._values | values, prepare=False)
        return await cursor.fetchall()

    def _tables(self, grouping: Grouping) -> tuple[str, ...]:
        """The ledger alone answers a report that knows neither customers nor tags, however many there are."""
        if self._selection.customer or self._selection.tag:
            return (_LABELLED,)
        return (f"{_LEDGER} AND NOT is_labelled", _LABELLED) if grouping.has_labels else (_LEDGER,)

    def _lines(self, tables: Sequence[str], condition: str = "true") -> str:
        """Each table gets the conditions itself. Above the union, Postgres would use no index for the customer."""
        filters = [text for name, text in _FILTERS.items() if getattr(self._selection, name)]
        where = " AND ".join((_OF_PAYERS, condition, *filters))
        union = " UNION ALL ".join(f"SELECT * FROM ({table}) AS line WHERE {where}" for table in tables)
        return f"({union}) AS lines"


def _order_of(grouping: Grouping) -> str:
    order = ["sum(nano_usd) DESC"] * (grouping.sort == "cost") + [_value_of(column) for column in grouping.by]
    return ", ".join(order) or "1"


def _value_of(column: Column) -> str:
    """Texts are sorted by their code points, as in Python."""
    return column if column in ("day", "customer") else f'({_VALUES.get(column, column)}) COLLATE "C"'


def _row(by: Sequence[Column], found: Sequence[Any]) -> Row:
    *sums, unpriced_requests, unpriced_models = found[len(by) :]
    return row_of(dict(zip(by, map(str, found), strict=False)), sums, unpriced_requests or 0, unpriced_models or ())
