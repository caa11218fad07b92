"""The forms of a reservation: its payment, its invoice, and its deadline and note."""

from collections.abc import Awaitable, Callable
from datetime import datetime
from functools import partial
from typing import Final
from uuid import UUID

from quart import abort, redirect, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, PluginContext, read_flag
from plugins.frontrow.core.desk import PAID_LATER, RESERVED
from plugins.frontrow.office.app.desk_refusals import refusal_of
from plugins.frontrow.office.app.edits import SHOWN_FIELD, Fields, Stored, box, clock, merge, shown_in
from plugins.frontrow.office.app.forms import Form, id_of
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.questions import AGREED_FIELD, is_agreed, wants_question
from plugins.frontrow.office.app.texts import method_of, money, say, when
from plugins.frontrow.office.locked import ORDER, locked
from plugins.frontrow.office.order_search import FoundOrder, find_order
from plugins.frontrow.office.reservations import Reservation, Reservations
from plugins.frontrow.office.service import Office
from plugins.frontrow.orders.details import correct_buyer
from plugins.frontrow.sale.performances import Performance, Performances, zone_of

TEXT_CHARS_MAX: Final = 500


class ReservationPages:
    """For the box office. Gives templates `reservations`."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage) -> None:
        self._office = guard.office
        self._postgres = ctx.postgres
        self._page = page
        guard.app.jinja_env.globals["reservations"] = Reservations(ctx.postgres)
        guard.app.add_template_global(reservation_fields)
        guard.app.add_template_global(invoice_fields)
        guard.add_action("/orders/<uuid:order_id>/reservation", self.change_reservation, "box-office")
        guard.add_action("/orders/<uuid:order_id>/reservation/payment", self.pay_reservation, "box-office")
        guard.add_action("/orders/<uuid:order_id>/reservation/invoice", self.invoice_reservation, "box-office")

    @Takes({"on_account": FLAG, **texts("until", "note", SHOWN_FIELD)})
    async def change_reservation(self, order_id: UUID) -> ResponseReturnValue:
        order = await self._page.found(order_id)
        form = Form(await request.form)

        async def change() -> None:
            async with locked(self._postgres, ORDER, order_id) as postgres:
                reservations = Reservations(postgres)
                stored = await reservations.find(order.id)
                if stored is not None:
                    merge(form, reservation_fields(stored))
                performance = await Performances(postgres).find(order.event_id) or abort(404)
                until = _deadline(form, performance)
                note = form.text("note", chars_max=TEXT_CHARS_MAX)
                on_account = read_flag(form.values, "on_account")
                if not form.errors:
                    await reservations.change(order.id, until, note, account().name, on_account=on_account)

        return await self._act(order_id, form, change)

    @Takes({"method": TEXT, "amount": NUMBER, AGREED_FIELD: TEXT})
    async def pay_reservation(self, order_id: UUID) -> ResponseReturnValue:
        order = await self._page.found(order_id)
        form = Form(await request.form)
        method = form.choice("method", PAID_LATER)
        is_unpaid = order.method == RESERVED and order.state in ("unpaid", "expired")
        if is_unpaid and not form.errors and not is_agreed(form, order.price):
            return await self._ask_for_payment(order, method)
        amount = id_of(form.text(AGREED_FIELD if wants_question(form) else "amount"))
        pay = partial(self._office().desk.pay_reservation, order.id, method, amount, account().name)
        return await self._act(order_id, form, pay, "saved" if method == "transfer" else "sold")

    @Takes(texts("bill_to", "terms", SHOWN_FIELD))
    async def invoice_reservation(self, order_id: UUID) -> ResponseReturnValue:
        form = Form(await request.form)

        async def issue() -> None:
            async with locked(self._postgres, ORDER, order_id) as postgres:
                reservations = Reservations(postgres)
                order = await find_order(postgres, str(order_id)) or abort(404)
                stored = await reservations.find(order.id)
                # The page suggests the terms of another invoice until this reservation has its own.
                terms = stored.terms if stored else ""
                merge(form, invoice_fields(order, terms or shown_in(form).get("terms", "")))
                address = form.text("bill_to", chars_max=TEXT_CHARS_MAX, is_required=True)
                terms = form.text("terms", chars_max=TEXT_CHARS_MAX, is_required=True)
                if not form.errors:
                    await correct_buyer(postgres, order.id, {"address": address}, only_unpaid=True)
                    await reservations.invoice(order.id, terms, account().name)

        return await self._act(order_id, form, issue)

    async def _ask_for_payment(self, order: FoundOrder, method: str) -> ResponseReturnValue:
        total = money(order.price, order.currency)
        text = say("FrontRow records a payment of {sum} ({method}), and issues the tickets.")
        lines = [text.format(sum=total, method=method_of(method))]
        button = say("Mark {sum} as paid", sum=total)
        return await self._page.ask(order, say("Do you have the money?"), order.price, lines, button)

    async def _act(
        self, order_id: UUID, form: Form, action: Callable[[], Awaitable[None]], notice: str = "saved"
    ) -> ResponseReturnValue:
        """`action` may find further errors in the form, and then does nothing."""
        try:
            if not form.errors:
                await action()
        except HttpProblem as problem:
            taken = say("Somebody else has or is buying some of these places. Sell other places, or return the money.")
            text = taken if problem.type in ("sold", "held") else refusal_of(problem)
            return await self._page.refuse(order_id, text)
        if form.errors:
            text = say("Nothing was saved. Please correct the marked fields.")
            return await self._page.refuse(order_id, text, form)
        return redirect(f"{url_for('order', order_id=order_id)}?{notice}=1", 303)


def reservation_fields(reservation: Reservation) -> Fields:
    deadline = say("Payment due by") if reservation.is_on_account else say("Reserved until")
    return {
        "until": clock(deadline, reservation.until),
        "note": Stored(say("Note"), reservation.note),
        "on_account": box(say("Issue the tickets before the payment"), is_ticked=reservation.is_on_account),
    }


def invoice_fields(order: FoundOrder, terms: str) -> Fields:
    return {"bill_to": Stored(say("Billing address"), order.buyer_address), "terms": Stored(say("How to pay"), terms)}


async def read_reservation(form: Form, office: Office, event_id: int) -> tuple[datetime, str]:
    """The deadline and the note of a form. They are only valid if the form has no errors afterwards."""
    performance = await office.sale.performances.find(event_id) or abort(404)
    return _deadline(form, performance), form.text("note", chars_max=TEXT_CHARS_MAX)


def _deadline(form: Form, performance: Performance) -> datetime:
    zone, start = zone_of(performance.time_zone), performance.starts_at
    until, now = form.local_time("until", zone), datetime.now(zone)
    if until is None or until <= now:
        form.refuse("until", say("Choose a time in the future."))
    elif start is not None and until > start and not read_flag(form.values, "on_account"):
        form.refuse("until", say("The latest deadline is the start of the performance: {date}.", date=when(start)))
    return until or now
