"""The spend that a caller may see: as JSON, as CSV, and as the page `/gateway/spend`."""

from collections.abc import Callable, Mapping
from operator import itemgetter
from typing import Any, Final
from urllib.parse import urlencode

from pydantic import ValidationError

from host.api import HttpProblem, Operation, PluginContext, Request, Response, json_response
from plugins.gateway.admin.spend import COLUMNS, SpendQuery, csv_of, note_of, summed, total_of
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.budgets.ledger import DayLine
from plugins.gateway.core.usage import Price
from plugins.gateway.keys.manager import KeyManager

PATH: Final = "/api/gateway/spend"
ROWS_SHOWN: Final = 50
"""The page shows this many keys, teams and models, the most expensive first. The CSV has all."""
_PERSON: Final = ("person", "person_name")
_PARAMETERS: Final = tuple(
    {"name": name, "in": "query", "description": field.description, "schema": {"type": "string"}}
    for name, field in SpendQuery.model_fields.items()
)


def _operation(path: str, summary: str, answer: str) -> Operation:
    responses = {200: answer, 422: "Invalid period"}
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
        """The page's data. An invalid period keeps the form, and shows the reason."""
        try:
            viewer = Viewer(self._ctx, self._keys, request)
        except HttpProblem:
            return {"is_admin": False}
        role = {"is_admin": viewer.is_admin, "is_member": True}
        asked = {name: value for name, value in request.query.items() if value and name in SpendQuery.model_fields}
        try:
            query = _with_period(SpendQuery.model_validate(asked))
        except ValidationError:
            return {**role, "asked": asked, "fault": "write each day as 2027-01-31"}
        except HttpProblem as problem:
            return {**role, "asked": asked, "fault": problem.detail}
        asked = query.model_dump(mode="json", exclude_defaults=True, exclude={"by"})
        lines = await self._lines(query, viewer)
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
        return [self._judged(line) for line in lines if query.finds(line) and viewer.sees(line.team, line.person)]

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
