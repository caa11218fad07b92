"""The forms that change the tickets of an order: check-in, its undo, and the name."""

import unicodedata
from dataclasses import replace
from typing import Any, Final
from uuid import UUID

from quart import redirect, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, PluginContext
from plugins.frontrow.office.app.edits import SHOWN_FIELD, Fields, Stored, merge
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.texts import say, when
from plugins.frontrow.office.guests import Guest, guests
from plugins.frontrow.office.locked import ORDER, locked
from plugins.frontrow.office.order_search import FoundOrder
from plugins.frontrow.office.ticket_changes import CheckInChanged, NoTicket, TicketChanges
from plugins.frontrow.sale.performances import zone_of
from plugins.frontrow.tickets.check_in import Admission, Incident, admissions_of, incidents_of

HOLDER_CHARS_MAX: Final = 120
"""As at checkout."""
_WAY_BACK: Final = {"page": NUMBER, **texts("from", "words", "by")}


class TicketPages:
    """For the box office. The field `ticket` names a ticket as "PLACE-NTH"."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage) -> None:
        self._performance = guard.performance
        self._ctx = ctx
        self._page = page
        self._changes = TicketChanges(ctx.postgres)
        page.parts |= {
            "tickets": self._tickets,
            "admissions": self._admissions,
            "admitted": self._admitted,
            "incidents": self._incidents,
        }
        guard.app.add_template_global(ticket_fields)
        guard.add_action("/orders/<uuid:order_id>/check-in", self.check_in, "box-office")
        guard.add_action("/orders/<uuid:order_id>/undo-check-in", self.undo_check_in, "box-office")
        guard.add_action("/orders/<uuid:order_id>/rename", self.rename_ticket, "box-office")
        guard.add_action("/performances/<int:event_id>/undo-earlier-check-ins", self.undo_earlier_check_ins)

    @Takes()
    async def undo_earlier_check_ins(self, event_id: int) -> ResponseReturnValue:
        await self._performance(event_id)
        await self._changes.undo_earlier(event_id, account().name)
        return redirect(url_for("performance", event_id=event_id, saved=1), 303)

    @Takes({"ticket": TEXT, "seen": NUMBER}, query={"seen": NUMBER, **_WAY_BACK})
    async def check_in(self, order_id: UUID) -> ResponseReturnValue:
        order = await self._page.found(order_id)
        guest = await self._chosen(order)
        try:
            decision = await self._changes.admit(
                order.event_id, guest.ticket, say("Box office"), account().name, await _seen()
            )
        except CheckInChanged:
            return await self._page.refuse(order_id, say("The check-in has changed meanwhile. Look at it again."))
        if decision.verdict == "invalid":
            return await self._page.refuse(order_id, say("This ticket admits nobody any more."))
        if decision.at is not None:
            time = when(decision.at.astimezone(zone_of(order.time_zone)))
            text = say("This ticket was already used: {time}, {door}.", time=time, door=decision.door)
            return await self._page.refuse(order_id, text)
        return self._done(order)

    @Takes({"ticket": TEXT, "seen": NUMBER}, query={"seen": NUMBER, **_WAY_BACK})
    async def undo_check_in(self, order_id: UUID) -> ResponseReturnValue:
        order = await self._page.found(order_id)
        guest = await self._chosen(order)
        try:
            await self._changes.undo(order.event_id, guest.ticket, account().name, await _seen())
        except CheckInChanged:
            return await self._page.refuse(order_id, say("The check-in has changed meanwhile. Look at it again."))
        return self._done(order)

    @Takes(texts("ticket", "holder", SHOWN_FIELD), query=_WAY_BACK)
    async def rename_ticket(self, order_id: UUID) -> ResponseReturnValue:
        order = await self._page.found(order_id)
        form = Form(await request.form)
        try:
            async with locked(self._ctx.postgres, ORDER, order_id) as postgres:
                guest = await _chosen_among(await guests(postgres, order.event_id, by_place=True, booking_id=order.id))
                merge(form, ticket_fields(order, guest))
                name = form.text("holder", chars_max=HOLDER_CHARS_MAX)
                if any(unicodedata.category(each) in ("Cc", "Zl", "Zp") for each in name):
                    form.refuse("holder", say("Write the name on one line."))
                if not form.errors:
                    await TicketChanges(postgres).rename(order.event_id, guest.ticket, name, account().name)
        except NoTicket:
            return await self._page.refuse(order_id, say("This ticket admits nobody any more."))
        if form.errors:
            return await self._page.refuse(order_id, form.errors["holder"], form)
        return self._done(order)

    async def _chosen(self, order: FoundOrder) -> Guest:
        return await _chosen_among(await self._tickets(order))

    def _done(self, order: FoundOrder) -> ResponseReturnValue:
        """Back to the page that sent the form."""
        if request.args.get("from") != "guests":
            return self._page.saved(UUID(order.id))
        shown: dict[str, Any] = {name: request.args.get(name) or None for name in ("words", "by", "page")}
        return redirect(url_for("guest_list", event_id=order.event_id, **shown), 303)

    async def _tickets(self, order: FoundOrder) -> list[Guest]:
        return await guests(self._ctx.postgres, order.event_id, by_place=True, booking_id=order.id)

    async def _admissions(self, order: FoundOrder) -> dict[tuple[int, int], Admission]:
        zone = zone_of(order.time_zone)
        found = await admissions_of(self._ctx.postgres, order.event_id, order.id)
        return {key[1:]: replace(each, at=each.at.astimezone(zone)) for key, each in found.items()}

    async def _admitted(self, order: FoundOrder) -> dict[tuple[int, int], Admission]:
        return {place: each for place, each in (await self._admissions(order)).items() if each.is_inside}

    async def _incidents(self, order: FoundOrder) -> list[Incident]:
        zone = zone_of(order.time_zone)
        found = await incidents_of(self._ctx.postgres, order.event_id, order.id)
        return [replace(each, at=each.at.astimezone(zone)) for each in found]


async def _chosen_among(tickets: list[Guest]) -> Guest:
    wanted = (await request.form).get("ticket", "")
    for guest in tickets:
        if wanted == f"{guest.place_id}-{guest.nth}":
            return guest
    raise HttpProblem(422, say("This ticket admits nobody any more."))


def ticket_fields(order: FoundOrder, guest: Guest) -> Fields:
    name = "" if guest.name == order.buyer else guest.name
    return {"holder": Stored(say("Name on the ticket"), name)}


async def _seen() -> int | None:
    return (await request.values).get("seen", type=int)
