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

# The seats of an order that had them, back on sale: behind the step, in the same transaction. Rows are locked in the
# order of a claim: seats, areas, buyers.
FREE: Final = f"""
WITH freed AS (
    UPDATE frontrow.booking_seats SET released_at = clock_timestamp()
     WHERE booking_id = %(id)s AND released_at IS NULL
    RETURNING seat_id
), locked AS MATERIALIZED (
    SELECT id FROM frontrow.seats WHERE id IN (SELECT seat_id FROM freed) ORDER BY id FOR UPDATE
), seat AS (
    UPDATE frontrow.seats SET booking_id = NULL
     WHERE id IN (SELECT id FROM locked) AND booking_id = %(id)s
    RETURNING id
), places AS (
    UPDATE frontrow.booking_areas SET released_at = clock_timestamp()
     WHERE booking_id = %(id)s AND released_at IS NULL
    RETURNING area_id, quantity
), area AS (
    UPDATE frontrow.areas SET sold = sold - places.quantity FROM places
     WHERE areas.id = places.area_id AND {after("seat")}
    RETURNING id
), counted AS (
    UPDATE frontrow.buyer_counts AS known
       SET places = known.places - (SELECT count(*) FROM freed) - coalesce((SELECT sum(quantity) FROM places), 0)
      FROM frontrow.bookings AS booking
     WHERE booking.id = %(id)s AND (known.event_id, known.buyer) = (booking.event_id, booking.buyer)
       AND {after("area")}
)
UPDATE frontrow.bookings SET state = 'cancelled' WHERE id = %(id)s AND state IN ('claimed', 'confirmed')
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
