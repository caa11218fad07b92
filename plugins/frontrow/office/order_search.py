"""Finding orders: by the buyer's name or e-mail, by the name of a seat, or by the order's own number."""

import uuid
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from plugins.frontrow.sale.order_lines import Line, lines_of
from plugins.frontrow.sale.performances import zone_of

if TYPE_CHECKING:
    from host.api import Postgres

PAGE: Final = 50

_COLUMNS: Final = """
known.id::text, known.event_id, event.name, coalesce(performance.time_zone, 'UTC'), performance.starts_at,
known.created_at, known.buyer, known.buyer_name, known.buyer_email, known.buyer_address, known.language, known.state,
known.method, known.currency, known.price, known.captured, known.refunded, known.reason,
(SELECT code FROM frontrow.voucher_uses JOIN frontrow.vouchers ON vouchers.id = voucher_id WHERE order_id = known.id)
"""
_TABLES: Final = """
frontrow.orders AS known JOIN frontrow.events AS event ON event.id = known.event_id
LEFT JOIN frontrow.performances AS performance ON performance.event_id = known.event_id
"""
# Orders that nobody paid are only found by their number.
_SEARCH: Final = f"""
SELECT {_COLUMNS} FROM {_TABLES}
 WHERE (%(event)s::bigint IS NULL OR known.event_id = %(event)s)
   AND known.state NOT IN ('held', 'expired', 'cancelled', 'declined', 'voided')
   AND (position(lower(%(words)s) IN lower(concat_ws(' ', known.buyer_name, known.buyer_email,
                                                     CASE WHEN known.buyer NOT LIKE '%% %%' THEN known.buyer END,
                                                     array_to_string(known.holders, ' ')))) > 0
        OR EXISTS (SELECT FROM frontrow.places AS place WHERE place.seat_id = ANY(known.seats) AND lower(%(words)s) IN (
                   lower(concat_ws(' ', place.section, place.row_label, place.number)),
                   lower(concat_ws(' ', place.row_label, place.number)), lower(place.row_label || place.number),
                   lower(place.row_label || '-' || place.number))))
 ORDER BY known.created_at DESC, known.id LIMIT %(limit)s OFFSET %(offset)s
"""
_FIND: Final = f"SELECT {_COLUMNS} FROM {_TABLES} WHERE known.id = %s"
# A name that several sections have is none.
_NAMED: Final = """
SELECT (SELECT CASE WHEN count(*) = 1 THEN min(seat.id) END
          FROM frontrow.seats AS seat JOIN frontrow.places AS place ON place.seat_id = seat.id
         WHERE seat.event_id = %(event)s AND lower(asked.name) IN (
               lower(concat_ws(' ', place.section, place.row_label, place.number)),
               lower(concat_ws(' ', place.row_label, place.number)), lower(place.row_label || place.number),
               lower(place.row_label || '-' || place.number)))
  FROM unnest(%(names)s::text[]) WITH ORDINALITY AS asked (name, nth) ORDER BY nth
"""


@dataclass(frozen=True, slots=True)
class FoundOrder:
    """An order with its event and its places. Sums in the currency's smallest unit; times are those of the place."""

    id: str
    event_id: int
    event: str
    time_zone: str
    starts_at: datetime | None
    created_at: datetime
    buyer: str
    buyer_name: str
    buyer_email: str
    buyer_address: str
    language: str
    state: str
    method: str
    currency: str
    price: int
    captured: int
    refunded: int
    reason: str
    voucher: str | None
    lines: tuple[Line, ...]

    @property
    def who(self) -> str:
        """The buyer in words."""
        return self.buyer_name or self.buyer_email or ("" if " " in self.buyer else self.buyer)


async def find_orders(
    postgres: "Postgres", words: str, *, event_id: int | None = None, page: int = 0, limit: int = PAGE
) -> tuple[list[FoundOrder], bool]:
    """The newest orders with these words, and whether there are more."""
    try:
        rows = await postgres.fetch_all(_FIND, [str(uuid.UUID(words))])
    except ValueError:
        values = {"event": event_id, "words": words, "limit": limit + 1, "offset": page * limit}
        rows = await postgres.fetch_all(_SEARCH, values)
    return await _with_lines(postgres, rows[:limit]), len(rows) > limit


async def find_order(postgres: "Postgres", order_id: str) -> FoundOrder | None:
    """One order, in whatever state."""
    found = await _with_lines(postgres, await postgres.fetch_all(_FIND, [order_id]))
    return found[0] if found else None


async def seats_named(postgres: "Postgres", event_id: int, names: list[str]) -> list[int | None]:
    """The seats that somebody names as "B 12", "B12", "B-12" or "Parterre B 12"; None for what names no one seat."""
    return [row[0] for row in await postgres.fetch_all(_NAMED, {"event": event_id, "names": names})]


async def _with_lines(postgres: "Postgres", rows: list[tuple[object, ...]]) -> list[FoundOrder]:
    lines = await lines_of(postgres, [str(row[0]) for row in rows])
    found = []
    for row in rows:
        zone = zone_of(str(row[3]))
        values: list[Any] = [each.astimezone(zone) if isinstance(each, datetime) else each for each in row]
        values.append(tuple(lines.get(str(row[0]), ())))
        found.append(FoundOrder(*values))
    return found
