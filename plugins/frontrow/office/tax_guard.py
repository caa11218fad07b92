"""Refuses a change that brings a price without a tax rate closer to being sold."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

from host.api import HostError, Postgres
from plugins.frontrow.orders.checks import LACKS_RATE

# The stages: 0 sells nothing real, 1 sells at the desk, 2 will sell online, 3 sells online.
# A sample becomes a real performance with its first change.
_UNDECIDED: Final = f"""
SELECT tier.code, tier.name,
       CASE WHEN event.is_sample OR sale.is_cancelled OR sale.state = 'draft' THEN 0
            WHEN sale.state <> 'open' THEN 1
            WHEN event.sale_starts_at > statement_timestamp() THEN 2
            ELSE 3 END
  FROM frontrow.tiers AS tier JOIN frontrow.events AS event ON event.id = tier.event_id
  JOIN frontrow.sales AS sale ON sale.event_id = event.id
 WHERE event.id = %s AND tier.price > 0 AND {LACKS_RATE} ORDER BY tier.price DESC, tier.code
"""


class RateUndecided(HostError):
    """`categories` has the name of each category that needs a tax rate first, by its code."""

    def __init__(self, categories: dict[str, str]) -> None:
        super().__init__(f"these categories have no tax rate yet: {', '.join(categories)}")
        self.categories = categories


@asynccontextmanager
async def guarding_rates(postgres: Postgres, event_id: int) -> AsyncIterator[None]:
    """Compare a locked performance before and after the block, in the block's transaction. Raises `RateUndecided`.

    A stored sale without a rate takes no orders, but it can still be changed, paused and ended.
    """
    before = {code: stage for code, _, stage in await postgres.fetch_all(_UNDECIDED, [event_id])}
    yield
    after = await postgres.fetch_all(_UNDECIDED, [event_id])
    advanced = {code: name for code, name, stage in after if stage > before.get(code, 0)}
    if advanced:
        raise RateUndecided(advanced)
