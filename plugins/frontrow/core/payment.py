"""A payment as the payment provider reports it."""

from dataclasses import dataclass
from typing import Final, Literal

DISPUTE_LOST: Final = "dispute lost"
WON_BACK: Final = "won_back"
"""The `paid_by` of a chargeback that the bank has reversed. The order no longer owes it, and the organiser has it."""


@dataclass(frozen=True, slots=True)
class ProviderRefund:
    """Money that the provider pays back. `refund_id` names FrontRow's refund if FrontRow asked for it.

    `reason` is what the order records if it did not owe this money. `can_fail` means that "done" is not final.
    `created_at` is in Unix seconds.
    """

    id: str
    amount: int
    state: Literal["pending", "done", "failed"]
    reason: str
    refund_id: str = ""
    problem: str = ""
    created_at: float | None = None
    can_fail: bool = False


@dataclass(frozen=True, slots=True)
class Payment:
    """The state of a payment. Sums are totals in the currency's smallest unit.

    `url` is where the buyer pays, with providers that have a page for it.
    """

    id: str
    order_id: str
    amount: int
    state: str
    authorised: int
    captured: int
    refunded: int
    url: str = ""
    refunds: tuple[ProviderRefund, ...] = ()

    @property
    def all_refunds(self) -> tuple[ProviderRefund, ...]:
        """The refunds. For a provider that reports only a total, that total is one refund, which grows."""
        if self.refunds or not self.refunded:
            return self.refunds
        return (ProviderRefund(self.id, self.refunded, "done", "refunded at the payment provider"),)

    @property
    def has_money(self) -> bool:
        """Whether money is reserved or was captured."""
        return self.authorised > 0 and self.state not in ("pending", "declined", "voided", "refunded")

    @property
    def is_pending(self) -> bool:
        """Whether the provider has not decided yet."""
        return self.state == "pending"
