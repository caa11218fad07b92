"""The spend that a caller may see: as JSON, as CSV, and as the page `/gateway/spend`."""

from collections.abc import Callable, Mapping
from operator import itemgetter
from typing import Any, Final
from urllib.parse import urlencode

from pydantic import ValidationError

from host.api import HttpProblem, Operation, PluginContext, Request, Response, json_response, nearest_name
from plugins.gateway.admin.spend import COLUMNS, SpendQuery, csv_of, note_of, summed, total_of
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.budgets.ledger import DayLine
from plugins.gateway.core.usage import Price
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.keys.teams import NAME

PATH: Final = "/api/gateway/spend"
ROWS_SHOWN: Final = 50
"""The page shows this many keys, teams and models, the most expensive first. The CSV has all."""
_NAME_CHARS_MAX: Final = 100
_PERSON: Final = ("person", "person_name")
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

    @_operation(PATH, "The spend by day, key, team and model", "The lines and their total")
    async def spend(self, request: Request) -> Response:
        """The lines and their total."""
        viewer = Viewer(self._ctx, self._keys, request)
        query = _with_period(request.query_as(SpendQuery))
        lines = await self._lines(query, viewer)
        document: dict[str, Any] = {"first": query.first, "last": query.last, "stored": self._keys.is_stored}
        document |= {"total": total_of(lines), "lines": summed(lines, query.by)}
        if note := note_of(document["total"]):
            document["warning"] = note
        elif query.model and not lines:
            document["warning"] = f"No request of this report went to a model whose name contains {query.model!r}."
        return json_response(document, headers={"Cache-Control": "no-store"})

    @_operation(f"{PATH}.csv", "The spend as CSV", "text/csv")
    async def export(self, request: Request) -> Response:
        """The lines as a file."""
        viewer = Viewer(self._ctx, self._keys, request)
        query = _with_period(request.query_as(SpendQuery))
        text = csv_of(summed(await self._lines(query, viewer), query.by), query.by)
        headers = [
            (b"content-type", b"text/csv; charset=utf-8"),
            (b"content-disposition", f'attachment; filename="{_file_name(query)}"'.encode()),
            (b"cache-control", b"no-store"),
        ]
        return Response(200, text.encode(), headers)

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
            lines = await self._lines(query, viewer)
        except ValidationError:
            return {**role, "asked": asked, "fault": "write each day as 2027-01-31"}
        except HttpProblem as problem:
            return {**role, "asked": asked, "fault": problem.detail}
        asked = query.model_dump(mode="json", exclude_defaults=True, exclude={"by"})
        tables = {column: summed(lines, (column,)) for column in COLUMNS}
        tables["person"] = summed(lines, _PERSON)
        by = {"by": ",".join((*COLUMNS, *_PERSON))} if any(line.person for line in lines) else {}
        for column, rows in tables.items():
            rows.sort(key=itemgetter("day" if column == "day" else "nano_usd"), reverse=True)
        total = total_of(lines)
        return {
            **role,
            "still_unpriced": [name for name in total["unpriced_models"] if not self._price_of(name).is_known],
            "is_stored": self._keys.is_stored,
            "asked": asked,
            "total": total,
            "tables": tables,
            "rows_shown": ROWS_SHOWN,
            "export": {"query": urlencode(asked | by), "name": _file_name(query)},
        }

    async def _lines(self, query: SpendQuery, viewer: Viewer) -> list[DayLine]:
        lines = map(self._with_owner, await self._keys.ledger.by_day(*query.period()))
        seen = [line for line in lines if viewer.sees(line.team, line.key)]
        await self._check_names(query, viewer, seen)
        return [self._judged(line) for line in seen if query.finds(line)]

    async def _check_names(self, query: SpendQuery, viewer: Viewer, lines: list[DayLine]) -> None:
        """Raise `HttpProblem` 404 for a name that means nothing, so that nobody takes $0 for its spend."""
        for column in ("key", "team", "person"):
            name = getattr(query, column)
            if not name or any(getattr(line, column) == name for line in lines):
                continue
            # Another host may have created it a moment ago.
            await self._keys.refresh()
            known = self._names(column, viewer)
            if name not in known and not await self._had_spend(column, name, viewer):
                near = nearest_name(name, known)
                hint = f". Did you mean {near}?" if near else ""
                raise HttpProblem(404, f"{column}: the gateway knows no {column} {name[:_NAME_CHARS_MAX]!r}{hint}")

    def _names(self, column: str, viewer: Viewer) -> set[str]:
        if column == "team":
            return {team["name"] for team in viewer.teams()}
        keys = viewer.keys()
        if column == "key":
            return {key["name"] for key in keys}
        owners = {key["person"] for key in keys}
        return owners if viewer.person is None else {*owners, viewer.person.id}

    async def _had_spend(self, column: str, name: str, viewer: Viewer) -> bool:
        """Whether the caller could see the name in a report of another period."""
        if column == "person":
            return viewer.is_admin and self._keys.has_had_key(name)
        # Postgres refuses some texts that are no names.
        if not NAME.fullmatch(name):
            return False
        payers = await self._keys.ledger.payers(**{column: name})
        return any(viewer.sees(payer.team, payer.key) for payer in payers)

    def _with_owner(self, line: DayLine) -> DayLine:
        person, name = self._keys.owner_of(line.key)
        return line._replace(person=person, person_name=name) if person else line

    def _judged(self, line: DayLine) -> DayLine:
        """Earlier releases wrote an unknown price as zero."""
        if not line.may_be_unpriced or self._price_of(line.model).is_free:
            return line
        return line._replace(unpriced_requests=line.requests)


def _with_period(query: SpendQuery) -> SpendQuery:
    first, last = query.period()
    return query.model_copy(update={"first": first, "last": last})


def _file_name(query: SpendQuery) -> str:
    return f"gateway-spend-{query.first}-to-{query.last}.csv"
