"""Tells demo sales from real ones by their ids alone.

A demo sale is what a visitor buys of a sample event. Its id is a UUID of version 8 (RFC 9562, section 5.8), and all
other ids have version 4. So payments, invoices, e-mails and exports need no look-up. `frontrow.is_demo` is the SQL.
"""

from typing import Final

DEMO_PAYMENT_PREFIX: Final = "pay_demo_"
"""Begins the simulated provider's id of a demo sale's payment."""
_VERSION_AT: Final = 14


def as_demo(sale_id: str) -> str:
    """The id of a demo sale, made of a random UUID in its usual form."""
    return f"{sale_id[:_VERSION_AT]}8{sale_id[_VERSION_AT + 1 :]}"


def is_demo(sale_id: str) -> bool:
    """Whether an order's or a booking's id, in the usual form of a UUID, is that of a demo sale."""
    return sale_id[_VERSION_AT : _VERSION_AT + 1] == "8"
