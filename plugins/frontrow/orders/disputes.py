"""Stores disputes: payments that buyers contest at their banks."""

from dataclasses import astuple, dataclass
from datetime import datetime
from typing import Final, Literal

from host.api import Postgres
from plugins.frontrow.orders.purchases import FIRST_OF

_SAVE: Final = """
INSERT INTO frontrow.disputes AS known (id, order_id, amount, currency, reason, state, due_by)
VALUES (%s, %s, %s, %s, %s, %s, %s)
ON CONFLICT (id) DO UPDATE SET state = excluded.state, amount = excluded.amount, due_by = excluded.due_by
 WHERE known.state = 'open' OR known.state = 'lost'
   AND (excluded.state = 'won' OR excluded.state = 'lost' AND excluded.amount < known.amount)
"""
_WAKE_REFUNDS: Final = """
UPDATE frontrow.refunds SET try_at = clock_timestamp() WHERE order_id = %s AND state IN ('requested', 'failed')
"""
_SELECT: Final = "SELECT id, order_id::text, amount, currency, reason, state, due_by FROM frontrow.disputes"
_OF_ORDER: Final = f"{_SELECT} WHERE order_id = {FIRST_OF.format('%(order)s::uuid')}"


@dataclass(frozen=True, slots=True)
class Dispute:
    """An open dispute needs an answer before `due_by`. The `amount` of a lost one is the part that stays lost."""

    id: str
    order_id: str
    amount: int
    currency: str
    reason: str
    state: Literal["open", "won", "lost"]
    due_by: datetime | None


async def save_dispute(postgres: Postgres, dispute: Dispute) -> None:
    """Insert or update a dispute. A late webhook cannot reopen a closed one, or undo a win."""
    if await postgres.execute(_SAVE, astuple(dispute)) and dispute.state != "open":
        await postgres.execute(_WAKE_REFUNDS, [dispute.order_id])


async def disputes_of(postgres: Postgres, order_id: str) -> list[Dispute]:
    """All disputes of an order's purchase."""
    return [Dispute(*row) for row in await postgres.fetch_all(_OF_ORDER, {"order": order_id})]
