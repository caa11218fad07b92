"""Waiting rooms over HTTP: enter, see one's place move, and check the lottery."""

from typing import Final

import trio
from pydantic import Field

from host.api import (
    EventStream,
    HttpProblem,
    Operation,
    PluginContext,
    Request,
    Response,
    empty_response,
    json_response,
)
from plugins.frontrow.models import Buyer, StrictBody
from plugins.frontrow.sale.booking_routes import EVENTS, id_of, json_with_encoded, uuid_of
from plugins.frontrow.sale.drafts import Drafts
from plugins.frontrow.sale.sample_shares import SampleShares
from plugins.frontrow.sale.venues import Venues
from plugins.frontrow.sale.waiting_room import Ticket, WaitingRoom, WaitingRooms

QUEUE: Final = f"{EVENTS}/{{event_id}}/queue"
PUSH_S: Final = 1.0
"""The interval at which watchers are sent their queue position."""

_PRECISION_S: Final = 0.001
_AWAY: Final = "The database is unavailable"
_REFUSALS: Final = {404: "No such event or room", 503: _AWAY}


class EnterRequest(StrictBody):
    """A request to enter the waiting room."""

    buyer: Buyer


class RoomRequest(StrictBody):
    """A waiting room: when it opens (Unix seconds), how many buyers it admits at first, and how many per second."""

    opens_at: float | None = Field(None, ge=0, le=4e9, description="Leave it out to open the room with the sale.")
    at_once: int = Field(0, ge=0, le=1_000_000)
    per_s: float = Field(ge=0, le=100_000, allow_inf_nan=False)

    def describes(self, room: WaitingRoom) -> bool:
        has_other_base = "at_once" in self.model_fields_set and room.admission.base != self.at_once
        if has_other_base or room.admission.per_s != self.per_s:
            return False
        if self.opens_at is None:
            return room.opens_with_sale
        return room.announced_at is not None and abs(room.announced_at - self.opens_at) <= _PRECISION_S


class RateRequest(StrictBody):
    """How many buyers are admitted per second from now on; 0 admits nobody."""

    per_s: float = Field(ge=0, le=100_000, allow_inf_nan=False)


class WaitingRoomRoutes:
    """The handlers."""

    def __init__(
        self,
        ctx: PluginContext,
        rooms: WaitingRooms,
        venues: Venues,
        drafts: Drafts,
        shares: SampleShares | None = None,
    ) -> None:
        self._shares = shares
        self._drafts = drafts
        self._ctx = ctx
        self._rooms = rooms
        self._venues = venues

    @Operation("GET", QUEUE, "The waiting room", responses={200: "Room", **_REFUSALS})
    async def room(self, request: Request) -> Response:
        return _answer(await self._rooms.room(await self._event_id(request)))

    @Operation(
        "PUT",
        QUEUE,
        "Put a waiting room in front of an event, or correct it until it opens",
        request=RoomRequest,
        responses={
            200: "Room",
            404: "No such event",
            409: "Type “room-open”: only its rate can still change",
            422: "Not a room",
            503: _AWAY,
        },
        admin=True,
    )
    async def make(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(RoomRequest)
        event_id = id_of(request, "event_id")
        await self._venues.require(event_id)
        room = await self._rooms.make(event_id, wanted.opens_at, wanted.at_once, wanted.per_s)
        if not wanted.describes(room):
            text = "the waiting room is open already: change how fast it empties, or remove it"
            raise HttpProblem(409, text, type="room-open", title="Room open", opens_at=room.announced_at)
        return _answer(room)

    @Operation(
        "DELETE",
        QUEUE,
        "Remove the waiting room: everybody may hold seats",
        responses={204: "There is no waiting room any more", **_REFUSALS},
        admin=True,
    )
    async def remove(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        if not await self._rooms.remove(id_of(request, "event_id")):
            raise _no_room()
        return empty_response()

    @Operation(
        "PATCH",
        QUEUE,
        "Change how fast the room empties",
        request=RateRequest,
        responses={200: "Room", 422: "Not a rate", **_REFUSALS},
        admin=True,
    )
    async def change(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(RateRequest)
        return _answer(await self._rooms.set_rate(id_of(request, "event_id"), wanted.per_s))

    @Operation(
        "POST",
        QUEUE,
        "Enter the waiting room; a buyer has one place, however often it enters",
        request=EnterRequest,
        responses={201: "Ticket", 409: "Type “not-on-sale”: the sale is over", 422: "Not a buyer", **_REFUSALS},
    )
    async def enter(self, request: Request) -> Response:
        wanted = await request.json(EnterRequest)
        event_id = await self._event_id(request)
        if self._shares:
            await self._shares.enter_room(request.scope, event_id)
        entered = await self._rooms.enter(event_id, wanted.buyer)
        if entered is None:
            raise _no_room()
        room, ticket = entered
        url = f"{EVENTS}/{event_id}/queue/{ticket.id}"
        return json_response(ticket.document(room) | {"url": url}, 201, {"Location": url})

    @Operation(
        "GET",
        f"{QUEUE}/lottery",
        "The data to verify the lottery",
        responses={200: "Seed, hashes and places", 409: "The lottery has not been drawn yet", **_REFUSALS},
    )
    async def lottery(self, request: Request) -> Response:
        event_id = await self._event_id(request)
        room = await self._rooms.room(event_id)
        if room is None:
            raise _no_room()
        if not room.is_open:
            text = "the lottery is drawn at the opening; ask again after opens_at"
            raise HttpProblem(409, text, type="not-drawn", opens_at=room.announced_at)
        document = room.document() | {"order_by": "HMAC-SHA256(seed, ticket)"}
        return json_with_encoded(document, places=await self._rooms.lottery(event_id))

    @Operation("GET", f"{QUEUE}/{{ticket}}", "A place", responses={200: "Ticket", 404: "No such ticket", 503: _AWAY})
    async def ticket(self, request: Request) -> Response:
        room, ticket = await self._find(request)
        return json_response(ticket.document(room), 200, {"cache-control": "no-store"})

    @Operation(
        "GET",
        f"{QUEUE}/{{ticket}}/events",
        "Updates of a place in the queue: event “place”",
        responses={200: "text/event-stream", 404: "No such ticket", 503: _AWAY},
    )
    async def events(self, request: Request) -> None:
        room, ticket = await self._find(request)
        async with EventStream(request.scope, request.receive, request.send, self._ctx.draining) as stream:
            while True:
                document = ticket.document(room)
                await stream.send(document, event="place")
                if document["admitted"]:
                    return
                await trio.sleep(PUSH_S)
                await self._event_id(request)
                room, ticket = _known(await self._rooms.follow(room, ticket))

    async def _event_id(self, request: Request) -> int:
        event_id = id_of(request, "event_id")
        await self._drafts.check(request.scope, event_id)
        return event_id

    async def _find(self, request: Request) -> tuple[WaitingRoom, Ticket]:
        ticket_id = uuid_of(request, "ticket")
        return _known(await self._rooms.ticket(await self._event_id(request), ticket_id))


def _known(found: tuple[WaitingRoom, Ticket] | None) -> tuple[WaitingRoom, Ticket]:
    if found is None:
        raise HttpProblem(404, "there is no such ticket")
    return found


def _no_room() -> HttpProblem:
    return HttpProblem(404, "there is no waiting room in front of this event")


def _answer(room: WaitingRoom | None) -> Response:
    if room is None:
        raise _no_room()
    return json_response(room.document(), 200, {"cache-control": "no-store"})
