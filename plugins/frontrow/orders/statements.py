"""The SQL that creates, finds and moves orders.

Each statement locks orders in ascending order of their ids before it writes payment events. A step updates the outbox
and the booking in the same statement.
"""

from typing import Final

from plugins.frontrow.orders import buyers
from plugins.frontrow.orders.checks import REFUSAL
from plugins.frontrow.seats.lock_order import after

LOOKS_MAX: Final = 12
"""How often the provider is asked about an ended order before the pauses grow to an hour: about five minutes."""

_COLUMNS: Final = """
known.id::text, known.event_id, known.buyer, known.hold_nonce, known.seats, known.area_id, known.quantity,
known.currency, known.price, known.state, known.method, known.payment_id, known.authorised, known.captured,
known.refunded, known.reason, known.tries, extract(epoch FROM known.pay_by)::float8,
(extract(epoch FROM known.pay_by - clock_timestamp()) * 1000)::bigint, known.steps, known.is_rehearsal,
known.seats_as_held
"""
# Whether a report says of an order's money what the order does not know yet. Sums only ever grow, so what is no news
# now never will be: the order's row need not be locked for it, nor written.
_TELLS_MORE: Final = """(
    known.authorised < {0}.authorised OR known.captured < {0}.captured OR known.refunded < {0}.refunded
    OR known.payment_id IS NULL AND {0}.payment_id <> '')"""
NEW_MANY: Final = f"""
INSERT INTO frontrow.orders AS known
       (id, event_id, buyer, hold_nonce, seats, area_id, quantity, currency, price, method, {buyers.NAMES},
        is_rehearsal, seats_as_held, pay_by, try_at, steps)
SELECT id, event_id, buyer, hold_nonce, seats::bigint[], nullif(area_id, 0), quantity, currency, price, method,
       {buyers.NAMES}, is_rehearsal, asked::bigint[],
       clock_timestamp() + make_interval(secs => pay_s), clock_timestamp() + make_interval(secs => pay_s),
       frontrow.step('held')
  FROM json_to_recordset(%s::json)
       AS given (id uuid, event_id bigint, buyer text, hold_nonce text, seats text, area_id bigint, quantity int,
                 currency text, price bigint, method text, {buyers.DEFINITIONS}, is_rehearsal boolean, asked text,
                 pay_s float8)
 WHERE {REFUSAL} IS NULL ORDER BY hold_nonce
ON CONFLICT DO NOTHING
RETURNING {_COLUMNS}
"""
OF_HOLDS: Final = f"SELECT {_COLUMNS} FROM frontrow.orders AS known WHERE known.hold_nonce = ANY(%s)"
FIND_MANY: Final = f"SELECT {_COLUMNS} FROM frontrow.orders AS known WHERE known.id = ANY(%s::uuid[])"

# LATERAL, and BETWEEN for =: by these an order or a booking can only be looked up by its id. The planner takes any JSON
# for a hundred rows and a young table for a small one. Left to itself it reads all rows at each step, and keeps that
# plan when they are many.
# A report that tells nothing new only keeps its order from being deleted. An order that is deleted meanwhile is in
# neither `locked` nor `unchanged`, and gets no row.
STEP_MANY: Final = f"""
WITH given AS MATERIALIZED (
    SELECT * FROM json_to_recordset(%s::json)
           AS given (id uuid, of text, to_state text, via text, authorised bigint, captured bigint, refunded bigint,
                     payment_id text, reason text, try_s float8, event text, kind text, amount bigint)
), locked AS MATERIALIZED (
    SELECT locked.*
      FROM (SELECT * FROM given ORDER BY id) AS given, LATERAL (
           SELECT known.* FROM frontrow.orders AS known
            WHERE known.id = given.id AND (given.event = '' OR known.state = ANY(string_to_array(given.of, ','))
                                           OR {_TELLS_MORE.format("given")})
              FOR NO KEY UPDATE) AS locked
), unchanged AS MATERIALIZED (
    SELECT known.*
      FROM given, LATERAL (SELECT * FROM frontrow.orders WHERE id = given.id FOR KEY SHARE) AS known
     WHERE given.id NOT IN (SELECT id FROM locked)
), news AS (
    INSERT INTO frontrow.payment_events (id, order_id, kind, amount)
    SELECT event, id, kind, amount FROM given
     WHERE event <> '' AND id IN (SELECT id FROM locked UNION ALL SELECT id FROM unchanged)
     ORDER BY event
    ON CONFLICT (id) DO NOTHING
    RETURNING id
), able AS MATERIALIZED (
    SELECT given.*, known.state = ANY(string_to_array(given.of, ',')) AS moves
      FROM given JOIN locked AS known USING (id)
     WHERE event = '' OR event IN (SELECT id FROM news)
), stepped AS (
    UPDATE frontrow.orders AS known
       SET state = CASE WHEN moves THEN to_state ELSE known.state END,
           authorised = greatest(known.authorised, able.authorised),
           captured = greatest(known.captured, able.captured),
           refunded = greatest(known.refunded, able.refunded),
           -- Another card may be another payment to the provider.
           payment_id = CASE WHEN moves AND able.payment_id <> '' THEN able.payment_id
                             ELSE coalesce(known.payment_id, nullif(able.payment_id, '')) END,
           reason = CASE WHEN able.reason <> '' THEN able.reason ELSE known.reason END,
           tries = CASE WHEN moves THEN 0 ELSE known.tries END,
           try_at = CASE WHEN NOT moves THEN known.try_at
                         WHEN to_state = 'unpaid' THEN known.pay_by
                         WHEN try_s < 0 THEN NULL ELSE clock_timestamp() + make_interval(secs => try_s) END,
           steps = known.steps || CASE WHEN moves AND via <> '' THEN frontrow.step(via) ELSE '' END
                               || CASE WHEN moves THEN frontrow.step(to_state) ELSE '' END,
           changed_at = clock_timestamp()
      FROM able
     WHERE known.id BETWEEN able.id AND able.id
       AND (moves OR (able.kind <> '' OR able.payment_id <> '') AND {_TELLS_MORE.format("able")})
    RETURNING known.*, moves
), booked AS (
    UPDATE frontrow.bookings AS booking SET state = 'confirmed'
      FROM stepped WHERE moves AND stepped.state = 'confirmed' AND booking.id BETWEEN stepped.id AND stepped.id
), invoiced AS (
    INSERT INTO frontrow.invoices_due (order_id)
    SELECT id FROM stepped WHERE moves AND state = 'confirmed' AND captured > 0 ORDER BY id
), announced AS (
    INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
    SELECT id, event_id, CASE WHEN state = 'confirmed' THEN 'booking.confirmed' ELSE 'order.' || state END,
           jsonb_build_object('buyer', buyer, 'price', price, 'currency', currency, 'seats', seats, 'area', area_id,
                              'quantity', quantity, 'reason', reason)
      FROM stepped
     WHERE moves AND state IN ('confirmed', 'expired', 'cancelled', 'declined', 'voided', 'refunding', 'refunded')
     ORDER BY id
)
SELECT {_COLUMNS}, known.moves FROM stepped AS known
UNION ALL
SELECT {_COLUMNS}, false FROM locked AS known WHERE id NOT IN (SELECT id FROM stepped)
UNION ALL
SELECT {_COLUMNS}, false FROM unchanged AS known
"""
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
# An order that has ended is asked about for five minutes, and then hourly while its payment is undecided.
LEASE: Final = f"""
UPDATE frontrow.orders
   SET tries = tries + 1, try_at = clock_timestamp() + make_interval(
       secs => CASE WHEN tries > {LOOKS_MAX} AND state IN ('expired', 'cancelled', 'declined') THEN 3600
                    ELSE least(2 ^ least(tries, 6), 60) END)
 WHERE id IN (SELECT id FROM frontrow.orders WHERE try_at <= clock_timestamp()
               ORDER BY try_at LIMIT %s FOR UPDATE SKIP LOCKED)
RETURNING id::text
"""
# Nothing is left to look for, unless the order has moved on meanwhile.
REST: Final = "UPDATE frontrow.orders SET try_at = NULL WHERE id = %s AND state = %s"
LOCK: Final = f"SELECT {_COLUMNS} FROM frontrow.orders AS known WHERE known.id = %s FOR NO KEY UPDATE"
OF_EVENT: Final = f"""
SELECT {_COLUMNS} FROM frontrow.orders AS known
 WHERE (%(event)s::bigint IS NULL OR known.event_id = %(event)s) AND known.id > %(after)s::uuid
   AND NOT frontrow.is_demo(known.id)
 ORDER BY known.id LIMIT %(limit)s
"""
TEST_PAYMENTS: Final = "SELECT order_id::text FROM frontrow.test_payments WHERE order_id = ANY(%s::uuid[])"
BY_HAND: Final = """
SELECT order_id::text, sum(amount)::bigint FROM frontrow.refunds
 WHERE order_id = ANY(%s::uuid[]) AND by_hand AND state = 'done' GROUP BY order_id
"""
