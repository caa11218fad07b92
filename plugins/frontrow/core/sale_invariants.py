"""The invariants of the public sale, their SQL, and the verdict.

Each is a count of what breaks it, by one SQL statement over one snapshot, and must be 0. Orders with money on its way
are left out of the balance until they have arrived; how many have stood still for too long is counted by itself.

Each statement also has a form that reads only what has changed. It finds something if and only if the full count does,
provided that the last audit found nothing. The triggers of `frontrow.unaudited` must note each change to a column that
a statement reads.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from plugins.frontrow.core.invariants import Verdict, verdict


@dataclass(frozen=True, slots=True)
class Statement:
    """A statement, and the SQL that counts what breaks it. In `template`, only a count of changes has `[[this]]`."""

    name: str
    text: str
    template: str

    @property
    def sql(self) -> str:
        """The count over all rows."""
        return _OF_CHANGES.sub("", self.template)

    @property
    def sql_of_changes(self) -> str:
        """The count over the arrays `sales`, `seats`, `areas`, `performances` and `buyers_of`, as parameters."""
        return _OF_CHANGES.sub(r"\1", self.template)


_OF_CHANGES: Final = re.compile(r"\[\[(.*?)\]\](?!\])", re.DOTALL)
_SALES: Final = "ANY(%(sales)s::uuid[])"
_SEATS: Final = "ANY(%(seats)s::bigint[])"
_PERFORMANCES: Final = "ANY(%(performances)s::bigint[])"

STANDSTILL_S: Final = 600
"""How long an order with something left to do may stand still."""

_ON_SALE: Final = "frontrow.events AS event ON event.is_public AND event.id"
_USES: Final = """(
    (SELECT count(*) FROM frontrow.invoices WHERE (kind, year, series, nth) = (used.kind, used.year, used.series, {0}))
  + (SELECT count(*) FROM frontrow.lost_numbers
      WHERE (kind, year, series, nth) = (used.kind, used.year, used.series, {0})))"""
"""How often a number of the series of `used` is taken."""
# The refunds of a large cancellation wait in line for the provider's rate limit.
_IS_QUEUE_MOVING: Final = f"""EXISTS (
    SELECT FROM frontrow.refunds WHERE done_at > now() - interval '{STANDSTILL_S} seconds' AND NOT by_hand)"""

SALE_INVARIANTS: Final = (
    Statement(
        "one_sale_per_seat",
        "No seat has more than one live sale.",
        f"""SELECT count(*) FROM (SELECT seat_id FROM frontrow.booking_seats WHERE released_at IS NULL
            [[AND seat_id = {_SEATS}]]
            GROUP BY seat_id HAVING count(*) > 1) AS twice""",
    ),
    Statement(
        "seats_and_sales_agree",
        "A seat carries a booking if and only if that booking has a live sale of it.",
        f"""SELECT (SELECT count(*) FROM frontrow.seats AS seat
                    WHERE booking_id IS NOT NULL [[AND id = {_SEATS}]] AND NOT EXISTS (
                    SELECT FROM frontrow.booking_seats AS sale WHERE sale.seat_id = seat.id
                       AND sale.booking_id = seat.booking_id AND sale.released_at IS NULL))
                + (SELECT count(*) FROM frontrow.booking_seats AS sale JOIN frontrow.seats AS seat ON seat.id = seat_id
                    WHERE released_at IS NULL AND seat.booking_id IS DISTINCT FROM sale.booking_id
                      [[AND seat_id = {_SEATS}]])""",
    ),
    Statement(
        "nothing_appears_or_vanishes",
        "Sold, free and blocked together are all seats of the plan.",
        f"""SELECT count(*) FROM (
              SELECT event.id FROM frontrow.venues AS venue JOIN {_ON_SALE} IS NOT NULL AND event.venue_id = venue.id
                LEFT JOIN frontrow.seats AS seat ON seat.event_id = event.id
               [[WHERE event.id = {_PERFORMANCES}]]
               GROUP BY event.id, venue.seats HAVING count(seat.id) <> coalesce(event.seats_planned, venue.seats)
            ) AS lost""",
    ),
    Statement(
        "blocked_is_unsold",
        "No blocked seat is sold.",
        f"SELECT count(*) FROM frontrow.seats WHERE is_blocked AND booking_id IS NOT NULL [[AND id = {_SEATS}]]",
    ),
    Statement(
        "areas_within_capacity",
        "No area has sold more places than it has, and each counts exactly its live sales.",
        """SELECT count(*) FROM frontrow.areas AS area
            WHERE [[id = ANY(%(areas)s::bigint[]) AND]] (sold > capacity OR sold < 0 OR sold <> (
                  SELECT coalesce(sum(quantity), 0) FROM frontrow.booking_areas AS sale
                   WHERE sale.area_id = area.id AND released_at IS NULL))""",
    ),
    Statement(
        "buyers_within_limits",
        "No buyer owns more of an event than one may, and each is counted right.",
        f"""SELECT count(*) FROM frontrow.buyer_counts AS known JOIN frontrow.events AS event ON event.id = event_id
              [[AND event_id = ANY(%(buyers_of)s::bigint[]
                                   || ARRAY(SELECT DISTINCT event_id FROM frontrow.bookings WHERE id = {_SALES}))]]
            WHERE known.places > greatest(event.places_per_buyer_max, event.places_per_buyer_before)
               OR known.places <> (
                  SELECT (SELECT count(*) FROM frontrow.bookings AS booking
                            JOIN frontrow.booking_seats AS sale ON sale.booking_id = booking.id
                           WHERE (booking.event_id, booking.buyer) = (known.event_id, known.buyer)
                             AND released_at IS NULL)
                       + (SELECT coalesce(sum(quantity), 0) FROM frontrow.bookings AS booking
                            JOIN frontrow.booking_areas AS sale ON sale.booking_id = booking.id
                           WHERE (booking.event_id, booking.buyer) = (known.event_id, known.buyer)
                             AND released_at IS NULL))""",
    ),
    Statement(
        "money_balances",
        "Captured less refunded is the price of what is confirmed, order by order, and nothing of what is not.",
        f"""SELECT count(*) FROM frontrow.orders
            WHERE state IN ('confirmed', 'held', 'unpaid', 'expired', 'cancelled', 'declined', 'voided', 'refunded')
              [[AND id = {_SALES}]]
              AND captured - refunded <> CASE state WHEN 'confirmed' THEN price + (
                  SELECT coalesce(sum(amount), 0) FROM frontrow.refunds AS refund
                   WHERE order_id = orders.id AND refund.state NOT IN ('done', 'replaced')) ELSE 0 END""",
    ),
    Statement(
        "refunded_has_happened",
        "An order counts as refunded exactly the refunds that are done.",
        f"""SELECT count(*) FROM frontrow.orders
            CROSS JOIN LATERAL (SELECT sum(amount) AS done FROM frontrow.refunds
                                 WHERE order_id = orders.id AND state = 'done') AS refunds
            WHERE (refunded <> coalesce(done, 0) AND state <> 'refunding' OR done > captured)
              [[AND id = {_SALES}]]""",
    ),
    Statement(
        "exchanges_add_up",
        "All money that an exchange takes from an order arrives in another one.",
        f"""SELECT count(*) FROM frontrow.orders AS known WHERE id IN (SELECT source_id FROM frontrow.exchanges)
              [[AND id = {_SALES}]]
              AND (SELECT coalesce(sum(amount), 0) FROM frontrow.refunds
                    WHERE order_id = known.id AND moved_to = 'new_order' AND state = 'done')
               <> CASE WHEN starts_with(payment_id, 'desk_')
                       THEN (SELECT sum(carried) FROM frontrow.exchanges WHERE source_id = known.id)
                       ELSE (SELECT sum(at_provider) FROM frontrow.exchanges WHERE first_id = known.id) END""",
    ),
    Statement(
        "cancelled_keeps_nothing",
        "Ten minutes after a performance is cancelled, none of its orders has tickets.",
        f"""SELECT count(*) FROM frontrow.performances AS known, LATERAL (
                  SELECT FROM frontrow.orders WHERE event_id = known.event_id
                     AND state IN ('claimed', 'captured', 'confirmed') OFFSET 0) AS ticketed
            WHERE cancelled_at < clock_timestamp() - interval '10 minutes'
              [[AND (cancelled_at > (SELECT max(checked_at) FROM frontrow.audits) - interval '1 hour'
                     OR event_id = {_PERFORMANCES}
                     OR event_id IN (SELECT event_id FROM frontrow.orders WHERE id = {_SALES}))]]""",
    ),
    Statement(
        "invoices_add_up",
        "Invoices less credit notes are the price of each real confirmed order, and nothing of a refunded one.",
        f"""SELECT count(*) FROM frontrow.orders
            CROSS JOIN LATERAL (
                  SELECT sum(CASE kind WHEN 'invoice' THEN total ELSE -total END
                             - coalesce((content->>'refunded')::bigint > 0, false)::int * total) AS open
                    FROM frontrow.invoices WHERE order_id = orders.id) AS invoiced
            WHERE (state IN ('confirmed', 'refunded') OR method = 'reserved'
                   AND (SELECT NOT is_open FROM frontrow.reservations WHERE order_id = orders.id))
              AND id NOT IN (SELECT order_id FROM frontrow.invoices_due) [[AND id = {_SALES}]]
              AND coalesce(open, 0) <> CASE WHEN state = 'confirmed' AND NOT frontrow.is_demo(id) THEN price
                                            ELSE 0 END""",
    ),
    Statement(
        "places_add_up",
        "For each tax rate of a real order, its sold places, its invoices and the journal have the same sum.",
        """SELECT count(DISTINCT order_id) FROM [[unnest(%(sales)s::uuid[]) AS sale, LATERAL]]
                  (SELECT order_id FROM frontrow.uneven_orders [[WHERE order_id = sale OFFSET 0]]) AS uneven
            WHERE order_id NOT IN (SELECT order_id FROM frontrow.uneven_at_upgrade)""",
    ),
    Statement(
        "numbers_have_no_gaps",
        "The numbers of invoices and of credit notes have no gaps, apart from those that a restore has dropped.",
        f"""SELECT count(*) FROM (
                  SELECT kind, year, series, nth, is_migrated FROM frontrow.invoices WHERE year > 0
                     [[AND order_id = {_SALES}]]
                  UNION ALL SELECT *, false FROM frontrow.lost_numbers) AS used
            WHERE NOT is_migrated AND ({_USES.format("used.nth")} > 1
                                       OR nth <> 1 AND {_USES.format("used.nth - 1")} = 0)""",
    ),
    Statement(
        "paid_has_its_seats",
        "Every order that owns its places has all of them, and no other order has any.",
        f"""SELECT count(*) FROM frontrow.orders AS known
            WHERE [[id = {_SALES} AND]] (CASE WHEN state IN ('claimed', 'unpaid', 'captured', 'confirmed')
                        THEN cardinality(seats) + quantity ELSE 0 END)
               <> (SELECT count(*) FROM frontrow.booking_seats WHERE booking_id = known.id AND released_at IS NULL)
                + (SELECT coalesce(sum(sale.quantity), 0) FROM frontrow.booking_areas AS sale
                    WHERE booking_id = known.id AND released_at IS NULL)""",
    ),
    Statement(
        "confirmed_has_its_event",
        "Every confirmed booking has exactly one event that tells of it, and no other has one.",
        f"""SELECT (SELECT count(*) FROM frontrow.bookings AS booking JOIN {_ON_SALE} = booking.event_id
                    WHERE booking.state = 'confirmed' AND booking.created_at > (
                          SELECT applied_at FROM quartet.migrations WHERE plugin = 'frontrow' AND number = 4)
                      [[AND booking.id = {_SALES}]]
                      AND 1 <> (SELECT count(*) FROM frontrow.outbox AS told
                                 WHERE told.booking_id = booking.id AND kind = 'booking.confirmed'))
                + (SELECT count(*) FROM frontrow.outbox AS told
                    WHERE kind = 'booking.confirmed' [[AND booking_id = {_SALES}]] AND NOT EXISTS (
                    SELECT FROM frontrow.bookings AS booking
                     WHERE booking.id = told.booking_id AND state IN ('confirmed', 'cancelled')))""",
    ),
    Statement(
        "promised_is_booked",
        "Every 201 that was given for a booking has its booking, unless it was given back since.",
        f"""SELECT count(*) FROM frontrow.idempotency_keys AS given
            WHERE route = '/api/frontrow/bookings' AND status = 201 [[AND booking_id = {_SALES}]] AND NOT EXISTS (
                  SELECT FROM frontrow.bookings AS booking
                   WHERE booking.id = given.booking_id AND state IN ('confirmed', 'cancelled'))""",
    ),
    Statement(
        "no_phantom_sold",
        "Nobody was told “sold” for good of seats that were never sold.",
        f"""SELECT count(*) FROM (
                  SELECT status, answer FROM frontrow.idempotency_keys
                  [[WHERE booking_id = {_SALES}
                    UNION ALL
                    SELECT status, answer FROM frontrow.idempotency_keys WHERE EXISTS (
                           SELECT FROM unnest(%(seats)s::bigint[]) AS seat
                            WHERE NOT EXISTS (SELECT FROM frontrow.booking_seats WHERE seat_id = seat))]]
                  ) AS given, jsonb_array_elements_text(answer->'seats') AS told
            WHERE status = 409 AND answer->>'type' = 'sold' AND NOT EXISTS (
                  SELECT FROM frontrow.booking_seats AS sale WHERE sale.seat_id = told::bigint)""",
    ),
    Statement(
        "nothing_stands_still",
        "No order with something left to do has stood still for ten minutes.",
        f"""SELECT count(*) FROM frontrow.orders
            WHERE greatest(changed_at, pay_by) < clock_timestamp() - interval '{STANDSTILL_S} seconds'
              AND id = ANY(ARRAY(
                  SELECT id FROM frontrow.orders AS known
                   WHERE state IN ('held', 'authorised', 'claimed', 'unpaid', 'captured', 'voiding', 'refunding')
                     AND (state <> 'refunding' OR NOT EXISTS (
                          SELECT FROM frontrow.refunds WHERE order_id = known.id AND state NOT IN ('done', 'replaced')))
                  UNION ALL
                  SELECT order_id FROM frontrow.refunds WHERE state = 'requested'
                     AND (tries > 1 OR try_at IS NULL OR NOT {_IS_QUEUE_MOVING})))""",
    ),
    Statement(
        "last_line_stands",
        "The unique indexes and the checks that stand behind the guards are in place.",
        """SELECT 2 - (SELECT count(*) FROM pg_index WHERE indisunique AND indisvalid AND indpred IS NOT NULL
                        AND indexrelid IN (to_regclass('frontrow.booking_seats_one_live_sale'),
                                           to_regclass('frontrow.outbox_one_confirmation')))
                + 3 - (SELECT count(*) FROM pg_constraint WHERE convalidated
                        AND conname IN ('seats_blocked_is_unsold', 'areas_within_capacity', 'orders_money')
                        AND conrelid IN (to_regclass('frontrow.seats'), to_regclass('frontrow.areas'),
                                         to_regclass('frontrow.orders')))""",
    ),
)

COUNT_ALL: Final = "SELECT " + ",\n".join(f"({statement.sql})" for statement in SALE_INVARIANTS)
"""All counts in one statement, so that they come from one snapshot."""
COUNT_CHANGES: Final = "SELECT " + ",\n".join(f"({statement.sql_of_changes})" for statement in SALE_INVARIANTS)


def judge_sale(counts: Mapping[str, int], checked_at: float) -> tuple[list[dict[str, Any]], Verdict]:
    """Each statement with its result, and the verdict. `checked_at` is Unix seconds."""
    findings = [
        {
            "name": statement.name,
            "statement": statement.text,
            "holds": counts[statement.name] == 0,
            "found": counts[statement.name],
            "expected": 0,
            "checked_at": checked_at,
        }
        for statement in SALE_INVARIANTS
    ]
    return findings, verdict(findings)
