"""Finds orders by all that FrontRow prints: names, seats, codes, and the numbers of tickets, invoices and orders."""

import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.core.name_search import Search
from plugins.frontrow.core.ticket_code import CHARS, BadCode, TicketPlace, decode, digest_of
from plugins.frontrow.office.printed import without_labels
from plugins.frontrow.orders.purchases import ORDERS_OF, REFUNDED_ORDER
from plugins.frontrow.orders.search_index import SearchIndex
from plugins.frontrow.sale.order_lines import Line, lines_of
from plugins.frontrow.sale.performances import with_local_times

PAGE: Final = 50

_PURCHASE: Final = ORDERS_OF.format("known.id")
# The first order of a purchase makes the online refunds of the later ones. They are refunded once it has.
_COLUMNS: Final = f"""
known.id::text, known.event_id, event.name, coalesce(performance.time_zone, 'UTC'), performance.starts_at,
known.created_at, known.buyer, known.buyer_name, known.buyer_email, known.buyer_address, known.language,
CASE WHEN known.state = 'refunded' AND EXISTS (
     SELECT FROM frontrow.refunds AS refund WHERE order_id = {_PURCHASE} AND state NOT IN ('done', 'replaced')
        AND {REFUNDED_ORDER} = known.id) THEN 'refunding' ELSE known.state END,
known.method, known.currency, known.price, known.captured, known.refunded, known.reason,
(SELECT code FROM frontrow.voucher_uses JOIN frontrow.vouchers ON vouchers.id = voucher_id
  WHERE order_id = {_PURCHASE}),
known.is_rehearsal OR EXISTS (SELECT FROM frontrow.test_payments WHERE order_id = known.id)
"""
_TABLES: Final = """
frontrow.orders AS known JOIN frontrow.events AS event ON event.id = known.event_id
LEFT JOIN frontrow.performances AS performance ON performance.event_id = known.event_id
"""
# The columns are read for the page alone.
_PAGE: Final = f"""
SELECT {_COLUMNS} FROM {_TABLES} WHERE known.id = ANY(ARRAY(
       SELECT id FROM frontrow.orders WHERE {{}} ORDER BY created_at DESC, id LIMIT %(limit)s OFFSET %(offset)s))
 ORDER BY known.created_at DESC, known.id
"""
# Orders that nobody paid are listed only in a search.
_IS_PAID: Final = "state NOT IN ('held', 'expired', 'cancelled', 'declined', 'voided')"
_NEWEST: Final = _PAGE.format(_IS_PAID)
_NEWEST_OF_EVENT: Final = _PAGE.format(f"event_id = %(event)s AND {_IS_PAID}")
_AMONG: Final = _PAGE.format("id = ANY(%(ids)s::uuid[])")
_IMPORTED: Final = """SELECT uuid_send(booking_id), place_id, nth FROM frontrow.imported_tickets
 WHERE digest = %s ORDER BY event_id = %s DESC, event_id DESC LIMIT 1"""
# Lists of release 0.1.1 have the start of the order's id as a ticket's number. With OFFSET 0, rows are looked up one
# by one, whatever the planner expects.
_BY_REFERENCE: Final = """
WITH seated AS (
    SELECT booking_id AS id FROM unnest(%(seats)s::bigint[]) AS seat (id),
           LATERAL (SELECT booking_id FROM frontrow.booking_seats WHERE seat_id = seat.id OFFSET 0) AS sale
    UNION ALL
    SELECT id FROM frontrow.orders WHERE cardinality(%(seats)s::bigint[]) > 0
       AND (state IN ('held', 'authorised', 'claimed', 'unpaid', 'captured', 'voiding', 'refunding')
            OR state = 'refunded' AND steps NOT LIKE '%%claimed@%%')
), named (id, needs_seat) AS (
    SELECT id, true FROM seated
    UNION ALL
    SELECT id, false FROM frontrow.orders WHERE payment_id = %(words)s
    UNION ALL
    SELECT order_id, false FROM frontrow.invoices WHERE number = upper(%(bare)s)
    UNION ALL
    SELECT order_id, false FROM frontrow.vouchers,
           LATERAL (SELECT order_id FROM frontrow.voucher_uses WHERE voucher_id = vouchers.id OFFSET 0) AS used
     WHERE translate(upper(code), ' -', '') = translate(upper(%(bare)s), ' -', '')
    UNION ALL
    SELECT known.id, false FROM frontrow.areas, LATERAL (
           SELECT id FROM frontrow.orders WHERE area_id = areas.id
              AND event_id = coalesce(%(event)s::bigint, event_id)
            ORDER BY created_at DESC, id LIMIT %(limit)s) AS known
     WHERE lower(name) = lower(%(words)s) AND coalesce(areas.event_id = %(event)s, true)
    UNION ALL
    SELECT id, false FROM frontrow.orders
     WHERE id BETWEEN rpad(nullif(%(number)s, ''), 32, '0')::uuid AND rpad(nullif(%(number)s, ''), 32, 'f')::uuid
)
SELECT DISTINCT known.created_at, known.id::text
  FROM named, LATERAL (SELECT * FROM frontrow.orders WHERE id = named.id OFFSET 0) AS known
 WHERE event_id = coalesce(%(event)s, event_id) AND (NOT needs_seat
       OR state NOT IN ('expired', 'cancelled', 'declined', 'voided')
          AND EXISTS (SELECT FROM unnest(seats) AS seat WHERE seat IN (SELECT unnest(%(seats)s::bigint[]))))
 ORDER BY 1 DESC, 2 LIMIT %(limit)s
"""
_SEAT_NAMES: Final = """
lower(concat_ws(' ', place.section, place.row_label, place.number)), lower(seat.label),
lower(place.section || ' ' || place.row_label || place.number), lower(concat_ws(' ', place.row_label, place.number)),
lower(place.row_label || place.number), lower(place.row_label || '-' || place.number)
"""
# Without spaces and dashes, each name of a seat ends in its row and its number.
_SEATS: Final = f"""
WITH ending AS (
    SELECT DISTINCT substr(typed, generate_series(1, length(typed) + 1)) AS text
      FROM unnest(ARRAY[%(words)s, %(bare)s]::text[]) AS given, translate(lower(given), ' -', '') AS typed
)
SELECT seat.id FROM ending,
       LATERAL (SELECT * FROM frontrow.places
                 WHERE translate(lower(row_label || number), ' -', '') = ending.text OFFSET 0) AS place,
       LATERAL (SELECT * FROM frontrow.seats WHERE id = place.seat_id OFFSET 0) AS seat
 WHERE (%(event)s::bigint IS NULL OR seat.event_id = %(event)s)
   AND ARRAY[lower(%(words)s), lower(%(bare)s)] && ARRAY[{_SEAT_NAMES}]
"""
_FIND: Final = f"SELECT {_COLUMNS} FROM {_TABLES} WHERE known.id = %s"
# A name that several sections have is none.
_NAMED: Final = f"""
WITH known AS MATERIALIZED (
    SELECT seat.id, unnest(ARRAY[{_SEAT_NAMES}]) AS spelling
      FROM frontrow.seats AS seat JOIN frontrow.places AS place ON place.seat_id = seat.id WHERE event_id = %(event)s)
SELECT CASE WHEN min(id) = max(id) THEN min(id) END
  FROM unnest(%(names)s::text[], %(bare)s::text[]) WITH ORDINALITY AS asked (name, bare, nth)
 CROSS JOIN unnest(ARRAY[lower(name), lower(bare)]) AS spelling LEFT JOIN known USING (spelling)
 GROUP BY nth ORDER BY nth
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
    is_rehearsal: bool = False

    @property
    def who(self) -> str:
        """The buyer in words."""
        return self.buyer_name or self.buyer_email or ("" if " " in self.buyer else self.buyer)


async def find_orders(
    postgres: Postgres, words: str, *, event_id: int | None = None, page: int = 0, limit: int = PAGE
) -> tuple[list[FoundOrder], bool]:
    """The newest orders with these words, in any state, and whether there are more. Without words, the paid ones."""
    words = " ".join(words.split())
    wanted = {"limit": limit + 1, "offset": page * limit}
    if not words:
        sql = _NEWEST if event_id is None else _NEWEST_OF_EVENT
        rows = await postgres.fetch_all(sql, wanted | {"event": event_id})
    elif order_id := await _order_named(postgres, words, event_id):
        rows = await postgres.fetch_all(_FIND, [order_id])
    else:
        ids = await _matching(postgres, words, event_id, (page + 1) * limit + 1)
        rows = await postgres.fetch_all(_AMONG, wanted | {"ids": ids})
    return await _with_lines(postgres, rows[:limit]), len(rows) > limit


async def find_order(postgres: Postgres, order_id: str) -> FoundOrder | None:
    """One order, in whatever state."""
    found = await _with_lines(postgres, await postgres.fetch_all(_FIND, [order_id]))
    return found[0] if found else None


async def seats_named(postgres: Postgres, event_id: int, names: list[str]) -> list[int | None]:
    """The seats that somebody names as "B12", "Parterre B 12" or "Row B, seat 12"; None for what names no one seat."""
    values = {"event": event_id, "names": names, "bare": [without_labels(name) for name in names]}
    return [row[0] for row in await postgres.fetch_all(_NAMED, values)]


async def ticket_with_code(postgres: Postgres, code: str, event_id: int | None = None) -> TicketPlace | None:
    """The ticket whose code was pasted or scanned into a search field. None for any other text."""
    # An imported season ticket has one code for several performances, so `event_id` comes first.
    if imported := await postgres.fetch_one(_IMPORTED, [digest_of(code), event_id]):
        return TicketPlace(*imported)
    if len(code) != CHARS:
        return None
    try:
        return decode(code, await postgres.fetch_value("SELECT secret FROM frontrow.installation"))
    except BadCode:
        return None


async def _order_named(postgres: Postgres, words: str, event_id: int | None) -> str | None:
    """The order that the words name by its id or by a ticket's code."""
    ticket = await ticket_with_code(postgres, words, event_id)
    try:
        return str(uuid.UUID(bytes=ticket.booking) if ticket else uuid.UUID(without_labels(words)))
    except ValueError:
        return None


async def _matching(postgres: Postgres, words: str, event_id: int | None, count: int) -> list[str]:
    """Ids of orders with these words. The newest `count` of all such orders are among them."""
    bare = without_labels(words)
    values = {"event": event_id, "words": words, "bare": bare}
    seats = [row[0] for row in await postgres.fetch_all(_SEATS, values)]
    # The seat "B 1" is no search for Bob at bob1@example.org.
    search = Search("" if seats else words)
    number = "" if seats else Search(bare).number
    referred = await postgres.fetch_all(_BY_REFERENCE, values | {"seats": seats, "number": number, "limit": count})
    named = await SearchIndex(postgres).newest(search, words, number, event_id, count)
    return [*named, *(order_id for _, order_id in referred)]


async def _with_lines(postgres: Postgres, rows: list[Any]) -> list[FoundOrder]:
    lines = await lines_of(postgres, [row[0] for row in rows])
    return [_found(row, lines.get(row[0], ())) for row in rows]


def _found(row: Sequence[Any], lines: Sequence[Line]) -> FoundOrder:
    *columns, is_rehearsal = row
    return FoundOrder(*with_local_times((*columns, tuple(lines), is_rehearsal), row[3]))
