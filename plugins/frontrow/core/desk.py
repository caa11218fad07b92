"""Orders of the box office: paid at the desk, so that no payment provider knows of their money."""

from typing import Final, Literal

from plugins.frontrow.core.payment import Payment

DeskMethod = Literal["cash", "terminal", "free"]
DESK_METHODS: Final[tuple[DeskMethod, ...]] = ("cash", "terminal", "free")
"""Coins and notes, a card terminal that is not connected, and nothing."""
RESERVED: Final = "reserved"
"""The method of a reservation until it is paid."""
EXCHANGE: Final = "exchange"
"""The method of money that moves between two orders."""
PAID_LATER: Final = ("cash", "terminal", "transfer")
"""How a reservation can be paid."""
IMPORTED: Final = "imported"
"""The method of tickets whose money another system has."""
OLD_DOOR: Final = "Import"
"""The door of the check-ins that another system has made."""
WITHOUT_PROVIDER: Final = (*DESK_METHODS, "transfer", RESERVED, EXCHANGE, IMPORTED)
EXCHANGED: Final = "exchanged for other tickets"
"""The reason of an order or a refund whose money pays for a new order."""
VOUCHER_PASSED_ON: Final = "the voucher now pays more"
"""The reason of a refund for tickets that get the voucher of other tickets of their purchase."""
BY_OFFICE: Final = "by the box office"
"""The reason that buyers and events get in place of a clerk's words."""
BUYER: Final = "box office"
"""How the buyers of the desk begin. Names with a space cannot be sent by customers, and have no limit of places."""
_PAYMENT: Final = "desk_"


def desk_payment(order_id: str, amount: int, refunded: int = 0) -> Payment:
    """The payment made at the desk for an order."""
    return Payment(f"{_PAYMENT}{order_id}", order_id, amount, "captured", amount, amount, refunded)


def order_of(payment_id: str) -> str | None:
    """The order that was paid at the desk with this payment; None for a provider's payment."""
    return payment_id.removeprefix(_PAYMENT) if payment_id.startswith(_PAYMENT) else None
