"""Counts a sale again, from the rows that buyers, operators and the payment provider left behind.

It shares nothing with the plugin's own invariants: it reads orders and payments first, and holds the counters and marks
that the sale works with against them. Run it when nobody buys any more and every order has ended. Cash may
still wait at the desk to be handed back.
"""

from collections.abc import Callable

import psycopg
import trio

SIMULATED_PAYMENTS = "TABLE frontrow.simulated_payments"
OWNERS = """SELECT * FROM frontrow.orders
    WHERE state = 'confirmed' OR state = 'unpaid' AND method = 'reserved' AND pay_by > now()"""
# Each names what is wrong by rows, and finds none where all is well.
STATEMENTS = {
    "a seat is in two paid orders": """
        SELECT seat, array_agg(id::text) FROM owners, unnest(seats) AS seat
         GROUP BY seat HAVING count(*) > 1""",
    "an area has sold more places than it has": """
        SELECT area.id, area.capacity, sum(bought.quantity) FROM frontrow.areas AS area
          JOIN owners AS bought ON bought.area_id = area.id
         GROUP BY area.id HAVING sum(bought.quantity) > area.capacity""",
    "an area counts other places than were bought": """
        SELECT area.id, area.sold FROM frontrow.areas AS area
         WHERE sold <> (SELECT coalesce(sum(quantity), 0) FROM owners
                         WHERE area_id = area.id)""",
    "a paid order does not own its seat": """
        SELECT paid.id::text, seat.id
          FROM owners AS paid JOIN frontrow.seats AS seat ON seat.id = ANY(paid.seats)
         WHERE seat.booking_id IS DISTINCT FROM paid.id""",
    "a seat is taken by nobody's order": """
        SELECT seat.id, seat.booking_id::text FROM frontrow.seats AS seat
          JOIN frontrow.events AS event ON event.id = seat.event_id AND event.currency IS NOT NULL
         WHERE booking_id IS NOT NULL AND NOT EXISTS (
               SELECT FROM owners AS paid WHERE paid.id = seat.booking_id)""",
    "a buyer has more than one may have": """
        SELECT event.id, buyer, sum(cardinality(seats) + quantity) FROM frontrow.orders AS paid
          JOIN frontrow.events AS event ON event.id = paid.event_id
         WHERE paid.state = 'confirmed' AND buyer NOT LIKE 'box office %' GROUP BY event.id, buyer
        HAVING sum(cardinality(seats) + quantity) > event.places_per_buyer_max""",
    "a buyer is counted wrong": """
        SELECT known.event_id, known.buyer, known.places FROM frontrow.buyer_counts AS known WHERE places <> (
               SELECT coalesce(sum(cardinality(seats) + quantity), 0) FROM frontrow.orders AS paid
                WHERE (paid.event_id, paid.buyer, paid.state) = (known.event_id, known.buyer, 'confirmed'))""",
    "the provider has other money than the order's price": """
        SELECT paid.id::text, paid.state, paid.price, payment.captured, payment.refunded
          FROM frontrow.orders AS paid LEFT JOIN payments AS payment ON payment.order_id = paid.id
         WHERE coalesce(payment.captured - payment.refunded,
                        CASE WHEN starts_with(paid.payment_id, 'desk_') THEN paid.captured END, 0)
               - (SELECT coalesce(sum(amount), 0) FROM frontrow.refunds
                   WHERE order_id = paid.id AND by_hand AND state IN ('to_hand_back', 'done'))
               <> CASE WHEN paid.state = 'confirmed' THEN paid.price ELSE 0 END""",
    "an exchange has left the buyer both tickets, or neither": """
        SELECT made.id::text FROM frontrow.exchanges JOIN frontrow.orders AS made ON made.id = order_id
          JOIN frontrow.orders AS source ON source.id = source_id
         WHERE strpos(made.steps, 'confirmed@') = 0
            OR source.state = 'confirmed' AND source.area_id IS NOT NULL
               AND NOT tickets <@ source.nths_given_back::bigint[]
            OR EXISTS (SELECT FROM frontrow.booking_seats WHERE booking_id = source_id AND seat_id = ANY(tickets)
                          AND released_at IS NULL AND sold_at < made.created_at)""",
    "exchanges have made or lost money": """
        SELECT sum(amount) FROM (SELECT carried FROM frontrow.exchanges UNION ALL
                                 SELECT -amount FROM frontrow.refunds WHERE moved_to <> '' AND state = 'done'
                                ) AS moved (amount) HAVING sum(amount) <> 0""",
    "an order reports other refunds than are done": """
        SELECT id::text, state, refunded FROM frontrow.orders AS paid WHERE refunded <> (
               SELECT coalesce(sum(amount), 0) FROM frontrow.refunds WHERE order_id = paid.id AND state = 'done')""",
    "a refund is still with the provider": """
        SELECT order_id::text, state, problem FROM frontrow.refunds
         WHERE state IN ('requested', 'pending', 'failed')""",
    "a card has money reserved for an order that has ended": """
        SELECT paid.id::text, paid.state FROM frontrow.orders AS paid
          JOIN payments AS payment ON payment.order_id = paid.id
         WHERE payment.state = 'authorised'""",
    "a voucher has paid for too many orders": """
        SELECT code, count(*) FROM frontrow.vouchers AS voucher JOIN frontrow.voucher_uses ON voucher_id = voucher.id
          JOIN frontrow.orders AS paid ON paid.id = order_id AND paid.state = 'confirmed'
         GROUP BY voucher.id HAVING count(*) > voucher.uses_max""",
    "an order has not ended": """
        SELECT id::text, state, reason FROM frontrow.orders AS paid
         WHERE state NOT IN ('confirmed', 'voided', 'refunded', 'expired', 'cancelled')
           AND id NOT IN (SELECT id FROM owners)
           AND NOT (state = 'refunding'
                    AND EXISTS (SELECT FROM frontrow.refunds WHERE order_id = paid.id AND state = 'to_hand_back'))""",
}


def recount(conninfo: str) -> list[str]:
    """What is wrong, a line each."""
    with psycopg.connect(conninfo, autocommit=True) as connection:
        return findings(connection)


def findings(connection: psycopg.Connection, payments: str = SIMULATED_PAYMENTS) -> list[str]:
    """The same on a connection. `payments` selects the provider's `order_id`, `state`, `captured` and `refunded`."""
    prefix = f"WITH payments AS ({payments}), owners AS ({OWNERS}) "
    found = {text: connection.execute(prefix + sql).fetchall() for text, sql in STATEMENTS.items()}
    return [f"{text}: {len(rows)}, such as {rows[0]}" for text, rows in found.items() if rows]


async def recount_once_ended(conninfo: str, within_s: float, count: Callable[[str], list[str]] = recount) -> list[str]:
    """The same when every order has ended, or that time is over."""
    wrong: list[str] = []
    with trio.move_on_after(within_s):
        while wrong := await trio.to_thread.run_sync(count, conninfo):  # noqa: ASYNC110  The tables have no event.
            await trio.sleep(0.5)
    return wrong
