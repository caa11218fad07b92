"""One process's share of an account: what it holds in the book, and how much of that is in use. No I/O."""

import math
from dataclasses import dataclass
from typing import Final, Protocol

from plugins.gateway.budgets.books import Claim, Grant
from plugins.gateway.budgets.periods import period_of, start_of
from plugins.gateway.budgets.tenants import CUSTOMER
from plugins.gateway.core.limits import Spending

AMOUNT_MAX: Final = 2**61
"""Higher limits count as this one, so that sums fit into 64 bits."""
BUSY_REQUESTS: Final = 4
"""With so many reservations in one tick, a process holds spare money, so that requests need not wait for the book."""
SPARE_PARTS: Final = 4
"""Spare money is at most this part of what is left, so that other processes find room."""
_ADVANCE_PARTS: Final = 8
"""An advance is at most this part of what is left."""
_ADVANCE_TICKS: Final = 300
"""An advance goes back after so many ticks without a request."""


class Account(Protocol):
    """A key, a team, a member of a team, or a customer of a key."""

    tenant: str
    team_name: str
    spending: Spending
    budget_period: str
    parallel_requests_max: int | None

    @property
    def who(self) -> str:
        """How a refusal names it."""

    @property
    def uncounted_customer(self) -> tuple[str, str] | None:
        """A key's id and a customer's name, until the book has counted what that customer spent without a budget."""


@dataclass(slots=True)
class Quota:
    """Money or parallel requests. `room` and `held` are the book's last word, less what was written since."""

    room: int
    held: int = 0
    used: int = 0
    peak: int = 0
    """The highest `used` in this tick."""
    earlier_peak: int = 0
    planned: int = 0
    """What waiting requests would add to `used`."""
    recorded: float = math.inf
    """Where the advance begins in the hold. One request may go beyond this before the book has recorded it."""

    def fits(self, amount: int) -> bool:
        """Whether so much can be used without asking the book."""
        return self.used < self.room and self.used + amount <= self.held and self.used <= self.recorded

    def has_room(self, amount: int) -> bool:
        """Whether the book is likely to grant so much, after what is planned."""
        return not amount or self.used + self.planned < self.room

    def take(self, amount: int) -> None:
        """Use so much."""
        self.used += amount
        if self.used > self.peak:
            self.peak = self.used

    def claim(self, *, is_busy: bool, advance: int = 0) -> tuple[int, int]:
        """What to keep and what to ask for. From now on no more is used than is kept, since the rest goes back."""
        wanted = self.used + self.planned + advance
        if is_busy:
            wanted += max(0, min(2 * max(self.peak, self.earlier_peak) - wanted, (self.room - wanted) // SPARE_PARTS))
        self.held = max(self.used, min(self.held, wanted))
        return self.held, wanted


class Share:
    """`money.used` is the open reservations plus `unwritten`, the bills that are in no batch yet.

    A share that is not busy holds an `advance`: money for its next request, which then need not wait for the book.
    An unused advance does not count after a kill, so the book must hear at once of a request that uses it.

    A key can have a million customers. So a customer's share takes no advance, and is claimed only when it changes.
    """

    def __init__(self, account: Account) -> None:
        self.account = account
        self._is_customer = account.tenant.startswith(CUSTOMER)
        self._is_answered = False
        """Whether the book has answered the last claim, and has no waiting request of this share."""
        self.money = Quota(0)
        self.requests = Quota(0)
        self.unwritten = 0
        self.reservations = self.waiters = 0
        self.awaited = 0
        """The nano-dollars that the waiters have asked for."""
        self.last = 0
        self.unlikely = 0
        """The part of the open and the planned reservations that a kill would not have cost."""
        self.former_team: str | None = None
        """The team that its key has left, while a request from that time is still open."""
        self.waited_s = 0.0
        self.count = self.earlier_count = 0
        self.advance = self._quiet_ticks = 0
        self._recording: float = math.inf
        self.renew_at = -math.inf
        self.follow(account)

    @property
    def is_busy(self) -> bool:
        return self.earlier_count >= BUSY_REQUESTS or self.count >= BUSY_REQUESTS

    @property
    def is_idle(self) -> bool:
        """Whether it holds nothing and nobody needs it."""
        return not (self.reservations or self.waiters or self.money.held or self.requests.held or self.unwritten)

    @property
    def is_resting(self) -> bool:
        """Whether it holds only its advance, or a customer's open requests, and the book knows that."""
        if self._is_customer:
            return self._is_answered and not (self.waiters or self.has_surplus)
        return bool(self.advance) and not (self.reservations or self.waiters or self.has_surplus)

    @property
    def can_be_dropped(self) -> bool:
        """Whether it is a customer's, and neither the book nor a request has anything to do with it."""
        is_unused = self._is_customer and self.is_idle and not (self.count or self.is_busy)
        return is_unused and self._is_answered and self.renew_at > -math.inf

    @property
    def has_surplus(self) -> bool:
        """Whether it holds more than it uses, or has bills or a use of its advance to write."""
        if self.advance:
            return bool(self.unwritten) or self.money.recorded != self.money.used
        return bool(self.unwritten) or self.money.held > self.money.used or self.requests.held > self.requests.used

    def follow(self, account: Account) -> None:
        """Go by this account's limits. Until the book answers, the room is a guess and nothing spare is used."""
        self.account = account
        self._is_answered = False
        spent = account.spending.spent(period_of(account.budget_period))
        self.money.room = (account.spending.budget_nano_usd or 0) - spent + self.unwritten
        self.requests.room = account.parallel_requests_max or 0
        self.money.held = min(self.money.held, self.money.used)
        self.requests.held = min(self.requests.held, self.requests.used)
        self.advance = 0

    def expect(self, nano_usd: int) -> None:
        """Hold an advance for a request of twice this cost, if the budget has ample room.

        An account with a parallel limit gets none, because an idle process must not hold one of its few places.
        """
        takes_advances = not (self._is_customer or self.account.parallel_requests_max)
        if takes_advances and 2 * nano_usd * _ADVANCE_PARTS <= self.money.room:
            self.advance = max(self.advance, 2 * nano_usd)

    def bill(self, nano_usd: int) -> None:
        """Money was spent."""
        self.unwritten += nano_usd
        self.money.used += nano_usd

    def hand_over_bills(self) -> None:
        """The unwritten bills go into a batch, which turns that much of the hold into spend."""
        money, written, self.unwritten = self.money, self.unwritten, 0
        money.used -= written
        money.held = max(0, money.held - written)
        money.room -= written
        money.recorded -= written
        if written:
            self.renew_at = -math.inf

    def tick(self) -> None:
        """Begin the next tick."""
        self._quiet_ticks = 0 if self.count or self.reservations else self._quiet_ticks + 1
        if self._quiet_ticks >= _ADVANCE_TICKS:
            self.advance = 0
        self.earlier_count, self.count = self.count, 0
        for quota in (self.money, self.requests):
            quota.earlier_peak, quota.peak = quota.peak, quota.used

    def claim(self) -> Claim:
        """What to ask of the book."""
        account, kind = self.account, self.account.budget_period
        self._is_answered = False
        period = period_of(kind)
        budget = min(account.spending.budget_nano_usd or 0, AMOUNT_MAX)
        advance = 0 if self.is_busy else self.advance
        money = self.money.claim(is_busy=self.is_busy, advance=advance)
        requests = self.requests.claim(is_busy=self.is_busy)
        self._recording = money[1] - advance if advance else math.inf
        self.money.recorded = min(self.money.recorded, self._recording)
        requests_max, since = account.parallel_requests_max or 0, start_of(kind, period)
        team = account.team_name if self.former_team is None else self.former_team
        rest = (self.waited_s, max(0, money[1] - advance - self.unlikely))
        claim = Claim(account.tenant, kind, period, since, budget, *money, self.last, requests_max, *requests, *rest)
        return claim._replace(team=team, customer=account.uncounted_customer)

    def accept(self, grant: Grant) -> None:
        """Go by the book's answer."""
        self.money.room, self.money.held = grant.room, grant.held
        self.requests.room, self.requests.held = grant.request_room, grant.held_requests
        self.money.recorded = self._recording
        self._is_answered = not self.waited_s
        if self.advance * _ADVANCE_PARTS > grant.room - self.money.used:
            self.advance = 0
