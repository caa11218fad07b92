"""The spend that a caller may see: as JSON, as CSV, and as the page `/gateway/spend`."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Any, Final
from urllib.parse import urlencode

import trio
from pydantic import ValidationError

from host.api import HttpProblem, Operation, PluginContext, Request, nearest_name
from plugins.gateway.admin.spend import COLUMNS, Column, Grouping, Row, SpendQuery, note_of, total_of
from plugins.gateway.admin.spend_files import CsvFile, JsonFile, file_name_of
from plugins.gateway.admin.spend_sums import Selection, Sums
from plugins.gateway.admin.spend_table import open_sums
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.core.usage import Price
from plugins.gateway.keys.manager import KeyManager

PATH: Final = "/api/gateway/spend"
ROWS_SHOWN: Final = 50
"""The page shows this many rows of each table but that of the days, the most expensive first."""
AT_ONCE_MAX: Final = 2
"""So many reports, and so many exports, hold a connection to Postgres. Budgets need the other connections."""
_NAME_CHARS_MAX: Final = 100
_PERSON: Final[tuple[Column, ...]] = ("person", "person_name")
_TABLES: Final[tuple[Column, ...]] = ("day", "person", "key", "customer", "tag", "model", "group", "tier", "team")
_LABELS: Final[tuple[Column, ...]] = ("customer", "tag")
_DETAILS: Final[tuple[Column, ...]] = ("customer", "tags", "group", "tier")
_NAMES: Final = ("key", "key_id", "team", "person")
_UNMATCHED: Final = {
    "model": "went to a model whose name contains",
    "customer": "named the customer",
    "tag": "had the tag",
    "group": "asked for the group",
    "tier": "was billed in the tier",
}
_PARAMETERS: Final = tuple(
    {"name": name, "in": "query", "description": field.description, "schema": {"type": "string"}}
    for name, field in SpendQuery.model_fields.items()
)


def _operation(path: str, summary: str, answer: str) -> Operation:
    responses = {200: answer, 404: "Unknown key, team or person", 422: "Invalid period"}
    return Operation("GET", path, summary, responses=responses, parameters=_PARAMETERS, admin_or=MEMBERS)


class SpendRoutes:
    """The handlers and the page's data."""

    def __init__(
        self, ctx: PluginContext, keys: KeyManager, price_of: Callable[[str], Price] = lambda _: Price()
    ) -> None:
        self._price_of = price_of
        self._ctx = ctx
        self._keys = keys
        self._reports = trio.CapacityLimiter(AT_ONCE_MAX)
        self._exports = trio.CapacityLimiter(AT_ONCE_MAX)

    @_operation(PATH, "The spend by day, key, team, model, customer or tag", "The lines and their total")
    async def spend(self, request: Request) -> None:
        """The lines and their total."""
        viewer = Viewer(self._ctx, self._keys, request)
        query = _with_period(request.query_as(SpendQuery))
        async with JsonFile(self._ctx.data_dir) as file:
            async with self._reports:
                async with open_sums(self._keys.ledger, await self._selection(query, viewer)) as sums:
                    total, next_offset = await _write_lines(sums, query.grouping(is_paged=True), file)
                if not total["requests"]:
                    await self._check_names(query, viewer)
            document: dict[str, Any] = {"first": query.first, "last": query.last, "stored": self._keys.is_stored}
            document |= {"total": total, "next_offset": next_offset}
            if warning := note_of(total) or _unmatched(query, total):
                document["warning"] = warning
            await file.send(request, document)

    @_operation(f"{PATH}.csv", "The spend as CSV", "text/csv")
    async def export(self, request: Request) -> None:
        """The lines as a file. If an error follows its first piece, the answer stays unfinished."""
        viewer = Viewer(self._ctx, self._keys, request)
        query = _with_period(request.query_as(SpendQuery))
        file = CsvFile(request, query)
        async with self._exports:
            async with open_sums(self._keys.ledger, await self._selection(query, viewer)) as sums:
                await sums.in_pieces(query.grouping(is_paged=False), file.send)
            if not file.has_begun:
                await self._check_names(query, viewer)
        await file.send([], is_last=True)

    async def page(self, request: Request) -> Mapping[str, Any]:
        """The page's data. An invalid period or an unknown name keeps the form, and shows the reason."""
        try:
            viewer = Viewer(self._ctx, self._keys, request)
        except HttpProblem:
            return {"is_admin": False}
        role = {"is_admin": viewer.is_admin, "is_member": True}
        asked = {name: request.query[name] for name in SpendQuery.model_fields if request.query.get(name)}
        try:
            query = _with_period(SpendQuery.model_validate(asked))
            async with self._reports:
                async with open_sums(self._keys.ledger, await self._selection(query, viewer)) as sums:
                    labelled = 1 if "by" in asked else await sums.labelled_count()
                    # With very many customers, their tables would keep the rest of the page waiting.
                    linked = _LABELS if labelled is None else ()
                    shown = [column for column in _TABLES if labelled or column not in _LABELS]
                    columns = query.by if "by" in asked else shown
                    total, tables = await _tables(sums, query, columns)
                if not total["requests"]:
                    await self._check_names(query, viewer)
        except ValidationError as error:
            return {**role, "asked": asked, "fault": _fault_of(error)}
        except HttpProblem as problem:
            return {**role, "asked": asked, "fault": problem.detail}
        if "by" not in asked:
            tables = {column: table for column, table in tables.items() if column in COLUMNS[:2] or table["has_names"]}
        filters = query.model_dump(mode="json", exclude_defaults=True, exclude={"by", "sort", "limit", "offset"})
        by = (*COLUMNS, *_PERSON) if "person" in tables else COLUMNS
        has_details = linked or not tables.keys().isdisjoint((*_DETAILS, "tag"))
        return {
            **role,
            "still_unpriced": [name for name in total["unpriced_models"] if not self._price_of(name).is_known],
            "is_stored": self._keys.is_stored,
            "asked": filters,
            "paging": {name: asked[name] for name in ("by", "sort", "limit") if name in asked},
            "total": total,
            "tables": tables,
            "linked": linked,
            "rows_shown": ROWS_SHOWN,
            "export": {
                "query": urlencode(filters | {"by": ",".join(query.by if "by" in asked else by)}),
                "details": urlencode(filters | {"by": ",".join(by + _DETAILS)}) if has_details else "",
                "name": file_name_of(query),
            },
        }

    async def _selection(self, query: SpendQuery, viewer: Viewer) -> Selection:
        ledger = self._keys.ledger
        if ledger.postgres is not None:
            await ledger.flush()
        first, last = query.period()
        at_zero = await ledger.models_at_zero(first, last)
        return Selection(
            first,
            last,
            sight=await viewer.sight(),
            key_ids=await self._key_ids(query),
            owners=dict(self._keys.owners),
            not_free=[model for model in at_zero if not self._price_of(model).is_free],
            **query.model_dump(include={"team", *_UNMATCHED}),
        )

    async def _key_ids(self, query: SpendQuery) -> set[str] | None:
        """The ids that pass the query's filters on keys, or None if it has none."""
        passing = [{query.key_id}] if query.key_id else []
        if query.key:
            passing.append(await self._keys.ledger.ids_named(query.key))
        if query.person:
            tags = [tag for tag, (person, _) in self._keys.owners.items() if person == query.person]
            passing.append(await self._keys.ledger.ids_tagged(tags))
        return set.intersection(*passing) if passing else None

    async def _check_names(self, query: SpendQuery, viewer: Viewer) -> None:
        """For an empty report: raise `HttpProblem` 404 for a name that means nothing, so that nobody takes it as $0."""
        for column in _NAMES:
            name = getattr(query, column)
            if not name:
                continue
            # Another host may have created it a moment ago.
            await self._keys.refresh()
            known = self._names(column, viewer)
            if name not in known and not await self._had_spend(column, name, viewer):
                near = nearest_name(name, known)
                hint = f". Did you mean {near}?" if near else ""
                kind = column.replace("_", " ")
                raise HttpProblem(404, f"{column}: the gateway knows no {kind} {name[:_NAME_CHARS_MAX]!r}{hint}")

    def _names(self, column: str, viewer: Viewer) -> set[str]:
        if column == "team":
            return set(viewer.team_names())
        names = set(viewer.key_teams())
        if column == "key_id":
            names = {self._keys.by_name[name].tenant for name in names}
        elif column == "person":
            names = {self._keys.owner_of(name)[0] for name in names}
        return {*names, viewer.person.id} if column == "person" and viewer.person is not None else names

    async def _had_spend(self, column: str, name: str, viewer: Viewer) -> bool:
        """Whether the caller could see the name in a report of another period."""
        if column == "person" and viewer.is_admin:
            return self._keys.has_had_key(name)
        selection = await self._selection(SpendQuery.model_validate({column: name}), viewer)
        async with open_sums(self._keys.ledger, replace(selection, first=date.min, last=date.max)) as sums:
            (total,) = await sums.tables(Grouping())
        return bool(total)


async def _write_lines(sums: Sums, grouping: Grouping, file: JsonFile) -> tuple[Row, int | None]:
    """Returns the report's total, and the offset of the next rows if there are more."""
    if grouping.limit is not None:
        total, rows = await sums.tables(Grouping(), _with_one_more(grouping))
        await file.add(rows[: grouping.limit])
        return total_of(total), _next_offset(grouping, rows)
    skipped_count = 0
    totals: list[Row] = []

    async def take(rows: list[Row]) -> None:
        nonlocal skipped_count
        totals[:] = [total_of([*totals, *rows])]
        skipped = min(len(rows), grouping.offset - skipped_count)
        skipped_count += skipped
        await file.add(rows[skipped:])

    await sums.in_pieces(grouping._replace(offset=0), take)
    return total_of(totals), None


async def _tables(sums: Sums, query: SpendQuery, columns: Sequence[Column]) -> tuple[Row, dict[Column, Any]]:
    """The total and the tables of the page. That of the days has them all, the newest first."""
    paged = Grouping((), query.sort or "cost", query.limit or ROWS_SHOWN, query.offset)
    groupings = [
        Grouping(("day",)) if column == "day" else _with_one_more(paged)._replace(by=_by(column)) for column in columns
    ]
    total, *found = await sums.tables(Grouping(), *groupings)
    tables = {column: _table(column, paged, rows) for column, rows in zip(columns, found, strict=True)}
    return total_of(total), tables


def _table(column: Column, paged: Grouping, found: list[Row]) -> dict[str, Any]:
    if column == "day":
        return {"rows": found[::-1], "has_names": True}
    rows = found[: paged.limit]
    return {
        "rows": rows,
        "has_names": any(row[column] for row in rows),
        "previous_offset": max(0, paged.offset - (paged.limit or 0)) if paged.offset else None,
        "next_offset": _next_offset(paged, found),
    }


def _by(column: Column) -> tuple[Column, ...]:
    return _PERSON if column in _PERSON else (column,)


def _with_one_more(grouping: Grouping) -> Grouping:
    """One more row shows whether there is a next page."""
    return grouping._replace(limit=(grouping.limit or 0) + 1)


def _next_offset(grouping: Grouping, found: list[Row]) -> int | None:
    return grouping.offset + grouping.limit if grouping.limit and len(found) > grouping.limit else None


def _unmatched(query: SpendQuery, total: Row) -> str:
    """A warning if filters that the gateway cannot check may have made the report empty."""
    given = [f"{words} {getattr(query, name)!r}" for name, words in _UNMATCHED.items() if getattr(query, name)]
    return f"No request of this report {' and '.join(given)}." if given and not total["requests"] else ""


def _fault_of(error: ValidationError) -> str:
    first = error.errors()[0]
    name = first["loc"][0]
    return (
        "write each day as 2027-01-31" if name in ("first", "last") else f"the value of {name} is wrong: {first['msg']}"
    )


def _with_period(query: SpendQuery) -> SpendQuery:
    first, last = query.period()
    return query.model_copy(update={"first": first, "last": last})
