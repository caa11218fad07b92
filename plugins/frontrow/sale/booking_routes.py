"""HTTP routes to list, hold, release and book seats."""

import uuid
from collections.abc import Awaitable
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final

import orjson
import trio

from host.api import (
    HttpProblem,
    Operation,
    Request,
    Response,
    ServiceError,
    ServiceUnavailable,
    empty_response,
    json_response,
)
from plugins.frontrow import problems
from plugins.frontrow.core.idempotency import fingerprint, key_problem
from plugins.frontrow.core.tokens import BadToken, Hold, decode, encode
from plugins.frontrow.sale.drafts import Drafts
from plugins.frontrow.sale.hold_service import HOLDS, GrantedHold, HoldService, SeatSelection, price_of
from plugins.frontrow.sale.models import (
    LIST_PARAMETERS,
    BookingAnswer,
    BookingRequest,
    HoldAnswer,
    HoldRequest,
    ListQuery,
)
from plugins.frontrow.sale.payers import Payers
from plugins.frontrow.sale.performances import Performances
from plugins.frontrow.sale.sample_shares import SampleShares
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.seats import box_office
from plugins.frontrow.seats.box_office import BoxOffice
from plugins.frontrow.seats.claims import in_lock_order
from plugins.frontrow.seats.idempotency import IdempotencyKeys, Key
from plugins.frontrow.seats.inventory import Installation, Inventory

BOOKINGS: Final = "/api/frontrow/bookings"
EVENTS: Final = "/api/frontrow/events"

KEEP_ANSWER_S: Final = 2.0
"""Timeout for storing the response to a decided booking, even if the client has disconnected."""

ID_DIGITS_MAX: Final = 18
"""Longer numbers are beyond a bigint."""

KEY_HEADER: Final = {
    "name": "Idempotency-Key",
    "in": "header",
    "required": False,
    "description": "Chosen by the client before it asks; a retry with it gets the same answer.",
    "schema": {"type": "string", "minLength": 1, "maxLength": 255, "pattern": "^[\\x21-\\x7e]+$"},
}
_AWAY: Final = "The database is unavailable; nothing was done"
BOX_OFFICE_ONLY: Final = "Type “box-office-only”: the places have a price, and the shop has no real payment provider"
HOLD_FORBIDDEN: Final = f"Type “waiting-room”: it is not this buyer's turn. {BOX_OFFICE_ONLY}"
SHARE_USED_UP: Final = "This address has used up its share of a sample event"


class BookingRoutes:
    """The handlers; hold no state of their own."""

    def __init__(
        self,
        office: BoxOffice,
        inventory: Inventory,
        keys: IdempotencyKeys,
        installation: Installation,
        venues: Venues,
        hold_service: HoldService,
        drafts: Drafts,
        payers: Payers,
        shares: SampleShares | None = None,
        performances: Performances | None = None,
    ) -> None:
        self._performances = performances
        self._shares = shares
        self._drafts = drafts
        self._payers = payers
        self._office = office
        self._inventory = inventory
        self._keys = keys
        self._secret = installation.secret
        self._venues = venues
        self._hold_service = hold_service

    @Operation(
        "GET",
        EVENTS,
        "The events on sale, in order of their ids; `next` is the address of the following ones, or null",
        parameters=LIST_PARAMETERS,
        responses={200: "Events", 422: "Not a part of the list", 503: _AWAY},
    )
    async def events(self, request: Request) -> Response:
        with_drafts = self._drafts.may_see(request.scope)
        wanted = request.query_as(ListQuery)
        without = self._drafts.unlisted_samples(request.scope)
        events, has_more = await self._inventory.events(
            with_drafts=with_drafts, after=wanted.after, limit=wanted.limit, without=without
        )
        if self._performances:
            found = await self._performances.find_many([each["id"] for each in events])
            events = [each | found[each["id"]].document() if each["id"] in found else each for each in events]
        following = wanted.next_url(EVENTS, events[-1]["id"]) if has_more else None
        return json_response({"events": events, "next": following})

    @Operation(
        "GET",
        "/api/frontrow/events/{event_id}/seats",
        "The seats of an event",
        responses={200: "Seats", 404: "No such event", 503: _AWAY},
    )
    async def seats(self, request: Request) -> Response:
        event_id = id_of(request, "event_id")
        if self._shares:
            await self._shares.list_seats(request.scope, event_id)
        seats = await self._inventory.seats_as_json(event_id)
        if not seats:
            raise problems.no_event(event_id)
        await self._drafts.check(request.scope, event_id)
        return json_with_encoded({"event_id": event_id}, seats=seats)

    @Operation(
        "POST",
        HOLDS,
        "Hold seats for a while, all or none",
        request=HoldRequest,
        parameters=(KEY_HEADER,),
        responses={
            201: HoldAnswer,
            400: "Malformed JSON or Idempotency-Key",
            403: HOLD_FORBIDDEN,
            404: "No such event, or no such area",
            409: "Type “sold”, “blocked” and “limit” are final; “held” may be tried again after Retry-After, "
            "“not-on-sale” when the sale is open",
            422: "Not a hold, or the Idempotency-Key belongs to another request",
            429: SHARE_USED_UP,
            503: _AWAY,
        },
    )
    async def hold(self, request: Request) -> Response:
        key = key_of(request)
        wanted = await request.json(HoldRequest)
        seats = in_lock_order(wanted.seats)
        event = await self._venues.require(wanted.event_id)
        await self._drafts.check(request.scope, wanted.event_id)
        _check_seats(event, wanted, seats)
        area = wanted.area or 0
        if not event.is_sample:
            await self._payers.check(request.scope, Hold(wanted.event_id, seats, "", area, wanted.quantity))
        selection = SeatSelection(
            wanted.event_id, wanted.buyer, seats, area, wanted.quantity, key=key, ticket=wanted.ticket
        )
        if self._shares:
            self._shares.ask(request.scope, event)
        held = await self._hold_service.hold(selection)
        if self._shares:
            await self._shares.count_hold(request.scope, event, held.hold)
        if tuple(wanted.seats) != seats:
            held = replace(held, hold=replace(held.hold, asked=tuple(wanted.seats)))
        return held_response(event, held, self._secret)

    @Operation(
        "DELETE",
        f"{HOLDS}/{{token}}",
        "Release a hold",
        responses={204: "Nobody holds the seats by this token any more", 404: "Not a token of this box office"},
    )
    async def release(self, request: Request) -> Response:
        hold = hold_of(request.params["token"], self._secret)
        await self._hold_service.release(hold)
        if self._shares:
            await self._shares.drop_hold(request.scope, hold)
        return empty_response()

    @Operation(
        "POST",
        BOOKINGS,
        "Book the seats of a hold",
        request=BookingRequest,
        parameters=(KEY_HEADER,),
        responses={
            201: BookingAnswer,
            202: "Unknown: ask at Location, or repeat the request with its Idempotency-Key",
            400: "Malformed JSON or Idempotency-Key",
            402: "It has a price: make an order at /api/frontrow/orders",
            404: "Not a token of this box office",
            409: "Type “sold”, “hold-lost”, “limit”, “not-on-sale” or, during the first request, “in-flight”",
            422: "Not a booking, or the Idempotency-Key belongs to another request",
            429: SHARE_USED_UP,
            503: _AWAY,
        },
    )
    async def book(self, request: Request) -> Response:
        given_key = key_of(request)
        wanted = await request.json(BookingRequest)
        hold = hold_of(wanted.token, self._secret)
        if price_of(await self._venues.require(hold.event_id), hold):
            text = "these have a price: make an order at /api/frontrow/orders"
            raise HttpProblem(402, text, type="payment-required", orders="/api/frontrow/orders")
        key = Key(wanted.buyer, BOOKINGS, given_key or f"auto-{uuid.uuid4()}")
        sha256 = fingerprint(BOOKINGS, {"token": wanted.token})
        booking_id = await self._shares.begin_sale(request.scope, hold) if self._shares else str(uuid.uuid4())
        taken = await self._keys.take(key, sha256, booking_id)
        if taken.decision == "mismatch":
            raise problems.mismatch()
        if taken.decision == "in_flight":
            raise problems.in_flight()
        if taken.decision == "answer":
            assert taken.answer is not None
            return kept_answer(taken.status, taken.answer)
        return await self._book(hold, wanted.buyer, key, taken.booking_id, is_repeated=taken.decision == "take_over")

    @Operation(
        "GET",
        f"{BOOKINGS}/{{booking_id}}",
        "A booking",
        responses={200: BookingAnswer, 202: "Not decided yet", 404: "No such booking", 503: _AWAY},
    )
    async def booking(self, request: Request) -> Response:
        booking_id = uuid_of(request, "booking_id")
        booking = await self._inventory.booking(booking_id)
        if booking is not None:
            return json_response(booking)
        if await self._keys.is_open(booking_id):
            return _unknown(booking_id)
        raise HttpProblem(404, "there is no such booking")

    async def _book(self, hold: Hold, buyer: str, key: Key, booking_id: str, *, is_repeated: bool) -> Response:
        try:
            if not is_repeated or await self._inventory.booking(booking_id) is None:
                await self._hold_service.check_not_over(hold.event_id)
        except HttpProblem as problem:
            return await self._keep(key, problem.status, problem.body())
        except ServiceError as error:
            await try_to_keep(self._keys.leave(key) if is_repeated else self._keys.forget(key))
            raise ServiceUnavailable("the booking could not be made now; try again") from error
        try:
            verdict = await self._office.book(hold, buyer, booking_id, is_repeated=is_repeated)
        except ServiceUnavailable:
            verdict = box_office.UNAVAILABLE
        if verdict == box_office.BOOKED:
            document = {
                "id": booking_id,
                "url": f"{BOOKINGS}/{booking_id}",
                "event_id": hold.event_id,
                "seats": list(hold.seats),
                "buyer": buyer,
            }
            if hold.area:
                document |= {"area": hold.area, "quantity": hold.quantity}
            await self._hold_service.finish_sale(hold)
            return await self._keep(key, 201, document)
        if verdict == box_office.SOLD:
            # One of the seats is somebody else's; what is still held of the others is free again.
            await self._hold_service.release(hold)
            return await self._keep(key, 409, problems.sold(await self._sold_of(hold)).body())
        if verdict == box_office.GONE:
            text = "the hold has expired, and another buyer holds one of its seats; start again with a new hold"
            return await self._keep(key, 409, HttpProblem(409, text, type="hold-lost", title="Hold lost").body())
        if verdict == box_office.LIMIT:
            event = await self._venues.require(hold.event_id)
            return await self._keep(key, 409, problems.limit(event.places_per_buyer_max or 0, 0).body())
        if verdict == box_office.UNKNOWN:
            await try_to_keep(self._keys.leave(key))
            return _unknown(booking_id)
        await try_to_keep(self._keys.forget(key))
        raise ServiceUnavailable("the booking could not be made now; nothing was done")

    async def _keep(self, key: Key, status: int, document: dict[str, Any]) -> Response:
        await try_to_keep(self._keys.finish(key, status, document))
        return kept_answer(status, document)

    async def _sold_of(self, hold: Hold) -> list[int]:
        try:
            return await self._hold_service.sold_among(hold)
        except HttpProblem, ServiceError:
            return []


def id_in(text: str) -> int | None:
    """An id that a visitor typed, None when it cannot be one."""
    return int(text) if text.isascii() and text.isdecimal() and len(text) <= ID_DIGITS_MAX else None


def json_with_encoded(document: dict[str, Any], **encoded: str) -> Response:
    """Like `json_response`, with members that are JSON already. Postgres encodes a long list without a stall."""
    members = {name: orjson.Fragment(text) for name, text in encoded.items()}
    return Response(200, orjson.dumps(document | members), [(b"content-type", b"application/json")])


def id_of(request: Request, name: str) -> int:
    """An id in the path. Raises `HttpProblem` 404 when it cannot be one."""
    if (found := id_in(request.params[name])) is None:
        raise problems.no_event(request.params[name])
    return found


def uuid_of(request: Request, name: str) -> str:
    """A UUID in the path, such as "order_id", in its usual form. Raises `HttpProblem` 404 when it cannot be one."""
    try:
        return str(uuid.UUID(request.params[name]))
    except ValueError:
        raise HttpProblem(404, f"there is no such {name.removesuffix('_id')}") from None


def hold_of(token: str, secret: bytes) -> Hold:
    """The hold of a token. Raises `HttpProblem` 404 for a false one."""
    try:
        return decode(token, secret)
    except BadToken as error:
        raise HttpProblem(404, str(error)) from None


async def try_to_keep(keeping: Awaitable[Any]) -> None:
    """Store a request's result, even if the client has left. After a failure, a retry finds the booking or order."""
    with suppress(ServiceError), trio.move_on_after(KEEP_ANSWER_S, shield=True):
        await keeping


def key_of(request: Request) -> str:
    """The request's Idempotency-Key, "" when it has none. Raises `HttpProblem` 400 when it cannot be one."""
    key = request.headers.get("idempotency-key")
    if key is None:
        return ""
    if problem := key_problem(key):
        raise HttpProblem(400, problem)
    return key


def held_response(event: SeatMap, held: GrantedHold, secret: bytes, *, how: str | None = None) -> Response:
    """The response to a successful hold request."""
    hold = held.hold
    document: dict[str, Any] = {
        "token": encode(hold, secret),
        "event_id": hold.event_id,
        "seats": list(hold.seats_as_asked),
        "price": price_of(event, hold),
        "currency": event.currency,
        "ttl_ms": held.ttl_ms,
        "expires_at": (datetime.now(UTC) + timedelta(milliseconds=held.ttl_ms)).isoformat(timespec="milliseconds"),
        "protected": held.is_protected,
    }
    if hold.area:
        document |= {"area": hold.area, "quantity": hold.quantity}
    if how is not None:
        document["how"] = how
    return json_response(document, 201)


def _check_seats(event: SeatMap, wanted: HoldRequest, seats: tuple[int, ...]) -> None:
    errors = [
        {"pointer": f"#/seats/{place}", "detail": f"event {wanted.event_id} has no seat {seat}", "code": "no_seat"}
        for place, seat in enumerate(wanted.seats)
        if seat not in event.position_of
    ]
    if len(seats) < len(wanted.seats):
        errors.append({"pointer": "#/seats", "detail": "a seat is named twice", "code": "repeated"})
    if wanted.area is not None and event.area(wanted.area) is None:
        detail = f"event {wanted.event_id} has no area {wanted.area}"
        errors.append({"pointer": "#/area", "detail": detail, "code": "no_area"})
    if errors:
        raise HttpProblem(422, "the seats cannot be held", title="Invalid body", errors=errors)


def _unknown(booking_id: str) -> Response:
    url = f"{BOOKINGS}/{booking_id}"
    return json_response({"id": booking_id, "url": url, "state": "unknown"}, 202, {"Location": url, "Retry-After": "1"})


def kept_answer(status: int, document: dict[str, Any]) -> Response:
    """The answer, given for the first time or again."""
    if status < 400:
        return json_response(document, status, {"Location": document["url"]})
    headers = [(b"content-type", b"application/problem+json"), (b"cache-control", b"no-store")]
    return Response(status, json_response(document).body, headers)
