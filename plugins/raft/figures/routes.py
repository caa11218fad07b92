"""The figures over HTTP. A request has all of the reader's choices, so the host keeps nothing."""

from collections.abc import Callable, Sequence
from typing import Annotated, Any, Final

from pydantic import BaseModel, ConfigDict, Field

from host.api import ClientLimiter, HttpProblem, Operation, RateLimit, Request, Response, Scope, json_response
from plugins.raft.figures.logs import MOVES_MAX, ImpossibleMove, commit, partition
from plugins.raft.figures.vote import DELAY_MS_MAX, delayed_vote

PREFIX: Final = "/api/raft/figures"
RUNS_OF_A_VISITOR: Final = RateLimit(per_s=10, burst=400)
"""A run takes a few milliseconds of the event loop, and a slider asks for one per position."""


class VoteRequest(BaseModel):
    """The delay of the deciding vote."""

    model_config = ConfigDict(extra="forbid", strict=True)

    delay_ms: int = Field(ge=1, le=DELAY_MS_MAX)


class MovesRequest(BaseModel):
    """The reader's moves so far. Each answer names the next possible ones in `buttons`."""

    model_config = ConfigDict(extra="forbid", strict=True)

    moves: list[Annotated[str, Field(max_length=16)]] = Field(max_length=MOVES_MAX)


_ANSWERS: Final = {200: "What the figure shows", 422: "Not a possible choice", 429: "Too many runs (Retry-After)"}


class FigureRoutes:
    """The handlers."""

    def __init__(self, is_admin: Callable[[Scope], bool]) -> None:
        self._is_admin = is_admin
        self._runs = ClientLimiter(RUNS_OF_A_VISITOR, "runs of figures")

    @Operation("POST", f"{PREFIX}/vote", "Run an election with a delayed vote", VoteRequest, _ANSWERS)
    async def vote(self, request: Request) -> Response:
        self._count(request)
        return json_response(delayed_vote((await request.json(VoteRequest)).delay_ms))

    @Operation("POST", f"{PREFIX}/commit", "Deliver the messages of one write", MovesRequest, _ANSWERS)
    async def commit(self, request: Request) -> Response:
        return await self._play(request, commit)

    @Operation("POST", f"{PREFIX}/partition", "Cut a leader off, and write to both sides", MovesRequest, _ANSWERS)
    async def partition(self, request: Request) -> Response:
        return await self._play(request, partition)

    async def _play(self, request: Request, figure: Callable[[Sequence[str]], dict[str, Any]]) -> Response:
        self._count(request)
        try:
            return json_response(figure((await request.json(MovesRequest)).moves))
        except ImpossibleMove as error:
            raise HttpProblem(422, str(error)) from None

    def _count(self, request: Request) -> None:
        if not self._is_admin(request.scope):
            self._runs.take(request.scope)
