"""Spending per budget period."""

from dataclasses import dataclass


@dataclass(slots=True)
class Spending:
    """Money spent in the present period; a new period begins with nothing. Periods are numbered by the caller."""

    budget_nano_usd: int | None
    period: int = -1
    spent_nano_usd: int = 0
    unsettled_nano_usd: int = 0
    """The estimates for interrupted requests that wait to be settled, of this period or of earlier ones."""

    def is_exhausted(self, period: int) -> bool:
        """Whether nothing may be spent any more in this period."""
        return self.budget_nano_usd is not None and self.spent(period) >= self.budget_nano_usd

    def spent(self, period: int) -> int:
        """The amount spent in this period."""
        return self.spent_nano_usd if period == self.period else 0

    def add(self, amount_nano_usd: int, period: int) -> None:
        """Spend; what an answer cost is only known when it is there, so the last one may go beyond the budget."""
        if period != self.period:
            self.period = period
            self.spent_nano_usd = 0
        self.spent_nano_usd += amount_nano_usd

    def set(self, period: int, spent_nano_usd: int) -> None:
        """Take a book's figure."""
        self.period = period
        self.spent_nano_usd = spent_nano_usd

    def inherit_usage(self, before: "Spending") -> None:
        """Copy the period and the amount spent from `before`."""
        self.period, self.spent_nano_usd = before.period, before.spent_nano_usd
        self.unsettled_nano_usd = before.unsettled_nano_usd
