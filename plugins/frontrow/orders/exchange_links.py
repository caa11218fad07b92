"""Moves the shares of an online payment within a purchase. The first order keeps the payment itself.

Lock the later order, then the first one, then the numbers of invoices. `invoices.prepare_change` does the last two.
"""

from typing import Any, Final

from host.api import Postgres

_SHARE: Final = "SELECT first_id::text, at_provider FROM frontrow.exchanges WHERE order_id = %s"
_TAKE: Final = "UPDATE frontrow.exchanges SET at_provider = at_provider - %s WHERE order_id = %s"
_UNPAID: Final = """
SELECT order_id::text FROM frontrow.exchanges WHERE first_id = %(first)s AND at_provider > 0
   AND (SELECT amount FROM frontrow.overpayments WHERE order_id = %(first)s)
       >= (SELECT sum(at_provider) FROM frontrow.exchanges WHERE first_id = %(first)s)
"""


async def share_of(connection: Any, order_id: str) -> tuple[str, int]:
    """The first order of a chain of exchanges, and how much of its online payment belongs to this later one."""
    return await (await connection.execute(_SHARE, [order_id])).fetchone() or (order_id, 0)


async def take_share(connection: Any, order_id: str, most: int) -> tuple[str, int]:
    """Lower a locked order's share by up to `most`. Returns the first order and the amount."""
    first_id, share = await share_of(connection, order_id)
    if amount := min(share, most):
        await connection.execute(_TAKE, [amount, order_id])
    return first_id, amount


async def without_money(postgres: Postgres, first_id: str) -> list[str]:
    """The later orders, if the provider has paid all their shares back unasked, as for a lost dispute."""
    return [row[0] for row in await postgres.fetch_all(_UNPAID, {"first": first_id})]
