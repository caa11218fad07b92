"""Ada and Ben want the same seat, and take their steps in the order that the reader chose.

Each buyer is a task that runs a seller of the comparison. It pauses before and after the payment, which makes three
steps: ask for the seat, pay, and write the sale.
"""

from dataclasses import dataclass, field
from typing import Final

import trio

from host.api import ServiceUnavailable
from plugins.frontrow.core.trace import SeatRequest
from plugins.frontrow.figures.models import FigureOutcome, FigureStep, SaleMoves, Verdict, Who
from plugins.frontrow.figures.scratch import SETTINGS, STRATEGY, Scratch
from plugins.frontrow.seats.box_office import BoxOffice
from plugins.frontrow.seats.claims import BatchedClaims
from plugins.frontrow.stampede.strategies import sellers
from plugins.frontrow.stampede.strategies.sellers import BOOKED, Counter, Seller

FLUSHES_MAX: Final = 2
"""One for each buyer's hold."""
_BUYERS: Final[tuple[Who, Who]] = ("ada", "ben")
_OFFERS: Final = {
    "naive": ("read the seat", "pay", "write the sale"),
    "redis_only": ("hold the seat", "pay", "write the sale"),
    "two_layers": ("hold the seat", "pay", "claim the seat"),
}


@dataclass(slots=True, eq=False)
class _Buyer(Counter):
    """A buyer who takes one step for each call of `step`. `told` is the seller's answer."""

    steps: int = 0
    told: str = ""
    _may_go: trio.Semaphore = field(default_factory=lambda: trio.Semaphore(0))
    _has_stopped: trio.Semaphore = field(default_factory=lambda: trio.Semaphore(0))

    async def run(self, sell: Seller, request: SeatRequest) -> None:
        await self._may_go.acquire()
        self.told = await sell(self, request)
        self._has_stopped.release()

    async def step(self) -> None:
        self.steps += 1
        self._may_go.release()
        await self._has_stopped.acquire()

    async def pay(self) -> None:
        await self._pause()
        self.tally.payments += 1
        await self._pause()

    async def _pause(self) -> None:
        self._has_stopped.release()
        await self._may_go.acquire()

    @property
    def state(self) -> str:
        if self.told == BOOKED:
            return "has a ticket"
        if self.told:
            return "paid, no seat" if self.tally.payments else "turned away"
        return ("wants the seat", "may pay", "has paid")[self.steps]


async def sell(scratch: Scratch, wanted: SaleMoves) -> FigureOutcome:
    """Carry out the moves. Errors of the servers come in an exception group."""
    sale = _Sale(scratch, wanted.strategy)
    async with sale.claims.running(), trio.open_nursery() as nursery:
        for number, buyer in enumerate(sale.buyers.values()):
            nursery.start_soon(buyer.run, sale.seller, SeatRequest(number, 0, (0,)))
        for move in wanted.moves:
            if move in sale.offers():
                await (sale.flush() if move == "flush" else sale.step(move))
        nursery.cancel_scope.cancel("the reader has made no more moves")
    sold_to = await scratch.sold_to()
    verdict, summary = sale.judge(sold_to)
    return FigureOutcome(
        strategy=wanted.strategy,
        moves=list(wanted.moves),
        steps=sale.steps,
        buyers={who: buyer.state for who, buyer in sale.buyers.items()},
        redis=sale.redis,
        sold_to=sold_to,
        offers=sale.offers(),
        verdict=verdict,
        summary=summary,
    )


class _Sale:
    def __init__(self, scratch: Scratch, strategy: str) -> None:
        self._scratch = scratch
        self._strategy = strategy
        self.claims = BatchedClaims(scratch.postgres)
        self._flushes = 0
        self._meanings: dict[bytes | str | None, str] = {None: "not used" if strategy == "naive" else "no key"}
        self.redis = self._meanings[None]
        self.steps: list[FigureStep] = []
        self.buyers = {
            who: _Buyer(scratch.trial_id, STRATEGY, scratch.postgres, 0, trio.Semaphore(1)) for who in _BUYERS
        }
        self.seller: Seller = {
            "naive": sellers.naive,
            "redis_only": sellers.redis_only(scratch.holds, scratch.id),
            "two_layers": sellers.two_layers(
                BoxOffice(scratch.holds, self.claims, SETTINGS), scratch.id, (scratch.id,)
            ),
        }[strategy]

    def offers(self) -> dict[str, str]:
        labels = _OFFERS[self._strategy]
        offers: dict[str, str] = {
            who: f"{who.title()}: {labels[buyer.steps]}" for who, buyer in self.buyers.items() if not buyer.told
        }
        if offers and self.redis != self._meanings[None] and self._flushes < FLUSHES_MAX:
            offers["flush"] = "Empty Redis"
        return offers

    async def flush(self) -> None:
        self._flushes += 1
        await self._scratch.forget()
        self.redis = self._meanings[await self._scratch.redis_value()]
        self.steps.append(FigureStep(who="redis", text="Redis forgets the key"))

    async def step(self, who: Who) -> None:
        buyer, statements = self.buyers[who], self.claims.statements_total
        await buyer.step()
        if self._scratch.holds.tally.holds_missing:
            raise ServiceUnavailable("Redis grants no holds")
        has_claimed = self.claims.statements_total > statements
        meaning = f"held for {who.title()}"
        if has_claimed and buyer.told == BOOKED:
            # On public sale a background task sets this mark.
            await self._scratch.holds.mark_sold(self._scratch.id, [self._scratch.id])
            meaning = "sold"
        if self._strategy != "naive":
            # A hold's value is random. A new one can only come from this step.
            self.redis = self._meanings.setdefault(await self._scratch.redis_value(), meaning)
        self.steps.append(FigureStep(who=who, text=f"{who.title()} {self._what_happened(buyer, has_claimed)}"))

    def _what_happened(self, buyer: _Buyer, has_claimed: bool) -> str:
        if buyer.steps == 1 and self._strategy == "naive":
            return "reads: sold" if buyer.told else "reads: free"
        if buyer.steps == 1:
            return "gets no hold" if buyer.told else "gets the hold"
        if buyer.steps == 2:
            return "pays"
        if self._strategy != "two_layers":
            return "writes the sale"
        if not has_claimed:
            return "has lost the hold"
        return "claims and wins" if buyer.told == BOOKED else "claims and loses"

    def judge(self, sold_to: list[str]) -> tuple[Verdict, str]:
        if len(sold_to) > 1:
            why = (
                "Both read “free” before either had written."
                if self._strategy == "naive"
                else "Redis forgot the first hold, and Postgres was never asked to check."
            )
            return "broke", f"The seat is sold twice. {why}"
        waiting = [who.title() for who, buyer in self.buyers.items() if not buyer.told]
        under_way = [buyer for buyer in self.buyers.values() if buyer.steps and not buyer.told]
        if not self.steps:
            return "open", "The seat is free. Choose who goes first."
        if len(under_way) == 2:
            return "open", "Both buyers now believe that the seat is theirs."
        if waiting and sold_to:
            return "open", f"{sold_to[0]} owns the seat. {waiting[0]} does not know that yet."
        if waiting:
            return "open", f"Nobody owns the seat yet. {' or '.join(waiting)} can take the next step."
        loser = next(who for who, buyer in self.buyers.items() if buyer.told != BOOKED)
        if self.buyers[loser].tally.payments:
            return "holds", f"The seat is sold once, to {sold_to[0]}. {loser.title()}’s payment has to be cancelled."
        return "holds", f"The seat is sold once, to {sold_to[0]}. {loser.title()} was turned away before paying."
