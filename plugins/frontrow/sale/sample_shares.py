"""Gives each visitor a share of the sample events. Real events and administrators have no such limits.

Holds are counted in Redis and sales in Postgres, so a share is the same with any number of workers and hosts. Both are
counted, because a token outlives its hold: a visitor could collect tokens for an hour and then book them all.
"""

import math
import uuid
from typing import Final

import trio

from host.api import ClientLimiter, HttpProblem, Postgres, RateLimit, Scope
from plugins.frontrow.core.demo_ids import as_demo
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.sale.hold_service import HoldService
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.visitors import Visitors

PLACES_MAX: Final = 20
"""Places of one sample event that a visitor may hold, and may own. One order has at most ten."""
DEMO_SALE_S: Final = 1800.0
"""How long a demo sale is kept."""
HOLDS: Final = RateLimit(per_s=1, burst=60)
SALES: Final = RateLimit(per_s=0.1, burst=30)
"""Orders, bookings and waiting room tickets. Each leaves rows, also when it is cancelled."""
LISTED_SEATS: Final = RateLimit(per_s=2000, burst=100_000)
"""Seats in answers of the list of seats, which is made anew each time. The arena has 20,000."""
BEGUN_S: Final = 15.0
"""How long a sale counts that has no order and no booking yet."""

_IS_SAMPLE: Final = "SELECT is_sample FROM frontrow.events WHERE id = %s"
_LOCK: Final = "SELECT pg_advisory_xact_lock(hashtextextended('frontrow visitor ' || %s, 0))"
_BEGIN: Final = """
INSERT INTO frontrow.demo_sales (id, event_id, visitor, hold_nonce, places)
SELECT %(id)s, %(event)s, %(visitor)s, %(nonce)s, %(places)s
 WHERE %(room)s >= (
       SELECT coalesce(sum(places), 0) FROM (
              SELECT DISTINCT sale.hold_nonce, sale.places FROM frontrow.demo_sales AS sale
                LEFT JOIN frontrow.orders AS known ON known.id = sale.id
                LEFT JOIN frontrow.bookings AS booking ON booking.id = sale.id
               WHERE sale.event_id = %(event)s AND sale.visitor = %(visitor)s AND sale.hold_nonce <> %(nonce)s
                 AND coalesce(booking.state IN ('claimed', 'confirmed'), known.state IN ('held', 'authorised'),
                              sale.created_at > clock_timestamp() - make_interval(secs => %(begun_s)s))) AS owned)
"""


class SampleShares:
    """The methods raise `HttpProblem` 429 when the visitor's share is used up. Any number of tasks may call them."""

    def __init__(self, visitors: Visitors, postgres: Postgres, venues: Venues, hold_service: HoldService) -> None:
        self._visitors = visitors
        self._postgres = postgres
        self._venues = venues
        self._hold_service = hold_service
        self._holds = hold_service.holds
        self._asked = ClientLimiter(HOLDS, "holds of sample seats")
        self._sales = ClientLimiter(SALES, "orders and tickets for sample events")
        self._listed = ClientLimiter(LISTED_SEATS, "lists of sample seats")

    def visitor_at(self, scope: Scope, event: SeatMap | None) -> str:
        """The name of the visitor whose share applies. Empty for a real event, and for an administrator."""
        return self._visitors.name(scope) if event is not None and event.is_sample else ""

    def ask(self, scope: Scope, event: SeatMap) -> None:
        """Count a request for a hold."""
        if self.visitor_at(scope, event):
            self._asked.take(scope)

    async def list_seats(self, scope: Scope, event_id: int) -> None:
        """Count a request for all seats of an event."""
        event = await self._venues.seat_map(event_id)
        if event is not None and self.visitor_at(scope, event):
            self._listed.take(scope, len(event.seat_ids))

    async def enter_room(self, scope: Scope, event_id: int) -> None:
        """Count a request for a waiting room ticket."""
        if self.visitor_at(scope, await self._venues.seat_map(event_id)):
            self._sales.take(scope)

    async def count_hold(self, scope: Scope, event: SeatMap, hold: Hold) -> None:
        """Count a hold that was just granted. Beyond the share it is released again."""
        if not (visitor := self.visitor_at(scope, event)):
            return
        key = self._holds.visitor_key(hold.event_id, visitor)
        # A visitor who hangs up now must not keep a hold that nothing counts.
        with trio.move_on_after(BEGUN_S, shield=True):
            taken = await self._holds.take_places(key, hold.nonce, _places(hold), PLACES_MAX, self._holds.ttl_ms)
            if taken is not None and not taken.is_granted:
                await self._hold_service.release(hold)
                raise _used_up("hold", taken.left_ms / 1000)

    async def drop_hold(self, scope: Scope, hold: Hold) -> None:
        """Stop counting a hold that was released."""
        if visitor := self.visitor_at(scope, await self._venues.seat_map(hold.event_id)):
            await self._holds.drop_places(self._holds.visitor_key(hold.event_id, visitor), hold.nonce)

    async def begin_sale(self, scope: Scope, hold: Hold) -> str:
        """A new id for the order or booking of a hold. For a visitor at a sample event it is that of a demo sale.

        Raises:
            ServiceUnavailable, OutcomeUnknown: the database is away; nothing is sold.
        """
        sale_id = str(uuid.uuid4())
        if not (visitor := self.visitor_at(scope, await self._venues.seat_map(hold.event_id))):
            return sale_id
        self._sales.take(scope)
        # An organiser may have taken the sample over in another worker, which this one's seat map does not know yet.
        if not await self._postgres.fetch_value(_IS_SAMPLE, [hold.event_id]):
            self._venues.forget(hold.event_id)
            return sale_id
        sale_id, places = as_demo(sale_id), _places(hold)
        values = {"id": sale_id, "event": hold.event_id, "visitor": visitor, "nonce": hold.nonce, "places": places}
        async with self._postgres.transaction() as connection:
            await connection.execute(_LOCK, [visitor])
            begun = await connection.execute(_BEGIN, values | {"room": PLACES_MAX - places, "begun_s": BEGUN_S})
        if begun.rowcount != 1:
            raise _used_up("buy", DEMO_SALE_S)
        return sale_id


def _places(hold: Hold) -> int:
    return len(hold.seats) + hold.quantity


def _used_up(verb: str, wait_s: float) -> HttpProblem:
    text = (
        f"one address may {verb} {PLACES_MAX} places of a sample event; "
        f"give some back, or try again in {math.ceil(wait_s / 60)} min"
    )
    headers = {"Retry-After": str(max(math.ceil(wait_s), 1))}
    return HttpProblem(429, text, type="sample-share", title="Your share is used up", headers=headers)
