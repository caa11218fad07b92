"""HTTP routes to run an audit and to read earlier ones."""

import time
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field

from host.api import Operation, PluginContext, Request, Response, Turns, json_response
from plugins.frontrow import problems
from plugins.frontrow.office.audit import VISITOR, Auditor, without_counts

INVARIANTS: Final = "/api/frontrow/invariants"
FRESH_S: Final = 5.0
"""A visitor gets the newest audit instead of a new one while it is younger than this."""
_LIMIT: Final = {"type": "integer", "minimum": 1, "maximum": 100, "default": 10}
_AWAY: Final = "The database is unavailable"


class _Query(BaseModel):
    model_config = ConfigDict(extra="forbid")

    limit: int = Field(10, ge=1, le=100)


class AuditRoutes:
    """The handlers."""

    def __init__(self, auditor: Auditor, ctx: PluginContext) -> None:
        self._ctx = ctx
        self._turns = Turns("audits", lambda scope: False)
        self._auditor = auditor

    @Operation(
        "GET",
        INVARIANTS,
        "The invariants across all events, newest count first. Only administrators get `found` of a broken one",
        parameters=({"name": "limit", "in": "query", "schema": _LIMIT},),
        responses={200: "Audits", 422: "Not a number of audits", 503: _AWAY},
    )
    async def latest(self, request: Request) -> Response:
        audits: list[dict[str, Any]] = await self._auditor.latest(request.query_as(_Query).limit)
        if not self._ctx.is_admin(request.scope):
            audits = [without_counts(each) for each in audits]
        return json_response({"audits": audits}, 200, {"cache-control": "no-store"})

    @Operation(
        "POST",
        INVARIANTS,
        "Count the invariants now. Where the demo is off, only for administrators",
        responses={200: "The audit", 429: "This address has used up its share", 503: _AWAY},
    )
    async def check(self, request: Request) -> Response:
        if self._ctx.is_admin(request.scope):
            return json_response(await self._auditor.check("request"))
        if not self._ctx.config.demo:
            raise problems.no_demo()
        async with self._turns.take(request.scope):
            fresh = [each for each in await self._auditor.latest(1) if time.time() - each["checked_at"] < FRESH_S]
            audit = fresh[0] if fresh else await self._auditor.check(VISITOR)
        return json_response(without_counts(audit))
