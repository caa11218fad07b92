"""The list of open refunds, and the forms that close them."""

from collections.abc import Awaitable, Callable
from uuid import UUID

from quart import abort, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, PluginContext, read_flag
from plugins.frontrow.office.app.forms import id_of, page_number
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBER, Takes
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.open_refunds import open_refunds, overpayments
from plugins.frontrow.office.order_search import FoundOrder
from plugins.frontrow.orders.purchases import Purchase
from plugins.frontrow.orders.refunds import AlreadyPaid, Disputed


class RefundPages:
    """For the box office."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage) -> None:
        self._office = guard.office
        self._ctx = ctx
        self._page = page
        page.parts["purchase"] = self._of_order
        page.parts["overpayments"] = lambda order: overpayments(ctx.postgres, order_id=order.id)
        guard.add_action("/refunds/<uuid:refund_id>/stop", self.stop_refund, "box-office")
        guard.add("/refunds", self.refunds, "box-office")
        guard.add_action("/refunds/<uuid:refund_id>/retry", self.retry_refund, "box-office")
        guard.add_action("/refunds/<uuid:refund_id>/handed-back", self.hand_back_refund, "box-office")

    @Takes(query={"performance": NUMBER, "page": NUMBER})
    async def refunds(self) -> ResponseReturnValue:
        event_id = request.args.get("performance", type=id_of)
        page = page_number()
        await self._office().orders.checkout.refunds.divide_earlier()
        found, has_more = await open_refunds(self._ctx.postgres, event_id, page)
        return await render_template("refunds.html", refunds=found, has_more=has_more, page=page, event_id=event_id)

    @Takes({"list": FLAG})
    async def retry_refund(self, refund_id: UUID) -> ResponseReturnValue:
        return await self._act(self._office().orders.checkout.refunds.retry, refund_id)

    @Takes({"list": FLAG})
    async def stop_refund(self, refund_id: UUID) -> ResponseReturnValue:
        return await self._act(self._office().orders.checkout.refunds.stop, refund_id)

    @Takes({"list": FLAG})
    async def hand_back_refund(self, refund_id: UUID) -> ResponseReturnValue:
        return await self._act(self._office().orders.checkout.refunds.hand_back, refund_id)

    async def _act(self, action: Callable[[str, str], Awaitable[str | None]], refund_id: UUID) -> ResponseReturnValue:
        try:
            order_id = await action(str(refund_id), account().name)
        except Disputed:
            raise HttpProblem(409, say("This payment is disputed. Wait until the dispute is closed.")) from None
        except AlreadyPaid:
            text = say("This refund has gone to the payment provider meanwhile. Do not pay it a second time.")
            raise HttpProblem(409, text) from None
        if order_id is None:
            abort(404)
        is_from_list = read_flag(await request.form, "list")
        return redirect(url_for("refunds") if is_from_list else url_for("order", order_id=order_id), 303)

    async def _of_order(self, order: FoundOrder) -> Purchase:
        await self._office().orders.checkout.refunds.divide_earlier()
        return await self._office().orders.checkout.refunds.purchase(order.id)
