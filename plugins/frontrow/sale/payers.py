"""Decides who may order places that have a price online.

With a real payment provider, everybody may. Without one, an online order is a rehearsal and takes real seats for no
money, so only staff and administrators may make it. Visitors still get the samples, and places without a price.
"""

from collections.abc import Awaitable, Callable

from host.api import PluginContext, Scope
from plugins.frontrow import problems
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.sale.hold_service import price_of
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.settings import Settings

type SignedIn = Callable[[Scope], Awaitable[object | None]]
"""Returns the office's account of a request, or None."""


class Payers:
    """Any number of tasks may ask at once."""

    def __init__(self, ctx: PluginContext, venues: Venues, signed_in: SignedIn) -> None:
        settings: Settings = ctx.config
        self._takes_real_money = settings.takes_real_money
        self._is_admin = ctx.is_admin
        self._venues = venues
        self._signed_in = signed_in

    async def may_pay(self, scope: Scope) -> bool:
        """Whether this request may pay online for a real performance."""
        return self._takes_real_money or self._is_admin(scope) or await self._signed_in(scope) is not None

    async def check(self, scope: Scope, places: Hold) -> None:
        """Raise `HttpProblem` 403 if this request must go to the box office for places of a real performance.

        The full price counts, because an order is a rehearsal even if a voucher or a reduction pays for all of it.
        """
        if await self.may_pay(scope):
            return
        event = await self._venues.require(places.event_id)
        if price_of(event, places):
            raise problems.box_office_only()
