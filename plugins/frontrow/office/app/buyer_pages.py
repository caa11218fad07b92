"""The forms that write to buyers and erase their data."""

from functools import partial
from typing import Final
from uuid import UUID

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBER, Takes, texts
from plugins.frontrow.office.app.newest import newest
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.erasure import StillOpen, count_orders, erase_buyer
from plugins.frontrow.office.order_search import FoundOrder
from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.tickets.mail_queue import MESSAGES_SHOWN_MAX

MESSAGE_CHARS_MAX: Final = 10_000


class BuyerPages:
    """For organisers alone."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage) -> None:
        self._office = guard.office
        self._performance = guard.performance
        self._ctx = ctx
        self._page = page
        page.parts["orders_of_buyer"] = self._count_orders
        guard.add("/performances/<int:event_id>/message", self.message, post=self.send_message)
        guard.add_action("/orders/<uuid:order_id>/erase", self.erase_buyer)

    @Takes(query={"queued": NUMBER})
    async def message(self, event_id: int) -> ResponseReturnValue:
        return await self._message_page(await self._performance(event_id), Form({}))

    @Takes(texts("subject", "text"))
    async def send_message(self, event_id: int) -> ResponseReturnValue:
        performance, form = await self._performance(event_id), Form(await request.form)
        subject = form.text("subject", is_required=True)
        text = form.text("text", chars_max=MESSAGE_CHARS_MAX, is_required=True)
        if form.errors or not self._ctx.config.mail_server:
            return await self._message_page(performance, form), 422
        count = await self._office().mails.write_to_buyers(event_id, subject, text, account().name)
        return redirect(url_for("message", event_id=event_id, queued=count), 303)

    @Takes({"sure": FLAG})
    async def erase_buyer(self, order_id: UUID) -> ResponseReturnValue:
        found = await self._page.found(order_id)
        if not Form(await request.form).is_checked("sure"):
            return await self._page.refuse(order_id, say("Tick the box to erase the buyer’s data."))
        try:
            await erase_buyer(self._ctx.postgres, found.id, account().name)
        except StillOpen:
            text = say("A payment, refund or dispute of this buyer is open. Erase the data when it is closed.")
            return await self._page.refuse(order_id, text)
        return self._page.saved(order_id)

    async def _count_orders(self, order: FoundOrder) -> int:
        return await count_orders(self._ctx.postgres, order.id) if account().may() else 0

    async def _message_page(self, performance: Performance, form: Form) -> str:
        mails = self._office().mails
        reached, without_address = await mails.count_buyers(performance.event_id)
        return await render_template(
            "message.html",
            form=form,
            performance=performance,
            reached=reached,
            without_address=without_address,
            messages=await newest(partial(mails.messages, performance.event_id), MESSAGES_SHOWN_MAX),
            queued=request.args.get("queued", type=int),
            chars_max=MESSAGE_CHARS_MAX,
        )
