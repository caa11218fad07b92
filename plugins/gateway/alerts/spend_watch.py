"""Finds the accounts that have reached 80 % or 100 % of their budgets."""

from collections.abc import Awaitable, Callable, Iterator
from itertools import batched, islice
from typing import Final

import trio

from plugins.gateway.alerts.messages import Alert, Mark, Standing, budget_alert
from plugins.gateway.budgets.books import Book
from plugins.gateway.budgets.periods import period_of
from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.budgets.tenants import customer_tenant
from plugins.gateway.keys.accounts import Accounts
from plugins.gateway.keys.key import Key
from plugins.gateway.keys.subaccounts import Subaccount

CUSTOMERS_PER_LOOK: Final = 1000
"""A site with more exceptions gets through them in several looks."""
_ACCOUNTS_PER_STEP: Final = 250


class SpendWatch:
    """Keys, teams and members have the spend of all hosts in memory. That of customers is only in the book."""

    def __init__(self, accounts: Accounts, book: Book, record: Callable[[Mark, Alert], Awaitable[None]]) -> None:
        self._accounts = accounts
        self._book = book
        self._record = record
        self._exceptions: Iterator[tuple[str, str]] = iter(())
        self._recorded: set[tuple[str, int, int]] = set()
        """The subject, percent and threshold of today's marks, so that the outbox gets each of them once."""
        self._day = 0

    async def look(self) -> None:
        """Call `record` for each threshold that is newly reached. Raises what `record` and the book raise."""
        if self._day != period_of("day"):
            self._day = period_of("day")
            self._recorded.clear()
        accounts = self._accounts
        in_memory = [*accounts.by_name.values(), *accounts.teams.values(), *accounts.subaccounts.members.values()]
        for some in batched(in_memory, _ACCOUNTS_PER_STEP, strict=False):
            await trio.lowlevel.checkpoint()
            for account in some:
                if account.spending.budget_nano_usd and not account.has_expired:
                    await self._judge(_standing_of(account), account)
        await self._look_at_customers()

    async def _look_at_customers(self) -> None:
        customers = []
        for key_id, name in self._next_exceptions():
            key = self._accounts.with_id(key_id)
            if key is None or key.has_expired or name not in key.customer_budgets.exceptions:
                continue
            budget = key.customer_budgets.of(name)
            if budget.nano_usd:
                place = customer_tenant(key_id, name), budget.period, period_of(budget.period)
                customers.append((place, budget.nano_usd, key, name))
        if not customers:
            return
        spent = await self._book.read_spent([place for place, *_ in customers])
        for place, nano_usd, key, name in customers:
            await self._judge(Standing(*place, nano_usd, spent.get(place, 0)), key, name)

    def _next_exceptions(self) -> list[tuple[str, str]]:
        """The next keys' ids with their customers. After the last one, it begins again."""
        if some := list(islice(self._exceptions, CUSTOMERS_PER_LOOK)):
            return some
        keys = [key for key in self._accounts.by_name.values() if key.customer_budgets.exceptions]
        self._exceptions = ((key.tenant, name) for key in keys for name in key.customer_budgets.exceptions)
        return list(islice(self._exceptions, CUSTOMERS_PER_LOOK))

    async def _judge(self, standing: Standing, account: Key, customer: str | None = None) -> None:
        mark = standing.mark()
        if mark is None or (mark.subject, mark.percent, mark.threshold) in self._recorded:
            return
        if customer is None:
            alert = budget_alert(standing, mark.percent, account.kind, self._names_of(account))
        else:
            alert = budget_alert(standing, mark.percent, "customer", self._names_of(account) | {"customer": customer})
        await self._record(mark, alert)
        self._recorded.add((mark.subject, mark.percent, mark.threshold))

    def _names_of(self, account: Key) -> dict[str, str]:
        if isinstance(account, Subaccount):
            return {"team": account.parent, "person": account.label}
        if account.kind == "team":
            return {"team": account.tenant.removeprefix(TEAM)}
        _, person = self._accounts.owner_of(account.tenant)
        names = {"key": account.name, "team": account.team_name, "person": person}
        return {part: name for part, name in names.items() if name}


def _standing_of(account: Key) -> Standing:
    kind = account.budget_period
    spending = account.spending
    period = period_of(kind)
    budget = spending.budget_nano_usd or 0
    return Standing(account.tenant, kind, period, budget, spending.spent(period), spending.unsettled_nano_usd)
