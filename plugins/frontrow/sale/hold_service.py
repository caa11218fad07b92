"""Holds on public sale: seats or places of an area, within the limit of a buyer, while the sale is open.

Redis is asked first, because it rejects most of a crowd without a query. For a hold that it grants, Postgres is asked
whether the sale is open, the seats are free, and the area has places left. If not, the hold is released.
"""

import secrets
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

import trio

from host.api import HttpProblem, Postgres, ServiceError
from plugins.frontrow import problems
from plugins.frontrow.core.idempotency import fingerprint
from plugins.frontrow.core.seating import BLOCKED, FREE, HELD, SOLD
from plugins.frontrow.core.tokens import MARK_BYTES, NONCE_BYTES, Hold, buyer_mark, nonce_for
from plugins.frontrow.sale.live_seats import LiveSeatsCache
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.sale.waiting_room import WaitingRooms
from plugins.frontrow.seats.batcher import Batcher, records
from plugins.frontrow.seats.box_office import BoxOffice, new_nonce
from plugins.frontrow.seats.holds import GRANTED, TAKEN, UNPROTECTED, HoldState, SeatHolds

HOLDS: Final = "/api/frontrow/holds"
TRIES_MAX: Final = 3
"""Maximum attempts when Redis refuses seats that are free. After that, Postgres alone decides."""

_SALE_STATUS: Final = """
SELECT wanted.place,
       CASE WHEN event.state = 'open' AND sale.is_over THEN 'over'
            WHEN event.state = 'open' AND event.sale_starts_at > clock_timestamp() THEN 'not open yet'
            ELSE event.state END,
       event.places_per_buyer_max, seat.sold, seat.blocked,
       CASE WHEN wanted.area > 0 THEN
            (SELECT capacity - sold FROM frontrow.areas WHERE id = wanted.area AND event_id = event.id) END,
       CASE WHEN event.places_per_buyer_max IS NOT NULL THEN
            (SELECT places FROM frontrow.buyer_counts WHERE event_id = event.id AND buyer = wanted.buyer) END,
       sale.is_over, sale.is_cancelled
  FROM json_to_recordset(%s::json) AS wanted (place int, event bigint, buyer text, seats text, area bigint)
  JOIN frontrow.events AS event ON event.id = wanted.event AND event.is_public
  JOIN frontrow.sales AS sale ON sale.event_id = event.id,
       LATERAL (SELECT array_agg(id ORDER BY id) FILTER (WHERE booking_id IS NOT NULL) AS sold,
                       array_agg(id ORDER BY id) FILTER (WHERE is_blocked OR is_lent AND booking_id IS NULL) AS blocked
                  FROM frontrow.seats WHERE id = ANY(wanted.seats::bigint[])) AS seat
"""
_BLOCKED: Final = "SELECT id FROM frontrow.seats WHERE id = ANY(%s::bigint[]) AND is_blocked"
_WAS_OPEN: Final = """
SELECT EXISTS (SELECT FROM frontrow.operations WHERE event_id = %s AND action = 'sale' AND detail ->> 'from' = 'open'
                  AND at > clock_timestamp() - make_interval(secs => %s))
"""


@dataclass(frozen=True, slots=True)
class SeatSelection:
    """A buyer's selection: either `seats` (ascending ids), or an `area` and a `quantity`."""

    event_id: int
    buyer: str
    seats: tuple[int, ...] = ()
    area: int = 0
    quantity: int = 0
    key: str = ""
    ticket: str = ""
    """The waiting room ticket, if the event has a waiting room."""
    search: str = ""
    """The search that found these seats, if any. The key then refers to the search instead of the seats."""

    @property
    def places(self) -> int:
        return len(self.seats) + self.quantity


@dataclass(frozen=True, slots=True)
class SaleStatus:
    """A selection's status in Postgres. `places_left` is None if the event has no such area.

    `limit` is how many places of the event one buyer may own, `owned` how many this buyer owns. `is_over`: the
    end of the online sale has passed, or the performance is archived or cancelled.
    """

    state: str
    limit: int | None
    sold: list[int]
    blocked: list[int]
    places_left: int | None
    owned: int
    is_over: bool = False
    is_cancelled: bool = False


@dataclass(frozen=True, slots=True)
class GrantedHold:
    """A hold that was granted, and for how long."""

    hold: Hold
    ttl_ms: int
    is_protected: bool


class HoldService:
    """Grants holds on public sale; holds no state of its own. `run` must be running."""

    def __init__(
        self,
        office: BoxOffice,
        postgres: Postgres,
        venues: Venues,
        live: LiveSeatsCache,
        secret: bytes,
        rooms: WaitingRooms,
        on_hold_sold: Callable[[Hold], None] = lambda hold: None,
    ) -> None:
        """`on_hold_sold` is called with each hold that was sold of which Redis counts more than its seats; it must
        not block.
        """
        self.office = office
        self._rooms = rooms
        self._on_hold_sold = on_hold_sold
        self._postgres = postgres
        self._venues = venues
        self._live = live
        self._secret = secret
        self._key_ttl_ms = round(office.settings.idempotency_ttl * 1000)
        self._statuses = Batcher(self._read_statuses, lambda selection: ())

    @property
    def holds(self) -> SeatHolds:
        return self.office.holds

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Read the status of selections in batches, until cancelled."""
        await self._statuses.run(task_status=task_status)

    async def hold(self, selection: SeatSelection) -> GrantedHold:
        """Hold the whole selection, or nothing.

        Raises:
            HttpProblem: why not; see `problems`.
            ServiceUnavailable: the database is away; nothing is held, or it lapses by itself.
        """
        event = await self._venues.seat_map(selection.event_id)
        if event is None:
            raise problems.no_event(selection.event_id)
        await self._rooms.check_turn(selection.event_id, selection.buyer, selection.ticket)
        hold = Hold(
            selection.event_id, selection.seats, await self._nonce(selection), selection.area, selection.quantity
        )
        status: SaleStatus | None = None
        if event.places_per_buyer_max is not None or hold.area:
            # Both count, and what is sold is part of the count.
            status = await self.status(selection)
            self._check(selection, status)
            await self._take_allowance(selection, hold, status)
        try:
            held = await (self._take_seats(hold) if status is None or hold.seats else self._take_places(hold, status))
            if status is None:
                await self._check_granted(selection, hold)
        except trio.Cancelled:
            if not selection.key:
                # Nobody will hear of it, and nobody can ask for it again.
                self.holds.release_later(hold)
            raise
        except Exception:
            if event.places_per_buyer_max is not None:
                await self.holds.drop_places(self.holds.buyer_key(hold), hold.nonce)
            raise
        self._update_map(hold, HELD, held.ttl_ms)
        return held

    async def hold_at_desk(self, selection: SeatSelection) -> GrantedHold:
        """Hold places for the box office: before, during and after the sale, and seats that are kept back, too.

        Raises:
            HttpProblem: somebody holds or owns one of them; "not-on-sale", the performance is cancelled.
            ServiceUnavailable: the database is away; nothing is held.
        """
        status = await self.status(selection)
        if status.is_cancelled:
            raise problems.not_on_sale("cancelled")
        self._check_free(selection, status)
        hold = Hold(selection.event_id, selection.seats, new_nonce(), selection.area, selection.quantity)
        held = await (self._take_places(hold, status) if hold.area else self._take_seats(hold))
        self._update_map(hold, HELD, held.ttl_ms)
        return held

    async def check_not_over(self, event_id: int) -> None:
        """Raise `HttpProblem` 409 "not-on-sale" unless a hold may still become an order or a booking.

        A token outlives its hold. It is refused once the online sale is over, and `hold_ttl` after an operator stopped
        the sale.
        """
        status = await self.status(SeatSelection(event_id, ""))
        if status.is_over:
            raise problems.not_on_sale("over", is_cancelled=status.is_cancelled)
        is_stopped = status.state in ("draft", "paused", "closed")
        if is_stopped and not await self._postgres.fetch_value(_WAS_OPEN, [event_id, self.office.settings.hold_ttl]):
            raise problems.not_on_sale(status.state)

    async def extend(self, hold: Hold, ttl_ms: int) -> int:
        """Extend a hold and its place counts. See `SeatHolds.extend`."""
        result = await self.holds.extend(hold, ttl_ms)
        if result == TAKEN and await self._sold_of_marked(hold, await self.holds.look(hold) or []) == []:
            result = await self.holds.extend(hold, ttl_ms)
        event = await self._venues.seat_map(hold.event_id)
        if result != TAKEN:
            self._update_map(hold, HELD, ttl_ms)
        if result != TAKEN and event is not None and event.places_per_buyer_max is not None:
            await self.holds.extend_places(
                self.holds.buyer_key(hold), hold.nonce, len(hold.seats) + hold.quantity, ttl_ms
            )
        return result

    async def release(self, hold: Hold) -> None:
        """Release a hold with all that is counted of it."""
        if await self.holds.release(hold):
            self._update_map(hold, FREE)
        await self.drop_counts(hold)

    async def put_back_on_sale(self, *holds: Hold) -> None:
        """Seats that were sold are free or kept back again: let Redis and the map know.

        A hold that Redis was too slow to grant may have been granted after its seats were sold.
        """
        seats_by_event: dict[int, list[int]] = defaultdict(list)
        for hold in holds:
            await self.holds.release(hold)
            seats_by_event[hold.event_id] += hold.seats
        for event_id, seats in seats_by_event.items():
            await self.holds.unmark_sold(event_id, seats)
        for hold in holds:
            self._update_map(hold, FREE)
        # Without the database, the map learns it at its next reload.
        with suppress(ServiceError):
            for event_id, seats in seats_by_event.items():
                if rows := await self._postgres.fetch_all(_BLOCKED, [seats]):
                    self._live.update(event_id, [seat for (seat,) in rows], BLOCKED)

    def record_sale(self, hold: Hold) -> None:
        """A hold was sold: what Redis counted of it is counted by the tables from now on."""
        self._update_map(hold, SOLD)
        event = self._venues.cached(hold.event_id)
        if hold.area or event is None or event.places_per_buyer_max is not None:
            self._on_hold_sold(hold)

    async def finish_sale(self, hold: Hold) -> None:
        """Like `record_sale`, and wait for Redis: until it knows, the places count twice, as sold and as held."""
        self.record_sale(hold)
        with suppress(ServiceError):
            await self.drop_counts(hold)

    async def drop_counts(self, hold: Hold) -> None:
        """Drop what Redis counts of a hold beyond its seats: places of an area, and of what its buyer may have."""
        if hold.area:
            await self.holds.drop_places(self.holds.area_key(hold.event_id, hold.area), hold.nonce)
        event = await self._venues.seat_map(hold.event_id)
        if event is not None and event.places_per_buyer_max is not None:
            await self.holds.drop_places(self.holds.buyer_key(hold), hold.nonce)

    async def status(self, selection: SeatSelection) -> SaleStatus:
        """Read a selection's current status from Postgres."""
        status = await self._statuses.ask(selection)
        if status is None:
            raise problems.no_event(selection.event_id)
        return status

    def _update_map(self, hold: Hold, state: int, ttl_ms: int = 0) -> None:
        """Let the map know."""
        self._live.update(hold.event_id, hold.seats, state, ttl_ms=ttl_ms)
        if hold.area and state != HELD:
            self._live.update_areas(hold.event_id)

    async def _read_statuses(self, selections: Sequence[SeatSelection]) -> list[SaleStatus | None]:
        # All orders of one event ask the same question.
        places: dict[SeatSelection, int] = {}
        wanted = [places.setdefault(selection, len(places)) for selection in selections]
        asked = [
            {
                "place": place,
                "event": selection.event_id,
                "buyer": selection.buyer,
                "seats": "{" + ",".join(map(str, selection.seats)) + "}",
                "area": selection.area,
            }
            for selection, place in places.items()
        ]
        rows = await self._postgres.fetch_all(_SALE_STATUS, [records(asked)])
        found = {
            place: SaleStatus(state, limit, sold or [], blocked or [], places_left, owned or 0, *ended)
            for place, state, limit, sold, blocked, places_left, owned, *ended in rows
        }
        return [found.get(place) for place in wanted]

    async def _nonce(self, selection: SeatSelection) -> str:
        """The hold's nonce: random, or fixed per Idempotency-Key. Rejects a key used for another selection.

        The key is remembered in Redis, where the hold is, and is lost with it too.
        """
        if not selection.key:
            return buyer_mark(selection.buyer, self._secret) + secrets.token_hex(NONCE_BYTES - MARK_BYTES)
        asked: dict[str, Any] = {"event": selection.event_id, "seats": selection.search or selection.seats}
        if selection.area:
            asked |= {"area": selection.area, "quantity": selection.quantity}
        request = fingerprint(HOLDS, asked).hex()
        name = fingerprint(HOLDS, {"buyer": selection.buyer, "key": selection.key}).hex()
        if await self.holds.set_once(name, request, self._key_ttl_ms) not in (request, None):
            raise problems.mismatch()
        marks = selection.seats or (selection.area, selection.quantity, 0)
        return nonce_for(selection.buyer, selection.key, selection.event_id, marks, self._secret)

    async def _take_allowance(self, selection: SeatSelection, hold: Hold, status: SaleStatus) -> None:
        if status.limit is None:
            return
        allowed = status.limit - status.owned
        taken = await self.holds.take_places(
            self.holds.buyer_key(hold), hold.nonce, selection.places, allowed, self.holds.ttl_ms
        )
        if taken is not None and not taken.is_granted:
            raise problems.limit(status.limit, status.owned)

    async def _take_places(self, hold: Hold, status: SaleStatus) -> GrantedHold:
        assert status.places_left is not None
        key = self.holds.area_key(hold.event_id, hold.area)
        places = await self.holds.take_places(key, hold.nonce, hold.quantity, status.places_left, self.holds.ttl_ms)
        if places is None:
            return GrantedHold(hold, self.holds.ttl_ms, is_protected=False)
        if not places.is_granted:
            raise problems.held(places.left_ms)
        return GrantedHold(hold, places.left_ms, is_protected=True)

    async def _take_seats(self, hold: Hold) -> GrantedHold:
        for _ in range(TRIES_MAX):
            verdict = await self.holds.hold(self.holds.request(hold))
            assert verdict in (GRANTED, TAKEN, UNPROTECTED)
            if verdict != TAKEN:
                return GrantedHold(hold, self.holds.ttl_ms, is_protected=verdict == GRANTED)
            states = await self.holds.look(hold)
            if states is None:
                # Redis went away between the two questions.
                break
            if all(state.is_ours for state in states):
                # A repeated request: the hold that it got the first time still stands.
                return GrantedHold(hold, min(state.left_ms for state in states), is_protected=True)
            sold = await self._sold_of_marked(hold, states)
            if sold:
                self._live.update(hold.event_id, sold, SOLD)
                raise problems.sold(sold)
            if sold is not None:
                continue
            others = {seat: state.left_ms for seat, state in zip(hold.seats, states, strict=True) if state.is_others}
            if others:
                self._live.update(hold.event_id, list(others), HELD)
                raise problems.held(max(others.values()))
        if sold := await self.sold_among(hold):
            raise problems.sold(sold)
        return GrantedHold(hold, self.holds.ttl_ms, is_protected=False)

    async def _sold_of_marked(self, hold: Hold, states: Sequence[HoldState]) -> list[int] | None:
        """The hold's seats that are sold, or None if Redis has marked none of them as sold.

        Marks of seats that came back while it could not be told are taken away.
        """
        marked = [seat for seat, state in zip(hold.seats, states, strict=False) if state.is_sold]
        if not marked:
            return None
        sold = await self.sold_among(hold)
        await self.holds.unmark_sold(hold.event_id, [seat for seat in marked if seat not in sold])
        return sold

    async def sold_among(self, hold: Hold) -> list[int]:
        """The seats of a hold that are sold, as Postgres says."""
        return (await self.status(SeatSelection(hold.event_id, "", hold.seats))).sold

    async def _check_granted(self, selection: SeatSelection, hold: Hold) -> None:
        try:
            status = await self.status(selection)
            self._check(selection, status)
        except HttpProblem as problem:
            # Redis does not know that they are sold, or that the sale is closed: release what it granted.
            await self.holds.release(hold)
            if problem.type == "sold":
                self.office.announce_sale(hold.event_id, tuple(problem.extra["seats"]))
            raise

    def _check(self, selection: SeatSelection, status: SaleStatus) -> None:
        if status.state != "open":
            raise problems.not_on_sale(status.state, is_cancelled=status.is_cancelled)
        self._check_free(selection, status)
        if status.blocked:
            raise problems.blocked(status.blocked)
        if status.limit is not None and status.owned + selection.places > status.limit:
            raise problems.limit(status.limit, status.owned)

    def _check_free(self, selection: SeatSelection, status: SaleStatus) -> None:
        if status.sold:
            self._live.update(selection.event_id, status.sold, SOLD)
            raise problems.sold(status.sold)
        if selection.area:
            if status.places_left is None:
                raise HttpProblem(404, f"event {selection.event_id} has no area {selection.area}")
            if status.places_left < selection.quantity:
                raise problems.sold_out(selection.area, status.places_left)


def price_of(event: SeatMap, hold: Hold) -> int:
    """The price of a hold, in the currency's smallest unit. Raises `HttpProblem` 409 for a removed place."""
    event.check_places(hold)
    area = event.area(hold.area)
    if area is not None:
        return event.prices[area.tier] * hold.quantity
    return sum(event.price_of_seat(seat) for seat in hold.seats)
