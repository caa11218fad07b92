"""Pages to find, correct, refund and exchange orders."""

from typing import Final
from uuid import UUID

from quart import abort, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.core.desk import RESERVED
from plugins.frontrow.core.payment import WON_BACK
from plugins.frontrow.office.app.edits import SHOWN_FIELD, Fields, Stored, merge
from plugins.frontrow.office.app.forms import Form, id_of, page_number
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.questions import AGREED_FIELD, is_agreed, wants_question
from plugins.frontrow.office.app.texts import money, say
from plugins.frontrow.office.cancellations import STATES_WITH_MONEY
from plugins.frontrow.office.locked import ORDER, locked
from plugins.frontrow.office.order_search import FoundOrder, find_order, find_orders
from plugins.frontrow.orders.details import correct_buyer
from plugins.frontrow.orders.purchase_voucher import voucher_of
from plugins.frontrow.texts import LANGUAGE_NAMES

_OPEN_STATES: Final = ("held", "unpaid", *STATES_WITH_MONEY)


class OrderPages:
    """For the box office."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage | None = None) -> None:
        self._office = guard.office
        self._ctx = ctx
        self._page = page or OrderPage(guard, ctx)
        self._page.parts["reasons"] = lambda order: self._office().operators.reasons_of(order.id)
        guard.app.add_template_global(buyer_fields)
        guard.add("/orders", self.orders, "box-office")
        guard.add("/orders/<uuid:order_id>", self.order, "box-office", post=self.save_buyer)
        guard.add_action("/orders/<uuid:order_id>/refund", self.refund_order, "box-office")
        guard.add_action("/orders/<uuid:order_id>/ticket", self.send_ticket, "box-office")

    @Takes(query={"words": TEXT, "performance": NUMBER, "page": NUMBER})
    async def orders(self) -> ResponseReturnValue:
        words = request.args.get("words", "").strip()[:100].replace("\x00", "")
        event_id = request.args.get("performance", type=id_of)
        page = page_number()
        found, has_more = await find_orders(self._ctx.postgres, words, event_id=event_id, page=page)
        performance = None if event_id is None else await self._office().sale.performances.find(event_id)
        return await render_template(
            "orders.html", orders=found, has_more=has_more, words=words, page=page, performance=performance
        )

    @Takes(query=texts("saved", "sold", "exchanged", "undecided"))
    async def order(self, order_id: UUID) -> ResponseReturnValue:
        return await self._page.render(order_id, Form({}))

    @Takes(texts("name", "email", "address", "language", SHOWN_FIELD))
    async def save_buyer(self, order_id: UUID) -> ResponseReturnValue:
        found = await self._page.found(order_id)
        form = Form(await request.form)
        # A sale of a moment ago gets its invoice with the details that the buyer gave.
        await self._office().orders.invoices.issue_due(str(order_id))
        has_new_email = False
        async with locked(self._ctx.postgres, ORDER, order_id) as postgres:
            stored = buyer_fields(await find_order(postgres, found.id) or abort(404))
            merge(form, stored)
            details = {
                "name": form.person("name"),
                "email": form.email("email", stored["email"].text),
                "address": form.text("address", chars_max=500),
                "language": form.choice("language", list(LANGUAGE_NAMES)),
            }
            if not form.errors:
                has_new_email = await correct_buyer(postgres, found.id, details)
        if form.errors:
            return await self._page.render(order_id, form), form.refusal_status
        if has_new_email:
            for each in (await self._office().orders.checkout.refunds.purchase(found.id)).orders:
                await self._office().mails.retry(each)
            if (found.state, found.method) == ("unpaid", RESERVED):
                await self._office().mails.add("reserved", booking_id=found.id)
        await self._page.note(found, "change buyer")
        return self._page.saved(order_id)

    @Takes()
    async def send_ticket(self, order_id: UUID) -> ResponseReturnValue:
        """Send the tickets by e-mail once more."""
        found = await self._page.found(order_id)
        if not await self._office().mails.add("tickets", booking_id=found.id):
            return await self._page.refuse(
                order_id, say("Not sent: the order has no e-mail, or this host no mail server.")
            )
        await self._page.note(found, "send ticket")
        return redirect(url_for("order", order_id=order_id), 303)

    @Takes(texts("why", "seen", AGREED_FIELD))
    async def refund_order(self, order_id: UUID) -> ResponseReturnValue:
        found = await self._page.undisputed(order_id)
        if refusal := await self._page.refuse_stale(found):
            return refusal
        form = Form(await request.form)
        reason = form.text("why", chars_max=200)
        if form.errors:
            return await self._page.refuse(order_id, form.errors["why"])
        if wants_question(form) and found.state not in _OPEN_STATES:
            return await self._page.refuse(order_id, say("This order has ended meanwhile. Nothing more was refunded."))
        passed_on = await self._voucher_passed_on(found)
        amount = await self._whole_refund(found)
        if not is_agreed(form, amount + passed_on):
            return await self._ask_to_end(found, amount, passed_on)
        await self._office().operators.end(found.id, reason, account().name)
        return self._page.saved(order_id)

    async def _whole_refund(self, order: FoundOrder) -> int:
        """What the end of an order gives back. That includes money which a dispute has taken and returned."""
        if order.state not in STATES_WITH_MONEY or not order.price:
            return 0
        refunds = await self._office().operators.refunds_of(order.id)
        return order.price + sum(each.amount for each in refunds if (each.paid_by, each.state) == (WON_BACK, "done"))

    async def _voucher_passed_on(self, order: FoundOrder) -> int:
        async with self._ctx.postgres.transaction() as connection:
            voucher = await voucher_of(connection, order.id)
        return voucher.passed_on_by_end(order.id)

    async def _ask_to_end(self, order: FoundOrder, own: int, passed_on: int) -> ResponseReturnValue:
        places = ", ".join(line.description for line in order.lines)
        amount = own + passed_on
        lines = await self._page.refund_lines(order, amount)
        if passed_on:
            text = "The voucher now pays {sum} more for the buyer’s other tickets. That refund is on their order."
            lines.append(say(text, sum=money(passed_on, order.currency)))
        lines.append(say("These places go back on sale: {places}.", places=places))
        if not amount:
            return await self._page.ask(order, say("End this order?"), 0, lines, say("End the order"))
        button = say("Refund {sum}", sum=money(amount, order.currency))
        return await self._page.ask(order, say("Refund the whole order?"), amount, lines, button)


def buyer_fields(order: FoundOrder) -> Fields:
    languages: dict[str, str] = {str(code): name for code, name in LANGUAGE_NAMES.items()}
    return {
        "name": Stored(say("Name"), order.buyer_name),
        "email": Stored(say("E-mail"), order.buyer_email),
        "address": Stored(say("Address on the invoice"), order.buyer_address),
        "language": Stored(say("Language"), order.language, languages.get(order.language, "")),
    }
