"""The operators' HTTP routes. All need an administrator."""

import uuid
from typing import Annotated, Final, Literal

from pydantic import BaseModel, ConfigDict, Field, StringConstraints

from host.api import HttpProblem, Operation, OutcomeUnknown, PluginContext, Request, Response, json_response
from plugins.frontrow import problems
from plugins.frontrow.models import StrictBody
from plugins.frontrow.office.operators import SEATS_MAX, Operators
from plugins.frontrow.office.tax_guard import RateUndecided
from plugins.frontrow.orders.document import order_document
from plugins.frontrow.orders.models import OrderAnswer
from plugins.frontrow.orders.routes import ORDERS
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.sale.booking_routes import EVENTS, id_of

SALE: Final = f"{EVENTS}/{{event_id}}/sale"
BLOCKS: Final = f"{EVENTS}/{{event_id}}/blocks"
REFUND: Final = f"{ORDERS}/{{order_id}}/refund"
EXPORT: Final = "/api/frontrow/orders.csv"
OPERATIONS_LOG: Final = "/api/frontrow/operations"
RECONCILIATION: Final = "/api/frontrow/reconciliation"
RECONCILIATION_S: Final = 3600.0

_AWAY: Final = "The database is unavailable"
Actor = Annotated[str, StringConstraints(min_length=1, max_length=64, pattern=r"^[\x21-\x7e]+$")]


class _Strict(StrictBody):
    actor: Actor = "operator"

    def by(self, request: Request) -> str:
        """A signed-in person cannot act under another name."""
        return request.person.name if request.person else self.actor


class SaleRequest(_Strict):
    """Whether buyers can hold seats."""

    state: Literal["draft", "open", "paused", "closed"]


class BlocksRequest(_Strict):
    """Seats to block or unblock."""

    seats: list[Annotated[int, Field(ge=1, le=2**63 - 1)]] = Field(min_length=1, max_length=SEATS_MAX)
    blocked: bool


class RefundRequest(_Strict):
    """Why the money goes back."""

    reason: str = Field("by the house", min_length=1, max_length=200)


class ExportQuery(BaseModel):
    """The event to export. Defaults to all events."""

    model_config = ConfigDict(extra="forbid")

    event_id: int | None = Field(None, ge=1, le=2**63 - 1)


class TrailQuery(ExportQuery):
    """Which lines of the trail."""

    before: int | None = Field(None, ge=1, le=2**63 - 1)
    limit: int = Field(50, ge=1, le=500)


_EVENT_ID: Final = {"name": "event_id", "in": "query", "schema": {"type": "integer", "minimum": 1}}


class OperatorRoutes:
    """The handlers."""

    def __init__(self, ctx: PluginContext, operators: Operators) -> None:
        self._ctx = ctx
        self._operators = operators

    @Operation(
        "PUT",
        SALE,
        "Open, pause or close a sale",
        request=SaleRequest,
        responses={
            200: "The states before and now. Nothing is sold online with `is_over`, or before `sale_starts_at`",
            404: "No such event",
            409: "Type “cancelled”: the sale of a cancelled performance stays closed. Or type “no-tax-rate”",
            422: "Not a state",
            503: _AWAY,
        },
        admin=True,
    )
    async def set_sale(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(SaleRequest)
        event_id = id_of(request, "event_id")
        try:
            before = await self._operators.set_sale(event_id, wanted.state, wanted.by(request))
        except RateUndecided:
            raise problems.no_tax_rate() from None
        if before is None:
            raise problems.no_event(event_id)
        obstacles = await self._operators.obstacles(event_id)
        return json_response({"event_id": event_id, "before": before, "state": wanted.state} | obstacles)

    @Operation(
        "POST",
        BLOCKS,
        "Block or unblock seats; sold seats do not change",
        request=BlocksRequest,
        responses={200: "The seats that changed", 404: "No such event", 422: "Not seats", 503: _AWAY},
        admin=True,
    )
    async def set_blocked(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(BlocksRequest, 256 * 1024)
        event_id = id_of(request, "event_id")
        changed = await self._operators.set_blocked(event_id, wanted.seats, wanted.blocked, wanted.by(request))
        if changed is None:
            raise problems.no_event(event_id)
        return json_response({"event_id": event_id, "blocked": wanted.blocked, "seats": changed})

    @Operation(
        "POST",
        REFUND,
        "Refund an order, and put its seats on sale again",
        request=RefundRequest,
        responses={
            200: OrderAnswer,
            404: "No such order",
            409: "It is not confirmed",
            422: "Not a reason",
            503: _AWAY,
        },
        admin=True,
    )
    async def refund(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(RefundRequest)
        try:
            order_id = str(uuid.UUID(request.params["order_id"]))
            order, _ = await self._operators.refund(order_id, wanted.reason, wanted.by(request))
        except ValueError, NoOrder:
            raise HttpProblem(404, "there is no such order") from None
        if order.state not in ("refunding", "refunded"):
            text = f"the order is {order.state}, and only a confirmed order can be refunded; cancel an unpaid one"
            raise HttpProblem(409, text, type="not-confirmed", state=order.state)
        return json_response(order_document(order, await self._operators.refunds_of(order.id), for_staff=True))

    @Operation(
        "GET",
        EXPORT,
        "All orders as CSV",
        parameters=(_EVENT_ID,),
        responses={200: "text/csv", 404: "No such event", 422: "Not an event", 503: _AWAY},
        admin=True,
    )
    async def export(self, request: Request) -> None:
        self._ctx.require_admin(request.scope)
        query = request.query_as(ExportQuery)
        await self._check_event(query.event_id)
        headers = [
            (b"content-type", b"text/csv; charset=utf-8"),
            (b"content-disposition", b'attachment; filename="frontrow-orders.csv"'),
            (b"cache-control", b"no-store"),
        ]
        await request.send({"type": "http.response.start", "status": 200, "headers": headers})
        async for part in self._operators.export(query.event_id):
            await request.send({"type": "http.response.body", "body": part.encode(), "more_body": True})
        await request.send({"type": "http.response.body", "body": b""})

    @Operation(
        "GET",
        RECONCILIATION,
        "Compare the orders with the payment provider's records",
        parameters=(_EVENT_ID,),
        responses={
            200: "The differences",
            404: "No such event",
            422: "Not an event's id",
            503: "The database or the provider is unavailable",
        },
        admin=True,
    )
    async def reconciliation(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        query = request.query_as(ExportQuery)
        await self._check_event(query.event_id)
        try:
            found = await self._operators.reconcile(query.event_id)
        except OutcomeUnknown as error:
            raise HttpProblem(503, str(error)) from None
        return json_response(found.document(), 200, {"cache-control": "no-store"})

    @Operation(
        "GET",
        OPERATIONS_LOG,
        "What operators did, the newest first",
        parameters=(
            _EVENT_ID,
            {"name": "before", "in": "query", "schema": {"type": "integer", "minimum": 1}},
            {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 500}},
        ),
        responses={200: "Operations", 404: "No such event", 422: "Not a page of operations", 503: _AWAY},
        admin=True,
    )
    async def trail(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        query = request.query_as(TrailQuery)
        await self._check_event(query.event_id)
        found = await self._operators.trail(query.event_id, query.before, query.limit + 1)
        page = {"operations": found[: query.limit], "has_more": len(found) > query.limit}
        return json_response(page, 200, {"cache-control": "no-store"})

    async def _check_event(self, event_id: int | None) -> None:
        """Raise `HttpProblem` 404 for a filter that names no event."""
        if event_id is not None and not await self._operators.has_event(event_id):
            raise problems.no_event(event_id)
