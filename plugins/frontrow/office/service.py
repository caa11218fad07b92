"""Builds the parts of the office and starts their tasks."""

from dataclasses import dataclass
from functools import partial

import trio

from host.api import PluginContext, Router, SideJob, run_polling
from plugins.frontrow.accounts.accounts import Accounts
from plugins.frontrow.office import bulk_jobs
from plugins.frontrow.office.audit import Auditor
from plugins.frontrow.office.audit_routes import AuditRoutes
from plugins.frontrow.office.bulk_jobs import BulkJobs, Job
from plugins.frontrow.office.cancellations import LOOK_INTERVAL_S, Cancellations
from plugins.frontrow.office.desk import Desk
from plugins.frontrow.office.imports import import_some, undo_some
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
    jobs: BulkJobs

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
    jobs = _bulk_jobs(ctx, sale, orders)
    outage = SideJob(ctx.log, "imports and corrections wait")
    due = seats.queues.waiter("bulk_jobs")
    nursery.start_soon(run_polling, jobs.work_on_due, bulk_jobs.INTERVAL_S, outage, 1, due)
    return Office(
        seats, sale, orders, operators, auditor, accounts, programme, prices, desk, order_changes, mails, jobs
    )


def _bulk_jobs(ctx: PluginContext, sale: Sale, orders: Orders) -> BulkJobs:
    async def correct_invoices(job: Job, order_ids: list[str]) -> int:
        return sum([await orders.invoices.correct(each, with_rates=True, actor=job.actor) for each in order_ids])

    rehearsals = Rehearsals(orders.checkout, sale.hold_service)
    works: dict[bulk_jobs.Kind, bulk_jobs.Work] = {
        "import": partial(import_some, ctx.postgres, sale),
        "undo import": partial(undo_some, orders.checkout),
        "correct invoices": correct_invoices,
        "remove rehearsals": rehearsals.remove,
        "correct test payments": rehearsals.correct,
    }
    return BulkJobs(ctx.postgres, works)
