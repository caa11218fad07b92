"""Erases a buyer's personal data from orders. Issued invoices keep their name and address, as tax law demands."""

from typing import Final

from host.api import HostError, Postgres
from plugins.frontrow.core.desk import BY_OFFICE
from plugins.frontrow.orders import details, search_index
from plugins.frontrow.orders.document import OWN_REASONS
from plugins.frontrow.orders.invoices import prepare_changes
from plugins.frontrow.orders.purchases import ORDERS_OF
from plugins.frontrow.queue_watch import RELAY_LOCK
from plugins.frontrow.trail import log_action

_ADDRESS: Final = "(SELECT nullif(buyer_email, '') FROM frontrow.orders WHERE id = %(order)s)"
_WITH_ADDRESS: Final = search_index.WITH_ADDRESS.format(f"ARRAY[{search_index.ADDRESS_DIGEST.format(_ADDRESS)}]")
_OF_BUYER: Final = f"""
SELECT id::text, state IN ('held', 'authorised', 'claimed', 'unpaid', 'captured', 'voiding', 'refunding')
       OR EXISTS (SELECT FROM frontrow.refunds WHERE order_id = known.id AND state NOT IN ('done', 'replaced'))
       OR EXISTS (SELECT FROM frontrow.disputes WHERE order_id = known.id AND state = 'open')
  FROM frontrow.orders AS known
 WHERE id = ANY(ARRAY(
       SELECT member.id FROM frontrow.orders AS own,
              LATERAL (SELECT id FROM frontrow.orders WHERE id = {ORDERS_OF.format("own.id")} OFFSET 0) AS member
        WHERE own.id = ANY({_WITH_ADDRESS} || %(order)s::uuid)
          AND (own.id = %(order)s OR lower(own.buyer_email) = lower({_ADDRESS}))))
 ORDER BY id
"""
_ERASED: Final = "ANY(%(orders)s::uuid[])"
# Programs choose `buyer` freely, so it may be a name or an address, too. The office shows no buyer with a space.
_NOBODY: Final = "box office erased "
_ERASE: Final = (
    f"""UPDATE frontrow.buyer_counts AS counted SET places = counted.places - sold.places
          FROM (SELECT event_id, buyer,
                       sum((SELECT count(*) FROM frontrow.booking_seats
                             WHERE booking_id = booking.id AND released_at IS NULL)
                         + (SELECT coalesce(sum(quantity), 0) FROM frontrow.booking_areas
                             WHERE booking_id = booking.id AND released_at IS NULL)) AS places
                  FROM frontrow.bookings AS booking WHERE id = {_ERASED} GROUP BY event_id, buyer) AS sold
         WHERE (counted.event_id, counted.buyer) = (sold.event_id, sold.buyer)""",
    f"""DELETE FROM frontrow.buyer_counts AS counted USING frontrow.orders AS known
         WHERE known.id = {_ERASED} AND (counted.event_id, counted.buyer) = (known.event_id, known.buyer)
           AND places = 0""",
    details.ERASE_BUYERS,
    f"UPDATE frontrow.bookings SET buyer = %(nobody)s || id WHERE id = {_ERASED}",
    f"""UPDATE frontrow.outbox
           SET payload = jsonb_set(payload - 'renamed', '{{buyer}}', to_jsonb(%(nobody)s || booking_id), false)
         WHERE booking_id = {_ERASED}""",
    f"UPDATE frontrow.reservations SET note = '' WHERE order_id = {_ERASED}",
    details.ERASE_REASONS,
    f"UPDATE frontrow.refunds SET reason = '{BY_OFFICE}' WHERE order_id = {_ERASED} AND reason <> ALL(%(own)s)",
    f"""UPDATE frontrow.outbox SET payload = payload || jsonb_build_object('reason', '{BY_OFFICE}')
         WHERE booking_id = {_ERASED} AND kind <> 'performance.cancelled' AND payload ->> 'reason' <> ALL(%(own)s)""",
    """UPDATE frontrow.operations SET detail = detail - 'reason'
        WHERE detail ? 'reason' AND detail ->> 'order' = ANY(%(orders)s::text[])""",
    f"UPDATE frontrow.imported_tickets SET note = '' WHERE booking_id = {_ERASED}",
    f"DELETE FROM frontrow.idempotency_keys WHERE booking_id = {_ERASED}",
    f"DELETE FROM frontrow.mails WHERE booking_id = {_ERASED}",
)


class StillOpen(HostError):
    """A payment, refund or dispute of the buyer is open, so the office may have to reach the buyer."""


async def count_orders(postgres: Postgres, order_id: str) -> int:
    """How many orders `erase_buyer` would change."""
    return len(await postgres.fetch_all(_OF_BUYER, {"order": order_id}))


async def erase_buyer(postgres: Postgres, order_id: str, actor: str) -> int:
    """Erase the buyer from an order's purchase and all purchases with its e-mail address. Returns how many orders.

    Tickets stay valid, without names. Raises `StillOpen`.
    """
    async with postgres.transaction() as connection:
        rows = await (await connection.execute(f"{_OF_BUYER} FOR NO KEY UPDATE", {"order": order_id})).fetchall()
        if any(is_open for _, is_open in rows):
            raise StillOpen("a payment, refund or dispute of this buyer is open")
        order_ids = [each for each, _ in rows]
        # Their first orders are locked already.
        await prepare_changes(connection, order_ids)
        # The relay updates the same events in another order, which would be a deadlock.
        await connection.execute("SELECT pg_advisory_xact_lock(%s)", [RELAY_LOCK])
        for sql in _ERASE:
            await connection.execute(sql, {"orders": order_ids, "nobody": _NOBODY, "own": [*OWN_REASONS]})
        await connection.execute(search_index.LOCK)
        await connection.execute(search_index.ERASE, [order_ids])
        await log_action(connection, actor, "erase", None, {"order": order_id, "orders": order_ids})
    return len(rows)
