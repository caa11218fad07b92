"""Builds the parts of the office and starts their tasks."""

from dataclasses import dataclass

import trio

from host.api import PluginContext, Router, SideJob, run_polling
from plugins.frontrow.accounts.accounts import Accounts
from plugins.frontrow.office.audit import Auditor
from plugins.frontrow.office.audit_routes import AuditRoutes
from plugins.frontrow.office.cancellations import LOOK_INTERVAL_S, Cancellations
from plugins.frontrow.office.desk import Desk
from plugins.frontrow.office.invoice_routes import InvoiceRoutes
from plugins.frontrow.office.operator_routes import OperatorRoutes
from plugins.frontrow.office.operators import Operators
from plugins.frontrow.office.order_changes import OrderChanges
from plugins.frontrow.office.prices import Prices
from plugins.frontrow.office.programme import Programme
from plugins.frontrow.office.rehearsals import Rehearsals
from plugins.frontrow.orders.service import Orders
from plugins.frontrow.sale.service import Sale
from plugins.frontrow.seats.service import Seats
from plugins.frontrow.settings import Settings
from plugins.frontrow.tickets.mail_queue import MailQueue


@dataclass(frozen=True, slots=True)
class Office:
    """The commands of operators also read the parts below."""

    seats: Seats
    sale: Sale
    orders: Orders
    operators: Operators
    auditor: Auditor
    accounts: Accounts
    programme: Programme
    prices: Prices
    desk: Desk
    order_changes: OrderChanges
    mails: MailQueue

    @property
    def rehearsals(self) -> Rehearsals:
        return Rehearsals(self.orders.checkout, self.sale.hold_service)


def open_office(
    nursery: trio.Nursery,
    ctx: PluginContext,
    router: Router,
    seats: Seats,
    sale: Sale,
    orders: Orders,
    mails: MailQueue,
) -> Office:
    """Start the audits, and add the routes."""
    settings: Settings = ctx.config
    operators = Operators(ctx.postgres, orders.checkout, orders.free_bookings, sale.live_seats, sale.drafts)
    router.include(OperatorRoutes(ctx, operators))
    router.include(InvoiceRoutes(ctx, orders))
    auditor = Auditor(ctx.postgres, ctx.log, settings.audit_interval, seats.clock)
    router.include(AuditRoutes(auditor, ctx))
    nursery.start_soon(auditor.run)
    prices = Prices(ctx.postgres, sale.venues)
    programme = Programme(ctx.postgres, sale.venues, prices, sale.performances, sale.drafts)
    cancellations = Cancellations(ctx.postgres, orders.checkout, orders.free_bookings, ctx.log)
    nursery.start_soon(cancellations.run, seats.queues.waiter("cancellations"))
    desk = Desk(ctx.postgres, sale.venues, sale.hold_service, orders.checkout, operators)
    outage, ended = SideJob(ctx.log, "ended reservations are not closed now"), seats.queues.waiter("reservations")
    nursery.start_soon(run_polling, desk.reservations.close_ended, LOOK_INTERVAL_S, outage, 1, ended)
    order_changes = OrderChanges(ctx.postgres, sale.venues, sale.hold_service, orders.checkout.refunds)
    accounts = Accounts(ctx.postgres, ctx.config.roles)
    return Office(seats, sale, orders, operators, auditor, accounts, programme, prices, desk, order_changes, mails)
