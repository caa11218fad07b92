"""The checks of every order: online, at the desk, in an exchange and in an import.

The one statement that inserts orders contains `REFUSAL`. `BuyerDetails` checks the buyer. The claim refuses taken
places and a cancelled performance.
"""

from typing import Any, Final

from host.api import HttpProblem

LACKS_RATE: Final = "(tier.tax_rate = 0 AND NOT tier.has_tax_rate)"
"""Whether nobody has entered the tax rate of `tier` yet."""
# A script may publish without a rate, as in earlier releases. The office and the audit point that out.
REFUSAL: Final = f"""(
SELECT CASE WHEN coalesce(event.currency, 'EUR') <> given.currency THEN 'other-currency'
            WHEN event.state = 'draft' AND given.price > 0
             AND EXISTS (SELECT FROM frontrow.tiers AS tier WHERE event_id = event.id AND price > 0 AND {LACKS_RATE})
            THEN 'no-tax-rate' END
  FROM frontrow.events AS event WHERE event.id = given.event_id)"""
"""Why the order `given` must not be written, or NULL."""

_CHECK: Final = f"SELECT {REFUSAL} FROM (VALUES (%s::bigint, %s::bigint, %s::text)) given (event_id, price, currency)"
_WORDS: Final = {
    "other-currency": "the performance has another currency; ask for the price again",
    "no-tax-rate": "the performance has no tax rate yet; enter it under Prices",
}


async def check_order(connection: Any, event_id: int, price: int, currency: str) -> None:
    """Raise `HttpProblem` 409 if the insert would refuse such an order. Quotes and reservations ask here too."""
    (kind,) = await (await connection.execute(_CHECK, [event_id, price, currency])).fetchone()
    if kind:
        raise HttpProblem(409, _WORDS[kind], type=kind)
