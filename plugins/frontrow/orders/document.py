"""An order as the API, the pages and the receipts show it."""

from collections.abc import Sequence
from typing import Any

from host.api import HttpProblem
from plugins.frontrow.orders.refund_states import Refund
from plugins.frontrow.orders.store import Order


def order_document(order: Order, refunds: Sequence[Refund] = ()) -> dict[str, Any]:
    """The API representation of an order."""
    document: dict[str, Any] = {
        "id": order.id,
        "url": f"/api/frontrow/orders/{order.id}",
        "event_id": order.event_id,
        "buyer": order.buyer,
        "seats": list(order.seats),
        "area": order.area or None,
        "quantity": order.quantity,
        "price": order.price,
        "currency": order.currency,
        "state": order.state,
        "method": order.method,
        "payment_id": order.payment_id,
        "captured": order.captured,
        "refunded": order.refunded,
        "refunds": [
            {"id": each.id, "amount": each.amount, "state": each.state, "reason": each.reason}
            | ({"moved_to": each.moved_to} if each.moved_to else {})
            for each in refunds
        ],
        "reason": order.reason,
        "pay_by": order.pay_by,
        "left_ms": max(order.left_ms, 0) if order.state in ("held", "unpaid") else 0,
        "steps": [
            {"state": state, "at": int(at) / 1000} for state, _, at in (s.partition("@") for s in order.steps.split())
        ],
    }
    if order.pay_url:
        document["pay_url"] = order.pay_url
    if order.state == "confirmed":
        document["booking_url"] = f"/api/frontrow/bookings/{order.id}"
    return document


def unless_declined(order: Order) -> Order:
    """The order, unless its card was refused at the capture. Raises `HttpProblem` 402 then."""
    if order.state == "unpaid":
        title = "Payment declined"
        raise HttpProblem(402, order.reason, type="payment-declined", title=title, order=order_document(order))
    return order
