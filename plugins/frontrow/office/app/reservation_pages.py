"""The forms of a reservation: its payment, its invoice, and its deadline and note."""

from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import Final
from uuid import UUID

from quart import abort, redirect, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, PluginContext, read_flag
from plugins.frontrow.core.desk import PAID_LATER
from plugins.frontrow.office.app.desk_refusals import refusal_of
from plugins.frontrow.office.app.forms import Form, id_of
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.texts import say, when
from plugins.frontrow.office.reservations import Reservations
from plugins.frontrow.office.service import Office
from plugins.frontrow.orders.buyers import correct_buyer
from plugins.frontrow.sale.performances import zone_of

TEXT_CHARS_MAX: Final = 500


class ReservationPages:
    """For the box office. Gives templates `reservations`."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage) -> None:
        self._office = guard.office
        self._postgres = ctx.postgres
        self._page = page
        self._reservations = guard.app.jinja_env.globals["reservations"] = Reservations(ctx.postgres)
        guard.add_action("/orders/<uuid:order_id>/reservation", self.change_reservation, "box-office")
        guard.add_action("/orders/<uuid:order_id>/reservation/payment", self.pay_reservation, "box-office")
        guard.add_action("/orders/<uuid:order_id>/reservation/invoice", self.invoice_reservation, "box-office")

    @Takes({"on_account": FLAG, **texts("until", "note")})
    async def change_reservation(self, order_id: UUID) -> ResponseReturnValue:
        order, form = await self._page.found(order_id), Form(await request.form)
        until, note = await read_reservation(form, self._office(), order.event_id)
        change = (order.id, until, note, account().name)
        on_account = read_flag(form.values, "on_account")
        return await self._act(order_id, form, lambda: self._reservations.change(*change, on_account=on_account))

    @Takes({"method": TEXT, "amount": NUMBER})
    async def pay_reservation(self, order_id: UUID) -> ResponseReturnValue:
        form = Form(await request.form)
        paid = str(order_id), form.choice("method", PAID_LATER), id_of(form.text("amount")), account().name
        notice = "saved" if form.values.get("method") == "transfer" else "sold"
        return await self._act(order_id, form, lambda: self._office().desk.pay_reservation(*paid), notice)

    @Takes(texts("bill_to", "terms"))
    async def invoice_reservation(self, order_id: UUID) -> ResponseReturnValue:
        form = Form(await request.form)
        address, terms = (form.text(name, chars_max=TEXT_CHARS_MAX, is_required=True) for name in ("bill_to", "terms"))

        async def issue() -> None:
            await correct_buyer(self._postgres, str(order_id), {"address": address}, only_unpaid=True)
            await self._reservations.invoice(str(order_id), terms, account().name)

        return await self._act(order_id, form, issue)

    async def _act(
        self, order_id: UUID, form: Form, action: Callable[[], Awaitable[None]], notice: str = "saved"
    ) -> ResponseReturnValue:
        if form.errors:
            text = say("Nothing was saved. Please correct the marked fields.")
            return await self._page.refuse(order_id, text, form)
        try:
            await action()
        except HttpProblem as problem:
            taken = say("Somebody else has or is buying some of these places. Sell other places, or return the money.")
            return await self._page.refuse(order_id, taken if problem.type in ("sold", "held") else refusal_of(problem))
        return redirect(f"{url_for('order', order_id=order_id)}?{notice}=1", 303)


async def read_reservation(form: Form, office: Office, event_id: int) -> tuple[datetime, str]:
    """The deadline and the note of a form. They are only valid if the form has no errors afterwards."""
    performance = await office.sale.performances.find(event_id) or abort(404)
    zone, start = zone_of(performance.time_zone), performance.starts_at
    until, now = form.local_time("until", zone), datetime.now(zone)
    if until is None or until <= now:
        form.refuse("until", say("Choose a time in the future."))
    elif start is not None and until > start and not read_flag(form.values, "on_account"):
        form.refuse("until", say("The latest deadline is the start of the performance: {date}.", date=when(start)))
    return until or now, form.text("note", chars_max=TEXT_CHARS_MAX)
