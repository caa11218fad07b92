"""Builds the guest list of a performance, with one line per ticket."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from host.api import Postgres

# A name on a ticket comes before the buyer's; who booked without an order has only the name that the program gave.
_GUESTS: Final = """
SELECT coalesce(nullif(guest.holder, ''), nullif(known.buyer_name, ''),
                CASE WHEN booking.buyer NOT LIKE '%% %%' THEN booking.buyer END, '') AS name,
       guest.section, guest.row_label, guest.number, guest.area, guest.tier, coalesce(known.buyer_email, ''),
       booking.id::text, guest.position
  FROM frontrow.bookings AS booking LEFT JOIN frontrow.orders AS known ON known.id = booking.id,
       LATERAL (
       SELECT coalesce(place.section, '') AS section, coalesce(place.row_label, '') AS row_label,
              coalesce(place.number, seat.label) AS number, '' AS area, coalesce(tier.name, '') AS tier, seat.position,
              known.holders[array_position(known.seats, seat.id)] AS holder
         FROM frontrow.booking_seats AS sale JOIN frontrow.seats AS seat ON seat.id = sale.seat_id
         LEFT JOIN frontrow.places AS place ON place.seat_id = seat.id
         LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (seat.event_id, place.tier)
        WHERE sale.booking_id = booking.id AND sale.released_at IS NULL
        UNION ALL
       SELECT '', '', '', area.name, coalesce(tier.name, ''), 2147483647, known.holders[nth]
         FROM frontrow.booking_areas AS sale JOIN frontrow.areas AS area ON area.id = sale.area_id
         LEFT JOIN frontrow.tiers AS tier ON (tier.event_id, tier.code) = (area.event_id, area.tier),
              generate_series(1, sale.quantity) AS nth
        WHERE sale.booking_id = booking.id AND sale.released_at IS NULL) AS guest
 WHERE booking.event_id = %s AND booking.state = 'confirmed'
"""


@dataclass(frozen=True, slots=True)
class Guest:
    """A ticket, and who comes with it. `name` may be empty."""

    name: str
    section: str
    row: str
    number: str
    area: str
    tier: str
    email: str
    booking_id: str
    position: int

    @property
    def place(self) -> str:
        """The seat, or the area."""
        return self.area or " ".join(part for part in (self.section, self.row, self.number) if part)


async def guests(postgres: "Postgres", event_id: int, *, by_place: bool = False) -> list[Guest]:
    """All guests of an event, sorted by name or in seating plan order."""
    found = [Guest(*row) for row in await postgres.fetch_all(_GUESTS, [event_id])]
    if by_place:
        return sorted(found, key=lambda guest: (guest.position, guest.area, guest.name.casefold()))
    return sorted(found, key=lambda guest: (not guest.name, guest.name.casefold(), guest.position))
