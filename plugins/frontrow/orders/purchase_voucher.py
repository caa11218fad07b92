"""The voucher of a purchase. All its orders share one fixed amount, which stays with the places that remain.

While a part of that amount is unused, no place that the voucher is for costs anything. `Refunds.pass_voucher_on`
restores this after a change.
"""

from dataclasses import dataclass, field
from typing import Any, Final

from plugins.frontrow.core.pricing import Discount
from plugins.frontrow.orders.purchases import ORDERS_OF

_PURCHASE: Final = ORDERS_OF.format("%(order)s::uuid")
# Whoever locks two orders of a purchase takes the later one first.
_LOCK: Final = f"SELECT FROM frontrow.orders WHERE id = {_PURCHASE} ORDER BY created_at DESC FOR NO KEY UPDATE"
_TERMS: Final = f"""
SELECT coalesce(percent, 0), used.amount
  FROM frontrow.voucher_uses AS used JOIN frontrow.vouchers ON vouchers.id = voucher_id WHERE order_id = {_PURCHASE}
"""
_ORDERS: Final = f"""
SELECT order_id::text, sum(voucher)::bigint, sum(place.price * has_voucher::int)::bigint
  FROM frontrow.current_places AS place JOIN frontrow.orders AS known ON known.id = order_id
 WHERE order_id = {_PURCHASE} AND state NOT IN ('refunding', 'refunded')
 GROUP BY order_id, created_at ORDER BY created_at
"""
_IS_FOR: Final = f"""
SELECT EXISTS (
    SELECT FROM frontrow.voucher_uses JOIN frontrow.vouchers AS voucher ON voucher.id = voucher_id
      LEFT JOIN frontrow.performances AS performance ON performance.event_id = %(event)s
     WHERE order_id = {_PURCHASE} AND coalesce(voucher.event_id = %(event)s, true)
       AND (voucher.series_id IS NULL OR voucher.series_id = performance.series_id))
"""


@dataclass(frozen=True, slots=True)
class PurchaseVoucher:
    """It stays when the voucher expires or is switched off. The sums are by order, and only of a fixed amount."""

    discount: Discount = field(default_factory=Discount)
    used: dict[str, int] = field(default_factory=dict)
    payable: dict[str, int] = field(default_factory=dict)
    """What the places that the voucher is for still cost."""

    def passed_on(self, order_id: str, unused: int) -> int:
        """How much of an amount that this order does not need would pay for the other orders."""
        others = sum(amount for each, amount in self.payable.items() if each != order_id)
        return min(unused, others)

    def passed_on_by_end(self, order_id: str) -> int:
        """By how much the other orders become cheaper if this one ends."""
        return self.passed_on(order_id, self.discount.amount + self.used.get(order_id, 0))


async def lock_purchase(connection: Any, order_id: str) -> None:
    """Lock all orders of a purchase. A change that may pass a voucher on takes no other lock before."""
    await connection.execute(_LOCK, {"order": order_id})


async def voucher_of(connection: Any, order_id: str) -> PurchaseVoucher:
    """The voucher of an order's purchase. Without one, it takes nothing off."""
    cursor = await connection.execute(_TERMS, {"order": order_id})
    percent, amount = await cursor.fetchone() or (0, 0)
    if not amount:
        return PurchaseVoucher(Discount(percent))
    cursor = await connection.execute(_ORDERS, {"order": order_id})
    rows = await cursor.fetchall()
    used = {each: share for each, share, _ in rows}
    payable = {each: price for each, _, price in rows if price}
    unused = max(amount - sum(used.values()), 0)
    return PurchaseVoucher(Discount(amount=unused), used, payable)


async def is_voucher_for(connection: Any, order_id: str, event_id: int) -> bool:
    """Whether the purchase has a voucher that is for this performance today."""
    cursor = await connection.execute(_IS_FOR, {"order": order_id, "event": event_id})
    (is_for,) = await cursor.fetchone()
    return bool(is_for)
