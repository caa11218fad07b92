"""Serves the invoices and credit notes of an order to anyone who knows the order's id."""

from typing import Any, Final, Literal

import trio
from pydantic import BaseModel

from host.api import HttpProblem, Operation, PluginContext, Request, Response, json_response
from plugins.frontrow.office.invoices import print_invoice
from plugins.frontrow.orders.invoices import Invoice
from plugins.frontrow.orders.service import Orders
from plugins.frontrow.tickets.routes import file_response, find_order

INVOICES: Final = "/api/frontrow/orders/{order_id}/invoices"
PRINTED: Final = f"{INVOICES}/{{file}}"


class InvoiceAnswer(BaseModel):
    """An invoice or a credit note. `total` is positive in both, and `url` is the PDF."""

    number: str
    kind: Literal["invoice", "credit_note"]
    issued_at: float
    total: int
    currency: str
    url: str


class InvoicesAnswer(BaseModel):
    """The documents of an order, the oldest first."""

    invoices: list[InvoiceAnswer]


_AWAY: Final = "The database is unavailable; a retry is safe"


class InvoiceRoutes:
    """The handlers."""

    def __init__(self, ctx: PluginContext, orders: Orders) -> None:
        self._ctx = ctx
        self._orders = orders

    @Operation(
        "GET",
        INVOICES,
        "The invoices and credit notes of an order",
        responses={200: InvoicesAnswer, 404: "No such order", 503: _AWAY},
    )
    async def invoices(self, request: Request) -> Response:
        document = {"invoices": list(map(invoice_document, await self._of_order(request)))}
        return json_response(document, 200, {"cache-control": "no-store"})

    @Operation(
        "GET",
        PRINTED,
        "An invoice or a credit note, as NUMBER.pdf",
        responses={200: "application/pdf", 404: "No such order or document", 503: _AWAY},
    )
    async def printed(self, request: Request) -> Response:
        name = request.params["file"]
        invoice = next((each for each in await self._of_order(request) if f"{each.number}.pdf" == name), None)
        if invoice is None:
            raise HttpProblem(404, "this order has no such document")
        return file_response(await print_in_thread(self._ctx, invoice), "application/pdf", name)

    async def _of_order(self, request: Request) -> list[Invoice]:
        return await self._orders.invoices.of_order((await find_order(self._orders, request.params["order_id"])).id)


async def print_in_thread(ctx: PluginContext, invoice: Invoice) -> bytes:
    """The PDF of a document."""
    return await trio.to_thread.run_sync(print_invoice, invoice, ctx.config.ticket_fonts, limiter=ctx.threads)


def invoice_document(invoice: Invoice) -> dict[str, Any]:
    """The API representation of a document."""
    return {
        "number": invoice.number,
        "kind": invoice.kind,
        "issued_at": invoice.issued_at.timestamp(),
        "total": invoice.total,
        "currency": invoice.currency,
        "url": PRINTED.format(order_id=invoice.order_id, file=f"{invoice.number}.pdf"),
    }
