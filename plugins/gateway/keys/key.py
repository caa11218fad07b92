"""A key or a team as a running gateway has it: its limits, and what it has used of them."""

import hashlib
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from host.api import TokenBucket
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.clock import now_ms
from plugins.gateway.config.settings import KeySettings, LimitedSettings, TeamSettings
from plugins.gateway.config.sub_budgets import NO_BUDGET, NO_CUSTOMER_BUDGETS, Budget, CustomerBudgets
from plugins.gateway.core.key_ids import name_of
from plugins.gateway.core.limits import Spending
from plugins.gateway.core.usage import NANO

GROUPS: Final = ("member_groups", "lead_groups")
ABSENCE_DAYS_MAX: Final = 30
"""A person's keys stop after this many days without a sign-in. No identity provider reports that somebody has left."""
SIGN_IN_PREFIX: Final = "sign-in-"
"""How the names of the keys begin that stand for a person's sign-in token. Nobody has their secrets."""
REVOCATIONS_MAX: Final = 20_000
"""How many ended secrets a process remembers. An older one counts as a wrong secret."""


class Maker(NamedTuple):
    """Who has made a change, or a stored key's secret. `person_id` is "" if nobody was signed in."""

    person_id: str
    name: str


ADMINISTRATOR: Final = Maker("", "an administrator")


class FormerSecret(NamedTuple):
    """A secret that works until the Unix time `ends_at`, although its key has a newer one."""

    digest: bytes
    ends_at: float
    maker: Maker | None


class Revocation(NamedTuple):
    """A secret that has ended with its key, or that a rotation has replaced. The key was in `team` then."""

    digest: bytes
    key_id: str
    team: str
    is_rotation: bool


@dataclass(slots=True)
class Key:
    """A virtual key. `tenant` is its id, and "" for the open gateway. `digest` stands for its secret.

    A team is one, too, without a digest: its `tenant` is `team:` and its name, and nobody can show it.
    """

    tenant: str
    digest: bytes = b""
    models: tuple[str, ...] = ()
    tools: tuple[str, ...] = ()
    provider_objects: tuple[str, ...] = ()
    requests: TokenBucket | None = None
    tokens: TokenBucket | None = None
    spending: Spending = field(default_factory=lambda: Spending(None))
    budget_period: str = "month"
    expires: date | None = None
    is_open: bool = False
    team_name: str = ""
    team: "Key | None" = None
    parallel_requests_max: int | None = None
    groups: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Of a team: its settings of `GROUPS`."""
    is_personal: bool = False
    """Whether a signed-in person owns it. That person can write its lists, so they only narrow those of its team."""
    owner_has_left: bool = False
    """Whether its owner is known to be in none of its team's groups. `Accounts` keeps this current."""
    owner_seen_day: int | None = None
    """The `day_of` its owner's last sign-in, if the key depends on that. `Accounts` keeps this current."""
    maker: Maker | None = None
    """None for a configured key, and for a key that an earlier release has stored."""
    former_secrets: tuple[FormerSecret, ...] = ()
    paused_by: str = ""
    """The role that has paused it, which is one of `life.ROLES`, or "configuration"."""
    awaits_id: bool = False
    """Whether a reload has added it, and the store has yet to say which id it has."""
    twins: "tuple[Key, ...]" = ()
    """Of a configured key or team: the stored ones that have its name or its secret. See `clashes`."""
    customer_budgets: CustomerBudgets = NO_CUSTOMER_BUDGETS
    member_budget: Budget = NO_BUDGET
    """Of a team: the budget of each member."""
    member: "Key | None" = None
    """The account of its owner, if its team has a budget per member. `Subaccounts` sets this and the next field."""
    customer_named: "Callable[[Key, str], Key | None] | None" = None
    """Gives the account of a customer who has a budget. None if no customer of this key has one."""

    @property
    def name(self) -> str:
        """The name that people see. A later key can have the same name, but never the same `tenant`."""
        return name_of(self.tenant)

    @property
    def accounts(self) -> "tuple[Key, ...]":
        """The accounts whose limits apply to this key's requests: the key, its team, and its owner in that team."""
        if self.team is None:
            return (self,)
        return (self, self.team) if self.member is None else (self, self.team, self.member)

    def payers(self, customer: str) -> "tuple[Key, ...]":
        """The accounts whose budgets apply to a request of this customer."""
        if self.customer_named is None or (account := self.customer_named(self, customer)) is None:
            return self.accounts
        return (*self.accounts, account)

    @property
    def kind(self) -> str:
        """One of "key", "team", "member" and "customer"."""
        prefix, colon, _ = self.tenant.partition(":")
        return prefix if colon and prefix in ("team", "member", "customer") else "key"

    @property
    def who(self) -> str:
        """How a refusal names this account to the client."""
        return "the team of this key" if self.tenant.startswith(TEAM) else "this key"

    @property
    def uncounted_customer(self) -> tuple[str, str] | None:
        """See `budgets.shares.Account`."""
        return None

    @property
    def has_subaccounts(self) -> bool:
        """Whether its owner or some of its customers have a budget."""
        return self.member is not None or self.customer_named is not None

    @property
    def has_limits(self) -> bool:
        """Whether it, or its team, may not use as much as it likes."""
        return self.is_limited or (self.team is not None and self.team.is_limited)

    @property
    def is_limited(self) -> bool:
        """Whether it has limits of its own."""
        return self.requests is not None or self.tokens is not None or self.spending.budget_nano_usd is not None

    @property
    def has_budget(self) -> bool:
        """Whether it, its team, its owner or some of its customers may spend so much and no more."""
        is_own = self.spending.budget_nano_usd is not None or self.member is not None or self.customer_named is not None
        return is_own or (self.team is not None and self.team.has_budget)

    def is_spent(self, customer: str) -> bool:
        """Whether one of the `payers` has used up its budget."""
        return any(each.spending.is_exhausted(period_of(each.budget_period)) for each in self.payers(customer))

    @property
    def needs_reservations(self) -> bool:
        """Whether it `has_budget`, or it or its team has a limit on parallel requests."""
        if self.member is not None or self.customer_named is not None:
            return True
        is_own = self.spending.budget_nano_usd is not None or self.parallel_requests_max is not None
        return is_own or (self.team is not None and self.team.needs_reservations)

    @property
    def has_expired(self) -> bool:
        """Whether its last day is over."""
        return self.expires is not None and datetime.now(UTC).date() > self.expires

    @property
    def owner_is_absent(self) -> bool:
        """Whether its owner has not signed in for so long that they may have left."""
        return self.owner_seen_day is not None and day_of(time.time()) - self.owner_seen_day > ABSENCE_DAYS_MAX

    @property
    def is_valid(self) -> bool:
        """Whether it is not paused or expired, its team still exists, and its owner is still in that team."""
        if self.paused_by or self.awaits_id or self.owner_has_left:
            return False
        can_end = self.expires is not None or self.owner_seen_day is not None
        if can_end and (self.has_expired or self.owner_is_absent):
            return False
        return self.team is not None or not self.team_name

    def inherit_usage(self, before: "Key") -> None:
        """Take over what another key has used."""
        for bucket, former in ((self.requests, before.requests), (self.tokens, before.tokens)):
            if bucket is not None and former is not None:
                now_s = now_ms() / 1000
                bucket.take(former.burst - former.level(now_s), now_s)
        if self.budget_period == before.budget_period:
            self.spending.inherit_usage(before.spending)

    def may_use(self, *names: str) -> bool:
        """Whether it may ask for a model that has these names."""
        if self.twins and not all(_is_among(twin.models, *names) for twin in self.twins):
            return False
        return _is_among(self.models, *names) and (self.team is None or self.team.may_use(*names))

    def may_call(self, tool: str) -> bool:
        """Whether it may call this tool."""
        return self._is_granted("tools", tool)

    def may_name(self, object_id: str) -> bool:
        """Whether it may use this object of the operator at a provider."""
        return self._is_granted("provider_objects", object_id)

    def _is_granted(self, grant: str, name: str) -> bool:
        """The key or its team must have a list, and the name must fit each list that they have."""
        if self.is_open:
            return True
        granting = self.accounts[1:] if self.is_personal else self.accounts
        if not any(getattr(account, grant) for account in granting):
            return False
        limiting = [each for account in self.accounts for each in (account, *account.twins)]
        return all(_is_among(getattr(each, grant), name) for each in limiting)


def key_of(key_id: str, settings: KeySettings, digest: bytes) -> Key:
    """The key that a section of the configuration, or a request to the admin API, describes."""
    key = account_of(key_id, settings)
    key.digest = digest
    key.team_name = settings.team
    key.paused_by = "configuration" if settings.paused else ""
    key.expires = date.fromisoformat(settings.expires) if settings.expires else None
    default = Budget(settings.customer_budget_usd, settings.customer_budget_period)
    key.customer_budgets = CustomerBudgets(default, settings.customer_exceptions)
    return key


def account_of(tenant: str, settings: LimitedSettings) -> Key:
    """The account data common to keys and teams: models and limits."""
    budget = None if settings.budget_usd is None else round(settings.budget_usd * NANO)
    return Key(
        tenant,
        models=settings.models,
        tools=settings.tools,
        provider_objects=settings.provider_objects,
        requests=bucket_of(settings.requests_per_minute),
        tokens=bucket_of(settings.tokens_per_minute),
        spending=Spending(budget),
        budget_period=settings.budget_period,
        parallel_requests_max=settings.parallel_requests_max,
    )


def team_of(name: str, settings: LimitedSettings) -> Key:
    """The team that a section of the configuration, or a request to the admin API, describes."""
    team = account_of(f"{TEAM}{name}", settings)
    team.groups = {role: getattr(settings, role, ()) for role in GROUPS}
    if isinstance(settings, TeamSettings):
        team.member_budget = Budget(settings.member_budget_usd, settings.member_budget_period)
    return team


def day_of(unix_s: float) -> int:
    """The number of a day in UTC."""
    return int(unix_s // 86_400)


def digest_of(secret: bytes) -> bytes:
    """What the gateway keeps of a key's secret."""
    return hashlib.sha256(secret).digest()


def _is_among(patterns: tuple[str, ...], *names: str) -> bool:
    """Whether one of these names fits; no patterns allow all."""
    return not patterns or any(fnmatchcase(name, pattern) for pattern in patterns for name in names)


def bucket_of(per_minute: int | None) -> TokenBucket | None:
    """A full bucket that holds a minute's worth, or None for no limit."""
    return TokenBucket(per_minute / 60, per_minute, 0) if per_minute else None


def per_minute_of(bucket: TokenBucket | None) -> int | None:
    """The inverse of `bucket_of`."""
    return None if bucket is None else int(bucket.burst)
