"""The refunds and invoices of an order, as its buyer's page shows them."""

from typing import Any

from plugins.frontrow.core.desk import RESERVED
from plugins.frontrow.office.invoice_routes import invoice_document
from plugins.frontrow.orders.service import Orders
from plugins.frontrow.orders.store import Order
from plugins.frontrow.texts import Language, money


async def receipt_of(orders: Orders, order: Order, language: Language) -> dict[str, Any]:
    """The template values `refunds` and `invoices`."""
    if not order.captured and order.method != RESERVED:
        return {"refunds": [], "invoices": []}
    refunds = await orders.checkout.refunds.of_order(order.id)
    return {
        "refunds": [
            {"state": each.moved_to or each.state, "sum": money(each.amount, order.currency, language)}
            for each in refunds
        ],
        "invoices": list(map(invoice_document, await orders.invoices.of_order(order.id))),
    }
