"""`CLAIM_MANY`, the one SQL statement that sells places. It decides the claims of many buyers at once.

The statement locks what the claims want, chooses the winners, and writes their sales. Each claim wins or loses by
itself, with all of its places or none. Each step below is one query of the WITH at the end of this file, under the
same name. Read them from top to bottom.

Three rules explain the steps:

- Rows are locked in the order of `lock_order`, so claims never deadlock.
- A statement reads the database as it was when the statement began, its *snapshot*. Only a step that locks a row gets
  the newest version of that row, and tests its WHERE on that version again (PostgreSQL documentation, 13.2.1). So the
  locks decide who wins. This needs READ COMMITTED, which the pool sets. Under REPEATABLE READ the loser would get an
  error instead of a verdict.
- Two claims for the same seat, area or buyer never share a statement, so no step compares claims with each other.
  `BatchedClaims` keeps the second claim for its next statement.

If a step had a fault, the unique index on live sales and the checks of the tables would still stop a second sale.
"""

from typing import Final

from plugins.frontrow import order_state
from plugins.frontrow.seats.lock_order import after

# Part 1: read the claims, and lock what they want.

# One row per claim. `places_max` is the limit per buyer, or NULL for none. The box office has none (`core.desk`).
_CLAIMS: Final = """
    SELECT given.*, event.is_public,
           CASE WHEN NOT starts_with(given.buyer, 'box office ') THEN event.places_per_buyer_max END AS places_max,
           (SELECT cancelled_at FROM frontrow.performances WHERE event_id = event.id) IS NOT NULL AS is_cancelled
      FROM json_to_recordset(%(claims)s::json)
           AS given (booking uuid, event bigint, buyer text, is_order boolean, authorised bigint, captured bigint,
                     payment_id text, try_s float8)
      JOIN frontrow.events AS event ON event.id = given.event"""

# The orders that may claim, locked. The owner of an order's state has this step.
_LOCKED_ORDERS: Final = order_state.LOCK_FOR_CLAIM

# A claim goes on if its order is locked. A free booking and a stampede's claim have no order.
_VALID_CLAIMS: Final = """
    SELECT * FROM claims WHERE NOT is_order OR booking IN (SELECT id FROM locked_orders)"""

# One row per seat that a claim wants.
_WANTED_SEATS: Final = """
    SELECT line.booking, line.seat, valid_claims.event
      FROM json_to_recordset(%(seats)s::json) AS line (booking uuid, seat bigint)
      JOIN valid_claims USING (booking)"""

# The wanted seats that are free. A rival who waited for the lock sees the new owner, and gets no row.
_LOCKED_SEATS: Final = """
    SELECT seat.id
      FROM frontrow.seats AS seat
      JOIN wanted_seats AS wanted
        ON wanted.seat = seat.id AND wanted.event = seat.event_id
     WHERE seat.booking_id IS NULL AND NOT seat.is_blocked
     ORDER BY seat.id
       FOR UPDATE OF seat"""

# One row per claim that wants standing places.
_WANTED_AREAS: Final = """
    SELECT line.booking, line.area, line.quantity, valid_claims.event
      FROM json_to_recordset(%(areas)s::json) AS line (booking uuid, area bigint, quantity int)
      JOIN valid_claims USING (booking)"""

# The wanted areas with their newest counts. Full ones are locked too, because a refund may be freeing places.
_LOCKED_AREAS: Final = f"""
    SELECT area.id, area.event_id, area.sold, area.capacity - area.sold AS room
      FROM frontrow.areas AS area
     WHERE area.id IN (SELECT area FROM wanted_areas) AND {after("locked_seats")}
     ORDER BY area.id
       FOR UPDATE"""

# Part 2: choose the winners.

# For each claim: how many seats it wants, and how many of them are locked.
_SEAT_TALLY: Final = """
    SELECT wanted.booking, count(*) AS wanted, count(locked.id) AS locked
      FROM wanted_seats AS wanted LEFT JOIN locked_seats AS locked ON locked.id = wanted.seat
     GROUP BY wanted.booking"""

# For each claim: how many standing places it wants, and whether they fit. An area of another event has no room.
_AREA_TALLY: Final = """
    SELECT wanted.booking, sum(quantity) AS wanted, bool_and(coalesce(locked.room >= quantity, false)) AS has_room
      FROM wanted_areas AS wanted
      LEFT JOIN locked_areas AS locked ON locked.id = wanted.area AND locked.event_id = wanted.event
     GROUP BY wanted.booking"""

# The claims that can get all their places, and want at least one. A claim without seats has no row in `seat_tally`,
# and a claim without standing places has none in `area_tally`.
_COMPLETE_CLAIMS: Final = """
    SELECT valid_claims.*, coalesce(seat_tally.wanted, 0) + coalesce(area_tally.wanted, 0) AS places
      FROM valid_claims LEFT JOIN seat_tally USING (booking) LEFT JOIN area_tally USING (booking)
     WHERE coalesce(seat_tally.wanted = seat_tally.locked, true)
       AND coalesce(area_tally.has_room, true)
       AND (seat_tally.booking IS NOT NULL OR area_tally.booking IS NOT NULL)"""

# Adds the places to each buyer's count, and returns the buyers who stay within the limit. The first WHERE tests a
# buyer's first claim. The second tests a later claim, against the buyer's locked row.
_BUYERS_WITHIN_LIMIT: Final = """
    INSERT INTO frontrow.buyer_counts AS known (event_id, buyer, places)
    SELECT event, buyer, places FROM complete_claims WHERE places <= places_max ORDER BY event, buyer
    ON CONFLICT (event_id, buyer) DO UPDATE SET places = known.places + excluded.places
     WHERE known.places + excluded.places
           <= (SELECT event.places_per_buyer_max FROM frontrow.events AS event WHERE event.id = known.event_id)
    RETURNING event_id, buyer"""

# A complete claim wins, unless the limit stops its buyer.
_WINNERS: Final = """
    SELECT claim.* FROM complete_claims AS claim
     WHERE places_max IS NULL
        OR EXISTS (SELECT FROM buyers_within_limit WHERE (event_id, buyer) = (claim.event, claim.buyer))"""

# Part 3: write the winners' sales.

# The seats get their owner. The condition repeats that of the lock, so this step never overwrites an owner.
# It cannot refuse a winner: a locked seat is free in the snapshot and in its newest version.
_SOLD_SEATS: Final = """
    UPDATE frontrow.seats AS seat
       SET booking_id = wanted.booking
      FROM wanted_seats AS wanted JOIN winners USING (booking)
     WHERE seat.id = wanted.seat AND seat.booking_id IS NULL
    RETURNING seat.id, seat.booking_id"""

# The areas count on from their locked rows. This step must not repeat the test for room: if a refund has just freed
# places, the area is still full in the snapshot. A condition would skip it, and `area.sold` would break the table's
# check.
_SOLD_AREAS: Final = """
    UPDATE frontrow.areas AS area
       SET sold = locked.sold + wanted.quantity
      FROM wanted_areas AS wanted JOIN winners USING (booking) JOIN locked_areas AS locked ON locked.id = wanted.area
     WHERE area.id = wanted.area
    RETURNING area.id, winners.booking, wanted.quantity"""

# An order's booking waits for the capture of its money. Any other booking is confirmed at once.
_NEW_BOOKINGS: Final = """
    INSERT INTO frontrow.bookings (id, event_id, buyer, state)
    SELECT booking, event, buyer, CASE WHEN is_order THEN 'claimed' ELSE 'confirmed' END FROM winners"""

# One row per sold seat. This table has the unique index on live sales.
_SEAT_SALES: Final = """
    INSERT INTO frontrow.booking_seats (booking_id, seat_id) SELECT booking_id, id FROM sold_seats"""

# One row per booking of standing places.
_AREA_SALES: Final = """
    INSERT INTO frontrow.booking_areas (booking_id, area_id, quantity) SELECT booking, id, quantity FROM sold_areas"""

# The winners' orders become "claimed".
_CLAIMED_ORDERS: Final = order_state.STEP_OF_CLAIM

# Other programs hear of a free booking now, and of an order when it is confirmed. They never hear of a stampede, a
# comparison or a figure, whose events are not public.
_CONFIRMATIONS: Final = """
    INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload)
    SELECT booking, event, 'booking.confirmed', jsonb_build_object('buyer', buyer, 'price', 0)
      FROM winners WHERE is_public AND NOT is_order"""

# The answer: a verdict for each claim. If an UPDATE has skipped a row, `require_whole` raises an error that undoes the
# whole statement. The claims may then be made again.
_VERDICTS: Final = """
SELECT claims.booking::text,
       CASE WHEN winners.booking IS NOT NULL THEN 'won'
            WHEN complete_claims.booking IS NOT NULL THEN 'limit'
            ELSE 'lost' END,
       frontrow.require_whole(
           (SELECT count(*) FROM sold_seats) = (SELECT count(*) FROM wanted_seats JOIN winners USING (booking))
           AND (SELECT count(*) FROM sold_areas) = (SELECT count(*) FROM wanted_areas JOIN winners USING (booking))
           AND (SELECT count(*) FROM claimed_orders) = (SELECT count(*) FROM winners WHERE is_order))
  FROM claims LEFT JOIN complete_claims USING (booking) LEFT JOIN winners USING (booking)
"""

# MATERIALIZED makes Postgres run a step once, instead of merging it into the steps that read it.
CLAIM_MANY: Final = f"""
WITH claims AS MATERIALIZED ({_CLAIMS}),
locked_orders AS MATERIALIZED ({_LOCKED_ORDERS}),
valid_claims AS MATERIALIZED ({_VALID_CLAIMS}),
wanted_seats AS MATERIALIZED ({_WANTED_SEATS}),
locked_seats AS MATERIALIZED ({_LOCKED_SEATS}),
wanted_areas AS MATERIALIZED ({_WANTED_AREAS}),
locked_areas AS MATERIALIZED ({_LOCKED_AREAS}),

seat_tally AS ({_SEAT_TALLY}),
area_tally AS ({_AREA_TALLY}),
complete_claims AS MATERIALIZED ({_COMPLETE_CLAIMS}),
buyers_within_limit AS ({_BUYERS_WITHIN_LIMIT}),
winners AS MATERIALIZED ({_WINNERS}),

sold_seats AS ({_SOLD_SEATS}),
sold_areas AS ({_SOLD_AREAS}),
new_bookings AS ({_NEW_BOOKINGS}),
seat_sales AS ({_SEAT_SALES}),
area_sales AS ({_AREA_SALES}),
claimed_orders AS ({_CLAIMED_ORDERS}),
confirmations AS ({_CONFIRMATIONS})
{_VERDICTS}"""
