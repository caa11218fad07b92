"""The accounts of members and customers. A request reserves from them as it does from its key and its team."""

import time
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final
from weakref import WeakValueDictionary

from plugins.gateway.budgets.tenants import CUSTOMER, customer_tenant, member_tenant
from plugins.gateway.config.sub_budgets import Budget
from plugins.gateway.core.limits import Spending
from plugins.gateway.keys.key import Key

CURRENT_S: Final = 3.0
"""How long the book's figures count as current. The spend of members is read more often than that."""
_RECENT_MAX: Final = 4096


@dataclass(slots=True)
class BookedSpending(Spending):
    """Spending that knows when it was last read from the book."""

    read_at: float | None = None

    def set(self, period: int, spent_nano_usd: int) -> None:
        super().set(period, spent_nano_usd)
        self.read_at = time.monotonic()


@dataclass(slots=True, weakref_slot=True, kw_only=True)
class Subaccount(Key):
    """A customer of the key with the id `parent`, or a member of the team of that name.

    `label` is the person's name or the customer's. The customer "" stands for the requests that name none.
    """

    settings: object
    """The settings that its budget is from. Other settings get a new account."""
    parent: str
    label: str
    has_exception: bool = False

    @property
    def is_current(self) -> bool:
        """Whether its spend was read from the book a moment ago."""
        read_at = self._booked.read_at
        return read_at is not None and time.monotonic() - read_at < CURRENT_S

    @property
    def _booked(self) -> BookedSpending:
        assert isinstance(self.spending, BookedSpending)
        return self.spending

    def recount(self) -> None:
        """Have the book look at the ledger again, which alone has what a customer spends without a budget."""
        self._booked.read_at = None

    @property
    def who(self) -> str:
        if not self.tenant.startswith(CUSTOMER):
            return f"this member of the team {self.parent}"
        return f"the customer {self.label!r} of this key" if self.label else "the unnamed customer of this key"

    @property
    def uncounted_customer(self) -> tuple[str, str] | None:
        is_uncounted = self._booked.read_at is None and self.tenant.startswith(CUSTOMER)
        return (self.parent, self.label) if is_uncounted else None


class Subaccounts:
    """Has the members with a key, and the customers with open or recent requests. The book has the spend of all.

    `key_with_id` and `teams` have the keys and the teams as they are now.
    """

    def __init__(self, key_with_id: Callable[[str], Key | None], teams: Mapping[str, Key]) -> None:
        self.members: WeakValueDictionary[str, Subaccount] = WeakValueDictionary()
        self._customers: WeakValueDictionary[str, Subaccount] = WeakValueDictionary()
        self._recent: deque[Subaccount] = deque(maxlen=_RECENT_MAX)
        self._key_with_id = key_with_id
        self._teams = teams

    def link(self, key: Key, tag: str, owner_name: str) -> None:
        """Give a key the accounts of its owner and its customers. `tag` is "" if nobody owns the key."""
        has_member_budget = tag and key.team is not None and key.team.member_budget.usd is not None
        key.member = self._member(key.team_name, tag, owner_name) if has_member_budget else None
        key.customer_named = self._limited_customer if key.customer_budgets.limits_anybody else None

    def named(self, tenant: str) -> Subaccount | None:
        """An account as it is now. None if its key or team is gone, or if this process does not have the account."""
        if (member := self.members.get(tenant)) is not None:
            tag = tenant.rpartition(":")[2]
            return self._member(member.parent, tag, member.label) if member.parent in self._teams else None
        if (customer := self._customers.get(tenant)) is None:
            return None
        key = self._key_with_id(customer.parent)
        return None if key is None else self.customer(key, customer.label)

    def customer(self, key: Key, name: str) -> Subaccount:
        """The account of one of the key's customers."""
        tenant = customer_tenant(key.tenant, name)
        settings = key.customer_budgets
        account = self._customers.get(tenant)
        if account is None or account.settings is not settings:
            account = self._customers[tenant] = _subaccount(tenant, settings.of(name), settings, key.tenant, name)
            account.has_exception = name in settings.exceptions
            self._recent.append(account)
        return account

    def _limited_customer(self, key: Key, name: str) -> Subaccount | None:
        # A running request can have an earlier version of its key.
        key = self._key_with_id(key.tenant) or key
        return None if key.customer_budgets.of(name).usd is None else self.customer(key, name)

    def _member(self, team: str, tag: str, name: str) -> Subaccount:
        tenant = member_tenant(team, tag)
        budget = self._teams[team].member_budget
        account = self.members.get(tenant)
        if account is None or account.settings != budget:
            account = self.members[tenant] = _subaccount(tenant, budget, budget, team, name)
        account.label = name
        return account


def _subaccount(tenant: str, budget: Budget, settings: object, parent: str, label: str) -> Subaccount:
    spending = BookedSpending(budget.nano_usd)
    return Subaccount(
        tenant, spending=spending, budget_period=budget.period, settings=settings, parent=parent, label=label
    )
