"""The owner of an order's state and amounts. No other module changes them, and a test checks that.

Every statement that changes a state takes the old and the new state from `core.checkout.STEPS`, the table of
transitions. A purchase takes its steps with `STEP_MANY` and within the claim. The functions below are for the rarer
changes. `orders.details` changes what does not concern money, such as the buyer's name.

This module lies beside the folders, because both `seats` and `orders` use it.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

from host.api import Postgres
from plugins.frontrow.core.checkout import NEVER, STEPS
from plugins.frontrow.core.desk import RESERVED

LOOKS_MAX: Final = 12
"""How often the provider is asked about an ended order before the pauses grow to an hour: about five minutes."""

ORDER_COLUMNS: Final = """
known.id::text, known.event_id, known.buyer, known.hold_nonce, known.seats, known.area_id, known.quantity,
known.currency, known.price, known.state, known.method, known.payment_id, known.authorised, known.captured,
known.refunded, known.reason, known.tries, extract(epoch FROM known.pay_by)::float8,
(extract(epoch FROM known.pay_by - clock_timestamp()) * 1000)::bigint, known.steps, known.is_rehearsal,
known.seats_as_held
"""
"""The columns of `orders.store.Order`, of the table as `known`."""


def _may_take(step: str) -> str:
    """SQL for whether the order `known` is in a state in which this step begins."""
    states = ", ".join(f"'{state}'" for state in STEPS[step].of)
    return f"known.state IN ({states})"


def _state_after(step: str) -> str:
    """SQL for the state in which this step ends."""
    return f"'{STEPS[step].to}'"


# The steps of a purchase.

# Whether a report says of an order's money what the order does not know yet. Sums only ever grow, so what is no news
# now never will be: the order's row need not be locked for it, nor written.
_TELLS_MORE: Final = """(
    known.authorised < {0}.authorised OR known.captured < {0}.captured OR known.refunded < {0}.refunded
    OR known.payment_id IS NULL AND {0}.payment_id <> '')"""
# Takes a step of each of many orders, and writes its booking, invoice and event in the same statement.
# LATERAL, and BETWEEN for =: by these an order or a booking can only be looked up by its id. The planner takes any JSON
# for a hundred rows and a young table for a small one. Left to itself it reads all rows at each step, and keeps that
# plan when they are many.
# An order that is deleted meanwhile is in neither `locked` nor `unchanged`, and gets no row.
STEP_MANY: Final = f"""
WITH given AS MATERIALIZED (
    -- One row per order. `of`, `to_state` and `via` come from the table of transitions.
    SELECT * FROM json_to_recordset(%s::json)
           AS given (id uuid, of text, to_state text, via text, authorised bigint, captured bigint, refunded bigint,
                     payment_id text, reason text, try_s float8, event text, kind text, amount bigint)
), locked AS MATERIALIZED (
    -- The orders that may change, locked in the order of their ids.
    SELECT locked.*
      FROM (SELECT * FROM given ORDER BY id) AS given, LATERAL (
           SELECT known.* FROM frontrow.orders AS known
            WHERE known.id = given.id AND (given.event = '' OR known.state = ANY(string_to_array(given.of, ','))
                                           OR {_TELLS_MORE.format("given")})
              FOR NO KEY UPDATE) AS locked
), unchanged AS MATERIALIZED (
    -- A report that tells nothing new only keeps its order from being deleted.
    SELECT known.*
      FROM given, LATERAL (SELECT * FROM frontrow.orders WHERE id = given.id FOR KEY SHARE) AS known
     WHERE given.id NOT IN (SELECT id FROM locked)
), news AS (
    -- The reports of the provider that arrive for the first time.
    INSERT INTO frontrow.payment_events (id, order_id, kind, amount)
    SELECT event, id, kind, amount FROM given
     WHERE event <> '' AND id IN (SELECT id FROM locked UNION ALL SELECT id FROM unchanged)
     ORDER BY event
    ON CONFLICT (id) DO NOTHING
    RETURNING id
), able AS MATERIALIZED (
    -- An order moves if it is in a state in which its step begins. A repeated report does nothing.
    SELECT given.*, known.state = ANY(string_to_array(given.of, ',')) AS moves
      FROM given JOIN locked AS known USING (id)
     WHERE event = '' OR event IN (SELECT id FROM news)
), stepped AS (
    -- An order that does not move may still learn of more money.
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
SELECT {ORDER_COLUMNS}, known.moves FROM stepped AS known
UNION ALL
SELECT {ORDER_COLUMNS}, false FROM locked AS known WHERE id NOT IN (SELECT id FROM stepped)
UNION ALL
SELECT {ORDER_COLUMNS}, false FROM unchanged AS known
"""

# These two are parts of `seats.claim_statement`, and read its steps `claims`, `locked_orders` and `winners`.
# An order may claim if it is authorised, or if its claim brings the money along. Such money buys nothing of a cancelled
# performance. LATERAL locks the orders one by one, in the order of their ids.
LOCK_FOR_CLAIM: Final = f"""
    SELECT locked.id
      FROM (SELECT * FROM claims WHERE is_order ORDER BY booking) AS claim, LATERAL (
           SELECT known.id FROM frontrow.orders AS known
            WHERE known.id = claim.booking
              AND ({_may_take("claim")}
                   OR {_may_take("authorise")} AND claim.payment_id <> '' AND NOT claim.is_cancelled)
              FOR NO KEY UPDATE) AS locked"""
# An order whose claim brings the money along takes the step "authorise" on its way.
STEP_OF_CLAIM: Final = f"""
    UPDATE frontrow.orders AS known
       SET state = {_state_after("claim")}, changed_at = clock_timestamp(),
           authorised = greatest(known.authorised, winners.authorised),
           captured = greatest(known.captured, winners.captured),
           payment_id = coalesce(known.payment_id, nullif(winners.payment_id, '')),
           tries = CASE WHEN {_may_take("claim")} THEN known.tries ELSE 0 END,
           try_at = CASE WHEN {_may_take("claim")} THEN known.try_at
                         ELSE clock_timestamp() + make_interval(secs => winners.try_s) END,
           steps = known.steps
                || CASE WHEN {_may_take("claim")} THEN '' ELSE frontrow.step({_state_after("authorise")}) END
                || frontrow.step({_state_after("claim")})
      FROM winners JOIN locked_orders ON locked_orders.id = winners.booking
     WHERE known.id = locked_orders.id
    RETURNING known.id"""

# When a host next looks at an order.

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
LOOK_NOW: Final = "UPDATE frontrow.orders SET try_at = clock_timestamp() WHERE id = %s AND state IN ('held', 'unpaid')"

# The steps of reservations and vouchers. They write no event.

# The claim of a reservation brings a payment of 0 along. The history is written anew, without that payment.
_RESERVE: Final = f"""
UPDATE frontrow.orders AS known
   SET state = {_state_after("reserve")}, method = '{RESERVED}', pay_by = %(until)s, try_at = %(until)s,
       steps = frontrow.step('held') || frontrow.step('claimed')
 WHERE id = %(order)s AND {_may_take("reserve")}
"""
_PAY_RESERVATION: Final = f"""
UPDATE frontrow.orders AS known SET state = {_state_after("pay_reservation")}, method = %(method)s, reason = ''
 WHERE id = %(order)s AND {_may_take("pay_reservation")}
"""
_MOVE_DEADLINE: Final = f"""
UPDATE frontrow.orders SET pay_by = until, try_at = until, changed_at = clock_timestamp()
  FROM coalesce(%(until)s, to_timestamp({NEVER})) AS until WHERE id = %(order)s AND pay_by <> until
"""
_LOSE_VOUCHER: Final = f"""
UPDATE frontrow.orders
   SET state = {_state_after("lose_voucher")}, steps = steps || frontrow.step({_state_after("lose_voucher")}),
       changed_at = clock_timestamp()
 WHERE id = (SELECT id FROM frontrow.orders AS known JOIN frontrow.voucher_uses ON order_id = known.id
              WHERE voucher_id = %s AND {_may_take("lose_voucher")} ORDER BY pay_by LIMIT 1
                FOR NO KEY UPDATE OF known)
RETURNING id::text, event_id
"""


class CancelledOrder(NamedTuple):
    """The order that has lost its voucher."""

    id: str
    event_id: int


async def reserve(connection: Any, order_id: str, until: datetime) -> None:
    """Make a reservation of a locked order that has just claimed its places."""
    cursor = await connection.execute(_RESERVE, {"order": order_id, "until": until})
    assert cursor.rowcount == 1, "the order cannot take the step 'reserve'"


async def pay_reservation(connection: Any, order_id: str, method: str) -> None:
    """Make a locked reservation ready for the step "capture", which the caller takes in the same transaction."""
    cursor = await connection.execute(_PAY_RESERVATION, {"order": order_id, "method": method})
    assert cursor.rowcount == 1, "the order cannot take the step 'pay_reservation'"


async def move_deadline(connection: Any, order_id: str, until: datetime | None) -> bool:
    """Set when a locked reservation ends. None means never. Returns whether that is a change."""
    cursor = await connection.execute(_MOVE_DEADLINE, {"order": order_id, "until": until})
    return bool(cursor.rowcount)


async def lose_voucher(connection: Any, voucher_id: int) -> CancelledOrder | None:
    """Cancel the voucher's order that expired first, if it has one. A late payment then cannot revive that order."""
    cursor = await connection.execute(_LOSE_VOUCHER, [voucher_id])
    row = await cursor.fetchone()
    return None if row is None else CancelledOrder(*row)


# The amounts of an order that keeps its state.

_SET_REFUNDED: Final = """
UPDATE frontrow.orders AS known SET refunded = given.refunded, changed_at = clock_timestamp()
  FROM unnest(%(ids)s::uuid[], %(sums)s::bigint[]) AS given (id, refunded)
 WHERE known.id = given.id AND known.id = ANY(%(ids)s::uuid[])
"""
_LOWER_PRICE: Final = "UPDATE frontrow.orders SET price = price - %s WHERE id = %s"
# Names on tickets go with their seats. Those of an area stay at their numbers.
_CHANGE_PLACES: Final = """
UPDATE frontrow.orders AS known
   SET seats = %(seats)s, price = %(price)s, changed_at = clock_timestamp(),
       quantity = quantity - cardinality(%(nths)s::int[]), nths_given_back = nths_given_back || %(nths)s::int[],
       holders = CASE WHEN holders = '{}' OR area_id IS NOT NULL THEN holders ELSE ARRAY(
           SELECT coalesce(known.holders[array_position(known.seats, before)], '')
             FROM unnest(%(came_from)s::bigint[]) WITH ORDINALITY AS kept (before, nth) ORDER BY nth) END
 WHERE id = %(order)s
"""


async def set_refunded(connection: Any, sums: Mapping[str, int]) -> None:
    """Store the sums of locked orders' done refunds. Unlike a step, this may lower one: a bank can reject a refund."""
    await connection.execute(_SET_REFUNDED, {"ids": list(sums), "sums": list(sums.values())})


async def lower_price(connection: Any, order_id: str, amount: int) -> None:
    """Lower the price of a locked order that keeps its places."""
    await connection.execute(_LOWER_PRICE, [amount, order_id])


async def change_places(
    connection: Any, order_id: str, price: int, came_from: Mapping[int, int], nths_given_back: Sequence[int] = ()
) -> None:
    """Give a locked order other places, and their price.

    `came_from` has each seat that the order has afterwards, with the seat that this ticket had before.
    `nths_given_back` are the numbers of the standing places that the order gives up.
    """
    seats = sorted(came_from)
    values = {
        "order": order_id,
        "price": price,
        "seats": seats,
        "came_from": [came_from[seat] for seat in seats],
        "nths": list(nths_given_back),
    }
    await connection.execute(_CHANGE_PLACES, values)


# After the restore of a dump.

_RESTORED_COLUMNS: Final = (
    *("state", "steps", "reason", "pay_by", "try_at", "tries", "changed_at", "is_rehearsal"),
    *("seats", "quantity", "nths_given_back", "price", "method", "payment_id", "authorised", "captured", "refunded"),
    *("buyer", "buyer_name", "buyer_email", "buyer_address", "language", "holders", "erased_at", "return_url"),
)
PUT_RESTORED_ORDERS: Final = f"""
INSERT INTO frontrow.orders {{}}
    ON CONFLICT (id) DO UPDATE SET {", ".join(f"{name} = excluded.{name}" for name in _RESTORED_COLUMNS)}
"""
"""Stores the whole rows that the query `{}` gives. They have taken their steps in the database before the restore."""

# Whether an order's money is real.

_MARK_UNPAID: Final = """
UPDATE frontrow.orders AS known SET is_rehearsal = true
 WHERE id = %s AND state = 'held' AND payment_id IS NULL
   AND NOT EXISTS (SELECT FROM frontrow.stripe_modes WHERE order_id = known.id AND is_live IS NOT false)
"""
_MARK_PAID: Final = "UPDATE frontrow.orders SET is_rehearsal = true WHERE id = %s"


async def mark_unpaid_as_rehearsal(postgres: Postgres, order_id: str) -> None:
    """Make an unpaid order a rehearsal, unless a payment with real money may be under way."""
    await postgres.execute(_MARK_UNPAID, [order_id])


async def mark_test_payment(connection: Any, order_id: str) -> None:
    """Make a rehearsal of a locked order whose test payment an earlier release has booked as real money."""
    await connection.execute(_MARK_PAID, [order_id])
