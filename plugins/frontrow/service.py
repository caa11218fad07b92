"""Connects FrontRow's parts. The host's hooks reach them through `Plugin`."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass

import trio

from host.api import Figure, OutcomeUnknown, PluginContext, Router, ServiceUnavailable, operations_of
from plugins.frontrow.accounts.accounts import Accounts
from plugins.frontrow.door.routes import DoorRoutes
from plugins.frontrow.door.service import open_door
from plugins.frontrow.extension import Hooks
from plugins.frontrow.figures.routes import FigureRoutes
from plugins.frontrow.metrics import export_totals
from plugins.frontrow.office.app.attention_pages import sentence_of
from plugins.frontrow.office.attention import Area, Survey, read_attention
from plugins.frontrow.office.invoice_routes import print_in_thread
from plugins.frontrow.office.service import Office, open_office
from plugins.frontrow.orders.service import Orders, open_orders
from plugins.frontrow.outbox.kafka import kafka_module
from plugins.frontrow.outbox.service import Outbox, open_outbox
from plugins.frontrow.sale.service import Sale, open_sale
from plugins.frontrow.seats.inventory import Inventory
from plugins.frontrow.seats.service import Seats, open_seats
from plugins.frontrow.settings import Settings
from plugins.frontrow.stampede.service import Stampedes, open_stampedes, turn_off
from plugins.frontrow.tickets.service import TicketOffice, open_tickets


@dataclass(frozen=True, slots=True)
class FrontRow:
    """All parts at work, and the router with their routes."""

    ctx: PluginContext
    router: Router
    seats: Seats
    sale: Sale
    orders: Orders
    tickets: TicketOffice
    door: DoorRoutes
    office: Office
    outbox: Outbox
    stampede: Stampedes


@asynccontextmanager
async def open_front_row(ctx: PluginContext, router: Router) -> AsyncIterator[FrontRow]:
    """FrontRow at work until the end of the block, beside any number of others on the same database.

    Raises:
        ServiceUnavailable: the database is away.
    """
    inventory = Inventory(ctx.postgres)
    try:
        installation = await inventory.installation()
    except OutcomeUnknown as error:
        # Nothing was to be changed: the host waits for the database, and counts no failure.
        raise ServiceUnavailable(str(error)) from error
    async with trio.open_nursery() as nursery:
        seats = await open_seats(nursery, ctx, inventory, installation)
        accounts = Accounts(ctx.postgres, ctx.config.roles)
        sale = await open_sale(nursery, ctx, router, seats, accounts.signed_in)
        orders = await open_orders(nursery, ctx, router, seats, sale)
        tickets = open_tickets(nursery, ctx, router, seats, sale, orders, print_in_thread)
        door = open_door(ctx, router, seats, tickets)
        office = open_office(nursery, ctx, router, seats, sale, orders, tickets.mails)
        outbox = open_outbox(nursery, ctx, router, installation, seats.queues)
        nursery.start_soon(seats.queues.run, ctx.postgres)
        stampede = await open_stampedes(nursery, ctx, router, seats, office)
        if ctx.config.demo:
            router.include(FigureRoutes(ctx, installation.namespace))
        else:
            turn_off(router, operations_of(FigureRoutes))
        await export_totals(ctx, office, outbox)
        yield FrontRow(ctx, router, seats, sale, orders, tickets, door, office, outbox, stampede)
        nursery.cancel_scope.cancel("FrontRow is closed")


class Plugin:
    """The state shared by the host's hooks during one run of the plugin."""

    def __init__(self, ctx: PluginContext) -> None:
        """Opens nothing. Raises `HostError` when Kafka is configured and its package is missing."""
        self.ctx = ctx
        self.settings: Settings = ctx.config
        self.router = Router()
        self._survey = Survey()
        self._front_row: FrontRow | None = None
        if self.settings.kafka_brokers:
            kafka_module()

    @property
    def front_row(self) -> FrontRow:
        """The parts. Raises `ServiceUnavailable` until `serve` is ready."""
        if self._front_row is None:
            raise ServiceUnavailable("FrontRow is starting")
        return self._front_row

    async def serve(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Open all parts, and keep them at work until cancelled."""
        async with open_front_row(self.ctx, self.router) as self._front_row:
            task_status.started()
            for name in self.ctx.extensions(Hooks.quartet_frontrow_payment_provider).names:
                if name != self.settings.payment_plugin:
                    self.ctx.log.warning("a payment plugin is unused: payment_plugin does not name it", provider=name)
            if self.settings.payment_plugin:
                await self._front_row.orders.payment_status.run()
            await trio.sleep_forever()

    async def figures(self) -> Sequence[Figure]:
        """The newest stampede in four numbers; none without the demo."""
        return await self.front_row.stampede.figures() if self.settings.demo else ()

    async def check_postgres(self) -> None:
        """Postgres answers, and its unique index is in place."""
        await self.front_row.seats.inventory.check_unique_index()

    async def check_attention(self, area: Area) -> None:
        """The office's list has no entry of this area. The error reaches the log, so it names no buyer."""
        sources = self.ctx.postgres, self.settings, self.front_row.office
        entries = await read_attention(*sources, area, await self._survey.kinds(*sources))
        # Cash can wait at the desk for months. An alert for it would hide all others.
        entries = [each for each in entries if each.kind != "refund_at_desk"]
        if lines := dict.fromkeys(sentence_of(each) + (f" ({each.cause})" if each.cause else "") for each in entries):
            raise ServiceUnavailable(" ".join(lines))

    async def check_redis(self) -> None:
        """Redis answers. Without it seats are sold all the same, with less fairness."""
        await self.front_row.seats.box_office.holds.ping()
