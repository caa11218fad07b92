"""Comparisons of strategies over HTTP: start one, follow it as each strategy ends, read earlier ones."""

import secrets
from collections.abc import Awaitable, Callable
from typing import Any, Final

import trio
from pydantic import BaseModel, ConfigDict, Field

from host.api import (
    EventStream,
    HttpProblem,
    Operation,
    Request,
    Response,
    Scope,
    ServiceUnavailable,
    json_response,
)
from plugins.frontrow.core.arrivals import SEED_MAX
from plugins.frontrow.stampede.models import ComparisonAnswer, ComparisonRequest
from plugins.frontrow.stampede.strategies.comparison import Comparisons, LiveComparison, Terms

COMPARISONS: Final = "/api/frontrow/comparisons"
_AWAY: Final = "The database is unavailable"
_NONE: Final = "No such comparison, or it is older than those that are kept"
_LIMIT: Final = {"type": "integer", "minimum": 1, "maximum": 50, "default": 5}


Start = Callable[[Scope, ComparisonRequest, Terms], Awaitable[LiveComparison]]
"""Starts the comparison of a request, within its sender's share."""


class _Query(BaseModel):
    model_config = ConfigDict(extra="forbid")

    limit: int = Field(5, ge=1, le=50)


def terms_of(wanted: ComparisonRequest) -> Terms:
    """The parameters of a comparison. The seed is random unless one is given."""
    seed = secrets.randbelow(SEED_MAX + 1) if wanted.seed is None else wanted.seed
    return Terms(seed, wanted.buyers, wanted.seats, wanted.party, wanted.payment_ms, wanted.spread_ms)


class ComparisonRoutes:
    """The handlers."""

    def __init__(self, comparisons: Comparisons, draining: trio.Event, start: Start | None = None) -> None:
        self._start = start or (lambda scope, wanted, terms: comparisons.start(terms))
        self._comparisons = comparisons
        self._draining = draining

    @Operation(
        "POST",
        COMPARISONS,
        "Start a comparison of all strategies on one trace; its event stream reports the results",
        request=ComparisonRequest,
        responses={
            202: ComparisonAnswer,
            403: "Type “too-large”: this size needs the admin token",
            422: "Not a comparison that this host runs",
            429: "Another comparison is under way, or this address has used up its share",
            503: _AWAY,
        },
    )
    async def compare(self, request: Request) -> Response:
        wanted = await request.json(ComparisonRequest)
        live = await self._start(request.scope, wanted, terms_of(wanted))
        return json_response(live.document, 202, {"Location": f"{COMPARISONS}/{live.document['comparison_id']}"})

    @Operation(
        "GET",
        COMPARISONS,
        "Earlier comparisons, the newest first",
        parameters=({"name": "limit", "in": "query", "schema": _LIMIT},),
        responses={200: "Comparisons", 422: "Not a number of comparisons", 503: _AWAY},
    )
    async def latest(self, request: Request) -> Response:
        return json_response({"comparisons": await self._comparisons.latest(request.query_as(_Query).limit)})

    @Operation(
        "GET",
        f"{COMPARISONS}/{{comparison_id}}",
        "A comparison",
        responses={200: ComparisonAnswer, 404: _NONE, 503: _AWAY},
    )
    async def comparison(self, request: Request) -> Response:
        return json_response(await self._find(request.params["comparison_id"]))

    @Operation(
        "GET",
        f"{COMPARISONS}/{{comparison_id}}/events",
        "A comparison's progress: an event “comparison” after each strategy, the last when it is over",
        responses={200: "text/event-stream", 404: _NONE, 503: _AWAY},
    )
    async def events(self, request: Request) -> None:
        document = await self._find(request.params["comparison_id"])
        live = self._comparisons.live
        async with EventStream(request.scope, request.receive, request.send, self._draining) as stream:
            if live is not None and live.document is document:
                # Report after each strategy until it is over.
                while not live.is_over:
                    changed = live.changed
                    await stream.send(live.document, event="comparison")
                    await changed.wait()
            await stream.send(document, event="comparison")

    async def _find(self, comparison_id: str) -> dict[str, Any]:
        document = await self._comparisons.find(comparison_id)
        if document is None:
            raise HttpProblem(404, f"there is no comparison {comparison_id[:40]!r}, or it is older than those kept")
        return document

    async def newest(self) -> dict[str, Any] | None:
        """The newest comparison, shown before the page's script runs. None if there is none, or no database."""
        try:
            found = await self._comparisons.latest(1)
        except ServiceUnavailable:
            return None
        return found[0] if found else None
