"""Reserves a request's cost before it goes out, and settles it afterwards.

A request reserves the most that it can cost, out of what this process holds in the book. If the hold is too small, the
request waits while one task asks the book for more. That task also writes the bills and gives back what is not needed.
"""

import math
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

import structlog
import trio

from host.api import OutcomeUnknown, ServiceError
from plugins.gateway.budgets.books import ALIVE_S, Batch, Book, Charge, Claim, Grant, Spend
from plugins.gateway.budgets.estimates import OpenCalls
from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.budgets.periods import KINDS, period_of
from plugins.gateway.budgets.refusals import check_budgets, limits_unavailable, refusal, revoked
from plugins.gateway.budgets.results import Result, Results
from plugins.gateway.budgets.shares import Account, Share
from plugins.gateway.core.errors import ApiError

TICK_S: Final = 0.2
"""How often a busy process writes its bills, and how often waiting requests ask for room."""
RENEW_S: Final = ALIVE_S / 5
BOOK_TIMEOUT_S: Final = 10.0
_READ_TIMEOUT_S: Final = 2.0
RETRY_AFTER_MS: Final = 2000
WAITERS_MAX: Final = 1024
"""Requests of one account that wait in one process."""
ROUGH_SHARE: Final = 0.03
"""Rough bounds will do while a process reserves at most this share of what an account has left."""
STARVING_S: Final = 1.0
"""When a request has waited so long, other processes give freed room back instead of using it again."""
_RECORD_S: Final = 0.005
"""The book hears of a request on an advance after this time, in which the request or its answer goes out."""
_ADVANCES_MAX: Final = 256
"""A process with more shares takes no new advance, because it must renew each one."""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


@dataclass(slots=True, eq=False)
class Reservation:
    """Nano-dollars and parallel requests, of each share.

    `likely` returns what the work has cost if the process is killed now. Without it, that is all of the reservation.
    `estimated` has the open reservations with a `likely`. `team` is the team of `key` when the request began.
    """

    parts: list[tuple[Share, int, int]]
    wake: Callable[[], None]
    likely: Callable[[], int] | None = None
    estimated: "set[Reservation] | None" = None
    wake_soon: Callable[[], None] = lambda: None
    key: str = ""
    team: str = ""

    def try_to_take(self) -> bool:
        """Set it aside if the shares hold enough, without asking the book."""
        for share, nano_usd, requests in self.parts:
            if (nano_usd and not share.money.fits(nano_usd)) or (requests and not share.requests.fits(requests)):
                return False
        for share, nano_usd, requests in self.parts:
            share.money.take(nano_usd)
            if requests:
                share.requests.take(requests)
            share.reservations += 1
            share.count += 1
            if share.money.used > share.money.recorded:
                self.wake_soon()
        if self.estimated is not None:
            self.estimated.add(self)
        return True

    def note_unlikely(self) -> None:
        """Tell the shares how much of it a kill would not have cost."""
        if self.likely is not None and self.estimated is not None:
            likely = self.likely()
            for share, nano_usd, _ in self.parts:
                share.unlikely += max(0, nano_usd - likely)

    def note_team(self) -> None:
        """Tell the key's share if the key has left the team that pays for this request."""
        for share, _, _ in self.parts:
            if share.account.tenant == self.key and share.account.team_name != self.team:
                share.former_team = self.team

    def release(self) -> None:
        """Give it back, after the request's cost is billed. Does nothing the second time."""
        parts, self.parts, self.likely = self.parts, [], None
        if self.estimated is not None:
            self.estimated.discard(self)
        for share, nano_usd, requests in parts:
            share.money.used -= nano_usd
            share.requests.used -= requests
            share.reservations -= 1
            if share.waiters or not share.is_busy:
                (self.wake_soon if share.advance and not share.waiters else self.wake)()


@dataclass(slots=True, eq=False)
class _Waiter:
    reservation: Reservation
    asked: tuple[int, int]
    """Nano-dollars and parallel requests."""
    began_s: float
    deadline_s: float
    done: trio.Event = field(default_factory=trio.Event)
    error: ApiError | None = None
    blocker: Share | None = None
    """The share that last had no room for it."""


class Budgets:
    """The budgets and parallel limits of all accounts in one process. `run` must be running.

    `wait_s` is how long a request waits for others to end. `account_named` finds an account as it is now, or None.
    """

    def __init__(
        self, book: Book, ledger: Ledger, account_named: Callable[[str], Account | None] | None = None
    ) -> None:
        self._account_named = account_named
        self.refusal_of: Callable[[str], ApiError] = lambda tenant: revoked()
        """The error for a waiting request whose account `account_named` no longer finds."""
        self.wait_s = 0.0
        self.unavailable_count = 0
        self.open_calls = OpenCalls(self.expect_lines)
        self.results = Results()
        self._book = book
        self._ledger = ledger
        self._shares: dict[str, Share] = {}
        self._waiters: dict[_Waiter, None] = {}
        self._estimated: set[Reservation] = set()
        self._charges: Counter[str] = Counter()
        self._kinds: dict[str, set[str]] = {}
        """The kinds of periods to charge, for the accounts in `_charges` that do not need all."""
        self._served = trio.Event()
        self._batch: Batch | None = None
        self._batch_count = 0
        self._settling = trio.Lock()
        self._woken = trio.Event()
        self._needed = trio.Event()
        self._pause = trio.CancelScope()
        self._wake_at = math.inf
        self._is_book_away = False

    @property
    def waiting_count(self) -> int:
        """The requests that wait for room."""
        return len(self._waiters)

    async def reserve(
        self,
        accounts: Sequence[Account],
        nano_usd: int,
        requests: int = 1,
        *,
        wait_s: float | None = None,
        is_optional: bool = False,
        likely: Callable[[], int] | None = None,
        closer: Callable[[], int] | None = None,
    ) -> Reservation:
        """Set money and parallel requests aside, of every account. An optional reservation must leave half of the room.

        `closer` returns a lower amount, which takes time to find. It is called only when money is short.

        Raises:
            ApiError: 429, a budget is used up, or there was no room within `wait_s`; 503, the book is away; 401, the
                key ended during the wait.
        """
        if nano_usd:
            check_budgets(accounts)
            if closer is not None and self._is_short(accounts, nano_usd):
                nano_usd = closer()
        parts, is_first = [], True
        for account in accounts:
            money, places = _limited(account, nano_usd, requests)
            if not money and not places:
                continue
            share = self._share(account)
            parts.append((share, money, places))
            is_first = is_first and not share.waiters
            is_crowded = is_optional and money and 2 * (share.money.used + money) > share.money.room
            if is_crowded or share.waiters >= WAITERS_MAX:
                raise refusal(account, "reserved" if money else "parallel", RETRY_AFTER_MS)
            if 2 * money > share.advance and likely and len(self._shares) <= _ADVANCES_MAX:
                share.expect(money)
        estimated = self._estimated if likely and nano_usd else None
        reservation = Reservation(parts, self._wake, likely, estimated, self._wake_soon)
        if accounts:
            reservation.key = accounts[0].tenant
            reservation.team = accounts[0].team_name
        if is_first and reservation.try_to_take():
            return reservation
        now = trio.current_time()
        waiter = _Waiter(reservation, (nano_usd, requests), now, now + (self.wait_s if wait_s is None else wait_s))
        self._waiters[waiter] = None
        for share, _, _ in parts:
            share.waiters += 1
            share.awaited += nano_usd
        self._wake()
        try:
            await waiter.done.wait()
        except BaseException:
            if not waiter.done.is_set():
                self._end_wait(waiter)
            elif waiter.error is None:
                reservation.release()
            raise
        if waiter.error is not None:
            raise waiter.error
        return reservation

    def _is_short(self, accounts: Sequence[Account], nano_usd: int) -> bool:
        for account in accounts:
            if account.spending.budget_nano_usd is not None:
                share = self._share(account)
                if share.money.used + share.awaited + nano_usd > share.money.room * ROUGH_SHARE:
                    return True
        return False

    def bill(self, tenant: str, nano_usd: int, kind: str = "") -> None:
        """An account has spent so much. The book needs to count it only for this kind of period, by default for all."""
        if kind:
            # Postgres derives a week from its days.
            self._kinds.setdefault(tenant, set()).update((kind, "day") if kind == "week" else (kind,))
        self._charges[tenant] += nano_usd
        self._needed.set()
        if (share := self._shares.get(tenant)) is not None:
            share.bill(nano_usd)

    def expect_lines(self) -> None:
        """There are new lines or estimates, which `run` writes with the next bills."""
        self._needed.set()

    async def save(self, result: Result) -> None:
        """Save a result together with its bills, however long the book is away. See `Results.expecting`."""
        saved = self.results.add(result)
        self._wake()
        await saved.wait()

    async def update_spend(
        self, read: Callable[[], Awaitable[Spend]], accounts: Callable[[], Sequence[Account]]
    ) -> None:
        """Set the spend of all accounts to what `read` finds in the book, plus what this process has not written."""
        async with self._settling:
            if self._batch is not None:
                await self._settle()
            spend = await read()
        for account in accounts():
            kind, tenant = account.budget_period, account.tenant
            account.spending.set(period_of(kind), spend.spent.get((tenant, kind), 0) + self._charges[tenant])
            account.spending.unsettled_nano_usd = spend.unsettled.get(tenant, 0)

    async def read_spend(self, accounts: Sequence[Account]) -> None:
        """Have `run` bring the spend of these accounts up to date. While the book is away, they keep what they have."""
        for account in accounts:
            self._share(account).renew_at = -math.inf
        self._wake()
        if not self._is_book_away:
            with trio.move_on_after(_READ_TIMEOUT_S):
                await self._served.wait()

    async def flush(self, *accounts: Account) -> None:
        """Write all bills, and bring the spend of these accounts up to date.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the book is away; the bills are kept.
        """
        async with self._settling:
            if self._batch is not None:
                await self._settle()
            while self._ledger.has_backlog:
                await self._settle()
            for account in accounts:
                self._share(account).renew_at = -math.inf
            if accounts or self._has_unwritten():
                await self._settle()

    async def close(self) -> None:
        """Write all bills and give back all that is not in use. Raises like `flush`."""
        for share in self._shares.values():
            share.count = share.earlier_count = share.advance = 0
        await self.flush(*[share.account for share in self._shares.values()])

    async def run(self) -> None:
        """Serve the waiting requests and write to the book, until cancelled."""
        tick_at = trio.current_time()
        while True:
            if not (self._shares or self.open_calls or self._woken.is_set() or self._has_news()):
                self._needed = trio.Event()
                await self._needed.wait()
                tick_at = trio.current_time() + TICK_S
            has_work = self._shares or self._charges or self._batch is not None
            until_s = min(self._wake_at, tick_at if has_work else trio.current_time() + TICK_S)
            with trio.move_on_at(until_s) as self._pause:
                await self._woken.wait()
            is_woken, self._woken = self._woken.is_set(), trio.Event()
            now = trio.current_time()
            if now >= tick_at:
                tick_at = now + TICK_S
                for share in self._shares.values():
                    share.tick()
            is_due = now >= self._wake_at or any(now >= share.renew_at for share in self._shares.values())
            if is_woken or is_due or self._has_news():
                self._wake_at = math.inf
                served, self._served = self._served, trio.Event()
                await self._serve()
                served.set()

    def _has_news(self) -> bool:
        if self._batch is not None or self._waiters or self._has_unwritten():
            return True
        return any(share.has_surplus for share in self._shares.values())

    def _has_unwritten(self) -> bool:
        return bool(self._charges or self._ledger.has_unwritten or self.results or self.open_calls.has_news)

    def _follow_changes(self) -> None:
        """Apply changed limits to advances and waiting requests, and refuse the requests whose key has ended."""
        if self._account_named is None:
            return
        affected = (share for share in self._shares.values() if share.waiters or share.advance)
        current = {share: self._account_named(share.account.tenant) for share in affected}
        for share, account in current.items():
            if account is not share.account:
                share.follow(account or share.account)
        for waiter in list(self._waiters):
            parts = waiter.reservation.parts
            for index, (share, _, _) in enumerate(parts):
                if (account := current[share]) is None:
                    self._end_wait(waiter, self.refusal_of(share.account.tenant))
                else:
                    parts[index] = (self._share(account), *_limited(account, *waiter.asked))

    async def _serve(self) -> None:
        self._follow_changes()
        self._admit()
        asked = list(self._waiters)
        try:
            async with self._settling:
                await self._settle()
        except ServiceError as error:
            if not self._is_book_away:
                log.warning("spend could not be written; it is kept in memory", reason=str(error))
            self._is_book_away = True
            for share in self._shares.values():
                if share.advance and not share.is_busy:
                    # The book frees the advance of a process that it does not hear from.
                    share.follow(share.account)
            self.unavailable_count += len(asked)
            self._clear_plans()
            for waiter in asked:
                # One that waits for other requests does not need the book yet.
                if _blocker(waiter.reservation.parts) is None or trio.current_time() >= waiter.deadline_s:
                    self._end_wait(waiter, limits_unavailable())
            await trio.sleep(TICK_S)
            return
        self._is_book_away = False
        self._admit()
        self._refuse(asked)

    async def _settle(self) -> None:
        """Send one batch with the claims of all shares."""
        if self._batch is None:
            await self.results.wait_for_pairs()
            self._batch = self._next_batch()
        shares, claims = self._claims()
        grants: Sequence[Grant] | None = None
        accounts = [share.account for share in shares]
        with trio.move_on_after(BOOK_TIMEOUT_S):
            grants = await self._book.settle(self._batch, claims)
        if grants is None:
            raise OutcomeUnknown(f"no answer within {BOOK_TIMEOUT_S:g} s")
        self._batch = None
        self.results.confirm()
        if len(grants) != len(claims):
            await self._settle()
            return
        for share, account, claim, grant in zip(shares, accounts, claims, grants, strict=True):
            share.accept(grant)
            if share.account is account:
                account.spending.set(claim.period, grant.spent + self._charges[claim.tenant])
            else:
                share.follow(share.account)
            if share.is_idle and not share.is_busy and not share.count:
                del self._shares[claim.tenant]

    def _next_batch(self) -> Batch:
        periods = {kind: period_of(kind) for kind in KINDS}
        charges = [
            Charge(tenant, kind, periods[kind], nano_usd)
            for tenant, nano_usd in self._charges.items()
            if nano_usd
            for kind in self._kinds.get(tenant, KINDS)
        ]
        self._charges.clear()
        self._kinds.clear()
        for share in self._shares.values():
            share.hand_over_bills()
        self._batch_count += 1
        # A result is never saved before its line.
        results = [] if self._ledger.has_backlog else self.results.take()
        lines = self._ledger.take_unwritten()
        return Batch(self._batch_count, lines, charges, self.open_calls.estimates(), results)

    def _claims(self) -> tuple[list[Share], list[Claim]]:
        """Ask only for waiters that all their accounts have room for: the others must not keep money from anybody."""
        now = trio.current_time()
        self._shares = {tenant: share for tenant, share in self._shares.items() if not share.can_be_dropped}
        shares = [share for share in self._shares.values() if now >= share.renew_at or not share.is_resting]
        for share in shares:
            share.renew_at = now + RENEW_S
            share.money.planned = share.requests.planned = share.last = share.unlikely = 0
            share.waited_s = 0.0
            share.former_team = None
        for reservation in self._estimated:
            reservation.note_unlikely()
            reservation.note_team()
        for waiter in self._waiters:
            parts = waiter.reservation.parts
            if (blocker := _blocker(parts)) is not None:
                waiter.blocker = blocker[0]
            if waiter.blocker is not None and now - waiter.began_s >= STARVING_S:
                waiter.blocker.waited_s = max(waiter.blocker.waited_s, now - waiter.began_s)
            if blocker is None:
                waiter.reservation.note_unlikely()
                waiter.reservation.note_team()
                for share, nano_usd, requests in parts:
                    share.money.planned += nano_usd
                    share.requests.planned += requests
                    share.last = max(share.last, nano_usd)
        return shares, [share.claim() for share in shares]

    def _admit(self) -> None:
        """Let the waiters go that fit, oldest first."""
        for waiter in list(self._waiters):
            if waiter.reservation.try_to_take():
                self._end_wait(waiter)

    def _refuse(self, asked: Sequence[_Waiter]) -> None:
        """End the wait of those whom the book has answered, if a budget is used up or their time is over."""
        self._clear_plans()
        now = trio.current_time()
        for waiter in asked:
            parts = waiter.reservation.parts
            accounts = (share.account for share, nano_usd, _ in parts if nano_usd)
            spent = next((each for each in accounts if each.spending.is_exhausted(period_of(each.budget_period))), None)
            if waiter not in self._waiters:
                continue
            if spent is not None:
                self._end_wait(waiter, refusal(spent, "budget", 0))
            elif (blocker := _blocker(parts)) is None:
                # The book has more room than this process thought.
                self._wake()
            elif now >= waiter.deadline_s:
                self._end_wait(waiter, refusal(blocker[0].account, blocker[1], RETRY_AFTER_MS))

    def _clear_plans(self) -> None:
        for share in self._shares.values():
            share.money.planned = share.requests.planned = 0

    def _end_wait(self, waiter: _Waiter, error: ApiError | None = None) -> None:
        if waiter in self._waiters:
            del self._waiters[waiter]
            for share, _, _ in waiter.reservation.parts:
                share.waiters -= 1
                share.awaited -= waiter.asked[0]
            waiter.error = error
            waiter.done.set()

    def _share(self, account: Account) -> Share:
        share = self._shares.get(account.tenant)
        if share is None:
            share = self._shares[account.tenant] = Share(account)
            self._needed.set()
            share.bill(self._charges[account.tenant])
            share.follow(account)
        elif share.account is not account:
            share.follow(account)
        return share

    def _wake(self) -> None:
        self._woken.set()
        self._needed.set()

    def _wake_soon(self) -> None:
        self._wake_at = min(self._wake_at, trio.current_time() + _RECORD_S)
        self._pause.deadline = min(self._pause.deadline, self._wake_at)


def _limited(account: Account, nano_usd: int, requests: int) -> tuple[int, int]:
    """The nano-dollars and parallel requests, each only if the account has a limit on it."""
    return 0 if account.spending.budget_nano_usd is None else nano_usd, requests if account.parallel_requests_max else 0


def _blocker(parts: Sequence[tuple[Share, int, int]]) -> tuple[Share, str] | None:
    """The share that has no room for a reservation, and what it lacks."""
    for share, nano_usd, requests in parts:
        if not share.money.has_room(nano_usd):
            return share, "reserved"
        if not share.requests.has_room(requests):
            return share, "parallel"
    return None
