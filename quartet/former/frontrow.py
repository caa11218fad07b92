"""FrontRow's former names."""

from dataclasses import replace
from datetime import datetime
from types import SimpleNamespace
from typing import Any, Final
from uuid import UUID

from babel.dates import format_datetime

from host.api import OutageLog as OutageLog
from host.api import Postgres, operations_of
from plugins.frontrow.core.desk import desk_payment, order_of
from plugins.frontrow.core.payment import Payment, ProviderRefund
from plugins.frontrow.office import audit_routes, operator_routes
from plugins.frontrow.office.app import invoice_pages, order_pages, place_pages
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.invoices import prepare_change
from plugins.frontrow.orders.payment_router import PaymentRouter
from plugins.frontrow.orders.payments import PaymentProvider
from plugins.frontrow.orders.refund_ledger import open_books
from plugins.frontrow.orders.refund_states import moved
from plugins.frontrow.orders.routes import OrderRoutes
from plugins.frontrow.orders.stripe.webhooks import StripeWebhooks
from plugins.frontrow.outbox.webhook_routes import WebhookRoutes
from plugins.frontrow.sale import booking_routes, event_routes, order_lines, waiting_room_routes
from plugins.frontrow.stampede.run_routes import RunRoutes
from plugins.frontrow.stampede.strategies.routes import ComparisonRoutes
from plugins.frontrow.texts import Language
from plugins.frontrow.tickets.routes import TicketRoutes

AUDIT_OPERATIONS: Final = operations_of(audit_routes.AuditRoutes)
BOOKING_OPERATIONS: Final = operations_of(booking_routes.BookingRoutes)
COMPARISON_OPERATIONS: Final = operations_of(ComparisonRoutes)
EVENT_OPERATIONS: Final = operations_of(event_routes.EventRoutes)
OPERATOR_OPERATIONS: Final = operations_of(operator_routes.OperatorRoutes)
ORDER_OPERATIONS: Final = operations_of(OrderRoutes)
RUN_OPERATIONS: Final = operations_of(RunRoutes)
STRIPE_OPERATIONS: Final = operations_of(StripeWebhooks)
TICKET_OPERATIONS: Final = operations_of(TicketRoutes)
WAITING_ROOM_OPERATIONS: Final = operations_of(waiting_room_routes.WaitingRoomRoutes)
WEBHOOK_OPERATIONS: Final = operations_of(WebhookRoutes)

INTERVAL_S: Final = 1.0
"""The greatest age of a metric. Each scrape now reads the current values."""
KEEPER_ANSWERS_S: Final = 0.0
"""A scan no longer waits for the keeper."""
KEEP_LINES_OF_ORDER: Final = order_lines._KEEP.format(which="known.id = %(order)s")
TICKET_HEADER: Final = "x-queue-ticket"

_CAPTURED: Final = "SELECT captured FROM frontrow.orders WHERE id = %s AND payment_id = %s"


class DemoPaymentProvider(PaymentRouter):
    """Asks `simulated` about demo sales, and `real` about all others."""

    def _of_desk(self, payment_id: str, amount: int) -> None:
        return None


class DeskPaymentProvider(PaymentRouter):
    """Answers for payments at the desk. With `postgres` it also confirms their refunds, as in release 0.1.1."""

    def __init__(self, provider: PaymentProvider, postgres: Postgres | None = None) -> None:
        super().__init__(provider, provider)
        self._postgres = postgres

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        if self._postgres is None or (paid := self._of_desk(payment_id, 0)) is None:
            return await super().refund(payment_id, amount, refund_id, attempt)
        captured = int(await self._postgres.fetch_value(_CAPTURED, [paid.order_id, payment_id]) or 0)
        return desk_payment(paid.order_id, captured, min(amount, captured))


async def book_external_refund(
    postgres: Postgres, checkout: Checkout, order_id: str, refunded: int, reason: str
) -> None:
    """Book that at least `refunded` in all has gone back to the buyer, for this `reason`. Safe to repeat.

    It asks the provider first, so that no refund is booked twice. It raises what `Refunds.compare` raises.
    """
    order = await checkout.store.find(order_id)
    if order_of(order.payment_id or "") is not None:
        await _book_handed_back(postgres, checkout, order_id, refunded, reason)
    elif payment := await checkout.provider.find(order_id):
        seen = {each.id: replace(each, reason=reason) for each in payment.all_refunds}
        # The payment's own id names the part of the total that the provider does not list as single refunds.
        rest = min(refunded, payment.captured) - sum(each.amount for each in payment.refunds if each.state != "failed")
        if rest > (seen[payment.id].amount if payment.id in seen else 0):
            seen[payment.id] = ProviderRefund(payment.id, rest, "done", reason)
        await checkout.refunds.accept(order_id, replace(payment, refunds=tuple(seen.values())))


async def _book_handed_back(postgres: Postgres, checkout: Checkout, order_id: str, refunded: int, reason: str) -> None:
    async with postgres.transaction() as connection, open_books(connection, order_id) as books:
        order = books.order
        excess = order.price - (order.captured - refunded) if order.state == "confirmed" else 0
        if 0 < excess < order.price:
            await prepare_change(connection, order_id)
            books.put(moved(await books.owe(await books.lower_price(excess), reason), "done", books.now))
    if excess > 0 and refunded >= order.captured:
        await checkout.refund(order_id, reason)
        for refund in await checkout.refunds.of_order(order_id):
            await checkout.refunds.hand_back(refund.id, "book_external_refund")


def short_time(time: datetime, language: Language) -> str:
    """A date and a time in few letters."""
    return format_datetime(time, "short", locale=language)


def _parts_of(pages: order_pages.OrderPages) -> tuple[Any, ...]:
    """The arguments for further pages of an order, with a guard that adds no route."""
    guard = SimpleNamespace(office=pages._office, add=lambda *_, **__: None, add_action=lambda *_, **__: None)
    return guard, pages._ctx, pages._page


async def invoice(self: order_pages.OrderPages, order_id: UUID) -> Any:
    return await invoice_pages.InvoicePages(*_parts_of(self)).invoice(order_id)


async def change_places(self: order_pages.OrderPages, order_id: UUID) -> Any:
    return await place_pages.PlacePages(*_parts_of(self)).change_places(order_id)
