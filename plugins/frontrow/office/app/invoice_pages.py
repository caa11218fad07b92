"""The invoices and credit notes of an order."""

from typing import Any
from uuid import UUID

from quart import Response, request
from quart.typing import ResponseReturnValue

from host.api import PluginContext, read_flag
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, Takes
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.invoice_routes import invoice_document, print_in_thread
from plugins.frontrow.office.invoices import invoice_of
from plugins.frontrow.office.order_search import FoundOrder
from plugins.frontrow.orders.invoices import newest_invoice


class InvoicePages:
    """For the box office."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage) -> None:
        self._office = guard.office
        self._ctx = ctx
        self._page = page
        page.parts["invoices"] = self._of_order
        guard.add("/orders/<uuid:order_id>/invoice.pdf", self.invoice, "box-office")
        guard.add_action("/orders/<uuid:order_id>/invoice", self.correct_invoice, "box-office")

    async def invoice(self, order_id: UUID) -> ResponseReturnValue:
        """The newest invoice, in the buyer's language."""
        invoice = await invoice_of(self._ctx.postgres, await self._page.found(order_id))
        if invoice is None:
            return await self._page.refuse(order_id, say("Only a paid order has an invoice."))
        headers = {"content-disposition": f'attachment; filename="{invoice.number}.pdf"'}
        return Response(await print_in_thread(self._ctx, invoice), content_type="application/pdf", headers=headers)

    @Takes({"keep_rates": FLAG})
    async def correct_invoice(self, order_id: UUID) -> ResponseReturnValue:
        order = await self._page.found(order_id)
        with_rates = not read_flag(await request.form, "keep_rates")
        if not await self._office().orders.invoices.correct(order.id, with_rates=with_rates, actor=account().name):
            return await self._page.refuse(order_id, say("There is nothing to correct on this order’s invoice."))
        return self._page.saved(order_id)

    async def _of_order(self, order: FoundOrder) -> dict[str, Any]:
        invoices = self._office().orders.invoices
        documents = await invoices.of_order(order.id)
        newest = newest_invoice(documents) if order.state == "confirmed" and order.price else None
        return {
            "documents": [invoice_document(each) | {"issued_at": each.issued_at} for each in documents],
            "is_outdated": newest is not None and await invoices.is_outdated(newest),
            "has_other_rates": bool(await invoices.with_other_rates(order.event_id, order.id)),
        }
