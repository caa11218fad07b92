"""Builds the door's routes."""

from host.api import PluginContext, Router
from plugins.frontrow.accounts.accounts import Accounts
from plugins.frontrow.door.admissions import Admissions
from plugins.frontrow.door.routes import DoorRoutes
from plugins.frontrow.seats.service import Seats
from plugins.frontrow.tickets.service import TicketOffice


def open_door(ctx: PluginContext, router: Router, seats: Seats, tickets: TicketOffice) -> DoorRoutes:
    """Add the routes; they also have the contexts of the door's pages."""
    admissions, secret = Admissions(ctx.postgres), seats.installation.secret
    routes = DoorRoutes(
        ctx.postgres,
        Accounts(ctx.postgres, ctx.config.roles),
        tickets.tickets,
        admissions,
        secret,
        with_samples=ctx.config.demo,
    )
    router.include(routes)
    return routes
