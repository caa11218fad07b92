"""Tickets: one per place in a confirmed booking, read from the currently valid sales.

A ticket is no row of its own: a refunded or exchanged seat has no ticket any more the moment it is another's.
"""

import uuid
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

from plugins.frontrow.core.shares import shares
from plugins.frontrow.core.ticket_code import TicketPlace, encode
from plugins.frontrow.sale.order_lines import Line, lines_of
from plugins.frontrow.sale.performances import Organiser, Performance, Performances
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.texts import Language, money, texts_in

if TYPE_CHECKING:
    from host.api import Postgres

# Names of holders stand in the order of the order's seats, or of an area's places; an empty one is the buyer's.
_TICKETS: Final = """
SELECT booking.id::text, sale.seat_id, 0 AS nth,
       coalesce(nullif(paid.holders[array_position(paid.seats, sale.seat_id)], ''), paid.buyer_name, '')
  FROM frontrow.bookings AS booking
  JOIN frontrow.booking_seats AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
  LEFT JOIN frontrow.orders AS paid ON paid.id = booking.id
 WHERE booking.state = 'confirmed' AND {0}
UNION ALL
SELECT booking.id::text, sale.area_id, nth, coalesce(nullif(paid.holders[nth], ''), paid.buyer_name, '')
  FROM frontrow.bookings AS booking
  JOIN frontrow.booking_areas AS sale ON sale.booking_id = booking.id AND sale.released_at IS NULL
  LEFT JOIN frontrow.orders AS paid ON paid.id = booking.id, generate_series(1, sale.quantity) AS nth
 WHERE booking.state = 'confirmed' AND {0}
 ORDER BY 1, 2, 3
"""
_OF_BOOKING: Final = _TICKETS.format("booking.id = %(id)s::uuid")
_OF_EVENT: Final = _TICKETS.format("booking.event_id = %(id)s")
_CONTACT: Final = "SELECT buyer_name, buyer_email, language FROM frontrow.orders WHERE id = %s"


@dataclass(frozen=True, slots=True)
class Ticket:
    """One place for one person. `holder` may be empty."""

    booking_id: str
    place_id: int
    nth: int
    label: str
    tier: str
    price: str
    holder: str
    code: str


@dataclass(frozen=True, slots=True)
class TicketSet:
    """All tickets of a booking, with their printed details."""

    booking_id: str
    performance: Performance
    organiser: Organiser
    tickets: tuple[Ticket, ...]


class Tickets:
    """Reads tickets. Raises `ServiceUnavailable` when the database is away."""

    def __init__(self, postgres: "Postgres", venues: Venues, performances: Performances, secret: bytes) -> None:
        self._postgres = postgres
        self._venues = venues
        self.performances = performances
        self._secret = secret

    async def of_booking(self, event_id: int, booking_id: str, language: Language) -> TicketSet:
        """The tickets of a booking; none when it is not confirmed."""
        performance = await self.performances.find(event_id)
        assert performance is not None, "a booking has an event"
        rows = await self._postgres.fetch_all(_OF_BOOKING, {"id": booking_id})
        tickets = await self._made(event_id, rows, language)
        lines = {line.seat_id: line for line in (await lines_of(self._postgres, [booking_id])).get(booking_id, [])}
        tickets = tuple(_as_paid(ticket, lines, performance.currency, language) for ticket in tickets)
        return TicketSet(booking_id, performance, await self.performances.organiser(), tickets)

    async def of_event(self, event_id: int, language: Language) -> tuple[Ticket, ...]:
        """Every ticket of an event."""
        return await self._made(event_id, await self._postgres.fetch_all(_OF_EVENT, {"id": event_id}), language)

    async def contact(self, booking_id: str) -> tuple[str, str, Language]:
        """The buyer's name, e-mail address and language; the first two may be empty."""
        row = await self._postgres.fetch_one(_CONTACT, [booking_id])
        return (row[0], row[1], row[2]) if row else ("", "", "en")

    async def _made(self, event_id: int, rows: Sequence[Any], language: Language) -> tuple[Ticket, ...]:
        event = await self._venues.seat_map(event_id) if rows else None
        if event is None:
            return ()
        return tuple(self._ticket(event, language, *row) for row in rows)

    def _ticket(
        self, event: SeatMap, language: Language, booking_id: str, place_id: int, nth: int, holder: str
    ) -> Ticket:
        label, tier = place_names(event, place_id, language, is_area=nth > 0)
        price = money(event.prices.get(tier, 0), event.currency, language)
        names = {code: name for code, name, _ in event.tiers}
        code = encode(TicketPlace(uuid.UUID(booking_id).bytes, place_id, nth), self._secret)
        return Ticket(booking_id, place_id, nth, label, names.get(tier, ""), price, holder, code)


def _as_paid(ticket: Ticket, lines: dict[int, Line], currency: str | None, language: Language) -> Ticket:
    """A ticket with the price that its buyer paid, which may differ from today's price of the category."""
    line = lines.get(0 if ticket.nth else ticket.place_id)
    if line is None or ticket.nth > line.quantity:
        return replace(ticket, price=money(0, None, language))
    price = shares(line.price, [1] * line.quantity)[max(ticket.nth - 1, 0)]
    return replace(ticket, tier=line.tier, price=money(price, currency if price else None, language))


def place_names(event: SeatMap, place_id: int, language: Language, *, is_area: bool = False) -> tuple[str, str]:
    """The name of a seat or area on a ticket, and its tier code."""
    texts = texts_in(language)
    if is_area:
        area = event.area(place_id)
        return (area.name, area.tier) if area else ("", "")
    if place_id not in event.position_of:
        return "", ""
    place = event.places[event.position_of[place_id]]
    name = "seat_in_section" if event.has_sections else "seat_in_row"
    return texts[name].format(section=place.section, row=place.row, number=place.number), place.tier
