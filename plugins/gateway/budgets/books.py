"""A book records what each account has spent, and what each process holds of its budget.

A process spends only what it holds. A book grants a hold only while spend and all holds together stay within the
budget, plus one request. `estimates` says what becomes of the holds of a killed process.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple, Protocol

from plugins.gateway.budgets.estimates import Estimate
from plugins.gateway.budgets.ledger import Ledger, Line
from plugins.gateway.budgets.periods import SECONDS_A_DAY
from plugins.gateway.budgets.results import Result

ALIVE_S: Final = 15.0
"""A process that has not written to the book for this long counts as killed, until it writes again."""


class Spend(NamedTuple):
    """Nano-dollars: `spent` by account and kind of the present period, and `unsettled` by account, of all time."""

    spent: Mapping[tuple[str, str], int]
    unsettled: Mapping[str, int]


type Place = tuple[str, str, int]
"""An account, a kind of period, and a period's number."""


class Charge(NamedTuple):
    """Nano-dollars to add to an account's spend in one period."""

    tenant: str
    kind: str
    period: int
    nano_usd: int


@dataclass(frozen=True, slots=True)
class Batch:
    """What a process has billed since its last batch. It is sent until a book answers, and written once."""

    number: int
    lines: Sequence[Line]
    charges: Sequence[Charge]
    estimates: Sequence[Estimate] = ()
    """These replace the estimates of the last batch."""
    results: Sequence[Result] = ()


class Claim(NamedTuple):
    """What a process asks to hold of an account, in nano-dollars and in parallel requests.

    It gets `kept` in any case, because it holds that already, and `wanted` if there is room. The hold may exceed the
    room by `last`, the cost of one request. `since` is the period's start in Unix seconds. A limit of 0 is none.
    `waited_s` is how long its oldest starving request has waited, or 0. While another process has an older one, the
    book grants no room. `likely` is the most that stays of the hold if the process is killed.
    `team` is the team whose requests a key's hold covers. With `customer`, a key's id and a customer's name, the book
    first raises the account's spend to what the ledger has for that customer in the period.
    """

    tenant: str
    kind: str
    period: int
    since: float
    budget: int
    kept: int
    wanted: int
    last: int
    requests_max: int
    kept_requests: int
    wanted_requests: int
    waited_s: float
    likely: int = 2**61
    team: str = ""
    customer: tuple[str, str] | None = None


class Grant(NamedTuple):
    """A book's answer to a claim. `room` is the budget less the spend and the holds of all other processes."""

    spent: int
    room: int
    held: int
    request_room: int
    held_requests: int


class Book(Protocol):
    """Where spend and holds are recorded."""

    async def settle(self, batch: Batch, claims: Sequence[Claim]) -> Sequence[Grant]:
        """Write the batch and answer each claim, in one step. If the batch was written before, the answer may be empty.

        Raises:
            ServiceUnavailable, OutcomeUnknown: send the same batch again.
        """

    async def read_spent(self, places: Sequence[Place]) -> Mapping[Place, int]:
        """The nano-dollars that these accounts have spent in these periods. It may leave out those with none."""

    async def forget(self, tenant: str) -> None:
        """Delete an account's spend."""


def _grant_alone(claim: Claim, spent: int) -> Grant:
    """The answer to a claim when no other process holds anything."""
    room = max(0, claim.budget - spent)
    held = max(claim.kept, min(claim.wanted, room + claim.last)) if room else claim.kept
    held_requests = max(claim.kept_requests, min(claim.wanted_requests, claim.requests_max))
    return Grant(spent, room, held, claim.requests_max, held_requests)


class MemoryBook:
    """The book of one process that has no storage. It keeps the present periods and the last ones."""

    def __init__(self, ledger: Ledger | None = None) -> None:
        self._ledger = ledger
        self._periods: dict[tuple[str, int], Counter[str]] = {}
        self._written = 0

    async def settle(self, batch: Batch, claims: Sequence[Claim]) -> Sequence[Grant]:
        for charge in batch.charges if batch.number > self._written else ():
            self._spent_in(charge.kind, charge.period)[charge.tenant] += charge.nano_usd
        self._written = batch.number
        return [_grant_alone(claim, self._spend_of(claim)) for claim in claims]

    def _spend_of(self, claim: Claim) -> int:
        spent = self._spent_in(claim.kind, claim.period)
        if claim.customer is not None and self._ledger is not None:
            earlier = self._ledger.spent_by_customer(*claim.customer, int(claim.since // SECONDS_A_DAY))
            if earlier > spent[claim.tenant]:
                spent[claim.tenant] = earlier
        return spent[claim.tenant]

    def _spent_in(self, kind: str, period: int) -> Counter[str]:
        if (kind, period) not in self._periods:
            for past in [each for each in self._periods if each[0] == kind and each[1] < period - 1]:
                del self._periods[past]
            self._periods[kind, period] = Counter()
        return self._periods[kind, period]

    async def read_spent(self, places: Sequence[Place]) -> Mapping[Place, int]:
        return {(tenant, kind, period): self._spent_in(kind, period)[tenant] for tenant, kind, period in places}

    async def forget(self, tenant: str) -> None:
        for spent in self._periods.values():
            del spent[tenant]
