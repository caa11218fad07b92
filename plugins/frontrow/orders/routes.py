"""HTTP routes to create, pay, read and cancel orders, and to receive payment webhooks."""

import uuid
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field, TypeAdapter, ValidationError
from pydantic_core import from_json

from host.api import (
    HttpProblem,
    Operation,
    Request,
    Response,
    Scope,
    ServiceError,
    json_response,
    problem_from,
    problem_response,
    read_flag,
)
from plugins.frontrow import problems
from plugins.frontrow.core.checkout import NEVER
from plugins.frontrow.core.demo_ids import is_demo
from plugins.frontrow.core.idempotency import fingerprint
from plugins.frontrow.core.signature import HEADER, problem_of
from plugins.frontrow.orders.checkout import Checkout
from plugins.frontrow.orders.document import order_document
from plugins.frontrow.orders.free_bookings import FreeBookings
from plugins.frontrow.orders.models import OrderAnswer, OrderRequest, PaymentRequest, QuoteAnswer, QuoteRequest
from plugins.frontrow.orders.payment_reports import Report
from plugins.frontrow.orders.repeated_orders import details_of, repeat_order
from plugins.frontrow.orders.store import NoOrder, Order
from plugins.frontrow.sale.booking_routes import (
    BOOKINGS,
    BOX_OFFICE_ONLY,
    KEY_HEADER,
    hold_of,
    kept_answer,
    key_of,
    try_to_keep,
    uuid_of,
)
from plugins.frontrow.sale.service import Sale
from plugins.frontrow.seats import box_office
from plugins.frontrow.seats.idempotency import Key
from plugins.frontrow.seats.service import Seats

ORDERS: Final = "/api/frontrow/orders"
QUOTES: Final = "/api/frontrow/quotes"
REPORTS: Final = "/api/frontrow/payments/events"
REPORT_BYTES_MAX: Final = 64 * 1024
EVENTS_MAX: Final = 200
"""Events in one report."""

_AWAY: Final = "The database is unavailable; a retry is safe"
_WITHOUT_NUL: Final = r"^[^\x00]*$"
_KEYED: Final = {400: "Malformed JSON or Idempotency-Key"}
_DETAILS_DIGEST: Final = "details_sha256"
"""A member of an order's stored answer. The key's own fingerprint leaves the buyer's details out."""


class ReportBody(BaseModel):
    """An event of the payment provider. A purchase has two, and patterns cost less than `StrictBody`'s validator."""

    model_config = ConfigDict(extra="ignore", strict=True)

    id: str = Field(min_length=1, max_length=100, pattern=_WITHOUT_NUL)
    type: str = Field(min_length=1, max_length=60, pattern=_WITHOUT_NUL)
    payment_id: str = Field(min_length=1, max_length=100, pattern=_WITHOUT_NUL)
    order_id: uuid.UUID
    amount: int = Field(ge=0)
    authorised: int = Field(ge=0)
    captured: int = Field(ge=0)
    refunded: int = Field(ge=0)


class ReportsBody(BaseModel):
    """Several events in one report."""

    model_config = ConfigDict(extra="ignore", strict=True)

    events: list[ReportBody] = Field(min_length=1, max_length=EVENTS_MAX)


class OrderRoutes:
    """The handlers; hold no state of their own."""

    def __init__(
        self,
        checkout: Checkout,
        free_bookings: FreeBookings,
        seats: Seats,
        sale: Sale,
        payment_secret: bytes,
        is_admin: Callable[[Scope], bool],
    ) -> None:
        self._is_admin = is_admin
        self._shares = sale.shares
        self._payers = sale.payers
        self._checkout = checkout
        self._free_bookings = free_bookings
        self._keys = seats.keys
        self._secret = seats.installation.secret
        self._payment_secret = payment_secret
        self._clock = seats.clock

    @Operation(
        "POST",
        QUOTES,
        "The price of a hold with a voucher; reserves nothing",
        request=QuoteRequest,
        responses={
            200: QuoteAnswer,
            404: "Not a token of this box office",
            422: "Invalid request, a refused voucher, or type “reduction-unknown” or “amount-too-small”",
            503: _AWAY,
        },
    )
    async def quote(self, request: Request) -> Response:
        wanted = await request.json(QuoteRequest)
        return json_response(await self._checkout.pricing.quote(hold_of(wanted.token, self._secret), wanted))

    @Operation(
        "POST",
        ORDERS,
        "Create an order from a hold, which is extended once by the time to pay",
        request=OrderRequest,
        parameters=(KEY_HEADER,),
        responses=_KEYED
        | {
            201: OrderAnswer,
            403: BOX_OFFICE_ONLY,
            404: "Not a token of this box office",
            409: "Type “hold-lost”, “not-on-sale”, “order-exists”, or “in-flight” while this key’s first request runs",
            422: "Not an order, too little to pay, a refused voucher, reduction or return_url, or another’s key",
            503: _AWAY,
        },
    )
    async def make(self, request: Request) -> Response:
        key = key_of(request)
        wanted = await request.json(OrderRequest)
        hold = hold_of(wanted.token, self._secret)

        async def work(order_id: str) -> Response:
            order = await self._checkout.open(hold, order_id, wanted)
            document = order_document(order)
            if order.id != new_id and (ignored := await repeat_order(self._checkout, order, hold, wanted)):
                document["ignored"] = ignored
            return json_response(document, 201, {"Location": document["url"]})

        choices = wanted.model_dump(
            include={"voucher", "reductions", "reductions_by_seat", "return_url"}, exclude_defaults=True
        )
        asked = {"token": wanted.token, "method": wanted.method} | choices
        new_id = await self._shares.begin_sale(request.scope, hold) if self._shares else str(uuid.uuid4())
        if wanted.voucher and is_demo(new_id):
            raise HttpProblem(422, "vouchers are for real events, and this is a sample", type="voucher-unknown")
        if not is_demo(new_id):
            await self._payers.check(request.scope, hold)
        return await self._once(Key(wanted.buyer, ORDERS, key), asked, new_id, work, details_of(wanted))

    @Operation(
        "GET",
        f"{ORDERS}/{{order_id}}",
        "An order; with `paid`, FrontRow asks the payment provider about it at once",
        parameters=({"name": "paid", "in": "query", "schema": {"type": "boolean"}},),
        responses={200: OrderAnswer, 404: "No such order", 503: _AWAY},
    )
    async def order(self, request: Request) -> Response:
        order = await self._known(self._checkout.store.find(uuid_of(request, "order_id")))
        refunds = await self._checkout.refunds.of_order(order.id) if order.captured else []
        is_admin = self._is_admin(request.scope)
        document = order_document(order, refunds, for_staff=is_admin)
        if read_flag(request.query, "paid"):
            await self._checkout.check_payment_soon(order.id)
        if is_admin:
            document["details"] = await self._checkout.details(order.id)
        return json_response(document, 200, {"cache-control": "no-store"})

    @Operation(
        "DELETE",
        f"{ORDERS}/{{order_id}}",
        "Cancel an unpaid order, or a booking that cost nothing",
        responses={200: OrderAnswer, 404: "No such order", 409: "The order's state does not allow it", 503: _AWAY},
    )
    async def cancel(self, request: Request) -> Response:
        order_id = uuid_of(request, "order_id")
        if (booking := await self._free_bookings.cancel(order_id)) is not None:
            return json_response(order_document(booking))
        order = await self._known(self._checkout.cancel(order_id))
        if order.state != "cancelled":
            text = f"the order is {order.state}, so it cannot be cancelled; the box office can refund a paid order"
            if order.is_reserved and order.pay_by == NEVER:
                text = "the tickets of this reservation are issued, so only the box office can cancel it"
            raise HttpProblem(409, text, type="too-late", state=order.state)
        return json_response(order_document(order))

    @Operation(
        "DELETE",
        f"{BOOKINGS}/{{booking_id}}",
        "Cancel a booking that cost nothing; its places are on sale again",
        responses={
            200: "The booking, cancelled now or before",
            404: "No such booking",
            409: "Type “paid”: it has a price, and the box office refunds it",
            503: _AWAY,
        },
    )
    async def cancel_booking(self, request: Request) -> Response:
        booking_id = uuid_of(request, "booking_id")
        booking = await self._free_bookings.cancel(booking_id)
        if booking is not None:
            document = {"id": booking.id, "event_id": booking.event_id, "state": booking.state}
            return json_response(document | {"seats": list(booking.seats)})
        try:
            await self._checkout.store.find(booking_id)
        except NoOrder:
            raise HttpProblem(404, "there is no such booking") from None
        raise HttpProblem(409, "it was paid: ask the box office for a refund", type="paid", title="Paid")

    @Operation(
        "POST",
        f"{ORDERS}/{{order_id}}/payment",
        "Pay an order (the provider that ships is simulated: no money moves)",
        request=PaymentRequest,
        parameters=(KEY_HEADER,),
        responses=_KEYED
        | {
            200: OrderAnswer,
            202: "Not decided yet: ask at Location",
            402: "Type “payment-declined”: another card may be tried",
            403: BOX_OFFICE_ONLY,
            404: "No such order",
            409: "Type “seats-gone” (the money goes back), “expired”, “cancelled” or “in-flight”",
            422: "Not a payment, an address or amount that the provider refuses, or another request’s key",
            503: "Type “payment-unavailable” (nothing was charged), or the database is unavailable; a retry is safe",
        },
    )
    async def pay(self, request: Request) -> Response:
        key = key_of(request)
        order_id = uuid_of(request, "order_id")
        wanted = await request.json(PaymentRequest)
        details = wanted.details.model_dump(exclude_unset=True) if wanted.details else {}
        if not is_demo(order_id) and not await self._payers.may_pay(request.scope):
            # The order may be from a time with a real provider.
            order = await self._known(self._checkout.store.find(order_id))
            if order.state in ("held", "unpaid") and not order.is_reserved:
                await self._payers.check(request.scope, order.hold)

        async def work(_: str) -> Response:
            ignored = await self._checkout.correct(order_id, details) if details else []
            return _paid(await self._known(self._checkout.pay(order_id, wanted.card)), ignored)

        scope = Key("", f"{ORDERS}/{order_id}/payment", key)
        return await self._once(scope, {"card": wanted.card} | details, order_id, work)

    @Operation(
        "POST",
        REPORTS,
        "What the payment provider reports, signed; each event counts once",
        own_inputs=True,
        responses={
            200: "Noted, now or before",
            400: "Not a report",
            401: "Not signed by the provider",
            404: "Not our order",
            503: _AWAY,
        },
    )
    async def report(self, request: Request) -> Response:
        body = await request.body(REPORT_BYTES_MAX)
        status, document = await self.receive(request.headers, body)
        if status >= 400:
            raise HttpProblem(status, document["reason"])
        return json_response(document, status)

    async def receive(self, headers: Mapping[str, str], body: bytes) -> tuple[int, dict[str, Any]]:
        """Take one report of the provider; the status and what to say."""
        if problem := problem_of(headers.get(HEADER), body, self._payment_secret, round(self._clock.now())):
            return 401, {"reason": problem}
        try:
            said = _SAID.validate_json(body)
        except ValidationError:
            return 400, {"reason": "this is no report of a payment"}
        if isinstance(said, ReportBody):
            (answer,) = await self._checkout.accept_reports([_report(said)])
            return (200, {"noted": answer}) if isinstance(answer, bool) else _not_taken(answer)
        answers = await self._checkout.accept_reports([_report(each) for each in said.events])
        # What one of them cannot be noted for, all are reported again for.
        failed = [_not_taken(answer) for answer in answers if isinstance(answer, Exception)]
        return max(failed, key=lambda answer: answer[0]) if failed else (200, {"noted": answers.count(True)})

    async def _once(
        self,
        key: Key,
        asked: dict[str, Any],
        order_id: str,
        work: Callable[[str], Awaitable[Response]],
        details: Mapping[str, Any] | None = None,
    ) -> Response:
        """Run `work`, or replay the response stored under this Idempotency-Key.

        The work is safe to repeat under one order id, which the key remembers: an attempt that was cut short is
        taken over by the next. Answers that are not final are not kept. A replay needs the same `asked` and `details`.
        """
        if not key.key:
            return await work(order_id)
        digest = fingerprint(key.route, _comparable(details or {})).hex()
        taken = await self._keys.take(key, fingerprint(key.route, asked), order_id)
        if taken.decision == "mismatch":
            raise problems.mismatch()
        if taken.decision == "in_flight":
            raise problems.in_flight()
        if taken.decision == "answer":
            assert taken.answer is not None
            if taken.answer.pop(_DETAILS_DIGEST, digest) != digest:
                raise problems.mismatch()
            return kept_answer(taken.status, taken.answer)
        try:
            response = await work(taken.booking_id)
        except HttpProblem as problem:
            if problem.status < 500:
                await try_to_keep(self._keys.finish(key, problem.status, problem.body()))
            else:
                await try_to_keep(self._keys.leave(key))
            raise
        except BaseException:
            await try_to_keep(self._keys.leave(key))
            raise
        if response.status == 202:
            await try_to_keep(self._keys.leave(key))
        else:
            answer = from_json(response.body)
            if details is not None:
                answer[_DETAILS_DIGEST] = digest
            await try_to_keep(self._keys.finish(key, response.status, answer))
        return response

    async def _known(self, asking: Awaitable[Order]) -> Order:
        try:
            return await asking
        except NoOrder as error:
            raise HttpProblem(404, str(error)) from None


_SAID: Final[TypeAdapter[ReportBody | ReportsBody]] = TypeAdapter(ReportBody | ReportsBody)


def _comparable(details: Mapping[str, Any]) -> dict[str, Any]:
    """The members of a JSON object may come in any order."""
    return {**details, "holders_by_seat": sorted(details.get("holders_by_seat", {}).items())}


def _report(said: ReportBody) -> Report:
    sums = said.amount, said.authorised, said.captured, said.refunded
    return Report(said.id, said.type, said.payment_id, str(said.order_id), *sums)


def _not_taken(error: Exception) -> tuple[int, dict[str, Any]]:
    if isinstance(error, NoOrder):
        return 404, {"reason": str(error)}
    if isinstance(error, ServiceError) and (problem := problem_from(error)):
        return 503, {"reason": problem.detail}
    raise error


def _paid(order: Order, ignored: list[str]) -> Response:
    """The response to a buyer's payment. `ignored` has the details that came too late."""
    document = order_document(order)
    if ignored:
        document["ignored"] = ignored
    was_confirmed = any(step["state"] == "confirmed" for step in document["steps"])
    if was_confirmed:
        return json_response(document)
    if order.state in ("voiding", "voided", "refunding", "refunded"):
        text = "the places are no longer available; the payment is refunded"
        if order.reason == box_office.LIMIT:
            text = "one buyer may not have so many places of this event; the money goes back"
        return problem_response(HttpProblem(409, text, type="seats-gone", title="Seats gone", order=document))
    if order.state == "declined":
        return problem_response(HttpProblem(402, order.reason, type="payment-declined", order=document))
    if order.state == "expired":
        text = "the order is expired, because its time to pay is over; start again with a new hold"
        return problem_response(HttpProblem(409, text, type="expired", title="Too late", order=document))
    if order.state == "cancelled":
        text = "the order is cancelled; start again with a new hold"
        return problem_response(HttpProblem(409, text, type="cancelled", title="Too late", order=document))
    return json_response(document, 202, {"Location": document["url"], "Retry-After": "1"})
