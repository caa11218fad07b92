"""Knows whether online payments are real money or a rehearsal."""

from typing import Final, Literal

from host.api import Postgres
from plugins.frontrow import order_state
from plugins.frontrow.sale.recent_answers import RecentAnswers

_Kind = Literal["simulated", "test", "real"]
_ANSWER_AGE_MAX_S: Final = 5.0
"""How long it takes at most until a host learns of another host's first real payment."""

# A Stripe payment of unknown mode counts as real.
_HAS_REAL_MONEY: Final = """
SELECT EXISTS (
    SELECT FROM frontrow.real_orders AS known
     WHERE captured > 0 AND method IN ('card', 'instant')
       AND NOT EXISTS (SELECT FROM frontrow.test_payments WHERE order_id = known.id))
"""


class PaymentMode:
    """`kind` is what the configuration names: no provider, Stripe's test mode, or any other provider."""

    def __init__(self, postgres: Postgres, kind: _Kind) -> None:
        self.kind = kind
        self._postgres = postgres
        self._answers = RecentAnswers(self._read)

    async def is_rehearsing(self) -> bool:
        """Whether new online orders are rehearsals."""
        if self.kind == "simulated":
            return not await self._has_taken_real_money()
        return self.kind == "test"

    async def lacks_provider(self) -> bool:
        """Whether nobody can pay online: the shop has taken real money, and no provider is configured any more."""
        return self.kind == "simulated" and await self._has_taken_real_money()

    async def lacks_real_provider(self) -> bool:
        """Whether the shop has real payments that the configured provider cannot reach."""
        return self.kind != "real" and await self._has_taken_real_money()

    async def mark(self, order_id: str) -> None:
        """Make an unpaid order a rehearsal, unless a payment with real money may be under way."""
        await order_state.mark_unpaid_as_rehearsal(self._postgres, order_id)

    async def _has_taken_real_money(self) -> bool:
        return await self._answers.get(None, _ANSWER_AGE_MAX_S)

    async def _read(self, key: None) -> bool:
        return bool(await self._postgres.fetch_value(_HAS_REAL_MONEY))
