"""Builds the checkout, the payment provider and their routes."""

import hashlib
import hmac
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

import trio

from host.api import (
    Clocks,
    PluginContext,
    PoolLimits,
    Postgres,
    Router,
    SideJob,
    TrioTransport,
    outbound_transport,
    run_polling,
)
from plugins.frontrow.orders import demo_reset, search_index
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.demo_reset import DemoReset
from plugins.frontrow.orders.free_bookings import FreeBookings
from plugins.frontrow.orders.invoices import AT_ONCE_MAX as INVOICES_AT_ONCE_MAX
from plugins.frontrow.orders.invoices import Invoices
from plugins.frontrow.orders.payment_mode import PaymentMode
from plugins.frontrow.orders.payment_router import PaymentRouter
from plugins.frontrow.orders.payment_status import PaymentStatus
from plugins.frontrow.orders.payments import HttpPaymentProvider, PaymentProvider
from plugins.frontrow.orders.plugin_provider import PluginProvider
from plugins.frontrow.orders.refunds import AT_ONCE_MAX as REFUNDS_AT_ONCE_MAX
from plugins.frontrow.orders.routes import OrderRoutes
from plugins.frontrow.orders.search_index import SearchIndex
from plugins.frontrow.orders.simulated.ledger import Ledger
from plugins.frontrow.orders.simulated.provider import SimulatedProvider
from plugins.frontrow.orders.simulated.server import IDLE_S, serve_loopback
from plugins.frontrow.orders.store import OrderStore
from plugins.frontrow.orders.stripe.api import StripeApi
from plugins.frontrow.orders.stripe.modes import learn_modes
from plugins.frontrow.orders.stripe.provider import StripeProvider
from plugins.frontrow.orders.stripe.webhooks import StripeWebhooks
from plugins.frontrow.sale.service import Sale
from plugins.frontrow.seats.inventory import Installation
from plugins.frontrow.seats.service import Seats
from plugins.frontrow.settings import Settings

QUEUE_INTERVAL_S: Final = 1.0
"""How often the queues of refunds and invoices are read."""


@dataclass(frozen=True, slots=True)
class Orders:
    """`simulated` is None where another payment provider is configured.

    `find_test_payments` asks the provider which old payments were tests, and may raise `OutcomeUnknown`.
    """

    checkout: Checkout
    free_bookings: FreeBookings
    simulated: SimulatedProvider | None
    invoices: Invoices
    payment_status: PaymentStatus
    find_test_payments: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint


async def open_orders(nursery: trio.Nursery, ctx: PluginContext, router: Router, seats: Seats, sale: Sale) -> Orders:
    """Start the checkout, and the simulated provider with a listener for its reports."""
    settings: Settings = ctx.config
    secret = payment_secret(settings, seats.installation)
    is_simulated = settings.stripe_key is None and not settings.payment_url and not settings.payment_plugin
    # It also runs with `demo = false`, because demo sales from before may still be paid or refunded.
    simulated = SimulatedProvider(Ledger(ctx.postgres), ctx.http, secret)
    simulated_url = await nursery.start(simulated.run)
    transport = outbound_transport(PoolLimits(idle_s=IDLE_S), Clocks())
    nursery.start_soon(_run_transport, transport)
    online: PaymentProvider
    find_test_payments: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint
    status_of = partial(PaymentStatus, ctx.postgres, log=ctx.log)
    if settings.stripe_key is not None:
        key = settings.stripe_key.reveal()
        webhook_secret = settings.stripe_webhook_secret.reveal() if settings.stripe_webhook_secret else ""
        status = status_of("stripe", is_test_mode=not settings.takes_real_money, webhook_secret=webhook_secret)
        api = StripeApi(ctx.http, settings.stripe_url, key, settings.payment_timeout, status.note_refusal)
        online = stripe = StripeProvider(api, ctx.postgres, settings.public_url, status.pages)
        status.probe, status.page_probe = stripe.check_key, stripe.check_page
        find_test_payments = partial(learn_modes, api, ctx.postgres, is_test_mode=status.is_test_mode)
        nursery.start_soon(_run_once, find_test_payments, SideJob(ctx.log, "old test payments are not found now"))
    elif settings.payment_plugin:
        status = status_of("plugin", is_test_mode=False)
        online = plugin = PluginProvider(ctx, status)
        status.probe, status.is_down = plugin.check, plugin.is_down
    else:
        status = status_of("simulated" if is_simulated else "other", is_test_mode=is_simulated)
        url = settings.payment_url or simulated_url
        online = generic = HttpPaymentProvider(transport, url, settings.payment_timeout)
        generic.on_refused_key = status.note_refusal
        status.probe_with(generic)
    # Only a host tests a payment plugin. A command cannot reach it, and would raise a false alarm.
    if not is_simulated and not settings.payment_plugin:
        nursery.start_soon(status.run)
    for_demos = online if is_simulated else HttpPaymentProvider(transport, simulated_url, settings.payment_timeout)
    mode = _mode_of(status, ctx.postgres)
    provider = PaymentRouter(online, for_demos, ctx.postgres, mode)
    store = OrderStore(ctx.postgres, wait_for_work=seats.queues.waiter("orders"))
    checkout = Checkout(sale.hold_service, store, provider, sale.venues, ctx.postgres, settings, ctx.log, mode)
    await nursery.start(checkout.run)
    invoices = Invoices(ctx.postgres)

    async def send_refunds() -> int:
        # The workers of a host share the provider's rate limit.
        return await checkout.refunds.settle_due() if ctx.siblings.is_leader else 0

    for work, batch_max, text, wait_for_work in (
        (send_refunds, REFUNDS_AT_ONCE_MAX, "refunds are not sent now", seats.queues.waiter("refunds")),
        (invoices.issue_due, INVOICES_AT_ONCE_MAX, "invoices are not issued now", seats.queues.waiter("invoices")),
    ):
        nursery.start_soon(run_polling, work, QUEUE_INTERVAL_S, SideJob(ctx.log, text), batch_max, wait_for_work)
    index = SearchIndex(ctx.postgres)
    outage = SideJob(ctx.log, "new orders are not indexed for the search now")
    pace = search_index.INTERVAL_S, outage, search_index.AT_ONCE_MAX, seats.queues.waiter("search")
    nursery.start_soon(run_polling, index.index_due, *pace)
    reset, outage = DemoReset(ctx.postgres, sale.hold_service), SideJob(ctx.log, "samples are not reset now")
    nursery.start_soon(run_polling, reset.delete_due, demo_reset.INTERVAL_S, outage, demo_reset.AT_ONCE_MAX)
    free_bookings = FreeBookings(ctx.postgres, sale.hold_service)
    routes = OrderRoutes(checkout, free_bookings, seats, sale, secret, ctx.is_admin)
    router.include(routes)
    stripe_secret = settings.stripe_webhook_secret.reveal().encode() if settings.stripe_webhook_secret else None
    router.include(StripeWebhooks(checkout, ctx.postgres, stripe_secret, seats.clock, ctx.log, status))

    async def accept_report(method: str, target: str, headers: Mapping[str, str], body: bytes) -> tuple[int, Any]:
        return await routes.receive(headers, body)

    port: int = await nursery.start(lambda **started: serve_loopback(accept_report, **started))
    simulated.notify_url = f"http://127.0.0.1:{port}/"
    return Orders(checkout, free_bookings, simulated if is_simulated else None, invoices, status, find_test_payments)


def _mode_of(status: PaymentStatus, postgres: Postgres) -> PaymentMode:
    if status.provider == "simulated":
        return PaymentMode(postgres, "simulated")
    return PaymentMode(postgres, "test" if status.is_test_mode else "real")


def payment_secret(settings: Settings, installation: Installation) -> bytes:
    """The key that signs the reports of the payment provider."""
    if settings.payment_secret is not None:
        return settings.payment_secret.reveal().encode()
    return hmac.digest(installation.secret, b"frontrow payments", hashlib.sha256)


async def _run_once(work: Callable[[], Awaitable[None]], job: SideJob) -> None:
    with job:
        await work()


async def _run_transport(transport: TrioTransport) -> None:
    """Read the provider's answers in one task, whose clock stops once the idle connections are closed."""
    async with transport, trio.open_nursery() as nursery:
        nursery.start_soon(transport.run_watch)
        while True:
            await trio.sleep(IDLE_S)
            transport.close_expired()
