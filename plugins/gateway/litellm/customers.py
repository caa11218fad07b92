"""Makes the budgets of a key's customers from LiteLLM's end users.

In LiteLLM, an end user has one budget for all keys: its own, or else the key's default, or else the proxy's default.
Here, each key has its own customers. So each key gets these budgets, and all that each end user has spent.
"""

from collections.abc import Iterator
from datetime import datetime
from functools import cache
from typing import Any, Final, NamedTuple

from plugins.gateway.config.customer_exceptions import UNLIMITED, written_exception
from plugins.gateway.config.sub_budgets import NO_BUDGET, Budget, strictest_budget
from plugins.gateway.core.labels import stored_name
from plugins.gateway.core.usage import NANO
from plugins.gateway.litellm.database import Database, Row
from plugins.gateway.litellm.durations import budget_period
from plugins.gateway.litellm.source import Table

_PAIRS_MAX: Final = 1_000_000
"""With more keys times end users, only the keys that have named an end user get the exceptions and the spend."""
_PER_KEY: Final = (
    "end users: each key now has its own budget for a customer, which starts with all that the end user has spent. "
    "A customer of several keys can spend the rest with each. These keys can use only models with a price"
)
_BLOCKED: Final = "end users: a blocked one gets a budget of 0, so free models and the cache still answer"


class CustomerSpend(NamedTuple):
    """What a customer with a budget has spent in the present `period`. LiteLLM renews the budget at `resets`."""

    name: str
    period: str
    nano_usd: int
    resets: str


class KeyCustomers(NamedTuple):
    """The settings of a key for its customers, and their spend."""

    limits: dict[str, Any]
    spends: list[CustomerSpend]


def settings_for(default: Budget, exceptions: dict[str, float | str]) -> dict[str, Any]:
    """A key's settings. LiteLLM gives no budget to the requests that name no end user."""
    if default.usd is None:
        return {"customer_exceptions": exceptions} if exceptions else {}
    return default.settings("customer") | {"customer_exceptions": {"": UNLIMITED, **exceptions}}


def plain_default(common: Table) -> Budget:
    """The budget of `max_end_user_budget`, which never renews. `max_end_user_budget_id` replaces it."""
    usd = common.number("max_end_user_budget")
    return NO_BUDGET if usd is None or common.get("max_end_user_budget_id") else Budget(usd, "total")


def budget_in(row: Row) -> Budget:
    """The amount and the period of a row, or of the budget that it refers to."""
    usd = row.get("max_budget")
    return NO_BUDGET if usd is None else Budget(max(0.0, float(usd)), budget_period(row.get("budget_duration")).name)


class Customers:
    """The end users of one snapshot. `common` is the file's `litellm_settings`."""

    def __init__(self, database: Database, common: Table, now: datetime) -> None:
        self.notes: dict[str, None] = {}
        self._database = database
        self._now = now.isoformat()
        self._plain_default = plain_default(common)
        self._default_id: str = common.take("max_end_user_budget_id", str) or ""
        self._rows = [row for row in database.rows("customer") if stored_name(row.id)]
        self._is_large = len(self._rows) * len(database.rows("key")) > _PAIRS_MAX
        self._with_default = cache(self._customers_with)
        if self._default_id and not database.row("budget", self._default_id).exists:
            self.notes["max_end_user_budget_id names no budget, so end users get no default"] = None

    def default_of(self, key: Row) -> Row:
        """The default budget of a key's end users. Its limits have the names that those of an end user have."""
        own_id = str(key.members("metadata").get("end_user_budget_id", ""))
        budget = self._database.row("budget", own_id)
        if not budget.exists:
            budget = self._database.row("budget", self._default_id)
        return Row("customer", budget.id, {}, budget.columns)

    def of(self, key: Row) -> KeyCustomers:
        """What a key gets."""
        default = self.default_of(key)
        naming = self._database.keys_with_customers
        if self._is_large and naming is not None and key.id not in naming:
            self.notes["end users: keys that have never named one get only the default budget"] = None
            return KeyCustomers(settings_for(self._budget_of(default), {}), [])
        found = self._with_default(default.id)
        if found.limits:
            self.notes[_PER_KEY] = None
        return found

    def _budget_of(self, default: Row) -> Budget:
        return budget_in(default) if default.budget else self._plain_default

    def _customers_with(self, default_id: str) -> KeyCustomers:
        default_row = Row("customer", default_id, {}, self._database.row("budget", default_id).columns)
        default = self._budget_of(default_row)
        budgets: dict[str, Budget] = {}
        spends = []
        for row, budget in self._budgets(default_row, default):
            name = stored_name(row.id)
            # Names that differ only in the spaces around them are one customer here.
            budgets[name] = budget = strictest_budget([budgets.get(name, budget), budget])
            resets = (row if row.budget else default_row).get("budget_reset_at", "")
            is_renewal_due = bool(resets) and resets < self._now
            if budget.usd is not None and row.get("spend", 0) > 0 and not is_renewal_due:
                spends.append(CustomerSpend(name, budget.period, round(row.get("spend") * NANO), resets))
        exceptions = {
            name: written_exception(budget.usd, "" if budget.period == default.period else budget.period)
            for name, budget in budgets.items()
            if budget != default
        }
        return KeyCustomers(settings_for(default, exceptions), spends)

    def _budgets(self, default_row: Row, default: Budget) -> Iterator[tuple[Row, Budget]]:
        self._note_period(default_row)
        for row in self._rows:
            if row.get("blocked"):
                self.notes[_BLOCKED] = None
                yield row, Budget(0.0, default.period)
            else:
                self._note_period(row)
                yield row, budget_in(row) if row.budget else default

    def _note_period(self, row: Row) -> None:
        duration = row.get("budget_duration")
        if row.get("max_budget") is not None and (period := budget_period(duration)).remark:
            self.notes[f"end users: a budget for {duration} has to last for the period {period.name}"] = None
