"""Has Postgres filter, sum, sort and page the lines of a spend report."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import Any, Final

from pydantic_core import from_json, to_json

from plugins.gateway.admin.spend import SUMMED, Column, Grouping, Row, completed
from plugins.gateway.admin.spend_sums import MANY_LINES, ROWS_PER_PIECE, MemorySums, Selection, Sums, TakeRows
from plugins.gateway.budgets.ledger import (
    DAY,
    IS_UNPRICED,
    KEY_NAME,
    MAY_BE_UNPRICED,
    PERSON_TAG,
    UNPRICED,
    Ledger,
)

LINES_PER_RANGE: Final = 20_000
_PREPARATION: Final = (
    "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
    # Compiling these queries takes longer than it saves. The other cores serve requests.
    """SELECT set_config('jit', 'off', true), set_config('max_parallel_workers_per_gather', '0', true),
              set_config('work_mem', '64MB', true), set_config('cursor_tuple_fraction', '1', true)""",
)
_AMOUNTS: Final = ", ".join(SUMMED)
_MODEL: Final = f"CASE WHEN {IS_UNPRICED} THEN substr(model, {len(UNPRICED) + 1}) ELSE model END"
_LEDGER: Final = f"""
SELECT day, tenant, team, model, model_group, tier, ''::text COLLATE "C" AS customer,
       '{{}}'::text[] COLLATE "C" AS tags, {_AMOUNTS},
       CASE WHEN {IS_UNPRICED} OR model = ANY(%(not_free)s) AND {MAY_BE_UNPRICED} THEN {_MODEL} END AS unpriced
  FROM gateway.ledger WHERE day BETWEEN %(first)s AND %(last)s
"""
"""`unpriced` is the line's model if its cost is unknown."""
_EARLY_LEDGER: Final = _LEDGER.replace("SELECT day", f"SELECT {DAY} AS day").replace(
    "day BETWEEN", f"day IS NULL AND {DAY} BETWEEN"
)
"""The lines of the first releases. A query without them can use the order of the ledger's index."""
_HAS_EARLY_LINES: Final = f"""
SELECT EXISTS (SELECT FROM gateway.ledger WHERE day IS NULL AND {DAY} BETWEEN %(first)s AND %(last)s)
"""
_LABELLED: Final = f"""
SELECT day, tenant, team, model, model_group, tier, customer, tags, {_AMOUNTS},
       CASE WHEN {IS_UNPRICED} THEN {_MODEL} END AS unpriced
  FROM gateway.labelled_spend WHERE day BETWEEN %(first)s AND %(last)s
"""
_EACH_TAG: Final = "SELECT unnest(CASE WHEN tags = '{}' THEN '{\"\"}' ELSE tags END) AS tag, * FROM"
_VALUES: Final[Mapping[Column, tuple[str, str]]] = {
    "key": ("tenant", KEY_NAME),
    "key_id": ("tenant", "tenant"),
    "person": ("tenant", f"coalesce(%(owners)s::jsonb -> {PERSON_TAG} ->> 0, '')"),
    "person_name": ("tenant", f"coalesce(%(owners)s::jsonb -> {PERSON_TAG} ->> 1, '')"),
    "model": ("model", _MODEL),
    "group": ("model_group", "model_group"),
    "tag": ("tags", "tag"),
    "tags": ("tags", "array_to_string(tags, ',')"),
}
"""For a column that a line does not have as it is: the line's column from which it follows, and its value."""
_FAMILIES: Final = ({"day", "model", "model_group", "tier"}, {"tenant", "team"}, {"customer", "tags"})
"""Columns with far fewer combinations than there are lines. One pass over the lines serves all tables of a family."""
_SUMS: Final = (
    *(f"sum({name})::bigint" for name in SUMMED),
    "coalesce(sum(requests) FILTER (WHERE unpriced IS NOT NULL), 0)::bigint",
    "array_agg(unpriced) FILTER (WHERE unpriced IS NOT NULL)",
)
_SUM_NAMES: Final = (*SUMMED, "unpriced_requests", "unpriced_models")
_IS_NOT_EMPTY: Final = "sum(requests) <> 0 OR sum(nano_usd) <> 0"
_END_OF_RANGE: Final = """
SELECT customer FROM gateway.labelled_spend WHERE customer > %(after)s AND day BETWEEN %(first)s AND %(last)s
 ORDER BY customer OFFSET %(lines)s LIMIT 1
"""
_FILTERS: Final = {
    "sight": "(team = ANY(%(led_teams)s::text[]) OR tenant = ANY(%(own_ids)s::text[]))",
    "key_ids": "tenant = ANY(%(key_ids)s::text[])",
    "team": "team = %(team)s",
    "model": f"strpos(lower({_MODEL}), lower(%(model)s)) > 0",
    "group": "model_group = %(group)s",
    "tier": "tier = %(tier)s",
    "customer": "customer = %(customer)s",
    "tag": "tags <> '{}' AND tags @> ARRAY[%(tag)s::text]",
}


@asynccontextmanager
async def open_sums(ledger: Ledger, selection: Selection) -> AsyncIterator[Sums]:
    """All queries of the block see the same lines, so that its rows add up to its total. Flush the ledger before."""
    if ledger.postgres is None:
        yield MemorySums(ledger.in_memory(), selection)
        return
    async with ledger.postgres.transaction() as connection:
        for statement in _PREPARATION:
            await connection.execute(statement, prepare=False)
        period = {"first": selection.first, "last": selection.last}
        ((has_early_lines,),) = await (await connection.execute(_HAS_EARLY_LINES, period)).fetchall()
        yield PostgresSums(connection, selection, (_LEDGER, _EARLY_LEDGER) if has_early_lines else (_LEDGER,))


class PostgresSums:
    """See `Sums`."""

    def __init__(self, connection: Any, selection: Selection, ledgers: tuple[str, ...]) -> None:
        self._ledgers = ledgers
        self._connection = connection
        self._selection = selection
        self._labelled_count: int | None = None
        led_teams, own_ids = selection.sight or ((), ())
        self._values = {name: getattr(selection, name) for name in ("first", "last", *_FILTERS)} | {
            "not_free": list(selection.not_free),
            "key_ids": list(selection.key_ids or ()),
            "led_teams": list(led_teams),
            "own_ids": list(own_ids),
            "owners": to_json(selection.owners).decode(),
        }

    async def tables(self, *groupings: Grouping) -> list[list[Row]]:
        found: dict[Grouping, list[Row]] = {}
        for grouping in groupings:
            if not await self._is_coarse(grouping):
                found[grouping] = await self._rows(grouping)
        left = [grouping for grouping in groupings if grouping not in found]
        for family in _families_of(left):
            found |= await self._read_together(family)
        return [found[grouping] for grouping in groupings]

    async def in_pieces(self, grouping: Grouping, take: TakeRows) -> None:
        is_in_order = grouping.has_labels and grouping.sort == "name" and not (grouping.limit or grouping.offset)
        if self._selection.customer or not await self._has_many_rows(grouping):
            await self._read(grouping, take)
        elif grouping.by == ("customer",) and grouping.limit:
            await self._read_page_of_customers(grouping, take)
        elif is_in_order and grouping.by[0] == "customer":
            await self._read_by_customers(grouping, take)
        elif is_in_order and grouping.by[0] == "day":
            for row in await self._rows(Grouping(("day",))):
                await self._read(grouping, take, "day = %(day)s::date", day=row["day"])
        else:
            await self._read(grouping, take)

    async def labelled_count(self) -> int | None:
        if self._labelled_count is None:
            query = f"SELECT count(*) FROM (SELECT FROM {self._lines([_LABELLED])} LIMIT {MANY_LINES + 1}) AS first"
            self._labelled_count = (await self._fetch(query))[0][0]
        return self._labelled_count if self._labelled_count <= MANY_LINES else None

    async def _has_many_rows(self, grouping: Grouping) -> bool:
        return grouping.has_labels and await self.labelled_count() is None

    async def _is_coarse(self, grouping: Grouping) -> bool:
        """Whether a row usually sums many lines."""
        sources = _sources_of(grouping.by)
        if {"day", "tenant"} <= sources:
            return False
        return "customer" not in sources or not await self._has_many_rows(grouping)

    async def _rows(self, grouping: Grouping) -> list[Row]:
        rows: list[Row] = []

        async def keep(piece: list[Row]) -> None:
            rows.extend(piece)

        await self.in_pieces(grouping, keep)
        return rows

    async def _read_together(self, groupings: Sequence[Grouping]) -> dict[Grouping, list[Row]]:
        """Sum the lines once, and make each table from these sums."""
        columns = [column for grouping in groupings for column in grouping.by]
        sums = self._summed(Grouping(tuple(columns)))
        tables = []
        for grouping in groupings:
            rows = _query(grouping, "sums", f"json_build_array({_selected(grouping)})")
            tables.append(f"array_to_json(ARRAY({rows}))::text")
        (found,) = await self._fetch(f"WITH sums AS ({sums}) SELECT {', '.join(tables)}")
        return {each: _rows_of(each.by, from_json(text)) for each, text in zip(groupings, found, strict=True)}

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
        lines = self._lines(self._tables(grouping), condition)
        if await self._is_coarse(grouping):
            lines = f"({self._summed(grouping, condition)}) AS sums"
        async with self._connection.cursor("spend") as cursor:
            await cursor.execute(_query(grouping, lines, _selected(grouping)), self._values | values)
            while found := await cursor.fetchmany(ROWS_PER_PIECE):
                await take(_rows_of(grouping.by, found))

    async def _fetch(self, query: str, **values: object) -> Any:
        cursor = await self._connection.execute(query, self._values | values, prepare=False)
        return await cursor.fetchall()

    def _tables(self, grouping: Grouping) -> tuple[str, ...]:
        """The ledger alone answers a report that knows neither customers nor tags, however many there are."""
        if self._selection.customer or self._selection.tag:
            return (_LABELLED,)
        if not grouping.has_labels:
            return self._ledgers
        return (*(f"{ledger} AND NOT is_labelled" for ledger in self._ledgers), _LABELLED)

    def _summed(self, grouping: Grouping, condition: str = "true") -> str:
        """Lines that add up the report's lines. Postgres then computes the grouping's columns for far fewer rows."""
        names = ", ".join((*sorted(_sources_of(grouping.by)), "unpriced"))
        sums = ", ".join(f"sum({name})::bigint AS {name}" for name in SUMMED)
        parts = (self._lines([table], condition) for table in self._tables(grouping))
        return " UNION ALL ".join(f"SELECT {names}, {sums} FROM {lines} GROUP BY {names}" for lines in parts)

    def _lines(self, tables: Sequence[str], condition: str = "true") -> str:
        """Each table gets the conditions itself. Above the union, Postgres would use no index for the customer."""
        filters = [text for name, text in _FILTERS.items() if getattr(self._selection, name) not in ("", None)]
        where = " AND ".join((condition, *filters))
        union = " UNION ALL ".join(f"SELECT * FROM ({table}) AS line WHERE {where}" for table in tables)
        return f"({union}) AS lines"


def _families_of(groupings: Sequence[Grouping]) -> list[list[Grouping]]:
    """The groupings that share a pass over the lines. The total shares that of any other."""
    families: dict[frozenset[str], list[Grouping]] = {}
    for grouping in sorted(groupings, key=lambda each: not each.by):
        sources = _sources_of(grouping.by)
        family = next((each for each in (*families, *_FAMILIES) if sources <= each), sources)
        families.setdefault(frozenset(family), []).append(grouping)
    return list(families.values())


def _sources_of(by: Sequence[Column]) -> set[str]:
    return {_VALUES[column][0] if column in _VALUES else column for column in by}


def _selected(grouping: Grouping) -> str:
    # A cast would keep the column's name, and ORDER BY would then sort the texts.
    names = ("day || ''" if column == "day" else _value_of(column) for column in grouping.by)
    return ", ".join((*names, *_SUMS))


def _query(grouping: Grouping, lines: str, selected: str) -> str:
    if "tag" in grouping.by:
        lines = f"({_EACH_TAG} {lines}) AS tagged"
    names = ", ".join(map(_value_of, grouping.by))
    order = f"ORDER BY {_order_of(grouping)}" if names else ""
    return f"""
        SELECT {selected} FROM {lines} GROUP BY {names or "()"} HAVING {_IS_NOT_EMPTY} {order}
         LIMIT {grouping.limit or "ALL"} OFFSET {grouping.offset}
    """


def _order_of(grouping: Grouping) -> str:
    order = ["sum(nano_usd) DESC"] * (grouping.sort == "cost") + [_value_of(column) for column in grouping.by]
    return ", ".join(order)


def _value_of(column: Column) -> str:
    """Texts are sorted by their code points, as in Python."""
    value = _VALUES[column][1] if column in _VALUES else column
    return value if column in ("day", "customer") else f'({value}) COLLATE "C"'


def _rows_of(by: Sequence[Column], found: Sequence[Sequence[Any]]) -> list[Row]:
    names = (*by, *_SUM_NAMES)
    return [completed(dict(zip(names, each, strict=False))) for each in found]
