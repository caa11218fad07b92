"""What the reader chose in a figure, and what came of it."""

from typing import Final, Literal

from pydantic import BaseModel, Field

from plugins.frontrow.models import StrictBody

MOVES_MAX: Final = 32
"""A run has eight moves at most. Quick double clicks add some that have no effect."""

Who = Literal["ada", "ben"]
SaleMove = Literal["ada", "ben", "flush"]
ClaimMove = Literal["answered", "request_lost", "answer_lost", "ben"]
Verdict = Literal["open", "holds", "broke"]


class SaleMoves(StrictBody):
    """A buyer's name lets that buyer take the next step, if one is left. `flush` makes Redis forget the seat."""

    strategy: Literal["naive", "redis_only", "two_layers"]
    moves: list[SaleMove] = Field(max_length=MOVES_MAX)


class ClaimMoves(StrictBody):
    """What the network does to each of Ada's claims, and when Ben claims. `strategy` is the booking id of a retry."""

    strategy: Literal["new_id", "same_id"]
    moves: list[ClaimMove] = Field(max_length=MOVES_MAX)


class FigureStep(BaseModel):
    """A move that had an effect."""

    who: Who | Literal["network", "redis"]
    text: str


class FigureOutcome(BaseModel):
    """The state after the last move. `redis` and `sold_to` are read from the servers."""

    strategy: str
    moves: list[str]
    steps: list[FigureStep]
    buyers: dict[Who, str] = Field(description="What each buyer knows.")
    redis: str
    sold_to: list[str]
    offers: dict[str, str] = Field(description="The moves that are possible now, with the label of each.")
    verdict: Verdict
    summary: str
