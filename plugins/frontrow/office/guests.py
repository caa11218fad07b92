"""Builds the guest list of a performance, with one line per ticket."""

import uuid
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import compress
from typing import Final

import trio

from host.api import Postgres
from plugins.frontrow.core.name_search import Search, sort_key
from plugins.frontrow.core.ticket_code import TicketPlace, number_of
from plugins.frontrow.office.order_search import FoundOrder, find_orders, ticket_with_code
from plugins.frontrow.office.printed import without_labels
from plugins.frontrow.pacing import fetch_paced, paced

WORDS_CHARS_MAX: Final = 200

# Who booked without an order has only the name that the program gave.
_GUESTS: Final = """
SELECT coalesce(nullif(ticket.holder, ''), CASE WHEN booking.buyer NOT LIKE '%% %%' THEN booking.buyer END, ''),
       coalesce(place.section, ''), coalesce(place.row_label, ''), coalesce(place.number, seat.label, ''),
       coalesce(area.name, ''), coalesce(tier.name, ''), coalesce(known.buyer_email, ''), booking.id::text,
       coalesce(seat.position, 2147483647), ticket.place_id, ticket.nth, ticket.reduction,
       coalesce(known.buyer_name, ''), known.id IS NOT NULL, coalesce(place.kind, 'standard'), ticket.issue,
       coalesce(known.is_rehearsal, false), ticket.is_unpaid
  FROM frontrow.guest_places AS ticket JOIN frontrow.bookings AS booking ON booking.id = ticket.booking_id
  LEFT JOIN frontrow.orders AS known ON known.id = booking.id
  LEFT JOIN frontrow.seats AS seat ON seat.id = ticket.place_id AND ticket.nth = 0
  LEFT JOIN frontrow.places AS place ON place.seat_id = seat.id
  LEFT JOIN frontrow.areas AS area ON area.id = ticket.place_id AND ticket.nth > 0
  LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (ticket.event_id, coalesce(place.tier, area.tier))
 WHERE {} ORDER BY booking.id, ticket.nth
"""
_OF_EVENT: Final = _GUESTS.format("ticket.event_id = %(event)s AND (%(with_unpaid)s OR NOT ticket.is_unpaid)")
_OF_BOOKING: Final = _GUESTS.format(
    "ticket.booking_id = %(booking)s AND ticket.event_id = %(event)s AND (%(with_unpaid)s OR NOT ticket.is_unpaid)"
)
_OF_BOOKINGS: Final = f"""
SELECT guest.* FROM unnest(%(bookings)s::uuid[]) AS asked (id),
       LATERAL ({_GUESTS.format("ticket.booking_id = asked.id")}) AS guest
"""
_IS_INVOICE: Final = "SELECT EXISTS (SELECT FROM frontrow.invoices WHERE number = upper(%s))"


@dataclass(frozen=True, slots=True)
class Guest:
    """A ticket, and who comes with it. `name` and `reduction` may be empty."""

    name: str
    section: str
    row: str
    number: str
    area: str
    tier: str
    email: str
    booking_id: str
    position: int
    place_id: int = 0
    nth: int = 0
    reduction: str = ""
    buyer_name: str = ""
    has_order: bool = False
    kind: str = "standard"
    issue: int = 0
    is_rehearsal: bool = False
    is_unpaid: bool = False
    """The place is reserved, and gets its ticket with the payment."""

    @property
    def place(self) -> str:
        """The seat, or the area."""
        return self.area or " ".join(part for part in (self.section, self.row, self.number) if part)

    @property
    def category(self) -> str:
        """The category with the reduction: "Stalls" or "Stalls, Child"."""
        return ", ".join(part for part in (self.tier, self.reduction) if part)

    @property
    def ticket(self) -> TicketPlace:
        """What the ticket's code stands for."""
        return TicketPlace(uuid.UUID(self.booking_id).bytes, self.place_id, self.nth, self.issue)

    @property
    def ticket_number(self) -> str:
        """The short number on the ticket."""
        return number_of(self.ticket)

    def is_found_by(self, search: Search) -> bool:
        """Whether the search names the guest, the buyer, the place or the ticket's number."""
        return search.finds(f"{self.name} {self.buyer_name} {self.place}") or search.finds_number(self.ticket_number)


async def guests(
    postgres: Postgres,
    event_id: int,
    *,
    by_place: bool = False,
    booking_id: str | None = None,
    with_unpaid: bool = False,
) -> list[Guest]:
    """All guests of an event or of one of its bookings, sorted by name or in seating plan order."""
    values = {"event": event_id, "booking": booking_id, "with_unpaid": with_unpaid}
    rows = await (postgres.fetch_all(_OF_BOOKING, values) if booking_id else fetch_paced(postgres, _OF_EVENT, values))
    found = await paced(Guest(*row) for row in rows)
    if by_place and booking_id:
        return sorted(found, key=lambda guest: guest.position)
    keys = dict(await paced((guest.name, sort_key(guest.name)) for guest in found))
    if by_place:
        return sorted(found, key=lambda guest: (guest.position, guest.area, keys[guest.name]))
    return sorted(found, key=lambda guest: (not guest.name, keys[guest.name], guest.position))


async def guests_named(postgres: Postgres, among: Sequence[Guest], words: str, event: int | None = None) -> list[Guest]:
    """The guests whose name, place, ticket number or ticket code was typed."""
    return await _named(among, words, await ticket_with_code(postgres, words, event))


async def _named(among: Sequence[Guest], words: str, scanned: TicketPlace | None) -> list[Guest]:
    bare = without_labels(words)
    # "Row B, seat 1" is neither seat 12 nor Bob in seat A 1.
    seated = await paced(bare.lower() in (each.place.lower(), f"{each.row} {each.number}".lower()) for each in among)
    searches = [Search(each) for each in {words, bare}]
    named = (each.ticket == scanned or any(map(each.is_found_by, searches)) for each in among)
    return list(compress(among, seated if any(seated) else await paced(named)))


async def find_guests(postgres: Postgres, event_id: int, words: str) -> tuple[list[tuple[FoundOrder, Guest]], bool]:
    """The valid tickets and unpaid reservations that the search for orders leads to, and whether there are more.

    Other performances are searched only if this one has none.
    """
    found: list[tuple[FoundOrder, Guest]] = []
    # The number or code of a ticket that was given back does not stand for the rest of its order.
    bare = without_labels(words)
    is_code = await ticket_with_code(postgres, words) is not None
    is_ticket = is_code or (Search(bare).number and not await postgres.fetch_value(_IS_INVOICE, [bare]))
    for scope in (event_id, None):
        orders, has_more = await find_orders(postgres, words, event_id=scope)
        parties = await _parties(postgres, [order.id for order in orders])
        for order in orders:
            party = sorted(parties[order.id], key=lambda guest: guest.position)
            scanned = await ticket_with_code(postgres, words, order.event_id) if is_code else None
            named = await _named(party, words, scanned)
            found += ((order, guest) for guest in named or ([] if is_ticket else party))
            await trio.lowlevel.checkpoint()
        if found:
            break
    return found, has_more


async def _parties(postgres: Postgres, booking_ids: list[str]) -> dict[str, list[Guest]]:
    """The guests by booking, with those of unpaid reservations."""
    parties = defaultdict(list)
    rows = await fetch_paced(postgres, _OF_BOOKINGS, {"bookings": booking_ids}) if booking_ids else []
    for guest in await paced(Guest(*row) for row in rows):
        parties[guest.booking_id].append(guest)
    return parties
