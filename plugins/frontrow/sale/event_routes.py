"""Venues and events over HTTP: import a plan, make an event, read its seat map, hold its best free seats."""

from typing import Any, Final, NamedTuple

import trio
from cachetools import LRUCache

from host.api import (
    CachedDocument,
    EventStream,
    HttpProblem,
    Operation,
    PluginContext,
    Request,
    Response,
    client_in,
    json_response,
    knows_tag,
)
from plugins.frontrow import problems
from plugins.frontrow.core.best_available import Found, best_available, why_none
from plugins.frontrow.core.seating import HELD
from plugins.frontrow.sale.booking_routes import EVENTS, HOLD_FORBIDDEN, held_response, id_of, key_of
from plugins.frontrow.sale.drafts import Drafts
from plugins.frontrow.sale.hold_service import HoldService, SeatSelection
from plugins.frontrow.sale.live_seats import LiveSeats, LiveSeatsCache
from plugins.frontrow.sale.map_document import map_document
from plugins.frontrow.sale.map_stream import WATCHERS_MAX, MapStreams
from plugins.frontrow.sale.models import LIST_PARAMETERS, BestRequest, EventRequest, HoldAnswer, ListQuery
from plugins.frontrow.sale.payers import Payers
from plugins.frontrow.sale.performances import Performances
from plugins.frontrow.sale.plan_warnings import plan_warnings
from plugins.frontrow.sale.reads_under_way import ReadsUnderWay
from plugins.frontrow.sale.sample_shares import SampleShares
from plugins.frontrow.sale.samples import sample_venue
from plugins.frontrow.sale.search_results import SearchResults
from plugins.frontrow.sale.venue_plan import SectionPlan, VenuePlan
from plugins.frontrow.sale.venues import SEATS_CACHED_MAX, SeatMap, VenueExists, Venues
from plugins.frontrow.sale.watcher_places import WatcherPlaces

VENUES: Final = "/api/frontrow/venues"
SCHEMA: Final = "/api/frontrow/venue-schema"
PLANS_MAX: Final = 8
"""The venues whose encoded plan is kept."""

PLAN_BYTES_MAX: Final = 16 * 1024 * 1024
"""An arena of 20,000 seats is 1.3 MB."""
TRIES_MAX: Final = 12
"""Maximum seat blocks to try before a search reports that other buyers were faster."""

_AWAY: Final = "The database is unavailable; nothing was done"
_KEY: Final = {"name": "Idempotency-Key", "in": "header", "required": False, "schema": {"type": "string"}}


class _EncodedMap(NamedTuple):
    revision: int
    cached_seats: int
    document: CachedDocument


class EventRoutes:
    """The handlers, and the encoded maps of the latest events."""

    def __init__(
        self,
        ctx: PluginContext,
        venues: Venues,
        live: LiveSeatsCache,
        maps: MapStreams,
        hold_service: HoldService,
        secret: bytes,
        drafts: Drafts,
        payers: Payers,
        performances: Performances,
        shares: SampleShares | None = None,
    ) -> None:
        self._shares = shares
        self._watcher_places = WatcherPlaces(WATCHERS_MAX)
        self._drafts = drafts
        self._payers = payers
        self._performances = performances
        self._live_maps = maps
        self._ctx = ctx
        self._venues = venues
        self._live = live
        self._hold_service = hold_service
        self._secret = secret
        self._maps: LRUCache[int, _EncodedMap] = LRUCache(SEATS_CACHED_MAX, lambda encoded: encoded.cached_seats)
        self._map_reads = ReadsUnderWay(self._encode_map, self._maps.__setitem__)
        self._plans: LRUCache[tuple[int, int], CachedDocument] = LRUCache(PLANS_MAX)
        self._plan_reads = ReadsUnderWay(self._encode_plan, self._plans.__setitem__)
        settings = hold_service.office.settings
        self._searches = SearchResults(hold_service.holds, round(settings.idempotency_ttl * 1000))

    @Operation("GET", SCHEMA, "The JSON Schema of a venue's plan", responses={200: "JSON Schema"})
    async def schema(self, request: Request) -> Response:
        return json_response(VenuePlan.model_json_schema())

    @Operation(
        "GET",
        VENUES,
        "The venues, in order of their ids; `next` is the address of the following ones, or null",
        parameters=LIST_PARAMETERS,
        responses={200: "Venues", 422: "Not a part of the list", 503: _AWAY},
    )
    async def venues(self, request: Request) -> Response:
        with_drafts = self._drafts.may_see(request.scope)
        wanted = request.query_as(ListQuery)
        venues, has_more = await self._venues.venues(with_drafts=with_drafts, after=wanted.after, limit=wanted.limit)
        following = wanted.next_url(VENUES, venues[-1]["id"]) if has_more else None
        return json_response({"venues": venues, "next": following})

    @Operation(
        "POST",
        VENUES,
        "Import a venue",
        request=VenuePlan,
        responses={
            201: "The venue; `warnings` says what is probably wrong in the plan",
            403: "Wrong admin token",
            409: "There is a venue of that name",
            422: "Not a plan; `errors` lists every fault",
            503: _AWAY,
        },
        admin=True,
    )
    async def import_venue(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        plan = await request.json(VenuePlan, PLAN_BYTES_MAX)
        try:
            venue_id = await self._venues.import_plan(plan)
        except VenueExists:
            text = f"there is a venue {plan.name!r} already; use that venue, or choose another name"
            raise HttpProblem(409, text, type="venue-exists", title="Venue exists") from None
        url = f"{VENUES}/{venue_id}"
        warnings = await trio.to_thread.run_sync(plan_warnings, plan, limiter=self._ctx.threads)
        document = {"id": venue_id, "name": plan.name, "url": url, "warnings": warnings}
        sections = list(plan.sections)
        del plan
        await _free_in_turns(sections)
        return json_response(document, 201, {"Location": url})

    @Operation("GET", f"{VENUES}/{{venue_id}}", "A venue's plan", responses={200: VenuePlan, 404: "No such venue"})
    async def venue(self, request: Request) -> Response:
        venue_id = id_of(request, "venue_id")
        state = await self._venues.plan_state(venue_id)
        if state is None or not (state[1] or self._drafts.may_see(request.scope)):
            raise HttpProblem(404, "there is no such venue")
        revised = venue_id, state[0]
        document = self._plans.get(revised) or await self._plan_reads.get(revised)
        return document.answer(request, [(b"cache-control", b"no-store")])

    async def _encode_plan(self, revised: tuple[int, int]) -> CachedDocument:
        """A plan is compressed once per revision, and sent as the database has it."""
        venue_id, _ = revised
        text = await self._venues.plan_text(venue_id) or ""
        return await trio.to_thread.run_sync(CachedDocument, text.encode(), limiter=self._ctx.threads)

    @Operation(
        "POST",
        EVENTS,
        "Make an event in a venue",
        request=EventRequest,
        responses={
            201: "The event",
            403: "Wrong admin token",
            404: "No such venue",
            409: "Type “no-tax-rate”: an open sale of places with a price needs `tax_rate`",
            422: "Not an event",
            503: _AWAY,
        },
        admin=True,
    )
    async def create_event(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(EventRequest)
        plan: VenuePlan | None
        if wanted.sample is not None:
            venue_id, plan, _ = await sample_venue(self._venues, wanted.sample)
        else:
            assert wanted.venue_id is not None
            venue_id, plan = wanted.venue_id, await self._venues.plan(wanted.venue_id)
            if plan is None:
                raise HttpProblem(404, f"there is no venue {wanted.venue_id}")
        most = wanted.places_per_buyer_max
        event_id = await self._venues.create_event(
            venue_id, plan, wanted.name, state=wanted.state, places_per_buyer_max=most, tax_rate=wanted.tax_rate
        )
        sections = list(plan.sections)
        del plan
        await _free_in_turns(sections)
        url = f"{EVENTS}/{event_id}"
        return json_response({"id": event_id, "name": wanted.name, "url": url}, 201, {"Location": url})

    @Operation("GET", f"{EVENTS}/{{event_id}}", "An event", responses={200: "Event", 404: "No such event", 503: _AWAY})
    async def event(self, request: Request) -> Response:
        live = await self._find(request)
        event, states = live.event, live.availability.states
        performance = await self._performances.find(event.event_id)
        return json_response(
            {
                "id": event.event_id,
                "name": event.name,
                "state": await self._venues.state_of(event.event_id),
                "currency": event.currency,
                "places_per_buyer_max": event.places_per_buyer_max,
                "seats": len(states),
                "free": states.count(0),
                "tiers": event.tier_documents(),
                "areas": areas_of(live),
                **(performance.document() if performance else {}),
            }
        )

    @Operation(
        "GET",
        f"{EVENTS}/{{event_id}}/map",
        "Where the seats are and what they cost",
        responses={200: "Map", 304: "Not modified", 404: "No such event", 503: _AWAY},
    )
    async def map(self, request: Request) -> Response:
        event = await self._venues.require(id_of(request, "event_id"))
        await self._drafts.check(request.scope, event.event_id)
        encoded = self._maps.get(event.event_id)
        if encoded is None or encoded.revision != event.revision:
            encoded = await self._map_reads.get(event.event_id, accepts=lambda found: found.revision >= event.revision)
        is_draft = await self._drafts.is_draft(event.event_id)
        return encoded.document.answer(request, [(b"cache-control", b"no-store" if is_draft else b"public, no-cache")])

    async def _encode_map(self, event_id: int) -> _EncodedMap:
        event = await self._venues.require(event_id)
        document = await trio.to_thread.run_sync(map_document, event, limiter=self._ctx.threads)
        return _EncodedMap(event.revision, event.cached_seats, document)

    @Operation(
        "GET",
        f"{EVENTS}/{{event_id}}/picture",
        "The picture of an event",
        responses={200: "image/*", 304: "Not modified", 404: "No such event, or it has no picture", 503: _AWAY},
    )
    async def picture(self, request: Request) -> Response:
        event_id = id_of(request, "event_id")
        await self._drafts.check(request.scope, event_id)
        found = await self._performances.picture(event_id)
        if found is None:
            raise HttpProblem(404, "this event has no picture")
        picture_id, content_type, content = found
        etag = f'"{picture_id}"'
        headers = [(b"etag", etag.encode()), (b"cache-control", b"no-cache"), (b"x-content-type-options", b"nosniff")]
        if knows_tag(request, etag):
            return Response(304, b"", headers)
        return Response(200, content, [*headers, (b"content-type", content_type.encode())])

    @Operation(
        "GET",
        f"{EVENTS}/{{event_id}}/state",
        "The state of each seat as one letter, in order of position",
        responses={200: "f free, h held, s sold, b blocked", 404: "No such event", 503: _AWAY},
    )
    async def state(self, request: Request) -> Response:
        live = await self._find(request)
        document = {
            "event_id": live.event.event_id,
            "layout": live.event.layout,
            "seats": live.availability.letters(),
            "areas": areas_of(live),
        }
        return json_response(document, 200, [(b"cache-control", b"no-store")])

    @Operation(
        "GET",
        f"{EVENTS}/{{event_id}}/changes",
        "The seats as they are held, sold and freed, and the places that areas have left: event “state”, then "
        "“change”; resumes by Last-Event-ID",
        responses={
            200: "text/event-stream",
            404: "No such event",
            503: "The database is unavailable, or too many watch",
        },
    )
    async def changes(self, request: Request) -> None:
        live = await self._find(request)
        event_id, sees_drafts = live.event.event_id, self._drafts.may_see(request.scope)
        with self._watcher_places.take(client_in(request.scope)) as place:
            async with EventStream(request.scope, request.receive, request.send, self._ctx.draining) as stream:
                with place:
                    await self._live_maps.watch(event_id, stream, stream.last_event_id, sees_drafts=sees_drafts)

    @Operation(
        "POST",
        f"{EVENTS}/{{event_id}}/best-available",
        "Hold the best seats of a tier, side by side",
        request=BestRequest,
        parameters=(_KEY,),
        responses={
            201: HoldAnswer,
            400: "Malformed JSON or Idempotency-Key",
            403: HOLD_FORBIDDEN,
            404: "No such event or tier",
            409: "Type “none-together”: no such seats are free; “busy”: others are faster; or as for a hold",
            422: "Not a search, or the Idempotency-Key belongs to another request",
            503: _AWAY,
        },
    )
    async def best(self, request: Request) -> Response:
        key = key_of(request)
        wanted = await request.json(BestRequest)
        live = await self._find(request)
        event = live.event
        if wanted.tier not in event.seating.by_tier:
            raise HttpProblem(404, f"event {event.event_id} has no seats in the tier {wanted.tier!r}")
        if not event.is_sample and event.prices.get(wanted.tier) and not await self._payers.may_pay(request.scope):
            raise problems.box_office_only()
        if self._shares:
            self._shares.ask(request.scope, event)
        asked = {"event": event.event_id, "key": key, **wanted.model_dump(exclude={"ticket"})}
        if event.layout:
            # A search's result has positions.
            asked["layout"] = event.layout
        if (
            key
            and (before := await self._searches.found(asked)) is not None
            and (response := await self._try(request, live, event, before, wanted, key)) is not None
        ):
            return response
        for _ in range(TRIES_MAX):
            if live.event.layout != event.layout:
                break
            found = best_available(
                live.availability,
                wanted.tier,
                wanted.count,
                is_accessible=wanted.accessible,
                may_be_apart=wanted.apart,
            )
            if found is None:
                lacks = why_none(live.availability, wanted.tier, wanted.count, wanted.accessible)
                text = f"no {wanted.count} such seats are free; ask for fewer seats or another tier"
                if lacks == "neighbours":
                    text = f"no {wanted.count} such seats are free side by side; ask for fewer seats, or send `apart`"
                raise HttpProblem(409, text, type="none-together", title="Not available", lacks=lacks)
            if key:
                await self._searches.save(asked, found)
            response = await self._try(request, live, event, found, wanted, key)
            if response is not None:
                return response
        raise HttpProblem(409, "others are faster; try again", type="busy", title="Busy", headers={"Retry-After": "1"})

    async def _try(
        self, request: Request, live: LiveSeats, event: SeatMap, found: Found, wanted: BestRequest, key: str
    ) -> Response | None:
        """Hold the seats found. If another buyer was faster, update the map and return None."""
        seats = tuple(sorted(event.seat_ids[position] for position in found.positions))
        search = repr((wanted.tier, wanted.count, wanted.accessible, wanted.apart))
        selection = SeatSelection(event.event_id, wanted.buyer, seats, key=key, search=search, ticket=wanted.ticket)
        try:
            held = await self._hold_service.hold(selection)
        except HttpProblem as problem:
            if problem.type not in ("held", "sold", "blocked"):
                raise
            # Whichever of them it was, this block is not to be had now.
            states = live.availability.states
            if live.event.layout == event.layout and all(states[position] == 0 for position in found.positions):
                live.update(seats, HELD)
            return None
        if self._shares:
            await self._shares.count_hold(request.scope, event, held.hold)
        return held_response(event, held, self._secret, how=found.how)

    async def _find(self, request: Request) -> LiveSeats:
        event_id = id_of(request, "event_id")
        await self._drafts.check(request.scope, event_id)
        live = await self._live.get(event_id)
        if live is None:
            raise problems.no_event(event_id)
        return live


def areas_of(live: LiveSeats) -> list[dict[str, Any]]:
    """The areas without seats, with what they have left."""
    return [
        {
            "id": area.id,
            "name": area.name,
            "tier": area.tier,
            "capacity": area.capacity,
            "free": live.free_of(area),
        }
        for area in live.event.areas
    ]


async def _free_in_turns(sections: list[SectionPlan]) -> None:
    """Drop the last references to a plan's sections. Freeing a whole stadium would stop the event loop for 30 ms."""
    while sections:
        sections.pop()
        await trio.lowlevel.checkpoint()
