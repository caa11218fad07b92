"""Books money that went back without FrontRow: a refund in the provider's dashboard, or a lost dispute."""

from typing import TYPE_CHECKING, Final

from host.api import ServiceUnavailable
from plugins.frontrow.core.shares import shares
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.sale.order_lines import lines_of

if TYPE_CHECKING:
    from host.api import Postgres

# FrontRow lowers the price before it asks for a refund, so its own refunds leave no excess.
_EXCESS: Final = """
SELECT price - (captured - %s) FROM frontrow.orders WHERE id = %s AND state = 'confirmed' FOR NO KEY UPDATE
"""
_LOWER_PRICE: Final = """
WITH lowered AS (
    UPDATE frontrow.orders
       SET price = captured - %(refunded)s, refunded = greatest(refunded, %(refunded)s), changed_at = clock_timestamp()
     WHERE id = %(order)s
)
INSERT INTO frontrow.partial_refunds (order_id, amount, until, tax_rate, reason, done_at)
SELECT %(order)s, amount, %(refunded)s, tax_rate, %(reason)s, clock_timestamp()
  FROM unnest(%(amounts)s::bigint[], %(rates)s::numeric[]) AS part (amount, tax_rate)
"""


async def book_external_refund(
    postgres: "Postgres", checkout: Checkout, order_id: str, refunded: int, reason: str
) -> None:
    """Bring an order in line with the total that the provider has `refunded`. Safe to repeat.

    A full refund cancels the tickets and frees the seats. A partial one lowers the price, and the tickets stay valid.

    Raises:
        NoOrder: there is no such order.
        ServiceUnavailable: the order's capture is not booked yet, or the database is unavailable. Try again later.
    """
    order = await checkout.store.find(order_id)
    if order.state in ("authorised", "claimed", "captured"):
        raise ServiceUnavailable("the payment of this order is not booked yet")
    if order.state != "confirmed" or order.captured - refunded >= order.price:
        return
    if refunded >= order.captured:
        await checkout.refund(order_id, reason)
        return
    lines = (await lines_of(postgres, [order_id]))[order_id]
    async with postgres.transaction() as connection:
        row = await (await connection.execute(_EXCESS, [refunded, order_id])).fetchone()
        if row is not None and row[0] > 0:
            parts = {
                "amounts": shares(row[0], [line.price for line in lines]),
                "rates": [line.tax_rate for line in lines],
            }
            await connection.execute(_LOWER_PRICE, {"order": order_id, "refunded": refunded, "reason": reason, **parts})
