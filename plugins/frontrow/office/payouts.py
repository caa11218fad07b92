"""Payouts: the payment provider's bank transfers, compared with the amounts it collected for orders."""

from dataclasses import dataclass
from datetime import date
from typing import Final

from host.api import Postgres
from plugins.frontrow.core.desk import WITHOUT_PROVIDER
from plugins.frontrow.trail import log_action

SHOWN_MAX: Final = 100

_LATEST: Final = """
SELECT id, paid_on, currency, amount, fee, reference FROM frontrow.payouts ORDER BY paid_on DESC, id DESC LIMIT %s
"""
_ADD: Final = "INSERT INTO frontrow.payouts (paid_on, currency, amount, fee, reference) VALUES (%s, %s, %s, %s, %s)"
_REMOVE: Final = "DELETE FROM frontrow.payouts WHERE id = %s RETURNING currency, amount, fee"
_OUTSTANDING: Final = """
SELECT currency, sum(amount)::bigint
  FROM (SELECT currency, captured - refunded AS amount FROM frontrow.real_orders WHERE method <> ALL(%(desk)s)
        UNION ALL
        SELECT currency, amount
          FROM frontrow.refunds AS refund JOIN frontrow.real_orders AS known ON known.id = order_id
         WHERE method <> ALL(%(desk)s) AND by_hand AND refund.state = 'done'
        UNION ALL
        SELECT currency, -amount FROM frontrow.overpayments JOIN frontrow.real_orders AS known ON known.id = order_id
        UNION ALL
        SELECT currency, -amount - fee FROM frontrow.payouts) AS moved
 GROUP BY currency ORDER BY currency
"""


@dataclass(frozen=True, slots=True)
class Payout:
    """A transfer to the bank and the provider's `fee`, both in the currency's smallest unit."""

    id: int
    paid_on: date
    currency: str
    amount: int
    fee: int
    reference: str


class Payouts:
    """Any number of organisers may use it at once."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def latest(self, limit: int = SHOWN_MAX) -> list[Payout]:
        """The latest payouts, the newest first."""
        return [Payout(*row) for row in await self._postgres.fetch_all(_LATEST, [limit])]

    async def outstanding(self) -> dict[str, int]:
        """The provider's balance by currency: payments minus refunds, fees and payouts."""
        return dict(await self._postgres.fetch_all(_OUTSTANDING, {"desk": list(WITHOUT_PROVIDER)}))

    async def add(self, payout: Payout, actor: str) -> None:
        """Write one down."""
        async with self._postgres.transaction() as connection:
            values = [payout.paid_on, payout.currency, payout.amount, payout.fee, payout.reference]
            await connection.execute(_ADD, values)
            detail = {"currency": payout.currency, "amount": payout.amount, "fee": payout.fee}
            await log_action(connection, actor, "payout", None, detail)

    async def remove(self, payout_id: int, actor: str) -> None:
        """Take one back that was written down by mistake."""
        async with self._postgres.transaction() as connection:
            row = await (await connection.execute(_REMOVE, [payout_id])).fetchone()
            if row is not None:
                detail = dict(zip(("currency", "amount", "fee"), row, strict=True))
                await log_action(connection, actor, "remove payout", None, detail)
