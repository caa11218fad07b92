"""Keeps tickets refunded through a restore, with their money.

A fact is a whole *sale*: a booking or an order with all its rows. Each sale that has lost a ticket or money is one,
and so is the new order of an exchange. The later of the fact and the dump's sale wins. The rows are copied, and no
refund is made again, so neither the payment provider nor the buyer hears of it.
"""

from typing import Final

from host.api import LastingFact
from plugins.frontrow.order_state import PUT_RESTORED_ORDERS

REPLACED_TABLES: Final = {
    "booking_seats": "booking_id",
    "booking_areas": "booking_id",
    "reissued_tickets": "booking_id",
    "replaced_tickets": "booking_id",
    "exchanged_seats": "booking_id",
    "imported_tickets": "booking_id",
    "refunded_codes": "booking_id",
    "sold_places": "order_id",
    "refunds": "order_id",
    "overpayments": "order_id",
    "disputes": "order_id",
    "reservations": "order_id",
    "invoices_due": "order_id",
    "payment_events": "order_id",
    "stripe_sessions": "order_id",
    "simulated_payments": "order_id",
}
"""The tables whose rows of a sale are replaced as they are, with the column that names the sale."""
MERGED_TABLES: Final = {
    "bookings": "id",
    "orders": "id",
    "exchanges": "order_id",
    "voucher_uses": "order_id",
    "invoices": "order_id",
    "outbox": "booking_id",
}
"""Each of these has a statement of its own below."""

_CHANGED_AT: Final = """greatest(
    (SELECT changed_at FROM frontrow.orders WHERE orders.id = sale.id),
    (SELECT max(released_at) FROM frontrow.booking_seats WHERE booking_id = sale.id),
    (SELECT max(released_at) FROM frontrow.booking_areas WHERE booking_id = sale.id),
    (SELECT max(issued_at) FROM frontrow.invoices WHERE order_id = sale.id))"""
_ROWS: Final = ", ".join(
    f"(SELECT coalesce(jsonb_agg(own.*), '[]') FROM frontrow.{table} AS own WHERE own.{column} = sale.id) AS {table}"
    for table, column in (REPLACED_TABLES | MERGED_TABLES).items()
)
_FIND: Final = f"""
SELECT sale.id, event.id AS event_id, event.created_at AS event_created_at, {_CHANGED_AT} AS changed_at, {_ROWS},
       (SELECT code FROM frontrow.voucher_uses JOIN frontrow.vouchers ON vouchers.id = voucher_id
         WHERE order_id = sale.id) AS voucher_code
  FROM (SELECT booking_id FROM frontrow.booking_seats WHERE released_at IS NOT NULL
        UNION SELECT booking_id FROM frontrow.booking_areas WHERE released_at IS NOT NULL
        UNION SELECT id FROM frontrow.orders WHERE nths_given_back <> '{{}}'
        UNION SELECT booking_id FROM frontrow.reissued_tickets
        UNION SELECT order_id FROM frontrow.refunds
        UNION SELECT order_id FROM frontrow.invoices WHERE kind = 'credit_note'
        UNION SELECT order_id FROM frontrow.exchanges) AS sale (id)
  LEFT JOIN frontrow.orders AS known USING (id) LEFT JOIN frontrow.bookings AS booking USING (id)
  JOIN frontrow.events AS event ON event.id = coalesce(known.event_id, booking.event_id)
 WHERE event.is_public AND NOT frontrow.is_demo(sale.id)"""


def _rows(table: str, name: str) -> str:
    """SQL for the rows that the fact `sale` has of a table."""
    return f"jsonb_populate_recordset(NULL::frontrow.{table}, sale.fact -> '{table}') AS {name}"


# The sales to carry over.

# A dump's sale is the later one, and yet lacks a refund, if an earlier release has run on the dump meanwhile.
_CHOOSE: Final = f"""
CREATE TEMPORARY TABLE sales ON COMMIT DROP AS
SELECT id, event_id, fact,
       CASE WHEN is_later OR found @> dumped THEN '' ELSE 'it has had other refunds since' END AS why_not
  FROM (SELECT DISTINCT ON (id) id, event_id, changed_at, fact
          FROM facts, jsonb_to_record(fact) AS about (id uuid, event_id bigint, changed_at timestamptz)
         ORDER BY id, changed_at DESC) AS sale,
       LATERAL (SELECT coalesce({_CHANGED_AT}, '-infinity')) AS own (dumped_at),
       LATERAL (SELECT sale.changed_at > dumped_at,
                       ARRAY(SELECT id FROM {_rows("refunds", "refund")}),
                       ARRAY(SELECT id FROM frontrow.refunds WHERE order_id = sale.id)
               ) AS compared (is_later, found, dumped)
 WHERE is_later OR sale.changed_at < dumped_at AND NOT dumped @> found"""
_LIST_SEATS: Final = f"""
CREATE TEMPORARY TABLE sold_seats ON COMMIT DROP AS
SELECT sale.id, event_id, seat_id, released_at IS NULL AS is_live
  FROM sales AS sale, {_rows("booking_seats", "sold")}"""
# An order names its area even if it has never had its places.
_LIST_AREAS: Final = f"""
CREATE TEMPORARY TABLE sold_areas ON COMMIT DROP AS
SELECT sale.id, event_id, area_id, (released_at IS NULL)::int * quantity AS quantity
  FROM sales AS sale, {_rows("booking_areas", "sold")}
UNION ALL
SELECT sale.id, sale.event_id, area_id, 0 FROM sales AS sale, {_rows("orders", "known")} WHERE area_id IS NOT NULL"""
_PREPARE: Final = ("ALTER TABLE sales ADD PRIMARY KEY (id)", "ANALYZE sales, sold_seats, sold_areas")
_CARRIED: Final = "(SELECT id FROM sales WHERE why_not = '')"
_LACKS_PLACES: Final = """
UPDATE sales SET why_not = 'the dump lacks its performance or one of its places' WHERE id IN (
    SELECT sale.id FROM sales AS sale LEFT JOIN frontrow.events AS event ON event.id = event_id
     WHERE event.created_at IS DISTINCT FROM (fact ->> 'event_created_at')::timestamptz
    UNION ALL
    SELECT sold.id FROM sold_seats AS sold LEFT JOIN frontrow.seats AS seat ON seat.id = seat_id
     WHERE seat.id IS NULL OR is_live AND seat.event_id IS DISTINCT FROM sold.event_id
    UNION ALL
    SELECT sold.id FROM sold_areas AS sold LEFT JOIN frontrow.areas AS area ON area.id = area_id
     WHERE area.id IS NULL OR quantity > 0 AND area.event_id IS DISTINCT FROM sold.event_id)"""
# By how many places each carried sale raises the count of its area.
_RISES: Final = f"""
SELECT id, area_id, sum(quantity) AS rise
  FROM (SELECT id, area_id, quantity FROM sold_areas UNION ALL
        SELECT booking_id, area_id, -quantity FROM frontrow.booking_areas WHERE released_at IS NULL) AS places
 WHERE id IN {_CARRIED} GROUP BY id, area_id"""
# A sale that stays as in the dump keeps its places, which can stop the next sale.
_PLACES_ARE_SOLD: Final = f"""
DO $$ BEGIN LOOP
    WITH wanted AS (
        SELECT id, seat_id, count(*) OVER (PARTITION BY seat_id) AS claims FROM sold_seats
         WHERE is_live AND id IN {_CARRIED}
    ), rises AS (
        SELECT *, sum(rise) OVER (PARTITION BY area_id) AS total FROM ({_RISES}) AS each
    )
    UPDATE sales SET why_not = 'one of its places is sold to somebody else' WHERE id IN (
        SELECT wanted.id FROM wanted JOIN frontrow.seats AS seat ON seat.id = seat_id
         WHERE claims > 1 AND booking_id IS DISTINCT FROM wanted.id
            OR booking_id IS NOT NULL AND NOT EXISTS (SELECT FROM sales WHERE id = booking_id AND why_not = '')
        UNION ALL
        SELECT rises.id FROM rises JOIN frontrow.areas AS area ON area.id = area_id
         WHERE rise > 0 AND sold + total > capacity);
    CONTINUE WHEN FOUND;
    UPDATE sales SET why_not = 'the order that it was exchanged from is not carried over'
     WHERE why_not = '' AND (fact #>> '{{exchanges,0,source_id}}')::uuid IN (SELECT id FROM sales WHERE why_not <> '');
    EXIT WHEN NOT FOUND;
END LOOP; END $$"""
# An earlier release that has run on the dump uses the numbers again. Such a document gets "-R" after its number.
_RENUMBER: Final = f"""
DO $$ DECLARE clash record; BEGIN
    FOR clash IN SELECT sale.id, number FROM sales AS sale, {_rows("invoices", "found")}
                   JOIN frontrow.invoices AS dumped USING (number) WHERE dumped.order_id <> found.order_id
    LOOP
        UPDATE sales SET fact = replace(fact::text, '"' || clash.number || '"', '"' || clash.number || '-R"')::jsonb
         WHERE id = clash.id;
    END LOOP;
END $$"""

# Their rows.

_COUNT_AREAS: Final = f"""
UPDATE frontrow.areas SET sold = sold + total
  FROM (SELECT area_id, sum(rise) AS total FROM ({_RISES}) AS each GROUP BY area_id) AS rises WHERE id = area_id"""
_PUT_BOOKINGS: Final = f"""
INSERT INTO frontrow.bookings SELECT booking.* FROM sales AS sale, {_rows("bookings", "booking")} WHERE why_not = ''
    ON CONFLICT (id) DO UPDATE SET state = excluded.state, buyer = excluded.buyer"""
_PUT_ORDERS: Final = PUT_RESTORED_ORDERS.format(
    f"SELECT known.* FROM sales AS sale, {_rows('orders', 'known')} WHERE why_not = ''"
)
_DELETE_ROWS: Final = tuple(
    f"DELETE FROM frontrow.{table} WHERE {column} IN {_CARRIED}" for table, column in REPLACED_TABLES.items()
)
_INSERT_ROWS: Final = tuple(
    f"""INSERT INTO frontrow.{table} OVERRIDING SYSTEM VALUE
        SELECT own.* FROM sales AS sale, {_rows(table, "own")} WHERE why_not = '' ON CONFLICT DO NOTHING"""
    for table in REPLACED_TABLES
)
_PUT_EXCHANGES: Final = f"""
INSERT INTO frontrow.exchanges SELECT link.* FROM sales AS sale, {_rows("exchanges", "link")}
 WHERE why_not = '' AND source_id IN (SELECT id FROM frontrow.orders) AND first_id IN (SELECT id FROM frontrow.orders)
    ON CONFLICT (order_id) DO UPDATE SET at_provider = excluded.at_provider"""
# An exchange moves the voucher to the new order.
_DELETE_VOUCHER_USES: Final = f"DELETE FROM frontrow.voucher_uses WHERE order_id IN {_CARRIED}"
_ADD_VOUCHER_USES: Final = f"""
INSERT INTO frontrow.voucher_uses (order_id, voucher_id, discount, amount)
SELECT order_id, voucher.id, discount, used.amount
  FROM sales AS sale JOIN frontrow.vouchers AS voucher ON code = fact ->> 'voucher_code',
       {_rows("voucher_uses", "used")}
 WHERE why_not = ''"""
_ADD_DOCUMENTS: Final = f"""
WITH added AS (
    INSERT INTO frontrow.invoices
           (number, position, kind, year, series, nth, order_id, issued_at, total, content, is_migrated)
    OVERRIDING SYSTEM VALUE
    SELECT number, position, kind, year, CASE WHEN number LIKE '%-R' THEN 'R' ELSE series END, nth, order_id, issued_at,
           total, content, is_migrated OR number LIKE '%-R'
      FROM sales AS sale, {_rows("invoices", "document")} WHERE why_not = ''
        ON CONFLICT DO NOTHING
    RETURNING kind, year, series, nth
)
DELETE FROM frontrow.lost_numbers WHERE (kind, year, series, nth) IN (TABLE added)"""
# An event that was sent is not sent again. Its batch number means nothing in the dump.
_ADD_EVENTS: Final = f"""
INSERT INTO frontrow.outbox (id, booking_id, event_id, kind, payload, created_at, sent_at)
SELECT told.id, booking_id, told.event_id, kind, payload, created_at, sent_at
  FROM sales AS sale, {_rows("outbox", "told")}
 WHERE why_not = '' AND NOT EXISTS (SELECT FROM frontrow.outbox WHERE booking_id = told.booking_id AND id = told.id)
 ORDER BY position ON CONFLICT DO NOTHING"""
# The copied rows keep their positions, which order the refunds of a purchase. New rows must come after them.
_ADVANCE_POSITIONS: Final = tuple(
    f"""DO $$ BEGIN PERFORM setval(sequence, greatest(nextval(sequence), (SELECT max(position) FROM frontrow.{table})))
                       FROM pg_get_serial_sequence('frontrow.{table}', 'position') AS sequence; END $$"""
    for table in ("refunds", "invoices", "invoices_due")
)

# Their places.

_FREE_SEATS: Final = f"""
UPDATE frontrow.seats SET booking_id = NULL WHERE booking_id IN {_CARRIED} AND NOT EXISTS (
       SELECT FROM frontrow.booking_seats AS sold
        WHERE (sold.booking_id, seat_id) = (seats.booking_id, seats.id) AND released_at IS NULL)"""
_TAKE_SEATS: Final = f"""
UPDATE frontrow.seats SET booking_id = sold.booking_id, is_blocked = false FROM frontrow.booking_seats AS sold
 WHERE seats.id = seat_id AND released_at IS NULL AND sold.booking_id IN {_CARRIED} AND seats.booking_id IS NULL"""
_FORGET_COUNTS: Final = "DELETE FROM frontrow.buyer_counts WHERE event_id IN (SELECT event_id FROM sales)"
# As in `office.buyer_limits`: only events with a limit have counts, and the office's buyers have none.
_COUNT_BUYERS: Final = """
INSERT INTO frontrow.buyer_counts (event_id, buyer, places)
SELECT event_id, buyer, sum(quantity) FROM frontrow.bookings JOIN (
       SELECT booking_id, 1 FROM frontrow.booking_seats WHERE released_at IS NULL UNION ALL
       SELECT booking_id, quantity FROM frontrow.booking_areas WHERE released_at IS NULL
       ) AS sold (id, quantity) USING (id)
 WHERE event_id IN (SELECT event_id FROM sales) AND buyer NOT LIKE '% %'
   AND event_id IN (SELECT id FROM frontrow.events WHERE places_per_buyer_max IS NOT NULL)
 GROUP BY event_id, buyer"""
_ALLOW_COUNTS: Final = """
UPDATE frontrow.events SET places_per_buyer_before = most
  FROM (SELECT event_id, max(places) AS most FROM frontrow.buyer_counts GROUP BY event_id) AS counted
 WHERE id = event_id AND id IN (SELECT event_id FROM sales)
   AND most > greatest(places_per_buyer_max, places_per_buyer_before)"""

_REPORT: Final = """
SELECT CASE WHEN why_not = '' THEN format('the order %s keeps its ended tickets and its refunds', id)
            ELSE format('the order %s is not carried over, because %s', id, why_not) END
  FROM sales ORDER BY why_not <> '', id"""

REFUNDED_SALES: Final = LastingFact(
    "refunded tickets",
    _FIND,
    (
        _CHOOSE,
        _LIST_SEATS,
        _LIST_AREAS,
        *_PREPARE,
        _LACKS_PLACES,
        _PLACES_ARE_SOLD,
        _RENUMBER,
        _COUNT_AREAS,
        _PUT_BOOKINGS,
        _PUT_ORDERS,
        *_DELETE_ROWS,
        *_INSERT_ROWS,
        _PUT_EXCHANGES,
        _DELETE_VOUCHER_USES,
        _ADD_VOUCHER_USES,
        _ADD_DOCUMENTS,
        _ADD_EVENTS,
        *_ADVANCE_POSITIONS,
        _FREE_SEATS,
        _TAKE_SEATS,
        _FORGET_COUNTS,
        _COUNT_BUYERS,
        _ALLOW_COUNTS,
        _REPORT,
    ),
    waits="(fact ->> 'id')::uuid IN (SELECT id FROM sales WHERE why_not <> '')",
)
