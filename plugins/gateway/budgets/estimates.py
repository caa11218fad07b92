"""What the open calls of a process have cost if it is killed.

Each write to the book carries these estimates. When a process has died, another one moves its last estimates into the
ledger and the budgets. There they are *unsettled* until an administrator confirms or corrects them.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, NamedTuple

import trio

from plugins.gateway.budgets.tenants import CUSTOMER, MEMBER, TEAM
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.labels import NO_LABELS, Labels
from plugins.gateway.core.usage import Usage

INTERRUPTED: Final = "(interrupted requests)"
"""Stands in the ledger for the model of an estimate."""
RENEW_S: Final = 3.0
"""How often the estimates of long calls are brought up to date. This also tells the book that the process lives."""
YOUNG_S: Final = 0.1
"""A younger call gets its estimate with a later write. Keys that send many requests send such short ones."""


class Payer(NamedTuple):
    """The accounts that an estimate charges, and its line of the ledger. The book sets the line's day and amounts."""

    tenants: Sequence[str]
    line: dict[str, Any]


class Estimate(NamedTuple):
    """The likely cost of one payer's open calls."""

    payer: Payer
    requests: int
    nano_usd: int


class Hold(NamedTuple):
    """What a dead process has likely used of its hold on an account. `team` is None if the book does not know it."""

    tenant: str
    team: str | None
    nano_usd: int


type PayerOf = Callable[[Bill], Payer | None]
"""Returns None for a bill that is not recorded."""
type _Origin = tuple[str, str | None, str, Labels]
"""A key's id, its team, the requested group, and the labels."""
type LikelyBill = Callable[[], Bill]


class OpenCalls:
    """The calls that providers work on. `wake` tells the task that writes to the book of a new one."""

    def __init__(self, wake: Callable[[], None]) -> None:
        self.payer_of: PayerOf = lambda bill: None
        self._wake = wake
        self._calls: dict[LikelyBill, tuple[_Origin, int] | float] = {}
        """The estimate of each call, or when the call began if it needs a new one."""
        self._payers: dict[_Origin, Payer | None] = {}
        self._has_changed = False
        self._renew_at = -math.inf

    def __bool__(self) -> bool:
        return bool(self._calls)

    @property
    def has_news(self) -> bool:
        """Whether the book should get new estimates."""
        return self._has_changed or (bool(self._calls) and trio.current_time() >= self._renew_at)

    def add(self, call: LikelyBill, began_s: float = -math.inf) -> None:
        """A call has begun, or its cost has changed."""
        self._calls[call] = began_s
        if not self._has_changed:
            self._has_changed = True
            self._wake()

    def discard(self, call: LikelyBill) -> None:
        """A call was billed."""
        self._calls.pop(call, None)
        self._has_changed = True

    def estimates(self) -> list[Estimate]:
        """One estimate per payer, for the next write."""
        self._has_changed = False
        now = trio.current_time()
        is_renewal = now >= self._renew_at
        if is_renewal:
            self._renew_at = now + RENEW_S
        requests = Counter[_Origin]()
        costs = Counter[_Origin]()
        for call, known in self._calls.items():
            if not isinstance(known, tuple) and now - known < YOUNG_S:
                self._has_changed = True
                continue
            origin, nano_usd = known if isinstance(known, tuple) and not is_renewal else self._estimate(call)
            if nano_usd:
                requests[origin] += 1
                costs[origin] += nano_usd
        self._payers = {origin: self._payers.get(origin) or self.payer_of(_bill_of(*origin)) for origin in costs}
        return [Estimate(payer, requests[origin], costs[origin]) for origin, payer in self._payers.items() if payer]

    def _estimate(self, call: LikelyBill) -> tuple[_Origin, int]:
        bill = call()
        known = self._calls[call] = (bill.tenant, bill.team, bill.group, bill.labels), bill.nano_usd
        return known


def with_holds(estimates: Sequence[Estimate], holds: Iterable[Hold], payer_of: PayerOf) -> list[Estimate]:
    """Add an estimate for the part of each hold that these do not cover.

    A hold also covers the requests that began after the last write. Without that part, a budget would not be exact.
    """
    covered = Counter[str]()
    for estimate in estimates:
        covered.update(dict.fromkeys(estimate.payer.tenants, estimate.nano_usd))
    added = []
    for hold in sorted(holds, key=_width):
        rest = hold.nano_usd - covered[hold.tenant]
        if rest <= 0 or (payer := payer_of(_bill_for(hold))) is None:
            continue
        # The bill names no customer, which must not make it the spend of those without a name.
        wider = (tenant for tenant in payer.tenants if not tenant.startswith(CUSTOMER))
        tenants = tuple(dict.fromkeys((hold.tenant, *wider)))
        requests = 0 if covered[hold.tenant] else 1
        added.append(Estimate(Payer(tenants, payer.line), requests, rest))
        covered.update(dict.fromkeys(tenants, rest))
    return [*estimates, *added]


def _width(hold: Hold) -> int:
    """The order of accounts in which the spend of each is a part of the next one's."""
    widths = {CUSTOMER: 0, MEMBER: 2, TEAM: 3}
    return next((width for prefix, width in widths.items() if hold.tenant.startswith(prefix)), 1)


def _bill_for(hold: Hold) -> Bill:
    """A bill of the key, or else of the team, that the hold's account belongs to."""
    if hold.tenant.startswith((TEAM, MEMBER)):
        return _bill_of("", hold.tenant.split(":")[1])
    if hold.tenant.startswith(CUSTOMER):
        return _bill_of(hold.tenant.split(":")[1], hold.team)
    return _bill_of(hold.tenant, hold.team)


def _bill_of(tenant: str, team: str | None, group: str = "", labels: Labels = NO_LABELS) -> Bill:
    return Bill(tenant, INTERRUPTED, Usage(), 0, team, group=group, labels=labels)
