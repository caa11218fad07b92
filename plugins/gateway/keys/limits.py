"""Enforces the rate limits of keys and teams, per host or across hosts through Redis.

A request is counted when it starts. Its tokens are counted when it ends, and one task writes them to Redis. Requests in
progress may therefore exceed a limit on tokens; the debt is waited off. Money is reserved first: see `budgets`.

Redis counts every request before it starts. The requests of one account that arrive together share one call. For a busy
account that is far from its limits, that call also charges the next requests in advance.
"""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final

import trio

from host.api import TokenBucket
from plugins.gateway.budgets.refusals import limits_unavailable, refusal
from plugins.gateway.budgets.reservations import Budgets, Reservation
from plugins.gateway.clock import now_ms as clock_ms
from plugins.gateway.config.settings import LimitsSettings
from plugins.gateway.core.allowances import Allowance, allowance_of
from plugins.gateway.core.usage import Usage
from plugins.gateway.keys.admission import Key, period_of
from plugins.gateway.keys.key import per_minute_of
from plugins.gateway.keys.subaccounts import Subaccount
from plugins.gateway.shared_redis import FAILURES, LIMITS_PREFIX, SharedRedis

SCRIPT: Final = (Path(__file__).parent / "limits.lua").read_text()
RETRY_S: Final = 1.0
"""Between two attempts to write bills that Redis did not take."""
LAST_WRITE_S: Final = 1.0
WRITE_PAUSE_S: Final = 0.02
"""Between two writes of bills, so that a busy key's bills add up."""
ADVANCE_MS: Final = 100
"""An advance ends after this time. It is at most what the account's bucket gains meanwhile."""
BUSY_REQUESTS: Final = 10
"""An account with so many requests within `ADVANCE_MS` gets an advance."""
_MIRRORS_MAX: Final = 20_000
type _Buckets = tuple[TokenBucket | None, TokenBucket | None]
"""An account's requests and tokens."""


class LocalLimits:
    """The limits of keys by the counts of this host alone. Never waits."""

    budgets: Budgets | None = None

    def configure(self, settings: LimitsSettings) -> None:
        """Go by these settings from now on."""

    def reserver(self, key: Key, customer: str) -> Callable[..., Awaitable[Reservation]] | None:
        """What reserves nano-dollars and parallel requests for the key, or None if it has no limit on either."""
        if self.budgets is None or not key.needs_reservations:
            return None
        return partial(self.budgets.reserve, key.payers(customer))

    async def read_spend(self, key: Key, customer: str, *, if_spent: bool = False) -> None:
        """Bring the spend of the key's owner and customer up to date, for a decision that comes before a reservation.

        With `if_spent`, it reads only the budgets that seem used up. An administrator may have corrected their spend.
        """
        payers = [each for each in key.payers(customer) if isinstance(each, Subaccount)]
        stale = [each for each in payers if not each.is_current]
        if if_spent:
            stale = [each for each in stale if each.spending.is_exhausted(period_of(each.budget_period))]
        if stale and self.budgets is not None:
            await self.budgets.read_spend(stale)

    async def charge(self, key: Key, now_ms: int) -> None:
        """Count one request against the key's rates. Its budget matters only to requests that reserve money.

        Raises:
            ApiError: 429, a rate is used up; nothing was taken.
        """
        accounts = key.accounts
        for account in accounts:
            _check(account, now_ms)
        for account in accounts:
            if account.requests is not None:
                account.requests.take(1.0, now_ms / 1000)

    def bill(self, key: Key, usage: Usage, cost_nano_usd: int, now_ms: int) -> None:
        """A request of the key has used so much."""
        for account in key.accounts:
            account.spending.add(cost_nano_usd, period_of(account.budget_period))
            if account.tokens is not None:
                account.tokens.take(usage.total_tokens, now_ms / 1000)

    def allowances(self, key: Key, now_ms: int, unbilled_tokens: int = 0) -> Iterable[Allowance]:
        """What is left of the key's rates. Of its own limit and its team's, the one with less left counts."""
        tightest: dict[str, Allowance] = {}
        for account in key.accounts:
            requests, tokens = self._buckets_of(account)
            for name, bucket, unbilled in (("requests", requests, 0), ("tokens", tokens, unbilled_tokens)):
                if bucket is None:
                    continue
                allowance = allowance_of(name, int(bucket.burst), bucket.level(now_ms / 1000) - unbilled)
                if name not in tightest or allowance.remaining < tightest[name].remaining:
                    tightest[name] = allowance
        return tightest.values()

    def _buckets_of(self, account: Key) -> _Buckets:
        return account.requests, account.tokens


def _check(account: Key, now_ms: int) -> None:
    """Raise `ApiError` 429 when a key or a team has used up what one more request needs. Takes nothing."""
    for what, bucket in (("tokens", account.tokens), ("requests", account.requests)):
        if bucket is not None and (wait_s := bucket.wait_s(1.0, now_ms / 1000)):
            raise refusal(account, what, max(1, round(wait_s * 1000)))


@dataclass(slots=True)
class _Bill:
    key: Key
    tokens: int = 0


@dataclass(slots=True)
class _Group:
    """Requests that one call charges to `account`. The first `taken` pass. `lack` is None without Redis's answer."""

    account: Key
    count: int = 1
    taken: int = 0
    lack: tuple[str, int] | None = None
    answered: trio.Event = field(default_factory=trio.Event)
    advance: int = 0


@dataclass(slots=True)
class _Advance:
    """An account's requests in one span of `ADVANCE_MS`. Redis has already counted `left` further ones."""

    account: Key
    earlier_count: int
    count: int = 0
    left: int = 0

    def take(self, now_ms: int) -> bool:
        """Note a request, and return whether the advance covers it."""
        self.count += 1
        tokens = self.account.tokens
        if not self.left or (tokens is not None and tokens.level(now_ms / 1000) * 2 < tokens.burst):
            return False
        self.left -= 1
        return True

    def wanted(self) -> int:
        """How many requests to charge in advance now."""
        expected, requests = max(self.count, self.earlier_count), self.account.requests
        if expected < BUSY_REQUESTS or self.left:
            return 0
        return expected if requests is None else min(expected, int(requests.burst) * ADVANCE_MS // 60_000)


class SharedLimits(LocalLimits):
    """Limits counted in Redis across all hosts that share it. `run` writes the tokens and must be running.

    While Redis does not serve, or not within `redis_timeout`, `without_redis` decides: "open" goes by this host's own
    counts, which are kept all the time, "closed" refuses. Either is counted in `unavailable_count`.
    """

    def __init__(self, redis: SharedRedis, settings: LimitsSettings) -> None:
        self.unavailable_count = 0
        self._redis = redis
        self._script = redis.client.register_script(SCRIPT)
        self._settings = settings
        # One for each key at the most, so there is a bound.
        self._bills: dict[str, _Bill] = {}
        self._has_bills = trio.Event()
        self._gathering: dict[str, _Group] = {}
        self._span = 0
        self._advances: dict[str, _Advance] = {}
        self._earlier: dict[str, _Advance] = {}
        self._mirrors: dict[str, _Buckets] = {}
        """Each account's buckets as Redis last reported them, less the tokens that this process has billed since."""

    def configure(self, settings: LimitsSettings) -> None:
        self._settings = settings

    @property
    def unwritten(self) -> int:
        """How many keys have bills that Redis does not know of yet."""
        return len(self._bills)

    async def charge(self, key: Key, now_ms: int) -> None:
        """See `LocalLimits`. Cancelled, the request may have been taken all the same.

        Raises:
            ApiError: also 503, Redis is away and `without_redis` is "closed".
        """
        limited = [account for account in key.accounts if has_rates(account)]
        for index, account in enumerate(limited):
            advance = self._advance_of(account, now_ms)
            if advance.take(now_ms):
                continue
            verdict = await self._charge_in_group(account, advance)
            if verdict is None:
                await self._charge_here(key, now_ms)
                return
            if verdict[0]:
                # The request is not made, so it is taken from nobody.
                for charged in limited[:index]:
                    await self._ask("return", _Group(charged))
                raise refusal(account, *verdict)
        for account in limited:
            if account.requests is not None:
                account.requests.take(1.0, now_ms / 1000)

    def _advance_of(self, account: Key, now_ms: int) -> _Advance:
        if (span := now_ms // ADVANCE_MS) > self._span:
            self._earlier = self._advances if span == self._span + 1 else {}
            self._span, self._advances = span, {}
        advance = self._advances.get(account.tenant)
        # Changed limits come as a new account, and count at once.
        if advance is None or advance.account is not account:
            earlier = self._earlier.get(account.tenant)
            advance = self._advances[account.tenant] = _Advance(account, earlier.count if earlier else 0)
        return advance

    async def _charge_here(self, key: Key, now_ms: int) -> None:
        """Do without Redis, as the settings say."""
        self.unavailable_count += 1
        for account in key.accounts:
            self._mirrors.pop(account.tenant, None)
        if self._settings.without_redis == "closed":
            raise limits_unavailable()
        await super().charge(key, now_ms)

    async def _charge_in_group(self, account: Key, advance: _Advance) -> tuple[str, int] | None:
        """Charge a request in Redis. Returns the exhausted limit, or "", and the wait. None: Redis did not answer."""
        if self._redis.is_unavailable:
            return None
        group = self._gathering.get(account.tenant)
        if group is not None:
            # A reload may have replaced the account, and the newest limits count.
            place, group.count, group.account = group.count, group.count + 1, account
            await group.answered.wait()
        else:
            place, group = 0, _Group(account)
            self._gathering[account.tenant] = group
            try:
                # The other requests of this scheduler pass join meanwhile.
                await trio.lowlevel.cancel_shielded_checkpoint()
                del self._gathering[account.tenant]
                group.advance = advance.wanted()
                await self._ask("charge", group)
                advance.left += max(0, group.taken - group.count)
            finally:
                group.answered.set()
        return ("", 0) if place < group.taken else group.lack

    async def _ask(self, verb: str, group: _Group) -> None:
        """Charge or refund requests in Redis, and record the answer in the group."""
        if self._redis.is_unavailable:
            return
        # This host's own bills count before its next request.
        bill = self._bills.pop(group.account.tenant, None)
        tokens = 0 if bill is None else bill.tokens
        try:
            # The other requests and the bill need the call even if this request is cancelled.
            with trio.move_on_after(self._settings.redis_timeout, shield=group.count > 1 or tokens > 0):
                answer = await self._call(verb, group.account, tokens, group.count, group.advance)
                what, wait_ms, group.taken, requests_level, tokens_level = answer
                self._mirror(group.account, float(requests_level), float(tokens_level))
                group.lack = what.decode() if isinstance(what, bytes) else what, wait_ms
        except FAILURES as error:
            self._redis.failed(error)

    def _mirror(self, account: Key, requests_level: float, tokens_level: float) -> None:
        if len(self._mirrors) >= _MIRRORS_MAX:
            self._mirrors.clear()
        if unwritten := self._bills.get(account.tenant):
            tokens_level -= unwritten.tokens
        self._mirrors[account.tenant] = _at(account.requests, requests_level), _at(account.tokens, tokens_level)

    def _buckets_of(self, account: Key) -> _Buckets:
        mirror = self._mirrors.get(account.tenant) if has_rates(account) else None
        return mirror or super()._buckets_of(account)

    def bill(self, key: Key, usage: Usage, cost_nano_usd: int, now_ms: int) -> None:
        """See `LocalLimits`; also has it written to Redis soon."""
        super().bill(key, usage, cost_nano_usd, now_ms)
        for account in key.accounts:
            if account.tokens is not None:
                self._bills.setdefault(account.tenant, _Bill(account)).tokens += usage.total_tokens
                self._has_bills.set()
                _, mirrored = self._mirrors.get(account.tenant, (None, None))
                if mirrored is not None:
                    mirrored.take(usage.total_tokens, now_ms / 1000)

    async def run(self) -> None:
        """Write tokens to Redis as they arrive. When cancelled, flush the rest within `LAST_WRITE_S`."""
        try:
            while True:
                await self._has_bills.wait()
                self._has_bills = trio.Event()
                while self._bills:
                    # One account's failure must not delay the accounts on other shards.
                    is_written = all([await self._write_one() for _ in range(len(self._bills)) if self._bills])
                    await trio.sleep(WRITE_PAUSE_S if is_written else RETRY_S)
        finally:
            with trio.move_on_after(LAST_WRITE_S, shield=True):
                while self._bills and await self._write_one():
                    pass

    async def _write_one(self) -> bool:
        bill = self._bills.pop(next(iter(self._bills)))
        try:
            await self._call("bill", bill.key, bill.tokens)
        except FAILURES as error:
            self._redis.failed(error)
            # A minute's tokens are of no interest once Redis is back.
            return False
        return True

    async def _call(self, verb: str, key: Key, tokens: int = 0, count: int = 0, advance: int = 0) -> Any:
        limits = [per_minute_of(key.requests) or 0, per_minute_of(key.tokens) or 0]
        return await self._script((f"{LIMITS_PREFIX}{{{key.tenant}}}",), (verb, *limits, tokens, count, advance))


def _at(bucket: TokenBucket | None, level: float) -> TokenBucket | None:
    """A bucket of the same size that has this level now."""
    if bucket is None:
        return None
    now_s = clock_ms() / 1000
    mirror = TokenBucket(bucket.per_s, bucket.burst, now_s)
    mirror.take(bucket.burst - level, now_s)
    return mirror


def has_rates(account: Key) -> bool:
    """Whether a key or a team has a limit of its own on requests or tokens per minute."""
    return account.requests is not None or account.tokens is not None
