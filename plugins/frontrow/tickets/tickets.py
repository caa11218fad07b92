"""Tickets: one per place in a confirmed booking or a reservation on account, read from the currently valid sales.

A ticket is no row of its own: a refunded or exchanged seat has no ticket any more the moment it is another's.
If the seat returns to the booking, its ticket has the next issue and a new code.
"""

import uuid
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from host.api import Postgres
from plugins.frontrow.core.desk import IMPORTED
from plugins.frontrow.core.ticket_code import TicketPlace, encode, encode_plain, number_of
from plugins.frontrow.pacing import fetch_paced, paced
from plugins.frontrow.sale.order_lines import Line, places_of
from plugins.frontrow.sale.performances import Organiser, Performance, Performances
from plugins.frontrow.sale.shop import Brand, read_brand
from plugins.frontrow.sale.venues import SeatMap, Venues
from plugins.frontrow.texts import Language, money, texts_in

# Plain and imported codes stand for the first issue.
_TICKETS: Final = f"""
SELECT ticket.booking_id::text, ticket.place_id, ticket.nth, ticket.issue, ticket.holder, ticket.reduction,
       coalesce(paid.buyer_name, ''), booking.has_plain_codes AND ticket.issue = 0,
       CASE WHEN ticket.issue = 0 THEN coalesce(old.digest, '') ELSE '' END,
       coalesce(paid.method = '{IMPORTED}', false), coalesce(paid.is_rehearsal, false),
       (SELECT revision FROM frontrow.events WHERE id = ticket.event_id)
  FROM frontrow.guest_places AS ticket JOIN frontrow.bookings AS booking ON booking.id = ticket.booking_id
  LEFT JOIN frontrow.orders AS paid ON paid.id = ticket.booking_id
  LEFT JOIN frontrow.imported_tickets AS old USING (booking_id, place_id, nth)
 WHERE {{0}} ORDER BY 1, 2, 3
"""
_OF_BOOKING: Final = _TICKETS.format("NOT is_unpaid AND ticket.booking_id = %(id)s::uuid")
_OF_EVENT: Final = _TICKETS.format("NOT is_unpaid AND ticket.event_id = %(id)s")
_UNPAID: Final = _TICKETS.format("is_unpaid AND ticket.event_id = %(id)s")
_AT_PLACE: Final = _TICKETS.format(
    "NOT is_unpaid AND (ticket.booking_id, ticket.place_id, ticket.nth, ticket.issue) = (%s, %s, %s, %s)"
)
_IS_REHEARSAL: Final = "SELECT is_rehearsal FROM frontrow.orders WHERE id = %s"
_CONTACT: Final = "SELECT buyer_name, buyer_email, language FROM frontrow.orders WHERE id = %s"


class _Row(NamedTuple):
    booking_id: str
    place_id: int
    nth: int
    issue: int
    holder: str
    reduction: str
    buyer: str
    has_plain_code: bool
    imported_digest: str
    is_imported: bool
    is_rehearsal: bool
    revision: int


@dataclass(frozen=True, slots=True)
class Ticket:
    """One place for one person. `holder`, `reduction` and `buyer` may be empty.

    `number` is the short number that staff search for. `plain_code` is the code that an earlier release issued for the
    ticket, if any. It shows the booking's id, as `booking_id` does: keep both from the door and from paper.
    """

    booking_id: str
    place_id: int
    nth: int
    label: str
    tier: str
    price: str
    holder: str
    code: str
    reduction: str = ""
    number: str = ""
    buyer: str = ""
    plain_code: str = ""
    kind: str = ""
    """Says in words that it is a wheelchair place or a companion's seat."""
    imported_digest: str = ""
    is_imported: bool = False
    is_rehearsal: bool = False
    """Its order was not paid with real money. It admits like any other, so that staff can practise."""

    @property
    def place(self) -> str:
        """The label with the kind."""
        return f"{self.label} ({self.kind})" if self.kind else self.label


@dataclass(frozen=True, slots=True)
class TicketSet:
    """All tickets of a booking, with their printed details."""

    booking_id: str
    performance: Performance
    organiser: Organiser
    tickets: tuple[Ticket, ...]
    brand: Brand = field(default_factory=Brand)
    is_rehearsal: bool = False
    """Also true for a rehearsal that has no tickets."""


class Tickets:
    """Reads tickets. Raises `ServiceUnavailable` when the database is away."""

    def __init__(self, postgres: Postgres, venues: Venues, performances: Performances, secret: bytes) -> None:
        self._postgres = postgres
        self._venues = venues
        self.performances = performances
        self._secret = secret

    async def of_booking(self, event_id: int, booking_id: str, language: Language) -> TicketSet:
        """The tickets of a booking, if it has any."""
        performance = await self.performances.find(event_id)
        assert performance is not None, "a booking has an event"
        rows = await self._postgres.fetch_all(_OF_BOOKING, {"id": booking_id})
        tickets = await self._made(event_id, rows, language)
        places = (await places_of(self._postgres, [booking_id])).get(booking_id, [])
        lines = {(line.seat_id, line.nth): line for line in places}
        tickets = tuple(_as_paid(ticket, lines, performance.currency, language) for ticket in tickets)
        organiser = await self.performances.organiser()
        brand = await read_brand(self._postgres)
        is_rehearsal = bool(await self._postgres.fetch_value(_IS_REHEARSAL, [booking_id]))
        return TicketSet(booking_id, performance, organiser, tickets, brand, is_rehearsal)

    async def of_event(self, event_id: int, language: Language) -> tuple[Ticket, ...]:
        """Every ticket of an event. Its `price` is today's full price, whatever the buyer paid."""
        return await self._made(event_id, await fetch_paced(self._postgres, _OF_EVENT, {"id": event_id}), language)

    async def unpaid_of_event(self, event_id: int, language: Language) -> tuple[Ticket, ...]:
        """The tickets that an event's reservations get once they are paid. Until then, their codes admit nobody."""
        return await self._made(event_id, await self._postgres.fetch_all(_UNPAID, {"id": event_id}), language)

    async def at_place(self, event_id: int, place: TicketPlace, language: Language) -> Ticket | None:
        """One valid ticket of an event, with the `price` of `of_event`."""
        values = [uuid.UUID(bytes=place.booking), place.place_id, place.nth, place.issue]
        rows = await self._postgres.fetch_all(_AT_PLACE, values)
        return next(iter(await self._made(event_id, rows, language)), None)

    async def contact(self, booking_id: str) -> tuple[str, str, Language]:
        """The buyer's name, e-mail address and language; the first two may be empty."""
        row = await self._postgres.fetch_one(_CONTACT, [booking_id])
        return (row[0], row[1], row[2]) if row else ("", "", "en")

    async def _made(self, event_id: int, rows: Sequence[Any], language: Language) -> tuple[Ticket, ...]:
        # Another host may just have renamed a seat, and a ticket is printed or sent only once.
        event = await self._venues.seat_map(event_id, _Row(*rows[0]).revision) if rows else None
        if event is None:
            return ()
        return tuple(await paced(self._ticket(event, language, _Row(*row)) for row in rows))

    def _ticket(self, event: SeatMap, language: Language, row: _Row) -> Ticket:
        label, tier = place_names(event, row.place_id, language, is_area=row.nth > 0)
        place = TicketPlace(uuid.UUID(row.booking_id).bytes, row.place_id, row.nth, row.issue)
        return Ticket(
            row.booking_id,
            row.place_id,
            row.nth,
            label,
            tier={code: name for code, name, _ in event.tiers}.get(tier, ""),
            price=money(event.prices.get(tier, 0), event.currency, language),
            holder=row.holder,
            code=encode(place, self._secret),
            reduction=row.reduction,
            number=number_of(place),
            buyer=row.buyer,
            imported_digest=row.imported_digest,
            is_imported=row.is_imported,
            is_rehearsal=row.is_rehearsal,
            kind="" if row.nth else _kind_of(event, row.place_id, language),
            plain_code=encode_plain(place, self._secret) if row.has_plain_code else "",
        )


def _as_paid(ticket: Ticket, lines: dict[tuple[int, int], Line], currency: str | None, language: Language) -> Ticket:
    """A ticket with the price that its buyer paid, which may differ from today's price of the category."""
    if ticket.is_imported:
        return replace(ticket, price=texts_in(language)["paid_elsewhere"])
    line = lines.get((0 if ticket.nth else ticket.place_id, ticket.nth))
    if line is None:
        return replace(ticket, price=money(0, None, language))
    return replace(ticket, tier=line.tier, price=money(line.price, currency if line.price else None, language))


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


def seat_names(event: SeatMap, seat_id: int, language: Language) -> tuple[str, str]:
    """Like `place_names`, with the seat's kind."""
    (label, tier), kind = place_names(event, seat_id, language), _kind_of(event, seat_id, language)
    return f"{label} ({kind})" if kind else label, tier


def _kind_of(event: SeatMap, seat_id: int, language: Language) -> str:
    kind = event.places[event.position_of[seat_id]].kind if seat_id in event.position_of else "standard"
    return "" if kind == "standard" else texts_in(language)[f"seat_{kind}"]
