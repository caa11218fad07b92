"""Pages to find, correct, refund and exchange orders."""

from uuid import UUID

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.core.desk import RESERVED
from plugins.frontrow.office.app.forms import Form, id_of, page_number
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.order_search import find_orders
from plugins.frontrow.orders.buyers import correct_buyer
from plugins.frontrow.texts import LANGUAGE_NAMES


class OrderPages:
    """For the box office."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage | None = None) -> None:
        self._office = guard.office
        self._ctx = ctx
        self._page = page or OrderPage(guard, ctx)
        self._page.parts["reasons"] = lambda order: self._office().operators.reasons_of(order.id)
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

    @Takes(texts("name", "email", "address", "language"))
    async def save_buyer(self, order_id: UUID) -> ResponseReturnValue:
        found = await self._page.found(order_id)
        form = Form(await request.form)
        details = {
            "name": form.person("name"),
            "email": form.email("email"),
            "address": form.text("address", chars_max=500),
            "language": form.choice("language", list(LANGUAGE_NAMES)),
        }
        if form.errors:
            return await self._page.render(order_id, form), 422
        await self._office().orders.invoices.issue_due(str(order_id))
        if await correct_buyer(self._ctx.postgres, str(order_id), details):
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

    @Takes(texts("why", "seen"))
    async def refund_order(self, order_id: UUID) -> ResponseReturnValue:
        found = await self._page.undisputed(order_id)
        if refusal := await self._page.refuse_stale(found):
            return refusal
        form = Form(await request.form)
        reason = form.text("why", chars_max=200)
        if form.errors:
            return await self._page.refuse(order_id, form.errors["why"])
        await self._office().operators.end(found.id, reason, account().name)
        return self._page.saved(order_id)
