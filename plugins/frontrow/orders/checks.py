"""The checks of every order: online, at the desk, in an exchange and in an import.

The one statement that inserts orders contains `REFUSAL`. `BuyerDetails` checks the buyer. The claim refuses taken
places and a cancelled performance.
"""

from typing import Any, Final, Protocol

from host.api import HttpProblem
from plugins.frontrow import problems

LACKS_RATE: Final = "(tier.tax_rate = 0 AND NOT tier.has_tax_rate)"
"""Whether nobody has entered the tax rate of `tier` yet."""
# A sample has no tax rate, so it takes only money that is not real.
REFUSAL: Final = f"""(
SELECT CASE WHEN coalesce(event.currency, 'EUR') <> given.currency THEN 'other-currency'
            WHEN given.price > 0 AND NOT (event.is_sample AND (given.is_rehearsal OR frontrow.is_demo(given.id)))
             AND EXISTS (SELECT FROM frontrow.tiers AS tier WHERE event_id = event.id AND price > 0 AND {LACKS_RATE})
            THEN 'no-tax-rate' END
  FROM frontrow.events AS event WHERE event.id = given.event_id)"""
"""Why the order `given` must not be written, or NULL."""

_CHECK: Final = f"""
SELECT {REFUSAL}
  FROM (VALUES (%s::uuid, %s::boolean, %s::text, %s::bigint, %s::bigint))
       AS given (id, is_rehearsal, currency, event_id, price)
"""


class CheckedOrder(Protocol):
    """An order that is written already, or about to be."""

    @property
    def id(self) -> str: ...
    @property
    def is_rehearsal(self) -> bool: ...
    @property
    def currency(self) -> str: ...


async def check_order(connection: Any, order: CheckedOrder, event_id: int, price: int) -> None:
    """Raise `HttpProblem` 409 if the insert would refuse the order for this performance and price."""
    cursor = await connection.execute(_CHECK, [order.id, order.is_rehearsal, order.currency, event_id, price])
    (kind,) = await cursor.fetchone()
    if kind == "no-tax-rate":
        raise problems.no_tax_rate()
    if kind:
        raise HttpProblem(409, "the performance has another currency; ask for the price again", type="other-currency")
