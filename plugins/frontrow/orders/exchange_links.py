"""Links the orders of an exchange. The first order keeps the payment, and later ones have a share of it.

Lock the later order, then the first one, then the numbers of invoices. `invoices.prepare_change` does the last two.
"""

from typing import Any, Final, NamedTuple

from host.api import Postgres

_SHARE: Final = "SELECT first_id::text, at_provider FROM frontrow.exchanges WHERE order_id = %s"
_TAKE: Final = "UPDATE frontrow.exchanges SET at_provider = at_provider - %s WHERE order_id = %s"
_UNPAID: Final = """
SELECT order_id::text FROM frontrow.exchanges WHERE first_id = %(first)s AND at_provider > 0
   AND (SELECT amount FROM frontrow.overpayments WHERE order_id = %(first)s)
       >= (SELECT sum(at_provider) FROM frontrow.exchanges WHERE first_id = %(first)s)
"""
_LINKS: Final = """
SELECT order_id::text, source_id::text, first_id::text, carried, at_provider
  FROM frontrow.exchanges JOIN frontrow.orders ON id = order_id WHERE %s IN (order_id, source_id) ORDER BY created_at
"""


class Link(NamedTuple):
    """One exchange. Its migration explains the fields."""

    order_id: str
    source_id: str
    first_id: str
    carried: int
    at_provider: int


async def links_of(postgres: Postgres, order_id: str) -> tuple[Link | None, list[Link]]:
    """The exchange that made an order, and those that took tickets from it."""
    links = {row[0]: Link(*row) for row in await postgres.fetch_all(_LINKS, [order_id])}
    return links.pop(order_id, None), list(links.values())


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
