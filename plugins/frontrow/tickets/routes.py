"""Serves tickets over HTTP by order id. Anyone who knows the id can get the tickets."""

import uuid
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from typing import Final

import trio
from pydantic import BaseModel, Field

from host.api import HttpProblem, Operation, Request, Response, Turns, json_response
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.orders.service import Orders
from plugins.frontrow.orders.store import NoOrder, Order
from plugins.frontrow.texts import LANGUAGE_PARAMETER, Language, language_of
from plugins.frontrow.tickets.calendar import as_rehearsal, calendar_file
from plugins.frontrow.tickets.tickets import Ticket, Tickets, TicketSet

TICKETS: Final = "/api/frontrow/orders/{order_id}/tickets"
PRINTED: Final = f"{TICKETS}.pdf"
CALENDAR: Final = "/api/frontrow/orders/{order_id}/calendar.ics"

Print = Callable[[TicketSet, Language], Awaitable[bytes]]


class TicketAnswer(BaseModel):
    """One place for one person. `code` is the content of the QR code. `kind` names a seat that is no plain chair."""

    booking_id: str
    place_id: int
    nth: int
    label: str
    tier: str
    price: str
    holder: str
    code: str
    reduction: str
    number: str
    kind: str = ""
    is_rehearsal: bool = Field(False, description="Its order was not paid with real money. The door admits it.")


class TicketsAnswer(BaseModel):
    """The tickets of an order."""

    tickets: list[TicketAnswer]


_AWAY: Final = "The database is unavailable; a retry is safe"
_NO_TICKETS: Final = "No such order, or it has no tickets"


class TicketRoutes:
    """The handlers."""

    def __init__(self, tickets: Tickets, orders: Orders, print_tickets: Print) -> None:
        self._demo_prints = Turns("sample tickets", lambda scope: False, places=2)
        self._tickets = tickets
        self._orders = orders
        self._print = print_tickets

    @Operation(
        "GET",
        TICKETS,
        "The tickets of an order; none until it is confirmed, unless the desk issues them earlier",
        parameters=(LANGUAGE_PARAMETER,),
        responses={200: TicketsAnswer, 404: "No such order", 503: _AWAY},
    )
    async def tickets(self, request: Request) -> Response:
        booked = await self._booked(request)
        document = {"tickets": [_answer(ticket) for ticket in booked.tickets]}
        return json_response(document, 200, {"cache-control": "no-store"})

    @Operation(
        "GET",
        PRINTED,
        "The tickets of an order to print",
        parameters=(LANGUAGE_PARAMETER,),
        responses={200: "application/pdf", 404: _NO_TICKETS, 503: _AWAY},
    )
    async def printed(self, request: Request) -> Response:
        booked = await self._booked(request)
        if not booked.tickets:
            raise HttpProblem(404, "this order has no tickets")
        # Anybody can get a demo sale for nothing, and its PDF takes the threads that print real tickets.
        is_demo_sale = is_demo(str(uuid.UUID(request.params["order_id"])))
        async with self._demo_prints.take(request.scope) if is_demo_sale else nullcontext():
            return file_response(await self._print(booked, language_of(request)), "application/pdf", "tickets.pdf")

    @Operation(
        "GET",
        CALENDAR,
        "The performance of an order for a calendar",
        responses={200: "text/calendar", 404: "No such order, or no date yet", 503: _AWAY},
    )
    async def calendar(self, request: Request) -> Response:
        booked = await self._booked(request)
        performance = booked.performance
        if booked.is_rehearsal:
            _, _, language = await self._tickets.contact(booked.booking_id)
            performance = as_rehearsal(performance, language)
        found = await trio.to_thread.run_sync(calendar_file, performance)
        if found is None:
            raise HttpProblem(404, "this event has no date yet")
        return file_response(found, "text/calendar; charset=utf-8", "calendar.ics")

    async def _booked(self, request: Request) -> TicketSet:
        order = await find_order(self._orders, request.params["order_id"])
        return await self._tickets.of_booking(order.event_id, order.id, language_of(request))


async def find_order(orders: Orders, text: str) -> Order:
    """An order, or a booking without a price as one. Raises `HttpProblem` 404."""
    try:
        order_id = str(uuid.UUID(text))
        return await orders.free_bookings.find(order_id) or await orders.checkout.store.find(order_id)
    except ValueError, NoOrder:
        raise HttpProblem(404, "there is no such order") from None


def _answer(ticket: Ticket) -> dict[str, object]:
    """A ticket that an earlier release issued keeps its code here, because programs may have stored it."""
    fields = {name: getattr(ticket, name) for name in TicketAnswer.model_fields}
    return fields | {"code": ticket.plain_code or ticket.code}


def file_response(content: bytes, content_type: str, name: str) -> Response:
    """A buyer's file, which the browser shows and does not cache."""
    headers = [
        (b"content-type", content_type.encode()),
        (b"content-disposition", f'inline; filename="{name}"'.encode()),
        (b"cache-control", b"no-store"),
    ]
    return Response(200, content, headers)
