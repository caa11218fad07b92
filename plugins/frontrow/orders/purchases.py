"""The account of a purchase: a first order, the orders that exchanges made from it, and their payments and refunds.

It is derived from the orders, so it also covers those of earlier releases. `refund_ledger.purchase_of` reads it.
"""

from collections import Counter
from dataclasses import dataclass
from typing import Final, NamedTuple

from plugins.frontrow.core.desk import PAID_LATER
from plugins.frontrow.orders.refund_states import Refund

FIRST_OF: Final = "coalesce((SELECT first_id FROM frontrow.exchanges WHERE order_id = {0}), {0})"
ORDERS_OF: Final = f"ANY(ARRAY(SELECT order_id FROM frontrow.exchanges WHERE first_id = {FIRST_OF}) || {FIRST_OF})"
"""SQL for all orders of the purchase that has the order `{0}`."""
# `Books.owe` saves the first order's refund right before the later order's entry. A retry keeps `created_at`.
REFUNDED_ORDER: Final = """coalesce((
SELECT order_id FROM frontrow.exchanges JOIN frontrow.refunds AS back USING (order_id)
 WHERE first_id = refund.order_id AND back.moved_to = 'first_order' AND refund.created_at = (
       SELECT max(created_at) FROM frontrow.refunds WHERE order_id = first_id AND position < back.position)
 LIMIT 1), refund.order_id)"""
"""SQL for the order whose tickets `refund` is for. The first order makes the online refunds of all later ones."""


class Member(NamedTuple):
    """An order of a purchase. `paid` came from the buyer by `method`, and `carried` from the order `source_id`."""

    id: str
    source_id: str | None
    state: str
    method: str
    paid: int
    carried: int
    at_provider: int


@dataclass(frozen=True, slots=True)
class Purchase:
    """`orders` has the oldest first. `refunded_orders` has each refund's `REFUNDED_ORDER`, by the refund's id."""

    orders: dict[str, Member]
    refunds: list[Refund]
    refunded_orders: dict[str, str]

    @property
    def payments(self) -> list[Member]:
        return [each for each in self.orders.values() if each.paid]

    def exchanged_to(self, order_id: str) -> list[str]:
        """The orders that took tickets from this one."""
        return [each.id for each in self.orders.values() if each.source_id == order_id]

    def refunds_for(self, order_id: str) -> list[Refund]:
        """The refunds for an order's tickets, whichever order makes them, and what it has paid for new tickets."""
        own = (each for each in self.refunds if self.refunded_orders[each.id] == order_id)
        return [each for each in own if each.moved_to != "first_order"]

    def method_of(self, refund: Refund) -> str:
        """The method of the payment that a refund returns."""
        return refund.paid_by or self.orders[refund.order_id].method

    def ways_back(self, order_id: str, amount: int) -> Counter[str]:
        """How a further refund would be divided among the methods. The online payment goes first."""
        first = next(iter(self.orders.values()))
        online = amount if order_id == first.id and first.method not in PAID_LATER else 0
        online = online or min(amount, self.orders[order_id].at_provider)
        return Counter({first.method: online}) + self.ways_by_hand(order_id, amount - online)

    def ways_by_hand(self, order_id: str, amount: int) -> Counter[str]:
        """How the desk pays an amount back. The order's own payments go first. No method returns more than it took."""
        left, ways, own = Counter[str](), Counter[str](), [self.orders[order_id]]
        for payment in self.payments:
            left[payment.method] += payment.paid if payment.method in PAID_LATER else 0
        for refund in self.refunds:
            if not refund.moved_to and not refund.lacks_method:
                left[self.method_of(refund)] -= refund.amount
        while source_id := own[-1].source_id:
            own.append(self.orders[source_id])
        for each in (*own, *self.payments):
            ways[each.method] += max(min(amount - ways.total(), each.paid, left[each.method] - ways[each.method]), 0)
        return +ways
