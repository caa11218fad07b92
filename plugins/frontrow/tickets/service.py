"""Builds the ticket routes and starts the e-mail queue."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from email.message import EmailMessage
from typing import Any

import trio

from host.api import PluginContext, Router, SideJob, run_polling
from plugins.frontrow.orders.invoices import Invoice, newest_invoice
from plugins.frontrow.orders.service import Orders
from plugins.frontrow.orders.store import NoOrder, Order
from plugins.frontrow.sale.order_lines import lines_of
from plugins.frontrow.sale.service import Sale
from plugins.frontrow.seats.service import Seats
from plugins.frontrow.settings import Settings
from plugins.frontrow.texts import Language
from plugins.frontrow.tickets.calendar import as_rehearsal, calendar_file
from plugins.frontrow.tickets.desk_news import after_exchange, owed_at_desk, reservation_news
from plugins.frontrow.tickets.lost_tickets import AT_ONCE_MAX, LostTickets
from plugins.frontrow.tickets.mail_news import Kind, news_of, news_while_paying
from plugins.frontrow.tickets.mail_queue import INTERVAL_S, MailQueue
from plugins.frontrow.tickets.messages import WITH_CALENDAR, WITH_TICKETS, message
from plugins.frontrow.tickets.routes import TicketRoutes
from plugins.frontrow.tickets.tickets import Tickets, TicketSet, seat_names


@dataclass(frozen=True, slots=True)
class TicketOffice:
    """`mails.add` resends tickets or notifies all buyers of an event of a change."""

    tickets: Tickets
    mails: MailQueue


def open_tickets(
    nursery: trio.Nursery,
    ctx: PluginContext,
    router: Router,
    seats: Seats,
    sale: Sale,
    orders: Orders,
    print_invoice: Callable[[PluginContext, Invoice], Awaitable[bytes]] | None = None,
) -> TicketOffice:
    """Add the routes, and send e-mails where there is a mail server."""
    settings: Settings = ctx.config
    tickets = Tickets(ctx.postgres, sale.venues, sale.performances, seats.installation.secret)

    async def print_tickets(booked: TicketSet, language: Language) -> bytes:
        return await trio.to_thread.run_sync(
            _print_tickets, booked, language, settings.ticket_fonts, limiter=ctx.threads
        )

    async def compose_reservation(kind: Kind, order: Order, booked: TicketSet, url: str) -> EmailMessage:
        buyer, lines = await tickets.contact(order.id), (await lines_of(ctx.postgres, [order.id]))[order.id]
        event = await sale.venues.seat_map(order.event_id)
        seats = [seat_names(event, seat, buyer[2])[0] for seat in order.seats] if event else []
        places = "\n".join(seats or (line.description for line in lines))
        news = reservation_news(kind, order, booked.performance, buyer[2], places)
        pdf = await print_tickets(booked, buyer[2]) if booked.tickets else b""
        written = message("reserved", booked, buyer, settings.mail_from, url, pdf, b"", news=news)
        documents = await orders.invoices.of_order(order.id)
        if print_invoice and (newest := newest_invoice(documents)):
            for each in documents[documents.index(newest) :]:
                pdf = await print_invoice(ctx, each)
                written.add_attachment(pdf, maintype="application", subtype="pdf", filename=f"{each.number}.pdf")
        return written

    async def compose(booking_id: str, kind: Kind, details: Mapping[str, Any]) -> EmailMessage | None:
        try:
            order = await orders.checkout.store.find(booking_id)
        except NoOrder:
            return None
        buyer = await tickets.contact(booking_id)
        booked = await tickets.of_booking(order.event_id, booking_id, buyer[2])
        url = f"{settings.public_url.rstrip('/')}/frontrow/orders/{booking_id}" if settings.public_url else ""
        if order.is_reserved and buyer[1] and kind in ("reserved", "moved", "tickets"):
            return await compose_reservation(kind, order, booked, url)
        # An e-mail may have waited for days.
        performance = booked.performance
        purchase = await orders.checkout.refunds.purchase(booking_id)
        refunds = [each for each in purchase.refunds if each.order_id == booking_id]
        is_outdated = kind == "refund_failed" and all(
            each.state == "done" for each in (*refunds, *purchase.refunds_for(booking_id))
        )
        if buyer[1] and details.get("is_under_way") and "confirmed@" not in order.steps:
            paying = news_while_paying(kind, {**details, "after": performance.as_told()}, order, buyer[2])
            if paying is None:
                return None
            return message(kind, booked, buyer, settings.mail_from, url, b"", b"", news=paying)
        if is_outdated or not buyer[1] or (kind in ("tickets", "moved") and not booked.tickets):
            return None
        if kind == "reserved" or not (told := after_exchange(kind, details, order, refunds)):
            return None
        kind, details = told
        if (refunded_id := purchase.refunded_orders.get(details.get("refund", ""), booking_id)) != booking_id:
            is_whole = purchase.orders[refunded_id].state != "confirmed"
            return await compose(refunded_id, kind, {**details, "is_whole": is_whole})
        if len(purchase.orders) > 1:
            details = {**details, "at_desk": owed_at_desk(kind, details, order, purchase)}
        if kind == "moved" and "before" in details:
            details = {**details, "after": performance.as_told()}
            if performance.starts_at is None and details["before"]["starts_at"]:
                # The file takes the old date out of the buyer's calendar.
                old = datetime.fromisoformat(details["before"]["starts_at"]).astimezone(UTC)
                performance = replace(performance, starts_at=old, cancelled_at=old)
        pdf = await print_tickets(booked, buyer[2]) if kind in WITH_TICKETS and booked.tickets else b""
        if booked.is_rehearsal:
            performance = as_rehearsal(performance, buyer[2])
        # People share calendars, so the file does not link to the order.
        calendar = await trio.to_thread.run_sync(calendar_file, performance) if kind in WITH_CALENDAR else None
        last = max(refunds, key=lambda each: each.done_at or each.created_at, default=None)
        news = news_of(kind, details, order, booked.performance.name, buyer[2], last)
        return message(kind, booked, buyer, settings.mail_from, url, pdf, calendar or b"", news=news)

    mails = MailQueue(ctx.postgres, settings, compose, ctx.log)
    router.include(TicketRoutes(tickets, orders, print_tickets))
    lost, outage = LostTickets(ctx), SideJob(ctx.log, "requests for lost tickets wait")
    router.include(lost)
    if settings.mail_server:
        waiter = seats.queues.waiter("lost_tickets")
        nursery.start_soon(run_polling, lost.serve_some, INTERVAL_S, outage, AT_ONCE_MAX, waiter)
        nursery.start_soon(mails.run, seats.queues.waiter("mails"))
    return TicketOffice(tickets, mails)


def _print_tickets(booked: TicketSet, language: Language, fonts: Sequence[str]) -> bytes:
    # Imported at first use, in the thread: the PDF library would slow the start of every host.
    from plugins.frontrow.tickets.pdf import tickets_pdf

    return tickets_pdf(booked, language, fonts)
