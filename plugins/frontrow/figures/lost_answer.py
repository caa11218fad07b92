"""Ada claims a seat over a network that loses what the reader chose, and tries again until she has an answer."""

import uuid
from typing import Final

from host.api import OutcomeUnknown, Postgres, ServiceUnavailable
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.figures.models import ClaimMove, ClaimMoves, FigureOutcome, FigureStep, Verdict, Who
from plugins.frontrow.figures.scratch import SETTINGS, Scratch
from plugins.frontrow.seats.box_office import BOOKED, SOLD, UNKNOWN, BoxOffice, new_nonce
from plugins.frontrow.seats.claims import BatchedClaims, Claim, Claimed

LOSSES_MAX: Final = 3
_STATES: Final = {"": "wants the seat", BOOKED: "told “booked”", SOLD: "told “sold out”", UNKNOWN: "has no answer"}
_LOSSES: Final = {"request_lost": "Lose the claim", "answer_lost": "Lose the answer"}


class _Network(BatchedClaims):
    """Stands between the box office and Postgres. The box office sees the same error for either loss."""

    def __init__(self, postgres: Postgres, move: ClaimMove) -> None:
        super().__init__(postgres)
        self._move = move
        self.result = ""
        """What became of the claim, if it has reached Postgres."""

    async def claim(self, claim: Claim, *, is_repeated: bool = False) -> Claimed:
        if self._move != "request_lost":
            verdict = await super().claim(claim, is_repeated=is_repeated)
            self.result = ("wins" if verdict == "won" else "loses") if self.batcher.statements else "finds her booking"
            if self._move != "answer_lost":
                return verdict
        raise OutcomeUnknown("the reader cut the connection")


async def claim(scratch: Scratch, wanted: ClaimMoves) -> FigureOutcome:
    """Carry out the moves. The buyers have no holds, as when Redis is away, so that Postgres alone decides."""
    told: dict[Who, str] = {"ada": "", "ben": ""}
    steps: list[FigureStep] = []
    first_id, losses = str(uuid.uuid4()), 0
    for move in wanted.moves:
        if move not in _offers(told, losses):
            continue
        who: Who = "ben" if move == "ben" else "ada"
        keeps_id = who == "ada" and wanted.strategy == "same_id"
        network = _Network(scratch.postgres, move)
        office = BoxOffice(scratch.holds, network, SETTINGS)
        async with network.running():
            told[who] = await office.book(
                Hold(scratch.id, (scratch.id,), new_nonce()),
                f"buyer-{int(who == 'ben')}",
                first_id if keeps_id else str(uuid.uuid4()),
                had_hold=False,
                is_repeated=keeps_id and losses > 0,
            )
        if told[who] not in ((UNKNOWN,) if move in _LOSSES else (BOOKED, SOLD)):
            raise ServiceUnavailable("Postgres did not answer")
        number = 1 if keeps_id else losses + 1
        steps += _steps(who, "Ben claims" if who == "ben" else f"Ada claims, id {number}", network.result, told[who])
        losses += move in _LOSSES
    sold_to = await scratch.sold_to()
    verdict, summary = _judge(told, sold_to)
    return FigureOutcome(
        strategy=wanted.strategy,
        moves=list(wanted.moves),
        steps=steps,
        buyers={who: _STATES[answer] for who, answer in told.items()},
        redis="not used",
        sold_to=sold_to,
        offers=_offers(told, losses),
        verdict=verdict,
        summary=summary,
    )


def _offers(told: dict[Who, str], losses: int) -> dict[str, str]:
    offers = {} if told["ben"] else {"ben": "Ben: claim"}
    if told["ada"] in ("", UNKNOWN):
        offers["answered"] = "Ada: claim again" if losses else "Ada: claim"
        if losses < LOSSES_MAX:
            offers |= _LOSSES
    return offers


def _steps(who: Who, words: str, result: str, told: str) -> list[FigureStep]:
    if not result:
        return [FigureStep(who=who, text=words), FigureStep(who="network", text="The claim is lost")]
    sent = FigureStep(who=who, text=f"{words}: {result}")
    if told == UNKNOWN:
        return [sent, FigureStep(who="network", text="The answer is lost")]
    return [sent]


def _judge(told: dict[Who, str], sold_to: list[str]) -> tuple[Verdict, str]:
    owns = "Ada" in sold_to
    if told["ada"] == UNKNOWN:
        fact = "Ada owns the seat, but cannot know it." if owns else "Ada has no seat, but cannot know that."
        return "open", f"{fact} A lost claim and a lost answer look the same to her."
    if not told["ada"]:
        return "open", "Ada has not claimed yet. Send her claim, or let the network lose something."
    if owns and told["ada"] != BOOKED:
        return "broke", "Ada owns the seat, but was told “sold out”. Her retry lost against her own first claim."
    return "holds", f"Ada’s answer is true: the seat belongs to {sold_to[0]}."
