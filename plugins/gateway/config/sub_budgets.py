"""The budgets that a key gives its customers and a team its members, as their settings describe them."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final, NamedTuple

from plugins.gateway.config.customer_exceptions import UNLIMITED, read_exception, written_exception
from plugins.gateway.core.usage import NANO

_PERIODS: Final = ("day", "week", "month", "total")


class Budget(NamedTuple):
    """`usd` is None for no limit."""

    usd: float | None = None
    period: str = "month"

    @property
    def nano_usd(self) -> int | None:
        return None if self.usd is None else round(self.usd * NANO)

    def settings(self, prefix: str) -> dict[str, Any]:
        """The two settings whose names begin with this word."""
        return {f"{prefix}_budget_usd": self.usd, f"{prefix}_budget_period": self.period}


@dataclass(frozen=True)
class CustomerBudgets:
    """`exceptions` are as in the settings. The customer "" stands for the requests that name none."""

    default: Budget
    exceptions: Mapping[str, float | str]

    @cached_property
    def limits_anybody(self) -> bool:
        return self.default.usd is not None or any(each != UNLIMITED for each in self.exceptions.values())

    def of(self, customer: str) -> Budget:
        """The budget of one customer."""
        if customer not in self.exceptions:
            return self.default
        usd, period = read_exception(self.exceptions[customer])
        return Budget(usd, period or self.default.period)

    def settings(self) -> dict[str, Any]:
        """The three settings of the key."""
        return self.default.settings("customer") | {"customer_exceptions": self.exceptions}


NO_BUDGET: Final = Budget()
NO_CUSTOMER_BUDGETS: Final = CustomerBudgets(NO_BUDGET, {})


def strictest_budget(budgets: Sequence[Budget]) -> Budget:
    """The lowest amount for the longest period. The first budget, if none of them is a limit."""
    amounts = [each.usd for each in budgets if each.usd is not None]
    periods = [each.period for each in budgets if each.usd is not None]
    return Budget(min(amounts), max(periods, key=_PERIODS.index)) if amounts else budgets[0]


def strictest_customer_budgets(several: Sequence[CustomerBudgets]) -> CustomerBudgets:
    """The settings that give each customer its `strictest_budget`."""
    default = strictest_budget([each.default for each in several])
    exceptions = {}
    for customer in _customers_in(several):
        usd, period = strictest_budget([each.of(customer) for each in several])
        exceptions[customer] = written_exception(usd, "" if period == default.period else period)
    return CustomerBudgets(default, exceptions)


def _customers_in(several: Iterable[CustomerBudgets]) -> list[str]:
    return sorted({customer for each in several for customer in each.exceptions})
