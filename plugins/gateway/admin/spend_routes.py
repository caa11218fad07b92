"""The spend that a caller may see: as JSON, as CSV, and as the page `/gateway/spend`."""

from collections.abc import AsyncIterator, Callable, Collection, Mapping
from contextlib import asynccontextmanager
from typing import Any, Final
from urllib.parse import urlencode

import trio
from pydantic import ValidationError

from host.api import HttpProblem, Operation, PluginContext, Request, Response, json_response, nearest_name
from plugins.gateway.admin.spend import (
    COLUMNS,
    SUMMED,
    Column,
    Grouping,
    Row,
    SpendQuery,
    csv_head,
    csv_of,
    note_of,
    row_of,
)
from plugins.gateway.admin.spend_sums import MemorySums, Owner, Selection, Sums
from plugins.gateway.admin.spend_table import postgres_sums
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.budgets.ledger import Payer
from plugins.gateway.core.key_ids import name_of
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
    async def spend(self, request: Request) -> Response:
        """The lines and their total."""
        viewer = Viewer(self._ctx, self._keys, request)
        query = _with_period(request.query_as(SpendQuery))
        async with self._reports, self._sums(query, viewer) as sums:
            total = await _total(sums)
            lines, next_offset = await _page(sums, query.grouping(is_paged=True))
        document: dict[str, Any] = {"first": query.first, "last": query.last, "stored": self._keys.is_stored}
        document |= {"total": total, "lines": lines, "next_offset": next_offset}
        if warning := note_of(total) or _unmatched(query, total):
            document["warning"] = warning
        return json_response(document, headers={"Cache-Control": "no-store"})

    @_operation(f"{PATH}.csv", "The spend as CSV", "text/csv")
    async def export(self, request: Request) -> None:
        """The lines as a file. If an error follows its first piece, the answer stays unfinished."""
        viewer = Viewer(self._ctx, self._keys, request)
        query = _with_period(request.query_as(SpendQuery))
        file = _CsvFile(request, query)
        async with self._exports, self._sums(query, viewer) as sums:
            await sums.in_pieces(query.grouping(is_paged=False), file.send)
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
            async with self._reports, self._sums(query, viewer) as sums:
                total = await _total(sums)
                # With very many customers, their tables would keep the rest of the page waiting.
                linked = ("customer", "tag") if "by" not in asked and await sums.has_many_labels() else ()
                columns = query.by if "by" in asked else [column for column in _TABLES if column not in linked]
                tables = {column: await _table(sums, query, column) for column in columns}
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
                "name": _file_name(query),
            },
        }

    @asynccontextmanager
    async def _sums(self, query: SpendQuery, viewer: Viewer) -> AsyncIterator[Sums]:
        ledger = self._keys.ledger
        if ledger.postgres is None:
            yield MemorySums(ledger.in_memory(), await self._selection(query, viewer))
            return
        await ledger.flush()
        async with postgres_sums(ledger.postgres, await self._selection(query, viewer)) as sums:
            yield sums

    async def _selection(self, query: SpendQuery, viewer: Viewer) -> Selection:
        first, last = query.period()
        seen = self._seen(await self._keys.ledger.payers(first, last), viewer)
        await self._check_names(query, viewer, seen)
        payers = {
            payer: owner
            for payer, owner in seen.items()
            if all(getattr(query, column) in ("", _name(column, payer, owner)) for column in _NAMES)
        }
        at_zero = await self._keys.ledger.models_at_zero(first, last)
        not_free = [model for model in at_zero if not self._price_of(model).is_free]
        return Selection(first, last, payers, not_free, **query.model_dump(include=set(_UNMATCHED)))

    def _seen(self, payers: Collection[Payer], viewer: Viewer) -> dict[Payer, Owner]:
        return {payer: Owner(*self._keys.owner_of(payer.key)) for payer in payers if viewer.sees(payer.team, payer.key)}

    async def _check_names(self, query: SpendQuery, viewer: Viewer, seen: Mapping[Payer, Owner]) -> None:
        """Raise `HttpProblem` 404 for a name that means nothing, so that nobody takes $0 for its spend."""
        for column in _NAMES:
            name = getattr(query, column)
            if not name or any(_name(column, *each) == name for each in seen.items()):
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
            return {team["name"] for team in viewer.teams()}
        keys = viewer.keys()
        field = {"key": "name", "key_id": "id"}.get(column, column)
        names = {key[field] for key in keys}
        return {*names, viewer.person.id} if column == "person" and viewer.person is not None else names

    async def _had_spend(self, column: str, name: str, viewer: Viewer) -> bool:
        """Whether the caller could see the name in a report of another period."""
        if column == "person":
            return viewer.is_admin and self._keys.has_had_key(name)
        seen = self._seen(await self._keys.ledger.payers(), viewer)
        return any(_name(column, *each) == name for each in seen.items())


class _CsvFile:
    """The answer of an export. It begins with its first piece, so that an earlier error gets its own status."""

    def __init__(self, request: Request, query: SpendQuery) -> None:
        self._send = request.send
        self._query = query
        self._has_begun = False

    async def send(self, rows: list[Row], *, is_last: bool = False) -> None:
        text = csv_of(rows, self._query.by)
        if not self._has_begun:
            self._has_begun = True
            text = csv_head(self._query.by) + text
            headers = [
                (b"content-type", b"text/csv; charset=utf-8"),
                (b"content-disposition", f'attachment; filename="{_file_name(self._query)}"'.encode()),
                (b"cache-control", b"no-store"),
            ]
            await self._send({"type": "http.response.start", "status": 200, "headers": headers})
        await self._send({"type": "http.response.body", "body": text.encode(), "more_body": not is_last})


async def _total(sums: Sums) -> Row:
    rows = await sums.rows(Grouping())
    return rows[0] if rows else row_of({}, [0] * len(SUMMED))


async def _page(sums: Sums, grouping: Grouping) -> tuple[list[Row], int | None]:
    """The rows, and the offset of the next ones if there are more."""
    if grouping.limit is None:
        return await sums.rows(grouping), None
    rows = await sums.rows(grouping._replace(limit=grouping.limit + 1))
    return rows[: grouping.limit], grouping.offset + grouping.limit if len(rows) > grouping.limit else None


async def _table(sums: Sums, query: SpendQuery, column: Column) -> dict[str, Any]:
    """One table of the page. That of the days has them all, the newest first."""
    if column == "day":
        return {"rows": (await sums.rows(Grouping(("day",))))[::-1], "has_names": True}
    limit = query.limit or ROWS_SHOWN
    grouping = Grouping(_PERSON if column in _PERSON else (column,), query.sort or "cost", limit, query.offset)
    rows, next_offset = await _page(sums, grouping)
    previous_offset = max(0, query.offset - limit) if query.offset else None
    has_names = any(row[column] for row in rows)
    return {"rows": rows, "has_names": has_names, "previous_offset": previous_offset, "next_offset": next_offset}


def _name(column: str, payer: Payer, owner: Owner) -> str:
    """A payer's value of one of `_NAMES`."""
    return {"key": name_of(payer.key), "key_id": payer.key, "team": payer.team, "person": owner.person}[column]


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


def _file_name(query: SpendQuery) -> str:
    return f"gateway-spend-{query.first}-to-{query.last}.csv"
