"""The figures over HTTP. A request brings all moves so far, so the host keeps nothing between requests."""

from collections.abc import Awaitable, Callable
from typing import Final, TypeVar

import trio
from redis.exceptions import RedisError

from host.api import (
    Operation,
    PluginContext,
    Request,
    Response,
    ServiceError,
    ServiceUnavailable,
    Turns,
    json_response,
)
from plugins.frontrow.figures.lost_answer import claim
from plugins.frontrow.figures.models import ClaimMoves, FigureOutcome, SaleMoves
from plugins.frontrow.figures.scratch import Scratch, open_scratch
from plugins.frontrow.figures.two_buyers import sell

FIGURES: Final = "/api/frontrow/figures"
RUN_TIMEOUT_S: Final = 5.0
PLACES: Final = 4
"""Runs of one address that may wait at a time. Several readers may share an address."""
_ANSWERS: Final[dict[int, str | type[FigureOutcome]]] = {
    200: FigureOutcome,
    404: "The demo is switched off",
    422: "An unknown move, or too many",
    429: "Too many runs from your address",
    503: "Postgres or Redis is unavailable",
}
_Wanted = TypeVar("_Wanted", SaleMoves, ClaimMoves)


class FigureRoutes:
    """The handlers. One run at a time keeps all other connections of the pool free for customers."""

    def __init__(self, ctx: PluginContext, namespace: str) -> None:
        self._ctx = ctx
        self._namespace = namespace
        self._turns = Turns("runs of a figure", ctx.is_admin, places=PLACES)

    @Operation(
        "POST",
        f"{FIGURES}/sale",
        "Step two buyers through the sale of a scratch seat, for the article",
        request=SaleMoves,
        responses=_ANSWERS,
    )
    async def sale(self, request: Request) -> Response:
        return await self._run(request, sell, await request.json(SaleMoves))

    @Operation(
        "POST",
        f"{FIGURES}/claim",
        "Claim a scratch seat over a network that loses messages, for the article",
        request=ClaimMoves,
        responses=_ANSWERS,
    )
    async def claim(self, request: Request) -> Response:
        return await self._run(request, claim, await request.json(ClaimMoves))

    async def _run(
        self, request: Request, figure: Callable[[Scratch, _Wanted], Awaitable[FigureOutcome]], wanted: _Wanted
    ) -> Response:
        async with self._turns.take(request.scope):
            try:
                with trio.fail_after(RUN_TIMEOUT_S):
                    async with open_scratch(self._ctx.postgres, self._ctx.redis, self._namespace) as scratch:
                        outcome = await figure(scratch, wanted)
            except* (ServiceError, RedisError, trio.TooSlowError) as away:
                # A run is never committed, so it has had no effect.
                raise ServiceUnavailable("the figure needs Postgres and Redis, and one of them is away") from away
        return json_response(outcome)
