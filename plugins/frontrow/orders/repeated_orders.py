"""Handles a second request to order a hold. A hold has only one order.

The buyer's details in that request correct the order. Its *terms*, such as the voucher, must be those of the order.
"""

from itertools import zip_longest
from typing import Any, Final

from host.api import HttpProblem, Postgres
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.orders.by_seat import HeldPlaces
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.document import order_document
from plugins.frontrow.orders.models import BuyerDetails, OrderRequest
from plugins.frontrow.orders.return_urls import keep_return_url
from plugins.frontrow.orders.store import Order
from plugins.frontrow.orders.vouchers import normalise
from plugins.frontrow.sale.order_lines import places_of

_TERMS: Final = """
SELECT return_url, coalesce(code, '') FROM frontrow.orders
  LEFT JOIN frontrow.voucher_uses ON order_id = orders.id LEFT JOIN frontrow.vouchers ON vouchers.id = voucher_id
 WHERE orders.id = %s
"""


def details_of(wanted: OrderRequest) -> dict[str, Any]:
    """The buyer's details that a request names."""
    return wanted.model_dump(include=set(BuyerDetails.model_fields), exclude_unset=True)


async def repeat_order(checkout: Checkout, order: Order, hold: Hold, wanted: OrderRequest) -> list[str]:
    """Apply a request to the order that its hold already has. Returns the fields that came too late to take effect.

    Raises:
        HttpProblem: 409 "order-exists": the order is not paid, and has other terms.
    """
    ignored = await _other_terms(checkout.postgres, order, hold, wanted)
    # The office may have changed a paid order's places, so its first request may no longer fit it.
    if ignored and not order.has_had_seats:
        text = f"this hold already has an order, which differs in: {', '.join(ignored)}. Pay that order, or cancel it"
        document = order_document(order)
        raise HttpProblem(409, text, type="order-exists", title="Order exists", fields=ignored, order=document)
    await keep_return_url(checkout.postgres, order.id, wanted.return_url)
    details = details_of(wanted)
    if set(order.seats) != set(hold.seats):
        for field in ("holders", "holders_by_seat"):
            if details.pop(field, None):
                ignored.append(field)
    if details:
        ignored += await checkout.correct(order.id, details)
    return ignored


async def _other_terms(postgres: Postgres, order: Order, hold: Hold, wanted: OrderRequest) -> list[str]:
    return_url, voucher = await postgres.fetch_one(_TERMS, [order.id]) or ("", "")
    places = (await places_of(postgres, [order.id])).get(order.id, [])
    has_reductions = [place.reduction for place in places]
    wants_reductions = HeldPlaces.of(hold).arrange("reductions", wanted.reductions, wanted.reductions_by_seat)
    fields = []
    # Places without a price use no voucher, and an order without a price has no method of payment.
    if (order.price or voucher) and normalise(wanted.voucher) != voucher:
        fields.append("voucher")
    if any(has != wants for has, wants in zip_longest(has_reductions, wants_reductions, fillvalue="")):
        fields.append("reductions_by_seat" if wanted.reductions_by_seat else "reductions")
    if order.price and wanted.method != order.method:
        fields.append("method")
    if return_url and wanted.return_url not in ("", return_url):
        fields.append("return_url")
    return fields
