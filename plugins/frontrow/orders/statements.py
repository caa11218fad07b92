"""The SQL that creates and finds orders, and frees their places. `order_state` has the SQL that changes them."""

from typing import Final

from plugins.frontrow.order_state import ORDER_COLUMNS
from plugins.frontrow.orders import buyers
from plugins.frontrow.orders.checks import REFUSAL
from plugins.frontrow.sale import sold_places
from plugins.frontrow.seats.lock_order import after

# The tax rate comes from the table, because a host's seat map may be a second old.
NEW_MANY: Final = f"""
WITH given AS MATERIALIZED (
    SELECT * FROM json_to_recordset(%s::json)
           AS given (id uuid, event_id bigint, buyer text, hold_nonce text, seats text, area_id bigint, quantity int,
                     currency text, price bigint, method text, {buyers.DEFINITIONS}, is_rehearsal boolean, asked text,
                     pay_s float8, places json)
), known AS (
    INSERT INTO frontrow.orders
           (id, event_id, buyer, hold_nonce, seats, area_id, quantity, currency, price, method, {buyers.NAMES},
            is_rehearsal, seats_as_held, pay_by, try_at, steps)
    SELECT id, event_id, buyer, hold_nonce, seats::bigint[], nullif(area_id, 0), quantity, currency, price, method,
           {buyers.NAMES}, is_rehearsal, asked::bigint[],
           clock_timestamp() + make_interval(secs => pay_s), clock_timestamp() + make_interval(secs => pay_s),
           frontrow.step('held')
      FROM given WHERE {REFUSAL} IS NULL ORDER BY hold_nonce
    ON CONFLICT DO NOTHING
    RETURNING *
), sold AS (
    INSERT INTO frontrow.sold_places (order_id, {sold_places.COLUMNS})
    SELECT id, seat_id, nth, tier, tier_name,
           coalesce((SELECT tax_rate FROM frontrow.tiers WHERE (event_id, code) = (given.event_id, tier)), tax_rate),
           full_price, reduction, reduction_code, has_voucher, voucher, waived
      FROM given, json_to_recordset(places) AS place ({sold_places.DEFINITIONS})
     WHERE id IN (SELECT id FROM known)
)
SELECT {ORDER_COLUMNS} FROM known
"""
OF_HOLDS: Final = f"SELECT {ORDER_COLUMNS} FROM frontrow.orders AS known WHERE known.hold_nonce = ANY(%s)"
FIND_MANY: Final = f"SELECT {ORDER_COLUMNS} FROM frontrow.orders AS known WHERE known.id = ANY(%s::uuid[])"

# The seats of the orders `ids` that had them, back on sale: behind the step, in the same transaction. Rows are locked
# in the order of a claim: seats, areas, buyers.
FREE: Final = f"""
WITH freed AS (
    UPDATE frontrow.booking_seats SET released_at = clock_timestamp()
     WHERE booking_id = ANY(%(ids)s::uuid[]) AND released_at IS NULL
    RETURNING booking_id, seat_id
), locked AS MATERIALIZED (
    SELECT id FROM frontrow.seats WHERE id = ANY(ARRAY(SELECT seat_id FROM freed)) ORDER BY id FOR UPDATE
), seat AS (
    UPDATE frontrow.seats SET booking_id = NULL
     WHERE id = ANY(ARRAY(TABLE locked)) AND booking_id = ANY(%(ids)s::uuid[])
    RETURNING id
), places AS (
    UPDATE frontrow.booking_areas SET released_at = clock_timestamp()
     WHERE booking_id = ANY(%(ids)s::uuid[]) AND released_at IS NULL
    RETURNING booking_id, area_id, quantity
), locked_areas AS MATERIALIZED (
    SELECT id FROM frontrow.areas WHERE id = ANY(ARRAY(SELECT area_id FROM places)) AND {after("seat")}
     ORDER BY id FOR NO KEY UPDATE
), area AS (
    UPDATE frontrow.areas SET sold = sold - (SELECT sum(quantity) FROM places WHERE area_id = areas.id)
     WHERE id = ANY(ARRAY(TABLE locked_areas))
    RETURNING id
), given_back AS (
    SELECT event_id, buyer, sum(quantity) AS places
      FROM (SELECT booking_id, 1 FROM freed UNION ALL SELECT booking_id, quantity FROM places) AS sale (id, quantity)
      JOIN frontrow.bookings AS booking USING (id) WHERE booking.id = ANY(%(ids)s::uuid[]) GROUP BY event_id, buyer
), locked_buyers AS MATERIALIZED (
    SELECT given_back.* FROM (TABLE given_back ORDER BY event_id, buyer) AS given_back, LATERAL (
           SELECT FROM frontrow.buyer_counts
            WHERE (event_id, buyer) = (given_back.event_id, given_back.buyer) AND {after("area")} FOR UPDATE) AS known
), counted AS (
    UPDATE frontrow.buyer_counts AS known SET places = known.places - locked_buyers.places FROM locked_buyers
     WHERE (known.event_id, known.buyer) = (locked_buyers.event_id, locked_buyers.buyer)
)
UPDATE frontrow.bookings SET state = 'cancelled' WHERE id = ANY(%(ids)s::uuid[]) AND state IN ('claimed', 'confirmed')
"""
# With OFFSET 0, each order is looked up in these tables, whatever their size.
_IS_SIMPLE: Final = """NOT EXISTS (
    SELECT FROM frontrow.exchanges WHERE order_id = known.id UNION ALL
    SELECT FROM frontrow.exchanges WHERE source_id = known.id UNION ALL
    SELECT FROM frontrow.disputes WHERE order_id = known.id UNION ALL
    SELECT FROM frontrow.overpayments WHERE order_id = known.id OFFSET 0)"""
FIND_SIMPLE: Final = f"{FIND_MANY} AND {_IS_SIMPLE} ORDER BY known.id"
LOCK_SIMPLE: Final = f"""
SELECT id::text FROM frontrow.orders AS known WHERE id = ANY(%s::uuid[]) AND {_IS_SIMPLE}
 ORDER BY known.id FOR NO KEY UPDATE
"""
LOCK: Final = f"SELECT {ORDER_COLUMNS} FROM frontrow.orders AS known WHERE known.id = %s FOR NO KEY UPDATE"
OF_EVENT: Final = f"""
SELECT {ORDER_COLUMNS} FROM frontrow.orders AS known
 WHERE (%(event)s::bigint IS NULL OR known.event_id = %(event)s) AND known.id > %(after)s::uuid
   AND NOT frontrow.is_demo(known.id)
 ORDER BY known.id LIMIT %(limit)s
"""
TEST_PAYMENTS: Final = "SELECT order_id::text FROM frontrow.test_payments WHERE order_id = ANY(%s::uuid[])"
BY_HAND: Final = """
SELECT order_id::text, sum(amount)::bigint FROM frontrow.refunds
 WHERE order_id = ANY(%s::uuid[]) AND by_hand AND state = 'done' GROUP BY order_id
"""
