"""An order as the API, the pages and the receipts show it."""

from collections.abc import Sequence
from typing import Any, Final

from host.api import HttpProblem
from plugins.frontrow.core.checkout import PERFORMANCE_CANCELLED, REHEARSAL_OVER, SALE_ENDED
from plugins.frontrow.core.desk import BY_OFFICE, EXCHANGED, VOUCHER_PASSED_ON
from plugins.frontrow.core.payment import DISPUTE_LOST
from plugins.frontrow.orders.refund_states import Refund
from plugins.frontrow.orders.store import Order
from plugins.frontrow.seats.box_office import GONE, LIMIT, SOLD

OWN_REASONS: Final = (
    *("", SOLD, GONE, LIMIT, SALE_ENDED, PERFORMANCE_CANCELLED, "hold-lost", "by the buyer", "by the house"),
    *(EXCHANGED, "exchanged for cheaper seats", DISPUTE_LOST, "refunded at Stripe", "refunded at the payment provider"),
    *(REHEARSAL_OVER, VOUCHER_PASSED_ON),
)
"""Any other reason for a refund or a cancellation has the words of a clerk."""


def order_document(order: Order, refunds: Sequence[Refund] = (), *, for_staff: bool = False) -> dict[str, Any]:
    """The API representation of an order."""

    def shown(reason: str) -> str:
        return reason if for_staff or reason in OWN_REASONS else BY_OFFICE

    is_ended = order.state in ("cancelled", "voiding", "voided", "refunding", "refunded")
    document: dict[str, Any] = {
        "id": order.id,
        "url": f"/api/frontrow/orders/{order.id}",
        "event_id": order.event_id,
        "buyer": order.buyer,
        "seats": list(order.seats_as_held),
        "area": order.area or None,
        "quantity": order.quantity,
        "price": order.price,
        "currency": order.currency,
        "state": order.state,
        "method": order.method,
        "is_rehearsal": order.is_rehearsal,
        "payment_id": order.payment_id,
        "captured": order.captured,
        "refunded": order.refunded,
        "refunds": [
            {"id": each.id, "amount": each.amount, "state": each.state, "reason": shown(each.reason)}
            | ({"moved_to": each.moved_to} if each.moved_to else {})
            | ({"paid_by": each.paid_by} if each.paid_by else {})
            for each in refunds
        ],
        "reason": shown(order.reason) if is_ended else order.reason,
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
