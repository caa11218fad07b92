"""The refunds and invoices of an order, as its buyer's page shows them."""

from typing import Any

from plugins.frontrow.core.payment import WON_BACK
from plugins.frontrow.office.invoice_routes import invoice_document
from plugins.frontrow.orders.service import Orders
from plugins.frontrow.orders.store import Order
from plugins.frontrow.texts import Language, money


async def receipt_of(orders: Orders, order: Order, language: Language) -> dict[str, Any]:
    """The template values `refunds`, `invoices` and `exchanged_to`."""
    purchase = await orders.checkout.refunds.purchase(order.id)
    later = [purchase.orders[each] for each in purchase.exchanged_to(order.id)]
    sums = [("new_order", each.carried) for each in later if each.carried]
    refunds = (each for each in purchase.refunds_for(order.id) if not each.moved_to)
    sums += [(WON_BACK if each.paid_by == WON_BACK else each.state, each.amount) for each in refunds]
    return {
        "refunds": [{"state": state, "sum": money(amount, order.currency, language)} for state, amount in sums],
        "exchanged_to": [each.id for each in later],
        "invoices": list(map(invoice_document, await orders.invoices.of_order(order.id))),
    }
