"""Lists and counts the refunds that are not done, and money that went back twice."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from host.api import Postgres
from plugins.frontrow.orders.purchases import REFUNDED_ORDER
from plugins.frontrow.orders.refund_ledger import COLUMNS, refund_of
from plugins.frontrow.orders.refund_states import Refund
from plugins.frontrow.sale.performances import zone_of

PAGE: Final = 100

_OPEN: Final = f"""
  FROM frontrow.refunds AS refund JOIN frontrow.orders AS known ON known.id = {REFUNDED_ORDER}
  JOIN frontrow.orders AS payer ON payer.id = refund.order_id
  JOIN frontrow.events AS event ON event.id = known.event_id
  LEFT JOIN frontrow.performances AS performance ON performance.event_id = event.id
 WHERE refund.state NOT IN ('done', 'replaced') AND known.event_id = coalesce(%(event)s::bigint, known.event_id)
"""
_LIST: Final = f"""
SELECT payer.is_rehearsal OR EXISTS (SELECT FROM frontrow.test_payments WHERE order_id = payer.id),
       coalesce(performance.time_zone, 'UTC'), performance.starts_at,
       event.name, coalesce(nullif(known.buyer_name, ''), known.buyer_email), known.currency,
       coalesce(nullif(paid_by, ''), payer.method),
       EXISTS (SELECT FROM frontrow.disputes WHERE order_id = payer.id AND state = 'open'), {COLUMNS}
{_OPEN}
 ORDER BY array_position(ARRAY['failed', 'to_hand_back', 'requested', 'pending'], refund.state), refund.position
 LIMIT %(limit)s OFFSET %(offset)s
"""
_COUNT: Final = f"""
SELECT count(*) FILTER (WHERE refund.state = 'failed' OR refund.state = 'requested' AND refund.problem <> ''),
       count(*) FILTER (WHERE refund.state = 'to_hand_back'),
       count(*) FILTER (WHERE refund.state = 'pending' OR refund.state = 'requested' AND refund.problem = ''),
       (SELECT count(*) FROM frontrow.orders AS known
         WHERE known.event_id = %(event)s
           AND state IN ('authorised', 'claimed', 'captured', 'confirmed', 'voiding', 'refunding')
           AND NOT EXISTS (SELECT FROM frontrow.refunds WHERE order_id = known.id AND is_whole))
{_OPEN}
"""
_OVERPAID: Final = """
SELECT order_id::text, amount, currency FROM frontrow.overpayments JOIN frontrow.orders ON orders.id = order_id
 WHERE event_id = coalesce(%(event)s::bigint, event_id)
   AND (order_id = %(order)s::uuid
        OR %(order)s IS NULL AND EXISTS (SELECT FROM frontrow.real_orders WHERE id = order_id))
 ORDER BY changed_at DESC LIMIT %(limit)s
"""


@dataclass(frozen=True, slots=True)
class Overpayment:
    """What the provider has paid back beyond what an order owed."""

    order_id: str
    amount: int
    currency: str


@dataclass(frozen=True, slots=True)
class OpenRefund:
    """A refund with the words that a clerk needs. `buyer` may be empty."""

    event: str
    starts_at: datetime | None
    buyer: str
    currency: str
    method: str
    is_disputed: bool
    refund: Refund
    is_rehearsal: bool = False


@dataclass(frozen=True, slots=True)
class RefundCounts:
    """`orders_left` counts an event's orders that have money and no whole refund yet."""

    failed: int
    to_hand_back: int
    under_way: int
    orders_left: int


async def open_refunds(postgres: Postgres, event_id: int | None, page: int) -> tuple[list[OpenRefund], bool]:
    """A page of open refunds, those that need the office first, and whether there are more."""
    rows = await postgres.fetch_all(_LIST, {"event": event_id, "limit": PAGE + 1, "offset": page * PAGE})
    return [_open_refund(row) for row in rows[:PAGE]], len(rows) > PAGE


def _open_refund(row: Sequence[Any]) -> OpenRefund:
    is_rehearsal, zone, starts_at, event, buyer, currency, method, is_disputed, *refund = row
    local_start = starts_at and starts_at.astimezone(zone_of(zone))
    return OpenRefund(event, local_start, buyer, currency, method, is_disputed, refund_of(refund), is_rehearsal)


async def count_refunds(postgres: Postgres, event_id: int | None = None) -> RefundCounts:
    """The open refunds of one event, or of all."""
    return RefundCounts(*await postgres.fetch_one(_COUNT, {"event": event_id}) or (0, 0, 0, 0))


async def overpayments(
    postgres: Postgres, *, event_id: int | None = None, order_id: str | None = None, limit: int = PAGE
) -> list[Overpayment]:
    """The newest overpayments of an order, or the real ones of an event or of all."""
    rows = await postgres.fetch_all(_OVERPAID, {"event": event_id, "order": order_id, "limit": limit})
    return [Overpayment(*row) for row in rows]
